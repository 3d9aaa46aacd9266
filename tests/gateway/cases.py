"""The base classes of the gateway's tests, and their hosts with the book "b"."""
import contextlib
import os
import pathlib
import shutil
import signal
import ssl
import unittest
from typing import Any, Optional

import scene
from harness.wire import Address, Refusal, Wire, Word, fields
from scene import BUILD, Group, Scene, run, until

HERE = pathlib.Path(__file__).resolve().parent
CASBOOK = BUILD / "casbook"
CLIENTS = BUILD / "tests/gateway"
WITH_CLIENTS = {**os.environ, "NODE_PATH": str(CLIENTS / "node_modules"), "PYTHONPATH": str(CLIENTS / "python")}
needs_node = unittest.skipUnless((CLIENTS / "node.done").exists(), "ioredis and redlock are not installed")
needs_new_redis_py = unittest.skipUnless((CLIENTS / "python.done").exists(), "redis-py 7 is not installed")


def needs(program: Any) -> Any:
    return unittest.skipUnless(shutil.which(program), f"{program} is missing")


def run_for_text(*words: Any, status: Optional[int] = 0, **options: Any) -> str:
    """Returns the output of a command, or its error messages if it is expected to fail."""
    done = run(*words, code=status, **options)
    return done.stderr if status else done.stdout


def payment(name: Word, amount: str = "1", payer: str = "bank", payee: str = "alice") -> str:
    return f"CASBOOK.PAY {name} EUR DEBIT {payer} {amount} CREDIT {payee} {amount}"


class Gateway(scene.Gateway):
    """Must shut down cleanly at the end of the test, unless the test has killed it."""

    def __init__(self, case: "Case", *words: Any) -> None:
        super().__init__(case, *words)
        self.case = case
        case.addCleanup(lambda: case.assertIn(self.stop(), (0, -signal.SIGKILL), self.said()))

    def connect(self, tls: Optional[ssl.SSLContext] = None) -> Wire:
        return self.case.connect(self.address, tls)


class Host(scene.Host):
    arena_limits = {"payments": 20000, "records": 8192, "sessions": 8, "leases": 8192}
    has_page = False
    gateway_class = Gateway

    def __init__(self, case: "Case", node: int = 0) -> None:
        super().__init__(case, node, "b")

    def casbook(self, line: str, status: Optional[int] = 0) -> str:
        return run_for_text(CASBOOK, *line.split(), "--dir", self.shm, status=status)

    def ask_one(self, line: str) -> Any:
        """Returns the only value that a command prints, or an empty map if it prints nothing."""
        (answer,) = self.ask(line, None) or [{}]
        return answer

    def create(self) -> None:
        self.casbook("create b --payments 20000 --records 8192 --sessions 8")

    def open_accounts(self) -> None:
        self.casbook("ledger open b EUR --scale 2")
        self.casbook("account open b bank --ledger EUR --min-available none")
        self.casbook("account open b alice --ledger EUR")
        self.casbook("account open b shop --ledger EUR --min-available none")

    def start_gateway(self, *options: Any, listen: str = "127.0.0.1:0") -> Gateway:
        return super().start_gateway("--listen", listen, "--timeout", "50s", *options)

    def leads(self) -> bool:
        """Asks the gateway, which learns of an election later than the daemon."""
        return "casbook_leads:1" in str(ask_once(self, "INFO"))


def ask_once(host: Host, request: str) -> Any:
    with contextlib.suppress(ConnectionError), contextlib.closing(Wire(host.gateway.address)) as wire:
        return wire(request)


class Case(Scene):
    def connect(self, address: Address, tls: Optional[ssl.SSLContext] = None) -> Wire:
        wire = Wire(address, tls)
        self.addCleanup(wire.close)
        return wire

    def start_real_redis(self) -> str:
        """Returns the path of its socket."""
        path = self.folder / "redis.sock"
        server = scene.Process(self, "redis-server", "--port", 0, "--unixsocket", path, "--save", "",
                               "--dir", self.folder)
        server.expect("(?i)ready to accept")
        return str(path)

    def assert_refused(self, answer: Any, pattern: str) -> None:
        self.assertIsInstance(answer, Refusal)
        self.assertRegex(answer, pattern)

    def assert_closed(self, wire: Wire) -> None:
        self.assertRaises(ConnectionError, wire.read)


class BookCase(Case):
    """One host with a gateway, and `redis`, a connection to that."""
    is_served = has_accounts = False
    host_class = Host

    def setUp(self) -> None:
        super().setUp()
        self.host = self.host_class(self)
        if self.is_served:
            self.host.start()
        else:
            self.host.create()
        if self.has_accounts:
            self.host.open_accounts()
        self.gateway = self.host.start_gateway()
        self.redis = self.gateway.connect()

    def another_gateway(self, *options: Any, listen: str = "127.0.0.1:0") -> Gateway:
        return self.host.start_gateway("--socket", "none", *options, listen=listen)

    def available(self, account: str) -> str:
        return fields(self.redis("CASBOOK.BALANCE", account))["available"]


class GroupCase(Case):
    """Three hosts with gateways. A busy machine may cause an election at any time: no test counts on who leads."""
    election_timeout = "500ms"
    host_class = Host
    cluster_keys = ""

    def setUp(self) -> None:
        super().setUp()
        self.hosts = Group(self.host_class(self, node) for node in (1, 2, 3))
        self.hosts.configure(election_timeout=self.election_timeout)
        for host in self.hosts:
            host.configure(self.cluster_keys)
            host.start()
        for host in self.hosts:
            host.start_gateway(listen=host.gateway_endpoint)
        self.endpoints = [host.gateway.endpoint for host in self.hosts]
        until(self.try_open_accounts)

    def try_open_accounts(self) -> bool:
        leader = self.leader()
        with contextlib.suppress(AssertionError):
            leader.open_accounts()
        return isinstance(ask_once(leader, "CASBOOK.BALANCE shop"), list)

    def leader(self) -> Host:
        return self.hosts.leader()

    def ask_leader(self, request: str) -> Any:
        """Repeats it until the answer is a list."""
        return until(lambda: isinstance(answer := ask_once(self.leader(), request), list) and answer)
