"""Mixed lists, balancing payments and concurrent retries through the Python package, in a book without a daemon."""
from concurrent.futures import ThreadPoolExecutor

from scene import main
from till import Till, transfer

from casbook import UNLIMITED, Retry, Transfer


def hold(id: str, amount: int) -> Transfer:
    return Transfer.hold(id, "EUR", 3600).debit("alice", amount)


def balancing(id: str, amount: int, payer: str = "alice", payee: str = "bob", **terms: object) -> Transfer:
    return Transfer.balancing(id, "EUR", **terms).debit(payer, amount).credit(payee, amount)


class Requests(Till):
    def overrun_the_ring(self) -> None:
        self.client.open_account("other", "EUR")
        for number in range(1000):
            self.client.pay(transfer(number, 1, "bank", "other"))

    def test_a_refusal_names_its_posting_and_is_replayed(self) -> None:
        with self.refused("insufficient_available", number=80, posting=0, recorded=True, replayed=False, must_retry=False):
            self.client.pay(transfer("big", 101))
        self.client.pay(transfer("more", 100, "bank", "alice"))
        with self.refused("insufficient_available", replayed=True, position=self.client.find_payment("big").position):
            self.client.pay(transfer("big", 101))
        with self.refused("ceiling_exceeded", posting=1, retry=Retry.NEVER):
            self.client.pay(transfer("high", 5001, "bank"))

    def test_threads_that_send_the_same_ids_pay_each_once(self) -> None:
        def send(_: int) -> int:
            return sum(not self.client.pay(transfer(n, 1, "bank")).replayed for n in range(500))

        with ThreadPoolExecutor(6) as pool:
            self.assertEqual(sum(pool.map(send, range(6))), 500)
        self.assertEqual(self.funds("bob"), (500, 0))
        self.host.run("audit till")

    def test_a_list_mixes_all_kinds_and_happens_as_a_whole(self) -> None:
        for id in "abc":
            self.client.pay(hold(id, 10))
        self.client.pay(transfer("sale", 20))

        def mixed(name: str, last_amount: int) -> list[Transfer]:
            return [Transfer.capture(f"{name}-1", "EUR", "a").credit("bob", 7), Transfer.void_hold(f"{name}-2", "b"),
                    Transfer.change_hold(f"{name}-3", "EUR", "c", amount=15),
                    Transfer.refund(f"{name}-4", "EUR", "sale", amount=5), hold(f"{name}-5", 1),
                    balancing(f"{name}-6", UNLIMITED, "bob", "bank"), transfer(f"{name}-7", last_amount)]

        with self.refused("insufficient_available", payment=6):
            self.client.pay_linked(mixed("refused", 63))
        self.assertEqual(self.funds("alice"), (50, 30))
        receipts = self.client.pay_linked(mixed("paid", 62))
        self.assertEqual([each.moved for each in receipts], [None] * 5 + [22, None])
        self.assertEqual((self.funds("alice"), self.funds("bob")), ((0, 16), (62, 0)))
        self.assertEqual([each.replayed for each in self.client.pay_linked(mixed("paid", 62))], [True] * 7)
        self.host.run("audit till")

    def test_a_balancing_receipt_distinguishes_zero_from_an_unknown_amount(self) -> None:
        payout = balancing("payout", 500)
        self.assertEqual([self.client.pay(payout).moved for _ in range(2)], [100, 100])
        self.assertEqual(self.client.pay(balancing("empty", 500)).moved, 0)
        self.client.open_account("lender", "EUR", min_available=None)
        self.assertEqual(self.client.pay(balancing("repay", UNLIMITED, "lender", "bank", side="credit")).moved, 100)
        self.overrun_the_ring()
        replay = self.client.pay(payout)
        self.assertEqual((replay.replayed, replay.moved), (True, None))

    def test_an_account_is_swept_closed_and_reopened(self) -> None:
        sweep = balancing("sweep", UNLIMITED, "alice", "bank", closes_account=True)
        self.client.pay(hold("open", 10))
        with self.refused("account_not_empty"):
            self.client.pay(sweep)
        self.client.pay(Transfer.void_hold("open"))
        self.assertEqual([self.client.pay(sweep).moved for _ in range(2)], [100, 100])
        self.assertTrue(self.client.read_account("alice").closed)
        self.client.reopen_account("alice")
        self.assertTrue(self.client.pay(sweep).replayed)
        self.client.pay(transfer("again", 5, "bank", "alice"))
        self.assertEqual(self.funds("alice"), (5, 0))


main()
