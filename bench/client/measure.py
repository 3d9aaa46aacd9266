#!/usr/bin/env python3
"""Measures the client in each language. The sides take turns, and each turn has a new book.

  bench/client/measure.py build/release [--rounds 3] [--seconds 10] [--dir DIR] [--tiny]
                          [--leases [--baseline BUILD] | --locks]

The durable rates use a book as `casbook init` configures it.

With --leases, it instead measures the CPU of the C++ client's leases. bench/locks/README.md describes that. A baseline
has its own library and daemon, and the same driver, compiled with its own headers.

With --locks, it compares the ways in which C++ threads can lock two accounts.
"""
import argparse
import os
import re
import statistics
import sys
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.dont_write_bytecode = True
sys.path.append(str(ROOT / "scripts"))
from harness.host import Gateway
from harness.process import Process, run
from harness.workspace import Workspace

BOOK = f"payers{os.getpid()}"
PYTHON_PAYER: list[object] = [sys.executable, "-B", HERE / "payer.py"]


class Side(NamedTuple):
    name: str
    command: list[object]
    way: str
    build: Path
    by_url: bool = False


def remove_book() -> None:
    for file in Path("/dev/shm").glob(f"*.{BOOK}*"):
        file.unlink()


def start_gateway(space: Workspace, casbook: Path) -> str:
    """Returns its URL."""
    gateway = Gateway(space, casbook, space.folder / f"{BOOK}.toml", "--listen", "127.0.0.1:0")
    password = next(space.folder.rglob(f"{BOOK}.password")).read_text().strip()
    return f"redis://default:{password}@{gateway.endpoint}"


def make_environment(side: Side) -> dict[str, str]:
    return {**os.environ, "CASBOOK_LIBRARY": str(side.build / "engine/libcasbook.so"),
            "LD_LIBRARY_PATH": str(side.build / "engine"), "PYTHONPATH": str(ROOT / "engine/bindings/python")}


def compile_driver(name: str, build: Path, folder: Path) -> Path:
    """Compiles a driver for another build, because the C++ requests of a later release have more members."""
    cache = dict(re.findall(r"(?m)^(\w+):\w+=(.*)$", (build / "CMakeCache.txt").read_text()))
    sanitizers = [f"-fsanitize={cache['CASBOOK_SANITIZE']}"] if cache.get("CASBOOK_SANITIZE") else []
    run(cache["CMAKE_CXX_COMPILER"], "-std=c++23", "-O2", "-pthread", *sanitizers, HERE / f"{name}.cc",
        f"-I{cache['CMAKE_HOME_DIRECTORY']}/include", f"-L{build}/engine", "-lcasbook", "-o", folder / name, timeout=None)
    return folder / name


def measure(side: Side, arguments: list[int], directory: Path) -> float:
    casbook = side.build / "casbook"
    with Workspace(directory) as space:
        space.addCleanup(remove_book)
        if side.way in ("session", "c", "memory"):
            run(casbook, "create", BOOK, "--payments", 4 * arguments[0] + 500_000)
        else:
            run(casbook, "init", BOOK, "--dir", space.folder)
            daemon = Process(space, casbook, "serve", f"{BOOK}.toml", cwd=space.folder)
            daemon.await_words("event=serving")
            if side.way == "idle":
                arguments = [*arguments, daemon.pid]
        run(casbook, "ledger", "open", BOOK, "EUR", "--scale", 2)
        run(casbook, "account", "open", BOOK, *(f"a{i}" for i in range(1000)), "--ledger", "EUR", "--min-available", "none")
        book = start_gateway(space, casbook) if side.by_url else BOOK
        return float(run(*side.command, book, side.way, *arguments, env=make_environment(side), timeout=None).stdout)


def compare(title: str, sides: list[Side], arguments: list[int], options: argparse.Namespace) -> None:
    rounds = [[measure(side, arguments, options.dir or options.build) for side in sides] for _ in range(options.rounds)]
    print(f"{title}: median, range, and ratio to the first")
    for side, figures in zip(sides, zip(*rounds)):
        ratio = statistics.median(figure / turn[0] for figure, turn in zip(figures, rounds))
        print(f"  {side.name:24}{statistics.median(figures):10,.0f}  {min(figures):,.0f} to {max(figures):,.0f}  {ratio:.3f}",
              flush=True)


def list_releases(driver: str, way: str, options: argparse.Namespace, folder: Path) -> list[Side]:
    sides = [Side("this build", [options.build / f"bench/bench_{driver}"], way, options.build)]
    if options.baseline:
        sides.insert(0, Side("baseline", [compile_driver(driver, options.baseline, folder)], way, options.baseline))
    for side in sides:
        if f"=> {side.build}/engine/libcasbook" not in run("ldd", *side.command, env=make_environment(side)).stdout:
            sys.exit(f"{side.command[0]} does not load the library of {side.build}")
    return sides


def compare_leases(options: argparse.Namespace) -> None:
    leases, waiters, seconds = (20, 10, 1) if options.tiny else (6000, 1000, options.seconds)
    with Workspace(options.build) as drivers:
        releases = list_releases("leases", "idle", options, drivers.folder)
        compare(f"CPU of {leases:,} idle leases and {waiters:,} waiters, with the daemon, in us a second", releases,
                [seconds, leases, waiters], options)
    for title, by_url in ("by name", False), ("by URL", True):
        sides = [releases[-1]._replace(name=name, way=way, by_url=by_url)
                 for name, way in (("three payments", "payments"), ("acquire, pay, release", "cycle"))]
        compare(f"CPU of one caller {title}, in ns", sides, [max(seconds // 4, 1)], options)


def compare_locks(options: argparse.Namespace) -> None:
    for title, by_url in ("by name", False), ("by URL", True):
        sides = [Side(way, [options.build / "bench/bench_locks_of_two"], way, options.build, by_url=by_url)
                 for way in ("sorted", "together", "scoped")]
        for threads in [2] if options.tiny else [1, 8, 64]:
            compare(f"Turns a second of {threads} threads {title}", sides, [1 if options.tiny else options.seconds, threads],
                    options)


def compare_languages(options: argparse.Namespace) -> None:
    build = options.build
    native: list[object] = [build / "bench/bench_payer"]
    with Workspace(build) as classes:
        languages = {"C++": native}
        for jar in build.glob("java/share/java/casbook.jar"):
            run("javac", "-cp", jar, "-d", classes.folder, HERE / "Payer.java")
            languages["Java"] = ["java", "-cp", f"{jar}:{classes.folder}", "Payer"]
        if any(build.glob("engine/**/*.abi3.so")):
            languages["Python"] = PYTHON_PAYER
        sides = [Side("C session", native, "session", build), Side("C client", native, "c", build)]
        sides += [Side(name, command, "memory", build) for name, command in languages.items()]
        compare("CPU of a payment at memory, in ns", sides, [1000 if options.tiny else 1_000_000], options)
        sides = [Side("one caller's batches", native, "batches", build), Side("C++ threads", native, "threads", build)]
        sides += [Side(name, command, "durable", build) for name, command in languages.items()]
        compare("Durable payments a second", sides, [20, 1] if options.tiny else [2000, options.seconds], options)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("build", type=lambda text: Path(text).resolve())
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--dir", type=Path)
    parser.add_argument("--tiny", action="store_true")
    parser.add_argument("--baseline", type=lambda text: Path(text).resolve())
    parser.add_argument("--leases", action="store_true")
    parser.add_argument("--locks", action="store_true")
    options = parser.parse_args()
    if options.leases:
        compare_leases(options)
    elif options.baseline:
        parser.error("--baseline needs --leases; scripts/bench --baseline compares payments")
    elif options.locks:
        compare_locks(options)
    else:
        compare_languages(options)


if __name__ == "__main__":
    main()
