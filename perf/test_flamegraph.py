#!/usr/bin/env python3
"""Profiles a running book by its name.

  perf/test_flamegraph.py build/release
"""
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.init_book import BOOK, InitBook
from bench.speed.rows import OPEN_LOOP, ROWS, TINY
from harness.process import run
from harness.workspace import Workspace

SKIPPED = 77


class Flamegraph(unittest.TestCase):
    build: Path

    def setUp(self) -> None:
        self.workspace = self.enterContext(Workspace(self.build))

    def profile(self, *options: object, code: int = 0) -> str:
        done = run(ROOT / "perf/flamegraph", *options, code=None, cwd=self.workspace.folder)
        if done.returncode == SKIPPED:
            self.skipTest(done.stderr)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def test_keeps_processes_and_threads_apart(self) -> None:
        book = InitBook(self.workspace, self.build / "casbook", self.build / "bench/bench_load", ROWS["gateway"], TINY)
        book.start(book.prepare(OPEN_LOOP))
        self.profile("--book", BOOK, "--dir", book.hosts[0].shm, "--seconds", 1, "--hertz", 999, "--folded", "stacks")
        stacks = (self.workspace.folder / "stacks").read_text()
        self.assertRegex(stacks, "(?m)^daemon;collector;")
        self.assertRegex(stacks, "(?m)^gateway;.*;main;")

    def test_names_what_is_missing(self) -> None:
        self.assertIn("bench_load is missing", self.profile("card", "--build", ".", code=2))
        self.assertIn("perf_driver is missing", self.profile("durable", "--build", ".", code=2))
        self.assertIn("there is no book", self.profile("--book", BOOK, "--dir", ".", code=2))


if __name__ == "__main__":
    Flamegraph.build = Path(sys.argv.pop(1)).resolve()
    unittest.main()
