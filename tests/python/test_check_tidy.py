"""Runs scripts/check-tidy in a small repository of its own."""
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from scene import ROOT, main

COPIED = ("scripts/check-tidy", "scripts/tidy_units.py", "scripts/compile_commands.py", "scripts/released_files.py",
          ".clang-tidy")
PRESET = {"name": "clang", "generator": "Ninja", "binaryDir": "build/clang"}
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(small CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
add_library(small a.cc b.cc)
"""


@unittest.skipUnless(shutil.which("clang-tidy-22"), "clang-tidy is missing (scripts/setup check)")
class CheckTidy(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("scripts", ".ci"):
            (self.root / folder).mkdir()
        for name in COPIED:
            shutil.copy(ROOT / name, self.root / name)
        self.append(".gitignore", "build")
        self.append("CMakeLists.txt", PROJECT)
        self.append("CMakePresets.json", json.dumps({"version": 6, "configurePresets": [PRESET]}))
        self.append("old.h", "#pragma once\nint Exempt();\nnamespace old { int used(); }")
        author = ("-c", "user.name=test", "-c", "user.email=test")
        for words in ("init", "-q"), ("add", "."), (*author, "commit", "-qm", "release"):
            subprocess.run(["git", *words], cwd=self.root, check=True)
        self.append("scripts/released_files.py", 'RELEASE = "HEAD"')
        for name in ("a.cc", "b.cc", "alone.h"):
            self.append(name, '#include "old.h"')
        self.expect(0, "0 unchanged, 3 read", "--record")

    def append(self, name: str, text: str) -> None:
        with (self.root / name).open("a") as file:
            print(text, file=file)

    def expect(self, status: int, summary: str, *options: str) -> set[str]:
        """Runs the check, and returns the places of its warnings."""
        done = subprocess.run([self.root / "scripts/check-tidy", *options], capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertIn(summary, done.stdout, done.stderr)
        return set(re.findall(r"^(\S+:\d+):\d+: warning", done.stdout, re.MULTILINE))

    def test_skips_only_what_is_recorded_and_unchanged(self) -> None:
        self.expect(0, "3 unchanged, 0 read")
        self.expect(0, "0 unchanged, 3 read", "--all")
        self.append("alone.h", "int good();")
        for _ in range(2):
            self.expect(0, "2 unchanged, 1 read")
        self.append(".clang-tidy", "# changed")
        self.expect(0, "0 unchanged, 3 read")

    def test_never_records_a_file_with_a_finding(self) -> None:
        self.append("a.cc", "int good();")
        self.append("b.cc", "int Bad();")
        self.append("alone.h", "int Worse();")
        self.assertEqual(self.expect(1, "3 read", "--record"), {"b.cc:2", "alone.h:2"})
        self.expect(1, "1 unchanged, 2 read")

    def test_checks_of_the_main_file_fire_in_a_shared_unit(self) -> None:
        self.append("a.cc", "int good();")
        self.append("b.cc", "using old::used;\nint twice(int used) { return 2 * used; }")
        self.assertEqual(self.expect(1, "2 read"), {"b.cc:2"})

    def test_a_neighbour_does_not_hide_an_unused_declaration(self) -> None:
        self.append("a.cc", "using old::used;")
        self.append("b.cc", "using old::used;\nint call() { return used(); }")
        self.assertEqual(self.expect(1, "2 read"), {"a.cc:2"})

    def test_reads_sources_whose_names_clash(self) -> None:
        for name in ("a.cc", "b.cc"):
            self.append(name, "static int Same() { return 0; }")
        self.assertEqual(self.expect(1, "2 read, 0 unread"), {"a.cc:2", "b.cc:2"})

    def test_only_points_out_a_long_function(self) -> None:
        self.append("a.cc", "void grow(int& a) {\n" + "  a += 1;\n" * 80 + "}")
        self.assertEqual(self.expect(0, "1 read"), {"a.cc:2"})

    def test_fails_if_a_source_is_left_unread(self) -> None:
        self.append("unbuilt.cc", "int good();")
        self.expect(1, "1 unread", "--record")
        self.append("a.cc", '#include "missing.h"')
        for _ in range(2):
            self.expect(1, "2 unread", "--record")


main()
