"""A refused row is retried without a new ID and is paid once, and --check-first pays all rows or none."""
import time
import uuid

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import main

RETRY = "--retry-refused"


class PoorPayer(FileScene):
    """The account firm cannot be overdrawn."""

    def setUp(self):
        super().setUp()
        self.host.run("account open till firm --ledger EUR --min-available 0")
        self.fundings = 0

    def fund(self, amount):
        self.fundings += 1
        self.host.run(f"pay till --id fund-{self.fundings} --debit bank={amount} --credit firm={amount}")


class Retries(PoorPayer):
    def test_a_row_is_paid_once_by_any_sequence_of_runs(self):
        timed = uuid.UUID(int=int(time.time() * 1000) << 80 | 7 << 76 | 2 << 62 | 43)
        for number, id in enumerate(("a", "b" * 35, "c" * 128, timed), 1):
            content = f"{HEADER}\n{id},firm,alice,5,EUR\n"
            self.assertIn(f"apply the rejects file with {RETRY}", self.apply(content).errors)
            rejects = self.rejects.read_text()
            for _ in range(2):  # a retry without funds does not use up the retry ID
                held_back = self.apply(rejects, RETRY)
                self.assertEqual(held_back.counts("rejected reasons"), (1, {"insufficient_available": 1}))
            self.fund(5)
            self.assertEqual(self.apply(content).counts("refused"), (1,))
            self.assertEqual(self.apply(content, RETRY, "--check").counts("would_execute"), (1,))
            self.assertEqual(self.apply(rejects, RETRY).counts(), (1, 0))
            for again, *options in (rejects, RETRY), (content, RETRY), (rejects,), (content,):
                self.assertEqual(self.apply(again, *options).counts(), (0, 1))
            self.assertEqual(self.received(), {"alice": 5 * number})
        ids = [payment["id"] for payment in self.host.ask("payment search till --account alice")]
        self.assertEqual(ids[:3], ["a~retry", "20126ee6-91c1-807d-b540-8b5ff103d55a",
                                   "3a14adf3-3477-848e-bb53-7dad44d9d005"])  # these may never change
        self.assertEqual(ids[3][:15], str(timed)[:15])

    def test_an_exported_retry_and_its_file_pay_once_in_a_book_that_lacks_the_refusal(self):
        files = [(f"{HEADER}\na,firm,alice,1,EUR\n",), (f"{HEADER}\n{'b' * 35},firm,alice,2,EUR\n",),
                 ("payee,amount\nalice,4\n", "--debit", "firm", "--ledger", "EUR", "--batch", "march"),
                 (message("M", batch([Transfer("alice", 8)], payer="firm")),)]
        for file in files:
            self.apply(*file)
        self.fund(100)
        for file in files:
            self.assertEqual(self.apply(*file, RETRY).counts(), (1, 0))
        self.host.run("refund till a~retry --id back")
        export = self.host.run("payment search till --csv").stdout
        for is_export_first in True, False:
            with self.subTest(is_export_first=is_export_first):
                self.setUp()  # This book is like one that was restored to the time before the files.
                self.fund(100)
                for file in [(export,), *files] if is_export_first else [*files, (export,)]:
                    self.assertEqual(self.apply(*file).counts("refused rejected"), (0, 0))
                self.assertEqual(self.received(), {"alice": 14, "firm": 86})

    def export_a_retry_and_lose_it(self):
        file = f"{HEADER}\na,firm,alice,4,EUR\n"
        self.apply(file)
        self.fund(10)
        self.apply(file, RETRY)
        export = self.host.run("payment search till --account alice --csv").stdout
        self.setUp()
        return file, export

    def test_an_exported_retry_keeps_the_id_that_was_reported(self):
        file, export = self.export_a_retry_and_lose_it()
        self.fund(100)
        self.assertEqual(self.apply(export).counts(), (1, 0))
        self.assertEqual(self.host.ask("payment show till a~retry")[0]["id"], "a~retry")
        self.assertTrue(self.host.ask("pay till --id a~retry --debit firm --credit alice --amount 4")[0]["replayed"])
        for again in export, export.replace(",a\n", ",\n"), file:  # The second export begins after the refusal.
            self.assertEqual(self.apply(again).counts(), (0, 1))
        self.assertEqual(self.received(), {"alice": 4, "firm": 96})

    def test_an_exported_retry_that_is_refused_gets_no_third_id(self):
        file, export = self.export_a_retry_and_lose_it()
        self.assertEqual(self.apply(export).counts("executed refused"), (0, 1))
        self.fund(100)
        self.assertEqual(self.apply(self.rejects.read_text(), RETRY).counts(), (1, 0))
        for again in export, file:
            self.assertEqual(self.apply(again, RETRY).counts(), (0, 1))
        self.assertEqual(self.received(), {"alice": 4, "firm": 96})

    def test_a_batch_replays_a_retry_whose_refusal_the_book_lacks(self):
        file = "payee,amount\nalice,4\n", "--debit", "firm", "--ledger", "EUR", "--batch", "march"
        self.apply(*file)
        self.fund(10)
        self.apply(*file, RETRY)
        export = self.host.run("payment search till --csv").stdout
        self.setUp()
        self.apply(export, "--ignore-column", "retry_of")  # Release 0.3 did not export it.
        self.assertEqual(self.apply(*file).counts(), (0, 1))
        self.assertEqual(self.received(), {"alice": 4, "firm": 6})

    def test_only_the_funded_rows_are_retried(self):
        content = HEADER + "\n" + "".join(f"{id},firm,alice,2,EUR\n" for id in "abc")
        self.apply(content)
        for counts in (1, 0, 2), (2, 1, 0):
            self.fund(3)
            self.assertEqual(self.apply(content, RETRY).counts("executed replayed rejected"), counts)
        self.assertEqual(self.received(), {"alice": 6})

    def test_a_list_is_retried_as_a_whole(self):
        content = (f"{HEADER},link_id,postings\na,bank,bob,1,EUR,L,\n"
                   "b,firm,,4,EUR,L,3\nb,,alice,3,EUR,L,3\nb,,bob,1,EUR,L,3\n")
        self.apply(content)
        rejects = self.rejects.read_text()
        self.assertEqual(self.apply(rejects, RETRY).counts("executed rejected"), (0, 4))
        self.fund(8)
        self.assertEqual(self.apply(rejects, RETRY).counts(), (4, 0))
        self.assertEqual((self.apply(content, RETRY).counts(), self.apply(content).counts()), ((0, 4), (0, 4)))
        self.assertEqual(self.received(), {"alice": 3, "bob": 2, "firm": 4})

    def test_a_refused_retry_and_a_hold_need_a_new_id(self):
        content = f"{HEADER},payment_kind,hold_ttl\na,firm,alice,1,EUR,,\nh,firm,,1,EUR,hold,1h\n"
        self.apply(content)
        self.command(*"pay till --id a~retry --debit firm=1 --credit alice=1".split())
        self.fund(2)
        applied = self.apply(content, RETRY)
        self.assertEqual(applied.counts("executed refused"), (0, 2))
        self.assertIn("has also refused the retry of 1 of the rows", applied.errors)
        self.assertIn("A refused hold, capture or refund needs a new ID", applied.errors)

    def test_a_retried_row_of_a_batch_may_not_be_changed(self):
        for name, payee in ("short", "alice"), ("a-name-of-16-byt", "bob"):
            options = "--debit", "firm", "--ledger", "EUR", "--batch", name, RETRY
            content = f"Payee,Amount\n{payee},5\n"
            self.apply(content, *options)
            self.fund(5)
            self.assertEqual(self.apply(content, *options).counts(), (1, 0))
            self.assertEqual(self.apply(content, *options).counts(), (0, 1))
            self.expect_refused(content.replace("5", "4"), "is changed or missing", *options)

    def test_a_transfer_is_paid_by_its_retry_or_by_a_correction_but_not_by_both(self):
        def pain(*transfers):
            return message("M", batch(list(transfers), payer="firm"))
        alice, bob = Transfer("alice", 5, "E1"), Transfer("bob", 7, "E2")
        self.apply(pain(alice, bob))
        rejects = self.rejects.read_text()
        self.fund(100)
        self.assertEqual(self.apply(pain(alice, bob._replace(amount=6))).counts("executed refused"), (1, 1))
        for counts in (1, 0, 1), (0, 1, 1):
            self.assertEqual(self.apply(rejects, RETRY).counts("executed replayed rejected"), counts)
        self.assertEqual(self.apply(pain(bob._replace(amount=6), alice), RETRY).counts(), (0, 2))
        self.expect_refused(pain(bob._replace(amount=6), alice._replace(amount=4)), "is changed or missing", RETRY)
        self.assertEqual(self.received(), {"alice": 5, "bob": 6, "firm": 89})


class CheckFirst(PoorPayer):
    def test_one_failing_row_refuses_the_file_and_uses_up_no_id(self):
        content = f"{HEADER}\na,bank,new,1,EUR\nb,bank,firm,2,EUR\nc,firm,alice,3,EUR\n"
        applied = self.apply(content, "--check-first", "--open-accounts")
        self.assertEqual((applied.code, self.received()), (2, {}))
        self.assertIn("1 of the 3 rows would not be paid, so this run paid nothing. The first is line 4: "
                      "insufficient_available", applied.errors)
        self.assertNotIn("new", self.host.run("account list till").stdout)
        self.fund(1)
        for counts in (3, 0), (0, 3):
            self.assertEqual(self.apply(content, "--check-first", "--open-accounts").counts(), counts)


if __name__ == "__main__":
    main()
