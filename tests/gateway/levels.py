"""No answer tells what can be undone; a book that moves is followed."""
import signal
import time

from cases import CASBOOK, BookCase, payment
from harness.wire import Refusal, Wire, fields
from scene import Process, until


class Levels(BookCase):
    is_served = has_accounts = True

    def begin_undurable_answers(self) -> list[Wire]:
        """Stops the daemon, and asks in each way about what it does not have."""
        self.host.daemon.pause()
        self.redis("CASBOOK.LEVEL memory")
        self.position = fields(self.redis(payment("p")))["position"]
        self.redis("SET k v")
        self.redis("CASBOOK.HOLD h EUR DEBIT bank 1 TTL forever")
        requests = [payment("p"), payment("p", "2"), payment("q", "9", "alice", "shop"), payment("r"),
                    "CASBOOK.VOID h", "CASBOOK.BALANCE alice", "CASBOOK.HISTORY alice", "CASBOOK.PAYMENT p",
                    f"CASBOOK.WAIT {self.position}", "SET k w NX", "SET l v NX", "GET k", "CASBOOK.TOKEN k",
                    "EVAL error(redis.call('get','k')) 0"]
        expected = self.redis.info("total_commands_processed") + len(requests)
        wires = [self.gateway.connect().send(request) for request in requests]
        own = iter(range(1, 10**6))  # each INFO counts too
        until(lambda: self.redis.info("total_commands_processed") == expected + next(own))
        self.assertEqual([request for request, wire in zip(requests, wires) if not wire.is_silent()], [])
        return wires

    def lose_memory(self) -> None:
        self.host.daemon.end(signal.SIGKILL)
        (self.host.shm / "casbook.b").unlink()
        self.host.start()
        self.gateway.expect("book_attached", 2)

    def test_every_reply_waits_for_the_disk_even_during_shutdown(self) -> None:
        wires = self.begin_undurable_answers()
        self.gateway.send_signal(signal.SIGTERM)
        self.assert_closed(self.redis)
        self.host.daemon.send_signal(signal.SIGCONT)
        for wire in wires:
            self.assertNotIn("retry=now", str(wire.read()))
        self.assertEqual(self.gateway.wait(60), 0)

    def test_commits_that_a_recovery_undoes_were_never_acknowledged(self) -> None:
        wires = self.begin_undurable_answers()
        self.lose_memory()
        for wire in wires:
            self.assert_refused(wire.read(), "^CASBOOK (outcome_unknown|wait_timeout) retry=now")
        self.assert_refused(self.redis("CASBOOK.WAIT", self.position), "^CASBOOK undone")

    def test_a_lock_reported_as_expired_stays_free_after_recovery(self) -> None:
        self.redis("SET k v PX 1500")
        self.redis("SET l v PX 1500")
        time.sleep(1.51)
        self.assert_refused(self.redis("EVAL assert(redis.call('get','l'),'free') 0"), "free")
        self.assertIsNone(self.redis("GET k"))
        self.lose_memory()
        self.assertEqual(self.redis("MGET k l"), [None, None])

    def test_after_the_time_out_the_outcome_is_unknown_and_the_order_kept(self) -> None:
        self.host.daemon.pause()
        self.redis.send(payment("p") + " TIMEOUT 30").send("PING")
        self.assert_refused(self.redis.read(), "^CASBOOK outcome_unknown retry=now")
        self.assertEqual(self.redis.read(), "PONG")
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(fields(self.redis(payment("p")))["replayed"], 1)

    def test_without_a_daemon_nothing_is_done_at_a_lower_level(self) -> None:
        self.host.daemon.end(signal.SIGKILL)
        self.redis("CASBOOK.LEVEL best TIMEOUT 100")
        until(lambda: isinstance(self.redis("GET k"), Refusal))
        for request in (payment("p"), "SET k v"):
            self.assert_refused(self.redis(request), "^CASBOOK level_unavailable retry=now")
        self.host.start()
        until(lambda: self.redis("GET k") is None)
        self.assertEqual(self.available("alice"), "0.00")

    def test_a_read_waits_for_its_position(self) -> None:
        later = int(fields(self.redis(payment(0)))["position"]) + 100
        self.assert_refused(self.redis(f"CASBOOK.BALANCE alice AFTER {later} TIMEOUT 20"), "wait_timeout")
        reader = self.gateway.connect().send(f"CASBOOK.BALANCE alice AFTER {later}")
        for n in range(1, 101):
            self.redis(payment(n))
        self.assertGreaterEqual(int(fields(reader.read())["position"]), later)


class Moving(BookCase):
    has_accounts = True

    def test_a_resize_refuses_no_request_and_keeps_tokens(self) -> None:
        self.redis("SET job me")
        guard = " GUARD job " + self.redis("CASBOOK.TOKEN job")
        resize = Process(self, CASBOOK, *"resize b --leases 5000 --dir".split(), self.host.shm)
        count = 0
        while resize.poll() is None and count < 5000:
            self.assertNotIsInstance(self.redis(payment(count := count + 1) + guard), Refusal)
        self.assertEqual(resize.wait(60), 0)
        self.redis(payment("last") + guard)
        self.assertEqual(self.available("alice"), f"{count + 1}.00")

    def test_names_are_resolved_again_after_the_book_is_recreated(self) -> None:
        self.redis(payment("p"))
        self.host.casbook("destroy b --yes")
        self.gateway.expect("book_left")
        self.assert_refused(self.redis(payment("p") + " TIMEOUT 20"), "retry=now.*the book does not exist")
        self.host.start()
        self.host.casbook("ledger open b JPY --scale 0")
        self.host.casbook("account open b first --ledger JPY")
        self.host.open_accounts()
        self.assertEqual(fields(self.redis(payment("p", "7")))["level"], "durable")
        self.assertEqual((self.available("alice"), self.available("first")), ("7.00", "0"))
