"""The option COUNTER, which fences a payment with a number from INCR."""
import uuid

from cases import CASBOOK, BookCase, Host, payment
from forwarding import ForwardingCase
from groups import ALICE, BOB, ClusterCase
from harness.wire import Refusal, fields
from keys import count_leases
from scene import run, until
from waking_libraries import LONGEST, OWNER, HashLock

TAKE_AND_COUNT = """
redis.call('set', 'last-attempt', ARGV[1])
return redis.call('set', 'lock', ARGV[1], 'nx', 'ex', 900) and redis.call('incr', 'count')"""
SETBACKS = "DEL {}", "SET {} 0", "MSET {} 0", "DECR {}", "PEXPIRE {} 1"


def pay(redis, counter, number, **accounts):
    """Returns "paid", or the code of the refusal."""
    reply = redis(*payment(uuid.uuid4().hex, **accounts).split(), "COUNTER", counter, number)
    return reply.split()[1] if isinstance(reply, Refusal) else "paid"


def set_back(redis, setback, counter):
    before = redis("GET", counter)
    redis(setback.format(counter))
    until(lambda: redis("GET", counter) != before)


def check_release(case, redis, payer, name):
    lock = HashLock(redis, name, is_fenced=True)
    case.assertEqual([lock.take(), lock.take(), lock.give(1)], [["taken", 1], ["taken", 2], 0])
    case.assertEqual(pay(payer, lock.counter, 2), "paid")
    lock.give(2)
    case.assertIn(pay(payer, lock.counter, 2), ("lease_missing", "lease_superseded"))
    HashLock(redis, name).take()  # The same owner takes it without counting.
    case.assertEqual(pay(payer, lock.counter, 2), "lease_superseded")


class Fences(BookCase):
    is_served = has_accounts = True

    def test_a_number_ends_with_its_lock(self):
        for database, name in (0, "job"), (3, LONGEST):
            self.redis("SELECT", database)
            check_release(self, self.redis, self.redis, name)

    def test_the_lock_of_any_script_is_found(self):
        for end in "DEL lock", "SET lock other", "PEXPIRE lock 1":
            number = self.redis("EVAL", TAKE_AND_COUNT, 0, "me")
            self.assertIsNone(self.redis("EVAL", TAKE_AND_COUNT, 0, "other"))
            request = payment(number) + f" COUNTER count {number}" * 4
            self.assertEqual(fields(self.redis(request))["replayed"], 0)
            self.redis(end)
            until(lambda number=number: pay(self.redis, "count", number).startswith("lease_"))
            self.assertEqual(fields(self.redis(request))["replayed"], 1)
            self.redis("DEL lock")

    def test_redisson_gets_no_number_twice(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        lock.take()
        for old, setback in enumerate(SETBACKS, 1):
            self.redis("DEL job")
            set_back(self.redis, setback, lock.counter)
            self.assertEqual(lock.take(), ["taken", old + 1])
            self.assertEqual([pay(self.redis, lock.counter, n) for n in (old, old + 1)], ["lease_superseded", "paid"])

    def test_a_repeated_number_of_another_counter_is_refused(self):
        for index, setback in enumerate(SETBACKS):
            key = f"count-{index}"
            self.redis("INCR", key)
            set_back(self.redis, setback, key)
            self.assertEqual([self.redis("INCR", key), pay(self.redis, key, 1)], [1, "lease_superseded"])
            self.assertEqual([self.redis("INCR", key), pay(self.redis, key, 2)], [2, "paid"])
            for number in 1, 2:
                self.redis("SET", key, number)
                self.assertEqual(pay(self.redis, key, number), "lease_superseded")

    def test_the_counters_of_a_slot_are_separate_and_leave_one_place(self):
        for key in (f"{{tag}}{n}" for n in range(20)):
            for number in 1, 2:
                self.assertEqual([self.redis("INCR", key), pay(self.redis, key, number)], [number, "paid"])
            self.redis("DEL", key)
        self.assertEqual([count_leases(self.host), self.redis("CASBOOK.LOCKS")], [1, []])

    def test_a_counter_as_release_0_3_stored_it(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        self.redis("HINCRBY", "job", OWNER, 1)
        self.redis("MSET", lock.counter, 7, "count", 7)
        self.assertEqual([pay(self.redis, key, 7) for key in (lock.counter, "count")], ["paid", "paid"])
        lock.give(1)
        self.assertEqual(pay(self.redis, lock.counter, 7), "lease_missing")
        self.redis("DEL", lock.counter)
        self.assertEqual(lock.take(), ["taken", 8])

    def test_numbers_outlast_a_resize_and_a_reboot(self):
        for request in "INCR kept", "INCR deleted", "DEL deleted":
            self.redis(request)
        self.host.casbook("resize b --leases 9000")
        self.gateway.end()
        redis = self.host.reboot().start_gateway().connect()
        redis("INCR deleted")
        self.assertEqual([pay(redis, key, 1) for key in ("kept", "deleted")], ["paid", "lease_superseded"])

    def test_redisson_skips_the_numbers_that_a_restore_dropped(self):
        self.host.casbook(f"backup b {self.folder}/backup")
        _, dropped = HashLock(self.redis, "job", is_fenced=True).take()
        copy = Host(self)
        run(CASBOOK, "restore", self.folder / "backup", "--dir", copy.journal)
        lock = HashLock(copy.start().start_gateway().connect(), "job", is_fenced=True)
        _, number = lock.take()
        self.assertEqual([pay(lock.redis, lock.counter, n) for n in (dropped, number)], ["lease_superseded", "paid"])

    def test_the_commit_guards_the_lock_and_the_counter(self):
        self.redis("EVAL", TAKE_AND_COUNT, 0, "me")
        self.redis(payment("p") + " COUNTER count 1")
        self.assertEqual(len(fields(self.redis("CASBOOK.FINDPAYMENT p"))["leases"]), 2)


class OnFollowers(ForwardingCase):
    def test_a_release_on_another_host_ends_the_number(self):
        first, second = (host.gateway.connect() for host in self.followers())
        check_release(self, first, second, LONGEST)


class InGroups(ClusterCase):
    def test_issued_numbers_move_with_their_slot(self):
        self.found()
        fields(self.ask(payment("funds", "100")))
        source, target = (HashLock(host.gateway.connect(), "alice", is_fenced=True) for host in self.hosts)
        self.assertEqual(source.take(), ["taken", 1])
        self.assertEqual(pay(source.redis, source.counter, 1, payer=ALICE, payee=BOB), "paid")
        source.redis("DEL", source.name, source.counter)
        self.groups("apply --drain 1")
        self.assertEqual(target.take(), ["taken", 2])
        self.assertEqual(pay(target.redis, target.counter, 2, payer=ALICE, payee=BOB), "paid")
