#!/usr/bin/env python3
"""Measures the feed, exports, searches, files and Python at two sizes, each beside its floor.

Output and Python are measured in CPU time, and files and PostgreSQL in elapsed time. bench/results.md has the method.
"""
import argparse
import collections
import statistics
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.jobs.jobs import GROUPS, Figure
from bench.speed.init_book import BOOK
from harness.host import Host
from harness.workspace import Workspace


def resolve(text: str) -> Path:
    return Path(text).resolve()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("scripts/bench --jobs", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("--jobs", nargs="*", choices=GROUPS, help="measures only these groups of jobs")
    add("--sizes", type=int, nargs="+", default=[50_000, 500_000], metavar="COUNT",
        help="the numbers of payments or accounts (default: %(default)s)")
    add("--turns", type=int, default=3, help="the measurements of each job (default: %(default)s)")
    add("--casbook", type=resolve, metavar="PROGRAM", help="measures this command instead of the one built here")
    add("--built", type=resolve, metavar="DIR", help="builds nothing, and uses the programs of this build")
    options = parser.parse_args()
    if min(options.sizes) < 100 or options.turns < 1:
        parser.error("expected sizes of at least 100, and at least one turn")
    return options


def build_programs() -> Path:
    """Returns the build folder."""
    for command in ("scripts/setup build bench", "cmake --preset bench --log-level=WARNING",
                    "cmake --build build/release --target bench_jobs"):
        if subprocess.run(command.split(), cwd=ROOT, stdout=sys.stderr).returncode != 0:
            sys.exit(f"scripts/bench: {command} failed")
    return ROOT / "build/release"


def format_row(turns: list[Figure], count: int) -> str:
    cost = statistics.median(turn.seconds for turn in turns) / count * 1e6
    floor = statistics.median(turn.floor_seconds for turn in turns) / count * 1e6
    ratio = statistics.median(turn.seconds / turn.floor_seconds for turn in turns)
    return f"| {turns[0].job} | {count:,} | {cost:.2f} | {turns[0].floor} | {floor:.2f} | {ratio:.1f} |"


def main() -> None:
    options = parse_options()
    build = options.built or build_programs()
    print("| Job | Items | µs for each | Floor | µs for each | Ratio |\n|---|---|---|---|---|---|")
    for group in options.jobs or GROUPS:
        for count in options.sizes:
            by_job = collections.defaultdict(list)
            for _ in range(options.turns):
                with Workspace(build) as workspace:
                    for figure in GROUPS[group](Host(workspace, options.casbook or build / "casbook", BOOK), build, count):
                        by_job[figure.job].append(figure)
            for turns in by_job.values():
                print(format_row(turns, count), flush=True)


if __name__ == "__main__":
    main()
