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
        self.assertEqual(run(ROOT / "scripts/tally", self.folder / "junit.xml").stdout.splitlines(),
                         ["skipped 1: no compiler (script)",
                          "skipped 2: no hosts here (googletest, a case of partly)",
                          "2 passed, 2 failed, 3 skipped"])


main()
