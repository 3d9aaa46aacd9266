"""The gateway of any host serves plain clients."""
import contextlib
import re
import signal
import sys
import time

from cases import (HERE, WITH_CLIENTS, GroupCase, Host, ask_once, needs, needs_new_redis_py, needs_node, payment)
from harness.addresses import METRICS_PORT, REDIS_PORT
from harness.wire import encode, fields
from manual import read_blocks
from scene import Process, own_address, until

RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end"
TOLERATED_LAG_SECONDS = 1


class ForwardingHost(Host):
    has_page = True


class ForwardingCase(GroupCase):
    host_class = ForwardingHost

    def followers(self):
        leader = self.leader()
        return [host for host in self.hosts if host is not leader]


class PlainClients(ForwardingCase):
    def test_a_follower_takes_payments_in_the_order_of_a_pipeline(self):
        redis = self.followers()[0].gateway.connect()
        requests = []
        for n in range(3000):
            requests += [payment(f"in{n}"), payment(f"out{n}", payer="alice", payee="shop")]
        requests += [payment("over", payer="alice", payee="shop"), "CASBOOK.BALANCE shop", payment("in0")]
        redis.send_bytes(b"".join(map(encode, requests)))
        *receipts, over, balance, again = [redis.read() for _ in requests]
        positions = [int(fields(receipt)["position"]) for receipt in receipts]
        self.assertEqual(positions, sorted(set(positions)))
        self.assert_refused(over, 'insufficient_available.*debit account "alice"')
        self.assertEqual(fields(balance)["available"], "3000.00")
        self.assertEqual(fields(again), {**fields(receipts[0]), "replayed": 1})

    def test_holds_refunds_and_batches_may_change_hosts_between_requests(self):
        one, other = (host.start_gateway("--socket", "none", "--max-arguments", "4096").connect()
                      for host in self.followers())
        self.hosts[0].casbook("account open b carol --ledger EUR")
        batch = " ".join(f"b{n} bank carol 1" for n in range(600))
        results = one(f"CASBOOK.PAYBATCH EUR 601 {batch} lost bank nobody 1")
        self.assertEqual([result.split()[0] for result in results[:600]], ["paid"] * 600)
        self.assert_refused(results[600], 'account_missing.*credit account "nobody"')
        for name in "h1", "h2":
            self.assertEqual(fields(other(f"CASBOOK.HOLD {name} EUR DEBIT carol 100 TTL 60000"))["level"], "durable")
        self.assertEqual([fields(wire("CASBOOK.VOID h2"))["replayed"] for wire in (one, other)], [0, 1])
        one("CASBOOK.CAPTURE c1 EUR OF h1 DEBIT carol 80 CREDIT shop 80")
        other("CASBOOK.REFUND r1 EUR OF c1 AMOUNT 30")
        balance = fields(one("CASBOOK.BALANCE carol"))
        self.assertEqual((balance["available"], balance["held"]), ("550.00", "0.00"))

    def test_locks_are_the_same_on_all_hosts(self):
        leader = self.leader().gateway.connect()
        one, other = (host.gateway.connect() for host in self.followers())
        token = one("CASBOOK.ACQUIRE door mine TTL 60000")
        self.assertEqual([wire("SET door yours NX") for wire in (leader, other)], [None, None])
        self.assertEqual((other("GET door"), one("CASBOOK.TOKEN door")), ("mine", token))
        self.assertTrue(0 < other("PTTL door") < 60000)
        self.assertEqual((one("PEXPIRE door 90000"), leader("PTTL door") > 60000), (1, True))
        self.assertIsInstance(other(payment("guarded") + f" GUARD door {token}"), list)
        self.assertEqual([other("EVAL", RELEASE, 1, "door", value) for value in ("yours", "mine")], [0, 1])
        self.assert_refused(one(payment("late") + f" GUARD door {token}"), "lease_missing")
        self.assertEqual(one("SET brief v PX 1"), "OK")
        until(lambda: other("SET brief w NX") == "OK")
        for disturbs in True, False:
            self.assertEqual((one("WATCH door"), one("MULTI"), one("SET door again")), ("OK", "OK", "QUEUED"))
            if disturbs:
                other("SET door theirs")
            self.assertEqual(one("EXEC"), None if disturbs else ["OK"])
        self.assertEqual(leader("GET door"), "again")

    def test_a_follower_hides_a_failover_and_marks_stale_reads(self):
        leader, (follower, other) = self.leader(), self.followers()
        redis, stale = follower.gateway.connect(), follower.gateway.connect()
        redis("SET door mine")
        leader.daemon.pause()
        requests = [payment(n) for n in range(500)] + ["DEL door", "CASBOOK.BALANCE alice"]
        redis.send_bytes(b"".join(map(encode, requests)))
        leader.kill()
        *receipts, released, balance = [redis.read() for _ in requests]
        self.assertEqual([type(receipt) for receipt in receipts], [list] * 500)
        self.assertEqual((released, fields(balance)["available"]), (1, "500.00"))
        other.daemon.pause()
        # The copy may still count as stale from the failover, and then be current for another second.
        time.sleep(TOLERATED_LAG_SECONDS)
        stale("READONLY")
        until(lambda: isinstance(answer := stale("CASBOOK.BALANCE alice"), list) and "stale_ms" in answer)
        for request in "CASBOOK.BALANCE nobody", "CASBOOK.PAYMENT never":
            self.assert_refused(stale(f"{request} TIMEOUT 100"), "not_leader|^(MOVED|ASK) ")
        self.assert_refused(redis("CASBOOK.BALANCE alice TIMEOUT 100"), "^CLUSTERDOWN|wait_timeout")
        other.daemon.send_signal(signal.SIGCONT)


@needs_node
@needs_new_redis_py
class RealClients(ForwardingCase):
    def pay_across(self, kind, endpoint, disturb):
        clients = {"alice": Process(self, sys.executable, HERE / f"{kind}_payer.py", endpoint, env=WITH_CLIENTS),
                   "shop": Process(self, "node", HERE / f"{kind}_payer.js", endpoint, env=WITH_CLIENTS)}
        for client in clients.values():
            client.expect("paid", 10)
        disturb()
        for client in clients.values():
            client.expect("paid", client.count("paid") + 20)
        for client in clients.values():
            client.end()
        return {account: client.count("paid") for account, client in clients.items()}

    def start_haproxy(self):
        """Returns the process and its address, once it passes requests on."""
        (text,) = (block.text for block in read_blocks("engine/docs/reference/hosts.md") if "http-check" in block.text)
        address = own_address(), REDIS_PORT
        text = re.sub(r"bind \S+", "bind %s:%d" % address, text)
        for host in self.hosts:
            text = text.replace(f"10.0.0.{host.node}:7379", host.gateway_endpoint)
        (config := self.folder / "haproxy.cfg").write_text(text.replace("port 9464", f"port {METRICS_PORT}"))
        haproxy = Process(self, "haproxy", "-db", "-f", config)
        until(lambda: self.is_answering(address))
        return haproxy, address

    @needs("haproxy")
    def test_haproxy_avoids_a_gateway_that_has_lost_its_daemon(self):
        haproxy, address = self.start_haproxy()
        leader = self.leader()
        leader.daemon.end()
        until(lambda: str(ask_once(leader, payment("p") + " TIMEOUT 100")).startswith("CLUSTERDOWN"))
        until(lambda: haproxy.expect(f"pay-{leader.node} is (UP|DOWN)") == "DOWN", haproxy.said)

        def retry():
            with contextlib.suppress(OSError):  # HAProxy drops new connections during the election.
                return self.connect(address)(payment("p"))

        # The connections stay open, so HAProxy spreads them over all gateways that it considers ready.
        for _ in range(2 * len(self.hosts)):
            self.assertIsInstance(until(retry), list)
        self.assertIsNone(leader.gateway.poll())
        self.assertEqual(fields(self.ask_leader("CASBOOK.BALANCE alice"))["available"], "1.00")

    @needs("haproxy")
    def test_plain_clients_behind_haproxy_outlast_the_leader(self):
        _, address = self.start_haproxy()
        survivor = self.followers()[0]

        def kill_leader():
            leader = self.leader()
            leader.gateway.end()  # first, because a gateway that outlives its daemon replies CLUSTERDOWN
            leader.daemon.end()

        for account, count in self.pay_across("plain", "%s:%d" % address, kill_leader).items():
            available = fields(ask_once(survivor, f"CASBOOK.BALANCE {account}"))["available"]
            self.assertIn(available, (f"{count}.00", f"{count + 1}.00"))

    def is_answering(self, address):
        try:
            return self.connect(address)("PING") == "PONG"
        except OSError:
            return False

    def test_cluster_clients_go_to_the_leader_and_outlast_its_gateway(self):
        leader, follower = self.leader(), self.followers()[0]
        redis = follower.gateway.connect()
        self.assertEqual(redis("CLUSTER SLOTS")[0][2][0], leader.address)
        until(lambda: redis("GET foo") == f"MOVED 12182 {leader.gateway_endpoint}")
        self.pay_across("cluster", follower.gateway_endpoint, leader.gateway.end)
        self.assertEqual((redis("CLUSTER SLOTS")[0][2][0], redis("GET foo")), (follower.address, None))
