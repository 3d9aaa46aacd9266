#!/usr/bin/env python3
"""Payments within a group and across two, in turns; then moves of slots beside a payer. Prints medians.

  bench/groups/measure.py build/release/casbook [--rounds 5] [--only payments|moves] [--ids N] [--dir DIR] [--tiny]
                          [--former OTHER_BUILD/casbook]
"""
import argparse
import concurrent.futures
import csv
import json
import pathlib
import shutil
import statistics
import sys
import threading
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
from harness.client import Client
from harness.deployment import ShardedDeployment
from harness.host import Gateway
from harness.process import run
from harness.workspace import Workspace

NEAR, FAR = "{b}", "{a}"  # slots 3300 and 15495: of group 1 and of group 2


def measure_rate(gateway: Gateway, turn: str, payee: str, clients: int, pipeline: int, count: int) -> float:
    request = f"CASBOOK.PAY {turn}__rand_int__ EUR DEBIT {NEAR}bank 1 CREDIT {payee}shop 1"
    ip, port = gateway.address
    table = run("redis-benchmark", "-h", ip, "-p", port, "-c", clients, "-P", pipeline, "-n", count, "-r", 2**31 - 1,
                "--csv", *request.split(), timeout=None)
    return float(list(csv.reader(table.stdout.splitlines()))[-1][1])


def found(deployment: ShardedDeployment) -> None:
    deployment.start_etcd()
    for group in (1, 2):
        deployment.start_group(group)
        deployment.groups("add", group, *deployment.gateways(group))
    deployment.on_leader(1, "ledger", "open", "shop", "EUR", "--scale", 2)


def compare_payments(options: argparse.Namespace, host_count: int) -> None:
    loads = [(2, 2, 100)] if options.tiny else [(1, 1, 1000), (50, 1, 10_000), (50, 16, 50_000)]
    sent = options.rounds * sum(count for _, _, count in loads)
    with Workspace(options.dir or "/var/tmp") as workspace:
        deployment = ShardedDeployment(workspace, options.casbook, host_count, payments=3 * sent + 10_000, holds=5000)
        found(deployment)
        deployment.groups("apply")
        deployment.start_group(3, has_etcd=False)  # joins nothing
        for group, accounts in {1: [NEAR + "bank", NEAR + "shop"], 2: [FAR + "shop"], 3: [NEAR + "bank", NEAR + "shop"]}.items():
            deployment.on_leader(group, "ledger", "open", "shop", "EUR", "--scale", 2)
            for account in accounts:
                deployment.on_leader(group, "account", "open", "shop", account, "--ledger", "EUR", "--min-available", "none")
        ways = [(3, NEAR), (1, NEAR), (1, FAR)]
        for number, (clients, pipeline, count) in enumerate(loads):
            rates = [[measure_rate(deployment.leader(group).gateway, f"{chr(97 + 3 * number + way)}{turn}-",
                                   payee, clients, pipeline, count)
                      for way, (group, payee) in enumerate(ways)] for turn in range(options.rounds)]
            alone, within, across = (statistics.median(turn[way] for turn in rates) for way in range(len(ways)))
            print(f"| {host_count} | {clients} x {pipeline} | {alone:,.0f} | {within:,.0f} | {across:,.0f} | {across / within:.2f} |", flush=True)
        paid = float(Client(deployment.gateways(2)).ask("", f"CASBOOK.BALANCE {FAR}shop")["available"])
        assert paid > 0.8 * sent, f"{paid} of {sent} arrived: redis-benchmark has drawn ids again"
        deployment.groups("audit")


def compare_with_former(options: argparse.Namespace, host_count: int) -> None:
    count = 100 if options.tiny else 50_000

    def measure(casbook: pathlib.Path) -> float:
        with Workspace(options.dir or "/var/tmp") as workspace:
            deployment = ShardedDeployment(workspace, casbook, host_count, payments=3 * count + 10_000, holds=5000)
            found(deployment)
            deployment.groups("apply")
            for group, account in (1, NEAR + "bank"), (2, FAR + "shop"):
                deployment.on_leader(group, "ledger", "open", "shop", "EUR", "--scale", 2)
                deployment.on_leader(group, "account", "open", "shop", account, "--ledger", "EUR", "--min-available", "none")
            return measure_rate(deployment.leader(1).gateway, "p", FAR, 50, 16, count)

    turns = [(measure(options.former), measure(options.casbook)) for _ in range(options.rounds)]
    former, present = (statistics.median(rates) for rates in zip(*turns))
    print(f"| {host_count} | {former:,.0f} | {present:,.0f} | {present / former:.2f} |", flush=True)


def find_longest_wait_ms(gateways: list[str], accounts: int, stop: threading.Event) -> float:
    client, longest = Client(gateways), 0.0
    for number in range(50_000):
        began = time.monotonic()
        answer = client.ask("", f"CASBOOK.PAY w{number} EUR DEBIT c{number % accounts} 1 CREDIT c{(number + 1) % accounts} 1")
        assert isinstance(answer, dict), answer
        longest = max(longest, time.monotonic() - began)
        if stop.wait(0.001):
            break
    return longest * 1000


def measure_moves(options: argparse.Namespace, host_count: int, ids: int) -> None:
    accounts = ids // 10
    with Workspace(options.dir or "/var/tmp") as workspace:
        deployment = ShardedDeployment(workspace, options.casbook, host_count, accounts=accounts + 10, payments=ids + 100_000)
        found(deployment)
        with (workspace.folder / "payments.csv").open("w") as file:
            file.write("payment_id,debit,credit,amount,ledger\n")
            file.writelines(f"{n + 1},c{n % accounts},c{(n + 1) % accounts},{n % 97 + 1},EUR\n" for n in range(ids))
        deployment.on_leader(1, "apply", "shop", file.name, "--open-accounts", "--min-available", "none")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            longest = pool.submit(find_longest_wait_ms, deployment.gateways(), accounts, stop := threading.Event())
            try:
                began = time.monotonic()
                deployment.groups("apply", "--timeout", "1h")
                moved = time.monotonic()
                assert json.loads(deployment.groups("audit", "--json"))["accounts"] == accounts
                audited = time.monotonic()
            finally:
                stop.set()
        pauses = deployment.read_pauses_ms()
        print(f"| {host_count} | {accounts:,} | {ids:,} | {moved - began:.1f} | {len(pauses)} | {statistics.median(pauses):.1f} | "
              f"{max(pauses):.1f} | {longest.result():.0f} | {audited - moved:.2f} |", flush=True)


def measure_history_bytes(deployment: ShardedDeployment, group: int) -> int:
    """Returns the size of the leader's archive and its index, once they have all records."""
    for _ in range(2):  # The second checkpoint begins after the first one's records were archived.
        deployment.on_leader(group, "checkpoint", "shop")
    files = (deployment.leader(group).journal / "archive").rglob("*")
    return sum(path.stat().st_size for path in files if path.is_file())


def measure_removal(options: argparse.Namespace, host_count: int, count: int) -> None:
    with Workspace(options.dir or "/var/tmp") as workspace:
        deployment = ShardedDeployment(workspace, options.casbook, host_count, payments=20 * count)
        found(deployment)
        for account in "bank", "shop":
            deployment.on_leader(1, "account", "open", "shop", NEAR + account, "--ledger", "EUR", "--min-available", "none")
        measure_rate(deployment.leader(1).gateway, "p", NEAR, 10, 10, count)
        deployment.groups("apply", "--drain", 1, "--timeout", "1h")
        before = measure_history_bytes(deployment, 2)
        began = time.monotonic()
        deployment.groups("remove", 1, "--timeout", "1h")
        seconds = time.monotonic() - began
        growth = measure_history_bytes(deployment, 2) - before
        print(f"| {host_count} | {count:,} | {seconds:.1f} | {growth / count:.0f} |", flush=True)


def print_head(head: str) -> None:
    print(f"\n{head}\n{'|---' * (head.count('|') - 1)}|")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("casbook", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", choices=["payments", "moves"])
    parser.add_argument("--ids", type=int, default=1_000_000, help="that group 1 remembers; it has a tenth as many accounts")
    parser.add_argument("--hosts", type=int, nargs="+", default=[1, 3], help="of each group")
    parser.add_argument("--dir", help="on the disk that counts; default: /var/tmp")
    parser.add_argument("--former", type=lambda text: pathlib.Path(text).resolve(),
                        help="another build, with which to compare the pipelined rate across groups")
    parser.add_argument("--tiny", action="store_true", help="only to see that it runs")
    options = parser.parse_args()
    if not (shutil.which("etcd") and shutil.which("redis-benchmark")):
        print("skipped: etcd or redis-benchmark is missing")
        sys.exit(77)
    if options.only != "moves":
        print_head("| hosts a group | clients x pipeline | no cluster /s | within /s | across /s | across to within |")
        for host_count in options.hosts:
            compare_payments(options, host_count)
    if options.former:
        print_head("| hosts a group | former, across /s | present, across /s | present to former |")
        for host_count in options.hosts:
            compare_with_former(options, host_count)
    if options.only != "payments":
        print_head("| hosts a group | accounts | ids | all, s | moves | pause, ms | longest | a payment's longest wait | audit, s |")
        for host_count in options.hosts:
            measure_moves(options, host_count, 1000 if options.tiny else options.ids)
        print_head("| hosts a group | payments in the history | removal, s | heir's bytes a payment |")
        for host_count in options.hosts:
            measure_removal(options, host_count, 100 if options.tiny else options.ids // 10)


if __name__ == "__main__":
    main()
