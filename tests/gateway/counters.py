"""The option COUNTER, which fences a payment with a number from INCR."""
import uuid

from cases import CASBOOK, BookCase, Host, payment
from forwarding import ForwardingCase
from groups import ALICE, BOB, ClusterCase
from harness.wire import Refusal, fields
from holding_quotas import log_in, write_users
from keys import count_leases
from scene import run, until
from waking_libraries import LONGEST, OWNER, HashLock

TAKE_AND_COUNT = """
redis.call('set', 'last-attempt', ARGV[1])
return redis.call('set', 'lock', ARGV[1], 'nx', 'ex', 900) and redis.call('incr', 'count')"""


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

    def test_a_slot_with_many_deleted_counters_accepts_current_tokens(self):
        for batch in range(150):
            transact(self.redis, *(f"{command} {{tag}}{batch}-{n}" for n in range(4) for command in ("INCR", "DEL")))
        transact(self.redis, "INCR {tag}new", "SET {tag}set 1")
        self.assertEqual([pay(self.redis, "{tag}" + key, 1) for key in ("new", "set")], ["paid"] * 2)

    def test_a_counter_that_guards_no_payment_restarts_after_deletion(self):
        for _ in range(2):
            self.assertEqual([self.redis("EVAL", TAKE_AND_COUNT, 0, "me"), self.redis("DEL lock count")], [1, 2])

    def test_a_value_that_was_never_incremented_may_decrease(self):
        for number in 9, 3, 9:
            self.redis("SET", "nonce", number)
            self.assertEqual(pay(self.redis, "nonce", number), "paid")

    def test_a_counter_token_survives_the_deletion_of_an_unrelated_key(self):
        for requests in (["SET other v EX 900"], ["SETNX other v"], ["HINCRBY other f 1", "EXPIRE other 900"],
                         ["SET other 0 NX EX 900", "INCR other"], ["SET other v NX EX 900", "SET own v NX EX 900"]):
            number = transact(self.redis, *requests, "INCR version")[-1]
            self.redis("DEL other")
            self.assertEqual(pay(self.redis, "version", number), "paid", requests)

    def test_a_new_counter_value_does_not_inherit_a_lock(self):
        self.redis("EVAL", TAKE_AND_COUNT, 0, "me")
        self.redis("DEL lock")
        self.assertEqual(pay(self.redis, "count", self.redis("INCR count")), "paid")

    def test_a_gateway_of_release_0_3_can_count_in_between(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        for key, number in (lock.counter, lock.take()[1]), ("count", self.redis("EVAL", TAKE_AND_COUNT, 0, "me")):
            self.redis("SET", key, number + 1)  # This writes what the INCR of that release does.
            self.assertEqual([pay(self.redis, key, number + n) for n in (0, 1)], ["lease_superseded", "paid"])


class Fences(BookCase):
    is_served = has_accounts = True

    def test_a_counter_token_ends_with_its_lock(self):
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

    def test_a_counter_is_tied_to_its_lock_only_if_the_names_fit(self):
        lock = "l" * 64
        for database, size, number, outcome in ((0, 64, 10**6, "lease_missing"), (0, 64, 10**7, "paid"),
                                                (1, 58, 1, "lease_missing"), (1, 256, 1, "paid")):
            key = "c" * size
            self.redis("SELECT", database)
            transact(self.redis, f"SET {key} {number - 1} EX 900", f"INCR {key}", f"SET {lock} me NX EX 900")
            self.assertEqual([self.redis("GET", key), pay(self.redis, key, number)], [str(number), "paid"])
            self.assertGreater(self.redis("TTL", key), 0)
            self.redis("DEL", lock)
            self.assertEqual(pay(self.redis, key, number), outcome)

    def test_redisson_gets_no_token_twice(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        _, old = lock.take()
        for setback in "DEL", "DECR", "DEL":
            transact(self.redis, "DEL job", f"{setback} {lock.counter}")
            _, new = lock.take()
            self.assertGreater(new, old)
            self.assertEqual([pay(self.redis, lock.counter, n) for n in (old, new)], ["lease_superseded", "paid"])
            old = new

    def test_a_counter_stored_by_release_0_3_still_fences(self):
        lock = HashLock(self.redis, "job", is_fenced=True)
        self.redis("HINCRBY", "job", OWNER, 1)
        self.redis("MSET", lock.counter, 7, "count", 7)
        self.assertEqual([pay(self.redis, key, 7) for key in (lock.counter, "count")], ["paid", "paid"])
        lock.give(1)
        self.assertEqual(pay(self.redis, lock.counter, 7), "lease_missing")
        self.assertEqual(lock.take(), ["taken", 8])

    def test_numbers_outlast_a_resize_and_a_reboot(self):
        self.redis("EVAL", TAKE_AND_COUNT, 0, "me")
        self.host.casbook("resize b --leases 9000")
        self.gateway.end()
        redis = self.host.reboot().start_gateway().connect()
        self.assertEqual(pay(redis, "count", 1), "paid")
        redis("DEL lock")
        self.assertEqual(pay(redis, "count", 1), "lease_missing")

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
        self.redis("EVAL", TAKE_AND_COUNT, 0, "me")
        self.redis(payment("p") + " COUNTER count 1")
        self.assertEqual(len(fields(self.redis("CASBOOK.FINDPAYMENT p"))["leases"]), 2)


def check_repetition(case, redis, operator):
    for n, setback in enumerate(("DEL {}", "EXPIRE {} 0", "DECR {}", "SET {} 0")):
        key = f"count{n}"
        case.assertEqual(redis("INCR", key), 1)
        operator(setback.format(key))
        # Two holders have the number 1, so neither may pay.
        case.assertEqual([redis("INCR", key), pay(redis, key, 1)], [1, "lease_superseded"])
        for new in 2, 3:
            operator(setback.format(key))
            case.assertEqual(redis("INCR", key), new)
            case.assertEqual([pay(redis, key, new - 1), pay(redis, key, new)], ["lease_superseded", "paid"])


class RepeatedNumbers(BookCase):
    is_served = has_accounts = True

    def test_no_number_serves_two_holders(self):
        check_repetition(self, self.redis, self.gateway.connect())

    def test_a_number_that_another_gateway_repeats_is_refused(self):
        self.assertEqual([self.redis("INCR count"), self.redis("INCR count")], [1, 2])
        other = self.another_gateway().connect()
        other("DEL count")
        outcomes = [pay(self.redis, "count", other("INCR count")) for _ in range(3)]
        self.assertEqual(outcomes, ["lease_superseded", "lease_superseded", "paid"])

    def test_a_script_may_delete_its_counter_with_its_lock(self):
        for number in 1, 2, 3:
            self.assertEqual(self.redis("EVAL", TAKE_AND_COUNT, 0, "me"), number)
            self.assertEqual([pay(self.redis, "count", number), self.redis("DEL lock count")], ["paid", 2])

    def test_a_reader_cannot_change_how_a_key_counts(self):
        users = self.folder / "users"
        users.write_text("till nopass pay read\ndefault nopass lease")
        gateway = self.another_gateway("--users", users)
        owner, till = gateway.connect(), log_in(gateway)
        for outcome in "paid", "lease_superseded":
            self.assertEqual([owner("INCR rate"), pay(till, "rate", 1), owner("DEL rate")], [1, outcome, 1])

    def test_only_the_least_recent_counter_is_forgotten(self):
        self.redis("CASBOOK.LEVEL memory")
        for key in "busy", "idle", "busy":
            self.assertEqual(pay(self.redis, key, self.redis("INCR", key)), "paid")
        churn = "for n = ARGV[1], ARGV[2] do redis.call('incr', 'c' .. n) redis.call('del', 'c' .. n) end"
        for first in range(1, 131072, 16):
            self.assertIsNone(self.redis("EVAL", churn, 0, first, min(first + 15, 131071)))
        self.assertEqual(transact(self.redis, "DEL busy idle", "INCR busy", "INCR idle"), [2, 3, 1])

    def test_a_number_outlasts_a_new_ttl_and_a_resize(self):
        self.assertEqual([self.redis("INCR count"), self.redis("EXPIRE count 900")], [1, 1])
        self.host.casbook("resize b --leases 9000")
        self.assertEqual(pay(self.redis, "count", 1), "paid")


class OnFollowers(ForwardingCase):
    def test_a_deletion_on_another_host_repeats_no_token(self):
        check_repetition(self, *(host.gateway.connect() for host in self.followers()))

    def test_a_release_on_another_host_ends_the_number(self):
        first, second = (host.gateway.connect() for host in self.followers())
        check_release(self, first, second, LONGEST)
        self.assertEqual(pay(second, "count", first("EVAL", TAKE_AND_COUNT, 0, "me")), "paid")
        first("DEL lock")
        self.assertIn(pay(second, "count", 1), ("lease_missing", "lease_superseded"))


class InGroups(ClusterCase):
    def test_a_number_moves_with_its_lock(self):
        self.found()
        fields(self.ask(payment("funds", "100")))
        source, target = (host.gateway.connect() for host in self.hosts)
        pairs = [(f"{{alice}}{n}", prefix + f"{{alice}}{n}")
                 for n, prefix in enumerate(["count", "redisson_lock_token:"] * 5)]
        numbers = [transact(source, f"SET {lock} me NX EX 900", f"INCR {key}")[1] for lock, key in pairs]
        self.groups("apply --drain 1")
        for (lock, key), number in zip(pairs, numbers):
            self.assertEqual(pay(target, key, number, payer=ALICE, payee=BOB), "paid")
            target("SET", lock, "other")
            self.assertEqual(pay(target, key, number, payer=ALICE, payee=BOB), "lease_superseded")
