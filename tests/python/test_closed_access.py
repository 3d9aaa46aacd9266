"""Access is closed by default: configurations by name, users, TLS, etcd's login, authorities and secret files."""
import http.server
import json
import os
import signal
import socket
import ssl
import threading
from pathlib import Path

from machine import Machine
from scene import BUILD, PASSWORD, Host, Process, Scene, main, need, payment, run, until, write_secret

from harness.gateway_access import OPEN_USERS
from harness.wire import Wire

# casbook takes this for an address beyond loopback, although no other host can reach it.
REMOTE = "[::ffff:127.0.0.1]"
PAY = "CASBOOK.PAY one EUR DEBIT bank 1 CREDIT alice 1"


class AccessCase(Scene):
    def start_plainly(self, host, *words):
        """Starts a gateway without the users that the harness adds."""
        gateway = Process(self, host.program, "gateway", *words, env=host.env, cwd=host.folder)
        gateway.await_words("event=gateway_ready")
        return gateway

    def connect(self, address, tls=None):
        wire = Wire(address, tls)
        self.addCleanup(wire.close)
        return wire

    def issue(self, hosts, folder=None, code=0):
        return run(BUILD / "casbook", "gateway", "till", "--issue-certificate", hosts, "--json",
                   cwd=folder or self.folder, code=code)

    def expect_refusal(self, host, keys, words, code=2):
        """Both a start and serve --check must refuse these keys of [gateway]."""
        sound = host.config.read_text()
        host.configure_table("gateway", **keys)
        for command in "gateway", "serve --check":
            self.assertIn(words, host.run(f"{command} {host.config}", code, timeout=20).stderr)
        host.config.write_text(sound)

    def need_ipv6(self):
        try:
            with socket.socket(socket.AF_INET6) as probe:
                probe.bind((REMOTE.strip("[]"), 0))
        except OSError:
            self.skipTest("no IPv6")


class Names(AccessCase):
    def test_a_gateway_by_name_has_the_users_of_its_configuration(self):
        host = self.served_host()
        hashed = host.run("gateway --hash-password", input=PASSWORD).stdout.strip()
        users = write_secret(self.folder / "users", f"default {hashed} pay\n")
        host.configure_table("gateway", users=str(users), listen=host.gateway_endpoint)
        (host.folder / "till").write_text("a program with the book's name")
        self.start_plainly(host, "till", "--listen", host.gateway_endpoint)
        ip, port = host.gateway_endpoint.split(":")
        wire = self.connect((ip, int(port)))
        self.assertRegex(wire(PAY), "^NOAUTH")
        self.assertEqual(wire("AUTH", PASSWORD), "OK")
        self.assertIn("durable", wire(PAY))
        for background in "", "--background":
            said = host.run(f"gateway till --dir {self.folder} {background}", 2, cwd=host.folder).stderr
            self.assertIn(f"till.toml configures this book in {host.shm}", said)

    def test_other_commands_find_the_configuration_too(self):
        host = self.served_host()
        host.run(payment("first"))
        host.configure_table("gateway", etcd_user="without-a-password")
        del host.env["CASBOOK_DIR"]
        self.assertIn("1.00", host.run("balance till alice", cwd=host.folder).stdout)
        self.assertIn("first", host.run("feed till --to - --once", cwd=host.folder).stdout)
        self.assertIn("book_missing", host.run(f"balance till alice --dir {self.folder}", 3, cwd=host.folder).stderr)
        self.assertIn("needs both etcd_user", host.run("groups show --config till", 2, cwd=host.folder).stderr)
        self.assertEqual(*(host.run(f"cluster recover {word}", None, cwd=host.folder).stderr
                           for word in ("till", "till.toml")))

    def test_a_name_with_two_books_is_refused(self):
        host = Host(self, book=f"two-{os.getpid()}")
        del host.env["CASBOOK_DIR"]
        host.run(f"create {host.book} --payments 4000 --accounts 16")
        self.addCleanup(host.run, f"destroy {host.book} --yes")
        self.assertIn(f"configures one in {host.shm}", host.run(f"status {host.book}", 2, cwd=host.folder).stderr)


class Listeners(AccessCase):
    def test_without_users_there_is_only_the_socket(self):
        host = self.served_host()
        gateway = self.start_plainly(host, host.config)
        self.assertEqual(gateway.count("event=listening"), 1)
        path = host.shm / "casbook-gateway.till.sock"
        self.assertEqual(path.stat().st_mode & 0o777, (host.shm / "casbook.till").stat().st_mode & 0o777)
        self.assertIn("durable", self.connect(str(path))(PAY))
        gateway.stop()
        self.expect_refusal(host, {"listen": host.gateway_endpoint}, "default nopass")
        self.assertIn("--users", host.run(f"gateway till --listen {host.gateway_endpoint}", 2).stderr)

    def test_beyond_loopback_it_needs_tls_or_a_trusted_network(self):
        self.need_ipv6()
        host = self.served_host()
        hashed = host.run("gateway --hash-password", input=PASSWORD).stdout.strip()
        users = write_secret(self.folder / "users", f"default {hashed} pay\n")
        keys = {"listen": f"{REMOTE}:0", "socket": "none"}
        self.expect_refusal(host, {**keys, "users": str(users)}, "trust_network = true")
        self.expect_refusal(host, {**keys, "users": "book", "trust_network": False}, "needs TLS")
        self.expect_refusal(host, {"trust_network": "yes"}, "trust_network: expected true or false")
        host.configure_table("gateway", **keys, users=str(users))
        files = json.loads(self.issue("pay.example").stdout)
        self.start_plainly(host, host.config, "--tls-certificate", files["tls_certificate"], "--tls-key", files["tls_key"])
        host.configure_table("gateway", trust_network=True)
        host.run(f"serve --check {host.config}")
        self.start_plainly(host, host.config)

    def test_a_password_of_the_page_needs_loopback_or_a_trusted_network(self):
        self.need_ipv6()
        host = Host(self)
        host.require_password()
        host.config.write_text(host.config.read_text().replace(host.address, f"[::ffff:{host.address}]"))
        host.configure_table("metrics", public=True)
        self.assertIn("metrics.trust_network = true", host.run(f"serve --check {host.config}", 2).stderr)
        host.configure_table("metrics", trust_network=True)
        host.start()


class Etcd(AccessCase):
    def start_member(self, folder):
        """Returns the port of a stand-in for an etcd that has no layout and whose authentication is off."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                status, body = (200, b'{"header": {"revision": "1"}}') if "/kv/" in self.path else (
                    400, b'{"message": "etcdserver: authentication is not enabled"}')
                self.wfile.write(b"HTTP/1.0 %d .\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "till.tls.pem", folder / "till.tls.key")
        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port

    def show_groups(self, url, *options, authority=None):
        variables = {"ETCDCTL_CACERT": str(authority / "till.ca.pem")} if authority else {}
        return run(BUILD / "casbook", "groups", "show", "--etcd", url, *options, code=None, env=variables).stderr

    def test_beyond_loopback_it_needs_tls_and_must_demand_a_login(self):
        self.need_ipv6()
        self.issue(REMOTE.strip("[]"))
        server = f"{REMOTE}:{self.start_member(self.folder)}"
        login = ("--etcd-user", "ann", "--etcd-password-file", write_secret(self.folder / "password", PASSWORD))
        for scheme, options, words in [("http", login, "needs https and a login"),
                                       ("https", (), "needs https and a login"),
                                       ("https", login, "authentication is off"),
                                       ("https", (*login, "--trust-network", "true"), "etcd has no layout"),
                                       ("https", ("--trust-network", "true"), "etcd has no layout")]:
            self.assertIn(words, self.show_groups(f"{scheme}://{server}", *options, authority=self.folder))
        self.expect_refusal(Host(self).start(), {"etcd": f"http://{server}"}, "needs https and a login")

    def test_a_link_to_a_group_beyond_loopback_needs_tls(self):
        self.need_ipv6()
        self.issue("etcd.example")
        gateway = self.served_host().start_gateway("--listen", "127.0.0.1:0")
        words = [BUILD / "casbook", "groups", "add", "1", f"{REMOTE}:{gateway.address[1]}",
                 "--etcd", f"https://127.0.0.1:{self.start_member(self.folder)}"]
        variables = {"ETCDCTL_CACERT": str(self.folder / "till.ca.pem")}
        self.assertIn("the link needs TLS", run(*words, code=3, env=variables).stderr)
        self.assertNotIn("needs TLS", run(*words, "--trust-network", "true", code=None, env=variables).stderr)

    def test_only_the_named_authority_is_trusted(self):
        if self.ran_in_namespaces():
            return
        named, system, installed = (self.make_folder("/dev/shm") for _ in range(3))
        for folder in named, system:
            self.issue("etcd.example", folder)
        (installed / "ca-certificates.crt").write_text((system / "till.ca.pem").read_text())
        run(need("openssl"), "rehash", installed)
        run("mount", "--bind", installed, "/etc/ssl/certs")
        url = f"https://127.0.0.1:{self.start_member(system)}"
        self.assertIn("etcd has no layout", self.show_groups(url))
        self.assertIn("certificate", self.show_groups(url, authority=named))


class Certificates(AccessCase):
    def test_a_renewed_certificate_satisfies_a_strict_client(self):
        host = self.served_host()
        files = json.loads(self.issue(f"pay.example,{host.address}").stdout)
        self.assertTrue(files["new_authority"])
        gateway = host.start_gateway("--listen", host.gateway_endpoint, "--tls-certificate", files["tls_certificate"],
                                     "--tls-key", files["tls_key"])
        tls = ssl.create_default_context(cafile=files["authority"])
        tls.verify_flags |= ssl.VERIFY_X509_STRICT

        def fetch_serial():
            with tls.wrap_socket(socket.create_connection(gateway.address), server_hostname="pay.example") as stream:
                return stream.getpeercert()["serialNumber"]

        first = fetch_serial()
        host.run(f"balance 'rediss://{gateway.endpoint}?ca={files['authority']}' alice")
        self.assertIn("file_exists", self.issue("pay.example", code=3).stderr)
        for key in "tls_certificate", "tls_key":
            os.unlink(files[key])
        self.assertFalse(json.loads(self.issue("pay.example").stdout)["new_authority"])
        gateway.send_signal(signal.SIGHUP)
        until(lambda: fetch_serial() != first)

    def test_a_refusal_leaves_no_file(self):
        for hosts in "pay.example:7379", "a b", "":
            self.assertIn("expected a host name", self.issue(hosts, code=2).stderr)
            self.assertEqual(list(self.folder.iterdir()), [])
        (self.folder / "till.ca.pem").touch()
        self.assertIn("the directory that has both", self.issue("pay.example", code=2).stderr)
        self.assertEqual(len(list(self.folder.iterdir())), 1)


class Secrets(AccessCase):
    def test_a_file_that_others_can_open_is_refused(self):
        host = Host(self)
        host.require_password()
        host.start()
        files = json.loads(self.issue("pay.example").stdout)
        secrets = {"users": write_secret(self.folder / "users", OPEN_USERS), "tls_key": Path(files["tls_key"]),
                   "peer_password_file": write_secret(self.folder / "peer", PASSWORD),
                   "etcd_password_file": write_secret(self.folder / "etcd", PASSWORD)}
        host.configure_table("gateway", **{key: str(path) for key, path in secrets.items()}, etcd_user="ann",
                             tls_certificate=files["tls_certificate"], listen=host.gateway_endpoint,
                             etcd=f"http://{host.address}:1")
        host.run(f"serve --check {host.config}")
        for key, path in [*secrets.items(), ("metrics.password_file", host.folder / "page.password")]:
            for mode in 0o640, 0o602:
                path.chmod(mode)
                self.assertIn(f"{key}: {path} is accessible", host.run(f"serve --check {host.config}", 3).stderr)
            path.chmod(0o600)
        secrets["users"].chmod(0o644)
        self.assertIn("is accessible", host.run(f"gateway {host.config}", 3).stderr)

    def test_only_a_file_of_root_may_be_read_through_its_group(self):
        machine = Machine(self)
        machine.type("casbook init shop", user="ann")
        for rights, words in [("root:ann 640", ""), ("root:ann 660", "is accessible"), ("root:ann 644", "is accessible"),
                              ("ann:ann 640", "is accessible"), ("nobody:ann 640", "belongs to user")]:
            owner, mode = rights.split()
            machine.type(f"chown {owner} /home/ann/shop.users; chmod {mode} /home/ann/shop.users")
            self.assertIn(words, machine.type("casbook serve --check shop", user="ann", code=3 if words else 0).stderr)

    def test_core_dumps_leave_out_the_memory_of_a_process_with_secrets(self):
        host = Host(self, 1)
        host.configure_group([host, Host(self, 2), Host(self, 3)])
        host.start().start_gateway("--listen", host.gateway_endpoint)
        for process in host.daemon, host.gateway:
            self.assertEqual(Path(f"/proc/{process.pid}/coredump_filter").read_text(), "00000010\n")


main()
