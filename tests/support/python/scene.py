"""What the tests of tests/python stand on: a folder, processes that end with the test, and hosts."""
import itertools
import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path
from typing import Any, Callable, TypeVar

ROOT = Path(__file__).resolve().parents[3]
BUILD = Path(os.environ.get("CASBOOK_BUILD", ROOT / "build/release"))
LIBRARY = os.environ.setdefault("CASBOOK_LIBRARY", str(BUILD / "engine/libcasbook.so"))
PATIENCE = int(os.environ.get("CASBOOK_PATIENCE", 60))  # seconds

T = TypeVar("T")
_last_bytes = itertools.count(2)


def own_address() -> str:
    """Returns a loopback address of this process alone, at which all ports are free."""
    pid = os.getpid()
    return f"127.{1 + pid // 256 % 254}.{pid % 256}.{next(_last_bytes)}"


def until(condition: Callable[[], T | None], what: object = "a condition") -> T:
    """Returns the first true value. `what` may be a function that says how things stand."""
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited in vain: {what() if callable(what) else what}")
        time.sleep(0.03)
    return value


def need(*programs: str) -> str:
    """Returns the first that is installed, or skips the test."""
    for path in filter(None, map(shutil.which, programs)):
        return path
    raise unittest.SkipTest(f"{programs[0]} is missing (scripts/setup check)")


def run(*words: object, code: int | None = 0, **options: Any) -> "subprocess.CompletedProcess[str]":
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, errors="replace",
                          timeout=3 * PATIENCE, **options)
    assert code in (None, done.returncode), f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done


def main() -> None:
    result = unittest.main(exit=False, verbosity=2).result
    sys.exit(1 if not result.wasSuccessful() else 77 if len(result.skipped) >= result.testsRun else 0)


class Process(subprocess.Popen[bytes]):
    """Leads a process group, and writes to a file."""

    def __init__(self, scene: "Scene", *words: object, **options: Any) -> None:
        with tempfile.NamedTemporaryFile(dir=scene.folder, suffix=".log", delete=False) as log:
            self._log = Path(log.name)
            super().__init__(["setpriv", "--pdeathsig=KILL", *map(str, words)], start_new_session=True,
                             **{"stdout": log, "stderr": log, **options})
        scene.addCleanup(self.end)

    def said(self) -> str:
        return self._log.read_text(errors="replace")

    def await_words(self, words: str) -> None:
        until(lambda: words in self.said() or self.poll() is not None, self.said)
        assert words in self.said(), self.said()

    def end(self, by: int = signal.SIGKILL) -> None:
        if self.poll() is None:
            os.killpg(self.pid, by)
        self.wait(PATIENCE)


class Host:
    """A directory of books with the book "till", and perhaps its daemon."""

    daemon: Process

    def __init__(self, scene: "Scene", node: int = 0) -> None:
        self.scene, self.node, self.address = scene, node, own_address()
        self.folder = scene.make_folder("/dev/shm")  # a busy disk would bring time-outs and elections
        self.shm = scene.make_folder("/dev/shm")
        self.config, self.journal = self.folder / "till.toml", self.folder / "journal"
        self.url, self.program = f"http://{self.address}:19464", BUILD / "casbook"
        self.env = {**os.environ, "CASBOOK_DIR": str(self.shm), "PATH": f"{BUILD}:{os.environ['PATH']}"}
        self.configure(f"""book = "till"
            arena.directory = "{self.shm}"
            arena.accounts = 2000
            arena.payments = 50000
            arena.ledgers = 2
            arena.sessions = 16
            arena.records = 1024
            journal.directory = "{self.journal}"
            journal.segment = "4MiB"
            journal.in_memory = true
            metrics.address = "{self.address}:19464" """)

    def configure(self, lines: str) -> None:
        with self.config.open("a") as file:
            file.writelines(line.strip() + "\n" for line in lines.splitlines())

    def configure_group(self, hosts: "list[Host]") -> None:
        nodes = ", ".join(f'{{id = {each.node}, address = "{each.address}:17400"}}' for each in hosts)
        self.configure(f"""[cluster]
            id = "till"
            node = {self.node}
            nodes = [{nodes}]
            key_file = "{self.scene.folder}/key"
            mode = "unicast"
            election_timeout = "600ms" """)

    def start(self) -> "Host":
        self.daemon = Process(self.scene, self.program, "serve", self.config, env=self.env)
        if not self.node:
            self.daemon.await_words("event=serving")
        return self

    def spawn(self, line: str, **options: Any) -> Process:
        return Process(self.scene, "casbook", *shlex.split(line), env=self.env, **options)

    def run(self, line: str, code: int | None = 0) -> "subprocess.CompletedProcess[str]":
        return run("casbook", *shlex.split(line), code=code, env=self.env)

    def ask(self, line: str, code: int | None = 0) -> list[Any]:
        return [json.loads(each) for each in self.run(line + " --json", code).stdout.splitlines()]

    def get(self, path: str) -> str:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(self.url + path, timeout=PATIENCE) as answer:
            return str(answer.read().decode())

    def leads(self) -> bool:
        status = self.ask("cluster status till", None)[0].get("cluster")
        return bool(status and status["leads"] and self.daemon.poll() is None)


class Group(list[Host]):
    def leader(self) -> Host:
        return until(lambda: next(filter(Host.leads, self), None),
                     lambda: "\n".join(host.daemon.said() for host in self))

    def follower(self) -> Host:
        leader = self.leader()
        return next(host for host in self if host is not leader and host.daemon.poll() is None)

    def run(self, line: str) -> None:
        """Repeats it on the leader until it is done: on a busy machine the lead may change."""
        until(lambda: self.leader().run(line, None).returncode == 0, lambda: self.leader().run(line, None))


def open_accounts(place: Host | Group) -> None:
    place.run("ledger open till EUR --scale 2")
    place.run("account open till bank --ledger EUR")
    for account in "alice", "bob":
        place.run(f"account open till {account} --ledger EUR --min-available 0")


def payment(id: object, level: str = "--durable --timeout 30s", to: str = "alice") -> str:
    return f"pay till --id {id} --debit bank --credit {to} --amount 1 --ledger EUR {level}"


LARGE_PAYMENT = "pay till --id large --debit bank --credit alice --amount 76543219.87 --ledger EUR --durable"


def find_amount(host: Host, shown_by: str) -> int:
    """Returns the offset in the book's file of the amount 76543219.87 that this command prints."""
    until(lambda: "76543219.87" in host.run(shown_by, None).stdout)
    # The search changes bytes, so it works on a copy that no daemon compares.
    copy = host.scene.make_folder("/dev/shm") / "casbook.till"
    image = (host.shm / copy.name).read_bytes()
    copy.write_bytes(image)
    at = -1
    while (at := image.find((7654321987).to_bytes(8, "little"), at + 1)) >= 0:
        flip_bit_at(copy, at)
        if "76543219.87" not in host.run(f"{shown_by} --dir {copy.parent}").stdout:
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
    from casbook import Book, Level, Payment

    at = find_amount(group.leader(), "balance till alice")
    leader = group.leader()
    with Book.attach("till", leader.shm) as book:
        wrong = Payment("wrong").debit("bank", 100).credit("alice", 100)
        book.balance("alice")
        leader.daemon.send_signal(signal.SIGSTOP)  # or a digest might find the bit first
        os.waitpid(leader.daemon.pid, os.WUNTRACED)
        flip_bit_at(leader.shm / "casbook.till", at)
        book.pay(wrong, level=Level.MEMORY)
        leader.daemon.send_signal(signal.SIGCONT)
    for host in group:
        until(lambda: "A diverged book" in host.daemon.said(), host.daemon.said)
    return leader


class Scene(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.folder = self.make_folder("/dev/shm")

    def make_folder(self, where: str) -> Path:
        folder = tempfile.mkdtemp(prefix="casbook-test-", dir=where)
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        return Path(folder)

    def served_host(self) -> Host:
        open_accounts(host := Host(self).start())
        return host

    def served_group(self, backup: Path | None = None) -> Group:
        group = Group(Host(self, node) for node in (1, 2, 3))
        group[0].run(f"cluster keygen {self.folder}/key")
        for host in group:
            host.configure_group(group)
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
