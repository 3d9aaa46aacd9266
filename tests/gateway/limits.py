"""Past a limit a client is refused, and the others go on."""
import contextlib
import os
import resource
from pathlib import Path

from cases import BookCase, Gateway
from harness.wire import encode
from scene import until


class Limits(BookCase):
    def test_an_oversized_request_is_refused_before_it_is_read_in_full(self) -> None:
        gateway = self.another_gateway("--max-request", "1KiB", "--max-arguments", 8)
        for start, limit in ((b"*1\r\n$2000\r\n", "1024 bytes"), (b"x" * 50000, "1024 bytes"), (b"*9\r\n", "8 arg")):
            wire = gateway.connect().send_bytes(start)
            self.assert_refused(wire.read(), "at most " + limit)
            self.assert_closed(wire)

    def test_numbers_that_redis_refuses_change_no_lock(self) -> None:
        self.redis("SET k v")
        for request in (f"EXPIRE k {-2**63}", "EXPIRE k 010", "PEXPIRE k -0", "SET k w PX 0500", "GETRANGE k 00 1"):
            self.assert_refused(self.redis(request), "^ERR (invalid expire time|value is not an integer)")
        self.assertEqual((self.redis("GET k"), self.redis("TTL k"), self.redis("EXPIRE k 0")), ("v", -1, 1))

    def test_a_transaction_has_a_size(self) -> None:
        self.redis("MULTI")
        self.assert_refused([self.redis("ECHO", "x" * 60000) for _ in range(18)][-1], "at most 1MiB")
        self.assert_refused(self.redis("EXEC"), "^EXECABORT")

    def test_a_client_beyond_max_clients_gets_an_error(self) -> None:
        gateway = self.another_gateway("--max-clients", 2)
        first, second = gateway.connect(), gateway.connect()
        self.assertEqual((first("PING"), second("PING")), ("PONG", "PONG"))
        self.assert_refused(gateway.connect().read(), "max number of clients")
        first.close()
        until(lambda: second.info("connected_clients") == 1)
        self.assertEqual(gateway.connect()("PING"), "PONG")

    def test_an_idle_client_is_closed(self) -> None:
        self.assert_closed(self.another_gateway("--max-idle", "50ms").connect())

    def test_a_client_that_does_not_read_delays_no_other_and_is_evicted(self) -> None:
        gateway = self.another_gateway("--max-memory", "1MiB")
        deaf, other = gateway.connect(), gateway.connect()
        gateway.connect().send_bytes(b"*2\r\n$3\r\nGE")
        with self.assertRaises(ConnectionError):
            for _ in range(5000):
                deaf.send("ECHO", "x" * 60000)
                self.assertLessEqual(other.info("mem_clients_normal"), 1 << 20)
        self.assertEqual(other.info("evicted_clients"), 1)

    def test_unfinished_requests_count_as_memory(self) -> None:
        gateway = self.another_gateway("--max-memory", "1MiB")
        wires = [gateway.connect().send_bytes(encode("ECHO", "x" * 60000)[:-1]) for _ in range(18)]
        gateway.expect("client_evicted")
        self.assert_refused(until(lambda: next((w for w in wires if not w.is_silent()), None)).read(), "^OOM")

    def test_a_pipeline_of_slow_scripts_lets_others_in(self) -> None:
        slow = b"EVAL 'repeat string.rep(1, 99999) until false' 0\n"
        # The other's request is sent when the first is done; the rest would take tens of seconds.
        self.redis.send_bytes(b"SET k v\n" + slow * 500 + b"DEL k\n")
        self.assertEqual(self.redis.read(), "OK")
        self.assertEqual(self.gateway.connect()("GET k"), "v")


class Caps(BookCase):
    """The kernel ends a gateway that goes far beyond its own limits."""

    def cap_memory(self, gateway: Gateway, growth_bytes: int) -> None:
        size = int(Path(f"/proc/{gateway.pid}/statm").read_text().split()[0]) * resource.getpagesize()
        if size > 1 << 40:
            self.skipTest("a sanitizer has reserved its own address space")
        resource.prlimit(gateway.pid, resource.RLIMIT_AS, (size + growth_bytes, size + growth_bytes))

    def processor_seconds(self) -> float:
        figures = Path(f"/proc/{self.gateway.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(figures[11]) + int(figures[12])) / os.sysconf("SC_CLK_TCK")

    def test_a_client_without_a_login_gets_little_memory(self) -> None:
        (self.folder / "users").write_text("ann nopass lease")
        gateway = self.another_gateway("--users", self.folder / "users")
        self.cap_memory(gateway, 16 << 20)
        stranger = gateway.connect()
        with contextlib.suppress(ConnectionError):
            stranger.send_bytes(b"x\n" * (1 << 20))
        ann = gateway.connect()
        self.assertEqual(ann("AUTH ann any"), "OK")
        until(lambda: ann.info("connected_clients") == 1)
        self.assertEqual(ann.info("evicted_clients"), 0)

    def test_unread_answers_stay_near_max_memory(self) -> None:
        gateway = self.another_gateway("--max-memory", "64MiB")
        self.cap_memory(gateway, 80 << 20)
        deaf = gateway.connect()
        with self.assertRaises(ConnectionError):
            for _ in range(5000):
                deaf.send("ECHO", "x" * 60000)
        self.assertEqual(gateway.connect().info("evicted_clients"), 1)

    def test_slow_instructions_do_not_outlast_the_time_of_a_script(self) -> None:
        # Lua compares the pieces between zero bytes one by one.
        loop = "while true do if " + " and ".join(["a < b"] * 50) + " then end end"
        cap = int(self.processor_seconds()) + 5
        resource.prlimit(self.gateway.pid, resource.RLIMIT_CPU, (cap, cap))
        for source in ("local a = string.rep('\\0', 1000000) local b = a .. 'y' " + loop,
                       "local a = string.rep('\\0', 16000) local b = a .. 'y' " + loop):
            before = self.processor_seconds()
            self.assert_refused(self.redis("EVAL", source, 0), "100ms")
            self.assertLess(self.processor_seconds() - before, 0.6)
