"""Commands that work out the ledger themselves, open several accounts, or ask before they act."""
import os
import pty
import subprocess

from scene import PATIENCE, Host, Scene, main, open_accounts


class Commands(Scene):
    def setUp(self):
        super().setUp()
        self.host = Host(self)
        self.host.run("create till --accounts 16 --payments 100")
        open_accounts(self.host)
        self.host.run("ledger open till JPY --scale 0")
        self.host.run("account open till tokyo osaka --ledger JPY --min-available none")

    def available(self, account):
        return self.host.ask(f"balance till {account}")[0]["available"]

    def test_the_accounts_determine_the_ledger_and_its_scale(self):
        self.host.run("pay till --id 1 --debit bank --credit alice --amount 1.50")
        self.host.run("pay till --id 2 --debit tokyo --credit osaka --amount 150")
        self.host.run("payment link till --pay 3,alice,bob,1 --pay 4,osaka,tokyo,50,,Fee")
        self.assertEqual([self.available(name) for name in ("alice", "bob", "osaka")], ["0.50", "1.00", "100"])
        again, = self.host.ask("pay till --id 1 --debit bank --credit alice --amount 1.50 --ledger EUR")
        self.assertTrue(again["replayed"])
        self.assertIn("amount", self.host.run("pay till --id 5 --debit tokyo --credit osaka --amount 1.50", 2).stderr)

    def test_accounts_of_two_ledgers_or_of_none_are_refused(self):
        for line, outcome in [("pay till --id 1 --debit bank --credit tokyo --amount 1", "ledger_mismatch"),
                              ("payment link till --pay 1,bank,tokyo,1", "ledger_mismatch"),
                              ("pay till --id 1 --debit eve --credit alice --amount 1", "account_missing"),
                              ("pay till --id 1 --debit eve --credit tom --amount 1", "account_missing"),
                              ("payment link till --pay 1,eve,tom,1", "account_missing")]:
            with self.subTest(line):
                self.assertEqual(self.host.ask(line, 1)[0]["outcome"], outcome)
        self.assertIn("the amount is in EUR", self.host.run("pay till --id 1 --debit bank --credit tokyo --amount 1", 1).stderr)
        self.assertEqual([self.available("bank"), self.available("tokyo")], ["0.00", "0"])

    def test_several_accounts_are_checked_before_any_is_opened(self):
        self.host.run(f"account open till first {'x' * 65} --ledger EUR", 2)
        self.host.run("account open till first [a,b] --ledger EUR", 2)
        self.host.run("balance till first", 1)
        refusal, = self.host.ask("account open till first tokyo last --ledger EUR --min-available none", 1)
        self.assertEqual((refusal["account"], refusal["outcome"]), ("tokyo", "account_exists"))
        self.host.run("balance till first", 1)
        answers = self.host.ask("account open till [a,b] alice last --ledger EUR --min-available 0")
        self.assertEqual({answer["account"] for answer in answers}, {"[a,b]", "alice", "last"})

    def destroy_on_terminal(self, typed, *options):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, typed)
        done = subprocess.run(["casbook", "destroy", "till", *options], stdin=theirs, stdout=theirs, stderr=theirs,
                              env=self.host.env, timeout=PATIENCE)
        os.write(theirs, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(ours, 4096)
        return done.returncode, b"[y/N]" in shown, (self.host.shm / "casbook.till").exists()

    def test_destroy_asks_on_a_terminal_only(self):
        for typed in b"\n", b"no\n", b"\x04":
            self.assertEqual(self.destroy_on_terminal(typed), (1, True, True))
        self.assertEqual(self.destroy_on_terminal(b"y\n"), (0, True, False))
        self.assertEqual(self.destroy_on_terminal(b""), (3, False, False))
        self.host.run("create till --accounts 16 --payments 100")
        self.assertEqual(self.destroy_on_terminal(b"", "--yes"), (0, False, False))
        self.host.run("create till --accounts 16 --payments 100")
        self.host.run("destroy till", stdin=subprocess.DEVNULL)


main()
