"""The jar and the wheel need no installation, and choose between their own library and the host's.

scripts/test-clients also runs this file with the portable build, in roots that have only a JRE or Python.
"""
import hashlib
import os
import platform
import re
import shutil
import sys
import zipfile
from pathlib import Path

from manual import read_blocks
from scene import LIBRARY, ROOT, Scene, main, need, run
from shipped import BARE_ENV, CLIENTS, INSTALLED_JNI, REPOSITORY, Deployment, compile_java, find_jar, find_wheel, install_wheel

import casbook

ARCHIVES = [f"/usr/lib/{platform.machine()}-linux-gnu/lib{name}.a" for name in ("ssl", "crypto")]

# Each program pays once into each book of its arguments, and then says which libraries it has loaded.
JAVA_APP = """
import casbook.*;
import java.nio.file.*;
import java.util.*;

public class App {
  public static void main(String[] args) throws Exception {
    ClientOptions options = new ClientOptions().directory(Path.of(args[0]));
    List<Client> clients = new ArrayList<>();
    for (int i = 1; i < args.length; i++) {
      Client client = Client.open(args[i], options);
      clients.add(client);
      try (Lease lease = client.call(Request.acquireLease("job")).orThrow()) {
        client.call(Transfer.payment(UUID.randomUUID().toString(), "EUR")
            .debitMinor("bank", 100).creditMinor("alice", 100).guard(lease)).orThrow();
        if (i > 1 && !(clients.get(0).call(Request.releaseLease(lease)) instanceof Outcome.Unresolved)) {
          throw new AssertionError("another client has released the lease");
        }
      }
    }
    String maps = Files.readString(Path.of("/proc/self/maps"));
    System.out.println((maps.contains("libcasbook.so") ? "installed " : "")
        + (maps.contains("libcasbook_jni.so (deleted)") ? "bundled" : ""));
  }
}
"""
PYTHON_APP = """
import sys, uuid
from casbook import Client, Transfer
used = set()
for book in sys.argv[2:]:
    with Client(book, directory=sys.argv[1]) as client, client.lease("job") as lease:
        client.pay(Transfer(uuid.uuid4(), "EUR").debit("bank", 100).credit("alice", 100).guard(lease))
        assert lease.held
        used.add("bundled" if "libcasbook_bundle" in client._native.call.__self__.__file__ else "installed")
print(*sorted(used, reverse=True))
"""
DEPLOYMENTS = """
import java.net.*;

public class Deployments {
  public static void main(String[] args) throws Exception {
    for (int i = 0; i < 180; i++) {
      try (var loader = new URLClassLoader(new URL[] {new java.io.File(args[0]).toURI().toURL()})) {
        ((AutoCloseable) loader.loadClass("casbook.Client").getMethod("open", String.class).invoke(null, args[1])).close();
      }
      if (i % 20 == 0) System.gc();
    }
  }
}
"""
FORK_DURING_A_STALLED_READ = """
import casbook, contextlib, os, sys
with contextlib.suppress(casbook.Error):
    casbook.Client(sys.argv[1])
if os.fork() == 0:
    os._exit(casbook.Client(sys.argv[2]).read_account("bob").available)
sys.exit(os.wait()[1] != 0)
"""
FORKS_DURING_HANDSHAKES = """
import os, sys, threading
from casbook import Client

def connect():
    while True:
        Client(sys.argv[1]).close()

client = Client(sys.argv[1])
for _ in range(4):
    threading.Thread(target=connect, daemon=True).start()
for _ in range(400):
    if os.fork() == 0:
        os._exit(client.read_account("bob", timeout=20).available)
    assert os.wait()[1] == 0
"""


class Application:
    """`run_app` runs a program as in a container, unless `installed` lets it see the build's libraries."""

    root_variable: str

    def enter_root(self):
        root = os.environ.get(self.root_variable)
        if not root:
            return []
        return [need("bwrap"), "--ro-bind", root, "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp",
                "--bind", "/dev/shm", "/dev/shm", "--ro-bind", "/etc/hosts", "/etc/hosts",
                "--tmpfs", "/var/tmp", "--bind", self.app, self.app]

    def test_a_url_is_enough_also_with_tls(self):
        self.assertEqual(self.run_app(self.url, self.tls_url), "bundled")
        self.assertEqual(self.available(), "2.00")

    def test_tls_trusts_only_the_named_or_the_system_authorities(self):
        self.assertIn("certificate is refused", self.run_app(self.tls_host, code=1))
        self.assertIn("certificate is refused", self.run_app(self.tls_url.replace("localhost", "127.0.0.1"), code=1))
        self.assertEqual(self.run_app(self.tls_host, env={"SSL_CERT_FILE": self.authority}), "bundled")
        self.assertEqual(self.available(), "1.00")

    def test_a_name_prefers_the_installed_library_and_a_url_the_bundled_one(self):
        self.assertEqual(self.run_app("till"), "bundled")
        self.assertEqual(self.run_app("till", installed=True), "installed")
        self.assertEqual(self.run_app(self.url, installed=True), "bundled")
        self.assertEqual(self.run_app(self.url, "till", installed=True), "installed bundled")
        self.assertEqual(self.available(), "5.00")

    def test_a_book_of_a_later_format_is_refused(self):
        self.host.run("create later --accounts 4 --payments 100 --sessions 4 --records 256")
        with (self.host.shm / "casbook.later").open("r+b") as file:
            self.assertEqual(file.read(9)[8], self.host.ask("status till")[0]["format"])
            file.seek(8)
            file.write(bytes([99]))
        for installed in False, True:
            self.assertIn("format_newer", self.run_app("later", installed=installed, code=1))


class Jar(Application, Deployment):
    root_variable = "CASBOOK_JAVA_ROOT"

    def setUp(self):
        super().setUp()
        self.jar = Path(shutil.copy(find_jar(), self.app))
        compile_java(self.app, JAVA_APP, self.jar)
        self.temporary = self.app / "tmp"
        self.temporary.mkdir()

    def run_app(self, *books, installed=False, code=0, env={}, options=()):
        place = ["env"] if installed else self.enter_root()
        done = run(*place, "java", "-Xcheck:jni", "-XX:TieredStopAtLevel=1", f"-Djava.io.tmpdir={self.temporary}",
                   f"-Djava.library.path={INSTALLED_JNI if installed else ''}", *options, "-cp", f"{self.app}:{self.jar}",
                   "App", self.host.shm, *books, env=BARE_ENV | env, code=code)
        self.assertEqual(list(self.temporary.iterdir()), [])
        return (done.stdout + done.stderr).strip()

    def test_another_platform_is_named(self):
        said = self.run_app(self.url, options=["-Dos.arch=riscv64"], code=1)
        self.assertRegex(said, r"UnsatisfiedLinkError: .*needs Linux on \w+ with glibc 2.\d+ or later, but this is Linux on riscv64")

    def test_more_deployments_than_a_process_has_thread_keys_for(self):
        (self.app / "Deployments.java").write_text(DEPLOYMENTS)
        run("java", f"-Djava.io.tmpdir={self.temporary}", self.app / "Deployments.java", self.jar, self.tls_url, env=BARE_ENV)

    def test_a_relocated_jar_is_refused(self):
        with zipfile.ZipFile(self.jar) as jar:
            classes = {name: jar.read(name) for name in jar.namelist() if name.endswith(".class")}
        (self.app / "shaded0").mkdir()
        for name, code in (classes | {"App.class": (self.app / "App.class").read_bytes()}).items():
            (self.app / name.replace("casbook", "shaded0")).write_bytes(code.replace(b"casbook", b"shaded0"))
        self.assertIn("do not relocate them to shaded0", self.run_app(self.url, code=1))

    def test_a_missing_temporary_directory_is_named(self):
        self.assertIn("cannot be unpacked into java.io.tmpdir",
                      self.run_app(self.url, options=["-Djava.io.tmpdir=/absent"], code=1))


class Wheel(Application, Deployment):
    root_variable = "CASBOOK_PYTHON_ROOT"

    def setUp(self):
        super().setUp()
        self.site = install_wheel(self.app)

    def run_app(self, *books, installed=False, code=0, env={}):
        place = ["env", f"LD_LIBRARY_PATH={Path(LIBRARY).parent}"] if installed else self.enter_root()
        done = run(*place, "python3", "-c", PYTHON_APP, self.host.shm, *books,
                   env=BARE_ENV | {"PYTHONPATH": self.site} | env, code=code)
        return (done.stdout + done.stderr).strip()

    def test_a_library_that_does_not_load_is_explained(self):
        (self.site / "casbook/bundle/libcasbook_bundle.so").write_text("for another machine")
        self.assertRegex(self.run_app(self.url, code=1), r"ImportError: the wheel's library needs Linux on \w+ with glibc 2")
        self.assertEqual(self.run_app(self.url, installed=True), "installed")

    def test_a_fork_during_a_handshake_leaves_tls_usable(self):
        run(sys.executable, "-c", FORKS_DURING_HANDSHAKES, self.tls_url, env=BARE_ENV | {"PYTHONPATH": self.site})

    def test_a_certificate_that_cannot_be_read_does_not_stop_a_fork(self):
        os.mkfifo(self.app / "stalled")
        run(sys.executable, "-c", FORK_DURING_A_STALLED_READ, f"{self.tls_host}?ca={self.app}/stalled", self.tls_url,
            env=BARE_ENV | {"PYTHONPATH": self.site})


def read_revision(folder, ssl, crypto):
    script = folder / "revision.cmake"
    script.write_text(f"include({ROOT}/engine/bindings/bundle/openssl_revision.cmake)\n"
                      f"read_openssl_revision(revision {ssl} {crypto})\nmessage(${{revision}})\n")
    return run("cmake", "-P", script).stderr.strip()


class Contents(Scene):
    def check_bundle(self, archive, folder):
        """Returns the version of glibc that the library needs."""
        with zipfile.ZipFile(archive) as files:
            for name, words in (("casbook", "Apache License"), ("libssl", "OpenSSL"), ("xxhash", "Yann Collet"),
                                ("libcrypto", "OpenSSL")):
                self.assertIn(words, files.read(f"{folder}/notices/{name}.txt").decode())
            library = files.extract(f"{folder}/libcasbook_bundle.so", self.folder)
        self.assertLessEqual({name.split(".so")[0] for name in re.findall(r"NEEDED +(lib\S+)", run("objdump", "-p", library).stdout)},
                             {"libc", "libm", "libdl", "librt", "libpthread", "libgcc_s"})
        exported = run("nm", "-D", "--defined-only", "--format=just-symbols", library).stdout.split()
        self.assertEqual([name for name in exported if not re.match("casbook_|JNI_OnLoad|PyInit_", name)], [])
        needed = max(map(int, re.findall(r"GLIBC_2\.(\d+)", run("objdump", "-T", library).stdout)))
        self.assertTrue(needed <= 28 or not CLIENTS, needed)
        return needed

    def test_the_wheel_has_its_notices_and_a_true_tag(self):
        wheel = find_wheel(self.folder)
        glibc = self.check_bundle(wheel, "casbook/bundle")
        version = f"{casbook.__version__}+{read_revision(self.folder, *ARCHIVES)}"
        self.assertEqual(wheel.name, f"casbook-{version}-cp310-abi3-manylinux_2_{glibc}_{platform.machine()}.whl")

    def test_a_rebuilt_openssl_raises_the_version(self):
        self.assertEqual(find_jar().name, f"casbook-{casbook.__version__}-{read_revision(self.folder, *ARCHIVES)}.jar")
        ssl, crypto = self.folder / "libssl.a", self.folder / "libcrypto.a"
        revisions = []
        for code, built in ("a", "Tue Sep 30 09:00:00 2025"), ("b", "Tue Sep 30 09:00:00 2025"), ("b", "Fri Apr  3 12:29:32 2026"):
            ssl.write_text(code)
            crypto.write_text(f"\0OpenSSL 3.0.17 1 Jul 2025\0built on: {built} UTC\0")
            revisions.append(read_revision(self.folder, ssl, crypto))
        self.assertEqual([revision.split(".x")[0] for revision in revisions],
                         ["openssl.3.0.17.20250930090000"] * 2 + ["openssl.3.0.17.20260403122932"])
        self.assertEqual(len(set(revisions)), 3)

    def test_the_jar_has_its_notices(self):
        self.check_bundle(find_jar(), "META-INF/casbook")

    def test_each_file_of_the_repository_has_its_checksums(self):
        find_jar("casbook-junit")
        files = [path for path in REPOSITORY.rglob("*") if path.suffix in (".jar", ".pom", ".xml")]
        self.assertEqual(len(files), 9)
        for path in files:
            for algorithm in "md5", "sha1", "sha256", "sha512":
                self.assertEqual(Path(f"{path}.{algorithm}").read_text(), hashlib.new(algorithm, path.read_bytes()).hexdigest())

    def test_the_manual_names_what_the_repository_has(self):
        find_jar()
        snippet, = (block.text for block in read_blocks("engine/docs/client.md") if block.language == "xml")
        group, name, version = (re.search(f"<{tag}>(.*?)<", snippet)[1] for tag in ("groupId", "artifactId", "version"))
        offered = re.search("<release>(.*?)<", (REPOSITORY / group / name / "maven-metadata.xml").read_text())[1]
        self.assertEqual(offered.split("-openssl.")[0], version.split("-openssl.")[0])
        self.assertTrue((REPOSITORY / group / name / offered / f"{name}-{offered}.pom").exists())


main()
