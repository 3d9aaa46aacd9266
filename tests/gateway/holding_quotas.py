"""The quotas on locks and open holds, which the book keeps for all gateways."""
import signal
import time

from access import reload
from cases import BookCase, payment
from forwarding import ForwardingCase
from groups import SHOP, ClusterCase
from harness.wire import Refusal, encode, fields
from scene import until
from waking_libraries import HashLock, give_with_signal

USERS = "till nopass pay read lease locks=3 holds=3\nfree nopass pay read lease\ndefault nopass pay read lease cluster"
FULL = "^CASBOOK quota_exceeded retry=after_change .*user till may have 3 "


def write_users(case):
    users = case.folder / "users"
    users.write_text(USERS)
    return users


def log_in(gateway, name="till"):
    wire = gateway.connect()
    assert wire("AUTH", name, "any") == "OK"
    return wire


def hold(name, ttl="forever", account="bank"):
    return f"CASBOOK.HOLD {name} EUR DEBIT {account} 1 TTL {ttl}"


def fill(wire, prefix="", account="bank"):
    for n in range(3):
        assert wire(f"SET {prefix}k{n} v") == "OK"
        fields(wire(hold(f"h{n}", account=account)))


def check_full(case, wire, prefix="", account="bank"):
    case.assert_refused(wire(f"SET {prefix}more v"), FULL + "locks")
    case.assert_refused(wire(hold("more", account=account)), FULL + "open holds")


def count_accepted(wire, requests):
    wire.send_bytes(b"".join(map(encode, requests)))
    return sum(not isinstance(wire.read(), Refusal) for _ in requests)


class OneHost(BookCase):
    has_accounts = is_served = True

    def setUp(self):
        super().setUp()
        self.users = write_users(self)
        self.limited = self.another_gateway("--users", self.users)
        self.till, self.free = log_in(self.limited), log_in(self.limited, "free")

    def test_no_command_takes_a_key_beyond_the_quota(self):
        self.assertEqual([self.free(f"SET other{n} v") for n in range(5)], ["OK"] * 5)
        self.assertEqual([self.till("SET", "k" * 256, "v" * 256), self.till("INCR counter")], ["OK", 1])
        self.assert_refused(self.till("MSET a 1 b 2"), FULL)
        self.assertIsNotNone(self.till("CASBOOK.LOCK shared me TTL forever SHARED"))
        for request in ("SET a 1 NX", "CASBOOK.ACQUIRE a 1 TTL 100", "CASBOOK.LOCK a me TTL 100 WAIT 1000", "INCR a",
                        "CASBOOK.LOCK shared you TTL 100 SHARED", "HINCRBY a f 1", "LPUSH a 1", "SET other0 mine"):
            self.assert_refused(self.till(request), FULL)
        self.assert_refused(self.till("EVAL", "return redis.call('set', 'a', 1)", 0), FULL)
        self.assertEqual([self.free("EXISTS a b"), self.free("GET other0"), self.free("SET a 1")], [0, "v", "OK"])

    def test_a_user_at_its_quota_keeps_using_what_it_has(self):
        lock = HashLock(self.till, "hash")
        self.assertEqual([lock.take()[0], self.till("SET lock:job me")], ["taken", "OK"])
        token = self.till("CASBOOK.LOCK owned me TTL 900000")
        self.assertEqual([lock.take()[0], self.till("CASBOOK.LOCK owned me TTL 900000")], ["taken", token])
        self.assertEqual([self.till("SET lock:job me XX"), self.till("PEXPIRE lock:job 900000")], ["OK", 1])
        self.assertIsNone(self.till("SET lock:job you NX"))
        self.assertEqual([lock.give(1), lock.give(2), self.till("EXISTS hash")], [0, 1, 0])
        self.assertEqual(give_with_signal(self.till, "job", "me"), 1)

    def test_a_lock_that_is_released_taken_over_or_expired_makes_room(self):
        self.assertEqual([self.till(f"SET k{n} v") for n in range(3)], ["OK"] * 3)
        self.assertEqual([self.till("DEL k0"), self.till("SET a v")], [1, "OK"])
        self.assertEqual([self.free("SET k1 mine"), self.till("SET b v")], ["OK", "OK"])
        self.assertEqual(self.till("PEXPIRE k2 1"), 1)
        time.sleep(0.02)
        self.assertEqual(self.till("SET c v"), "OK")
        self.assert_refused(self.till("SET d v"), FULL)

    def test_a_hold_that_has_ended_makes_room_and_a_retry_needs_none(self):
        self.assertEqual(count_accepted(self.free, [hold(f"other{n}") for n in range(5)]), 5)
        self.assert_refused(self.till(hold("poor", account="alice")), "insufficient_available")
        self.assertEqual(count_accepted(self.till, [hold(f"h{n}") for n in range(50)]), 3)
        self.assertEqual(fields(self.till(hold("h0")))["replayed"], 1)
        self.assert_refused(self.till(hold("poor", account="alice")), "insufficient_available.*replayed=1")
        fields(self.till(payment("p")))
        fields(self.free("CASBOOK.VOID h0"))
        self.assertEqual(fields(self.till(hold("h3")))["replayed"], 0)
        fields(self.till("CASBOOK.CAPTURE c EUR OF h1 DEBIT bank 1 CREDIT shop 1"))
        fields(self.till(hold("brief", ttl=1)))
        until(lambda: isinstance(self.till(hold("h4")), list))
        self.assert_refused(self.till(hold("h5")), FULL)

    def test_connections_that_stay_within_the_quota_together_are_never_refused(self):
        wires = [log_in(self.limited) for _ in range(3)]
        for number, wire in enumerate(wires):
            wire.send_bytes((encode(f"SET k{number} v NX") + encode(f"DEL k{number}")) * 300)
        self.assertEqual([[wire.read() for _ in range(600)] for wire in wires], [["OK", 1] * 300] * 3)

    def test_the_count_outlasts_a_restart_a_resize_and_a_lost_memory(self):
        fill(self.till)
        self.limited.end(signal.SIGKILL)
        gateway = self.another_gateway("--users", self.users)
        check_full(self, log_in(gateway))
        self.host.casbook("resize b --leases 9000 --holds 3000")
        check_full(self, log_in(self.another_gateway("--users", self.users)))
        self.host.daemon.end(signal.SIGKILL)
        self.host.clear_shm()
        self.host.start()
        check_full(self, log_in(self.another_gateway("--users", self.users)))

    def test_a_share_is_entered_again_after_a_resize_and_a_lost_memory(self):
        request = "CASBOOK.LOCK s me TTL forever SHARED"
        token = self.till(request)
        self.host.casbook("resize b --leases 9000")
        self.assertEqual(log_in(self.another_gateway("--users", self.users))(request), token)
        self.host.daemon.end(signal.SIGKILL)
        self.host.clear_shm()
        self.host.start()
        wire = log_in(self.another_gateway("--users", self.users))
        self.assertEqual([wire(request), wire("CASBOOK.UNLOCK s me")], [token, 2])

    def test_the_parts_of_expired_long_keys_do_not_pile_up(self):
        refusals = []
        for n in range(12):
            refusals += filter(lambda reply: reply != "OK", [self.till("SET", f"{n:256}", "v" * 256, "PX", 1)])
            time.sleep(0.003)
        self.assert_refused(refusals[0], FULL)
        self.assertLessEqual(len(self.host.ask("lease list b --all")), 5 * 7)

    def test_a_raised_quota_applies_at_once(self):
        fill(self.till)
        self.users.write_text(USERS.replace("=3", "=4"))
        reload(self.limited)
        self.assertEqual(count_accepted(self.till, ["SET a v", "SET b v", hold("a"), hold("b")]), 2)


class InCluster(ForwardingCase):
    def log_in_at(self, host):
        return log_in(host.start_gateway("--socket", "none", "--users", write_users(self)))

    def test_a_pipeline_through_a_follower_stops_at_the_quota_of_all_hosts(self):
        wire = self.log_in_at(self.followers()[0])
        self.assertEqual(count_accepted(wire, [hold(f"h{n}") for n in range(40)]), 3)
        self.assertEqual(count_accepted(wire, [f"SET k{n} v NX" for n in range(10)]), 3)
        self.assertIsNone(wire("SET k0 other NX"))
        for host in self.hosts:
            check_full(self, self.log_in_at(host))
        survivor = self.followers()[0]
        self.leader().daemon.end(signal.SIGKILL)
        check_full(self, self.log_in_at(survivor))

    def test_a_follower_does_not_count_expired_locks(self):
        wire = self.log_in_at(self.followers()[0])
        self.assertEqual([wire("SET a v PX 50"), wire("SET b v"), wire("PEXPIRE b 50")], ["OK", "OK", 1])
        self.assertIsNotNone(wire("CASBOOK.LOCK c me TTL 50 SHARED"))
        time.sleep(0.2)
        self.assertEqual(count_accepted(wire, [f"CASBOOK.LOCK s me{n} TTL forever SHARED" for n in range(5)]), 3)


class InGroups(ClusterCase):
    def test_locks_and_holds_count_in_the_group_that_they_move_to(self):
        self.found("--users", write_users(self))
        fill(log_in(self.one.gateway), "{shop}", SHOP)
        self.groups("apply --drain 1")
        check_full(self, log_in(self.two.gateway), "{shop}", SHOP)
