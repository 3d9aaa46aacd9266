"""Sends every kind of request through casbook.Client by name and by URL, and compares the answers of both ways."""
import decimal
import json
import math
import pickle
import time
from dataclasses import replace
from datetime import timedelta
from decimal import Decimal
from uuid import UUID

from client_scene import ClientScene, top_up, top_up_major
from scene import main, until

from casbook import (UNLIMITED, AccountView, BadArgument, Declined, Effect, LeaseLost, LeaseState, PostingView, Retry,
                     Transfer, Unresolved)


def list_items(pages):
    return [item for page in pages for item in page.items]


class ByName(ClientScene):
    def read(self, ask):
        answer = ask(self.client)
        self.assertEqual(answer, ask(self.other))
        return answer

    def funds(self, account="alice"):
        view = self.read(lambda client: client.read_account(account))
        return view.available, view.held

    def test_a_payment_keeps_its_fields_and_is_paid_once(self):
        data = UUID("01234567-89ab-cdef-0123-456789abcde0")
        transfer = top_up("é-😀").describe("Füße 😀", code=7, user_data=data)
        paid = self.client.pay(transfer)
        self.assertEqual((paid.replayed, paid.moved), (False, None))
        self.assertAlmostEqual(paid.time_ms / 1000, time.time(), delta=600)
        self.assertEqual(self.other.pay(pickle.loads(pickle.dumps(transfer))), replace(paid, replayed=True))
        found = self.read(lambda client: client.find_payment(transfer.id))
        self.assertEqual((found.id, found.kind, found.reference, found.code, found.user_data, found.position),
                         ("é-😀", "payment", "Füße 😀", 7, data.int, paid.position))
        self.assertEqual(replace(found.postings[1], refunded=0), PostingView("credit", "alice", "EUR", 2, 100, 0))
        for id in 17, 2**100, data:
            self.client.pay(top_up(id))
            self.assertTrue(self.client.pay(top_up(str(id))).replayed)
        self.assertEqual(self.funds(), (400, 0))

    def test_an_error_says_whether_to_send_the_request_again(self) -> None:
        def advise(transfer: Transfer, timeout: float | None = None) -> tuple[str, bool, Retry]:
            with self.assertRaises((Declined, Unresolved)) as caught:
                self.client.pay(transfer, timeout=timeout)
            error = pickle.loads(pickle.dumps(caught.exception))
            return error.code, error.must_retry, error.retry

        self.client.pay(top_up(1))
        self.assertEqual(advise(top_up(1, 101)), ("payment_conflict", False, Retry.NEVER))
        self.assertEqual(advise(top_up(2, 1.0)), ("bad_argument", False, Retry.NEVER))
        self.assertEqual(advise(top_up(3, to="carol")), ("account_missing", False, Retry.AFTER_CHANGE))
        with self.stalled_daemon():
            self.assertEqual(advise(top_up(4), 0.05), ("outcome_unknown", True, Retry.NOW))
        self.client.close()
        self.assertEqual(advise(top_up(5)), ("wait_cancelled", False, Retry.AFTER_CHANGE))

    def test_a_cursor_outside_the_history_is_not_retried(self) -> None:
        in_another_term = self.client.pay(top_up(1)).position + (1 << 48)
        self.client.pay(top_up(2))
        with self.raises(Unresolved, "undone") as caught:
            next(self.client.follow(str(in_another_term)))
        self.assertEqual((caught.exception.must_retry, caught.exception.retry), (False, Retry.AFTER_CHANGE))

    def test_an_error_is_either_declined_or_unresolved(self):
        for is_replay in False, True:
            with self.raises(Declined, "insufficient_available") as caught:
                self.client.pay(Transfer("poor", "EUR").credit("bob", 1).debit("alice", 1))
            error = pickle.loads(pickle.dumps(caught.exception))
            self.assertEqual((error.recorded, error.replayed, error.posting, error.payment, error.retry),
                             (True, is_replay, 1, None, Retry.NEVER))
        found = self.read(lambda client: client.find_payment("poor"))
        self.assertEqual((found.refusal, found.position), (error.code, error.position))
        self.client.pay(top_up("twice"))
        with self.raises(Unresolved, "payment_conflict"):
            self.client.pay(top_up("twice", 101))
        with self.raises(Declined, "account_missing"):
            self.client.pay(top_up("stranger", to="carol"))
        with self.raises(Declined, "payment_missing"):
            self.client.find_payment("never")
        with self.stalled_daemon(), self.raises(Unresolved, "outcome_unknown"):
            self.client.pay(top_up("late"), timeout=0.05)
        self.client.pay(top_up("late"), timeout=math.inf)
        self.assertEqual(self.funds(), (200, 0))

    def test_amounts_are_exact_or_refused(self):
        exact = {"1E+2": 10000, "1.000": 100, "0.01": 1, "2." + "0" * 200: 200, "12345678901234.56": 1234567890123456}
        with decimal.localcontext(decimal.Context(prec=3)):
            for text, units in exact.items():
                transfer = Transfer(units, "EUR").debit("bank", units).credit_major("alice", Decimal(text))
                self.client.pay(transfer.credit_major("bob", Decimal("0E-999999")))
        invalid = -1, *map(Decimal, ("0.001", "-1", "1E+30", "1." + "1" * 200))
        decimals = "1E+999999999", "1E-999999999", "NaN", "sNaN", "Infinity"
        unconvertible = 1.0, True, "1", None, 2**63, 10**5000, *map(Decimal, decimals)
        for kind, amounts in (Declined, invalid), (Unresolved, unconvertible):
            for amount in amounts:
                with self.raises(kind, "bad_argument") as caught:
                    self.client.pay((top_up_major if isinstance(amount, Decimal) else top_up)("wrong", amount))
                self.assertIn("amount", str(caught.exception))
        self.assertEqual(self.funds(), (sum(exact.values()), 0))

    def test_the_name_chooses_the_unit_and_never_the_type(self):
        for text in "25", "25.00":
            self.client.pay(top_up_major(text, json.loads(text, parse_float=Decimal)))
        self.assertEqual(self.funds(), (5000, 0))
        price = Decimal("25.00")
        for send, remedy in ((lambda: self.client.pay(top_up("wrong", price)), "debit_major"),
                             (lambda: self.client.pay(Transfer.refund(1, "EUR", "25", amount=price)), "amount_major"),
                             (lambda: self.client.open_account("carol", "EUR", min_available=-price), "_major"),
                             (lambda: self.client.change_account("alice", limits=(0, price)), "_major"),
                             (lambda: top_up_major("wrong", 25.0), "a Decimal or an int"),
                             (lambda: Transfer.refund(1, "EUR", "25", amount=1, amount_major=1), "amount is given"),
                             (lambda: self.client.change_account("alice", limits=(0, 1), limits_major=(0, 1)), "given")):
            with self.raises(Unresolved, "bad_argument") as caught:
                send()
            self.assertIn(remedy, str(caught.exception))
        self.assertEqual(self.funds(), (5000, 0))

    def test_a_retry_may_guard_its_transfer_again(self):
        transfer = top_up(1)
        for _ in range(5):
            with self.client.lease("job", ttl=600) as lease:
                transfer.guard(lease)
        with self.client.lease("job", ttl=600) as lease:
            self.assertFalse(self.client.pay(transfer.guard(lease)).replayed)

    def test_a_wrong_argument_is_named(self):
        client = self.client
        transfers = [("id", top_up(id)) for id in (None, True, "", "a\0b", "\ud800", "x" * 129, 10**5000)] + [
            ("transfer", "order"), ("account", top_up(1, to=1.5)), ("ledger", Transfer(1, None)),
            ("guard", top_up(1).guard(None)), ("code", top_up(1).describe(code=2**32)),
            ("user_data", top_up(1).describe(user_data=-1)), ("reference", top_up(1).describe(b"bytes")),
            ("side", Transfer.balancing(1, "EUR", None)), ("of", Transfer.refund(1, "EUR", None)),
            ("keeps_hold", Transfer.capture(1, "EUR", 2, keeps_hold="no")), ("ttl", Transfer.hold(1, "EUR", None)),
            ("ttl", Transfer.change_hold(1, "EUR", 2, ttl=0))]
        calls = [(field, lambda transfer=transfer: client.pay(transfer)) for field, transfer in transfers] + [
            ("timeout", lambda: client.pay(top_up(1), timeout=0)),
            ("timeout", lambda: client.pay(top_up(1), timeout=math.nan)),
            ("transfers", lambda: client.pay_linked([])), ("transfers", lambda: client.pay_linked([None])),
            ("scale", lambda: client.open_ledger("USD", -1)), ("limits", lambda: client.change_account(1, limits=5)),
            ("frozen", lambda: client.change_account("bob", frozen=True)),
            ("accounts", lambda: client.follow(accounts="bob")), ("cursor", lambda: next(client.follow(None))),
            ("count", lambda: next(client.statement("bob", count=0)))]
        for field, call in calls:
            with self.subTest(field):
                with self.raises(BadArgument, "bad_argument") as caught:
                    call()
                self.assertRegex(str(caught.exception), rf"\b{field}\b")
        self.assertEqual(self.funds(), (0, 0))

    def test_accounts_are_opened_changed_and_closed(self):
        for _ in range(2):
            self.client.open_account("carol", "EUR", min_available_major=Decimal(-5), max_available=900, code=3)
        view = self.read(lambda client: client.read_account("carol"))
        self.assertEqual(view, AccountView("carol", "EUR", 2, 0, 0, -500, 900, 3, "no", False, view.opened_ms))
        self.client.change_account("carol", limits_major=(None, Decimal(7)), code=4, frozen="credits")
        with self.raises(Declined, "account_frozen"):
            self.client.pay(top_up(1, to="carol"))
        self.client.close_account("carol")
        self.assertTrue(self.read(lambda client: client.read_account("carol")).closed)
        self.client.reopen_account("carol")
        self.assertEqual(self.read(lambda client: client.read_account("carol")),
                         replace(view, min_available=None, max_available=700, code=4, frozen="credits"))

    def test_holds_are_changed_captured_listed_and_voided(self):
        pay = self.client.pay
        pay(top_up(1, 1000))
        pay(Transfer.hold("stay", "EUR", timedelta(days=1)).debit("alice", 100).describe(code=9))
        pay(Transfer.change_hold("longer", "EUR", "stay", amount_major=Decimal(3), ttl=7200, payer="alice"))
        pay(Transfer.capture("night", "EUR", "stay", keeps_hold=True).debit("alice", 80).credit("bob", 80))
        self.assertEqual(self.funds(), (700, 220))
        self.assertAlmostEqual(self.client.read_hold("stay", payer="alice").remaining, 7200, delta=600)
        pay(Transfer.capture("last", "EUR", "stay").debit("alice", 20).credit("bob", 20))
        hold = self.read(lambda client: client.read_hold("stay"))
        self.assertEqual((hold.account, hold.state, hold.amount, hold.captured, hold.code, hold.remaining),
                         ("alice", "captured", 300, 100, 9, None))
        for id in "abc":
            pay(Transfer.hold(id, "EUR", math.inf).debit("alice", 10))
        pages = self.read(lambda client: list(client.holds("alice", count=2)))
        self.assertEqual([[hold.id for hold in page.items] for page in pages], [["a", "b"], ["c"]])
        for void in Transfer.void_hold("a"), Transfer.void_hold("a"), Transfer.void_hold("void-b", "b"):
            pay(void)
        self.assertEqual(self.funds(), (890, 10))
        self.read(lambda client: list(client.statement("alice")))
        self.read(lambda client: next(client.follow("0")).items)

    def test_a_capture_without_a_debit_takes_the_account_of_its_hold(self):
        def capture(id, of="auth"):
            return Transfer.capture(id, "EUR", of, keeps_hold=True)

        self.client.pay(top_up(1))
        self.client.pay(Transfer.hold("auth", "EUR", 600).debit("alice", 90))
        first = self.client.pay(capture("a").credit_major("bob", Decimal("0.20")).credit("bank", 5))
        self.assertEqual(self.funds(), (10, 65))
        explicit = capture("a").debit("alice", 25).credit("bob", 20).credit("bank", 5)
        self.assertEqual(self.other.pay(explicit), replace(first, replayed=True))
        self.assertTrue(self.host.ask("hold capture till auth --id a --partial --credit bob=0.20 --credit bank=0.05")[0]["replayed"])
        self.client.pay(Transfer.hold("other", "EUR", 600).debit("bob", 20))
        self.client.pay_linked([capture("b").credit("bob", 65), capture("c", "other").credit("bank", 20)])
        self.assertEqual((self.funds(), self.funds("bob")), ((10, 0), (65, 0)))
        self.assertTrue(self.client.pay(capture("a").credit("bob", 20).credit("bank", 5)).replayed)

    def test_a_capture_without_a_debit_is_declined_only_if_its_id_is_unused(self):
        self.client.open_ledger("USD", 0)
        self.client.pay(top_up("used"))
        self.client.pay(Transfer.hold("auth", "EUR", 600).debit("alice", 90))
        for code, of, credits in (("hold_missing", "absent", [("bob", 1)]), ("hold_missing", "used", [("bob", 1)]),
                                  ("ledger_mismatch", "auth", [("bob", 1, "USD")]),
                                  ("bad_argument", "auth", [("bob", Decimal("0.001"))]),
                                  ("bad_argument", "auth", [("bob", 2**63 - 1)] * 2),
                                  ("bad_argument", "auth", [("bob", 1)] * 8)):
            for id, kind in ("unused", Declined), ("used", Unresolved):
                transfer = Transfer.capture(id, "EUR", of)
                for credit in credits:
                    (transfer.credit_major if isinstance(credit[1], Decimal) else transfer.credit)(*credit)
                with self.raises(kind, code):
                    self.client.pay(transfer)
        with self.raises(Declined, "hold_missing") as caught:
            self.client.pay_linked([top_up(2), Transfer.capture(3, "EUR", "absent").credit("bob", 1)])
        self.assertEqual(caught.exception.payment, 1)
        with self.raises(Declined, "bad_argument"):
            self.client.pay(Transfer.capture(3, "EUR", "auth", payer="x" * 65).credit("bob", 1))
        self.assertEqual(self.funds(), (10, 90))

    def test_settings_are_read_without_those_of_users(self):
        self.assertEqual(self.read(lambda client: client.read_settings()), {})
        self.host.run("config set till rate.EUR.CZK=24.315 'app.greeting=Grüß dich' 'gateway.user.shop=nopass read'")
        self.assertEqual(self.read(lambda client: client.read_settings()),
                         {"rate.EUR.CZK": "24.315", "app.greeting": "Grüß dich"})

    def test_the_default_user_of_init_may_read_settings(self):
        files = self.make_folder("/var/tmp")
        self.host.run(f"init other --dir {files}")
        self.host.run("config set till rate.EUR.CZK=24.315")
        gateway = self.host.start_gateway("--listen", "127.0.0.1:0", "--socket", "none", "--users", files / "other.users")
        password = (files / "other.password").read_text().strip()
        self.assertEqual(self.open(f"redis://default:{password}@{gateway.endpoint}").read_settings(),
                         {"rate.EUR.CZK": "24.315"})

    def test_refunds_are_bounded_by_their_payment(self):
        sale = self.client.pay(top_up("sale"))
        self.client.pay(Transfer.refund(1, "EUR", "sale", amount_major=Decimal("0.10"), original=sale.position))
        self.client.pay(Transfer.refund(2, "EUR", "sale").debit("alice", 20).credit("bank", 20))
        self.assertEqual(self.read(lambda client: client.find_payment("sale")).postings[1].refunded, 30)
        with self.raises(Declined, "refund_exceeded"):
            self.client.pay(Transfer.refund(3, "EUR", "sale", amount=71))
        self.client.pay(Transfer.refund(4, "EUR", "sale"))
        self.assertEqual(self.funds(), (0, 0))

    def test_linked_transfers_commit_together(self):
        with self.raises(Declined, "insufficient_available") as caught:
            self.client.pay_linked([top_up(1), Transfer(2, "EUR").debit("bob", 1).credit("bank", 1)])
        self.assertEqual(caught.exception.payment, 1)
        sweep = Transfer.balancing(4, "EUR", closes_account=True).debit("alice", UNLIMITED).credit("bob", UNLIMITED)
        receipts = self.client.pay_linked([top_up(3, 70), sweep])
        self.assertEqual((receipts[0].moved, receipts[1].moved, receipts[1].scale), (None, 70, 2))
        self.assertEqual(self.other.pay_linked([top_up(3, 70), sweep]),
                         [replace(receipt, replayed=True) for receipt in receipts])
        self.assertTrue(self.client.read_account("alice").closed)

    def test_each_posting_has_the_scale_of_its_ledger(self):
        self.client.open_ledger("JPY", 0)
        for account in "yen-bank", "yen":
            self.client.open_account(account, "JPY", min_available=None)
        self.client.pay(top_up_major(1, Decimal(1)).debit_major("yen-bank", Decimal(160), "JPY").credit("yen", 160, "JPY"))
        postings = self.read(lambda client: client.find_payment(1)).postings
        self.assertEqual([(each.scale, each.amount) for each in postings], [(2, 100)] * 2 + [(0, 160)] * 2)

    def test_a_statement_has_balances_and_continues_at_a_cursor(self):
        first = self.client.pay(top_up(1, 500))
        self.client.pay(Transfer.hold(2, "EUR", 600).debit("alice", 100))
        self.client.pay(Transfer.capture(3, "EUR", 2).debit("alice", 80).credit("bob", 80))
        pages = self.read(lambda client: list(client.statement("alice", count=2)))
        lines = list_items(pages)
        self.assertEqual([line.effects for line in lines],
                         [[Effect("alice", 2, change=500, held_change=0, available=500, held=0)],
                          [Effect("alice", 2, change=-100, held_change=100, available=400, held=100)],
                          [Effect("alice", 2, change=20, held_change=-100, available=420, held=0)]])
        self.assertEqual(list_items(self.client.statement("alice", cursor=pages[0].next)), lines[2:])
        self.assertEqual(list_items(self.client.statement("alice", newest_first=True, count=1)), lines[::-1])
        self.assertEqual(list_items(self.client.statement("alice", to_ms=first.time_ms - 60_000)), [])
        self.assertEqual(list_items(self.client.statement("alice", from_ms=first.time_ms + 3_600_000)), [])

    def test_a_subscription_delivers_each_payment_once(self):
        self.client.pay(top_up("before"))
        start = next(self.client.follow(wait=0))
        self.assertEqual(start.items, [])
        pages = self.client.follow(start.next, accounts=["alice"], wait=math.inf)
        for number in range(2, 5):
            self.other.pay(top_up(f"bob-{number}", to="bob"))
            self.other.pay(top_up(number))
            self.assertEqual([(each.id, each.effects[0].available) for each in next(pages).items],
                             [(str(number), 100 * number)])
        pages = self.client.follow(start.next, accounts=["carol"], wait=math.inf)
        with self.raises(Declined, "account_missing"):
            next(pages)
        self.client.open_account("carol", "EUR")
        self.client.pay(top_up("after", to="carol"))
        self.assertEqual(next(pages).items[0].id, "after")

    def test_a_lease_excludes_others_and_guards_payments(self):
        with self.client.lease("job", ttl=600) as lease:
            self.assertTrue(lease.held)
            self.assertTrue(60 < lease.remaining <= 600)
            self.client.pay(top_up(1).guard(lease))
            self.other.pay(top_up(2).guard(pickle.loads(pickle.dumps(lease.fence))))
            with self.raises(Declined, "lease_held"), self.client.lease("job", wait=0.02):
                pass
        self.assertIs(lease.state, LeaseState.RELEASED)
        with self.other.lease("job", ttl=600) as later, self.assertRaises(Declined):
            self.assertGreater(later.fence.token, lease.fence.token)
            self.client.pay(top_up(3).guard(lease))
        with self.assertRaises(KeyError), self.client.lease("job", permits=2), self.other.lease("job", permits=2):
            raise KeyError
        self.assertTrue(self.is_free("job"))
        self.assertEqual(self.funds(), (200, 0))

    def test_leaving_the_block_reports_a_lost_lease(self):
        with self.assertRaises(LeaseLost), self.client.lease("job", ttl=2) as lease:
            self.host.run("lease revoke till job --grace 0s", None)
            until(lambda: lease.state >= LeaseState.EXPIRED)


class ByUrl(ByName):
    by_url = True


main()
