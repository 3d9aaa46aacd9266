#!/usr/bin/env python3
"""Measures the CPU time of a first backup, and the bytes that a second one copies after 1 % more payments.

  bench/backup/measure.py build/release/casbook [--payments 3000000] [--rounds 3] [--dir DIR]
"""
import argparse
import pathlib
import random
import resource
import shutil
import statistics
import sys
from collections.abc import Callable

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
from harness.host import Host
from harness.process import run
from harness.workspace import Workspace

ACCOUNTS = 1000
# The payments fill the table of IDs this often, so most of their IDs are on disk.
TABLES_FILLED = 30


def pay(host: Host, name: str, count: int, cents: int = 0) -> None:
    """Each file needs its own `cents`, because apply refuses an order that equals one of an earlier file."""
    file = host.folder / f"{name}.csv"
    draw = random.Random(name)
    with file.open("w") as rows:
        rows.write("payment_id,debit_account,credit_account,amount,ledger\n")
        rows.writelines(f"p{draw.getrandbits(60):x},a{draw.randrange(ACCOUNTS)},b{draw.randrange(ACCOUNTS)},"
                        f"{draw.randrange(1, 10000)}.{cents:02},EUR\n" for _ in range(count))
    payers = " ".join(f"a{number}" for number in range(ACCOUNTS))
    host.run(f"account open b {payers} --ledger EUR --min-available none")
    host.run(f"apply b {file} --open-accounts", timeout=None)
    host.run("checkpoint b", timeout=None)


def measure_cpu(work: Callable[[], object]) -> float:
    """Returns the CPU seconds of the processes that `work` runs."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    work()
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def copy_and_hash(source: pathlib.Path, target: pathlib.Path) -> None:
    run("cp", "-r", source, target, timeout=None)
    run("sha256sum", *filter(pathlib.Path.is_file, target.rglob("*")), timeout=None)
    shutil.rmtree(target)


def list_sizes(backup: pathlib.Path) -> dict[tuple[pathlib.Path, int], int]:
    """Leaves out the checkpoints. A file that is written again gets another key."""
    return {(path, path.stat().st_mtime_ns): path.stat().st_size for path in backup.rglob("*")
            if path.is_file() and not path.name.startswith("checkpoint-")}


def measure(host: Host, payments: int, rounds: int) -> None:
    host.configure_table("arena", accounts=4 * ACCOUNTS, payments=max(payments // TABLES_FILLED, 1000))
    host.start().run("ledger open b EUR --scale 2")
    pay(host, "first", payments)
    backup = host.folder / "backup"
    own, plain, added = [], [], []
    for _ in range(rounds):
        shutil.rmtree(backup, ignore_errors=True)
        own.append(measure_cpu(lambda: host.run(f"backup b {backup}", timeout=None)))
        plain.append(measure_cpu(lambda: copy_and_hash(backup, host.folder / "copy")))
    first = sum(list_sizes(backup).values())
    for number in range(rounds):
        before = list_sizes(backup)
        pay(host, f"later-{number}", payments // 100, number + 1)
        host.run(f"backup b {backup}", timeout=None)
        added.append(sum(size for key, size in list_sizes(backup).items() if key not in before))
    host.run(f"backup --verify {backup}", timeout=None)
    print("| | measured | compared with | ratio | aim |\n|---|---|---|---|---|")
    for name, value, base, aim in (
            ("CPU seconds of a first backup, to cp and sha256sum", statistics.median(own), statistics.median(plain), 2),
            ("MiB of the largest later backup, to the first", max(added) / 2**20, first / 2**20, 0.05)):
        print(f"| {name} | {value:.2f} | {base:.2f} | {value / base:.3f} | {aim} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("casbook", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--payments", type=int, default=3_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--dir", help="a directory on the disk to measure, by default the command's")
    options = parser.parse_args()
    if options.payments < 100 or options.rounds < 1:
        parser.error("expected at least 100 payments and one round")
    with Workspace(options.dir or options.casbook.parent) as workspace:
        measure(Host(workspace, options.casbook, "b"), options.payments, options.rounds)


if __name__ == "__main__":
    main()
