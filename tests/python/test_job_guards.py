"""The payments of a job under `lease run` end with its lease, although the job names no guard."""
import sys

from client_scene import ClientScene
from payment_files import HEADER
from scene import Host, main, open_accounts, run

CLIENT = """
import casbook, sys
with casbook.Client(sys.argv[1], directory=sys.argv[2]) as client:
    try:
        client.pay(casbook.Transfer(sys.argv[3], "EUR").debit("bank", 100).credit("alice", 100))
    except casbook.Error as error:
        sys.exit(error.code)
"""


class ByName(ClientScene):
    def payers(self, n):
        """Returns command lines that give alice 1.00 each."""
        rows, accounts = self.folder / f"{n}.csv", self.folder / f"accounts{n}.csv"
        rows.write_text(f"{HEADER},reference\nf{n},bank,alice,1,EUR,{n}\n")
        accounts.write_text(f"account,ledger,balance\nnew{n},EUR,1.00\n")
        self.host.run(f"hold place till --id h{n} --debit bank --amount 1 --ttl 1h")
        self.host.run(f"pay till --id back{n} --debit alice=1 --credit bank=1")
        return [["casbook", *line.split()] for line in (
            f"pay {self.book} --id p{n} --debit bank=1 --credit alice=1",
            f"payment link {self.book} --pay l{n},bank,alice,1", f"refund {self.book} back{n} --id r{n}",
            f"hold capture {self.book} h{n} --id c{n} --credit alice", f"apply {self.book} {rows}",
            f"account import {self.book} {accounts} --partial")]

    def client_payer(self, id):
        return [sys.executable, "-c", CLIENT, self.book, self.host.shm, id]

    def under(self, lease, host=None):
        return ["casbook", "lease", "run", "till", lease, "--dir", (host or self.host).shm, "--"]

    def ended_job(self, lease):
        """Returns the environment of a job that has outlived its lease."""
        variables = run(*self.under(lease), "env", "-0", env=self.host.env).stdout
        return dict(each.split("=", 1) for each in variables.split("\0") if each)

    def setUp(self):
        super().setUp()
        self.host.run("pay till --id funds --debit bank=5 --credit alice=5")

    def test_a_job_pays_only_while_it_has_its_lease(self):
        for payer in *self.payers(1), self.client_payer("client1"):
            run(*self.under("night"), *payer, env=self.host.env)
        self.assertEqual((self.available(), self.available("new1")), (1000, 100))
        for id, leases in ("p1", ["night"]), ("f1", ["casbook.apply.pain.001", "night"]), ("client1", ["night"]):
            shown = self.host.ask(f"payment show till {id}")[0]["leases"]  # in the order of their cells
            self.assertCountEqual([each["lease"] for each in shown], leases)
        late, payers = self.ended_job("night"), self.payers(2)
        for payer, status in zip([*payers, self.client_payer("client2")], (1, 1, 1, 1, 4, 4, 1), strict=True):
            self.assertIn("lease_missing", run(*payer, env=late, code=status).stderr, payer)
        self.assertEqual((self.available(), self.available("new2")), (900, 0))
        for payer in payers:
            run(*payer, "--unguarded", env=late)
        self.assertEqual((self.available(), self.available("new2")), (1400, 100))

    def test_a_void_in_a_job_needs_its_own_id(self):
        self.host.run("hold place till --id h --debit alice --amount 1 --ttl 1h")
        rows = self.folder / "void.csv"
        rows.write_text(f"{HEADER},payment_kind\nfirst,bank,alice,1,EUR,payment\nh,alice,,1,EUR,hold_void\n")
        late, void = self.ended_job("night"), ["casbook", "hold", "void", self.book, "h"]
        for command in void, ["casbook", "apply", self.book, rows], ["casbook", "apply", self.book, rows, "--check"]:
            self.assertIn("its own payment ID", run(*command, env=late, code=2).stderr)
        client = CLIENT.replace('Transfer(sys.argv[3], "EUR").debit("bank", 100).credit("alice", 100)',
                                'Transfer.void_hold("h")')
        self.assertIn("bad_argument", run(sys.executable, "-c", client, self.book, self.host.shm, env=late, code=1).stderr)
        self.assertIn("lease_missing", run(*void, "--id", "late", env=late, code=1).stderr)
        self.assertEqual(self.available(), 400)
        run(*self.under("night"), *void, "--id", "v", env=self.host.env)
        self.assertEqual(self.available(), 500)
        run(*void, "--unguarded", env=late)

    def test_an_inner_lease_does_not_replace_the_outer_one(self):
        late = self.ended_job("outer")
        for payer in self.payers(1)[0], self.client_payer("client"):
            self.assertIn("lease_missing", run(*self.under("inner"), *payer, env=late, code=1).stderr)
            run(*self.under("outer"), *self.under("inner"), *payer, env=self.host.env)
        self.assertEqual(len(self.host.ask("payment show till p1")[0]["leases"]), 2)

    def test_a_lease_of_another_book_guards_nothing_here(self):
        other = Host(self)
        other.run("create till --accounts 16 --payments 100 --records 64")
        open_accounts(other)
        elsewhere = [*self.under("night", other), "env", f"CASBOOK_DIR={self.host.shm}"]
        pay = self.payers(1)[0]
        self.assertIn("--unguarded", run(*elsewhere, *pay, env=self.host.env, code=2).stderr)
        self.assertIn("bad_argument", run(*elsewhere, *self.client_payer("c"), env=self.host.env, code=1).stderr)
        self.assertEqual(self.available(), 400)
        run(*self.under("day"), *elsewhere, *pay, env=self.host.env)
        self.assertEqual([each["lease"] for each in self.host.ask("payment show till p1")[0]["leases"]], ["day"])


class ByUrl(ByName):
    by_url = True


main()
