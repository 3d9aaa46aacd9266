#!/usr/bin/env python3
"""Compares the CPU time of the command's reports by URL with that by name, in all processes together.

  bench/reports/measure.py build/release/casbook [--payments 100000 1000000] [--rounds 3]
"""
import argparse
import os
import statistics
import sys
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.files.measure import serve_book, settle, time_apply
from bench.speed.init_book import BOOK
from bench.speed.rows import Row
from bench.speed.usage import read_usage
from harness.host import Host
from harness.workspace import Workspace

REPORTS = {"search that finds few": "payment search {} --reference 99999",
           "export of all": "payment search {} --csv",
           "trial balance": "account list {} --from 2000-01-01 --to 2100-01-01",
           "statement of all": "statement {} b0"}


def read_cpu_seconds(host: Host) -> float:
    commands = os.times()
    servers = sum(read_usage(server.pid).cpu_seconds for server in (host.daemon, host.gateway))
    return commands.children_user + commands.children_system + servers


def measure_report(host: Host, line: str) -> float:
    before = read_cpu_seconds(host)
    host.run(line, timeout=None)
    return max(read_cpu_seconds(host) - before, 0.01)  # The kernel counts in these steps.


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("casbook", type=lambda text: Path(text).resolve())
    parser.add_argument("--payments", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    print("| report | payments | median CPU seconds by name | by URL | ratio |\n|---|---|---|---|---|")
    for count in options.payments:
        with Workspace(options.casbook.parent) as workspace:
            host = Host(workspace, options.casbook, BOOK)
            serve_book(host, Row("reports"))
            time_apply(host, "orders", "batch", count)
            settle(host)
            users = host.folder / "users"
            users.write_text("default nopass read\n")
            url = "redis://" + host.start_gateway("--listen", "127.0.0.1:0", "--users", users).endpoint
            for title, line in REPORTS.items():
                turns = [[measure_report(host, line.format(book)) for book in (BOOK, url)]
                         for _ in range(options.rounds)]
                by_name, by_url = (statistics.median(turn[way] for turn in turns) for way in (0, 1))
                print(f"| {title} | {count:,} | {by_name:.2f} | {by_url:.2f} | {by_url / by_name:.1f} |")


if __name__ == "__main__":
    main()
