"""The Python package tells final answers from transient errors, and its retry helpers pay once."""
import asyncio
import signal
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from unittest import mock

from manual import read_rows
from scene import PATIENCE, Scene, main, until
from till import Till, transfer

import casbook
from casbook import Book, Declined, Failure, OutcomeUnknown, Refused, Transient, _c, retrying, retrying_async

NUMBERS = {row["Code"].strip("`"): int(row["Number"]) for row in read_rows("engine/docs/reference/errors.md", "Code")}


def error_of(code: str) -> casbook.Error:
    return _c.make_own_error(NUMBERS[code], "")


def list_codes(kind: type) -> set[str]:
    return {code for code in NUMBERS if isinstance(error_of(code), kind)}


class Classes(Scene):
    def test_the_clauses_of_release_0_2_catch_the_same_codes(self) -> None:
        failures = {code for code, number in NUMBERS.items() if number >= 200}
        self.assertEqual(list_codes(Failure), failures)
        self.assertEqual(list_codes(Refused), NUMBERS.keys() - failures - {"bad_argument", "outcome_unknown"})
        self.assertIs(casbook.errors.retrying, retrying)

    def test_declined_is_final_and_transient_is_not(self) -> None:
        self.assertEqual(list_codes(Declined), {
            "account_closed", "account_frozen", "hold_ended", "refund_exceeded", "payee_missing",
            "insufficient_available", "ceiling_exceeded", "linked_refused", "account_exists", "ledger_exists"})
        self.assertEqual(list_codes(Transient), {
            "book_closed", "not_leader", "slot_moving", "payment_window_full", "backpressure", "lease_held",
            "wait_timeout", "wait_cancelled", "undone", "outcome_unknown", "level_unavailable", "book_missing",
            "not_served", "book_moved", "group_unavailable"})


class Helpers(Scene):
    def end_of(self, *codes: str, timeout: float | timedelta = 30) -> str:
        """Returns how both helpers end if the attempts raise these codes and then succeed."""
        def run(helper: object) -> str:
            try:
                return helper([*map(error_of, codes), "paid"])
            except casbook.Error as error:
                return error.code

        end = run(lambda effects: retrying(mock.Mock(side_effect=effects), timeout))
        self.assertEqual(run(lambda effects: asyncio.run(retrying_async(mock.AsyncMock(side_effect=effects), timeout))),
                         end)
        return end

    def test_the_helpers_retry_exactly_the_transient_errors(self) -> None:
        self.assertEqual({code for code in NUMBERS if self.end_of(code) == "paid"}, list_codes(Transient))
        for timeout in -1, 0, timedelta(0):
            self.assertEqual(self.end_of("book_closed", timeout=timeout), "book_closed")

    def test_only_a_final_answer_ends_an_unknown_outcome(self) -> None:
        ends = {self.end_of("outcome_unknown", code) for code in NUMBERS}
        self.assertEqual(ends, list_codes(Declined) | {"payment_conflict", "outcome_unknown", "paid"})

    def test_an_unknown_outcome_outlasts_the_timeout(self) -> None:
        effects = [error_of("outcome_unknown")] + [error_of("level_unavailable")] * 100
        self.assertRaises(OutcomeUnknown, retrying, mock.Mock(side_effect=effects), 0.02)

    def test_a_misused_helper_hides_no_receipt(self) -> None:
        self.assertEqual(asyncio.run(retrying_async(lambda: "paid")), "paid")
        self.assertRaisesRegex(casbook.BadArgument, "call: expected a function", retrying, "paid")


class MovedBooks(Till):
    def replace_book(self) -> Book:
        """Creates another book of the same name, in which "mallory" has the handle that "bob" had."""
        Book.destroy("till", self.host.shm)
        other = Book.create("till", self.host.shm)
        self.addCleanup(other.close)
        other.open_ledger("EUR", 2)
        for id in "bank", "alice", "mallory":
            other.open_account(id, "EUR")
        return other

    def test_a_stopped_daemon_is_no_final_answer(self) -> None:
        self.host.start().daemon.stop()
        with self.assertRaises(casbook.Unavailable):
            self.book.pay(transfer("1"))

    def test_both_helpers_pay_once_across_a_rebuild(self) -> None:
        self.host.start().daemon.pause()
        other = Book.attach("till", self.host.shm)
        self.addCleanup(other.close)
        with ThreadPoolExecutor() as pool:
            paying = [pool.submit(retrying, lambda: self.book.pay(transfer("1"), timeout=0.05), PATIENCE),
                      pool.submit(asyncio.run, retrying_async(lambda: other.pay_async(transfer("2")), PATIENCE))]
            until(lambda: self.funds("bob") == (20, 0))
            self.host.daemon.end(signal.SIGKILL)
            (self.host.shm / "casbook.till").unlink()
            self.host.start()
            for each in paying:
                each.result()
        self.assertEqual((self.funds("bob"), other.balance("bob").available), ((20, 0), 20))

    def test_only_a_retried_call_follows_and_it_looks_its_accounts_up_again(self) -> None:
        self.book.pay(transfer("before"))
        observer = Book.observe("till", self.host.shm)
        self.addCleanup(observer.close)
        other = self.replace_book()
        other.open_account("bob", "EUR")
        for _ in range(2):
            with self.refused("book_moved"):
                self.book.pay(transfer("1"))
        retrying(lambda: self.book.pay(transfer("1")))
        self.assertEqual([each.available for each in other.balances("bob", "mallory")], [10, 0])
        with self.refused("book_moved"):
            observer.staleness
        self.assertEqual(retrying(lambda: observer.balance("bob")).available, 10)
        with self.refused("read_only"):
            observer.pay(transfer("2"))

    def test_a_lease_of_the_former_book_guards_nothing_in_the_new_one(self) -> None:
        with self.book.lease("job", ttl=3600) as stale:
            pass
        other = self.replace_book()
        other.pay(transfer("funds", 100, "bank", "alice"))
        with other.lease("job", ttl=3600) as current:
            stale._last.guard = current._guard()  # as can happen in a restored book
            with self.refused("lease_superseded"):
                retrying(lambda: self.book.pay(transfer("1", 5, "alice", "bank").guard(stale)))
            self.assertTrue(self.book.pay(transfer("funds", 100, "bank", "alice").guard(stale)).replayed)

    def test_a_closed_book_stays_closed(self) -> None:
        self.replace_book()

        def close_and_pay() -> None:
            try:
                self.book.pay(transfer("1", 5, "alice", "bank"))
            finally:
                self.book.close()

        with self.refused("bad_argument", "closed"):
            retrying(close_and_pay)


main()
