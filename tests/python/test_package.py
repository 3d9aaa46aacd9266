"""Tests the Python package as a whole: its names, its version and its installation."""
import os
import re
import shutil
import sys

from manual import read_blocks
from scene import ROOT, Host, Scene, main, run

import casbook

PACKAGE = ROOT / "engine/bindings/python"


class Names(Scene):
    def test_the_names_of_book_give_the_upgrade_step(self) -> None:
        for statement in "from casbook import Book", "import casbook; casbook.Payment", "from casbook import Refused":
            with self.assertRaisesRegex(ImportError, "use casbook.Client"):
                exec(statement)
        self.assertFalse(hasattr(casbook, "unknown"))

    def test_every_listed_name_exists(self) -> None:
        self.assertEqual([name for name in casbook.__all__ if not hasattr(casbook, name)], [])


class Distribution(Scene):
    def test_it_has_the_version_of_the_project(self) -> None:
        self.assertIn(f"project(casbook VERSION {casbook.__version__} ", (ROOT / "CMakeLists.txt").read_text())

    def test_pip_installs_it_from_a_folder_and_by_git_and_the_readme_runs(self) -> None:
        if run(sys.executable, "-c", "import setuptools, wheel, pip", code=None).returncode != 0:
            self.skipTest("pip, setuptools or wheel is missing")
        clone, inside = self.folder / "clone", PACKAGE.relative_to(ROOT)
        shutil.copytree(PACKAGE, clone / inside)
        for words in ["init"], ["add", "."], ["commit", "-m", "all"]:
            run("git", "-C", clone, "-c", "user.name=t", "-c", "user.email=t@example.org", *words)
        example = "\n".join(re.findall(r"```python\n(.*?)```", (PACKAGE / "README.md").read_text(), re.S))
        commands = [block.text for block in read_blocks("engine/docs/reference/applications.md")
                    if block.test == "tests/python/test_package.py"]
        self.assertEqual(len(commands), 2)
        for command in commands:
            target = self.make_folder("/dev/shm")
            offline = f"--no-index --no-build-isolation --no-cache-dir --disable-pip-version-check --target {target}"
            run("bash", "-euc", f'python3() {{ {sys.executable} "$@" {offline}; }}\n{command}', cwd=clone,
                env={"PATH": os.environ["PATH"], "REPOSITORY": f"file://{clone}"})
            self.assertTrue((target / "casbook/py.typed").exists())
            self.assertTrue((target / f"casbook-{casbook.__version__}.dist-info").exists())
            host = Host(self, book="shop").start()
            env = {"PYTHONPATH": target, "CASBOOK_DIR": host.shm,
                   "LD_LIBRARY_PATH": os.path.dirname(os.environ["CASBOOK_LIBRARY"])}
            self.assertIn("insufficient_available", run(sys.executable, "-c", example, env=env).stdout)


main()
