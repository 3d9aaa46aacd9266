"""Runs the programs of each part of the report, and collects their samples."""
import dataclasses
import json
import sys
from pathlib import Path
from typing import Callable

from bench.speed import comparison
from bench.speed.results import PartResult
from harness.polling import Failure
from harness.process import run

UNAVAILABLE = 77
TIMEOUT_SECONDS = 1800
UNITS = {"": 1, "k/s": 1e3, "us": 1, "ms": 1e3}  # times are kept in microseconds


class Unavailable(Exception):
    """This machine lacks a program or a privilege."""


@dataclasses.dataclass(frozen=True)
class Setting:
    build: Path
    disk: Path  # the folder for journals and data files
    is_tiny: bool
    rows: list[str]  # of the comparison with TigerBeetle

    def run(self, *words: object) -> str:
        """Runs a benchmark, and returns its output."""
        done = run(*words, *(["--tiny"] if self.is_tiny else []), code=None, timeout=TIMEOUT_SECONDS)
        if done.returncode == UNAVAILABLE:
            raise Unavailable((done.stderr or done.stdout).strip())
        if done.returncode != 0:
            raise Failure(f"{words[0]} ended with status {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout


def take_samples(setting: Setting, result: PartResult, name: str) -> None:
    for line in setting.run(setting.build / "bench/bench_speed", name).splitlines():
        sample = json.loads(line)
        subject = sample.pop("subject")
        if "missing" in sample:
            result.missing[subject] = sample["missing"]
        else:
            result.add(subject, sample)


def find_row(markdown: str, start: str, offset: int = 0) -> list[str]:
    """Returns the cells of the first row that begins with `start`, or of the row `offset` below it."""
    lines = markdown.splitlines()
    for index, line in enumerate(lines):
        if line.startswith(f"| {start}"):
            return [cell.strip() for cell in lines[index + offset].strip("|").split("|")]
    raise Failure(f"no row begins with '{start}':\n{markdown}")


def parse_cell(cell: str) -> float:
    number, _, unit = cell.partition(" ")
    if unit not in UNITS or not number[:1].isdigit():
        raise Failure(f"a row has no figure: {cell}")
    return float(number.replace(",", "")) * UNITS[unit]


def measure_redis(setting: Setting, result: PartResult) -> None:
    script = Path(__file__).resolve().parents[1] / "gateway/measure.py"
    table = setting.run(sys.executable, script, setting.build / "casbook", "--only", "script", "--dir", setting.disk,
                        "--rounds", 1 if setting.is_tiny else 5)
    for subject, clients in (("1 client", 1), ("50 clients", 50)):
        row = find_row(table, f"durable | {clients} |")
        result.add(subject, {"rate": parse_cell(row[2]), "redis_rate": parse_cell(row[3])})


def measure_bursts(setting: Setting, result: PartResult) -> None:
    table = setting.run(setting.build / "bench/bench_durable", "--without-peers")
    row = find_row(table, "4 callers with 1,024 payments in flight each, beside the same in memory")
    result.add("durable", {"rate": parse_cell(row[2])})
    result.add("memory", {"rate": parse_cell(row[1])})


def measure_cluster(setting: Setting, result: PartResult) -> None:
    rows = [word for row in ("quorum", "durable", "together", "failover") for word in ("--only", row)]
    table = setting.run(setting.build / "bench/bench_replicated", *rows)
    for level in ("quorum", "durable"):
        one_caller = f"one caller, one payment, {level}"
        in_flight = f"4 callers with 1,024 payments in flight each, {level}"
        result.add(level, {"p50_us": parse_cell(find_row(table, one_caller)[2]),
                           "p99_us": parse_cell(find_row(table, one_caller, 1)[2]),
                           "rate": parse_cell(find_row(table, in_flight)[2])})
    result.add("failover", {"p50_us": parse_cell(find_row(table, "leader killed")[2]),
                            "worst_us": parse_cell(find_row(table, "leader killed", 1)[2])})


def measure_tigerbeetle(setting: Setting, result: PartResult) -> None:
    load = comparison.TINY_LOAD if setting.is_tiny else comparison.Load()
    comparison.measure_rows(setting.build, setting.disk, setting.rows, load, result)


Measure = Callable[[Setting, PartResult], None]


def sample_part(name: str) -> Measure:
    return lambda setting, result: take_samples(setting, result, name)


def with_root(measure: Measure) -> Measure:
    """Wraps a part whose program reports missing namespaces only in the words of a table."""
    def measure_if_possible(setting: Setting, result: PartResult) -> None:
        if run("unshare", "--net", "--mount", "true", code=None).returncode != 0:
            raise Unavailable("three hosts need root")
        measure(setting, result)

    return measure_if_possible


PARTS: dict[str, Measure] = {
    "sustained": sample_part("sustained"),
    "shapes": sample_part("shapes"),
    "cluster-shapes": sample_part("cluster-shapes"),
    "hosts": sample_part("hosts"),
    "one-caller": sample_part("one-caller"),
    "redis": measure_redis,
    "mutex": sample_part("mutex"),
    "tigerbeetle": measure_tigerbeetle,
    "catch-up": sample_part("catch-up"),
    "history": sample_part("history"),
    "old-refunds": sample_part("old-refunds"),
    "old-ids": sample_part("old-ids"),
    "bursts": measure_bursts,
    "cluster": with_root(measure_cluster),
}
