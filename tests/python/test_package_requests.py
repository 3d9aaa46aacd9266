"""Changes of holds, partial captures, balancing payments, mixed lists and listings through the Python package."""
import math
import pickle

from scene import PATIENCE, main
from till import Till, transfer

from casbook import UNLIMITED, Payment, Request


class Requests(Till):
    def hold(self, id: str, amount: int, ttl: float = 3600) -> None:
        self.book.hold(Payment(id).debit("alice", amount), ttl)

    def overrun_the_ring(self) -> None:
        self.book.open_account("other", "EUR")
        self.book.pay_batch([transfer(number, 1, "bank", "other") for number in range(1000)])

    def test_a_hold_is_raised_lowered_and_extended_once_per_id(self) -> None:
        self.hold("stay", 30, ttl=60)
        raising = Request.change_hold("stay", Payment("up"), amount=80)
        self.book.pay(raising)
        self.assertEqual(self.funds("alice"), (20, 80))
        with self.refused("insufficient_available"):
            self.book.pay(Request.change_hold("stay", Payment("too-high"), amount=101))
        self.book.pay(Request.change_hold("stay", Payment("down"), amount=50))
        self.assertTrue(self.book.pay(raising).replayed)
        self.assertLessEqual(self.book.lookup_hold("stay").remaining, 61)
        self.book.pay(Request.change_hold("stay", Payment("longer"), ttl=math.inf))
        hold = self.book.lookup_hold("stay")
        self.assertEqual((hold.amount, hold.held, hold.remaining), (50, 50, math.inf))
        self.assertEqual([(each.id, each.kind, each.related, each.asked, each.ttl, each.postings[0][1:])
                          for each in self.book.history("alice")[1:] if not each.refusal],
                         [("stay", "hold", "", None, 60, ("debit", 30)),
                          ("up", "hold_change", "stay", 80, None, ("debit", 50)),
                          ("down", "hold_change", "stay", 50, None, ("credit", 30)),
                          ("longer", "hold_change", "stay", None, math.inf, ("debit", 0))])
        self.assertEqual(self.book.lookup("too-high").kind, "hold_change")

    def test_a_hold_is_captured_in_parts_and_its_rest_is_voided(self) -> None:
        self.hold("order", 60)
        self.book.pay(Request.capture_part("order", transfer("parcel-1", 20)))
        self.book.pay(Request.capture_part("order", transfer("parcel-2", 15)))
        hold = self.book.lookup_hold("order")
        self.assertEqual((hold.state, hold.captured, hold.held), ("open", 35, 25))
        with self.refused("hold_exceeded"):
            self.book.pay(Request.capture_part("order", transfer("parcel-3", 26)))
        self.book.pay(Request.void("order", Payment("rest")))
        self.assertTrue(self.book.pay(Request.void("order", Payment("rest"))).replayed)
        with self.refused("hold_ended"):
            self.book.pay(Request.void("order", Payment("again")))
        hold = self.book.lookup_hold("order")
        self.assertEqual((hold.state, hold.held, hold.remaining, self.funds("alice")), ("voided", 0, 0, (65, 0)))

    def test_a_list_mixes_all_kinds_and_happens_as_a_whole(self) -> None:
        for id in "abc":
            self.hold(id, 10)
        self.book.pay(transfer("sale", 20))

        def mixed(name: str, last_amount: int) -> list[Payment | Request]:
            return [Request.capture("a", transfer(f"{name}-1", 7)), Request.void("b", Payment(f"{name}-2")),
                    Request.change_hold("c", Payment(f"{name}-3"), amount=15),
                    Request.refund("sale", Payment(f"{name}-4"), 5),
                    Request.hold(Payment(f"{name}-5").debit("alice", 1), 60),
                    Request.balancing(transfer(f"{name}-6", UNLIMITED, "bob", "bank")),
                    transfer(f"{name}-7", last_amount)]

        with self.refused("insufficient_available", payment=6):
            self.book.pay_linked(mixed("refused", 63))
        self.assertEqual(self.funds("alice"), (50, 30))
        receipts = self.book.pay_linked(mixed("paid", 62))
        self.assertEqual([each.moved for each in receipts], [None] * 5 + [22, None])
        self.assertEqual((self.funds("alice"), self.funds("bob")), ((0, 16), (62, 0)))
        self.assertEqual([each.replayed for each in self.book.pay_linked(mixed("paid", 62))], [True] * 7)
        self.book.audit()

    def test_a_balancing_receipt_distinguishes_zero_from_an_unknown_amount(self) -> None:
        payout = Request.balancing(transfer("payout", 500))
        self.assertEqual([self.book.pay(payout).moved for _ in range(2)], [100, 100])
        empty = self.book.pay(Request.balancing(transfer("empty", 500)))
        self.assertEqual(pickle.loads(pickle.dumps(empty)).moved, 0)
        self.assertTrue(repr(empty).endswith("available=(0, 100), moved=0)"), empty)
        self.book.open_account("lender", "EUR")
        repayment = Request.balancing(transfer("repay", UNLIMITED, "lender", "bank"), "credit")
        self.assertEqual((self.book.pay(repayment).moved, self.book.lookup("repay").balanced), (100, "credit"))
        self.overrun_the_ring()
        replay = self.book.pay(payout)
        self.assertEqual((replay.replayed, replay.moved), (True, None))

    def test_an_account_is_swept_closed_and_reopened(self) -> None:
        sweep = Request.sweep_and_close(transfer("sweep", UNLIMITED, "alice", "bank"))
        self.hold("open", 10)
        with self.refused("account_not_empty"):
            self.book.pay(sweep)
        self.book.void("open")
        self.assertEqual([self.book.pay(sweep).moved for _ in range(2)], [100, 100])
        self.assertTrue(self.book.account("alice").closed)
        self.book.reopen_account("alice")
        self.assertTrue(self.book.pay(sweep).replayed)
        self.assertEqual(self.book.pay(transfer("again", 5, "bank", "alice")).available[1], 5)

    def test_a_kept_original_carries_its_terms_into_a_refund(self) -> None:
        self.hold("order", 60)
        self.book.pay(Request.capture_part("order", transfer("part", 20)))
        self.book.void("order")
        self.book.pay(Request.balancing(transfer("some", 30)))
        self.book.pay(Request.sweep_and_close(transfer("rest", UNLIMITED)))
        self.book.open_account("empty", "EUR")
        self.book.pay(Request.balancing(transfer("nothing", 30, "empty", "bob")))
        kept = [pickle.loads(pickle.dumps(self.book.lookup(id))) for id in ("part", "some", "rest", "nothing")]
        self.book.reopen_account("alice")
        self.overrun_the_ring()
        with self.refused("refund_exceeded"):
            self.book.refund(kept.pop(), Payment("nothing-back"))
        for original in kept:
            with self.refused("bad_argument", "original"):
                self.book.refund(type(original)(*original), Payment("without-terms"))
            self.book.refund(original, Payment(f"{original.id}-back"))
        self.assertEqual((self.funds("alice"), self.funds("bob")), ((100, 0), (0, 0)))

    def test_the_daemons_history_has_the_terms_and_the_moved_amount(self) -> None:
        self.host.start()
        self.hold("order", 60)
        self.book.pay(Request.change_hold("order", Payment("change"), amount=70, ttl=90), timeout=PATIENCE)
        self.book.pay(Request.capture_part("order", transfer("part", 70)), timeout=PATIENCE)
        sweep = Request.sweep_and_close(transfer("sweep", 500))
        self.book.pay(sweep, timeout=PATIENCE)
        self.book.open_account("other", "EUR")
        for number in range(0, 1000, 100):
            self.book.pay_batch([transfer(number + n, 1, "bank", "other") for n in range(100)], timeout=PATIENCE)
        self.assertEqual(self.book.lookup("sweep").postings, ())
        self.assertEqual(self.book.pay(sweep, timeout=PATIENCE).moved, 30)
        found = [self.book.find_payment(id, timeout=PATIENCE) for id in ("change", "part", "sweep")]
        newest = self.book.statement("alice", newest_first=True, limit=3, timeout=PATIENCE).payments
        for infos in found, newest[::-1]:
            self.assertEqual([(each.kind, each.keeps_hold, each.balanced, each.closes_account, each.asked, each.ttl)
                              for each in infos], [("hold_change", False, None, False, 70, 90),
                                                   ("capture", True, None, False, None, None),
                                                   ("payment", False, "debit", True, 500, None)])

    def test_a_malformed_request_names_its_field_and_pays_nothing(self) -> None:
        self.hold("stay", 30)
        before = self.book.position
        wrong = [("an amount, a ttl or both", lambda: Request.change_hold("stay", Payment("1"))),
                 ("ttl", lambda: Request.change_hold("stay", Payment("1"), amount=5, ttl=0)),
                 ("amount", lambda: Request.change_hold("stay", Payment("1"), amount=0, ttl=5)),
                 ("ttl", lambda: Request.hold(Payment("1").debit("alice", 1), None)),
                 ("hold", lambda: Request.capture_part(None, transfer("1"))),
                 ("postings", lambda: Request.void("stay", transfer("1"))),
                 ("expected a Payment", lambda: Request.void("stay", "1")),
                 ("amount", lambda: Request.refund("funds", Payment("1"), 0)),
                 ("side", lambda: Request.balancing(transfer("1"), None)),
                 ("kind", lambda: Request(transfer("1"), "gift"))]
        for words, make in wrong:
            with self.subTest(words), self.refused("bad_argument", words):
                self.book.pay(make())
        with self.refused("bad_argument", "expected a Payment"):
            self.book.pay_batch([transfer("1"), Request.balancing(transfer("2"))])
        self.assertEqual(self.book.position, before)


class Lists(Till):
    def test_accounts_are_listed_beyond_the_first_array(self) -> None:
        self.book.close_account("bob")
        for number in range(1010):
            self.book.open_account(number, "EUR")
        accounts = self.book.accounts()
        self.assertEqual(accounts[:3], [self.book.account(id) for id in ("bank", "alice", "bob")])
        self.assertEqual([each.id for each in accounts[3:]], [str(number) for number in range(1010)])

    def test_open_holds_are_listed_oldest_first(self) -> None:
        self.assertEqual(self.book.holds(), [])
        for id, account in ("x" * 128, "alice"), ("b", "bank"), ("ended", "alice"), ("a", "alice"):
            self.book.hold(Payment(id).debit(account, 10), 60)
        self.book.void("ended")
        self.assertEqual([each.id for each in self.book.holds()], ["x" * 128, "b", "a"])
        self.assertEqual([(each.id, each.account, each.held) for each in self.book.holds("alice")],
                         [("x" * 128, "alice", 10), ("a", "alice", 10)])
        with self.refused("account_missing"):
            self.book.holds("carol")


main()
