"""A request waits within its timeout while the daemon restarts, the book has no room, or the leader changes."""
import itertools
import signal
import socket
import time

import flat
from cases import BookCase, GroupCase, Host, payment
from forwarding import RELEASE, ForwardingCase, ForwardingHost
from harness.wire import Refusal, encode, fields
from held_files import holding
from quotas import batch
from scene import BUILD, Process, run, until

# Each is independent of the others, and needs only what prepare() does.
CHANGES = [(payment("p"),), (batch("b1", "b2"),), ("CASBOOK.PAYLINKED EUR PAYMENT l DEBIT bank 1 CREDIT alice 1",),
           ("CASBOOK.HOLD h EUR DEBIT bank 1 TTL forever",), ("CASBOOK.VOID old",),
           ("CASBOOK.OPENACCOUNT carol EUR MIN 0",), ("SET new v NX",), ("PEXPIRE renewed 600000",),
           ("CASBOOK.LOCK own me TTL forever",), ("CASBOOK.LOCK shared me TTL forever SHARED",),
           ("EVAL", RELEASE, 1, "released", "me")]


def start_managing_gateway(host):
    (users := host.folder / "users").write_text("default nopass pay read lease manage")
    return host.start_gateway("--socket", "none", "--users", users)


def prepare(redis):
    for request in "CASBOOK.HOLD old EUR DEBIT bank 1 TTL forever", "SET renewed me", "SET released me":
        assert not isinstance(answer := redis(request), Refusal), answer


def send_all(case, gateway, requests):
    wires = {request: gateway.connect().send(*request) for request in requests}
    case.assertEqual([(request, wire.read()) for request, wire in wires.items() if not wire.is_silent()], [])
    return wires


def expect_success(case, wires):
    for request, wire in wires.items():
        answer = wire.read()
        case.assertTrue(answer and "retry=" not in str(answer) and not isinstance(answer, Refusal), (request, answer))


def fill_ring(redis):
    """Precondition: a reader of the log is stalled."""
    for n in range(10**5):
        if isinstance(answer := redis(payment(f"fill{n}", payee="shop") + " LEVEL memory TIMEOUT 100"), Refusal):
            assert answer.startswith("CASBOOK backpressure retry=now"), answer
            return
    raise AssertionError("the ring does not fill up")


class OneHost(BookCase):
    is_served = has_accounts = True

    def setUp(self):
        super().setUp()
        self.gateway = start_managing_gateway(self.host)
        self.redis = self.gateway.connect()

    def end_daemon(self, how=signal.SIGKILL):
        self.host.daemon.end(how)
        until(lambda: "level_unavailable" in self.redis("CASBOOK.VOID none TIMEOUT 1"))

    def outlast_restart(self, how):
        prepare(self.redis)
        self.end_daemon(how)
        self.assert_refused(self.redis("CASBOOK.STATEMENT bank TIMEOUT 500"), "retry=now")
        wires = send_all(self, self.gateway, [*CHANGES, ("CASBOOK.STATEMENT bank",)])
        self.assertEqual((self.redis("MULTI"), self.redis("INCR count")), ("OK", "QUEUED"))
        self.assertTrue(self.redis.send("EXEC").is_silent())
        self.host.start()
        expect_success(self, wires)
        self.assertEqual((self.redis.read(), self.available("alice")), ([1], "4.00"))

    def test_every_command_outlasts_a_stopped_daemon(self):
        self.outlast_restart(signal.SIGTERM)

    def test_every_command_outlasts_a_killed_daemon(self):
        self.outlast_restart(signal.SIGKILL)

    def test_every_command_outlasts_backpressure(self):
        prepare(self.redis)
        self.host.daemon.pause()
        fill_ring(self.redis)
        wires = send_all(self, self.gateway, CHANGES)
        self.host.daemon.send_signal(signal.SIGCONT)
        expect_success(self, wires)
        self.assertEqual(self.available("alice"), "4.00")

    def test_a_pipeline_shares_one_timeout_and_the_next_request_has_its_own(self):
        self.end_daemon()
        # With a timeout for each, the last reply would take an hour.
        self.redis.send_bytes(b"".join(encode(payment(n) + " TIMEOUT 1000") for n in range(3600)))
        other = self.gateway.connect()
        until(lambda: other.info("total_error_replies") > 3600)
        for _ in range(3600):
            self.assert_refused(self.redis.read(), "^CASBOOK level_unavailable retry=now")
        began = time.monotonic()
        self.assert_refused(self.redis(payment("p") + " TIMEOUT 300"), "level_unavailable")
        self.assertGreater(time.monotonic() - began, 0.25)

    def test_nothing_is_done_for_a_client_that_has_left(self):
        self.end_daemon()
        for wire in send_all(self, self.gateway, [(payment("p"),), ("SET k v",)]).values():
            wire.close()
        until(lambda: self.redis.info("connected_clients") == 1, seconds=30)
        self.host.start()
        self.assertEqual((self.redis("GET k"), self.available("alice")), (None, "0.00"))


class SmallRingHost(Host):
    arena_limits = {**Host.arena_limits, "records": 256}


class InterruptedBatch(BookCase):
    is_served = has_accounts = True
    host_class = SmallRingHost

    def interrupt_batch(self):
        """Sends more payments than the ring takes, and waits until some are made."""
        wire = self.another_gateway("--max-arguments", 8192, "--max-request", "128KiB").connect()
        self.host.daemon.pause()
        self.redis("CASBOOK.LEVEL memory")
        wire.send(batch(*map(str, range(2000))))
        self.assertLess(until(lambda: float(self.available("alice"))), 2000)
        return wire

    def expect_whole_batch(self, wire):
        words, positions = zip(*(result.split(maxsplit=1) for result in wire.read()))
        self.assertEqual((set(words), self.available("alice")), ({"paid"}, "2000.00"))
        self.assertEqual(list(positions), sorted(set(positions), key=int))

    def test_an_interrupted_batch_reports_each_payment_as_paid(self):
        wire = self.interrupt_batch()
        self.host.daemon.send_signal(signal.SIGCONT)
        self.expect_whole_batch(wire)

    def test_an_interrupted_batch_pays_again_what_a_recovery_has_undone(self):
        wire = self.interrupt_batch()
        self.host.reboot()
        self.expect_whole_batch(wire)

    def test_an_interrupted_batch_never_claims_to_have_paid_nothing(self):
        wire = self.interrupt_batch()
        self.host.daemon.end()
        until(lambda: "level_unavailable" in self.redis("CASBOOK.VOID none LEVEL durable TIMEOUT 1"))
        time.sleep(0.05)
        wire.socket.shutdown(socket.SHUT_WR)
        self.assert_refused(wire.read(), "^CASBOOK outcome_unknown")


class AnyHost(ForwardingCase):
    election_timeout = "2s"

    def test_every_command_outlasts_a_restart_of_its_own_host(self):
        host = self.leader()
        redis = start_managing_gateway(host).connect()
        prepare(redis)
        host.daemon.stop()
        self.assert_refused(redis(payment("p") + " TIMEOUT 50"), "^CLUSTERDOWN .*(daemon is not running|rebuilding)")
        wires = send_all(self, host.gateway, [*CHANGES, ("CASBOOK.BALANCE alice",)])
        host.start()
        expect_success(self, wires)
        self.assertEqual(fields(redis("CASBOOK.BALANCE alice"))["available"], "4.00")

    def test_a_quarantined_host_does_not_blame_its_daemon(self):
        host = self.followers()[0]
        redis = host.gateway.connect()
        prepare(self.leader().gateway.connect())
        host.casbook("quarantine b on")
        host.daemon.expect("event=book_quarantined")
        for request in payment("p"), "CASBOOK.BALANCE alice":
            self.assert_refused(redis(request + " TIMEOUT 50"), "quarantined")

    def test_a_deposed_leader_runs_its_unconfirmed_reads_again(self):
        leader, followers = self.leader(), self.followers()
        redis = leader.gateway.connect()
        prepare(redis)
        fields(redis(payment("p")))
        for host in followers:
            host.daemon.pause()
        wires = send_all(self, leader.gateway, [("CASBOOK.BALANCE alice",), (payment("p"),)])
        redis.send("GET renewed").send("SET renewed you NX").send("EXISTS released")
        until(lambda: not leader.leads())
        for host in followers:
            host.daemon.send_signal(signal.SIGCONT)
        expect_success(self, wires)
        self.assertEqual([redis.read() for _ in range(3)], ["me", None, 1])

    def test_a_follower_outlasts_backpressure_on_the_leader(self):
        leader, follower = self.leader(), self.followers()[0]
        redis = start_managing_gateway(follower).connect()
        prepare(redis)
        run(BUILD / "tests/python/stuck_subscriber", leader.shm, "b")
        fill_ring(leader.gateway.connect())
        ids = itertools.count()  # The session that runs forwarded calls still has some room.
        while "backpressure" not in redis(payment(next(ids), payee="shop") + " TIMEOUT 500"):
            pass
        wires = send_all(self, follower.gateway, CHANGES)
        pipeline = ["CASBOOK.OPENACCOUNT dave EUR MIN 0", "CASBOOK.BALANCE dave"]
        self.assertTrue(redis.send_bytes(b"".join(map(encode, pipeline))).is_silent())
        leader.casbook("unfollow b auditor")
        expect_success(self, wires)
        self.assertEqual((redis.read(), fields(redis.read())["available"]), ("OK", "0.00"))
        self.assertEqual(fields(redis("CASBOOK.BALANCE alice"))["available"], "4.00")

    def test_rows_that_are_held_up_keep_their_order_and_leave_room_for_reads(self):
        leader, gateway = self.leader(), self.followers()[0].gateway
        run(BUILD / "tests/python/stuck_subscriber", leader.shm, "b")
        fill_ring(leader.gateway.connect())
        redis, ids = gateway.connect(), itertools.count()
        while "backpressure" not in redis(payment(next(ids), payee="shop") + " TIMEOUT 500"):
            pass
        *runs, hasty = (gateway.connect() for _ in range(7))
        for wire in *runs, hasty:
            flat.read_stamp(wire)  # `apply` begins with this.
        hasty.send(payment("early") + " TIMEOUT 300").send(payment("late", payer="alice", payee="shop") + " TIMEOUT 60000")
        self.assert_refused(hasty.read(), "backpressure|outcome_unknown")
        self.assert_refused(hasty.read(), "outcome_unknown")
        for run_number, wire in enumerate(runs):
            for n in range(500):
                wire.send(payment(f"in-{run_number}-{n}") + " TIMEOUT 60000")
                wire.send(payment(f"out-{run_number}-{n}", payer="alice", payee="shop") + " TIMEOUT 60000")
        self.assertTrue(all(wire.is_silent() for wire in runs))
        self.assertEqual(fields(redis("CASBOOK.BALANCE alice"))["available"], "0.00")
        leader.casbook("unfollow b auditor")
        self.assertEqual({fields(wire.read())["replayed"] for wire in runs for _ in range(1000)}, {0})


class GrowingHost(ForwardingHost):
    arena_limits = {**Host.arena_limits, "memory_max": "1GiB", "accounts": 16, "holds": 1000, "leases": 8}


class GrowingCluster(ForwardingCase):
    election_timeout = "1s"
    host_class = GrowingHost

    def test_bursts_on_any_host_outlast_full_tables(self):
        for host, count in (self.leader(), 3000), (self.followers()[0], 9000):
            redis = start_managing_gateway(host).connect()
            requests = [f"CASBOOK.HOLD {count}-{n} EUR DEBIT bank 1 TTL forever" for n in range(count)]
            for n in range(count // 30):
                requests += [f"CASBOOK.OPENACCOUNT a{count}-{n} EUR MIN 0", f"SET k{count}-{n} v NX"]
            redis.send_bytes(b"".join(map(encode, requests)))
            for request, answer in [(request, redis.read()) for request in requests]:
                # Only in a forwarded pipeline can a later request overtake one that waits.
                if isinstance(answer, Refusal) and not host.leads():
                    self.assert_refused(answer, "^CASBOOK backpressure retry=now")
                    answer = redis(request)
                self.assertNotIsInstance(answer, Refusal)
        self.assertEqual(fields(redis("CASBOOK.BALANCE bank"))["held"], "12000.00")

    def test_payments_are_answered_while_their_host_rebuilds_and_reads_wait_for_them(self):
        host = self.leader()
        redis = host.gateway.connect()
        fields(redis(payment("old")))
        host.casbook("checkpoint b")
        with holding(max(host.journal.glob("checkpoint-*"))):
            host.daemon.pause()
            until(lambda: any(other.leads() for other in self.hosts if other is not host))
            host.daemon.send_signal(signal.SIGCONT)
            host.daemon.expect("book=sealed")
            for request in (payment("p"), batch("b1", "b2"), "CASBOOK.HOLD h EUR DEBIT bank 1 TTL forever",
                            "CASBOOK.CAPTURE c EUR OF h DEBIT bank 1 CREDIT alice 1", "CASBOOK.REFUND r EUR OF old",
                            "CASBOOK.PAYLINKED EUR PAYMENT l DEBIT bank 1 CREDIT alice 1"):
                expect_success(self, {request: redis.send(request)})
            self.assert_refused(redis("CASBOOK.REFUND again EUR OF old"), "refund_exceeded")
            self.assertEqual(redis("READONLY"), "OK")
            self.assert_refused(redis("CASBOOK.BALANCE alice TIMEOUT 6500"), "wait_timeout.*rebuilding")
            self.assertEqual(host.daemon.count("journal_stalled"), 0)
            # The old book can answer neither of these.
            refund, shown = send_all(self, host.gateway, [
                ("CASBOOK.REFUND late EUR OF p",), (payment("shown", payee="shop") + " BALANCES",)]).values()
        self.assertEqual(fields(refund.read())["replayed"], 0)
        self.assertEqual(fields(fields(shown.read())["balances"])["shop"], "1.00")
        self.assertEqual(fields(redis("CASBOOK.BALANCE alice"))["available"], "4.00")


class UnixSocket(GroupCase):
    def test_the_unix_socket_of_a_follower_forwards(self):
        follower = self.hosts.follower()
        path = follower.shm / "only.sock"
        Process(self, follower.program, "gateway", follower.config, "--listen", "none",
                "--socket", path).expect("gateway_ready")
        redis = self.connect(str(path))
        until(lambda: redis("SET k v") == "OK")
        self.assertEqual(self.ask_leader("MGET k"), ["v"])
