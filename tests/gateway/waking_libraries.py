"""Lock libraries that wake their waiters. Those without a package here are imitated by the commands they send."""
import os
import unittest

from access import hashed
from cases import CLIENTS, HERE, BookCase, Host, payment
from forwarding import ForwardingCase
from harness.wire import fields
from scene import run, until

TAKE_HASH = """
local lock, owner = KEYS[1], ARGV[1]
local is_taken = redis.call('exists', lock) == 1 and redis.call('hexists', lock, owner) == 0
if is_taken then return {redis.call('pttl', lock)} end
local number = KEYS[2] and redis.call('incr', KEYS[2]) or 0
redis.call('hincrby', lock, owner, 1)
redis.call('pexpire', lock, 900000)
return {'taken', number}"""
GIVE_HASH = """
local lock, channel, latch, owner = KEYS[1], KEYS[2], KEYS[3], ARGV[1]
local answer = tonumber(redis.call('get', latch))
if answer or redis.call('hexists', lock, owner) == 0 then return answer end
answer = redis.call('hincrby', lock, owner, -1) > 0 and 0 or 1
if answer == 1 then
  redis.call('del', lock)
  redis.call('publish', channel, 0)
else
  redis.call('pexpire', lock, 900000)
end
redis.call('set', latch, answer, 'px', 900000)
return answer"""
RENEW_HASHES = """
local renewed = 0
for _, lock in ipairs(KEYS) do
  renewed = renewed + (redis.call('hexists', lock, ARGV[1]) == 1 and redis.call('pexpire', lock, 9000000) or 0)
end
return renewed"""
GIVE_WITH_SIGNAL = """
local lock, signal = KEYS[1], KEYS[2]
if redis.call('get', lock) ~= ARGV[1] then return 'not mine' end
redis.call('del', signal)
redis.call('lpush', signal, 1)
redis.call('pexpire', signal, 900000)
return redis.call('del', lock)"""
GIVE_WITH_MESSAGE = """
local is_released = redis.call('get', KEYS[1]) == ARGV[1] and redis.call('unlink', KEYS[1]) == 1
if is_released then redis.call('publish', ARGV[2], KEYS[1]) end
return is_released"""

OWNER = "0b1c2d3e-4f50-4172-8394-a5b6c7d8e9f0:17"
LONGEST = "job/" + "n" * 252


class HashLock:
    """Sends what Redisson's RLock sends, or with `is_fenced` its RFencedLock."""

    def __init__(self, redis, name, owner=OWNER, is_fenced=False):
        self.redis, self.name, self.owner = redis, name, owner
        self.channel = f"redisson_lock__channel:{{{name}}}"
        self.counter = f"redisson_lock_token:{{{name}}}"
        self.keys = [name, self.counter] if is_fenced else [name]

    def take(self):
        return self.redis("EVAL", TAKE_HASH, len(self.keys), *self.keys, self.owner)

    def give(self, request):
        latch = f"redisson_unlock_latch:{{{self.name}}}:{request:032}"
        return self.redis("EVAL", GIVE_HASH, 3, self.name, self.channel, latch, self.owner)


def give_with_signal(redis, name, owner):
    return redis("EVAL", GIVE_WITH_SIGNAL, 2, f"lock:{name}", f"lock-signal:{name}", owner)


def check_hash_lock(case, connect, name):
    first, second = HashLock(connect(), name), HashLock(connect(), name, "other:1")
    case.assertEqual([first.take(), first.take()], [["taken", 0]] * 2)
    token = first.redis("CASBOOK.TOKEN", name)
    case.assertGreater(second.take()[0], 800000)
    listener = connect()
    case.assertEqual(listener("SUBSCRIBE", first.channel), ["subscribe", first.channel, 1])
    case.assertEqual([second.give(1), first.give(2), first.give(2)], [None, 0, 0])
    case.assertEqual([first.redis("HGET", name, OWNER), first.redis("CASBOOK.TOKEN", name)], ["1", token])
    case.assertTrue(listener.is_silent())
    case.assertEqual(first.give(3), 1)
    case.assertEqual(listener.read(), ["message", first.channel, "0"])
    case.assertEqual(second.take(), ["taken", 0])


def check_renewal_of_many(case, redis):
    names = [f"{n}{LONGEST[3:]}" if n > 60 else f"job-{n}" for n in range(100)]
    for number, name in enumerate(names):
        HashLock(redis, name, "other:1" if number % 10 == 0 else OWNER).take()
    case.assertEqual(redis("EVAL", RENEW_HASHES, len(names), *names, OWNER), 90)
    case.assertEqual([redis("PTTL", name) > 900000 for name in names], [number % 10 != 0 for number in range(100)])


def check_signal_lock(case, connect, name):
    holder, waiter = connect(), connect()
    case.assertEqual(holder("SET", f"lock:{name}", "a", "NX"), "OK")
    case.assertIsNone(waiter("BLPOP", f"lock-signal:{name}", "0.02"))
    case.assertTrue(waiter.send("BLPOP", f"lock-signal:{name}", 0).is_silent())
    case.assertEqual([give_with_signal(holder, name, owner) for owner in "ba"], ["not mine", 1])
    case.assertEqual(waiter.read(), [f"lock-signal:{name}", "1"])
    case.assertEqual([waiter("EXISTS", f"lock-signal:{name}"), waiter("SET", f"lock:{name}", "b", "NX")], [0, "OK"])


class Imitated(BookCase):
    is_served = has_accounts = True

    def test_a_confined_user_releases_the_longest_lock_that_it_can_take(self):
        def connect():
            redis = gateway.connect()
            redis("AUTH job pw")
            return redis

        users = self.folder / "users"
        users.write_text(f"job {hashed('pw')} lease:job/ lease:lock:job/\n")
        gateway = self.another_gateway("--users", users)
        for name in "job/1", LONGEST:
            check_hash_lock(self, connect, name)
            check_signal_lock(self, connect, name[:251])
        self.assert_refused(HashLock(connect(), LONGEST + "n").take(), "at most 256 bytes")
        self.assert_refused(connect()("SUBSCRIBE", HashLock(None, "other").channel), "^NOPERM")
        self.assert_refused(connect()("GET", HashLock(None, "other").counter), "^NOPERM")

    def test_the_number_of_a_fenced_lock_guards_a_payment(self):
        for name in "job", LONGEST:
            first, second = (HashLock(self.redis, name, owner, is_fenced=True) for owner in ("a:1", "b:1"))
            _, old = first.take()
            self.redis("PEXPIRE", name, 1)
            until(lambda: second.take()[0] == "taken")
            new = int(self.redis("GET", first.counter))
            self.assertGreater(new, old)
            guarded = [*payment(name[:9]).split(), "COUNTER", first.counter]
            self.assert_refused(self.redis(*guarded, old), "lease_superseded")
            self.assertEqual(fields(self.redis(*guarded, new))["replayed"], 0)

    def test_a_watchdog_renews_a_hundred_locks_at_once(self):
        self.redis("SELECT 1")
        check_renewal_of_many(self, self.redis)

    def test_only_a_renewal_script_may_exceed_sixteen_keys(self):
        names = [f"job-{n}" for n in range(20)]
        for name in names:
            HashLock(self.redis, name).take()
        for body in ("redis.call('pexpire', k, 9000000)", "redis.call('hexists', k, 'f') redis.call('del', k)",
                     "redis.call('hexists', k, 'f') redis.call('pexpire', k, 0)",
                     "redis.call('hexists', k, 'f') redis.call('pexpire', KEYS[1], 9000000)"):
            script = f"for _, k in ipairs(KEYS) do {body} end"
            self.assert_refused(self.redis("EVAL", script, len(names), *names), "at most 16 names")
            self.assertTrue(all(0 < self.redis("PTTL", name) <= 900000 for name in names))

    def test_a_registry_publishes_the_key_that_it_releases(self):
        for protocol in 2, 3:
            listener = self.gateway.connect()
            listener("HELLO", protocol)
            self.assertEqual([listener("SUBSCRIBE jobs-channel other"), listener.read()],
                             [["subscribe", "jobs-channel", 1], ["subscribe", "other", 2]])
            self.redis("SET jobs:1 me")
            self.assertEqual(self.redis("EVAL", GIVE_WITH_MESSAGE, 1, "jobs:1", "me", "jobs-channel"), 1)
            self.assertEqual(listener.input.peek(1)[:1], b">" if protocol == 3 else b"*")
            self.assertEqual(listener.read(), ["message", "jobs-channel", "jobs:1"])
            self.assertEqual(listener("PING"), "PONG" if protocol == 3 else ["pong", ""])
            self.assertEqual("only (P)SUBSCRIBE" in str(listener("GET k")), protocol == 2)
            self.assertEqual([listener("UNSUBSCRIBE"), listener.read(), listener("GET k")],
                             [["unsubscribe", "jobs-channel", 1], ["unsubscribe", "other", 0], None])

    def test_a_script_that_fails_publishes_nothing(self):
        listener = self.gateway.connect()
        listener("SUBSCRIBE c")
        self.assert_refused(self.redis("EVAL", "redis.call('publish', 'c', 'lost') redis.call('hset')", 0), "hset")
        self.assertEqual([self.redis("PUBLISH c kept"), listener.read()], [1, ["message", "c", "kept"]])

    def test_a_subscriber_that_does_not_read_is_dropped(self):
        listener = self.gateway.connect()
        listener("SUBSCRIBE c")
        for _ in range(8000):
            self.redis("PUBLISH", "c", "m" * 4096)
        self.assertLess(self.redis.info("mem_clients_normal"), 2 << 20)
        with self.assertRaises(ConnectionError):
            for _ in range(8000):
                listener.read()

    def test_unsupported_commands_and_forms_are_refused_with_a_reason(self):
        self.redis("HINCRBY h f 1")
        self.redis("LPUSH l e")
        for request, error in (("HINCRBY h g 1", "one field"), ("LPUSH l e", "one element"),
                               ("BLPOP l m 1", "several keys"), ("BLPOP h 1", "^WRONGTYPE"), ("BLPOP l -1", "timeout"),
                               *((f"{name} a b c", f"unknown command '{name}'")
                                 for name in ("HSET", "LINDEX", "DECRBY", "ZADD", "SSUBSCRIBE"))):
            self.assert_refused(self.redis(request), error)


class FixedHost(Host):
    arena_limits = {**Host.arena_limits, "memory_max": "1MiB"}


class FullTable(BookCase):
    host_class = FixedHost

    def test_a_lock_is_released_without_its_signal(self):
        lock = HashLock(self.redis, "job")
        lock.take()
        self.redis("SET lock:job a")
        for release in lambda: lock.give(1), lambda: give_with_signal(self.redis, "job", "a"):
            refusals = [self.redis(f"SET filler{n} v") for n in range(4000)]
            self.assert_refused(refusals[-1], "book_full")
            self.assert_refused(self.redis("SET lock-signal:own-lock v NX"), "book_full")
            self.assertEqual(release(), 1)
        self.assertEqual(self.redis("EXISTS job lock:job"), 0)


@unittest.skipUnless((CLIENTS / "mutex.done").exists(), "simple-redis-mutex is not installed")
class SimpleRedisMutex(BookCase):
    is_served = True

    def test_a_waiter_is_woken(self):
        run("node", HERE / "simple_mutex_lock.js", self.gateway.endpoint,
            env={**os.environ, "NODE_PATH": str(CLIENTS / "mutex/node_modules")})


class OnFollowers(ForwardingCase):
    def test_messages_reach_one_gateway_and_signals_reach_all(self):
        gateways = [host.gateway for host in self.followers()]
        check_hash_lock(self, gateways[0].connect, LONGEST)
        check_signal_lock(self, lambda: gateways.pop().connect(), "job")

    def test_a_watchdog_renews_a_hundred_locks_at_once(self):
        check_renewal_of_many(self, self.followers()[0].gateway.connect())
