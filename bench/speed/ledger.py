"""Runs bench_load against the servers of a ledger, and counts their work in the same way for every system."""
import json
import os
import subprocess
import time
from pathlib import Path
from typing import Mapping, NamedTuple, Sequence

from bench.speed.results import Sample
from bench.speed.stages import StageClock
from bench.speed.usage import Usage, count_allocated_bytes, read_private_bytes, read_usage
from harness.polling import Failure, until
from harness.process import Process
from harness.workspace import Workspace

WAIT_SECONDS_MAX = 900
POLL_SECONDS = 0.02
LOOK_SECONDS = 0.1
IDLE_LOOKS = 5  # A server is idle if it stays within the limit over so many looks together.
# An idle cluster still sends heartbeats and compares its memory.
IDLE_USAGE_MAX = Usage(cpu_seconds=0.12 * IDLE_LOOKS * LOOK_SECONDS, written_bytes=1 << 20)
CALLER = "caller"

Load = Mapping[str, object]  # arguments of bench_load


class Moment(NamedTuple):
    seconds: float  # on the monotonic clock
    usages: list[Usage]  # one for each server

    def usages_since(self, earlier: "Moment") -> list[Usage]:
        return [Usage(now.cpu_seconds - then.cpu_seconds, now.written_bytes - then.written_bytes)
                for now, then in zip(self.usages, earlier.usages, strict=True)]


def is_idle(usages: list[Usage]) -> bool:
    return all(used <= limit for usage in usages for used, limit in zip(usage, IDLE_USAGE_MAX))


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
        self.caller_command: list[object] = [driver]
        # The patterns of each kind of file. Those that are `lasting` grow for ever, and the others are replaced.
        self.stored_files = {"lasting": ["**/*"]}
        self._driver = driver
        self._stage_clock: StageClock | None = None

    def prepare_all(self, loads: Sequence[Load], wrapper: Sequence[object] = ()) -> list[Process]:
        """Returns callers that have connected and warmed up together, and wait for start()."""
        for load in loads:
            arguments = {"flow": "plain", "series": len(self.callers) + 1, **self.caller_arguments, **load}
            caller = Process(self.workspace, *wrapper, *self.caller_command,
                             *(f"{key}={value}" for key, value in arguments.items()),
                             stdin=subprocess.PIPE, env=self.caller_environment)
            assert caller.stdin
            self.workspace.addCleanup(caller.stdin.close)
            self.callers.append(caller)
        callers = self.callers[-len(loads):]
        for caller in callers:
            until(lambda: caller.count("ready\n") or not self._is_running(caller), caller.said, WAIT_SECONDS_MAX)
        return callers

    def prepare(self, load: Load) -> Process:
        return self.prepare_all([load])[0]

    def start(self, *callers: Process) -> None:
        for caller in callers:
            assert caller.stdin and not caller.stdin.closed
            os.write(caller.stdin.fileno(), b"\n")

    def finish(self, caller: Process) -> Sample:
        """Waits for the caller's figures, and then lets it end."""
        assert caller.stdin and not caller.stdin.closed
        figures = r'(\{"requests".*)\n'
        while not caller.count(figures) and self._is_running(caller):
            self.pause(POLL_SECONDS)
        if self._stage_clock:
            self._stage_clock.sample()
        caller.stdin.close()
        return dict(json.loads(caller.expect(figures)))

    def run(self, load: Load) -> Sample:
        caller = self.prepare(load)
        self.start(caller)
        return self.finish(caller)

    def read_merchant_cents(self) -> float:
        """Returns the first merchant's balance. Later callers use bench_load, also in place of Java."""
        self.caller_command = [self._driver]
        return self.run({"count": 0})["balance_cents"]

    def name_role(self, server: str) -> str:
        return server.split()[0]

    def has_changed_leader(self) -> bool:
        return False

    def start_stage_clock(self) -> StageClock:
        """From now on, every wait of this ledger samples the threads of its servers and callers."""
        roles = {caller.pid: CALLER for caller in self.callers if caller.poll() is None}
        roles |= {server.pid: self.name_role(name) for name, server in self.servers.items()}
        self._stage_clock = StageClock(roles)
        return self._stage_clock

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)
        if self._stage_clock:
            self._stage_clock.sample_if_due()

    def _is_running(self, caller: Process) -> bool:
        self.check_servers()
        for each in self.callers:
            if each.poll():
                raise Failure(f"a caller ended with status {each.returncode}: {each.said()}")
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
        looks = [self.read_moment()]
        idle_since = 0  # an index of `looks`
        while looks[-1].seconds - looks[idle_since].seconds < quiet_seconds:
            if looks[idle_since].seconds - looks[0].seconds > WAIT_SECONDS_MAX:
                raise Failure("the servers do not become idle")
            self.pause(LOOK_SECONDS)
            looks.append(self.read_moment())
            first = max(idle_since, len(looks) - 1 - IDLE_LOOKS)
            while not is_idle(looks[-1].usages_since(looks[first])):
                first += 1
                idle_since = first
        return looks[idle_since]

    def count_memory_bytes(self) -> int:
        self.check_servers()
        shared_bytes = sum(map(count_allocated_bytes, self.memory_folders))
        return shared_bytes + sum(read_private_bytes(server.pid) for server in self.servers.values())

    def count_stored_bytes(self) -> dict[str, int]:
        """Returns the bytes of each kind of file, on all hosts together."""
        return {kind: sum(count_allocated_bytes(folder, pattern) for folder in self.disk_folders for pattern in patterns)
                for kind, patterns in self.stored_files.items()}
