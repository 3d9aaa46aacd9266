"""Checks that the tests, mutants and files that tests/GUARANTEES.md names exist."""
import re
from fnmatch import fnmatch

from manual import read_rows
from scene import ROOT, Scene, main

PAGE = "tests/GUARANTEES.md"
FILES = [path for folder in ("engine", "include", "scripts", "tests") for path in (ROOT / folder).rglob("*")]


def list_cited(column):
    rows = read_rows(PAGE, "Guarantee") + read_rows(PAGE, "Case")
    return [name for row in rows for name in re.findall(r"`([^`]+)`", row.get(column, ""))]


def has_file(name):
    return any(str(path).endswith("/" + name) for path in FILES)


def has_test(citation):
    """Accepts a path, "python.FILE", "gateway_FILE[.Class]" or "KIND_FILE[ Suite.Name]"."""
    if "/" in citation:
        return has_file(citation)
    kind, stem, wanted = re.fullmatch(r"([a-z]+)[_.](\w+)[ .]?(.*)", citation).groups()
    name = {"python": f"test_{stem}.py", "gateway": f"{stem}.py"}.get(kind, f"{stem}.cc")
    for path in (ROOT / "tests" / kind).rglob(name):
        source = path.read_text()
        tests = [".".join(found) for found in re.findall(r"^TEST\w*\(\s*(\w+),\s*(\w+)", source, re.M)]
        tests += re.findall(r"^class (\w+)", source, re.M)
        if not wanted or any(fnmatch(test, wanted) for test in tests):
            return True
    return False


class Citations(Scene):
    def expect_all(self, column, exists):
        cited = list_cited(column)
        self.assertTrue(cited)
        self.assertEqual([name for name in cited if not exists(name)], [])

    def test_every_test_exists(self):
        self.expect_all("Tests", has_test)

    def test_every_file_exists(self):
        self.expect_all("Design", has_file)

    def test_every_mutant_exists(self):
        sources = (ROOT / "engine/core/base/mutants.def").read_text() + (ROOT / "tests/sim/mutants.cc").read_text()
        known = set(re.findall(r"(?:CASBOOK_MUTANT\(|SimBug::)(\w+)", sources))
        self.expect_all("Faults", lambda name: "_" not in name or name in known)


main()
