"""The payment files that earlier releases paid are recognised, and none of their orders is paid again."""
from payment_files import FileScene, Transfer, batch, message
from scene import Host, main
from stored_samples import unpack

CHANGED = "changed or missing"


class StoredFiles(FileScene):
    journal = "journal"

    def setUp(self):
        super(FileScene, self).setUp()
        self.answers = unpack(self, self.sample)
        self.host = Host(self)
        self.host.configure_table("journal", archive=True)
        (self.folder / self.journal).rename(self.host.journal)
        self.host.start().run("upgrade till")
        self.file = self.folder / "orders"

    def read(self, name):
        return (self.folder / name).read_text()


class PaidByRelease02(StoredFiles):
    """It paid alice and bob, and rejected the second transfer, whose payee was missing."""

    sample, form, journal = "files-0.2", "plain", "journal-plain"
    name, part = "M", "B"
    ALICE, LATE, BOB = Transfer("alice", 100, "E1"), Transfer("nobody", 200, "E2"), Transfer("bob", 300, "E3")

    def pain(self, *transfers):
        return message(self.name, batch(list(transfers), self.part))

    def test_the_same_file_is_completed(self):
        self.assertEqual(self.received(), {"alice": 100, "bob": 300})
        self.open("nobody")
        for counts in (1, 2), (0, 3):
            self.assertEqual(self.apply(self.read(f"{self.form}.xml")).counts(), counts)
        self.assertEqual(self.received(), {"alice": 100, "nobody": 200, "bob": 300})

    def test_its_rejects_file_pays_once(self):
        self.open("nobody")
        self.assertEqual(self.apply(self.read(f"{self.form}.xml.rejects.csv")).counts(), (1, 0))
        self.assertEqual(self.apply(self.read(f"{self.form}.xml")).counts(), (0, 3))
        self.assertEqual(self.received(), {"alice": 100, "nobody": 200, "bob": 300})

    def test_a_correction_pays_only_what_is_new(self):
        self.assertEqual(self.apply(self.pain(self.BOB, Transfer("alice", 7, "E4"), self.ALICE)).counts(), (1, 2))
        self.assertEqual(self.received(), {"alice": 107, "bob": 300})

    def test_a_paid_transfer_may_not_be_changed(self):
        self.expect_refused(self.pain(self.ALICE, self.LATE, self.BOB._replace(amount=301)), CHANGED)


class HashedIdsPaidByRelease02(PaidByRelease02):
    form, journal = "hashed", "journal-hashed"
    name, part = "a-message-id-that-has-35-characters", "the-first-batch"

    def test_a_renamed_batch_cannot_be_told_from_a_new_message(self):
        self.expect_refused(message(self.name, batch([self.ALICE], "a-renamed-batch")), "--new-message")


class PaidByRelease03(StoredFiles):
    sample = "files-0.3"

    def test_its_files_are_recognised(self):
        options = "--debit", "firm", "--ledger", "EUR", "--batch", "a-name-of-16-byt", "--retry-refused"
        payroll = "PAYROLL-2025-01-31-000001"
        alice, late = Transfer("alice", 1, "E1"), Transfer("late", 4, "E3")
        self.apply(message("M", batch([Transfer("bob", 16, "E9")])))
        self.expect_refused("Payee,Amount\nbob,9\n", CHANGED, *options)
        self.assertEqual(self.apply(self.read("batch.csv"), *options).counts(), (0, 1))
        self.expect_refused(self.read("chosen.xml"), "--new-message")
        self.assertEqual(self.apply(self.read("chosen.xml"), "--column", "payment_id=end_to_end_id").counts(), (0, 1))
        self.expect_refused(message(payroll, batch([alice], "BATCH-20250201-090000", "2020-02-01")), CHANGED)
        self.assertEqual(self.apply(self.read("payroll.xml.rejects.csv"), "--open-accounts").counts(), (1, 0))
        self.assertEqual(self.apply(message(payroll, batch([late, alice]))).counts(), (0, 2))
        self.assertEqual([order["state"] for order in self.host.ask(f"file show till {payroll}")], ["paid", "paid"])
        self.assertEqual(self.received(), {"alice": 1, "bob": 26, "late": 4})


if __name__ == "__main__":
    main()
