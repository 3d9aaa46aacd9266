"""How the feed connects: lists of PostgreSQL servers, Redis over TLS, and passwords in its messages."""
import signal

from scene import REDIS_PORT, Host, Process, Scene, main, need, open_accounts, own_address, payment, run, until
from stores import Postgres, Redis

TLS_PORT = REDIS_PORT + 1


class WithBook(Scene):
    def setUp(self):
        super().setUp()
        self.host = Host(self)
        self.host.run("create till --records 64 --sessions 4 --accounts 16")
        open_accounts(self.host)

    def start_feed(self, url, **variables):
        variables = {f"CASBOOK_FEED_{name}": str(value) for name, value in variables.items()}
        return Process(self, "casbook", "feed", "till", "--to", url, env={**self.host.env, **variables})

    def read_first_error(self, url, **variables):
        feed = self.start_feed(url, **variables)
        feed.await_words("\n")
        feed.end()
        return feed.said()


class ServerList(WithBook):
    def test_the_writable_server_is_chosen_and_chosen_again_after_a_failover(self):
        def set_read_only(server, value):
            server.sql(f"ALTER SYSTEM SET default_transaction_read_only = {value}")
            server.sql("SELECT pg_reload_conf()")
            until(lambda: server.sql("SHOW transaction_read_only") == [value])

        first, second = Postgres(self), Postgres(self)
        set_read_only(first, "on")
        hosts = f"{first.socket_folder},{second.socket_folder}"
        feed = self.start_feed(f"postgresql://feed@/postgres?host={hosts}&port=5432")
        self.host.run(payment(1, ""))
        second.await_payments(1, feed)
        second.crash()
        feed.expect("read-only; .*" + second.socket_folder.name)
        self.host.run(payment(2, ""))
        set_read_only(first, "off")
        first.await_payments(2, feed)


class Passwords(WithBook):
    def test_no_part_of_a_password_in_a_postgres_url_is_printed(self):
        """Whatever libpq takes for the host, `hostaddr` keeps it at an address of this test."""
        address = own_address()
        for password, words in [("Tiger/Zebra", "expected postgresql://"), ("Tiger@Zebra", "expected postgresql://"),
                                ("17999/Zebra", "not shown"), ("Tiger@Zebra:17999/Okapi", "not shown"),
                                ("Tiger%Zebra", "expected postgresql://"), ("Tiger%2FZebra", address)]:
            with self.subTest(password):
                said = self.read_first_error(f"postgresql://feed:{password}@{address}/shop?hostaddr={address}")
                self.assertIn(words, said)
                self.assertNotRegex(said, "Tiger|Zebra|Okapi|17999")

    def test_a_url_in_place_of_the_book_is_not_printed(self):
        said = self.host.run("feed postgresql://feed:Tiger@/shop --to -", 2).stderr
        self.assertIn("BOOK: expected", said)
        self.assertNotIn("Tiger", said)
        said = self.host.run("feed till postgresql://feed:Tiger@/shop", 2).stderr
        self.assertIn("unexpected URL", said)
        self.assertNotIn("Tiger", said)

    def test_a_reply_of_redis_that_quotes_the_password_is_not_printed(self):
        said = self.read_first_error(Redis(self, "--rename-command", "AUTH", "").url)
        self.assertIn("refused AUTH", said)
        self.assertNotIn("p@ss", said)


class RedisOverTls(WithBook):
    def make_certificate(self, name, *options):
        """Returns the paths of a self-signed certificate and of its key."""
        certificate, key = self.folder / f"{name}.pem", self.folder / f"{name}.key"
        run(need("openssl"), "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}",
            "-keyout", key, "-out", certificate, *options)
        return certificate, key

    def test_both_sides_are_verified_and_a_hung_server_is_reported(self):
        address, alias = own_address(), own_address()
        server, server_key = self.make_certificate("server", "-addext", f"subjectAltName=IP:{address}")
        client, client_key = self.make_certificate("client")
        redis = Redis(self, "--tls-port", TLS_PORT, "--tls-cert-file", server, "--tls-key-file", server_key,
                      "--tls-ca-cert-file", client)
        redis.call("CONFIG", "SET", "bind", f"{redis.address} {address} {alias}")
        url = f"rediss://:p%40ss%2Fword@{address}:{TLS_PORT}/3"
        files = {"TLS_CA": server, "TLS_CERT": client, "TLS_KEY": client_key}

        for wrong, words in [({"TLS_CA": ""}, "certificate is refused: self-signed"),
                             ({"TLS_CERT": "", "TLS_KEY": ""}, "Redis: "),
                             ({"TLS_CA": self.folder / "absent"}, "CASBOOK_FEED_TLS_CA: expected a PEM file"),
                             ({"TLS_CERT": client_key}, "CASBOOK_FEED_TLS_CERT: expected a PEM file"),
                             ({"TLS_KEY": server_key}, "CASBOOK_FEED_TLS_KEY: expected a PEM file")]:
            self.assertIn(words, self.read_first_error(url, **{**files, **wrong}))
        self.assertIn("IP address mismatch", self.read_first_error(url.replace(address, alias), **files))
        self.assertEqual(redis.call("DBSIZE"), 0)

        feed = self.start_feed(url, TIMEOUT="1s", **files)
        self.host.run(payment(1, ""))
        redis.await_balance("alice", "1.00")
        redis.server.pause()
        feed.await_words("Redis: no answer within 1s")
        self.host.run(payment(2, ""))
        redis.server.send_signal(signal.SIGCONT)
        redis.await_balance("alice", "2.00")


main()
