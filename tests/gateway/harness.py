"""Books, daemons and gateways of one test, in a folder of its own and on loopback addresses."""
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import time
import unittest
from typing import Any, Callable, Optional

from wire import PATIENCE, Address, Refusal, Wire, Word, fields

HERE = pathlib.Path(__file__).resolve().parent
BUILD = pathlib.Path(os.environ.get("CASBOOK_BUILD", HERE / "../../build/release")).resolve()
CASBOOK = BUILD / "casbook"
CLIENTS = BUILD / "tests/gateway"
WITH_CLIENTS = {**os.environ, "NODE_PATH": str(CLIENTS / "node_modules"), "PYTHONPATH": str(CLIENTS / "python")}
needs_node = unittest.skipUnless((CLIENTS / "node.done").exists(), "ioredis and redlock are not installed")
needs_new_redis_py = unittest.skipUnless((CLIENTS / "python.done").exists(), "redis-py 7 is not installed")


def needs(program: Any) -> Any:
    return unittest.skipUnless(shutil.which(program), f"{program} is missing")


def eventually(condition: Callable[[], Any]) -> Any:
    """Returns its first true value."""
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(0.01)
    return value


def run(*words: Any, status: Optional[int] = 0, **options: Any) -> str:
    """Returns the output; the messages where it is expected to fail."""
    ended = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=2 * PATIENCE,
                           **options)
    assert status in (None, ended.returncode), ended
    return ended.stderr if status else ended.stdout


def payment(name: Word, amount: str = "1", payer: str = "bank", payee: str = "alice") -> str:
    return f"CASBOOK.PAY {name} EUR DEBIT {payer} {amount} CREDIT {payee} {amount}"


class Process(subprocess.Popen):
    """Ends with the test; what it prints goes to a file."""

    def __init__(self, case: "Case", *words: Any, **options: Any) -> None:
        with tempfile.NamedTemporaryFile(dir=case.folder, suffix=".log", delete=False) as file:
            super().__init__([str(word) for word in words], stdout=file, stderr=file, **options)
        self.log = pathlib.Path(file.name)
        case.addCleanup(self.end, signal.SIGKILL)

    def count(self, pattern: str) -> int:
        return len(re.findall(pattern, self.log.read_text()))

    def expect(self, pattern: str, times: int = 1) -> str:
        """Waits until it has printed that so often; returns the last match."""
        try:
            eventually(lambda: self.poll() is not None or self.count(pattern) >= times)
        finally:
            assert self.count(pattern) >= times, f"no {pattern} in: {self.log.read_text()[-3000:]}"
        return re.findall(pattern, self.log.read_text())[-1]

    def pause(self) -> None:
        self.send_signal(signal.SIGSTOP)
        os.waitpid(self.pid, os.WUNTRACED)

    def end(self, by: signal.Signals = signal.SIGTERM) -> int:
        self.send_signal(by)
        return self.wait(PATIENCE)


class Gateway(Process):
    def __init__(self, case: "Case", *words: Any) -> None:
        super().__init__(case, CASBOOK, "gateway", *words)
        self.case = case
        self.expect("event=gateway_ready")
        host, port = self.expect(r"event=listening address=\"?([\d.]+):(\d+)")
        self.address = (host, int(port))
        self.endpoint = f"{host}:{port}"
        case.addCleanup(lambda: case.assertIn(self.end(), (0, -signal.SIGKILL), self.log.read_text()))

    def connect(self, tls: Optional[ssl.SSLContext] = None) -> Wire:
        return self.case.connect(self.address, tls)


class Host:
    """A folder for the book `b`, its journal and its configuration."""

    def __init__(self, case: "Case", name: str = "host", more_config: str = "") -> None:
        self.case, self.folder = case, case.folder / name
        self.folder.mkdir()
        self.config = self.folder / "b.toml"
        self.config.write_text(f"""book = "b"
            arena = {{directory = "{self.folder}", payments = 20000, records = 8192, sessions = 8, leases = 8192}}
            journal = {{directory = "{self.folder}/journal", segment = "4MiB", in_memory = true}}
            {more_config}""")

    def casbook(self, line: str, status: Optional[int] = 0) -> str:
        return run(CASBOOK, *line.split(), "--dir", self.folder, status=status)

    def ask(self, line: str) -> Any:
        return json.loads(self.casbook(line + " --json", None) or "{}")

    def create(self) -> None:
        self.casbook("create b --payments 20000 --records 8192 --sessions 8")

    def serve(self) -> None:
        self.daemon = Process(self.case, CASBOOK, "serve", self.config)
        self.daemon.expect("event=(serving|started)")

    def open_accounts(self) -> None:
        self.casbook("ledger open b EUR --scale 2")
        for account in ("bank", "alice --min-available 0", "shop"):
            self.casbook(f"account open b {account} --ledger EUR")

    def start_gateway(self, *options: Any, listen: str = "127.0.0.1:0") -> Gateway:
        self.gateway = Gateway(self.case, self.config, "--listen", listen, "--timeout", "50s", *options)
        return self.gateway


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="gateway-", dir="/dev/shm"))
        self.addCleanup(shutil.rmtree, self.folder)

    def connect(self, address: Address, tls: Optional[ssl.SSLContext] = None) -> Wire:
        wire = Wire(address, tls)
        self.addCleanup(wire.close)
        return wire

    def assert_refused(self, answer: Any, pattern: str) -> None:
        self.assertIsInstance(answer, Refusal)
        self.assertRegex(answer, pattern)

    def assert_closed(self, wire: Wire) -> None:
        self.assertRaises(ConnectionError, wire.read)


class BookCase(Case):
    """One host with a gateway, and `redis`, a connection to that."""
    is_served = has_accounts = False

    def setUp(self) -> None:
        super().setUp()
        self.host = Host(self)
        if self.is_served:
            self.host.serve()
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
