"""The jars and the wheel as an application gets them, and a book with gateways for such applications.

CASBOOK_CLIENTS names the output of scripts/build-clients. Without it, they come from the build tree.
"""
import os
import sys
import unittest
from pathlib import Path

from scene import BUILD, ROOT, Host, Scene, issue_certificate, need, open_accounts, run

import casbook

CLIENTS = os.environ.get("CASBOOK_CLIENTS")
REPOSITORY = Path(CLIENTS or BUILD / "java/share") / "maven-repo"
INSTALLED_JNI = BUILD / "java/lib/casbook"
BARE_ENV = {"PATH": "/usr/bin:/bin"}


def find_jar(name="casbook"):
    need("java")
    poms = list(REPOSITORY.glob(f"casbook/{name}/{casbook.__version__}*/*.pom"))
    if not poms or not (CLIENTS or (BUILD / "engine/bindings/java/bundle").exists()):
        raise unittest.SkipTest(f"this build has no {name} jar with native code")
    pom, = poms
    return pom.with_suffix(".jar")


def find_wheel(folder):
    """Builds it in the folder, unless it is built already."""
    bundle = BUILD / "engine/bindings/python/bundle"
    if not CLIENTS and not bundle.exists():
        raise unittest.SkipTest("this build has no wheel")
    if not CLIENTS:
        run("cmake", f"-Dpython={sys.executable}", f"-Dbundle={bundle}", f"-Doutput={folder}/wheel",
            "-P", ROOT / "engine/bindings/python/wheel.cmake", env={"PATH": os.environ["PATH"]})
    wheel, = Path(CLIENTS or folder / "wheel").glob("*.whl")
    return wheel


def install_wheel(folder):
    """Returns the folder for PYTHONPATH."""
    run(sys.executable, "-m", "pip", "install", "--no-index", "--no-cache-dir", "--disable-pip-version-check",
        "--target", folder / "site", find_wheel(folder), env=BARE_ENV)
    return folder / "site"


def compile_java(folder, source, *jars):
    """`source` has the class App."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "App.java").write_text(source)
    run(need("javac"), "-J-XX:TieredStopAtLevel=1", "-cp", ":".join(map(str, jars)), folder / "App.java")


class Deployment(Scene):
    """`app` is a folder from which programs may run. `url` and `tls_url` lead to the book."""

    def setUp(self):
        super().setUp()
        self.app = self.make_folder("/var/tmp")
        self.host = self.start_host()
        open_accounts(self.host)
        users = self.folder / "users"
        users.write_text("default nopass read pay manage lease settings\n")
        self.url = "redis://" + self.host.start_gateway("--listen", self.host.gateway_endpoint, "--users", users).endpoint
        secure = self.host.start_gateway("--listen", "127.0.0.1:0", "--socket", "none", "--users", users,
                                         *issue_certificate(self.host, 1, 1))
        self.authority = self.app / "authority.pem"
        self.authority.write_bytes((self.host.folder / "tls.pem").read_bytes())
        self.tls_host = f"rediss://localhost:{secure.address[1]}"
        self.tls_url = f"{self.tls_host}?ca={self.authority}"

    def start_host(self):
        return Host(self).start()

    def available(self):
        return self.host.ask("balance till alice")[0]["available"]
