"""The build follows the machine's packages, shows its progress, and loses no probe."""
import os
import pty
import shutil
import subprocess

from scene import ROOT, Scene, main, need, run

PROJECT = f"""cmake_minimum_required(VERSION 4.4)
project(late LANGUAGES CXX)
include("{ROOT}/engine/packages.cmake")
casbook_find_optional_path(FOUND late.h PATHS ${{PROJECT_SOURCE_DIR}} PATH_SUFFIXES first second)
file(WRITE ${{PROJECT_SOURCE_DIR}}/found ${{FOUND}})
set(ENV{{PKG_CONFIG_LIBDIR}} ${{PROJECT_SOURCE_DIR}})
find_package(PkgConfig REQUIRED)
casbook_find_optional_module(library late>=2)
file(WRITE ${{PROJECT_SOURCE_DIR}}/version "${{library_VERSION}}")
include_directories("{ROOT}/engine/core")
add_executable(traced traced.cc)
"""


class Case(Scene):
    def setUp(self):
        self.folder = self.make_folder("/var/tmp")  # /dev/shm may forbid programs

    def write(self, name, text):
        file = self.folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file


class LatePackages(Case):
    """The compiler sees only the headers in system/, and the file `packages` stands for the database of dpkg."""

    def setUp(self):
        super().setUp()
        self.write("CMakeLists.txt", PROJECT)
        self.write("traced.cc", '#include "base/trace.h"\nint main() { CASBOOK_TRACE(commit, 7); }\n')
        self.write("system/cstdint", "using uint32_t = unsigned;\n")
        run("cmake", "-B", "build", "-G", "Ninja", f"-DCMAKE_CXX_FLAGS=-std=c++23 -nostdinc -isystem {self.folder}/system",
            f"-DCMAKE_CXX_COMPILER_LAUNCHER={need('ccache')}", f"-DCASBOOK_PACKAGE_DATABASE={self.write('packages', '')}",
            cwd=self.folder)
        self.build_after_installation()

    def build_after_installation(self):
        self.write("packages", "")
        cache = {"CCACHE_DIR": f"{self.folder}/cache", "CCACHE_DEPEND": "1",
                 "CCACHE_SLOPPINESS": "include_file_mtime,include_file_ctime"}
        run("cmake", "--build", "build", cwd=self.folder, env=os.environ | cache)

    def test_the_trace_points_come_and_go_with_their_header(self):
        run(self.folder / "build/traced", code=0)
        header = self.write("system/sys/sdt.h", "#define STAP_PROBEV(provider, point, status) return status\n")
        self.build_after_installation()
        run(self.folder / "build/traced", code=7)
        header.unlink()
        self.build_after_installation()
        run(self.folder / "build/traced", code=0)

    def test_an_optional_header_is_followed(self):
        for place in "first", "second":
            header = self.write(f"{place}/late.h", "")
            self.build_after_installation()
            self.assertEqual((self.folder / "found").read_text(), str(header.parent))
            header.unlink()

    def test_an_optional_library_is_followed(self):
        for installed, expected in ("2", "2"), ("1", ""), ("3", "3"), (None, ""):
            module = self.write("late.pc", f"Name: late\nDescription: late\nVersion: {installed}\n")
            if not installed:
                module.unlink()
            self.build_after_installation()
            self.assertEqual((self.folder / "version").read_text(), expected)


class DemoProgress(Case):
    def run_demo(self, stderr, build_status=0):
        for name, body in {"scripts/setup": "", "bin/cmake": f"echo '[1/2] Building'; exit {build_status}",
                           "build/release/casbook": "echo ok", "build/release/build.ninja": ""}.items():
            self.write(name, f"#!/bin/sh\n{body}\n").chmod(0o755)
        return subprocess.run(shutil.copy(ROOT / "scripts/demo", self.folder / "scripts"), stdout=subprocess.PIPE,
                              stderr=stderr, env={"PATH": f"{self.folder}/bin:{os.environ['PATH']}"}, text=True)

    def test_a_terminal_shows_the_build(self):
        for build_status, expected in (0, (0, "ok\n")), (1, (3, "")):
            screen, terminal = pty.openpty()
            done = self.run_demo(terminal, build_status)
            os.close(terminal)
            self.assertEqual((done.returncode, done.stdout), expected)
            with open(screen) as lines:
                self.assertIn("building casbook", lines.readline())
                self.assertEqual(lines.readline(), "[1/2] Building\n")

    def test_a_pipe_gets_the_build_only_if_it_fails(self):
        self.assertNotIn("[1/2]", self.run_demo(subprocess.PIPE).stderr)
        self.assertIn("[1/2]", self.run_demo(subprocess.PIPE, 1).stderr)


class UnprobedSources(Case):
    def build(self, statement, code):
        source = self.write("source.cc", f"""#include "base/atomic.h"
            #include "lease/recent_clock.h"
            using namespace casbook::base;
            AtomicPair pairs[2];
            uint64_t words[4];
            int main() {{ {statement}; }}""")
        return run(need("g++"), "-std=c++23", "-O2", "-DCASBOOK_UNPROBED=1", f"-I{ROOT}/engine/core", f"-I{ROOT}/include",
                   source, "-o", self.folder / "program", code=code).stderr

    def test_an_unprobed_source_may_include_probes_but_not_call_them(self):
        self.build("pairs->lo.initialise(1)", 0)
        for statement in ("pairs->lo.load_relaxed()", "pairs->cas16_acq_rel({}, {})", "full_fence()", "spin_pause()",
                          "store_words_relaxed(&pairs->lo, words, 4)", "fault_point(FaultPoint::count)",
                          "mutated(Mutant::none)", "arm_fault_from_environment()", "return tuning.begin_slow",
                          "casbook::lease::RecentClock().read(0)"):
            with self.subTest(statement):
                self.assertIn("probed_sources.txt", self.build(statement, 1))


class Conditions(Scene):
    def list_files_with(self, word):
        return {str(file.relative_to(ROOT)) for folder in ("engine", "include") for file in (ROOT / folder).rglob("*")
                if file.suffix in (".h", ".cc", ".c") and word in file.read_text()}

    def test_no_source_looks_for_a_header_itself(self):
        self.assertEqual(self.list_files_with("__has_include"), set())

    def test_code_that_differs_between_the_engines_provides_for_unprobed_sources(self):
        unguarded = self.list_files_with("CASBOOK_INSTRUMENTED") - self.list_files_with("CASBOOK_UNPROBED")
        compiled_twice = {file for file in unguarded if file.startswith("engine/core/") and file.endswith(".cc")}
        # In these, no inline function behaves differently.
        self.assertEqual(unguarded - compiled_twice,
                         {"engine/core/base/inlining.h", "engine/core/base/random_word.h", "engine/core/lease/lines.h"})


main()
