"""Adapts scripts/harness to unittest: a base class, hosts with the book "till", and shared fixtures."""
import datetime
import errno
import os
import re
import shutil
import signal
import sys
import time
import unittest
import urllib.request
from pathlib import Path
from typing import TYPE_CHECKING, Any

ROOT = Path(__file__).resolve().parents[3]
BUILD = Path(os.environ.get("CASBOOK_BUILD", ROOT / "build/release")).resolve()
LIBRARY = os.environ.setdefault("CASBOOK_LIBRARY", str(BUILD / "engine/libcasbook.so"))

sys.path.append(str(ROOT / "scripts"))
import harness.host
from harness.addresses import METRICS_PORT, REDIS_PORT, own_address
from harness.etcd import Etcd
from harness.gateway_access import write_secret
from harness.group import Group
from harness.host import Gateway
from harness.polling import PATIENCE, until
from harness.process import Process, run
from harness.workspace import make_folder

if TYPE_CHECKING:
    from casbook import Client, Error

# The tests import these names from here.
__all__ = ["PATIENCE", "REDIS_PORT", "Etcd", "Gateway", "Group", "Process", "own_address", "run", "until",
           "write_secret"]

PASSWORD = "0123456789abcdef"
LOGIN = {"Authorization": f"Bearer {PASSWORD}"}


def need(*programs: str) -> str:
    """Returns the first that is installed, or skips the test."""
    for path in filter(None, map(shutil.which, programs)):
        return path
    raise unittest.SkipTest(f"{programs[0]} is missing (scripts/setup check)")


def main() -> None:
    result = unittest.main(exit=False, verbosity=2).result
    sys.exit(1 if not result.wasSuccessful() else 77 if len(result.skipped) >= result.testsRun else 0)


class Host(harness.host.Host):
    """A host with a small book, whose daemon serves the page and the metrics."""

    arena_limits = {"accounts": 2000, "payments": 50000, "ledgers": 2, "sessions": 16, "records": 1024}
    has_page = True

    def __init__(self, scene: "Scene", node: int = 0, book: str = "till") -> None:
        super().__init__(scene, BUILD / "casbook", book, node)
        self.scene = scene
        self.url = f"http://{self.address}:{METRICS_PORT}"
        self.configure_table("arena", **self.arena_limits)
        self.configure_table("journal", segment="4MiB", in_memory=True)
        if self.has_page:
            self.configure_table("metrics", address=f"{self.address}:{METRICS_PORT}")

    def start_with_fault(self, fault: str) -> None:
        """Starts the instrumented daemon with this CASBOOK_FAULT. Later starts are not affected."""
        former = self.program, self.env
        self.program, self.env = BUILD / "tests/casbook-instrumented", {**self.env, "CASBOOK_FAULT": fault}
        self.start()
        self.program, self.env = former

    def open_client(self, level: str = "durable", **options: Any) -> "Client":
        """Opens the book by its name. A book without a daemon needs the level "memory"."""
        from casbook import Client, Level

        return Client(self.book, directory=self.shm, level=Level[level.upper()], **options)

    def call_session(self, *words: object, code: int | None = 0) -> str:
        """Returns what tests/python/session_calls.cc prints."""
        return str(run(BUILD / "tests/python/session_calls", self.shm, self.book, *words, code=code).stdout)

    def lose_history(self) -> None:
        """Leaves the book of a single host without any of its records so far. The daemon is stopped afterwards."""
        for _ in range(3):  # Each round takes a checkpoint, empties the ring and begins a segment.
            self.daemon.stop()
            self.clear_shm()
            self.start()
        self.daemon.stop()
        files = list(self.journal.glob("archive/records-*"))
        assert files, self.daemon.said()
        for file in files:
            file.unlink()

    def require_password(self) -> None:
        """Configures PASSWORD as that of the page and the metrics. Call it before start()."""
        file = write_secret(self.folder / "page.password", PASSWORD + "\n")
        self.configure_table("metrics", password_file=str(file))

    def get(self, path: str, headers: dict[str, str] | None = None) -> str:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(urllib.request.Request(self.url + path, headers=headers or {}), timeout=PATIENCE) as answer:
            return str(answer.read().decode())


def issue_certificate(host: Host, days_past: float, days_left: float) -> list[object]:
    """Writes the host's self-signed certificate, and returns the options with which a gateway presents it."""
    dates = [time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400))
             for days in (-days_past, days_left)]
    (host.folder / "issued").write_text("")
    (host.folder / "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=issued\nserial=serial\npolicy=names\n"
                                        "default_md=default\n[names]\ncommonName=supplied\n")
    for line in ("req -new -newkey ed25519 -nodes -subj /CN=localhost -keyout tls.key -out tls.csr",
                 "ca -batch -config ca.cnf -selfsign -keyfile tls.key -in tls.csr -outdir . -out tls.pem -notext "
                 f"-create_serial -startdate {dates[0]} -enddate {dates[1]}"):
        run(need("openssl"), *line.split(), cwd=host.folder)
    return ["--tls-certificate", host.folder / "tls.pem", "--tls-key", host.folder / "tls.key"]


def open_accounts(place: Host | Group, no_minimum: str = "--min-available none") -> None:
    place.run("ledger open till EUR --scale 2")
    place.run(f"account open till bank --ledger EUR {no_minimum}")
    for account in "alice", "bob":
        place.run(f"account open till {account} --ledger EUR --min-available 0")


def payment(id: object, level: str = "--durable --timeout 30s", to: str = "alice") -> str:
    return f"pay till --id {id} --debit bank --credit {to} --amount 1 --ledger EUR {level}"


LARGE_PAYMENT = "pay till --id large --debit bank --credit alice --amount 76543219.87 --ledger EUR --durable"


def find_obstacle(error: "Error") -> str:
    """Returns the code that has held a request up, even if its timeout came in the middle of another attempt."""
    earlier = re.search(r"an attempt failed with (\w+)", str(error))
    return earlier[1] if earlier else str(error.code)


def mark_time() -> str:
    """Returns a time that no record has."""
    time.sleep(0.02)
    now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
    time.sleep(0.02)
    return now


def read_extents(path: Path) -> dict[int, bytes]:
    """Returns a file's data by offset. It skips the holes, which are many gigabytes in a book that can grow."""
    extents, end = {}, 0
    with path.open("rb") as file:
        while True:
            try:
                start = os.lseek(file.fileno(), end, os.SEEK_DATA)
            except OSError as error:
                assert error.errno == errno.ENXIO, error
                return extents
            end = os.lseek(file.fileno(), start, os.SEEK_HOLE)
            extents[start] = os.pread(file.fileno(), end - start, start)


def find_offsets(path: Path, wanted: bytes) -> list[int]:
    return [start + found.start() for start, data in read_extents(path).items()
            for found in re.finditer(re.escape(wanted), data)]


def find_amount(host: Host, shown_by: str) -> int:
    """Returns the offset in the book's file of the amount 76543219.87 that this command prints."""
    until(lambda: "76543219.87" in host.run(f"{shown_by} --memory", None).stdout)
    # The search changes bytes, so it works on a copy that no daemon compares.
    copy = host.scene.make_folder("/dev/shm") / "casbook.till"
    with copy.open("wb") as file:
        file.truncate((host.shm / copy.name).stat().st_size)
        for start, data in read_extents(host.shm / copy.name).items():
            os.pwrite(file.fileno(), data, start)
    for at in find_offsets(copy, (7654321987).to_bytes(8, "little")):
        flip_bit_at(copy, at)
        if "76543219.87" not in host.run(f"{shown_by} --memory --dir {copy.parent}").stdout:
            return at
        flip_bit_at(copy, at)
    raise AssertionError("the amount was not found in the book's file")


def flip_bit_at(path: Path, at: int) -> None:
    with path.open("r+b", buffering=0) as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at + 1)[0] ^ 1]), at + 1)


def flip_bit(host: Host, shown_by: str) -> None:
    flip_bit_at(host.shm / "casbook.till", find_amount(host, shown_by))


def pay_from_flipped_balance(group: Group) -> Host:
    """After LARGE_PAYMENT, has the leader commit the payment "wrong" from a flipped balance. Returns that host."""
    from casbook import Transfer

    at = find_amount(group.leader(), "balance till alice")
    leader = group.leader()
    with leader.open_client("memory") as client:
        wrong = Transfer("wrong", "EUR").debit("bank", 100).credit("alice", 100)
        client.read_account("alice")
        leader.daemon.pause()  # or a digest might find the bit first
        flip_bit_at(leader.shm / "casbook.till", at)
        client.pay(wrong)
        leader.daemon.send_signal(signal.SIGCONT)
    for host in group:
        until(lambda: "A diverged book" in host.daemon.said(), host.daemon.said)
    return leader


class Scene(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.folder = self.make_folder("/dev/shm")  # a busy disk would cause timeouts and elections

    def make_folder(self, where: str) -> Path:
        return make_folder(self, where)

    def served_host(self) -> Host:
        open_accounts(host := Host(self).start())
        return host

    def served_group(self, backup: Path | None = None, cluster_keys: str = "") -> Group:
        group = Group(Host(self, node) for node in (1, 2, 3))
        group.configure()
        for host in group:
            host.configure(cluster_keys)
            if backup:
                host.run(f"restore {backup} --dir {host.journal}")
            host.start()
        for host in group:
            host.daemon.await_words("event=serving")
        open_accounts(group)
        return group

    def ran_in_namespaces(self) -> bool:
        """Runs this test anew as root of mounts and a network of its own; there it returns False."""
        if os.environ.get("CASBOOK_UNSHARED"):
            run(need("ip", "/sbin/ip"), "link", "set", "lo", "up")
            return False
        unshare = [need("unshare"), "--map-root-user", "--mount", "--net"]
        if run(*unshare, "true", code=None).returncode != 0:
            self.skipTest("no user namespaces")
        done = run(*unshare, sys.executable, sys.argv[0], self.id().split(".", 1)[1], code=None,
                   env={**os.environ, "CASBOOK_UNSHARED": "1"})
        if done.returncode == 77:
            self.skipTest(done.stderr)
        self.assertEqual(done.returncode, 0, done.stderr)
        return True
