"""Runs .ci/run on stand-ins for the scripts that it calls."""
import os
import shutil
import tempfile
import unittest
from pathlib import Path

from scene import ROOT, main, run

STAND_IN = """#!/bin/sh
call="${0##*/} $*"
echo "$call" >>calls
case $call in *"${FAILING:-no call}"*) echo "0 passed, 1 failed"; exit 1 ;; esac
echo "1 passed, 0 failed"
"""
LATER_STAGES = "--preset tsan", "--filter ^install", "check-clang", "build-clients", "--preset asan"


class Stages(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in "scripts", ".ci":
            (self.root / folder).mkdir()
        shutil.copy(ROOT / ".ci/run", self.root / ".ci")
        for name in "cmake", "micromamba", *(file.name for file in (ROOT / "scripts").iterdir()):
            (self.root / "scripts" / name).write_text(STAND_IN)
            (self.root / "scripts" / name).chmod(0o755)

    def run_ci(self, code=0, **env):
        """Returns its output, and the later stages that it has begun."""
        done = run(self.root / ".ci/run", code=code, env={"PATH": f"{self.root}/scripts:{os.defpath}", **env})
        self.calls = (self.root / "calls").read_text()
        return done.stdout, [stage for stage in LATER_STAGES if stage in self.calls]

    def test_every_stage_runs_while_there_is_time(self):
        output, stages = self.run_ci()
        self.assertEqual(stages, list(LATER_STAGES))
        self.assertTrue(output.endswith(" 0 failed, 0 skipped\n"), output)

    def test_without_time_the_gate_still_runs_and_each_skipped_stage_is_listed(self):
        output, stages = self.run_ci(CASBOOK_CI_MINUTES="1")
        self.assertEqual(stages, [])
        self.assertIn("\ntest \n", self.calls)
        self.assertIn("skipped 1: ThreadSanitizer would not end within 1 minutes", output)
        self.assertTrue(output.endswith(" 0 failed, 5 skipped\n"), output)

    def test_a_later_stage_that_fails_ends_the_run_as_a_failure(self):
        output, stages = self.run_ci(code=1, FAILING="--preset tsan")
        self.assertEqual(stages, ["--preset tsan"])
        self.assertTrue(output.endswith(" 1 failed, 0 skipped\n"), output)


main()
