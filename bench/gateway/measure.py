#!/usr/bin/env python3
"""redis-benchmark against the gateway and against Redis, in turns; then payments. Prints medians.

  bench/gateway/measure.py build/release/casbook [--rounds 5] [--only TABLE] [--dir DIR] [--tiny]
"""
import argparse
import csv
import dataclasses
import pathlib
import shutil
import statistics
import sys
from typing import Callable, Sequence

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
from harness.addresses import REDIS_PORT, own_address
from harness.host import Host
from harness.process import Process, run
from harness.workspace import Workspace

KEYS = 20_000
LOCKS = {"SET NX": "SET lock:__rand_int__ 0123456789abcdef0123456789abcdef NX PX 600000",
         "DEL": "DEL lock:__rand_int__"}
PAY = "CASBOOK.PAY {turn}-__rand_int__ EUR DEBIT bank 1 CREDIT shop 1"  # two runs may draw the same numbers
BATCH_PAYMENTS = 250
BATCH = f"CASBOOK.PAYBATCH EUR {BATCH_PAYMENTS}" + " {turn}-__rand_int__ bank shop 1" * BATCH_PAYMENTS
# The least that an idempotent payment needs in Redis.
REDIS_PAY_SCRIPT = """if not redis.call('SET', KEYS[1], 1, 'NX') then return 0 end
redis.call('DECRBY', KEYS[2], ARGV[1])
redis.call('INCRBY', KEYS[3], ARGV[1])
return 1"""


@dataclasses.dataclass
class Server:
    ip: str
    port: int
    pids: list[int]

    def run_client(self, program: str, *arguments: object) -> str:
        return run(program, "-h", self.ip, "-p", self.port, *arguments, timeout=None).stdout

    def cpu_seconds(self) -> float:
        threads = [file for pid in self.pids for file in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
        return sum(int(file.read_text().split()[0]) for file in threads) / 1e9


@dataclasses.dataclass
class Sample:
    rate: float
    cpu_us: float  # of the server, for one request


def start_casbook(workspace: Workspace, options: argparse.Namespace, level: str, payments: int = 1000) -> Server:
    host = Host(workspace, options.casbook, "b")
    pids = []
    if level == "durable":
        host.configure_table("arena", leases=2 * KEYS, payments=payments)
        host.configure_table("journal", in_memory=options.tiny)
        pids.append(host.start().daemon.pid)
    else:
        host.run(f"create b --leases {2 * KEYS} --payments {payments}")
    for line in ("ledger open b EUR --scale 2", "account open b bank --ledger EUR --min-available none", "account open b shop --ledger EUR"):
        host.run(line)
    gateway = host.start_gateway("--listen", host.gateway_endpoint, "--timeout", "2m")
    return Server(*gateway.address, [*pids, gateway.pid])


def start_redis(workspace: Workspace, level: str) -> Server:
    ip = own_address()
    redis = Process(workspace, "redis-server", "--bind", ip, "--port", REDIS_PORT, "--save", "",
                    "--dir", workspace.folder, "--appendfsync", "always", "--auto-aof-rewrite-percentage", 0,
                    "--appendonly", "yes" if level == "durable" else "no")
    redis.await_words("Ready to accept")
    return Server(ip, REDIS_PORT, [redis.pid])


def measure(server: Server, request: str, clients: int, pipeline: int, count: int, keys: int) -> Sample:
    before = server.cpu_seconds()
    table = server.run_client("redis-benchmark", "-c", clients, "-P", pipeline, "-n", count, "-r", keys, "--csv",
                              *request.split())
    rate = float(list(csv.reader(table.splitlines()))[-1][1])
    return Sample(rate, (server.cpu_seconds() - before) / count * 1e6)


def median(samples: list[Sample]) -> Sample:
    return Sample(statistics.median(s.rate for s in samples), statistics.median(s.cpu_us for s in samples))


def compare_locks(options: argparse.Namespace, level: str, clients: int, pipeline: int) -> None:
    """As many requests as keys, SET NX and DEL in turn: about half of each change something."""
    count = 100 if options.tiny else KEYS // 10 if clients == 1 else KEYS
    with Workspace(options.dir or options.casbook.parent) as workspace:
        servers = [start_casbook(workspace, options, level), start_redis(workspace, level)]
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
    with Workspace(options.dir or options.casbook.parent) as workspace:
        server = start_casbook(workspace, options, level, 2 * count * options.rounds + 10_000)
        result = median([measure(server, PAY.format(turn=turn), clients, pipeline, count, 2**31 - 1)
                         for turn in range(options.rounds)])
        paid = float(server.run_client("redis-cli", "CASBOOK.BALANCE", "shop").split()[1])
    print(f"| {level} | {clients} x {pipeline} | {result.rate:,.0f} | {result.cpu_us:.1f} | "
          f"{paid / (count * options.rounds):.1%} |", flush=True)


def compare_batches(options: argparse.Namespace, level: str, clients: int) -> None:
    """Compares CASBOOK.PAYBATCH with a pipeline of as many CASBOOK.PAY."""
    batches = 4 if options.tiny else 400
    count = batches * BATCH_PAYMENTS
    batched, pipelined = [], []
    with Workspace(options.dir or options.casbook.parent) as workspace:
        server = start_casbook(workspace, options, level, 3 * count * options.rounds + 10_000)
        for turn in range(options.rounds):
            batched.append(measure(server, BATCH.format(turn=f"b{turn}"), clients, 1, batches, 2**31 - 1))
            pipelined.append(measure(server, PAY.format(turn=turn), clients, BATCH_PAYMENTS, count, 2**31 - 1))
        paid = float(server.run_client("redis-cli", "CASBOOK.BALANCE", "shop").split()[1])
    batch, pipeline = median(batched), median(pipelined)
    rate = batch.rate * BATCH_PAYMENTS
    print(f"| {level} | {clients} x {BATCH_PAYMENTS} | {rate:,.0f} | {pipeline.rate:,.0f} | "
          f"{rate / pipeline.rate:.2f} | {batch.cpu_us / BATCH_PAYMENTS:.2f} / {pipeline.cpu_us:.2f} | "
          f"{paid / (2 * count * options.rounds):.1%} |", flush=True)


def compare_with_script(options: argparse.Namespace, level: str, clients: int) -> None:
    """Compares CASBOOK.PAY with a Redis script. Each client waits for one reply before it sends the next request."""
    count = 100 if options.tiny else 3000 if clients == 1 else 30_000
    paid, scripted = [], []
    with Workspace(options.dir or options.casbook.parent) as workspace:
        gateway = start_casbook(workspace, options, level, 2 * count * options.rounds + 10_000)
        redis = start_redis(workspace, level)
        sha1 = redis.run_client("redis-cli", "SCRIPT", "LOAD", REDIS_PAY_SCRIPT).strip()
        for turn in range(options.rounds):
            paid.append(measure(gateway, PAY.format(turn=turn), clients, 1, count, 2**31 - 1))
            script_call = f"EVALSHA {sha1} 3 {turn}-__rand_int__ bank shop 100"
            scripted.append(measure(redis, script_call, clients, 1, count, 2**31 - 1))
    ours, theirs = median(paid), median(scripted)
    print(f"| {level} | {clients} | {ours.rate:,.0f} | {theirs.rate:,.0f} | {ours.rate / theirs.rate:.2f} | "
          f"{ours.cpu_us:.1f} / {theirs.cpu_us:.1f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("casbook", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", choices=["locks", "payments", "batches", "script"])
    parser.add_argument("--dir", help="on the disk that counts; default: beside the command")
    parser.add_argument("--tiny", action="store_true", help="only to see that it runs")
    options = parser.parse_args()
    if not (shutil.which("redis-server") and shutil.which("redis-benchmark")):
        print("skipped: redis-server or redis-benchmark is missing")
        sys.exit(77)
    loads = [(2, 2)] if options.tiny else [(1, 1), (50, 1), (50, 16)]
    batch_clients = [(2,)] if options.tiny else [(1,), (4,)]
    tables: list[tuple[str, Callable[..., None], Sequence[tuple[int, ...]], str]] = [
        ("locks", compare_locks, loads,
         "| level | command | clients x pipeline | casbook /s | Redis /s | ratio | CPU us |"),
        ("payments", measure_payments, loads, "| level | clients x pipeline | payments /s | CPU us | new ids |"),
        ("batches", compare_batches, batch_clients,
         "| level | clients x payments | batched /s | pipelined /s | ratio | CPU us | new ids |"),
        ("script", compare_with_script, [(1,), (50,)],
         "| level | clients | casbook /s | Redis script /s | ratio | CPU us |")]
    for name, row, table_loads, head in tables:
        if options.only in (None, name):
            print(f"\n{head}\n{'|---' * (head.count('|') - 1)}|")
            for level in ("memory", "durable"):
                for load in table_loads:
                    row(options, level, *load)


if __name__ == "__main__":
    main()
