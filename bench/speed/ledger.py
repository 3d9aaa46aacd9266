"""Runs bench_load against the servers of a ledger, and counts their work in the same way for every system."""
import contextlib
import json
import os
import subprocess
import time
from pathlib import Path
from typing import Mapping, NamedTuple

from bench.speed.results import Sample
from bench.speed.usage import Usage, count_allocated_bytes, read_private_bytes, read_usage
from harness.polling import Failure, until
from harness.process import Process
from harness.workspace import Workspace

WAIT_SECONDS_MAX = 900
LOOK_SECONDS = 0.5
# An idle cluster still sends heartbeats and compares its memory.
IDLE_USAGE_MAX = Usage(cpu_seconds=0.12 * LOOK_SECONDS, written_bytes=1 << 20)

Load = Mapping[str, object]  # arguments of bench_load


class Moment(NamedTuple):
    seconds: float  # on the monotonic clock
    usages: list[Usage]  # one for each server

    def usages_since(self, earlier: "Moment") -> list[Usage]:
        return [Usage(now.cpu_seconds - then.cpu_seconds, now.written_bytes - then.written_bytes)
                for now, then in zip(self.usages, earlier.usages, strict=True)]


class Ledger:
    """A subclass starts the servers and fills in the attributes. All processes end with the workspace."""

    def __init__(self, workspace: Workspace, driver: Path, account_count: int) -> None:
        assert account_count > 0
        self.workspace = workspace
        self.servers: dict[str, Process] = {}
        self.callers: list[Process] = []
        self.disk_folders: list[Path] = []
        self.memory_folders: list[Path] = []
        self.caller_arguments: dict[str, object] = {"accounts": account_count}
        self.caller_environment = dict(os.environ)
        self._driver = driver

    def prepare(self, load: Load) -> Process:
        """Returns a caller that has connected and warmed up, and waits for start()."""
        arguments = {"flow": "plain", "series": len(self.callers) + 1, **self.caller_arguments, **load}
        caller = Process(self.workspace, self._driver, *(f"{key}={value}" for key, value in arguments.items()),
                         stdin=subprocess.PIPE, env=self.caller_environment)
        self.callers.append(caller)
        until(lambda: caller.count("ready\n") or not self._is_running(caller), caller.said, WAIT_SECONDS_MAX)
        return caller

    def start(self, *callers: Process) -> None:
        for caller in callers:
            assert caller.stdin and not caller.stdin.closed
            caller.stdin.close()

    def finish(self, caller: Process) -> Sample:
        """Waits for the caller's figures."""
        assert caller.stdin and caller.stdin.closed
        while self._is_running(caller):
            with contextlib.suppress(subprocess.TimeoutExpired):
                caller.wait(5)
        return dict(json.loads(caller.expect(r'\{"requests".*')))

    def run(self, load: Load) -> Sample:
        caller = self.prepare(load)
        self.start(caller)
        return self.finish(caller)

    def _is_running(self, caller: Process) -> bool:
        self.check_servers()
        if caller.poll():
            raise Failure(f"a caller ended with status {caller.returncode}: {caller.said()}")
        return caller.returncode is None

    def check_servers(self) -> None:
        for name, server in self.servers.items():
            if server.poll() is not None:
                raise Failure(f"the {name} has ended:\n{server.said()}")

    def read_moment(self) -> Moment:
        self.check_servers()
        return Moment(time.monotonic(), [read_usage(server.pid) for server in self.servers.values()])

    def settle(self, quiet_seconds: float) -> Moment:
        """Waits until all servers have been idle for that long. Returns the end of their last work."""
        start = busy = latest = self.read_moment()
        while latest.seconds - busy.seconds < quiet_seconds:
            if busy.seconds - start.seconds > WAIT_SECONDS_MAX:
                raise Failure("the servers do not become idle")
            time.sleep(LOOK_SECONDS)
            earlier = latest
            latest = self.read_moment()
            usages = latest.usages_since(earlier)
            if any(used > limit for usage in usages for used, limit in zip(usage, IDLE_USAGE_MAX)):
                busy = latest
        return busy

    def count_memory_bytes(self) -> int:
        self.check_servers()
        shared_bytes = sum(map(count_allocated_bytes, self.memory_folders))
        return shared_bytes + sum(read_private_bytes(server.pid) for server in self.servers.values())

    def count_stored_bytes(self) -> int:
        return sum(map(count_allocated_bytes, self.disk_folders))
