"""Users, rights and TLS."""
import signal
import socket
import ssl
import time

import flat
from cases import CASBOOK, BookCase, Gateway, GroupCase, needs, payment, run_for_text
from harness.wire import Refusal, Wire
from scene import run, until


def hashed(password: str) -> str:
    return run_for_text(CASBOOK, "gateway", "--hash-password", input=password + "\n").strip()


def reload(gateway: Gateway, event: str = "access_reloaded") -> None:
    before = gateway.count(event)
    gateway.send_signal(signal.SIGHUP)
    gateway.expect(event, before + 1)


class Users(BookCase):
    def guard(self, users: str, listen: str = "127.0.0.1:0") -> None:
        self.users = self.folder / "users"
        self.users.write_text(users)
        self.guarded = self.another_gateway("--users", self.users, "--trust-network", "true", listen=listen)

    def log_in(self, name: str) -> Wire:
        wire = self.guarded.connect()
        self.assertEqual(wire("AUTH", name, "secret"), "OK")
        return wire

    def test_nothing_is_served_before_the_right_password(self) -> None:
        self.guard(f"ann {hashed('secret')} lease\ndefault {hashed('other')} read")
        self.log_in("ann")
        wire = self.guarded.connect()
        for request in ("AUTH ann wrong", "AUTH bob secret", "AUTH secret", "HELLO 3 AUTH ann other"):
            self.assert_refused(wire(request), "^WRONGPASS")
        for name, arity, *_ in self.redis("COMMAND"):
            if name not in ("auth", "quit", "casbook.batch"):
                self.assert_refused(wire(name, *["x"] * (abs(arity) - 1)), "^NOAUTH")
        for request in flat.identify(), flat.payment("p"), flat.read_account("bank"), flat.cancel_wait(1):
            self.assert_refused(flat.ask(self.guarded.connect(), request), "^no_permission .*requires a login")
        wire.send_bytes(b"AUTH other\nGET k\nHELLO 3 AUTH ann secret\nSET k v\n")
        self.assertEqual([wire.read(), wire.read(), wire.read()["proto"], wire.read()], ["OK", None, 3, "OK"])
        self.assertEqual((self.guarded.count("login_refused"), self.guarded.count("secret")), (4, 0))

    def test_a_byte_order_mark_is_not_part_of_the_first_name(self) -> None:
        self.guard("\ufeffann nopass lease")
        self.assertEqual(self.log_in("ann")("SET k v"), "OK")

    def test_each_permission_is_limited_to_its_ledger_and_prefix(self) -> None:
        self.host.open_accounts()
        rights = {"reader": "read", "jobs": "lease:job/", "till": "pay:EUR:sh read:*:sh", "usd": "pay:USD read:USD",
                  "admin": "operate"}
        self.guard("".join(f"{name} nopass {text}\n" for name, text in rights.items()))
        for request in (payment("in"), payment("sale", payee="shop"), "CASBOOK.HOLD h EUR DEBIT bank 1 TTL forever"):
            self.redis(request)
        wires = {name: self.log_in(name) for name in rights}
        for request, allowed in {
                "SET job/1 v": "jobs", "GET job/1": "reader jobs", "GET other": "reader", "DEL job/1 other": "",
                "EVAL redis.call('del','job/2') 0": "jobs", "EVAL redis.call('del','other') 0": "",
                payment("p", payer="shop"): "till", payment("q", payee="shop"): "", "CASBOOK.VOID h": "",
                "CASBOOK.CAPTURE c EUR OF h DEBIT bank 1 CREDIT shop 1": "",
                "CASBOOK.REFUND r EUR OF sale": "till", "CASBOOK.REFUND s EUR OF in": "",
                "CASBOOK.BALANCE shop": "reader till", "CASBOOK.HISTORY bank": "reader",
                "CASBOOK.PAYMENT sale": "reader till", "CASBOOK.PAYMENT in": "reader",
                "SCRIPT FLUSH": "admin", "CLIENT LIST": "admin", "CLIENT KILL ID 999": "admin",
        }.items():
            for name, wire in wires.items():
                with self.subTest(request=request, user=name):
                    if name in allowed.split():
                        self.assertNotIsInstance(wire(request), Refusal)
                    elif name == "usd" and request.startswith(("CASBOOK.BALANCE", "CASBOOK.HISTORY")):
                        self.assert_refused(wire(request), "^CASBOOK account_missing")
                    else:
                        self.assert_refused(wire(request), "^NOPERM")
        self.assert_refused(wires["till"]("CASBOOK.BALANCE bank"), 'permission read for "bank"')
        self.assertNotIn("bank", wires["till"]("CASBOOK.VOID h"))  # the request did not name the hold's account
        self.assertEqual(wires["admin"]("CLIENT", "KILL", "ID", wires["usd"]("CLIENT ID")), 1)
        self.assert_closed(wires["usd"])

    def test_sighup_reaches_open_connections_and_a_wrong_file_changes_nothing(self) -> None:
        secret = hashed("secret")
        self.guard("".join(f"{name} {secret} lease\n" for name in ("ann", "bob", "eve")))
        ann, bob, eve = map(self.log_in, ("ann", "bob", "eve"))
        self.users.write_text(f"ann {secret} read\nbob password=plain\n")
        reload(self.guarded, "access_not_reloaded.*line 2")
        self.assertEqual(ann("SET k v"), "OK")
        self.users.write_text(f"ann {secret} read\nbob {hashed('new')} lease\n")
        reload(self.guarded)
        self.assert_refused(ann("SET k v"), "^NOPERM")
        self.assert_closed(bob)
        self.assert_closed(eve)
        self.assert_refused(self.guarded.connect()("AUTH bob secret"), "^WRONGPASS")

    def test_no_other_address_than_loopback_is_served_without_a_password(self) -> None:
        other = "::ffff:127.0.0.1"  # counts as another, and no other host reaches it
        self.assertIn("with a password", self.host.casbook(
            f"gateway b --listen [{other}]:0 --trust-network true --users {self.folder}/open.users", 2))
        try:
            with socket.socket(socket.AF_INET6) as probe:
                probe.bind((other, 0))
        except OSError:
            self.skipTest("no IPv6")
        self.guard(f"default nopass lease\nann {hashed('secret')} lease", listen=f"[{other}]:0")
        self.assert_refused(self.guarded.connect()("GET k"), "^NOAUTH")
        self.assert_refused(self.guarded.connect()("AUTH default x"), "^WRONGPASS")
        self.assertIsNone(self.log_in("ann")("GET k"))


class UsersInTheBook(BookCase):
    is_served = True

    def configure(self, text: str, *options: str, status: int = 0) -> str:
        return run_for_text(CASBOOK, "config", "set", "b", "gateway.user.ann", text, "--dir", self.host.shm, *options,
                            status=status)

    def test_durable_user_changes_apply_live_and_no_users_means_no_access(self) -> None:
        gateway, secret = self.another_gateway("--users", "book"), hashed("secret")
        self.assertIn("word 2: expected", self.configure(secret + " leese", status=2))
        self.configure(secret + " read")
        self.assertNotIn("argon2", self.host.casbook("config show b"))
        gateway.expect("users_changed users=1")
        ann = gateway.connect()
        self.assertEqual((ann("AUTH ann secret"), ann("CASBOOK.LEVEL memory")), ("OK", "OK"))
        self.host.daemon.pause()
        self.configure(secret + " lease", "--timeout", "300ms", status=4)
        self.assert_refused(ann("SET k v"), "^NOPERM")
        self.host.daemon.send_signal(signal.SIGCONT)
        gateway.expect("users_changed users=1", 2)
        reload(gateway)
        self.assertEqual(ann("SET k v"), "OK")
        self.host.casbook("config unset b gateway.user.ann")
        self.assert_closed(ann)
        self.assert_refused(gateway.connect()("GET k"), "^NOAUTH")


class UsersOfACluster(GroupCase):
    def test_every_host_loads_the_users_from_the_book(self) -> None:
        gateways = [Gateway(self, CASBOOK, host.config, "--listen", "127.0.0.1:0", "--socket", "none", "--users", "book")
                    for host in self.hosts]
        until(lambda: self.leader().casbook("config set b gateway.user.ann=nopass", None))
        for gateway in gateways:
            gateway.expect("users_changed users=1")
            self.assertEqual(gateway.connect()("AUTH ann any"), "OK")


@needs("openssl")
class Tls(BookCase):
    def issue(self, name: str, by: str = "") -> None:
        signer = f"-CA {by}.pem -CAkey {by}.key -addext subjectAltName=DNS:{name}" if by else ""
        run(*f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem "
            f"-addext keyUsage=keyCertSign,cRLSign,digitalSignature {signer}".split(), cwd=self.folder)

    def secure(self, *options: object) -> Gateway:
        self.issue("ca")
        self.issue("localhost", by="ca")
        return self.another_gateway("--tls-certificate", self.folder / "localhost.pem", "--tls-key",
                                    self.folder / "localhost.key", *options)

    def context(self, name: str = "") -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.folder / "ca.pem")
        if name:
            context.load_cert_chain(self.folder / f"{name}.pem", self.folder / f"{name}.key")
        return context

    def test_large_answers_arrive_and_certificates_are_renewed_by_sighup(self) -> None:
        gateway = self.secure()
        wire = gateway.connect(self.context())
        texts = [f"{n:05}" * 10000 for n in range(200)]
        for text in texts:
            wire.send("ECHO", text)
        self.assertTrue(all(wire.read() == text for text in texts))
        self.issue("ca")
        self.issue("localhost", by="ca")
        reload(gateway)
        self.assertEqual((wire("PING"), gateway.connect(self.context())("PING")), ("PONG", "PONG"))
        self.assertRaises((ConnectionError, AssertionError), gateway.connect(), "SET k v")
        self.assertIsNone(self.redis("GET k"))

    def test_a_client_certificate_names_the_user(self) -> None:
        (self.folder / "users").write_text(f"ann certificate lease\neve certificate lease\nbob {hashed('x')} lease")
        gateway = self.secure("--tls-client-ca", self.folder / "ca.pem", "--users", self.folder / "users")
        for name, signer in (("ann", "ca"), ("bob", "ca"), ("eve", "")):
            self.issue(name, by=signer)
        self.assertEqual(gateway.connect(self.context("ann"))("SET k v"), "OK")
        bob = gateway.connect(self.context("bob"))
        self.assert_refused(bob("GET k"), "^NOAUTH")
        self.assert_refused(bob("AUTH", "ann", ""), "^WRONGPASS")
        for name in ("eve", ""):
            with self.assertRaises((ssl.SSLError, ConnectionError)):
                gateway.connect(self.context(name))("GET k")

    def trust(self, *authorities: str) -> None:
        (self.folder / "trusted.pem").write_text("".join((self.folder / f"{name}.pem").read_text()
                                                         for name in authorities))

    def test_sighup_ends_the_connections_of_a_withdrawn_authority(self) -> None:
        for name, signer in (("old", ""), ("new", ""), ("ann", "old"), ("bob", "new")):
            self.issue(name, by=signer)
        self.trust("old", "new")
        gateway = self.secure("--tls-client-ca", self.folder / "trusted.pem")
        ann, bob = (gateway.connect(self.context(name)) for name in ("ann", "bob"))
        self.assertEqual(ann("SET k v"), "OK")
        early_ann, early_bob = gateway.connect(), gateway.connect()  # their handshakes follow the signal
        until(lambda: bob.info("connected_clients") == 4)
        self.trust("new")
        reload(gateway)
        self.assert_closed(ann)
        self.assertEqual((bob("GET k"), gateway.count("client_distrusted")), ("v", 1))

        def ping(wire: Wire, name: str) -> bytes:
            with self.context(name).wrap_socket(wire.socket.dup(), server_hostname="localhost") as link:
                link.sendall(b"PING\n")
                return link.recv(100)

        self.assertRaises((ssl.SSLError, ConnectionError), ping, early_ann, "ann")
        self.assertEqual(ping(early_bob, "bob"), b"+PONG\r\n")

    def test_a_revoked_certificate_is_refused_and_loses_its_connections(self) -> None:
        (self.folder / "index").touch()
        (self.folder / "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=default\n")
        authority = "openssl ca -config ca.cnf -cert clients.pem -keyfile clients.key".split()
        publish = [*authority, "-gencrl", "-crldays", "1", "-out", "crl.pem"]
        for name, signer in (("clients", ""), ("ann", "clients"), ("bob", "clients")):
            self.issue(name, by=signer)
        run(*publish, cwd=self.folder)
        gateway = self.secure("--tls-client-ca", self.folder / "clients.pem",
                              "--tls-client-crl", self.folder / "crl.pem")
        ann, bob = (gateway.connect(self.context(name)) for name in ("ann", "bob"))
        self.assertEqual((ann("PING"), bob("PING")), ("PONG", "PONG"))
        (self.folder / "crl.pem").write_text("")
        reload(gateway, "access_not_reloaded.*tls_client_crl")
        self.assertEqual(ann("PING"), "PONG")
        run(*authority, "-revoke", "ann.pem", cwd=self.folder)
        run(*publish, cwd=self.folder)
        reload(gateway)
        self.assert_closed(ann)
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            gateway.connect(self.context("ann"))("PING")
        gateway.expect("(client_distrusted|handshake_refused).*certificate revoked", 2)
        self.assertEqual((bob("PING"), gateway.connect(self.context("bob"))("PING")), ("PONG", "PONG"))

    def test_every_refused_handshake_is_counted_and_few_are_logged(self) -> None:
        gateway = self.secure()
        wire = gateway.connect(self.context())
        gateway.connect().close()  # a balancer's health check
        began = time.monotonic()
        for _ in range(50):
            gateway.connect().send("PING")
        until(lambda: wire.info("casbook_refused_handshakes") >= 50)
        self.assertEqual(wire.info("casbook_refused_handshakes"), 50)
        self.assertIn(gateway.count("event=handshake_refused"), range(1, int(time.monotonic() - began) + 3))
