"""Measures the rows that compare a book from `casbook init` with TigerBeetle."""
import dataclasses
import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Iterable

from bench.speed import tigerbeetle
from bench.speed.init_book import BOOK, InitBook
from bench.speed.results import FAILED, PartResult, Sample
from harness.polling import Failure
from harness.process import run
from harness.workspace import Workspace

HOST_COUNTS = {"one host": 1, "three hosts": 3}
ROWS = ["one host, TigerBeetle", "one host, gateway", "one host, library",
        "three hosts, TigerBeetle", "three hosts, gateway"]


@dataclasses.dataclass(frozen=True)
class Load:
    accounts: int = 10_000
    batch: int = 8189  # the most that TigerBeetle takes in one request
    seconds: float = 60
    latency_seconds: float = 3
    quiet_seconds: float = 4  # longer than the rests between two background jobs


TINY_LOAD = Load(accounts=20, batch=300, seconds=0.05, latency_seconds=0.02, quiet_seconds=0)


def measure_casbook(build: Path, disk: Path, host_count: int, way: str, load: Load) -> Sample:
    assert way in ("gateway", "library")
    with Workspace(disk) as workspace:
        book = InitBook(workspace, build / "casbook", host_count, load.accounts)
        book.await_idle(load.quiet_seconds)  # the table of accounts may be growing
        leader = book.find_leader()
        target = (BOOK, leader.shm) if way == "library" else (*leader.start_gateway().address, book.password_file)

        def pay(batch: int, seconds: float) -> Sample:
            done = run(build / "bench/bench_caller", load.accounts, batch, round(seconds * 1000), way, *target)
            return dict(json.loads(done.stdout))

        batches = pay(load.batch, load.seconds)
        settle_seconds = book.settle(load.quiet_seconds)
        singles = pay(1, load.latency_seconds)
    return {"rate": batches["payments"] / batches["seconds"],
            "settle_seconds": settle_seconds,
            "settled_rate": batches["payments"] / (batches["seconds"] + settle_seconds),
            "p50_us": singles["p50_us"],
            "p99_us": singles["p99_us"]}


def measure_row(build: Path, disk: Path, row: str, load: Load, result: PartResult) -> None:
    hosts, way = row.split(", ")
    if way != "TigerBeetle":
        result.add(row, measure_casbook(build, disk, HOST_COUNTS[hosts], way, load))
    elif shutil.which(tigerbeetle.PROGRAM) is None:
        result.missing[row] = "unavailable"
        result.note("The program `tigerbeetle` was not on the PATH.")
    else:
        command = tigerbeetle.make_benchmark_command(load.accounts, load.batch)
        result.add(row, {"rate": tigerbeetle.measure_rate(disk, HOST_COUNTS[hosts], command, load.seconds)})
        result.note(f"`tigerbeetle version` printed `{tigerbeetle.read_version()}`. Its replicas had the default "
                    f"options, and its client was `{' '.join(command)}`.")


def measure_rows(build: Path, disk: Path, rows: Iterable[str], load: Load, result: PartResult) -> None:
    """Measures each row with new servers. A row that fails does not stop the others."""
    for row in rows:
        print(f"scripts/bench: measuring {row}", file=sys.stderr)
        try:
            measure_row(build, disk, row, load, result)
        except (Failure, subprocess.TimeoutExpired) as failure:
            print(f"scripts/bench: {row}: {failure}", file=sys.stderr)
            result.missing[row] = FAILED
