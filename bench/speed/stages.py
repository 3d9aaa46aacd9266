"""Samples the CPU time of threads, to find the serial stages that would cap a host with many cores.

A stage consists of the threads that have the same name in processes of the same role. Its serial time adds up the
busiest of those threads between each two samples. A pool thus counts with one thread, and a succession of short-lived
threads counts as one. The time of a thread since its last sample is lost when it ends.
"""
import collections
import contextlib
import time
from pathlib import Path
from typing import NamedTuple

from bench.speed.usage import parse_stat

LOAD_SAMPLE_SECONDS = 0.25  # Sampling competes with the load.
SETTLE_SAMPLE_SECONDS = 0.05  # The threads of a checkpoint are short-lived.


class Stage(NamedTuple):
    role: str
    thread: str


class StageClock:
    def __init__(self, roles: dict[int, str]) -> None:
        """`roles` has the role of each process, by its ID."""
        self.total_seconds: dict[Stage, float] = collections.defaultdict(float)
        self.serial_seconds: dict[Stage, float] = collections.defaultdict(float)
        self.sample_seconds = LOAD_SAMPLE_SECONDS
        self._roles = roles
        self._seconds_by_thread: dict[Path, float] = {}
        self._read_threads()

    def sample(self) -> None:
        self.add_interval(self._read_threads())

    def sample_if_due(self) -> None:
        if time.monotonic() >= self._sampled_at + self.sample_seconds:
            self.sample()

    def add_interval(self, threads: list[tuple[Stage, float]]) -> None:
        """Takes the seconds that each thread has used since the last interval."""
        busiest: dict[Stage, float] = collections.defaultdict(float)
        for stage, seconds in threads:
            self.total_seconds[stage] += seconds
            busiest[stage] = max(busiest[stage], seconds)
        for stage, seconds in busiest.items():
            self.serial_seconds[stage] += seconds

    def _read_threads(self) -> list[tuple[Stage, float]]:
        self._sampled_at = time.monotonic()
        threads = []
        for pid, role in self._roles.items():
            with contextlib.suppress(OSError):  # The process or the thread may have ended.
                for task in Path(f"/proc/{pid}/task").iterdir():
                    with contextlib.suppress(OSError):
                        name, seconds = parse_stat((task / "stat").read_text(errors="replace"))
                        used = max(0, seconds - self._seconds_by_thread.get(task, 0))
                        threads.append((Stage(role, name.rstrip("#-0123456789~")), used))
                        self._seconds_by_thread[task] = seconds
        return threads
