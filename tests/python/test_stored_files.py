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
        (self.folder / self.journal).rename(self.host.journal)
        self.host.start()
        self.file = self.folder / "orders"
        self.rejects = self.folder / "orders.rejects.csv"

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
        chosen = self.read("chosen.xml"), "--column", "payment_id=end_to_end_id"
        self.assertIn("no recorded file", self.apply(*chosen).errors)  # The ID "E2" does not tell its message.
        self.assertEqual(self.confirm(*chosen).counts(), (0, 1))
        self.expect_refused(message(payroll, batch([alice], "BATCH-20250201-090000", "2020-02-01")), CHANGED)
        self.assertEqual(self.apply(self.read("payroll.xml.rejects.csv"), "--open-accounts").counts(), (1, 0))
        self.assertEqual(self.apply(message(payroll, batch([late, alice]))).counts(), (0, 2))
        self.assertEqual([order["state"] for order in self.host.ask(f"file show till {payroll}")], ["paid", "paid"])
        self.assertEqual(self.received(), {"alice": 1, "bob": 26, "late": 4})


class RecordedByRelease04(StoredFiles):
    """It paid the row "row-1" of orders.csv, 1.00 from bank to bob. Its record has no keys of the orders' money."""

    sample, journal = "0.4", "stopped"

    def test_its_file_pays_nothing_again(self):
        before = self.received()
        self.host.reboot().run("apply till orders.csv", 1, cwd=self.folder)
        self.assertEqual(self.received(), before)

    def test_its_orders_are_compared_with_new_ones(self):
        before, again = self.received(), self.read("orders.csv").replace("row-", "again-")
        self.expect_refused(again, 'line 2: this order moves the same money as "row-1" of the file "orders.csv"')
        self.expect_refused(message("M", batch([Transfer("bob", 1, text="")])), '"row-1"')
        self.expect_refused(self.read("orders.csv"), 'the ID "row-1" has paid an order of the file "orders.csv"')
        self.assertEqual(self.apply_path(self.folder / "orders.csv").counts(), (0, 1))
        self.assertEqual(self.received(), before)
        self.assertEqual(self.apply(again, "--repeats", "orders.csv").counts("executed refused"), (1, 1))


class RecordedByRelease05(RecordedByRelease04):
    sample = "0.5"


if __name__ == "__main__":
    main()
