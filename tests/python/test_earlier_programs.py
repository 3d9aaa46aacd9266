"""Programs of earlier releases work with this one. scripts/test-upgrade builds those releases."""
import os
import re
import shutil
import sys
from pathlib import Path

from scene import BUILD, LIBRARY, ROOT, Host, Scene, main, need, run
from shipped import BARE_ENV, find_jar, install_wheel

from casbook import Client, Declined, Transfer

PYTHON_PROGRAM = """import casbook
with casbook.Client("shop") as shop:
    shop.pay(casbook.Transfer("order-2", "EUR").debit("alice", 250).credit("bank", 250))
print(casbook.__version__)"""


class Programs(Scene):
    def setUp(self):
        super().setUp()
        if not os.environ.get("CASBOOK_RELEASE_04"):
            self.skipTest("scripts/test-upgrade builds the earlier releases")
        self.host = Host(self, book="shop").start()
        self.host.run("ledger open shop EUR --scale 2")
        self.host.run("account open shop bank alice --ledger EUR --min-available none")
        self.env = os.environ | {"LD_LIBRARY_PATH": str(Path(LIBRARY).parent)}

    def tree_of(self, release):
        return Path(os.environ[f"CASBOOK_RELEASE_{release}"]).parent

    def compile_readme(self, release):
        source = re.search(r"^```cpp.*?\n(.*?)^```", (self.tree_of(release) / "source/README.md").read_text(), re.S | re.M)
        program = self.make_folder("/var/tmp") / "pay"
        run("g++", "-std=c++20", "-O2", f"-I{ROOT}/include", "-x", "c++", "-", "-x", "none", LIBRARY, "-o", program,
            input=source[1])
        return program

    def run_on_host(self, *words, code=0):
        """The programs look for their book in /dev/shm."""
        return run(need("unshare"), "--map-root-user", "--mount", "sh", "-c", 'mount --bind "$0" /dev/shm && exec "$@"',
                   self.host.shm, *words, env=self.env, code=code).stdout

    def expect_one_payment(self):
        self.assertEqual(self.host.ask("balance shop alice")[0]["available"], "-2.50")

    def test_the_program_of_the_readme_of_release_04_compiles_and_runs(self):
        self.run_on_host(self.compile_readme("04"))
        self.expect_one_payment()

    def install(self):
        prefix = self.make_folder("/var/tmp")
        run("cmake", "--install", BUILD, "--prefix", prefix)
        self.env = BARE_ENV | {"LD_LIBRARY_PATH": next(prefix.rglob("libcasbook.so.4")).parent}
        return prefix

    def test_the_jar_of_release_04_works_on_an_installation_of_this_release(self):
        examples = self.tree_of("04") / "source/engine/examples"
        jar = shutil.copy(self.tree_of("04") / "java/share/java/casbook.jar", self.make_folder("/var/tmp"))
        java = need("java"), f"-Djava.library.path={self.install()}/lib/casbook", "-cp", jar
        self.assertEqual(self.run_on_host(*java, examples / "TopUp.java"), "2.50\n")
        self.host.run("account open shop card-0 shop fees --ledger EUR --min-available none")
        url = "redis://" + self.host.start_gateway("--listen", self.host.gateway_endpoint).endpoint
        for orders, book in (1, "shop"), (2, url):
            self.run_on_host(*java, examples / "CardService.java", book, 1, orders)
            self.assertEqual(self.host.ask("balance shop card-0")[0]["available"], f"-{7 * orders}.00")

    def test_the_jar_and_the_wheel_use_their_own_library_on_a_host_of_release_04(self):
        tree = self.tree_of("04")
        self.host = Host(self, book="shop")
        self.host.program = tree / "casbook"
        self.host.start().run("ledger open shop EUR --scale 2")
        self.host.run("account open shop bank alice --ledger EUR --min-available=-100")
        self.env = BARE_ENV | {"LD_LIBRARY_PATH": tree / "engine", "PYTHONPATH": install_wheel(self.make_folder("/var/tmp"))}
        self.run_on_host(sys.executable, "-c", PYTHON_PROGRAM)
        self.expect_one_payment()
        self.assertEqual(self.run_on_host("java", f"-Djava.library.path={tree}/java/lib/casbook", "-cp", find_jar(),
                                          ROOT / "engine/examples/TopUp.java"), "2.50\n")

    def test_the_python_package_of_release_04_pays(self):
        self.env["PYTHONPATH"] = str(self.tree_of("04") / "source/engine/bindings/python")
        self.assertEqual(self.run_on_host(sys.executable, "-c", PYTHON_PROGRAM), "0.4.0\n")
        self.expect_one_payment()

    def test_the_client_works_with_a_daemon_and_a_gateway_of_release_04(self):
        host = Host(self)
        host.program = Path(os.environ["CASBOOK_RELEASE_04"])
        (self.folder / "users").write_text("default nopass read pay manage lease settings\n")
        gateway = host.start().start_gateway("--listen", host.gateway_endpoint, "--users", self.folder / "users")
        for payee, book in ("remote", f"redis://{gateway.endpoint}"), ("local", "till"):
            with self.subTest(payee), Client(book, directory=host.shm) as client, client.lease("job", wait=5) as lease:
                client.open_ledger("EUR", 2)
                client.open_account("bank", "EUR", min_available=None)
                cursor = next(client.follow()).next
                transfer = Transfer(payee, "EUR").debit("bank", 5).credit(payee, 5).guard(lease)
                self.assertRaises(Declined, client.pay, transfer)
                client.open_account(payee, "EUR")
                self.assertEqual(client.pay(transfer).position, client.find_payment(payee).position)
                for pages in client.follow(cursor, wait=60), client.statement(payee):
                    self.assertEqual([each.id for each in next(pages).items], [payee])
                client.pay(Transfer.refund(f"{payee}-back", "EUR", payee))
                client.open_account("shop", "EUR")
                client.pay(Transfer.hold(f"{payee}-hold", "EUR", 60).debit("bank", 5))
                client.pay(Transfer.capture(f"{payee}-sale", "EUR", f"{payee}-hold").credit("shop", 5))
                self.assertEqual(client.read_settings(), {})
                client.close_account(payee)
        host.reboot().run("fsck till")


main()
