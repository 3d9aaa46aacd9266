"""Keys and values of up to 256 arbitrary bytes, in separate databases."""
from cases import BookCase, payment
from forwarding import ForwardingCase
from groups import ClusterCase
from harness.wire import fields
from scene import until

LONG_KEY = "".join(map(chr, range(256)))
LONG_VALUE = LONG_KEY[::-1]


def count_leases(host):
    return len(host.ask("lease list b --all"))


class LongKeys(BookCase):
    is_served = has_accounts = True

    def test_keys_and_values_of_every_size_work_as_locks_and_leak_no_lease(self):
        for key in "", "k", "k" * 64, "k" * 65, "casbook~{1}x", LONG_KEY[:100], LONG_KEY:
            for size in 0, 1, 71, 72, 80, 81, 143, 144, 200, 256:
                value = LONG_VALUE[:size]
                replies = [self.redis("SET", key, value, "NX"), self.redis("SET", key, "other", "NX"),
                           self.redis("GET", key), self.redis("DELEX", key, "IFEQ", value + "x"),
                           self.redis("DELEX", key, "IFEQ", value)]
                self.assertEqual(replies, ["OK", None, value, 0, 1], (key, size))
        self.redis("SET", LONG_KEY, LONG_VALUE)
        self.redis("SET", "k", LONG_VALUE)
        self.redis("SET k short")
        self.redis("DEL", LONG_KEY)
        self.assertEqual(count_leases(self.host), 1)

    def test_a_key_with_control_characters_is_stored_under_a_digest(self):
        for byte in 0, 0x1f, 0x20, 0x7e, 0x7f, 0x80, 0xff:
            for before, after in (0, 2), (0, 10), (7, 3), (10, 0):
                key = "k" * before + chr(byte) + "k" * after
                self.assertEqual(self.redis("SET", key, "v"), "OK")
                is_digest = self.host.ask_one("lease list b")["name"].startswith("casbook~")
                self.assertEqual((is_digest, self.redis("DEL", key)), (byte in (0, 0x1f, 0x7f), 1), key)

    def test_a_client_cannot_reach_the_leases_that_store_another_key(self):
        self.redis("SET", LONG_KEY, LONG_VALUE)
        names = [lease["name"] for lease in self.host.ask("lease list b --all")]
        self.assertEqual([self.redis("DEL", name) for name in names], [0] * 5)
        self.assertEqual(self.redis("GET", LONG_KEY), LONG_VALUE)

    def test_a_long_lock_keeps_its_token_and_value_and_fences(self):
        token = self.redis("CASBOOK.ACQUIRE", LONG_KEY, LONG_VALUE, "TTL", 60000)
        self.assertEqual(self.redis("EXPIRE", LONG_KEY, 9000), 1)
        self.host.casbook("resize b --leases 9000")
        self.host.daemon.end()
        self.host.clear_shm()
        redis = self.host.start().start_gateway("--socket", "none").connect()
        self.assertEqual([redis("GET", LONG_KEY), redis("CASBOOK.TOKEN", LONG_KEY, LONG_VALUE)], [LONG_VALUE, token])
        self.assertTrue(all(lease["remaining_seconds"] > 8000 for lease in self.host.ask("lease list b --all")))
        self.assertEqual(fields(redis(*payment("one").split(), "GUARD", LONG_KEY, token))["replayed"], 0)
        redis("SET", LONG_KEY, "next")
        self.assert_refused(redis(*payment("two").split(), "GUARD", LONG_KEY, token), "lease_superseded")

    def test_a_script_that_catches_the_refusal_of_a_value_changes_nothing(self):
        script = "redis.pcall('mset', 'a', 1, 'b', ARGV[1]) return 1"
        self.assert_refused(self.redis("EVAL", script, 0, "v" * 257), "at most 256 bytes")
        self.assertEqual(self.redis("EXISTS a b"), 0)

    def test_databases_are_separate(self):
        other = self.gateway.connect()
        self.assertEqual(other("SELECT 15"), "OK")
        tokens = [redis("CASBOOK.ACQUIRE k 1 TTL forever") for redis in (self.redis, other)]
        self.assert_refused(other(f"{payment('one')} GUARD k {tokens[0]}"), "lease_superseded")
        self.assertEqual(fields(other(f"{payment('one')} GUARD k {tokens[1]}"))["replayed"], 0)
        self.assertEqual([redis("CASBOOK.TOKEN k 1") for redis in (self.redis, other)], tokens)
        other("SELECT 1")
        self.assertEqual([other("DEL k"), self.redis("EXISTS k")], [0, 1])
        self.assert_refused(other("SELECT 16"), "0 to 15")
        self.assert_closed(other)


class OnFollowers(ForwardingCase):
    def test_a_long_lock_outlasts_the_leader(self):
        first, second = (host.gateway.connect() for host in self.followers())
        for redis in first, second:
            redis("SELECT 3")
        self.assertEqual(first("SET", LONG_KEY, LONG_VALUE, "NX", "EX", 9000), "OK")
        self.leader().kill()
        self.assertEqual(second("GET", LONG_KEY), LONG_VALUE)
        self.assertEqual(second("DELEX", LONG_KEY, "IFEQ", LONG_VALUE), 1)
        self.assertEqual(first("EXISTS", LONG_KEY), 0)


class InGroups(ClusterCase):
    def test_long_locks_move_with_their_slot(self):
        self.found()
        keys = "{alice}" + LONG_KEY[:249], "{alice}short"
        source, target = (host.gateway.connect() for host in self.hosts)
        for redis in source, target:
            redis("SELECT 2")
        self.assertEqual(source("SET", keys[0], LONG_VALUE, "EX", 9000), "OK")
        for _ in range(2):
            source("CASBOOK.LOCK", keys[1], "me", "TTL", "forever")
        self.assert_refused(source("CASBOOK.LOCK {alice}many me TTL 1000 SHARED"), "sharded deployment")
        self.want_slots((0, 16383, 2))
        until(lambda: target("GET", keys[0]) == LONG_VALUE)
        self.assert_refused(source("GET", keys[0]), "^(MOVED|ASK) 749 ")
        self.assertEqual([target("CASBOOK.UNLOCK", keys[1], "me") for _ in range(3)], [1, 0, None])
        until(lambda: count_leases(self.one) == 0)
