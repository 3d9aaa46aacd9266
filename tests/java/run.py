#!/usr/bin/env python3
"""Serves a book and runs the JUnit tests on it. Start it with `ctest -L java`, which passes the class path.

It uses the `java` on the PATH. The test of virtual threads is skipped unless that is Java 21 or later.
"""
import os
import re
import shutil
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path += [str(Path(__file__).resolve().parents[2] / folder) for folder in ("scripts", "tests/support/python")]
from scene import BUILD, ROOT, Scene, Host, main, run

CLASSES = BUILD / "tests/java/classes"
JAR = BUILD / "java/share/java/casbook.jar"
LIBRARY = BUILD / "java/lib/casbook/libcasbook_jni.so"
JAVA = "java", "-Xcheck:jni", "-XX:TieredStopAtLevel=1"


class Served(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.host = Host(self).start()

    def run_junit(self, book: str) -> None:
        done = run(*JAVA, "-Djdk.virtualThreadScheduler.maxPoolSize=1", f"-Dbook={book}", f"-Ddirectory={self.host.shm}",
                   "-Djava.util.concurrent.ForkJoinPool.common.parallelism=2", f"-Ddaemon={self.host.daemon.pid}",
                   "-cp", f"{CLASSES}:{os.environ['CASBOOK_CLASS_PATH']}", "org.junit.platform.console.ConsoleLauncher",
                   "--scan-class-path", CLASSES, "--fail-if-no-tests", "--disable-banner", "--disable-ansi-colors",
                   code=None, cwd=self.folder, env=self.host.env)
        print(done.stdout, done.stderr)
        self.assertEqual(done.returncode, 0)
        self.assertNotRegex(done.stdout + done.stderr, "in native method|WARNING: JNI|Warning: |Exception in thread")


class ByName(Served):
    def test_junit(self) -> None:
        self.run_junit(self.host.book)

    def test_requests_end_after_the_heap_was_full(self) -> None:
        done = run(*JAVA, "-Xmx16m", "-XX:+UseSerialGC", "-cp", f"{CLASSES}:{JAR}", "FullHeap", self.host.book,
                   self.host.shm, cwd=self.folder)
        self.assertRegex(done.stdout, r"^((Paid|Unresolved.*the client is closed).*\n){2}$")

    def test_refunds_on_a_nearly_full_stack_are_paid(self) -> None:
        done = run(*JAVA, "-Xss256k", "-Xint", "-XX:-CreateCoredumpOnCrash", "-cp", f"{CLASSES}:{JAR}", "FullStack",
                   self.host.book, self.host.shm, cwd=self.folder)
        self.assertEqual(done.stdout, "100.00\n")


class ByUrl(Served):
    def test_junit(self) -> None:
        users = self.folder / "users"
        users.touch(0o600)
        users.write_text("default nopass pay read lease manage settings\n")
        self.run_junit("redis://" + self.host.start_gateway("--listen", "127.0.0.1:0", "--users", users).endpoint)


class Loading(Served):
    def open_client(self, jar: object, option: str, code: int) -> str:
        done = run(*JAVA, option, "-cp", f"{CLASSES}:{jar}", "ClientDriver", self.host.book, self.host.shm,
                   input="funds\nnobody\n", code=code, cwd=self.folder)
        return done.stdout + done.stderr

    def test_a_copied_jar_finds_the_library_by_either_property(self) -> None:
        jar = shutil.copy(JAR, self.folder)
        for option in f"-Djava.library.path={LIBRARY.parent}", f"-Dcasbook.jni={LIBRARY}":
            self.assertIn("error=account_missing", self.open_client(jar, option, 0))

    def test_a_missing_library_is_named(self) -> None:
        self.assertRegex(self.open_client(JAR, "-Dcasbook.jni=absent.so", 1), "no native library: absent.so of casbook.jni is missing")

    def open_client_of_release(self, version: str, interface_change: int, code: int) -> str:
        source = (BUILD / "engine/bindings/java/generated/casbook/Release.java").read_text()
        source = re.sub(r'".*"', f'"{version}"', source).replace("INTERFACE =", f"INTERFACE = {interface_change} +")
        (self.folder / "Release.java").write_text(source)
        run("javac", "-d", self.folder / "other", self.folder / "Release.java")
        return self.open_client(f"{self.folder}/other:{JAR}", f"-Dcasbook.jni={LIBRARY}", code)

    def test_a_jar_with_another_interface_is_refused(self) -> None:
        for change in -1, 1:
            self.assertIn("Rebuild the program with the jar", self.open_client_of_release("9.0.0", change, 1))

    def test_a_jar_of_another_release_with_the_same_interface_is_accepted(self) -> None:
        self.assertIn("error=account_missing", self.open_client_of_release("9.0.0", 0, 0))

    def test_every_code_is_generated(self) -> None:
        codes = re.findall(r"CASBOOK_CODE\(\s*(\w+),\s*(\d+)", (ROOT / "include/casbook/result.h").read_text())
        generated = (BUILD / "engine/bindings/java/generated/casbook/Code.java").read_text()
        self.assertEqual(re.findall(r"(\w+)\((\d+)\),", generated.lower()), [("unknown", "0"), *codes])


main()
