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
from bench.speed.builds import find_obstacle
from bench.speed.callgrind import UNKNOWN, Source, attribute_costs, parse_profile
from bench.speed.draw import PANELS
from bench.speed.init_book import BOOK, InitBook
from bench.speed.instructions import COMMIT, PLAN, PROGRAM, QUEUE, RESOLVER, find_source
from bench.speed.measure import list_subjects, set_offered_rate
from bench.speed.report import STAGE_TITLE, TABLES, format_aim, format_stages
from bench.speed.results import BASELINE, CASBOOK, TIGERBEETLE, Results, Subject
from bench.speed.rows import ROWS, TINY
from bench.speed.stages import Stage, StageClock
from bench.speed.turn import describe_stages, measure_turn
from harness.polling import Failure
from harness.process import run
from harness.workspace import Workspace, make_folder

# A function of the plan has inlined code of the commit and of the standard library. It shares malloc with main().
PROFILE = """
fl=/usr/include/c++/vector
fn=plan
1 5
fi=/source/engine/core/book/pay/pay.cc
+1 100
cfn=malloc
calls=1 0
* 30
fi=/source/engine/core/commit/executor.h
-1 40
fl=/source/bench/speed/load/main.cc
fn=main
1 7
cfn=plan
calls=1 0
* 175
cfn=malloc
calls=1 0
* 10
fl=???
fn=malloc
0 8
cfn=grow
calls=2 0
0 32
fn=grow
0 32
fn=start
0 1
"""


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
        results = self.measure("--rows", "all")
        rows = [name for name, row in ROWS.items()
                if not find_obstacle(row, self.build / "casbook", self.build / "bench/bench_load")]
        self.assertLessEqual(set(ROWS) - set(rows), {"card-java", "instructions"})
        self.assertEqual(list(results.samples), rows)
        for aim in (aim for aim in AIMS if aim.row in rows):
            self.assertTrue(results.list_values(Subject(aim.row, CASBOOK), aim.figure), aim)
            if aim.other_row and not aim.other_system:
                self.assertTrue(aim.list_values(results, CASBOOK), aim)
        for kind in ("lasting", "archive", "checkpoint"):  # So few payments fill no run of the index or of IDs.
            self.assertGreater(results.list_values(Subject("payments", CASBOOK), f"{kind}_bytes")[0], 0)
        for title in (STAGE_TITLE, *TABLES):
            if "instructions" in rows or not title.startswith("Instructions"):
                self.assertIn(title, (self.folder / "speed.md").read_text(encoding="utf-8"))
        texts = list(xml.etree.ElementTree.parse(self.folder / "speed.svg").getroot().itertext())
        for pair in (pair for panel in PANELS for pair in panel.pairs if pair.row in rows):
            self.assertIn(pair.title, texts)

    def test_failed_system_does_not_stop_the_other(self) -> None:
        broken = self.folder / "casbook"
        broken.write_text('#!/bin/sh\ntest "$1" = --version\n')
        broken.chmod(0o755)
        results = self.measure("--rows", "gateway", "--casbook", broken, "--baseline", self.build / "casbook", code=1)
        self.assertEqual(results.list_failures(), [Subject("gateway", CASBOOK)])
        self.assertTrue(results.list_values(Subject("gateway", BASELINE), "settled_rate"))

    def test_processes_notice_money_that_no_answer_explains(self) -> None:
        book = self.serve("processes")
        with self.assertRaisesRegex(Failure, "balance of the first merchant"):
            measure_turn(book, ROWS["processes"], TINY, lambda: self.pay_merchant(book))

    def pay_merchant(self, book: InitBook) -> None:
        book.hosts[0].run(f"pay {BOOK} --id extra --debit account-1 --credit account-3 --amount 1.00")

    def test_caller_notices_replays(self) -> None:
        book = self.serve("gateway")
        load = {"series": 0, "random_ids": 1, "count": 2000}
        book.run(load)
        self.assertRaisesRegex(Failure, "wrong answer: replayed", book.run, load)

    def test_ratio_is_the_median_of_the_ratios_of_the_turns(self) -> None:
        results = Results()
        for own_rate, other_rate in ((10, 1), (None, 7), (15, 10), (3, 100)):
            results.add(Subject("payments", CASBOOK), {"settled_rate": own_rate} if own_rate else {})
            results.add(Subject("payments", TIGERBEETLE), {"settled_rate": other_rate})
        self.assertEqual(format_aim(AIMS[0], results, [CASBOOK])[1:], ["1.50 (0.0300 to 10.0)", "at least 2.2", "**no**"])

    def test_rows_with_the_same_work_share_a_turn_of_tigerbeetle(self) -> None:
        programs = {CASBOOK: self.build / "casbook", TIGERBEETLE: Path("unused")}
        subjects = list_subjects(["card", "card-url", "follower"], programs, self.build / "bench/bench_load")
        self.assertEqual([row for row, system in subjects if system == TIGERBEETLE], ["card", "leader"])

    def test_both_systems_are_offered_half_of_tigerbeetles_first_rate(self) -> None:
        results = Results()
        self.assertIsNone(set_offered_rate(ROWS["card-half"], results))
        for own_rate, other_rate in ((900, 100), (700, 300)):
            results.add(Subject("card", CASBOOK), {"settled_rate": own_rate})
            results.add(Subject("card", TIGERBEETLE), {"settled_rate": other_rate})
        row = set_offered_rate(ROWS["card-half"], results)
        self.assertEqual(row and row.load, {"flow": "card", "rate": 50})
        subjects = list_subjects(["card-half"], {CASBOOK: self.build / "casbook"}, self.build / "bench/bench_load")
        self.assertEqual([subject.row for subject in subjects], ["card", "card-half"])

    def test_a_pool_counts_as_its_busiest_thread_and_callers_are_excluded(self) -> None:
        clock = StageClock({})
        pool = Stage("daemon", "indexer")
        clock.add_interval([(pool, 3), (pool, 2), (Stage("caller", "main"), 9)])
        clock.add_interval([(pool, 1)])
        sample = describe_stages(clock, 8, 1e6)
        self.assertEqual((sample["busiest_stage_us"], sample["unsampled_cpu_us"]), (4, 2))
        results = Results(samples={"card": {CASBOOK: [sample]}})
        self.assertIn("| daemon: indexer | 6.00 | 4.00 | 250,000 |", format_stages(results))

    def test_instructions_without_a_layer_count_for_their_callers(self) -> None:
        costs = attribute_costs(parse_profile(PROFILE), find_source)
        self.assertEqual(costs, {Source(PLAN, "engine/core/book/pay/pay.cc"): 135,
                                 Source(COMMIT, "engine/core/commit/executor.h"): 40,
                                 Source(PROGRAM, "bench/speed/load/main.cc"): 17, UNKNOWN: 1})

    def test_layer_depends_only_on_the_path_within_the_project(self) -> None:
        for path, layer in (("/bench/engine/client/calls/dispatcher.cc", QUEUE), ("engine/service/new.cc", RESOLVER),
                            ("/tests/engine/core/base/clock.h", None), ("/bench/include/casbook/result.h", None)):
            source = find_source(path)
            self.assertEqual(source and source.layer, layer, path)


if __name__ == "__main__":
    Measure.build = Path(sys.argv.pop(1)).resolve()
    unittest.main()
