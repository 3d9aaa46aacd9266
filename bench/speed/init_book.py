"""Serves a book as `casbook init` configures it, on one host or on three, on the loopback interface."""
import os
import re
import shlex
import time
from pathlib import Path

from harness.addresses import DAEMON_PORT, METRICS_PORT
from harness.group import Group
from harness.host import Host
from harness.polling import Failure, until
from harness.workspace import Workspace

BOOK = "speed"
SETTLE_SECONDS_MAX = 900
LOOK_SECONDS = 1
IDLE_CORE_SHARE = 0.12  # an idle cluster still sends heartbeats and compares its memory
BACKGROUND_FAILURE = r"event=(?:checkpoint_failed|archive_failed|index_failed|ids_not_spilled|ids_not_merged)"


def read_cpu_seconds(pid: int) -> float:
    ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def adapt_config(host: Host, files: Path) -> None:
    """Gives the host the configuration that init wrote to `files`, with its own paths and addresses."""
    edits = {r"^(\[arena\]\ndirectory = ).*": rf'\1"{host.shm}"',
             r"^(\[journal\]\ndirectory = ).*": rf'\1"{host.journal}"',
             r"^address = .*": f'address = "{host.address}:{METRICS_PORT}"',
             r"^listen = .*": f'listen = ["{host.gateway_endpoint}"]'}
    if host.node:
        # The hosts share the cores and the disk. With the default timeout, a stall would start an election.
        edits |= {r"^\[cluster\]": '[cluster]\nelection_timeout = "1s"',
                  r"^(owner|group) = .*": "",
                  "/etc/casbook": str(files)}
    text = (files / f"{BOOK}.toml").read_text()
    for pattern, replacement in edits.items():
        text, count = re.subn(pattern, replacement, text, flags=re.MULTILINE)
        if count == 0:
            raise Failure(f"casbook init wrote nothing that matches {pattern}:\n{text}")
    host.config.write_text(text)


class InitBook:
    """Has the accounts 1 to `account_count` in the ledger EUR. Its daemons end with the workspace."""

    def __init__(self, workspace: Workspace, program: Path, host_count: int, account_count: int) -> None:
        assert host_count in (1, 3) and account_count > 0
        is_cluster = host_count > 1
        self.hosts = Group(Host(workspace, program, BOOK, node) for node in ((1, 2, 3) if is_cluster else (0,)))
        nodes = "--nodes " + ",".join(f"{host.address}:{DAEMON_PORT}" for host in self.hosts) if is_cluster else ""
        self.hosts[0].run(f"init {BOOK} --dir {shlex.quote(str(workspace.folder))} {nodes}")
        files = workspace.folder / f"{BOOK}-hosts" if is_cluster else workspace.folder
        self.password_file = files / f"{BOOK}.password"
        for host in self.hosts:
            adapt_config(host, files / str(host.node) if is_cluster else files)
            host.start()
        self._run_on_leader(f"ledger open {BOOK} EUR --scale 2")
        self._run_on_leader(f"account open {BOOK} --ledger EUR " + " ".join(map(str, range(1, account_count + 1))))

    def _run_on_leader(self, line: str) -> None:
        """Repeats the command until it succeeds, because a growing table can interrupt it."""
        until(lambda: self.find_leader().run(line, None).returncode == 0,
              lambda: self.find_leader().run(line, None).stderr)

    def find_leader(self) -> Host:
        return self.hosts.leader() if len(self.hosts) > 1 else self.hosts[0]

    def await_idle(self, quiet_seconds: float) -> float:
        """Waits until all daemons have been idle for that long. Returns the monotonic time of their last work."""
        start = busy = time.monotonic()
        while time.monotonic() - busy < quiet_seconds:
            if busy - start > SETTLE_SECONDS_MAX:
                raise Failure("the daemons do not become idle")
            before = {host.daemon.pid: read_cpu_seconds(host.daemon.pid) for host in self.hosts}
            time.sleep(LOOK_SECONDS)
            if any(read_cpu_seconds(pid) - used > IDLE_CORE_SHARE * LOOK_SECONDS for pid, used in before.items()):
                busy = time.monotonic()
        return busy

    def settle(self, quiet_seconds: float) -> float:
        """Returns the seconds that all hosts need for a checkpoint, the archive, the index and the merges."""
        start = time.monotonic()
        for command in [host.spawn(f"checkpoint {BOOK} --timeout {SETTLE_SECONDS_MAX}s") for host in self.hosts]:
            if command.wait() != 0:
                raise Failure(f"a checkpoint failed: {command.said()}")
        end = self.await_idle(quiet_seconds)
        for host in self.hosts:
            if host.daemon.poll() is not None or host.daemon.count(BACKGROUND_FAILURE):
                raise Failure(f"a daemon did not finish its work:\n{host.daemon.said()}")
        return end - start
