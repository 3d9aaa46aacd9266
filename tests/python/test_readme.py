"""The first two commands of README.md, and its book and figures. test_manual.py types the rest of that page."""
import re

from manual import EXAMPLE_BOOK, read_blocks, read_rows, read_sections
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

    def test_it_creates_the_example_book(self):
        commands = read_sections("README.md")["A first durable payment"][0].splitlines()
        self.assertEqual([line.partition("#")[0].strip() for line in commands],
                         [line.rpartition("|| ")[2] for line in EXAMPLE_BOOK.splitlines()])

    def test_its_figures_are_rows_of_the_comparison(self):
        def list_figures(row):
            return [re.findall(r"\d[\d,.]*", row[system])[:2] for system in ("casbook", "TigerBeetle")]

        measured = [list_figures(row) for table in ("Requests a second", "Milliseconds, median / p99 / slowest")
                    for row in read_rows("engine/docs/comparison.md", table)]
        quoted = read_rows("README.md", "Load")
        self.assertTrue(quoted)
        self.assertEqual([row["Load"] for row in quoted if list_figures(row) not in measured], [])


main()
