"""The option COUNTER, which fences a payment with a number from Redisson's counter."""
import uuid

from cases import CASBOOK, BookCase, Host, payment
from forwarding import ForwardingCase
from groups import ALICE, BOB, ClusterCase
from harness.wire import Refusal, fields
from holding_quotas import log_in, write_users
from keys import count_leases
from remote_commands import ask
from scene import run
from waking_libraries import LONGEST, HashLock


def pay(redis, counter, number, **accounts):
    """Returns "paid", or the code of the refusal."""
    reply = redis(*payment(uuid.uuid4().hex, **accounts).split(), "COUNTER", counter, number)
    return reply.split()[1] if isinstance(reply, Refusal) else "paid"


def transact(redis, *requests):
    for request in "MULTI", *requests:
        redis(request)
    replies = redis("EXEC")
    assert isinstance(replies, list), replies
    return replies


def check_release(case, redis, payer, name):
    lock = HashLock(redis, name, is_fenced=True)
    lock.take()
    _, number = lock.take()
    case.assertEqual([lock.give(1), pay(payer, lock.counter, number)], [0, "paid"])
    lock.give(2)
    case.assertIn(pay(payer, lock.counter, number), ("lease_missing", "lease_superseded"))
    HashLock(redis, name).take()  # The same owner takes it without counting.
    case.assertEqual(pay(payer, lock.counter, number), "lease_superseded")


class OrdinaryCounters(BookCase):
    is_served = has_accounts = True

    def test_a_rate_limiter_leaves_nothing_behind(self):
        till = log_in(self.another_gateway("--users", write_users(self)))
        for key in (f"rate:{n}" for n in range(40)):
            self.assertEqual([till("INCR", key), till("EXPIRE", key, 0)], [1, 1])
        self.assertEqual([count_leases(self.host), till("SET lock me NX")], [0, "OK"])

    def test_a_transaction_can_use_sixteen_counters(self):
        for command, reply in ("INCR", 1), ("GET", "1"), ("DEL", 1):
            self.assertEqual(transact(self.redis, *(f"{command} c{n}" for n in range(16))), [reply] * 16)
            replies = transact(self.redis, "SET lock me NX EX 900", *(f"{command} d{n}" for n in range(15)))
            self.assertEqual(replies[1:], [reply] * 15)

    def test_a_number_that_can_repeat_is_no_fence(self):
        for _ in range(2):
            self.assertEqual(transact(self.redis, "DEL lock count", "SET lock me NX EX 900", "INCR count")[-1], 1)
            self.assert_refused(self.redis(payment("p") + " COUNTER count 1"), "bad_argument.*CASBOOK.ACQUIRE")
        self.assertEqual(self.available("alice"), "0.00")

    def test_a_retry_with_such_a_number_gets_its_first_result(self):
        first = fields(self.redis(payment("p")))
        self.assertEqual(fields(self.redis(payment("p") + " COUNTER count 1")), {**first, "replayed": 1})


class Fences(BookCase):
    is_served = has_accounts = True

    def test_a_counter_token_ends_with_its_lock(self):
        for database, name in (0, "job"), (3, LONGEST):
            self.redis("SELECT", database)
            check_release(self, self.redis, self.redis, name)

    def test_redisson_gets_no_token_twice(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        _, old = lock.take()
        for setback in "DEL", "DECR", "DEL":
            transact(self.redis, "DEL job", f"{setback} {lock.counter}")
            _, new = lock.take()
            self.assertGreater(new, old)
            self.assertEqual([pay(self.redis, lock.counter, n) for n in (old, new)], ["lease_superseded", "paid"])
            old = new

    def test_a_counter_that_does_not_follow_the_clock_must_be_deleted(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        self.redis("SET", lock.counter, 7)
        self.assertEqual(lock.take(), ["taken", 8])
        self.assert_refused(self.redis(f"{payment('p')} COUNTER {lock.counter} 8"), "bad_argument.*Delete the key")
        self.redis("DEL", "job", lock.counter)
        self.assertEqual(pay(self.redis, lock.counter, lock.take()[1]), "paid")

    def test_a_number_outlasts_a_resize_and_a_reboot_and_is_not_issued_again(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        _, old = lock.take()
        self.host.casbook("resize b --leases 9000")
        self.gateway.end()
        redis = self.host.reboot().start_gateway().connect()
        self.assertEqual(pay(redis, lock.counter, old), "paid")
        redis("DEL", "job", lock.counter)
        _, new = HashLock(redis, "job", is_fenced=True).take()
        self.assertEqual([pay(redis, lock.counter, n) for n in (old, new)], ["lease_superseded", "paid"])

    def test_redisson_skips_the_numbers_that_a_restore_dropped(self):
        HashLock(self.redis, "job", is_fenced=True).take()
        self.host.casbook(f"backup b {self.folder}/backup")
        _, dropped = HashLock(self.redis, "job", is_fenced=True).take()
        copy = Host(self)
        run(CASBOOK, "restore", self.folder / "backup", "--dir", copy.journal)
        lock = HashLock(copy.start().start_gateway().connect(), "job", is_fenced=True)
        _, number = lock.take()
        self.assertEqual([pay(lock.redis, lock.counter, n) for n in (dropped, number)], ["lease_superseded", "paid"])

    def test_the_commit_guards_the_lock_and_the_counter(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        self.redis(f"{payment('p')} COUNTER {lock.counter} {lock.take()[1]}")
        self.assertEqual(len(ask("payment show B p", self.host)["leases"]), 2)


class OnFollowers(ForwardingCase):
    def test_a_release_on_another_host_ends_the_number(self):
        first, second = (host.gateway.connect() for host in self.followers())
        check_release(self, first, second, LONGEST)


class InGroups(ClusterCase):
    def test_a_number_moves_with_its_lock(self):
        self.found()
        fields(self.ask(payment("funds", "100")))
        source, target = (host.gateway.connect() for host in self.hosts)
        pairs = [(f"{{alice}}{n}", f"redisson_lock_token:{{alice}}{n}") for n in range(10)]
        numbers = [transact(source, f"SET {lock} me NX EX 900", f"INCR {key}")[1] for lock, key in pairs]
        self.groups("apply --drain 1")
        for (lock, key), number in zip(pairs, numbers):
            self.assertEqual(pay(target, key, number, payer=ALICE, payee=BOB), "paid")
            target("SET", lock, "other")
            self.assertEqual(pay(target, key, number, payer=ALICE, payee=BOB), "lease_superseded")
