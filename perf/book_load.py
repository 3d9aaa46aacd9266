#!/usr/bin/env python3
"""Runs one row of scripts/bench for perf/flamegraph, with the same arguments and output as perf_driver."""
import argparse
import dataclasses
import os
import signal
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.init_book import InitBook
from bench.speed.rows import ROWS, TINY, Measure, Scale
from bench.speed.turn import measure_turn
from harness.polling import Failure
from harness.workspace import Workspace

SCENARIOS = [name for name, row in ROWS.items() if row.measure is not Measure.INSTRUCTIONS]


def print_processes(book: InitBook) -> None:
    leader = book.find_leader().daemon if len(book.hosts) > 1 else None
    for name, server in book.servers.items():
        print(f"process {server.pid} {name}{', the leader' if server is leader else ''}", flush=True)
    for caller in book.callers:
        if caller.poll() is None:
            print(f"process {caller.pid} callers", flush=True)


def profile_row(options: argparse.Namespace) -> None:
    def tell_profiler(command: str) -> None:
        with options.answers.open() as answers:
            options.commands.write_text(command + "\n")
            answers.readline()

    def start_profiler() -> None:
        print_processes(book)
        tell_profiler("enable")

    row = ROWS[options.row]
    scale = dataclasses.replace(TINY if options.tiny else Scale(), seconds=options.seconds)
    build = options.build.resolve()
    with Workspace(os.environ.get("CASBOOK_BENCH_DIR") or build / "bench") as workspace:
        book = InitBook(workspace, build / "casbook", build / "bench/bench_load", row, scale)
        sample = measure_turn(book, row, scale, start_profiler)
        tell_profiler("disable")
    if "settled_rate" in sample:
        print(f"{1e9 / sample['settled_rate']:.1f} ns per operation, {sample['requests']} operations")


def main() -> None:
    if sys.argv[1:] == ["--list"]:
        print("\n".join(SCENARIOS))
        return
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("row", choices=SCENARIOS)
    parser.add_argument("--seconds", type=float, required=True)
    parser.add_argument("--tiny", type=int)
    for option in ("--build", "--commands", "--answers"):
        parser.add_argument(option, type=Path, required=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # An orderly exit removes the servers' files.
    try:
        profile_row(parser.parse_args())
    except Failure as failure:
        sys.exit(str(failure))


if __name__ == "__main__":
    main()
