"""The first two commands of README.md. test_manual.py types the rest of that page."""
import re

from manual import read_blocks
from scene import BUILD, ROOT, Scene, main, run

DEMO, TEST = (line.partition("#")[0].strip() for line in read_blocks("README.md")[0].text.splitlines())


class Readme(Scene):
    def test_the_demo_checks_the_money(self):
        if BUILD != ROOT / "build/release":
            self.skipTest("the demo would build the release preset")
        verdicts = re.findall(r"^(ok|FAILED) ", run("bash", "-c", DEMO, cwd=ROOT).stdout, re.M)
        self.assertEqual(set(verdicts), {"ok"})

    def test_ci_runs_the_test_command(self):
        self.assertIn(f'{{ {TEST} "$@"', (ROOT / ".ci/run").read_text())


main()
