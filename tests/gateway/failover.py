"""A group behind its gateways, while its leader is killed."""
import contextlib
import re
import signal
import sys
import time

from cases import HERE, WITH_CLIENTS, GroupCase, ask_once, needs_new_redis_py, needs_node, payment
from harness.wire import Refusal, encode, fields
from scene import Process, until


class Following(GroupCase):
    def ask_as_cluster_client(self, host, request):
        with contextlib.closing(host.gateway.connect()) as wire:
            wire("CLUSTER SLOTS")
            return wire(request)

    def all_name_the_leader(self) -> bool:
        leader = self.leader()
        host, port = leader.gateway.address
        for asked in self.hosts:
            slots, shards, nodes = (ask_once(asked, "CLUSTER " + form) for form in ("SLOTS", "SHARDS", "NODES"))
            first = fields(fields(shards[0])["nodes"][0])
            if (len(slots[0]), slots[0][2][:2], first["ip"], first["role"]) != (5, [host, port], host, "master"):
                return False
            if not re.search(f" {host}:{port}@0 (myself,)?master .* 0-16383\n", nodes):
                return False
        return all(self.ask_as_cluster_client(follower, request) == f"MOVED 12182 {host}:{port}"
                   for follower in self.hosts if follower is not leader
                   for request in ("SET foo v", "GET foo", "EVAL return 1 foo", "CASBOOK.VOID foo", "CASBOOK.BALANCE foo"))

    def test_followers_redirect_and_read_also_after_a_resize(self) -> None:
        for count in (1, 2):
            until(self.all_name_the_leader)
            position = fields(self.ask_leader(payment(count)))["position"]
            for host in self.hosts:
                request = f"CASBOOK.BALANCE alice AFTER {position}"
                balance = until(lambda: "retry=now" not in str(answer := ask_once(host, request)) and answer)
                self.assertEqual(fields(balance)["available"], f"{count}.00")
                until(lambda: ask_once(host, f"CASBOOK.WAIT {position}") == "OK")
                stale = host.gateway.connect()
                stale("READONLY")
                until(lambda: isinstance(stale("CASBOOK.HISTORY alice"), list))
            if count == 1:
                until(lambda: self.leader().casbook("resize b --accounts 5000", None))
                for host in self.hosts:
                    host.gateway.expect("book_attached", 2)

    def test_a_follower_delays_redirects_to_a_dead_leader(self) -> None:
        leader = self.leader()
        follower = next(host for host in self.hosts if host is not leader)
        follower.daemon.pause()  # so that it hears nothing late
        leader.kill()
        time.sleep(0.05)
        began = time.monotonic()
        answer = self.ask_as_cluster_client(follower, "CASBOOK.BALANCE alice TIMEOUT 2000")
        was_known = str(answer).endswith(leader.gateway.endpoint)
        ask_once(follower, "CLUSTER SLOTS")
        self.assertTrue(not was_known or time.monotonic() - began > 0.6)

    def test_a_leader_without_a_majority_acknowledges_nothing(self) -> None:
        leader = self.leader()
        others = [host for host in self.hosts if host is not leader]
        payer, locker = leader.gateway.connect(), leader.gateway.connect()
        for host in others:
            host.daemon.pause()
        payer.send(payment("p") + " TIMEOUT 3000")
        locker("CASBOOK.LEVEL best TIMEOUT 3000")
        with contextlib.suppress(ConnectionError):
            self.assert_refused(locker("SET k v NX"), "^(CLUSTERDOWN|MOVED)")
        self.assert_refused(payer.read(), "^(CASBOOK outcome_unknown|CLUSTERDOWN|MOVED)")
        until(lambda: not leader.leads())
        self.assert_refused(ask_once(leader, "CASBOOK.BALANCE alice TIMEOUT 100"), "not_leader|wait_timeout")
        until(lambda: ask_once(leader, "CLUSTER SLOTS")[0][2][0] != leader.gateway.address[0])
        for host in others:
            host.daemon.send_signal(signal.SIGCONT)
        self.ask_leader(payment("p"))
        self.assertEqual(fields(self.ask_leader("CASBOOK.BALANCE alice"))["available"], "1.00")


class PaymentsOnce(GroupCase):
    def test_acknowledged_payments_survive_failover_and_the_rest_pay_once(self) -> None:
        leader, count = self.leader(), 2000
        requests = [encode(payment(n)) for n in range(count)]
        wire = leader.gateway.connect()
        wire("CLUSTER SLOTS")  # The requests of other clients would wait for the daemon's return.
        wire.send_bytes(b"".join(requests[:500]))
        first = [wire.read() for _ in range(100)]
        wire.send_bytes(b"".join(requests[500:1500]))
        leader.daemon.pause()
        wire.send_bytes(b"".join(requests[1500:]))
        leader.daemon.end(signal.SIGKILL)
        first += [wire.read() for _ in range(count - 100)]

        def send_all_again() -> object:
            again = self.leader().gateway.connect().send_bytes(b"".join(requests))
            answers = [again.read() for _ in requests]
            return not any(isinstance(answer, Refusal) for answer in answers) and answers

        for before, after in zip(first, until(send_all_again)):
            if isinstance(before, Refusal):
                self.assertRegex(before, "retry=now|^MOVED")
            else:
                self.assertEqual(fields(after), {**fields(before), "replayed": 1})
        self.assertEqual(fields(self.ask_leader("CASBOOK.BALANCE alice"))["available"], f"{count}.00")


@needs_node
@needs_new_redis_py
class ClusterClients(GroupCase):
    def contend_across(self, kills_gateway: bool) -> None:
        clients = {"python": Process(self, sys.executable, HERE / "contender.py", self.endpoints[0], env=WITH_CLIENTS),
                   "node": Process(self, "node", HERE / "contender.js", self.endpoints[1], env=WITH_CLIENTS)}
        outcome = r"(?m)^(won|lost) \d"
        for client in clients.values():
            client.expect(outcome, 5)
        leader = self.leader()
        if kills_gateway:
            leader.kill()
        else:
            leader.daemon.end(signal.SIGKILL)
        # The slower one comes to locks that the other took before the failover.
        goal = max(client.count(outcome) for client in clients.values()) + 10
        for client in clients.values():
            client.expect(outcome, goal)
            client.stop()
        for name, client in clients.items():
            for number in re.findall(r"won (\d+)\n", client.said()):
                self.assertEqual(self.ask_leader(f"MGET lock:{number}"), [name])

    def test_clients_continue_after_the_leaders_host_has_died(self) -> None:
        self.contend_across(kills_gateway=True)

    def test_clients_leave_a_gateway_whose_daemon_has_died(self) -> None:
        self.contend_across(kills_gateway=False)
