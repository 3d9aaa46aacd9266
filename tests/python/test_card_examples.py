"""Runs the installed card services with 2,000 concurrent customers, and kills the leader under them."""
import os
import shutil
import sys
import tempfile
import time
from pathlib import Path

from scene import BUILD, PATIENCE, ROOT, Group, Host, Process, Scene, main, need, run, until

import casbook

CUSTOMERS = 2000
BOOK = f"cards{os.getpid()}"


class CardHost(Host):
    # The table of holds has to grow.
    arena_limits = {"accounts": 4000, "payments": 200000, "holds": 4000, "sessions": 16, "records": 32768}
    has_page = False

    def use_default_directory(self):
        self.config.write_text(self.config.read_text().replace(str(self.shm), "/dev/shm"))
        self.shm = Path("/dev/shm")
        self.env["CASBOOK_DIR"] = "/dev/shm"
        self.owner.addCleanup(lambda: [file.unlink() for pattern in (f"*.{BOOK}", f"*.{BOOK}.*")
                                       for file in self.shm.glob(pattern)])


class CardExamples(Scene):
    @classmethod
    def setUpClass(cls):
        cls.prefix = Path(tempfile.mkdtemp(dir="/var/tmp"))
        cls.addClassCleanup(shutil.rmtree, cls.prefix)
        run("cmake", "--install", BUILD, "--prefix", cls.prefix)
        shutil.copytree(ROOT / "engine/bindings/python/casbook", cls.prefix / "python/casbook")
        cls.examples = cls.prefix / "share/casbook/examples"
        (library,) = cls.prefix.glob("lib*/**/libcasbook.so")
        cls.env = {"PATH": os.environ["PATH"], "LD_LIBRARY_PATH": str(library.parent),
                   "PYTHONPATH": str(cls.prefix / "python")}
        run(need("g++"), "-std=c++20", "-Wall", "-Werror", f"-I{cls.prefix}/include", cls.examples / "card_service.cc",
            library, "-o", cls.prefix / "card_service")

    def start_cluster(self):
        self.hosts = Group(CardHost(self, node, BOOK) for node in (1, 2, 3))
        self.own = self.hosts[0]
        self.own.use_default_directory()
        self.hosts.configure()
        for host in self.hosts:
            host.start()
        self.hosts.run(f"ledger open {BOOK} EUR --scale 2")
        cards = " ".join(f"card-{n}" for n in range(CUSTOMERS))
        self.hosts.run(f"account open {BOOK} {cards} shop fees --ledger EUR --min-available none --durable")
        for host in self.hosts:
            host.start_gateway("--listen", host.gateway_endpoint, "--socket", "none")
        self.orders = 0

    def await_current(self, host):
        until(lambda: host.run(f"balance {BOOK} fees", None).returncode == 0, host.daemon.said)

    def try_kill_during_run(self, command, victim):
        """Adds two orders for each customer, whose earlier ones are replayed. Returns whether the kill was in time."""
        until(lambda: victim.leads() or self.hosts.leader().run(f"cluster transfer {BOOK} {victim.node}", None) is None)
        self.await_current(victim)
        fees_before = 16 * CUSTOMERS * self.orders
        self.orders += 2
        with casbook.Client(BOOK, directory=victim.shm, level=casbook.Level.MEMORY) as client:
            service = Process(self, *command, CUSTOMERS, self.orders, env=self.env, cwd=self.prefix)
            while service.poll() is None and client.read_account("fees").available == fees_before:
                time.sleep(0.001)
            victim.kill()
        (shop,) = victim.ask(f"balance {BOOK} shop --memory")
        was_in_time = int(shop["available"].replace(".", "")) != 684 * CUSTOMERS * self.orders
        victim.start().start_gateway("--listen", victim.gateway_endpoint, "--socket", "none")
        self.assertEqual((service.wait(3 * PATIENCE), service.said()), (0, ""))
        return was_in_time

    def expect_exact_totals(self):
        expected = {f"card-{n}": (-700 * self.orders, 0) for n in range(CUSTOMERS)}
        expected.update(shop=(684 * CUSTOMERS * self.orders, 0), fees=(16 * CUSTOMERS * self.orders, 0))
        for host in self.hosts:
            self.await_current(host)
            with casbook.Client(BOOK, directory=host.shm) as client:
                balances = {account: client.read_account(account) for account in expected}
            self.assertEqual({account: (one.available, one.held) for account, one in balances.items()}, expected)

    def run_through_failovers(self, *command):
        self.start_cluster()
        url = "redis://" + ",".join(host.gateway_endpoint for host in self.hosts)
        for book, victim in (BOOK, self.own), (BOOK, self.hosts[1]), (url, self.own):
            self.assertTrue(any(self.try_kill_during_run([*command, book], victim) for _ in range(5)))
            self.expect_exact_totals()

    def test_cpp(self):
        self.run_through_failovers(self.prefix / "card_service")

    def test_python(self):
        if not list(self.prefix.glob("lib*/**/*.abi3.so")):
            self.skipTest("casbook was built without Python's headers (scripts/setup test)")
        self.run_through_failovers(sys.executable, self.examples / "card_service.py")

    def test_java(self):
        jar = self.prefix / "share/java/casbook.jar"
        if not jar.exists():
            self.skipTest("casbook was built without a JDK (scripts/setup test)")
        run(need("javac"), "-cp", jar, "-d", self.prefix, self.examples / "CardService.java")
        self.run_through_failovers(need("java"), "-cp", f"{jar}:{self.prefix}", "CardService")


main()
