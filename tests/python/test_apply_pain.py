"""A corrected pain.001 pays exactly what is still unpaid, or is refused as a whole."""
import collections
import random
import re

from payment_files import FileScene, Transfer, batch, message
from scene import BUILD, Process, main, until

ALICE, BOB = Transfer("alice", 100, "E1"), Transfer("bob", 300, "E3")
BAD, CAROL = Transfer("nobody", 200, "E2"), Transfer("carol", 7, "E4")
CHANGED = "is changed or missing in this file"
LONG = "a-message-id-that-has-35-characters"  # with this batch name, ids are hashes
LONG_BATCH = "the-first-batch"


class Corrections(FileScene):
    name, batch_name = "M", "B"

    def setUp(self):
        super().setUp()
        self.open("carol")

    def pain(self, *transfers, **options):
        return message(self.name, batch(list(transfers), **{"name": self.batch_name, **options}))

    def apply_first(self, content):
        applied = self.apply_correction(content)
        self.age_book()
        return applied

    def age_book(self):
        pass

    def apply_correction(self, content, *words):
        return self.apply(content, *words)

    def expect_paid(self, content, executed, replayed):
        checked = self.apply_correction(content, "--check")
        self.assertEqual(checked.counts("would_execute would_replay"), (executed, replayed), checked)
        applied = self.apply_correction(content)
        self.assertEqual((applied.code, *applied.counts()), (0, executed, replayed), applied)
        self.assertEqual(self.apply(content).counts(), (0, executed + replayed))
        return applied

    def test_an_unpaid_transfer_is_removed(self):
        self.assertEqual(self.apply_first(self.pain(ALICE, BAD, BOB)).counts(), (2, 0))
        self.assertIn("paid 1 of the transfers under other IDs", self.expect_paid(self.pain(ALICE, BOB), 0, 2).errors)
        self.assertEqual(self.received(), {"alice": 100, "bob": 300})

    def test_many_unpaid_transfers_are_removed_before_a_paid_one(self):
        self.apply_first(self.pain(*[BAD] * 500, BOB))
        self.expect_refused(self.pain(BOB._replace(amount=301)), CHANGED)
        self.expect_paid(self.pain(BOB, ALICE), 1, 1)
        self.assertEqual(self.received(), {"alice": 100, "bob": 300})

    def test_a_transfer_is_inserted_and_the_others_are_reordered(self):
        self.apply_first(self.pain(ALICE, BOB))
        self.expect_paid(self.pain(CAROL, BOB, ALICE), 1, 2)
        self.assertEqual(self.received(), {"alice": 100, "bob": 300, "carol": 7})

    def test_an_unpaid_transfer_is_changed(self):
        self.host.run("account set till carol --max-available 5")
        self.assertEqual(self.apply_first(self.pain(CAROL, BAD, BOB)).counts("executed refused"), (1, 2))
        moved = self.apply_correction(self.pain(BOB, CAROL))  # the book has recorded this refusal, and it stays
        self.assertEqual(moved.counts("executed replayed reasons"), (0, 1, {"ceiling_exceeded": 1}))
        self.expect_paid(self.pain(CAROL._replace(amount=5), BAD._replace(payee="alice"), BOB), 2, 1)
        self.assertEqual(self.received(), {"alice": 200, "bob": 300, "carol": 5})

    def test_a_paid_transfer_is_changed_or_removed(self):
        self.apply_first(self.pain(ALICE, BAD, BOB))
        for transfers in ([ALICE, BOB._replace(amount=301)], [ALICE, CAROL], [BOB._replace(payee="carol"), ALICE],
                          [ALICE, BAD, BOB._replace(text="Other")], [CAROL]):
            self.expect_refused(self.pain(*transfers), CHANGED)

    def test_the_same_orders_for_a_later_day_are_not_replayed(self):
        self.apply_first(self.pain(ALICE, BOB))
        self.expect_refused(self.pain(ALICE, BOB, day="2999-01-01"), CHANGED)

    def test_identical_transfers_are_counted(self):
        for number, end_to_end_id in enumerate((None, "NOTPROVIDED", "SAME")):
            self.name = self.name[:-1] + str(number)
            twin = Transfer("alice", 1, end_to_end_id, text=self.name)
            self.apply_first(self.pain(BAD, twin, twin))
            self.expect_paid(self.pain(twin, twin), 0, 2)
            self.expect_paid(self.pain(twin, twin, twin), 1, 2)
            self.expect_refused(self.pain(twin, twin), CHANGED)
        self.assertEqual(self.received(), {"alice": 9})

    def test_random_corrections_pay_each_transfer_once(self):
        chance = random.Random(35)
        pool = [Transfer(payee, amount) for payee in ("alice", "bob", "nobody") for amount in (1, 10)]
        transfers = chance.choices(pool, k=6)
        self.apply_first(self.pain(*transfers))
        payable = lambda some: collections.Counter(each for each in some if each.payee != "nobody")
        paid, codes = payable(transfers), set()
        for _ in range(20):
            edited = list(transfers)
            if chance.random() < 0.5:
                edited.pop(chance.randrange(len(edited)))
            edited += chance.choices(pool, k=chance.randrange(3))
            chance.shuffle(edited)
            applied = self.apply_correction(self.pain(*edited))
            codes.add(applied.code)
            self.assertEqual(applied.code == 2, bool(paid - payable(edited)), (edited, applied))
            if applied.code != 2:
                paid, transfers = payable(edited), edited
            owed = collections.Counter()
            for transfer in paid.elements():
                owed[transfer.payee] += transfer.amount
            self.assertEqual(self.received(), owed)
        self.assertLessEqual({1, 2}, codes)


class CorrectionsWithKeys(Corrections):
    def test_another_end_to_end_id_or_day_is_another_transfer(self):
        self.apply_first(self.pain(ALICE))
        self.expect_refused(self.pain(ALICE._replace(end_to_end_id="E9")), CHANGED)
        self.expect_refused(self.pain(ALICE, day="2020-02-06"), CHANGED)
        self.expect_paid(self.pain(ALICE._replace(end_to_end_id="E9"), ALICE), 1, 1)
        self.assertEqual(self.received(), {"alice": 200})

    def test_batches_are_renamed(self):
        self.apply_first(self.pain(ALICE, BAD, BOB))
        self.expect_paid(message(self.name, batch([BOB], "one-new-batch"), batch([CAROL, ALICE], "another-batch")), 1, 2)
        self.assertEqual(self.received(), {"alice": 100, "bob": 300, "carol": 7})

    def test_another_message_pays_the_same_transfer_only_if_that_is_confirmed(self):
        self.apply_first(self.pain(ALICE))
        self.name = self.name[:-1] + "2"
        self.expect_refused(self.pain(ALICE), "the file has 1 doubt")
        self.assertEqual(self.confirm(self.pain(ALICE)).counts(), (1, 0))
        self.assertEqual((self.apply(self.pain(ALICE)).counts(), self.received()), ((0, 1), {"alice": 200}))

    def test_old_rejects_do_not_pay_what_a_correction_paid(self):
        late = Transfer("dora", 50, "E5")
        self.apply_first(self.pain(ALICE, BAD, late))
        header, _, row = self.rejects.read_text().splitlines(keepends=True)
        old_rejects = header + row
        self.open("dora")
        self.expect_paid(self.pain(late, ALICE), 1, 1)
        self.assertEqual(self.apply(old_rejects).counts(), (0, 1))
        self.assertEqual(self.received(), {"alice": 100, "dora": 50})

    def test_old_rejects_do_not_pay_a_transfer_that_a_correction_paid_with_another_amount(self):
        kept = self.folder / "kept.csv"
        late = Transfer("late", 20, "E9")
        self.apply(self.pain(ALICE, late))
        kept.write_bytes(self.rejects.read_bytes())
        self.open("late")
        self.apply(message(self.name, batch([ALICE], name=self.batch_name), batch([late._replace(amount=25)], name="2")))
        self.age_book()
        self.assertEqual(self.host.ask(f"apply till {kept}", 1)[-1]["executed"], 0)
        self.assertEqual(self.received(), {"alice": 100, "late": 25})

    def test_a_transfer_that_the_rejects_paid_under_a_new_id_may_not_be_changed(self):
        self.host.run("account set till carol --max-available 5")
        self.apply(self.pain(ALICE, CAROL))
        self.host.run("account set till carol --max-available 500")
        head, row = self.rejects.read_text().splitlines()
        (fixed := self.folder / "fixed.csv").write_text(f"{head}\n{row.replace(row.split(',')[1], 'fix')}\n")
        self.host.run(f"apply till {fixed}")
        self.age_book()
        self.expect_refused(self.pain(ALICE, CAROL._replace(amount=8)), CHANGED)
        self.assertEqual(self.received(), {"alice": 100, "carol": 7})

    def test_a_correction_does_not_pay_what_the_rejects_paid_under_a_new_id(self):
        self.host.run("account set till carol --max-available 5")
        self.apply(self.pain(ALICE, CAROL))
        self.age_book()
        self.host.run("account set till carol --max-available 50")
        header, row = self.rejects.read_text().splitlines()
        cells = row.split(",")
        cells[1] = "01J8ZQ5V3KXW4M7N2P9RSTBCDE"  # a ULID
        self.assertEqual(self.apply(f"{header}\n{','.join(cells)}\n").counts(), (1, 0))
        self.age_book()
        self.expect_paid(self.pain(CAROL, ALICE), 0, 2)
        self.assertEqual(self.received(), {"alice": 100, "carol": 7})


class HashedIds(CorrectionsWithKeys):
    name, batch_name = LONG, LONG_BATCH


class AfterAReboot(CorrectionsWithKeys):
    """The book has a journal, and so has recorded the first file."""

    def start_book(self):
        self.host.start()

    def age_book(self):
        self.host.run("checkpoint till")
        self.host.daemon.end()
        for path in self.host.shm.iterdir():
            path.unlink()
        self.host.start()


class HashedIdsAfterAResize(HashedIds):
    def start_book(self):
        self.host.start()

    def age_book(self):
        self.host.run(f"resize till --accounts {self.host.ask('status till')[0]['accounts_max'] + 1}")


class WithoutHistory(FileScene):
    def test_a_partly_paid_message_and_its_rejects_are_refused(self):
        content = message(LONG, batch([ALICE, BAD], LONG_BATCH))
        self.apply(content)
        self.host.run("resize till --accounts 65")  # A book without a journal loses its history.
        self.open("nobody")
        self.assertEqual(self.apply_path(self.rejects).summary["outcome"], "past_missing")
        self.assertEqual(self.apply(content).summary["outcome"], "past_missing")
        self.assertEqual(self.received(), {"alice": 100})


class PaidByRelease02(Corrections):
    """Release 0.2 paid under the same ids, without a key. test_stored_files.py has files that it really paid."""

    def apply_first(self, content):
        content = re.sub("<EndToEndId>.*?</EndToEndId>", "", content)  # it stored the text alone
        return self.apply_correction(content, "--column", "user_data=")

    def apply_correction(self, content, *words):
        """Without its key, a paid transfer may seem to be of another file. This confirms no other doubt."""
        applied = self.apply(content, *words)
        doubts = re.findall("doubt: (.*)", applied.errors)
        if applied.code == 2 and doubts and all("moves the same money" in doubt for doubt in doubts):
            return self.confirm(content, *words)
        return applied

    def test_the_same_file_is_recognised_and_completed(self):
        content = self.pain(ALICE, BAD, BOB)
        self.apply_first(content)
        self.open("nobody")
        self.expect_paid(content, 1, 2)
        self.assertEqual(self.received(), {"alice": 100, "nobody": 200, "bob": 300})


class HashedIdsPaidByRelease02(PaidByRelease02):
    name, batch_name = LONG, LONG_BATCH

    def test_a_renamed_batch_cannot_be_told_from_a_new_message(self):
        self.apply_first(self.pain(ALICE))
        self.expect_refused(self.pain(ALICE, name="a-renamed-batch"), "--new-message")
        self.name = self.name[:-1] + "2"
        self.assertEqual(self.apply_correction(self.pain(ALICE), "--new-message").counts(), (1, 0))
        self.assertEqual(self.apply(self.pain(ALICE)).counts(), (0, 1))


class Messages(FileScene):
    OLDER_REJECTS = ("line,payment_id,reason,detail,final,debit_account,credit_account,amount,ledger,reference,"
                     "execution_date,end_to_end_id\n"
                     "4,M/B/3,account_missing,credit account,false,bank,bob,300,EUR,Invoice,2020-01-06,E3\n")

    def test_ids_and_keys_never_change(self):
        self.apply(message("M", batch([ALICE])))
        self.assertEqual(self.host.ask("payment show till M/B/1")[0]["user_data"],
                         ["17765714161803213859", "6393746288336508775"])

    def test_a_changed_transfer_in_a_renamed_batch_is_refused(self):
        for name, transfer in ("M", ALICE), (LONG, BOB):
            self.apply(message(name, batch([transfer], LONG_BATCH)))
            self.expect_refused(message(name, batch([transfer._replace(amount=101)], "a-renamed-batch")), CHANGED)

    def test_rejects_of_release_02_do_not_pay_what_a_correction_paid(self):
        self.apply(message("M", batch([BOB])))
        self.assertEqual(self.apply(self.OLDER_REJECTS).counts(), (0, 1))
        self.assertEqual(self.received(), {"bob": 300})

    def test_rejects_of_release_02_are_paid_once(self):
        self.assertEqual(self.apply(self.OLDER_REJECTS).counts(), (1, 0))
        self.assertEqual(self.apply(self.OLDER_REJECTS).counts(), (0, 1))
        self.assertEqual(self.apply(message("M", batch([BOB]))).counts(), (0, 1))

    def test_rejects_that_release_02_paid_are_replayed(self):
        self.host.run("pay till --id M/B/3 --debit bank=300 --credit bob=300 --reference Invoice")
        self.assertEqual(self.apply(self.OLDER_REJECTS).counts(), (0, 1))

    def test_a_transfer_that_was_paid_early_is_not_listed_again(self):
        content = message("M", batch([ALICE], day="2999-01-01"))
        self.apply(content)
        self.assertEqual(self.apply(self.rejects.read_text(), "--column", "execution_date=").counts(), (1, 0))
        self.assertEqual(self.apply(content).counts("replayed rejected"), (1, 0))

    def test_end_to_end_ids_as_payment_ids(self):
        option = "--column", "payment_id=end_to_end_id"
        unnamed = Transfer("bob", 1)
        self.apply(message("M", batch([ALICE, BAD, unnamed])), *option)
        self.assertEqual(self.host.ask("payment show till E1")[0]["user_data"], ["0", "0"])
        self.assertEqual(self.apply(message("M", batch([unnamed, ALICE])), *option).counts(), (0, 2))
        self.assertEqual(self.apply(message("N", batch([ALICE])), *option).counts(), (0, 1))
        self.expect_refused(message("O", batch([BOB, BOB])), 'also has the ID "E3"', *option)

    def test_a_run_that_was_killed_halfway_is_completed_by_a_correction(self):
        transfers = [Transfer("alice", 1, f"E{i}") for i in range(40)]
        self.file.write_text(message(LONG, batch(transfers, LONG_BATCH)))
        stopped = Process(self, BUILD / "tests/casbook-instrumented", "apply", "till", self.file,
                          env={**self.host.env, "CASBOOK_FAULT": "payment_committed:15:stop"})
        until(lambda: self.received() == {"alice": 15}, self.received)
        other = self.folder / "corrected"
        other.write_text(message(LONG, batch([BOB, *reversed(transfers)], LONG_BATCH)))
        second = self.host.spawn(f"apply till {other}")
        second.await_words("waiting for another casbook apply")
        self.assertEqual(self.received(), {"alice": 15})
        stopped.end()
        self.assertEqual(second.wait(), 0, second.said())
        self.assertEqual(self.received(), {"alice": 40, "bob": 300})

    def test_a_transfer_outside_the_message_is_not_skipped(self):
        content = message("M", batch([ALICE])).replace("</Document>", batch([BOB], "C") + "</Document>")
        self.expect_refused(content, "expected CdtTrfTxInf in CstmrCdtTrfInitn")


del Corrections  # only its subclasses run

if __name__ == "__main__":
    main()
