"""The Python package takes Python's own types exactly, and refuses every call after a fork."""
import asyncio
import decimal
import inspect
import os
import traceback
from datetime import timedelta
from decimal import Decimal
from uuid import UUID

from scene import main
from till import Till, transfer

from casbook import Book, Failure, Lease, Payment, Request

ORDER = UUID("0a1b2c3d-0000-4000-8000-00000000abcd")


class Ids(Till):
    def test_an_int_a_uuid_and_an_account_are_the_same_ids_as_their_text(self) -> None:
        wallet = self.book.open_account(ORDER, "EUR")
        self.book.open_account(1, "EUR")
        self.book.pay(transfer(17, 5, wallet, 1, user_data=ORDER))
        self.assertTrue(self.book.pay(transfer("17", 5, str(ORDER), "1", user_data=ORDER.int)).replayed)
        self.assertEqual([each.available for each in self.book.balances(wallet, ORDER, 1)], [-5, -5, 5])
        self.assertEqual([self.book.lookup(17), self.book.find_payment(17)], self.book.history(wallet) * 2)
        self.book.refund(17, Payment(18))
        self.book.hold(Payment(ORDER).debit(wallet, 5), 60)
        self.book.pay(Request.capture_part(ORDER, transfer(19, 2, wallet)))
        self.book.void(ORDER)
        self.assertEqual(self.book.lookup_hold(ORDER)[:4], (str(ORDER), "voided", 5, 2))
        with self.book.lease(wallet) as lease, self.refused("lease_held"), self.book.lease(ORDER):
            pass
        self.assertEqual(lease.name, str(ORDER))

    def test_other_types_are_no_ids_even_if_they_equal_one(self) -> None:
        self.book.open_account(1, "EUR")
        for wrong in True, 1.0, Decimal(1), None, b"1", ["1"], 10**5000:
            with self.refused("bad_argument", "account: expected"):
                self.book.balance(wrong)
            with self.refused("bad_argument", "id: expected"):
                self.book.pay(transfer(wrong))


class Decimals(Till):
    def test_a_decimal_is_in_major_units_of_each_postings_ledger(self) -> None:
        self.book.open_ledger("JPY", 0)
        self.book.open_account("yen", "JPY")
        self.book.open_account("tokyo", "JPY", max_available=Decimal("1E+3"))
        exchange = transfer("1", Decimal("0.2500")).debit("yen", Decimal(40)).credit("tokyo", Decimal(40))
        self.assertEqual(self.book.pay(exchange).available, (75, 25, -40, 40))
        self.assertTrue(self.book.pay(transfer("1", 25).debit("yen", 40).credit("tokyo", 40)).replayed)
        self.book.set_limits("bob", min_available=Decimal("-1.5"), max_available=Decimal("0E+99"))
        self.book.open_account("carol", "EUR", min_available=Decimal(-2))
        self.assertEqual([self.book.account(id)[3:5] for id in ("tokyo", "bob", "carol")],
                         [(None, 1000), (-150, 0), (-200, None)])

    def test_changes_and_refunds_take_the_scale_of_what_they_concern(self) -> None:
        self.book.hold(Payment("stay").debit("alice", Decimal("0.1")), 60)
        self.book.pay(Request.change_hold("stay", Payment("up"), amount=Decimal("0.4")))
        self.book.pay(transfer("sale", 50))
        self.book.refund("sale", Payment("r1"), Decimal("0.2"))
        self.book.refund(self.book.lookup("sale"), Payment("r2"), Decimal("0.01"))
        self.assertTrue(self.book.refund("sale", Payment("r1"), 20).replayed)
        self.assertEqual(self.funds("alice"), (31, 40))

    def test_a_decimal_is_never_rounded(self) -> None:
        before = self.book.position
        wrong = ["0.001", "0.1" + "0" * 40 + "1", "0", "-1", "NaN", "sNaN", "Infinity", "1E+999999999",
                 "1E-999999999", "92233720368547758.08"]
        for amount in [*map(Decimal, wrong), 0.5, 1.0]:
            with self.subTest(amount), self.refused("bad_argument", "amount: expected"):
                self.book.pay(transfer("1", amount))
        self.assertEqual(self.book.position, before)
        self.book.open_account("rich", "EUR")
        with decimal.localcontext() as context:
            context.prec = 3
            receipt = self.book.pay(transfer("1", Decimal("12345678901234567.89"), "bank", "rich"))
        self.assertEqual(receipt.available[1], 1234567890123456789)


class Durations(Till):
    def test_a_timedelta_is_the_same_duration_as_its_seconds(self) -> None:
        hold = Payment("stay").debit("alice", 10)
        self.book.hold(hold, timedelta(days=2), timeout=timedelta(seconds=5))
        self.assertTrue(self.book.hold(hold, 172800).replayed)
        self.book.pay(Request.change_hold("stay", Payment("change"), ttl=timedelta(hours=1, microseconds=1)))
        self.assertEqual(self.book.lookup("change").ttl, 3600.001)
        with self.book.lease("job", ttl=timedelta(hours=1), wait=timedelta(0)) as lease:
            self.assertTrue(3000 < lease.remaining <= 3600)
        for wrong in timedelta(0), timedelta(microseconds=-1), "1h":
            with self.refused("bad_argument", "ttl: expected"):
                self.book.hold(Payment("1").debit("alice", 10), wrong)


class Forks(Till):
    # An argument for each required parameter of a method, by the parameter's name.
    ARGUMENTS = {"name": "EUR", "scale": 2, "id": "alice", "ledger": "EUR", "account": "alice", "account_id": "alice",
                 "accounts": "alice", "payment": transfer("1"), "payments": [transfer("1")], "ttl": 60, "hold": "h",
                 "of": "funds", "key": "app.key", "position": 0, "min_available": 0, "max_available": None,
                 "ids": ["alice"]}
    INDEPENDENT = {"attach", "observe", "create", "destroy", "close"}

    def use(self, owner: object, name: str) -> None:
        result = getattr(owner, name)
        if callable(result):
            required = [each for each in inspect.signature(result).parameters.values() if each.default is each.empty]
            named = {each.name: self.ARGUMENTS[each.name] for each in required if each.kind is each.KEYWORD_ONLY}
            result = result(*[self.ARGUMENTS[each.name] for each in required if each.name not in named], **named)
        if inspect.iscoroutine(result):
            asyncio.run(result)

    def expect_every_call_to_raise(self, held: Lease, unused: Lease) -> None:
        calls = [(self.book, name) for name in vars(Book) if name[0] != "_" and name not in self.INDEPENDENT]
        calls += [(held, name) for name in vars(Lease) if name[0] != "_"] + [(unused, "__enter__")]
        for owner, name in calls:
            with self.assertRaisesRegex(Failure, "^forked: ", msg=name):
                self.use(owner, name)
        with self.refused("forked"):
            self.book.lease("job", wait=0)
        self.book.close()
        with Book.attach("till", self.host.shm) as own:
            own.pay(transfer("child"))

    def test_every_call_raises_in_a_child_which_can_attach_again(self) -> None:
        unused = self.book.lease("other")
        with self.book.lease("job", ttl=3600) as held:
            if (child := os.fork()) == 0:
                try:
                    self.expect_every_call_to_raise(held, unused)
                    os._exit(0)
                except BaseException:
                    traceback.print_exc()
                finally:
                    os._exit(1)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            self.book.pay(transfer("parent").guard(held))
        self.assertEqual(self.funds("bob"), (20, 0))


main()
