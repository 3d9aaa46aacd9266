"""Every attempt of a client ends, however long its request or its reply is held back."""
import asyncio
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from client_scene import ClientScene, top_up
from scene import main, until
from tcp_relay import TcpRelay

from casbook import AsyncClient, Declined, Level, Transfer, Unresolved


class ResentByName(ClientScene):
    """`stalled` reaches the gateway through a relay, and `client` resends its requests."""

    def setUp(self):
        super().setUp()
        self.relay = TcpRelay(self, self.host.gateway.address)
        self.stalled = self.open(f"redis://{self.relay.endpoint}")

    def leave_unresolved(self, transfer, gate):
        gate.clear()
        with self.raises(Unresolved, "outcome_unknown") as caught:
            self.stalled.pay(transfer, timeout=0.3)
        self.assertTrue(caught.exception.must_retry)
        until(lambda: "Transfer" in self.relay.commands())

    def deliver_late(self):
        self.stalled.close()
        self.relay.drain()

    def test_a_late_attempt_pays_if_its_id_was_never_declined(self):
        self.leave_unresolved(top_up(1), self.relay.requests_pass)
        self.deliver_late()
        self.assertTrue(self.client.pay(top_up(1)).replayed)

    def test_a_late_attempt_of_a_declined_id_does_not_pay_but_a_new_request_does(self):
        self.leave_unresolved(top_up(1, to="carol"), self.relay.requests_pass)
        with self.raises(Declined, "account_missing"):
            self.client.pay(top_up(1, to="carol"))
        self.client.open_account("carol", "EUR")
        self.deliver_late()
        self.assertEqual(self.available("carol"), 0)
        self.assertFalse(self.client.pay(top_up(1, to="carol")).replayed)

    def test_a_late_attempt_does_not_pay_after_the_command_has_refused_its_id(self):
        self.client.pay(Transfer.hold("hold", "EUR", 3600).debit("bank", 1))
        for transfer in top_up(1, to="carol"), Transfer.capture(2, "EUR", "hold").debit("bank", 100).credit("bob", 100):
            self.leave_unresolved(transfer, self.relay.requests_pass)
        self.host.run(f"pay {self.book} --id 1 --debit bank=1 --credit carol=1", 1)
        self.host.run(f"hold capture {self.book} hold --id 2 --credit bob --amount 1", 1)
        self.client.open_account("carol", "EUR")
        self.client.pay(Transfer.change_hold(3, "EUR", "hold", amount=100))
        self.deliver_late()
        self.assertEqual([self.available("carol"), self.available("bob")], [0, 0])

    def test_a_declined_id_stays_declined_after_a_resize_and_a_reboot(self):
        self.leave_unresolved(top_up(1, to="carol"), self.relay.requests_pass)
        self.assertRaises(Declined, self.client.pay, top_up(1, to="carol"))
        self.host.run("resize till --payments 100000")
        self.host.reboot()
        self.other.open_account("carol", "EUR")
        self.deliver_late()
        self.assertEqual(self.available("carol"), 0)

    def test_a_stale_guard_is_declined_after_a_lost_reply(self):
        with self.client.lease("job", ttl=600) as lease:
            guarded = top_up(1).guard(lease)
        self.leave_unresolved(guarded, self.relay.replies_pass)
        self.relay.release()
        for client in self.stalled, self.client:
            self.assertRaises(Declined, client.pay, guarded)

    def test_an_unfreeze_that_has_timed_out_does_not_lift_a_later_freeze(self):
        self.stalled.change_account("alice", frozen="credits")
        self.relay.held_back_from = b"\0\4\5alice"  # the flat ChangeAccount
        with self.raises(Unresolved, "outcome_unknown"):
            self.stalled.change_account("alice", frozen="no", timeout=1)
        self.client.change_account("alice", frozen="credits")
        self.deliver_late()
        with self.raises(Declined, "account_frozen"):
            self.client.pay(top_up(1))


class ResentByUrl(ResentByName):
    by_url = True


class WaitingForTheLevel(ClientScene):
    def test_submitted_transfers_of_every_kind_are_made_again_after_a_reboot(self):
        self.client.pay(top_up("funds", 1000))
        for name in "to-capture", "to-change":
            self.client.pay(Transfer.hold(name, "EUR", 3600).debit("alice", 100))
        transfers = [top_up("plain", 1, to="bob"),
                     Transfer.hold("hold", "EUR", 3600).debit("alice", 20),
                     Transfer.capture("sale", "EUR", "to-capture").debit("alice", 40).credit("bob", 40),
                     Transfer.change_hold("less", "EUR", "to-change", amount=7),
                     Transfer.refund("back", "EUR", "funds", amount=300)]
        in_memory = self.open("till", level=Level.MEMORY)

        async def pay_all():
            async with AsyncClient("till", directory=self.host.shm) as client:
                self.host.daemon.pause()
                tasks = [asyncio.create_task(client.pay(each)) for each in transfers]
                await asyncio.to_thread(until, lambda: in_memory.read_account("alice").available == 633)
                self.assertFalse(any(task.done() for task in tasks))
                self.host.reboot()
                return await asyncio.gather(*tasks)

        receipts = asyncio.run(pay_all())
        self.assertEqual([self.available("alice"), self.available("bob")], [633, 41])
        self.assertEqual([self.other.pay(each).position for each in transfers], [each.position for each in receipts])

    def test_the_metrics_count_the_whole_wait(self):
        def read_seconds():
            return float(re.search(r"^casbook_durable_wait_seconds_sum\S* (\S+)", self.host.get("/metrics"), re.M)[1])

        async def submit(transfer):
            async with AsyncClient("till", directory=self.host.shm) as client:
                await client.pay(transfer)

        in_memory = self.open("till", level=Level.MEMORY)
        for number, pay in enumerate([self.client.pay, self.other.pay, lambda each: asyncio.run(submit(each))], 1):
            before = read_seconds()
            with self.subTest(number), ThreadPoolExecutor() as pool:
                self.host.daemon.pause()
                pool.submit(pay, top_up(number, 1))
                until(lambda: in_memory.read_account("alice").available == number)
                time.sleep(0.5)
                self.host.daemon.send_signal(signal.SIGCONT)
                until(lambda: read_seconds() - before > 0.4)


main()
