#!/usr/bin/env python3
"""Times `casbook apply` from start to exit, for each of the programs in turn, in a book from `casbook init`.
Each large file is applied twice.
Then it measures the disk space of an order, in a book whose tables are so small that nearly everything moves to disk.

  bench/files/measure.py build/release/casbook [OTHER_CASBOOK] [--rows 200000] [--age 1000000] [--rounds 3]
"""
import argparse
import collections
import itertools
import os
import random
import statistics
import sys
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.init_book import BOOK, adapt_config
from bench.speed.rows import Row
from bench.speed.usage import read_usage
from harness.host import Host
from harness.workspace import Workspace

ACCOUNTS = 1000
SMALL_ROWS = 100
IDLE_SECONDS = 0.05  # An idle daemon uses less processor time than this in half a second.
FILE_NUMBERS = itertools.count()
KINDS = "table", "batch", "pain.001"
SMALL_TABLES = Row("files", arena={"payments": 10_000, "holds": 10_000})


def write_file(path: Path, kind: str, count: int) -> None:
    draw = random.Random(path.name)
    least = 100_000 * next(FILE_NUMBERS)  # An order that another file has paid would refuse this one.
    orders = ((n, f"a{draw.randrange(1, ACCOUNTS)}", f"{(least + draw.randrange(1, 99999)) / 100:.2f}")
              for n in range(count))
    with path.open("w") as file:
        if kind == "table":
            file.write("payment_id,debit_account,credit_account,amount,ledger\n")
            file.writelines(f"{uuid.UUID(int=draw.getrandbits(128), version=4)},b{n % ACCOUNTS},{payee},{amount},EUR\n"
                            for n, payee, amount in orders)
        elif kind == "batch":
            file.write("Payer,Payee,Amount,Currency,Reference\n")
            file.writelines(f"b0,{payee},{amount},EUR,Invoice {n}\n" for n, payee, amount in orders)
        else:
            file.write(f"<Document><CstmrCdtTrfInitn><GrpHdr><MsgId>{path.name}</MsgId></GrpHdr><PmtInf>"
                       "<PmtInfId>B</PmtInfId><DbtrAcct><Id><Othr><Id>b0</Id></Othr></Id></DbtrAcct>\n")
            file.writelines(f"<CdtTrfTxInf><PmtId><EndToEndId>E{n}</EndToEndId></PmtId><Amt><InstdAmt Ccy='EUR'>"
                            f"{amount}</InstdAmt></Amt><CdtrAcct><Id><Othr><Id>{payee}</Id></Othr></Id></CdtrAcct>"
                            "</CdtTrfTxInf>\n" for n, payee, amount in orders)
            file.write("</PmtInf></CstmrCdtTrfInitn></Document>\n")
    os.utime(path, (0, 0))  # The command waits for a file that may still be growing.


def settle(host: Host) -> None:
    """Waits for the daemon's checkpoint, index and merges, so that a run does not pay for the one before it."""
    host.run(f"checkpoint {BOOK}", timeout=None)
    busy_seconds = 1.0
    while busy_seconds > IDLE_SECONDS:
        before = read_usage(host.daemon.pid).cpu_seconds
        time.sleep(0.5)
        busy_seconds = read_usage(host.daemon.pid).cpu_seconds - before


def time_apply(host: Host, name: str, kind: str, count: int) -> float:
    write_file(host.folder / name, kind, count)
    return time_written_file(host, name, kind)


def time_written_file(host: Host, name: str, kind: str) -> float:
    settle(host)
    begun = time.monotonic()
    host.run(f"apply {BOOK} {host.folder / name}" + (f" --batch {name}" if kind == "batch" else ""), timeout=None)
    return time.monotonic() - begun


def time_import(host: Host, count: int) -> float:
    """Each account has a UUID, a minimum and a balance, and the bank owes their sum."""
    draw = random.Random(count)
    balances = [draw.randrange(1, 99999) for _ in range(count - 1)]
    with (path := host.folder / "accounts.csv").open("w") as file:
        file.write(f"account,ledger,balance,min_available\nbank,EUR,{-sum(balances) / 100:.2f},none\n")
        file.writelines(f"{uuid.UUID(int=draw.getrandbits(128), version=4)},EUR,{balance / 100:.2f},0\n"
                        for balance in balances)
    os.utime(path, (0, 0))
    begun = time.monotonic()
    host.run(f"account import {BOOK} {path}", timeout=None)
    return time.monotonic() - begun


def serve_book(host: Host, row: Row) -> None:
    files = host.folder / "init"
    host.run(f"init {BOOK} --dir {files}")
    adapt_config(host, files, row)
    host.start().run(f"ledger open {BOOK} EUR --scale 2")
    host.run(f"account open {BOOK} {' '.join(f'a{n} b{n}' for n in range(ACCOUNTS))} --ledger EUR "
             "--min-available=-1000000000000000")  # Release 0.4 lacks the word "none".


def measure_order_bytes(host: Host, kind: str, rows: int) -> list[int]:
    """Returns the bytes of one order and its payment in the ID runs, and in the archive."""
    serve_book(host, SMALL_TABLES)
    time_apply(host, kind, kind, rows)
    settle(host)
    host.daemon.stop()
    return [sum(path.stat().st_size for path in host.journal.glob(pattern)) // rows
            for pattern in ("ids/*.ids", "archive/records-*")]


def measure_times(host: Host, rows: int, age: int) -> Iterator[tuple[str, float]]:
    serve_book(host, Row("files"))
    for n in range(5):
        yield f"pain.001 of {SMALL_ROWS} rows, new book", time_apply(host, f"young{n}", "pain.001", SMALL_ROWS)
    for kind in KINDS:
        yield f"{kind} of {rows:,} rows", time_apply(host, kind, kind, rows)
        yield f"{kind} of {rows:,} rows, again", time_written_file(host, kind, kind)
    yield f"table of {age:,} rows", time_apply(host, "age", "table", age)
    yield f"table of {age:,} rows, again", time_written_file(host, "age", "table")
    for n in range(5):
        yield f"pain.001 of {SMALL_ROWS} rows, after those", time_apply(host, f"old{n}", "pain.001", SMALL_ROWS)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("casbook", nargs="+", type=lambda text: Path(text).resolve())
    parser.add_argument("--rows", type=int, default=200_000)
    parser.add_argument("--age", type=int, default=1_000_000, help="further payments before the last files")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if min(options.rows, options.age) < SMALL_ROWS or options.rounds < 1:
        parser.error("expected at least 100 rows and one round")
    seconds: dict[str, dict[Path, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    for program in options.casbook * options.rounds:
        with Workspace(options.casbook[0].parent) as workspace:
            for name, taken in measure_times(Host(workspace, program, BOOK), options.rows, options.age):
                seconds[name][program].append(taken)
                print(f"{program}: {name}: {taken:.3f} s", file=sys.stderr)
    print("| file | median seconds of each program | first to last |\n|---|---|---|")
    for name, by_program in seconds.items():
        medians = [statistics.median(times) for times in by_program.values()]
        print(f"| {name} | {', '.join(f'{each:.3f}' for each in medians)} | {medians[0] / medians[-1]:.2f} |")
    print("\n| file, with the first program | bytes per order in ID runs | in the archive |\n|---|---|---|")
    for kind in KINDS:
        with Workspace(options.casbook[0].parent) as workspace:
            in_runs, in_archive = measure_order_bytes(Host(workspace, options.casbook[0], BOOK), kind, options.rows)
        print(f"| {kind} | {in_runs} | {in_archive} |")


if __name__ == "__main__":
    main()
