"""The links of a sharded deployment to etcd and between its groups, while their credentials change."""
import http.server
import json
import os
import ssl
import threading
import urllib.request
from typing import Any, Callable, Optional
from unittest import mock

from access import reload
from cases import CASBOOK, needs, payment, run_for_text
from groups import ClusterCase
from harness.wire import fields
from scene import run


class LinkCase(ClusterCase):
    def post(self, path: str, body: bytes, **headers: str) -> Any:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(urllib.request.Request(self.etcd.url + path, body, headers)) as answer:
            return answer.read()

    def start_member(self, answer: Callable[[str, bytes], bytes], tls: Optional[ssl.SSLContext] = None) -> str:
        """Returns the URL of a stand-in for a member of etcd. An empty answer closes the connection."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                if body := answer(self.path, self.rfile.read(int(self.headers["Content-Length"]))):
                    self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"


class EtcdChanges(LinkCase):
    def administer(self, verb: str, **body: str) -> Any:
        return json.loads(self.post(f"/v3/auth/{verb}", json.dumps(body).encode()))

    def test_a_login_works_before_while_and_after_etcd_demands_it(self) -> None:
        (self.folder / "password").write_text("secret\n")
        self.options = ("--etcd-user", "root", "--etcd-password-file", self.folder / "password")
        self.found()
        self.administer("user/add", name="root", password="secret")
        self.administer("role/add", name="root")
        self.administer("user/grant", user="root", role="root")
        self.administer("enable")
        self.groups("apply --drain 2")
        token = self.administer("authenticate", name="root", password="secret")["token"]
        self.post("/v3/auth/disable", b"{}", Authorization=token)
        self.groups("apply --drain 1")

    def add_without_reply(self, on_write: Callable[[str, bytes], Any], status: int) -> str:
        def answer(path: str, body: bytes) -> Any:
            if path != "/v3/kv/txn":
                return self.post(path, body)
            on_write(path, body)
            return b""

        self.groups(f"add 1 {self.start_gateway(self.one).endpoint}")
        return run_for_text(CASBOOK, "groups", "add", "2", self.start_gateway(self.two).endpoint,
                            "--etcd", self.start_member(answer), "--etcd", self.etcd.url, status=status)

    def test_a_write_whose_reply_is_lost_is_no_conflict(self) -> None:
        self.add_without_reply(self.post, 0)
        self.assertEqual(len(self.rows("show")), 2)

    def test_a_lost_write_conflicts_with_that_of_another_command(self) -> None:
        self.assertIn("another command", self.add_without_reply(lambda *_: self.want_slots((0, 16383, 1)), 1))


@needs("openssl")
class RevokedServers(LinkCase):
    def setUp(self) -> None:
        super().setUp()
        addresses = f"DNS:localhost,IP:127.0.0.1,IP:{self.one.address},IP:{self.two.address}"
        for name, more in ("ca", ""), ("host", f"-CA ca.pem -CAkey ca.key -addext subjectAltName={addresses}"):
            run(*f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem "
                f"{more}".split(), cwd=self.folder)
        (self.folder / "index").touch()
        (self.folder / "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=default\n")
        self.trusted = self.folder / "trusted.pem"
        self.publish_list()
        self.options = ("--tls-certificate", self.folder / "host.pem", "--tls-key", self.folder / "host.key",
                        "--peer-ca", self.trusted)

    def publish_list(self, *steps: str) -> None:
        for step in *steps, "-gencrl -crldays 1 -out crl.pem":
            run(*f"openssl ca -config ca.cnf -cert ca.pem -keyfile ca.key {step}".split(), cwd=self.folder)
        self.trusted.write_text((self.folder / "ca.pem").read_text() + (self.folder / "crl.pem").read_text())

    def assert_refused_once_revoked(self, variable: str, *words: Any) -> None:
        with mock.patch.dict(os.environ, {variable: str(self.trusted)}):
            run_for_text(CASBOOK, *words)
            self.publish_list("-revoke host.pem")
            self.assertIn("certificate revoked", run_for_text(CASBOOK, *words, status=3))

    def test_sighup_ends_an_open_link_to_another_group(self) -> None:
        self.found()
        wire = self.two.gateway.connect(ssl.create_default_context(cafile=self.folder / "ca.pem"))
        fields(wire(payment("p")))
        self.publish_list("-revoke host.pem")
        reload(self.two.gateway)
        wire(payment("q") + " TIMEOUT 100")
        self.two.gateway.expect("group=1 error=.*certificate revoked")

    def test_the_command_refuses_a_gateway(self) -> None:
        self.one.open_accounts()
        url = f"rediss://{self.start_gateway(self.one).endpoint}"
        self.assert_refused_once_revoked("CASBOOK_TLS_CA", "balance", url, "alice")

    def test_the_command_refuses_a_member_of_etcd(self) -> None:
        self.groups(f"add 1 {self.start_gateway(self.one).endpoint}")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.folder / "host.pem", self.folder / "host.key")
        url = self.start_member(self.post, tls)
        self.assert_refused_once_revoked("ETCDCTL_CACERT", "groups", "show", "--etcd", url, *self.options)
