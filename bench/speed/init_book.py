"""Serves a book as `casbook init` configures it, on one host or on three, on the loopback interface."""
import re
import shlex
from pathlib import Path

from bench.speed.builds import choose_library, find_jar
from bench.speed.ledger import POLL_SECONDS, WAIT_SECONDS_MAX, Ledger, Moment
from bench.speed.rows import Row, Scale, Way
from harness.addresses import DAEMON_PORT, METRICS_PORT
from harness.group import Group
from harness.host import Host
from harness.polling import Failure, until
from harness.workspace import Workspace

BOOK = "speed"
ELECTION_TIMEOUT_MS = 1000
OPENED_TOGETHER = 10_000  # They have to fit on a command line.
EMPTY_ACCOUNT = 2  # as in load/request.h
OVERDRAFT = "--min-available=-1000000000000"  # A baseline of release 0.5 does not know "none".
BACKGROUND_FAILURE = r"event=(?:checkpoint_failed|archive_failed|index_failed|ids_not_spilled|ids_not_merged)"
JAVA_CALLER = Path(__file__).parent / "load/CardCaller.java"
STORED_FILES = {"lasting": ["archive/**/*", "ids/*"], "archive": ["archive/records-*"], "index": ["archive/index/*"],
                "ids": ["ids/*"], "journal": ["segment*"], "checkpoint": ["checkpoint-*"]}


def adapt_config(host: Host, files: Path, row: Row) -> None:
    """Gives the host the configuration that init wrote to `files`, with its own paths and addresses."""
    edits = {r"^(\[arena\]\ndirectory = ).*": rf'\1"{host.shm}"',
             r"^(\[journal\]\ndirectory = ).*": rf'\1"{host.journal}"',
             r"^address = .*": f'address = "{host.address}:{METRICS_PORT}"',
             r"^listen = .*": f'listen = ["{host.gateway_endpoint}"]'}
    if host.node:
        # The hosts share the cores and the disk. With the default timeout, a stall would start an election.
        edits |= {r"^\[cluster\]": f'[cluster]\nelection_timeout = "{ELECTION_TIMEOUT_MS}ms"',
                  r"^(owner|group) = .*": "",
                  "/etc/casbook": str(files)}
    text = (files / f"{BOOK}.toml").read_text()
    for pattern, replacement in edits.items():
        text, count = re.subn(pattern, replacement, text, flags=re.MULTILINE)
        if count == 0:
            raise Failure(f"casbook init wrote nothing that matches {pattern}:\n{text}")
    for key, value in row.arena.items():
        text = re.sub(rf"(?m)^{key} = .*\n", "", text).replace("[arena]\n", f"[arena]\n{key} = {value}\n")
    host.config.write_text(text)


class InitBook(Ledger):
    def __init__(self, workspace: Workspace, program: Path, driver: Path, row: Row, scale: Scale) -> None:
        assert row.host_count == 3 or (row.host_count == 1 and not row.is_on_follower)
        super().__init__(workspace, driver, scale.accounts)
        self.stored_files = STORED_FILES
        self._account_prefix = "account-" if row.way.uses_client else ""
        is_cluster = row.host_count > 1
        self.hosts = Group(Host(workspace, program, BOOK, node) for node in ((1, 2, 3) if is_cluster else (0,)))
        nodes = "--nodes " + ",".join(f"{host.address}:{DAEMON_PORT}" for host in self.hosts) if is_cluster else ""
        self.hosts[0].run(f"init {BOOK} --dir {shlex.quote(str(workspace.folder))} {nodes}")
        files = workspace.folder / f"{BOOK}-hosts" if is_cluster else workspace.folder
        for host in self.hosts:
            adapt_config(host, files / str(host.node) if is_cluster else files, row)
            self.servers[f"daemon {host.node}" if is_cluster else "daemon"] = host.start().daemon
            self.disk_folders.append(host.journal)
            self.memory_folders.append(host.shm)
        self._open_accounts(scale.accounts)
        super().settle(scale.quiet_seconds / 4)  # The table of accounts may be growing.
        self._first_leader = self.find_leader()
        # A library that maps the arena must come from the daemon's build. The others only should.
        self.caller_environment = choose_library(program, driver) or self.caller_environment
        self._direct_callers(row.way, self.hosts.follower() if row.is_on_follower else self._first_leader,
                             files / f"{BOOK}.password")

    def _direct_callers(self, way: Way, host: Host, password_file: Path) -> None:
        if way in (Way.URL, Way.GATEWAY):
            self.servers["gateway"] = host.start_gateway()
        if way is Way.GATEWAY:
            self.caller_arguments |= {"target": "gateway", "endpoint": host.gateway.endpoint,
                                      "password_file": password_file}
            return
        book = f"redis://default:{password_file.read_text().strip()}@{host.gateway.endpoint}" if way is Way.URL else BOOK
        self.caller_arguments |= {"target": "client" if way.uses_client else "library", "book": book,
                                  "directory": host.shm}
        if way is Way.JAVA:
            self.caller_command = ["java", "-cp", find_jar(host.program), JAVA_CALLER]

    def _open_accounts(self, count: int) -> None:
        self._run_on_leader(f"ledger open {BOOK} EUR --scale 2")
        self._run_on_leader(f"account open {BOOK} {self._account_prefix}{EMPTY_ACCOUNT} --ledger EUR --min-available 0")
        self.open_unlimited(range(1, count + 1))

    def open_unlimited(self, numbers: range) -> None:
        for first in range(0, len(numbers), OPENED_TOGETHER):
            names = " ".join(f"{self._account_prefix}{each}" for each in numbers[first:first + OPENED_TOGETHER]
                             if each != EMPTY_ACCOUNT)
            self._run_on_leader(f"account open {BOOK} {names} --ledger EUR {OVERDRAFT}")

    def _run_on_leader(self, line: str) -> None:
        """Repeats the command until it succeeds, because a growing table can interrupt it."""
        until(lambda: self.find_leader().run(line, None).returncode == 0,
              lambda: self.find_leader().run(line, None).stderr)

    def find_leader(self) -> Host:
        return self.hosts.leader() if len(self.hosts) > 1 else self.hosts[0]

    def name_role(self, server: str) -> str:
        if len(self.hosts) > 1 and server.startswith("daemon"):
            return "leader" if self.servers[server] is self._first_leader.daemon else "follower"
        return super().name_role(server)

    def has_changed_leader(self) -> bool:
        return self.find_leader() is not self._first_leader

    def settle(self, quiet_seconds: float) -> Moment:
        """First takes a checkpoint on every host, so that the archive and the index get the latest records too."""
        for command in [host.spawn(f"checkpoint {BOOK} --timeout {WAIT_SECONDS_MAX}s") for host in self.hosts]:
            while command.poll() is None:
                self.pause(POLL_SECONDS)
            if command.returncode != 0:
                raise Failure(f"a checkpoint failed: {command.said()}")
        end = super().settle(quiet_seconds)
        for host in self.hosts:
            if host.daemon.count(BACKGROUND_FAILURE):
                raise Failure(f"a daemon did not finish its work:\n{host.daemon.said()}")
        return end
