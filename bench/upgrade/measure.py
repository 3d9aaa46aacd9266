#!/usr/bin/env python3
"""Measures how long a cluster of three hosts stops for an upgrade, beside a plain restart of the previous release.

  bench/upgrade/measure.py PREVIOUS/casbook build/release/casbook [--payments 10000000] [--dir DIR]

The hosts have the configuration that the previous release's `casbook init` writes. A stop lasts from the first SIGTERM
until a new payment is durable. Afterwards, a sample of the old payments must replay.
"""
import argparse
import random
import re
import signal
import sys
import time
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.init_book import BOOK, OVERDRAFT, adapt_config
from bench.speed.rows import Row
from harness.addresses import DAEMON_PORT
from harness.group import Group
from harness.host import Host
from harness.polling import Failure, until
from harness.workspace import Workspace

ACCOUNTS = 1000
FILE_ROWS = 1_000_000
SAMPLE_COUNT = 200
WAIT_SECONDS_MAX = 3600


class Order(NamedTuple):
    id: str
    payer: str
    payee: str
    amount: str

    def make_command(self) -> str:
        return f"pay {BOOK} --id {self.id} --debit {self.payer} --credit {self.payee} --amount {self.amount}"


def make_order(number: int) -> Order:
    """Each order has its own amount, because apply refuses an order that equals one of an earlier file."""
    return Order(f"order-{number}", f"a{number % ACCOUNTS}", f"b{number // 7 % ACCOUNTS}",
                 f"{1 + number // 100}.{number % 100:02}")


def start_cluster(workspace: Workspace, program: Path) -> Group[Host]:
    hosts = Group(Host(workspace, program, BOOK, node) for node in (1, 2, 3))
    nodes = ",".join(f"{host.address}:{DAEMON_PORT}" for host in hosts)
    hosts[0].run(f"init {BOOK} --dir '{workspace.folder}' --nodes {nodes}")
    for host in hosts:
        adapt_config(host, workspace.folder / f"{BOOK}-hosts" / str(host.node), Row("upgrade"))
        # The election timeout is part of the stop, so it keeps its default.
        host.config.write_text(re.sub(r"(?m)^election_timeout = .*\n", "", host.config.read_text()))
        host.start()
    hosts.run(f"ledger open {BOOK} EUR --scale 2")
    names = " ".join(f"{side}{number}" for side in "ab" for number in range(ACCOUNTS))
    hosts.run(f"account open {BOOK} {names} --ledger EUR {OVERDRAFT}")
    return hosts


def fill(hosts: Group[Host], folder: Path, count: int) -> None:
    file = folder / "orders.csv"
    for first in range(0, count, FILE_ROWS):
        end = min(first + FILE_ROWS, count)
        with file.open("w") as rows:
            rows.write("payment_id,debit_account,credit_account,amount,ledger\n")
            rows.writelines(",".join(make_order(number)) + ",EUR\n" for number in range(first, end))
        # A second attempt pays only the rows that an election has interrupted.
        until(lambda: hosts.leader().run(f"apply {BOOK} '{file}' --wait 60s", None, timeout=None).returncode == 0,
              lambda: hosts.leader().run(f"apply {BOOK} '{file}' --check", None, timeout=None), WAIT_SECONDS_MAX)
        print(f"paid {end:,} of {count:,}", file=sys.stderr)


def try_to_pay(host: Host, order: Order) -> bool:
    if host.daemon.poll() is not None:
        raise Failure(f"a daemon has ended:\n{host.daemon.said()}")
    return host.run(f"{order.make_command()} --durable --timeout 200ms", None).returncode == 0


def measure_stop(hosts: Group[Host], program: Path, order: Order) -> tuple[float, float]:
    """Restarts all daemons with `program`. Returns the seconds until they have ended, and until `order` is durable."""
    begin = time.monotonic()
    for host in hosts:
        host.daemon.send_signal(signal.SIGTERM)
    for host in hosts:
        host.daemon.wait(WAIT_SECONDS_MAX)
    ended = time.monotonic()
    for host in hosts:
        host.use_program(program)
        host.start()
    until(lambda: any(try_to_pay(host, order) for host in hosts),
          lambda: "\n".join(host.daemon.said() for host in hosts), WAIT_SECONDS_MAX)
    return ended - begin, time.monotonic() - begin


def await_all_hosts(hosts: Group[Host], order: Order) -> None:
    """Waits until each host has the order, so that no stop begins while a follower still rebuilds its book."""
    for host in hosts:
        until(lambda: host.run(f"payment show {BOOK} {order.id}", None).returncode == 0, host.daemon.said, WAIT_SECONDS_MAX)


def check_replays(hosts: Group[Host], count: int) -> int:
    """Retries the first payment, the last one and a random sample. Returns their number."""
    numbers = {0, count - 1, *random.Random(1).sample(range(count), min(SAMPLE_COUNT, count))}
    leader = hosts.leader()
    for number in sorted(numbers):
        receipt = leader.ask(make_order(number).make_command())[0]
        if not receipt["replayed"]:
            raise Failure(f"a retry was paid again: {receipt}")
    return len(numbers)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("previous", type=lambda text: Path(text).resolve())
    parser.add_argument("casbook", type=lambda text: Path(text).resolve())
    parser.add_argument("--payments", type=int, default=10_000_000)
    parser.add_argument("--dir", help="a directory on the disk to measure, by default the new command's")
    options = parser.parse_args()
    count = options.payments
    if count < 1:
        parser.error("expected at least one payment")
    with Workspace(options.dir or options.casbook.parent) as workspace:
        hosts = start_cluster(workspace, options.previous)
        fill(hosts, workspace.folder, count)
        stops = {}
        for number, (name, program) in enumerate((("restart", options.previous), ("upgrade", options.casbook)), count):
            await_all_hosts(hosts, make_order(number - 1))
            stops[name] = measure_stop(hosts, program, make_order(number))
        print(f"| after {count:,} payments | seconds until the daemons have ended | until a durable payment "
              "| ratio to the restart |\n|---|---|---|---|")
        for name, (ended, paid) in stops.items():
            print(f"| {name} | {ended:.2f} | {paid:.2f} | {paid / stops['restart'][1]:.2f} |", flush=True)
        print(f"\nAll {check_replays(hosts, count)} retried payments were replayed.")


if __name__ == "__main__":
    main()
