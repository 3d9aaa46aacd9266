"""Grant and fencing token in one step, and no token for a grant that was lost."""
from cases import BookCase, payment
from harness.wire import Wire, encode, fields
from scene import until

NONCE = "0123456789abcdef"


class Tokens(BookCase):
    has_accounts = True

    def assert_holds(self, key: str, token: str) -> None:
        holder = fields(self.redis("CASBOOK.LOCKS PREFIX " + key)[0])
        self.assertEqual((holder["key"], holder["token"]), (key, token))
        fields(self.redis(f"{payment(f'{key}-{token}')} GUARD {key} {token}"))

    def transaction(self, *requests: str) -> object:
        for request in ("MULTI", *requests):
            self.redis(request)
        return self.redis("EXEC")

    def test_acquire_returns_the_token_and_is_not_reentrant(self) -> None:
        first = self.redis("CASBOOK.ACQUIRE k 1 TTL forever")
        self.assert_holds("k", first)
        self.assertEqual([self.redis(each) for each in ("CASBOOK.ACQUIRE k 1 TTL 5", "GET k", "TTL k")], [None, "1", -1])
        self.redis("PEXPIRE k 1")
        successor = self.gateway.connect()
        second = until(lambda: successor("CASBOOK.ACQUIRE k 1 TTL 600000"))
        self.assertGreater(int(second), int(first))
        self.assertIn(self.redis("TTL k"), range(400, 601))
        self.assert_refused(self.redis(f"{payment('late')} GUARD k {first}"), 'lease_superseded.*lease "k"')
        self.assert_holds("k", second)

    def test_acquire_refuses_bad_options_and_takes_nothing(self) -> None:
        for options, error in {"": "TTL is required", "TTL": "a value", "TTL 0": "TTL in ms", "TTL x": "TTL in ms",
                               "TTL 5 TTL 5": "only once", "PX 5": "one of ttl"}.items():
            self.assert_refused(self.redis("CASBOOK.ACQUIRE k 1 " + options), error)
        self.assertEqual(self.redis("EXISTS k"), 0)

    def test_a_transaction_returns_the_tokens_of_its_grants(self) -> None:
        answers = self.transaction("SET a 1 NX", "CASBOOK.TOKEN a 1", "CASBOOK.ACQUIRE b 1 TTL forever", "GET b")
        self.assertEqual(answers[::3], ["OK", "1"])
        self.assert_holds("a", answers[1])
        self.assert_holds("b", answers[2])
        self.assertEqual(self.transaction("CASBOOK.ACQUIRE c 1 TTL forever", "DEL c"), [None, 1])

    def test_a_script_returns_the_tokens_of_its_grants(self) -> None:
        script = """local token = redis.call('casbook.acquire', KEYS[1], 1, 'ttl', 'forever')
                    if not token then return 'busy' end
                    return {'got', token, {redis.call('casbook.token', KEYS[1])}}"""
        got, token, again = self.redis("EVAL", script, 1, "k")
        self.assertEqual((got, again), ("got", [token]))
        self.assert_holds("k", token)
        self.assertEqual(self.redis("EVAL", script, 1, "k"), "busy")

    def lose(self, key: str, value: str) -> Wire:
        """Lets the lock of self.redis expire, and returns the next holder, which has the same value."""
        successor = self.gateway.connect()
        self.redis("PEXPIRE", key, 1)
        until(lambda: successor("SET", key, value, "NX"))
        return successor

    def test_a_connection_gets_no_token_for_a_lost_grant(self) -> None:
        for n, take in enumerate(("SET {} 1 NX", "SETNX {} 1", "MSET {} 1", "CASBOOK.ACQUIRE {} 1 TTL forever",
                                  "EVAL redis.call('set',KEYS[1],1) 1 {}")):
            key = f"k{n}"
            self.redis(take.format(key))
            self.assert_holds(key, self.redis(f"CASBOOK.TOKEN {key} 1"))
            successor = self.lose(key, "1")
            self.assertEqual(self.redis(f"SET {key} 1 IFEQ 1 EX 600"), "OK")  # a renewal is not a grant
            for request in (f"CASBOOK.TOKEN {key} 1", f"CASBOOK.TOKEN {key}",
                            f"EVAL return(redis.call('casbook.token',KEYS[1],1)) 1 {key}"):
                self.assertIsNone(self.redis(request), request)
            self.assertEqual(self.transaction(f"CASBOOK.TOKEN {key} 1"), [None])
            self.assert_holds(key, successor(f"CASBOOK.TOKEN {key} 1"))
            self.redis("DEL", key)  # the successor's lock
            successor(f"SET {key} 1 NX")
            self.assertIsNone(self.redis(f"CASBOOK.TOKEN {key} 1"))
            self.redis("DEL", key)
            self.redis(f"SET {key} 1 NX")
            self.assert_holds(key, self.redis(f"CASBOOK.TOKEN {key} 1"))

    def test_a_new_connection_gets_no_token_for_a_short_value(self) -> None:
        self.redis("SET", "k", NONCE[1:], "NX")
        self.lose("k", NONCE[1:])
        for wire in self.gateway.connect(), self.another_gateway().connect():
            for request in f"CASBOOK.TOKEN k {NONCE[1:]}", "CASBOOK.TOKEN k":
                self.assert_refused(wire(request), "CASBOOK.ACQUIRE.*16 bytes")

    def test_a_pool_asks_through_another_connection(self) -> None:
        self.redis("MSET", "taken-over", "first", "released", "1", "short", "first")
        self.redis("DEL released")
        self.gateway.connect()("MSET", "taken-over", NONCE, "released", NONCE, "short", "second")
        for key in "taken-over", "released":
            self.assert_holds(key, self.redis("CASBOOK.TOKEN", key, NONCE))
        self.assert_refused(self.redis("CASBOOK.TOKEN short second"), "CASBOOK.ACQUIRE")

    def test_a_forgotten_grant_is_refused_unless_its_value_can_be_a_nonce(self) -> None:
        self.redis("SET k 1 NX")
        self.lose("k", "1")("SET", "pooled", NONCE)
        script = "for i = 1, 16 do redis.call('set', ARGV[1] .. '/' .. i, ARGV[2]) end"
        flood = self.gateway.connect()
        sha = flood("SCRIPT", "LOAD", script)
        for value in range(2 * 2**17 // (16 * 4) + 1):  # the memory is per connection and key
            wire = Wire(self.gateway.address)
            wire.send_bytes(b"".join(encode("EVALSHA", sha, 0, n, value) for n in range(4)))
            self.assertEqual([wire.read() for _ in range(4)], [None] * 4)
            wire.close()
        self.assert_refused(self.redis("CASBOOK.TOKEN k 1"), "CASBOOK.ACQUIRE")
        self.assert_holds("pooled", self.redis("CASBOOK.TOKEN pooled " + NONCE))
