"""An account cannot be overdrawn unless its owner says so, however it is opened."""
from casbook import Client
from scene import Host, Scene, main

HEADER = "payment_id,debit_account,credit_account,amount,ledger\n"


class DefaultLimits(Scene):
    def write(self, text):
        (path := self.folder / "file.csv").write_text(text)
        return path

    def minimum(self, host, account):
        return host.ask(f"account show till {account}")[0]["min_available"]

    def test_the_command_opens_an_account_that_cannot_be_overdrawn(self):
        host = self.served_host()
        host.run("account open till plain --ledger EUR")
        host.run("account open till capped --ledger EUR --max-available 5")
        for payer in "plain", "capped":
            refusal, = host.ask(f"pay till --id {payer} --debit {payer} --credit bob --amount 0.01", 1)
            self.assertIn("insufficient_available", refusal.values())
        host.run("account set till plain --min-available none")
        host.run("account set till plain --max-available 9")
        host.run("pay till --id large --debit plain --credit bob --amount 1000000")

    def test_apply_opens_payees_with_a_minimum_and_no_payer(self):
        host = self.served_host()
        rows = self.write(HEADER + "a,bank,carol,2,EUR\nb,bnak,dave,1000000,EUR\nc,carol,bob,3,EUR\nd,carol,bob,2,EUR\n")
        self.assertEqual(host.ask(f"apply till {rows} --open-accounts --check", None)[0]["would_execute"], 2)
        summary, = host.ask(f"apply till {rows} --open-accounts", 1)
        self.assertEqual((summary["executed"], summary["first_opened"], summary["reasons"]),
                         (2, ["carol", "dave"], {"account_missing": 1, "insufficient_available": 1}))
        self.assertEqual(self.minimum(host, "dave"), "0.00")
        self.assertIn("account_missing", host.run("account show till bnak", 1).stderr)

    def test_an_import_needs_the_word_none_and_a_listing_writes_it(self):
        host = Host(self).start()
        host.run("ledger open till EUR --scale 2")
        accounts = self.write("account,ledger,balance,min_available\nbank,EUR,-5.00,none\nalice,EUR,5.00,\n")
        host.run(f"account import till {accounts}")
        copy = Host(self).start()
        copy.run("ledger open till EUR --scale 2")
        copy.run(f"account import till {self.write(host.run('account list till --csv').stdout)}")
        unlisted = self.write("account,ledger\nbob,EUR\n")
        copy.run(f"account import till {unlisted}")
        self.assertEqual([self.minimum(copy, account) for account in ("bank", "alice", "bob")], [None, "0.00", "0.00"])

    def test_a_follower_forwards_the_absence_of_a_minimum(self):
        group = self.served_group()
        leader = group.leader()
        follower = next(host for host in group if host is not leader)
        with Client("till", directory=follower.shm) as client:
            client.open_account("source", "EUR", min_available=None)
            client.open_account("plain", "EUR")
            self.assertEqual([client.read_account(name).min_available for name in ("source", "plain")], [None, 0])
            client.change_account("plain", limits=(None, None))
        self.assertIsNone(self.minimum(leader, "plain"))


if __name__ == "__main__":
    main()
