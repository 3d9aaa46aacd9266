#!/usr/bin/env python3
"""Runs every row of scripts/bench with a tiny input, and checks the report's arithmetic.

  bench/speed/test_measure.py build/release
"""
import json
import sys
import unittest
import xml.etree.ElementTree
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.aims import AIMS
from bench.speed.init_book import InitBook
from bench.speed.report import TABLES, format_aim
from bench.speed.results import BASELINE, CASBOOK, TIGERBEETLE, Results, Subject
from bench.speed.rows import ROWS, TINY
from bench.speed.turn import measure_turn
from harness.polling import Failure
from harness.process import run
from harness.workspace import Workspace, make_folder


class Measure(unittest.TestCase):
    build: Path
    folder: Path

    def setUp(self) -> None:
        self.folder = make_folder(self, self.build)

    def measure(self, *options: object, code: int = 0) -> Results:
        run(ROOT / "scripts/bench", "--built", self.build, "--tiny", "--turns", 1, "--out", self.folder, *options,
            code=code, timeout=None)
        return Results(**json.loads((self.folder / "speed.json").read_text()))

    def serve(self, row: str) -> InitBook:
        workspace = self.enterContext(Workspace(self.folder))
        return InitBook(workspace, self.build / "casbook", self.build / "bench/bench_load", ROWS[row], TINY)

    def test_each_aim_and_table_has_its_figures(self) -> None:
        results = self.measure()
        for aim in AIMS:
            for row in (aim.row, aim.other_row):
                self.assertTrue(results.list_values(Subject(row, CASBOOK), aim.figure), aim)
        for title in TABLES:
            self.assertIn(title, (self.folder / "speed.md").read_text(encoding="utf-8"))
        chart = xml.etree.ElementTree.parse(self.folder / "speed.svg")
        self.assertIn(ROWS["card"].title, list(chart.getroot().itertext()))

    def test_failed_system_does_not_stop_the_other(self) -> None:
        broken = self.folder / "casbook"
        broken.write_text('#!/bin/sh\ntest "$1" = --version\n')
        broken.chmod(0o755)
        results = self.measure("--rows", "gateway", "--casbook", broken, "--baseline", self.build / "casbook", code=1)
        self.assertEqual(results.list_failures(), [Subject("gateway", CASBOOK)])
        self.assertTrue(results.list_values(Subject("gateway", BASELINE), "settled_rate"))

    def test_library_answers_every_flow(self) -> None:
        for row in ("card", "reads"):
            self.assertTrue(measure_turn(self.serve("library"), ROWS[row], TINY))

    def test_caller_notices_replays(self) -> None:
        book = self.serve("gateway")
        load = {"series": 0, "random_ids": 1, "count": 2000}
        book.run(load)
        self.assertRaisesRegex(Failure, "wrong answer: replayed", book.run, load)

    def test_ratio_is_the_median_of_the_ratios_of_the_turns(self) -> None:
        results = Results()
        for own_rate, other_rate in ((10, 1), (None, 7), (15, 10), (3, 100)):
            results.add(Subject("gateway", CASBOOK), {"settled_rate": own_rate} if own_rate else {})
            results.add(Subject("gateway", TIGERBEETLE), {"settled_rate": other_rate})
        self.assertEqual(format_aim(AIMS[0], results, [CASBOOK])[1:], ["1.50 (0.0300 to 10.0)", "at least 3", "**no**"])


if __name__ == "__main__":
    Measure.build = Path(sys.argv.pop(1)).resolve()
    unittest.main()
