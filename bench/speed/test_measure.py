#!/usr/bin/env python3
"""Runs every part of scripts/bench with a tiny input, and checks that each row of the report has a figure.

  bench/speed/test_measure.py build/release
"""
import os
import shutil
import sys
import unittest
import xml.etree.ElementTree
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.aims import AIMS
from bench.speed.report import format_aim
from bench.speed.results import Figure, PartResult, Results, load_results
from bench.speed.sections import SECTIONS
from harness.process import run
from harness.workspace import make_folder

STAND_IN = """#!/bin/sh
case $1 in
  version) echo stand-in ;;
  format) for file; do :; done; : >"$file" ;;
  start) echo 'listening on'; exec sleep 600 ;;
  benchmark) printf 'batch 1: 300 tx in 9 ms\\nbatch 2: 300 tx in 8 ms\\n'; exec sleep 600 ;;
esac
"""
# These rows depend on what the engine accepts.
OPTIONAL = {"order: ID": "refused", "with spinning": "unavailable"}


class Measure(unittest.TestCase):
    build: Path
    folder: Path

    def setUp(self) -> None:
        self.folder = make_folder(self, self.build)

    def measure(self, *options: str, path: str = os.environ["PATH"]) -> Results:
        run(sys.executable, ROOT / "bench/speed/measure.py", self.build, "--tiny", "--out", self.folder, *options,
            env={**os.environ, "PATH": path}, timeout=None)
        return load_results(self.folder / "speed.json")

    def assert_has_value(self, figure: Figure, results: Results) -> None:
        if figure.find_median(results) is None:
            reason = figure.explain_absence(results)
            may_be_absent = results[figure.part].absence == "unavailable" or reason == OPTIONAL.get(figure.subject)
            self.assertTrue(may_be_absent, f"{figure}: {reason}")

    def test_each_row_has_a_figure(self) -> None:
        stand_in = self.folder / "tigerbeetle"
        stand_in.write_text(STAND_IN)
        stand_in.chmod(0o755)
        results = self.measure(path=f"{self.folder}:{os.environ['PATH']}")
        self.assertEqual(list(results), list(SECTIONS))
        for aim in AIMS:
            self.assert_has_value(aim.figure, results)
        for name, section in SECTIONS.items():
            first_column = next(iter(section.columns.values()))
            for subject in section.subjects:
                self.assert_has_value(first_column(name, subject), results)
        chart = xml.etree.ElementTree.parse(self.folder / "speed.svg")
        self.assertIn("12,000", list(chart.getroot().itertext()))  # 600 transfers in 0.05 s

    def test_only_keeps_earlier_parts(self) -> None:
        earlier = self.measure("--only", "mutex")
        results = self.measure("--only", "one-caller")
        self.assertEqual(results["mutex"], earlier["mutex"])
        report = (self.folder / "speed.md").read_text(encoding="utf-8")
        for name in ("mutex", "one-caller"):
            self.assertIn(f"## {SECTIONS[name].title}", report)

    def test_row_keeps_earlier_rows(self) -> None:
        earlier = self.measure("--row", "one host, library")["tigerbeetle"].samples
        samples = self.measure("--row", "one host, gateway")["tigerbeetle"].samples
        (gateway,) = samples.pop("one host, gateway")
        self.assertEqual(samples, earlier)
        self.assertLess(gateway["settled_rate"], gateway["rate"])

    @unittest.skipIf(shutil.which("tigerbeetle"), "TigerBeetle is installed")
    def test_reports_casbook_alone_without_tigerbeetle(self) -> None:
        part = self.measure("--row", "one host, TigerBeetle", "--row", "one host, gateway")["tigerbeetle"]
        self.assertIn("one host, gateway", part.samples)
        self.assertEqual(part.missing["one host, TigerBeetle"], "unavailable")

    def test_ratio_is_the_median_of_the_ratios_of_the_turns(self) -> None:
        part = PartResult("", "", "")
        for mutex_rate, batch_rate in ((1, 10), (10, 15), (100, 3)):
            part.add("robust mutex", {"rate": mutex_rate})
            part.add("pay_batch", {"rate": batch_rate})
        aim = next(aim for aim in AIMS if aim.figure.part == "mutex")
        self.assertEqual(format_aim(aim, {"mutex": part})[1:], ["1.50 (0.0300 to 10.0)", "at least 1.65", "**no**"])


if __name__ == "__main__":
    Measure.build = Path(sys.argv.pop(1)).resolve()
    unittest.main()
