#!/usr/bin/env python3
"""Prints the instructions of a Client's durable request in the calling process, by layer.

The requests have text IDs and a reference. All but `blocking` are submitted with tags, and a refund's capture is
recent. The column `library` is the sum without the program. Exit status 77: valgrind is not installed.
"""
import argparse
import dataclasses
import os
import shutil
import signal
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.builds import find_obstacle
from bench.speed.callgrind import Costs
from bench.speed.init_book import InitBook
from bench.speed.instructions import ACCOUNTS, LAYERS, SCENARIOS, count_instructions, sum_layer, sum_library
from bench.speed.rows import ROWS, TINY, Scale
from harness.polling import Failure
from harness.workspace import Workspace

SKIPPED = 77
FILE_SHARE_MIN = 0.005


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("perf/instructions --client", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("scenarios", nargs="*", metavar="SCENARIO", help=f"{', '.join(SCENARIOS)} (default: all)")
    add("--build", type=Path, default=ROOT / "build/release", metavar="DIR", help="the build that has bench_load")
    add("--casbook", type=Path, metavar="PROGRAM", help="measures the library and the daemon that belong to it")
    add("--count", type=int, default=Scale.counted_requests, help="the counted requests (default: %(default)s)")
    add("--files", action="store_true", help="also lists the source files of each layer")
    add("--keep", type=Path, metavar="DIR", help="keeps callgrind.SCENARIO there, for callgrind_annotate")
    options = parser.parse_args()
    if options.count < 1 or set(options.scenarios) - set(SCENARIOS):
        parser.error(f"expected a positive count, and scenarios among {', '.join(SCENARIOS)}")
    return options


def print_costs(name: str, costs: Costs, lists_files: bool) -> None:
    cells = "".join(f"  {sum_layer(costs, layer):{len(layer) + 2},.0f}" for layer in LAYERS)
    print(f"{name:9}{sum_library(costs):9,.0f}{cells}", flush=True)
    for source, cost in sorted(costs.items(), key=lambda item: -item[1]):
        if lists_files and cost >= FILE_SHARE_MIN * sum(costs.values()):
            print(f"{cost:18,.0f}  {source.layer or 'no layer':25}{source.file}")


def count_scenarios(options: argparse.Namespace) -> None:
    build = options.build.resolve()
    program = (options.casbook or build / "casbook").resolve()
    driver = build / "bench/bench_load"
    row = ROWS["instructions"]
    if not driver.exists():
        raise Failure(f"build {driver} first")
    if obstacle := find_obstacle(row, program, driver):
        raise Failure(f"cannot measure {program}: {obstacle}")
    if options.keep:
        options.keep.mkdir(parents=True, exist_ok=True)
    with Workspace(os.environ.get("CASBOOK_BENCH_DIR") or build / "bench") as workspace:
        book = InitBook(workspace, program, driver, row, dataclasses.replace(TINY, accounts=ACCOUNTS))
        print(f"{'library':>18}" + "".join(f"    {layer}" for layer in LAYERS))
        for name in options.scenarios or SCENARIOS:
            print_costs(name, count_instructions(book, name, options.count, options.keep), options.files)


def main() -> None:
    options = parse_options()
    if not shutil.which("valgrind"):
        print("skipped: valgrind is not installed")
        sys.exit(SKIPPED)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # An orderly exit removes the servers' files.
    try:
        count_scenarios(options)
    except Failure as failure:
        sys.exit(f"perf/instructions: {failure}")


if __name__ == "__main__":
    main()
