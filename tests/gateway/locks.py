"""Redis's commands on leases."""
import random
import time

from cases import CASBOOK, BookCase, needs
from harness.wire import Refusal
from scene import Process, until


@needs("redis-server")
class AsRedis(BookCase):
    def test_random_commands_get_the_answers_of_redis(self) -> None:
        real = self.connect(self.start_real_redis())
        forms = ["SET K V", "SET K V W", "SET K V W W", "SET K V W EX T", "SET K V PX T W", "SETNX K V", "GET K",
                 "GETSET K V", "SETEX K T V", "PSETEX K T V", "DEL K K", "UNLINK K", "EXISTS K K", "EXPIRE K T",
                 "PEXPIRE K T", "PEXPIRE K T W", "PERSIST K", "TTL K", "PTTL K", "MGET K K", "MSET K V K V",
                 "MSETNX K V K V", "MSET K V K", "GETRANGE K I I", "INCR K", "DECR K", "HINCRBY K f I", "HGET K F",
                 "HEXISTS K F", "HDEL K F", "SELECT D"]
        choices = {"K": ["a", "b", "\0long" * 51], "F": "fg", "D": (0, 15),
                   "V": ["", "x", "7", "\0\xff\r\n", "\0cb\2\0\1\0\0\0f", "v" * 256],
                   "W": ["NX", "xx", "GET", "KEEPTTL"],
                   "T": [10**7, 10**8, 10**9, 0, -1, "x"], "I": range(-6, 6)}
        draw = random.Random(1)
        for _ in range(6000):
            words = [draw.choice(choices.get(word, [word])) for word in draw.choice(forms).split()]
            if words[0] == "SET" and words[-1] == words[-2]:
                continue  # Redis takes an option twice
            script = ["EVAL", "return redis.pcall(unpack(ARGV))", 0] * draw.randrange(2) * (words[0] != "SELECT")
            ours, theirs = self.redis(*script, *words), real(*script, *words)
            if isinstance(theirs, Refusal):
                self.assert_refused(ours, "^" + theirs.split()[0])
            elif "TTL" in words[0] and theirs > 0:
                self.assertAlmostEqual(ours / theirs, 1, delta=0.05)
            else:
                self.assertEqual(ours, theirs, words)


class Locks(BookCase):
    def test_a_lock_expires_and_is_never_entered_again(self) -> None:
        self.assertEqual([self.redis("SET k v NX") for _ in range(2)], ["OK", None])
        self.assertEqual([self.redis(f"PEXPIRE k 20 {option}") for option in ("GT", "LT")], [0, 1])
        until(lambda: self.redis("SET k w NX EX 100000") == "OK")
        self.assertEqual(self.host.ask_one("lease list b")["value"], "w")
        self.assertEqual([self.redis(f"DELEX k IFEQ {value}") for value in "vw"], [0, 1])
        self.assertAlmostEqual(int(self.redis("TIME")[0]), time.time(), delta=100)

    def test_a_renewal_keeps_the_token_and_a_takeover_raises_it(self) -> None:
        self.redis("SET k mine EX 1000")
        token = self.redis("CASBOOK.TOKEN k")
        self.assertEqual(self.redis("SET k mine IFEQ mine EX 2000"), "OK")
        self.assertEqual(self.redis("CASBOOK.TOKEN k mine"), token)
        self.redis("SET k other")
        self.assertGreater(int(self.redis("CASBOOK.TOKEN k")), int(token))
        self.assertIsNone(self.redis("CASBOOK.TOKEN k mine"))

    def test_a_command_that_exceeds_a_limit_changes_nothing(self) -> None:
        self.assertEqual(self.redis("SET", "k" * 64, "v" * 80), "OK")
        self.assert_refused(self.redis("MSET", "a", "v", "k" * 257, "v"), "at most 256 bytes")
        self.assert_refused(self.redis("MSET", "a", "v", "b", "v" * 257), "at most 256 bytes")
        self.assert_refused(self.redis("MSET", "a", "v", *range(32)), "at most 16")
        self.assert_refused(self.redis("SET a v EX 9223372036854775807"), "100 years")
        self.assert_refused(self.redis("SET a v PXAT 1"), "PXAT")
        self.assertEqual(self.redis("EXISTS a"), 0)
        self.assertEqual(self.redis("MSETNX", *range(32)), 1)

    def test_the_lease_of_a_process_is_seen_and_not_changed(self) -> None:
        token = self.host.ask_one("lease acquire b own --ttl 1h")["token"]
        self.host.casbook("lease acquire b shared --ttl 1h --shared")
        self.assertEqual(self.redis("GET own"), f"casbook:{token}")
        for key in ("own", "shared"):
            self.assertIsNone(self.redis(f"SET {key} v NX"))
            for request in (f"SET {key} v", f"DEL {key}", f"EXPIRE {key} 1"):
                self.assert_refused(self.redis(request), "lease_held")

    def test_a_lock_that_is_being_revoked_cannot_be_extended(self) -> None:
        self.redis("SET k v")
        revoker = Process(self, CASBOOK, *"lease revoke b k --grace 10m --dir".split(), self.host.shm)
        until(lambda: self.redis("TTL k") > 0)
        for request in ("EXPIRE k 3600", "SET k v XX EX 3600", "PERSIST k"):
            self.assert_refused(self.redis(request), "being revoked")
        self.assertEqual(self.redis("DEL k"), 1)
        self.assertEqual(revoker.wait(60), 0)


class Transactions(BookCase):
    def execute(self, *requests: str) -> object:
        return [self.redis(request) for request in ("MULTI", *requests, "EXEC")][-1]

    def test_exec_is_one_commit(self) -> None:
        self.assertEqual(self.execute("SET a 1", "SET b 2", "GET a", "EVAL return(7) 0"), ["OK", "OK", "1", 7])
        self.assertEqual(self.redis("CASBOOK.TOKEN a"), self.redis("CASBOOK.TOKEN b"))

    def test_any_error_or_discard_changes_nothing(self) -> None:
        for wrong, error in (("HSET h f v", "^EXECABORT"), ("CASBOOK.VOID h", "^EXECABORT"), ("GET", "^EXECABORT"),
                             ("SET b 1 EX x", "not an integer"), ("DISCARD", "without MULTI")):
            self.assert_refused(self.execute("SET a 1", wrong), error)
            self.assertIsNone(self.redis("GET a"))

    def test_watch_sees_each_change(self) -> None:
        other = self.gateway.connect()
        for changes in (["SET k v"], ["EXPIRE k 999"], ["DEL k"], ["SET k v", "DEL k"], []):
            self.redis("WATCH k")
            for change in changes:
                other(change)
            self.assertEqual(self.execute("PING"), None if changes else ["PONG"])
        for request in ("WATCH k", "SET k v PX 1", "UNWATCH"):
            self.redis(request)
        time.sleep(0.01)
        self.redis("WATCH k")  # expired before: no change
        self.assertEqual(self.execute("GET k"), [None])
