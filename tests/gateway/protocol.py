"""The protocol, what clients send when they connect, and how the gateway is started."""
import random
import signal
import socket

from cases import CASBOOK, BookCase, Gateway
from harness.wire import encode


class Protocol(BookCase):
    def test_resp3_has_maps_and_null(self) -> None:
        self.assertEqual(self.redis.send("GET k").input.readline(), b"$-1\r\n")
        self.assert_refused(self.redis("HELLO 4"), "^NOPROTO")
        self.assertEqual(self.redis("HELLO 3 SETNAME me")["proto"], 3)
        self.assertEqual(self.redis.send("GET k").input.readline(), b"_\r\n")
        self.assertEqual(self.redis("CLIENT GETNAME"), "me")
        self.assertEqual(self.redis("CONFIG GET appendonly"), {"appendonly": "no"})

    def test_greetings_of_clients_are_answered(self) -> None:
        for request in ("CLIENT SETINFO lib-name x", "CLIENT SETNAME x", "SELECT 0", "READONLY", "READWRITE"):
            self.assertEqual(self.redis(request), "OK")
        self.assert_refused(self.redis("CLIENT MAINT_NOTIFICATIONS ON"), "^ERR unknown subcommand")
        self.assertEqual((self.redis.info("loading"), self.redis.info("cluster_enabled")), (0, 1))
        self.assertEqual(self.redis("COMMAND INFO mset")[0][:6], ["mset", -3, ["write"], 1, -1, 2])
        self.assertEqual(self.redis("CLUSTER SLOTS"), [[0, 16383, [*self.gateway.address, "0" * 40]]])
        self.assertEqual(self.redis("CLUSTER KEYSLOT a{123456789}b"), 0x31C3)

    def test_other_commands_are_refused_by_name(self) -> None:
        for name in ("hset", "ssubscribe", "incrby", "flushall", "wait"):
            self.assert_refused(self.redis(name, "a", "b"), f"^ERR unknown command '{name}'")

    def test_a_long_pipeline_is_answered_in_order_after_a_half_close(self) -> None:
        self.redis.send_bytes(b"".join(encode("ECHO", n) for n in range(30000)) + b'set k "a b"\r\n\r\nget k\n')
        self.redis.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([self.redis.read() for _ in range(30002)], [*map(str, range(30000)), "OK", "a b"])
        self.assert_closed(self.redis)

    def test_nothing_runs_after_a_protocol_error_or_quit(self) -> None:
        for first, answer in ((b"POST / HTTP/1.1", "HTTP"), (b"*1\r\n:1", "Protocol error"), (b"QUIT", "OK")):
            wire = self.gateway.connect().send_bytes(b"PING\r\n" + first + b"\r\nSET k v\r\n")
            self.assertEqual(wire.read(), "PONG")
            self.assertIn(answer, wire.read())
            self.assert_closed(wire)
        self.assertIsNone(self.redis("GET k"))

    def test_random_commands_get_exactly_one_reply_each(self) -> None:
        self.host.open_accounts()
        # A malformed batch ends the connection, which attempts.py tests.
        left_out = "quit", "auth", "multi", "casbook.level", "select", "blpop", "casbook.batch"
        names = [row[0] for row in self.redis("COMMAND") if row[0] not in left_out and "subscribe" not in row[0]]
        words = ["", "\r\n", "k" * 200, 2**63, -2**63, *"0 1 -1 2 k alice EUR debit credit of amount ttl nx px get "
                 "guard level durable count since info load slots ifeq".split()]
        draw = random.Random(1)
        for _ in range(10000):
            self.redis.send(draw.choice(names), *draw.choices(words, k=draw.randrange(7)))
        self.redis.send("ECHO end")
        self.assertEqual([self.redis.read() for _ in range(10001)][-1], "end")


class Starting(BookCase):
    def test_the_socket_has_the_books_permissions_and_is_removed_on_exit(self) -> None:
        path = self.host.shm / "casbook-gateway.b.sock"
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.redis("SET k v"), "OK")
        self.assertIn("--socket", self.host.casbook("gateway b --listen none", 3))
        self.gateway.end(signal.SIGKILL)
        again = Gateway(self, CASBOOK, "b", "--dir", self.host.shm, "--listen", "127.0.0.1:0")
        wire = self.connect(str(path))
        self.assertEqual(wire("GET k"), "v")
        wire.close()
        self.assertEqual(again.stop(), 0)
        self.assertFalse(path.exists())

    def test_options_win_over_the_file(self) -> None:
        with self.host.config.open("a") as file:
            file.write('[gateway]\nmax_clients = 7\npeers = ["0=localhost:1"]\n')
        wire = self.another_gateway().connect()
        self.assertEqual((wire.info("maxclients"), wire("CLUSTER SLOTS")[0][2][:2]), (7, ["localhost", 1]))
        self.assertEqual(self.another_gateway("--max-clients", 9).connect().info("maxclients"), 9)
        with self.host.config.open("a") as file:
            file.write("max_client = 7\n")
        self.assertIn("gateway.max_client: unknown key", self.host.casbook(f"gateway {self.host.config} --listen none", 2))

    def test_a_wrong_option_is_named(self) -> None:
        for option in ("listen x", "max-request 1", "max-idle soon", "peers 1", "tls-key k", "max-clients 0"):
            message = self.host.casbook(f"gateway b --listen none --{option}", 2)
            key = option.split()[0].replace("-", "_")
            self.assertRegex(message, f"{key}: expected|needs both .* {key}")
        self.assertIn("book_missing", self.host.casbook("gateway other --listen none", 3))
