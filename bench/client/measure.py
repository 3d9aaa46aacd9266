#!/usr/bin/env python3
"""Measures the client in each language. The sides take turns, and each turn has a new book.

  bench/client/measure.py build/release [--rounds 3] [--seconds 10] [--dir DIR] [--tiny]

The durable rates use a book as `casbook init` configures it. Release 0.3 takes part if
`scripts/test-upgrade --build-only` has built it.
"""
import argparse
import os
import statistics
import sys
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.dont_write_bytecode = True
sys.path.append(str(ROOT / "scripts"))
from harness.process import Process, run
from harness.workspace import Workspace

BOOK = f"payers{os.getpid()}"


class Side(NamedTuple):
    name: str
    command: list[object]
    way: str
    build: Path
    source: Path = ROOT


def remove_book() -> None:
    for file in Path("/dev/shm").glob(f"*.{BOOK}*"):
        file.unlink()


def measure(side: Side, arguments: list[int], directory: Path) -> float:
    casbook = side.build / "casbook"
    with Workspace(directory) as space:
        space.addCleanup(remove_book)
        if side.way in ("session", "c", "memory"):
            run(casbook, "create", BOOK, "--payments", 4 * arguments[0] + 500_000)
        else:
            run(casbook, "init", BOOK, "--dir", space.folder)
            Process(space, casbook, "serve", f"{BOOK}.toml", cwd=space.folder).await_words("event=serving")
        run(casbook, "ledger", "open", BOOK, "EUR", "--scale", 2)
        run(casbook, "account", "open", BOOK, *(f"a{i}" for i in range(1000)), "--ledger", "EUR")
        env = {**os.environ, "CASBOOK_LIBRARY": str(side.build / "engine/libcasbook.so"),
               "PYTHONPATH": str(side.source / "engine/bindings/python")}
        return float(run(*side.command, BOOK, side.way, *arguments, env=env, timeout=None).stdout)


def compare(title: str, sides: list[Side], arguments: list[int], options: argparse.Namespace) -> None:
    rounds = [[measure(side, arguments, options.dir or options.build) for side in sides] for _ in range(options.rounds)]
    print(f"{title}: median, range, and ratio to the first")
    for side, figures in zip(sides, zip(*rounds)):
        ratio = statistics.median(figure / turn[0] for figure, turn in zip(figures, rounds))
        print(f"  {side.name:24}{statistics.median(figures):10,.0f}  {min(figures):,.0f} to {max(figures):,.0f}  {ratio:.3f}",
              flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("build", type=lambda text: Path(text).resolve())
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--dir", type=Path)
    parser.add_argument("--tiny", action="store_true")
    options = parser.parse_args()
    build = options.build
    native: list[object] = [build / "bench/bench_payer"]
    python: list[object] = [sys.executable, "-B", HERE / "payer.py"]
    with Workspace(build) as classes:
        languages = {"C++": native}
        for jar in build.glob("java/share/java/casbook.jar"):
            run("javac", "-cp", jar, "-d", classes.folder, HERE / "Payer.java")
            languages["Java"] = ["java", "-cp", f"{jar}:{classes.folder}", "Payer"]
        if any(build.glob("engine/**/*.abi3.so")):
            languages["Python"] = python
        sides = [Side("C session", native, "session", build), Side("C client", native, "c", build)]
        sides += [Side(name, command, "memory", build) for name, command in languages.items()]
        compare("CPU of a payment at memory, in ns", sides, [1000 if options.tiny else 1_000_000], options)
        sides = [Side("one caller's batches", native, "batches", build), Side("C++ threads", native, "threads", build)]
        sides += [Side(name, command, "durable", build) for name, command in languages.items()]
        earlier = build.parent / "releases/0.3"
        if earlier.exists() and not options.tiny:
            sides.append(Side("Python of release 0.3", python, "durable", earlier, earlier / "source"))
        compare("Durable payments a second", sides, [20, 1] if options.tiny else [2000, options.seconds], options)


main()
