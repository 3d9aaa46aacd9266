#!/usr/bin/env python3
"""redis-benchmark against the gateway and against Redis, in turns; then payments. Prints medians.

  bench/gateway/measure.py build/release/casbook [--rounds 5] [--only locks|payments] [--dir DIR] [--tiny]
"""
import argparse
import contextlib
import csv
import dataclasses
import pathlib
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time

KEYS = 20_000
LOCKS = {"SET NX": "SET lock:__rand_int__ 0123456789abcdef0123456789abcdef NX PX 600000",
         "DEL": "DEL lock:__rand_int__"}
PAY = "CASBOOK.PAY {turn}-__rand_int__ EUR DEBIT bank 1 CREDIT shop 1"  # two runs may draw the same numbers


@dataclasses.dataclass
class Server:
    port: int
    pids: list[int]

    def cpu_seconds(self) -> float:
        threads = [file for pid in self.pids for file in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
        return sum(int(file.read_text().split()[0]) for file in threads) / 1e9


@dataclasses.dataclass
class Sample:
    rate: float
    cpu_us: float  # of the server, for one request


def run(*words: object) -> str:
    return subprocess.run(list(map(str, words)), check=True, stdout=subprocess.PIPE, text=True).stdout


class Stage(contextlib.ExitStack):
    """Servers of one level, and their folders."""

    def __init__(self, options: argparse.Namespace, level: str) -> None:
        super().__init__()
        self.options, self.is_durable = options, level == "durable"
        self.memory, self.disk = (pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir=parent)))
                                  for parent in ("/dev/shm", options.dir or options.casbook.parent))

    def start(self, ready: str, *words: object) -> tuple[int, str]:
        """Returns its pid, and what matches `ready` in its output."""
        log = self.enter_context(tempfile.NamedTemporaryFile(dir=self.memory))
        process = self.enter_context(subprocess.Popen(list(map(str, words)), stdout=log, stderr=log))
        self.callback(process.kill)
        while not (found := re.findall(ready, text := pathlib.Path(log.name).read_text())):
            assert process.poll() is None, text
            time.sleep(0.02)
        return process.pid, found[0]

    def start_casbook(self, payments: int = 1000) -> Server:
        casbook, pids = self.options.casbook, []
        limits = ["--leases", 2 * KEYS, "--payments", payments]
        if self.is_durable:
            pids.append(self.start("event=serving", casbook, "serve", "--book", "b", "--dir", self.disk / "journal",
                                   "--shm", self.memory, *limits, *["--in-memory"] * self.options.tiny)[0])
        else:
            run(casbook, "create", "b", "--dir", self.memory, *limits)
        for line in ("ledger open b EUR --scale 2", "account open b bank --ledger EUR", "account open b shop --ledger EUR"):
            run(casbook, *line.split(), "--dir", self.memory)
        pid, port = self.start(r"127.0.0.1:(\d+)", casbook, "gateway", "b", "--dir", self.memory, "--listen",
                               "127.0.0.1:0", "--timeout", "2m")
        return Server(int(port), [*pids, pid])

    def start_redis(self) -> Server:
        with socket.socket() as reserved:  # bound, so that no other process is given the port
            reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reserved.bind(("127.0.0.1", 0))
            port = reserved.getsockname()[1]
            pid, _ = self.start("Ready to accept", "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "",
                                "--dir", self.disk, "--appendfsync", "always", "--auto-aof-rewrite-percentage", 0,
                                "--appendonly", "yes" if self.is_durable else "no")
        return Server(port, [pid])


def measure(server: Server, request: str, clients: int, pipeline: int, count: int, keys: int) -> Sample:
    before = server.cpu_seconds()
    table = run("redis-benchmark", "-p", server.port, "-c", clients, "-P", pipeline, "-n", count, "-r", keys, "--csv",
                *request.split())
    rate = float(list(csv.reader(table.splitlines()))[-1][1])
    return Sample(rate, (server.cpu_seconds() - before) / count * 1e6)


def median(samples: list[Sample]) -> Sample:
    return Sample(statistics.median(s.rate for s in samples), statistics.median(s.cpu_us for s in samples))


def compare_locks(options: argparse.Namespace, level: str, clients: int, pipeline: int) -> None:
    """As many requests as keys, SET NX and DEL in turn: about half of each change something."""
    count = 100 if options.tiny else KEYS // 10 if clients == 1 else KEYS
    with Stage(options, level) as stage:
        servers = [stage.start_casbook(), stage.start_redis()]
        samples: dict[str, list[list[Sample]]] = {name: [[], []] for name in LOCKS}
        for turn in range(options.rounds * (3 if pipeline > 1 else 1)):
            for name, request in LOCKS.items():
                for side in (turn % 2, 1 - turn % 2):
                    samples[name][side].append(measure(servers[side], request, clients, pipeline, count, count))
    for name, sides in samples.items():
        ours, theirs = map(median, sides)
        print(f"| {level} | {name} | {clients} x {pipeline} | {ours.rate:,.0f} | {theirs.rate:,.0f} | "
              f"{ours.rate / theirs.rate:.2f} | {ours.cpu_us:.1f} / {theirs.cpu_us:.1f} |", flush=True)


def measure_payments(options: argparse.Namespace, level: str, clients: int, pipeline: int) -> None:
    count = 100 if options.tiny else 3000 if clients == 1 else 15_000 * pipeline
    with Stage(options, level) as stage:
        server = stage.start_casbook(2 * count * options.rounds + 10_000)
        result = median([measure(server, PAY.format(turn=turn), clients, pipeline, count, 2**31 - 1)
                         for turn in range(options.rounds)])
        paid = float(run("redis-cli", "-p", server.port, "CASBOOK.BALANCE", "shop").split()[1])
    print(f"| {level} | {clients} x {pipeline} | {result.rate:,.0f} | {result.cpu_us:.1f} | "
          f"{paid / (count * options.rounds):.1%} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("casbook", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", choices=["locks", "payments"])
    parser.add_argument("--dir", help="on the disk that counts; default: beside the command")
    parser.add_argument("--tiny", action="store_true", help="only to see that it runs")
    options = parser.parse_args()
    if not (shutil.which("redis-server") and shutil.which("redis-benchmark")):
        print("skipped: redis-server or redis-benchmark is missing")
        sys.exit(77)
    loads = [(2, 2)] if options.tiny else [(1, 1), (50, 1), (50, 16)]
    for name, row, head in (
            ("locks", compare_locks, "| level | command | clients x pipeline | casbook /s | Redis /s | ratio | CPU us |"),
            ("payments", measure_payments, "| level | clients x pipeline | payments /s | CPU us | new ids |")):
        if options.only in (None, name):
            print(f"\n{head}\n{'|---' * (head.count('|') - 1)}|")
            for level in ("memory", "durable"):
                for load in loads:
                    row(options, level, *load)


if __name__ == "__main__":
    main()
