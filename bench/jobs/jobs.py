"""Measures each job and its floor. Every function begins a new book, and yields the seconds for `count` items."""
import resource
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from bench.client.measure import PYTHON_PAYER, Side, measure
from bench.files.measure import serve_book, settle, time_apply, time_import, time_written_file
from bench.speed.init_book import BOOK
from bench.speed.rows import Row
from bench.speed.usage import read_usage
from harness.host import Host
from harness.polling import Failure
from harness.postgres import PostgresServer, find_initdb

SCAN = "payment search {} --code 7"  # It reads every payment, and finds none.
OUTPUTS = {"JSON feed": "feed {} --to - --once",
           "CSV export": "payment search {} --csv",
           "JSON search": "payment search {} --json",
           "text search": "payment search {}",
           "JSON statement": "statement {} b0 --json"}
BY_URL = {"scan": SCAN,
          "CSV export": OUTPUTS["CSV export"],
          "JSON statement": OUTPUTS["JSON statement"],
          "trial balance": "account list {} --from 2000-01-01 --to 2100-01-01"}


class Figure(NamedTuple):
    job: str
    seconds: float
    floor: str
    floor_seconds: float


def fill_book(host: Host, count: int) -> None:
    """Lets the account b0 make that many payments, each with a reference."""
    serve_book(host, Row("jobs"))
    time_apply(host, "orders", "batch", count)
    settle(host)


def read_cpu_seconds(host: Host) -> float:
    commands = resource.getrusage(resource.RUSAGE_CHILDREN)
    servers = sum(read_usage(server.pid).cpu_seconds for server in (host.daemon, host.gateway))
    return commands.ru_utime + commands.ru_stime + servers


def measure_cpu(host: Host, line: str, lines_min: int = 0) -> float:
    """Returns the CPU seconds of all processes for a command that writes to a file."""
    with tempfile.TemporaryFile(dir=host.folder) as output:
        before = read_cpu_seconds(host)
        command = host.spawn(line, stdout=output)
        status = command.wait()
        seconds = read_cpu_seconds(host) - before
        output.seek(0)
        if status != 0 or sum(1 for _ in output) < lines_min:
            raise Failure(f"casbook {line} failed or lacks payments: {command.said()}")
    return seconds


def measure_elapsed(work: Callable[[], object]) -> float:
    begun = time.monotonic()
    work()
    return time.monotonic() - begun


def measure_output(host: Host, _build: Path, count: int) -> Iterator[Figure]:
    fill_book(host, count)
    users = host.folder / "users"
    users.write_text("default nopass read\n")
    url = "redis://" + host.start_gateway("--listen", "127.0.0.1:0", "--users", users).endpoint
    for job, line in OUTPUTS.items():
        yield Figure(job, measure_cpu(host, line.format(BOOK), count), "scan", measure_cpu(host, SCAN.format(BOOK)))
    for job, line in BY_URL.items():
        yield Figure(f"{job} by URL", measure_cpu(host, line.format(url)), "by name", measure_cpu(host, line.format(BOOK)))


def measure_files(host: Host, build: Path, count: int) -> Iterator[Figure]:
    payer = Side("C++", [build / "bench/bench_payer"], "durable", build)
    paying = count / measure(payer, [min(count, 2000), 1], build)
    serve_book(host, Row("jobs"))
    first = time_apply(host, "orders", "table", count)
    yield Figure("`apply`", first, "durable payment", paying)
    yield Figure("`apply` again", time_written_file(host, "orders", "table"), "first run", first)
    settle(host)
    yield Figure("`account import`", time_import(host, count), "durable payment", paying)


def measure_postgres(host: Host, _build: Path, count: int) -> Iterator[Figure]:
    try:
        if not (initdb := find_initdb()):
            raise Failure("initdb is not installed")
        server = PostgresServer(host.owner, initdb, tempfile.gettempdir(), "256MB")
    except Failure as failure:
        print(f"scripts/bench: skipping the feed to PostgreSQL: {failure}", file=sys.stderr)
        return
    fill_book(host, count)
    feeding = measure_elapsed(lambda: host.run(f"feed {BOOK} --to '{server.url}' --once", timeout=None))
    if server.sql("SELECT count(*) FROM payments") != [str(count)]:
        raise Failure("PostgreSQL lacks payments")
    copying = 0.0
    for table in "payments", "postings":
        file = server.socket_folder / f"{table}.copy"
        server.sql(f"COPY {table} TO '{file}'; TRUNCATE {table}", timeout=None)
        copying += measure_elapsed(lambda: server.sql(f"COPY {table} FROM '{file}'", timeout=None))
    yield Figure("feed to PostgreSQL", feeding, "`COPY`", copying)


def measure_python(_host: Host, build: Path, count: int) -> Iterator[Figure]:
    if not any(build.glob("engine/**/*.abi3.so")):
        print("scripts/bench: skipping Python, because the build lacks its extension", file=sys.stderr)
        return
    sides = Side("Python", PYTHON_PAYER, "memory", build), Side("C++", [build / "bench/bench_payer"], "memory", build)
    python, native = (measure(side, [count], build) * count / 1e9 for side in sides)
    yield Figure("payment from Python", python, "from C++", native)


GROUPS = {"output": measure_output, "files": measure_files, "postgres": measure_postgres, "python": measure_python}
