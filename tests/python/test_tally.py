"""scripts/tally on the results that CTest writes for each kind of test."""
from scene import ROOT, Scene, main, need, run

TESTS = r"""
add_test(passes true)
add_test(fails false)
add_test(cannot_start /nowhere/at/all)
add_test(script sh -c "echo working; echo skipped: no compiler; exit 77")
add_test(googletest printf "a.cc:1: Skipped\\nno hosts here\\n[  SKIPPED ] A.B\\n")
add_test(partly echo "test_a (A.test_a) ... skipped 'no hosts here'")
set_tests_properties(script PROPERTIES SKIP_RETURN_CODE 77)
set_tests_properties(googletest PROPERTIES SKIP_REGULAR_EXPRESSION "  SKIPPED ")
"""


class Tally(Scene):
    def test_each_skip_is_counted_and_has_its_reason(self):
        (self.folder / "CTestTestfile.cmake").write_text(TESTS)
        run(need("ctest"), "--output-junit", "junit.xml", cwd=self.folder, code=8)
        self.assertEqual(run(ROOT / "scripts/tally", self.folder / "junit.xml").stdout.splitlines()[6:],
                         ["skipped 1: no compiler (script)",
                          "skipped 2: no hosts here (googletest, a case of partly)",
                          "2 passed, 2 failed, 3 skipped"])

    def tally(self, *tests):
        cases = (f'<testcase name="{name}" time="{seconds}" status="{status}"><system-out>{output}</system-out></testcase>'
                 for name, seconds, status, output in tests)
        (self.folder / "junit.xml").write_text(f"<testsuite>{''.join(cases)}</testsuite>")
        return run(ROOT / "scripts/tally", self.folder / "junit.xml").stdout.splitlines()

    def test_the_ten_slowest_tests_are_named(self):
        lines = self.tally(*((f"test-{n}", n, "run", "") for n in range(1, 13)))
        self.assertEqual(lines, [*(f"took {n:3}.0 s: test-{n}" for n in range(12, 2, -1)), "12 passed, 0 failed"])

    def test_a_stale_hint_gets_the_seed_that_succeeded(self):
        lines = self.tally(("found", 1, "run", "stale hint, trying: sim/a 1\nstale hint, trying: sim/a 2\n"),
                           ("missed", 1, "fail", "stale hint, trying: sim/b 60\n"))
        self.assertEqual(lines[2:], ["stale hint: tests/mutant_seeds.txt should have the line 'sim/a 2'",
                                     "1 passed, 1 failed"])


main()
