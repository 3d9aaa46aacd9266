"""Lua scripts: atomic, and within their sandbox."""
import hashlib
from typing import Any

from cases import BookCase


class Scripts(BookCase):
    def evaluate(self, source: str) -> Any:
        return self.redis("EVAL", source, 1, "k", "v")

    def test_values_are_converted_as_by_redis(self) -> None:
        for source, expected in {
                "return {1, 3.9, 'x', true, false, {KEYS[1], ARGV[1]}, nil, 2}": [1, 3, "x", 1, None, ["k", "v"]],
                "return {{double = 0.1}, {double = 3}, {map = 1}}": ["0.10000000000000001", "3", []],
                "return redis.error_reply('busy')": "ERR busy",
                "return redis.error_reply('-BUSY now')": "BUSY now",
                "return tostring(10000 / 2)": "5000",
                "return redis.status_reply('A\\r\\nB')": "A  B",
                "return redis.call('get', 'k') == false": 1,
                "return #redis.call('time')": 2,
                "return redis.sha1hex('')": hashlib.sha1().hexdigest(),
                "redis.call('set', 'n', 2^53) return redis.call('get', 'n')": str(2**53),
                "local t = {1, 2} table.insert(t, 3) table.insert(t, 1, 0) table.remove(t, 2) return t": [0, 2, 3],
        }.items():
            self.assertEqual(self.evaluate(source), expected)

    def test_a_double_has_its_own_type_in_resp3(self) -> None:
        self.redis("HELLO 3")
        self.assertEqual(self.redis.send("EVAL", "return {double = 2.5}", 0).input.readline(), b",2.5\r\n")

    def test_scripts_are_kept_until_they_are_flushed_or_too_many(self) -> None:
        sha = hashlib.sha1(b"return 1").hexdigest()
        self.assertEqual(self.redis("SCRIPT", "LOAD", "return 1"), sha)
        self.assertEqual(self.redis("SCRIPT", "EXISTS", sha, "0"), [1, 0])
        self.assertEqual(self.redis("EVALSHA", sha.upper(), 0), 1)
        self.redis("SCRIPT FLUSH")
        self.assert_refused(self.redis("EVALSHA", sha, 0), "^NOSCRIPT")
        for n in range(1, 1002):
            self.assertEqual(self.evaluate(f"return {n}"), n)
        self.assertEqual(self.redis("SCRIPT", "EXISTS", sha), [0])

    def test_a_script_that_fails_or_passes_a_limit_changes_nothing(self) -> None:
        for source, error in {
                "error('own')": "own",
                "(": "user_script:1",
                "redis.call('hset', 'h', 'f', 1)": "unknown command 'hset'",
                "redis.call('eval', 'return 1', 0)": "a lock command",
                "redis.call('set', 'other', redis.call('casbook.token', 'k'))": "can only return it",
                "return 'x' .. redis.call('casbook.token', 'k')": "userdata",
                "redis.call()": "strings or integers",
                "while true do end": "instructions",
                "while true do pcall(function() while true do end end) end": "instructions",
                "table.insert({}, -2^31, 1)": "instructions",
                "local s = 'x' while true do s = s .. s end": "memory|100ms",
                "local t, s = {}, ('x'):rep(500000) for i = 1, 999 do t[i] = s .. i end": "memory|100ms",
                "local function f() return 1 + f() end f()": "overflow|memory|100ms",
                "local t = {} t[1] = t return t": "8 levels",
                "unpack({}, 0, 2^31 - 1)": "too many",
                "return {map = {a = 1}}": "map=...} is not available",
                "return {{set = {a = true}}}": "set=...} is not available",
                "leaked = 1": "readonly",
                "redis.call = nil": "readonly",
                "table.insert(math, 1)": "readonly",
                "return ('x'):find('x')": "string.find is not available",
                **{f"return {name}": f"{name} is not available"
                   for name in "os io loadstring setmetatable _G string.dump".split()},
        }.items():
            self.assert_refused(self.evaluate("redis.call('set', 'k', 'v'); " + source), error)
            self.assertEqual(self.evaluate("return redis.call('exists', 'k')"), 0)
        self.assert_refused(self.evaluate("\x1bLua"), "source text")

    def test_scripts_on_two_gateways_lose_no_write_and_read_consistently(self) -> None:
        source = """local a, b = redis.call('get', 'a'), redis.call('get', 'b')
                    assert(a == b)
                    redis.call('mset', 'a', a + 1, 'b', b + 1)
                    return a + 1"""
        self.redis("MSET a 0 b 0")
        wires = [self.redis, self.another_gateway().connect()] * 3000
        for wire in wires:
            wire.send("EVAL", source, 0)
        counts = [answer for wire in wires if not str(answer := wire.read()).startswith("TRYAGAIN")]
        self.assertEqual(sorted(counts), list(range(1, int(self.redis("GET a")) + 1)))
