"""Reads are linearizable: a majority confirms the leader before an answer leaves."""
import contextlib
import signal

from cases import BookCase, GroupCase, payment
from harness.wire import Refusal, Wire, encode, fields
from scene import until

READS = ["CASBOOK.BALANCE alice", "CASBOOK.HISTORY alice", "CASBOOK.PAYMENT paid", "CASBOOK.PAYMENT unknown",
         "CASBOOK.BALANCE nobody", "GET k", "GET free", "EXISTS k", "PTTL k", "CASBOOK.TOKEN k", "WATCH k", "DEL free",
         "SET k w NX", "CASBOOK.ACQUIRE k w TTL 9", "EVAL return(redis.call('get','k')) 0", "EVAL error(redis.call('get','k')) 0",
         "MULTI;GET k;EXEC", "CASBOOK.LEVEL memory;GET k", "CASBOOK.BALANCE alice LEVEL memory", "READONLY;SET k w NX"]
# These write a record, for which every later read of the host waits.
DECLINES = ["CASBOOK.VOID unknown", payment("to-nobody", payee="nobody"), "CASBOOK.REFUND r EUR OF unknown"]


def last_answer(wire: Wire, requests: str) -> object:
    with contextlib.suppress(ConnectionError):
        return [wire.read() for _ in requests.split(";")][-1]
    return Refusal("closed")


def send(wire: Wire, requests: str) -> Wire:
    return wire.send_bytes(b"".join(map(encode, requests.split(";"))))


class Confirmed(GroupCase):
    election_timeout = "3s"  # for this long a leader without a majority still believes that it leads

    def setUp(self) -> None:
        super().setUp()
        self.position = fields(self.ask_leader(payment("paid")))["position"]
        self.ask_leader("EVAL redis.call('set','k','v');return{1} 0")

    def test_a_leader_that_cannot_reach_a_majority_answers_no_read(self) -> None:
        leader = self.leader()
        wires = {request: leader.gateway.connect() for request in READS + DECLINES}
        for wire in wires.values():
            wire("CASBOOK.LEVEL best TIMEOUT 6000")  # A deposed leader waits this long for the next one.
        cheap = leader.gateway.connect()
        followers = [host for host in self.hosts if host is not leader]
        for host in followers:
            host.daemon.pause()
        for request in READS:
            send(wires[request], request)
        self.assertEqual(fields(cheap(f"CASBOOK.BALANCE alice AFTER {self.position}"))["available"], "1.00")
        cheap("READONLY")
        self.assertEqual(fields(cheap("CASBOOK.BALANCE alice"))["available"], "1.00")
        self.assertRegex(cheap("GET k"), "^(v$|CLUSTERDOWN)")
        for request in DECLINES:
            send(wires[request], request)
        for request, wire in wires.items():
            with self.subTest(request):
                self.assert_refused(last_answer(wire, request), "^(CLUSTERDOWN|MOVED|closed|EXECABORT|CASBOOK (outcome_unknown|wait_timeout))")
        for host in followers:
            host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(self.ask_leader("MGET k"), ["v"])

    def test_reads_share_rounds_and_commits_need_none(self) -> None:
        def count_rounds(requests: list[str]) -> object:
            wire = self.leader().gateway.connect()
            before = wire.info("casbook_confirmation_rounds")
            wire.send_bytes(b"".join(map(encode, requests)))
            is_answered = not any([isinstance(wire.read(), Refusal) for _ in requests])
            return is_answered and [wire.info("casbook_confirmation_rounds") - before]

        self.assertIn(until(lambda: count_rounds(["GET k", "CASBOOK.BALANCE alice"] * 1000))[0], range(1, 500))
        ids = iter(range(10**6))
        commits = lambda n: [payment(n), f"SET lock{n} v NX", f"EXPIRE lock{n} 600", f"DEL lock{n}"]
        self.assertEqual(until(lambda: count_rounds(commits(next(ids)))), [0])


class Alone(BookCase):
    is_served = has_accounts = True

    def test_a_single_host_reads_without_its_daemon(self) -> None:
        fields(self.redis(payment("paid")))
        self.host.daemon.pause()
        self.assertEqual(self.available("alice"), "1.00")
        self.assertEqual(self.redis.info("casbook_confirmation_rounds"), 0)
