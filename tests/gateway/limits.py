"""Past a limit a client is refused, and the others go on."""
from cases import BookCase
from harness.wire import encode
from scene import until


class Limits(BookCase):
    def test_a_request_is_refused_as_soon_as_it_announces_too_much(self) -> None:
        gateway = self.another_gateway("--max-request", "1KiB", "--max-arguments", 8)
        for start, limit in ((b"*1\r\n$2000\r\n", "1024 bytes"), (b"x" * 50000, "1024 bytes"), (b"*9\r\n", "8 arg")):
            wire = gateway.connect().send_bytes(start)
            self.assert_refused(wire.read(), "at most " + limit)
            self.assert_closed(wire)

    def test_a_transaction_has_a_size(self) -> None:
        self.redis("MULTI")
        self.assert_refused([self.redis("ECHO", "x" * 60000) for _ in range(18)][-1], "at most 1MiB")
        self.assert_refused(self.redis("EXEC"), "^EXECABORT")

    def test_one_client_too_many_is_told_so(self) -> None:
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
