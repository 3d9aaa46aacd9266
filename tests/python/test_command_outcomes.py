"""A payment exits with status 1 exactly if the client declines it, and such a decline is final."""
from client_scene import ClientScene, top_up
from harness.wire import Wire
from doubts import confirming_options
from payment_files import HEADER
from scene import main

from casbook import Declined, Transfer, Unresolved


class ByName(ClientScene):
    def write_row(self, row):
        path = self.folder / "rows.csv"
        path.write_text(f"{HEADER}\n{row}\n")
        return path

    def test_the_status_is_what_the_client_makes_of_the_same_request(self):
        self.client.pay(top_up("paid"))
        cases = (("insufficient_available", "a", "bob", "alice", 1), ("account_missing", "b", "bank", "carol", 1),
                 ("payment_conflict", "paid", "bank", "bob", 4))
        for code, id, payer, payee, status in cases:
            for line in (f"pay {self.book} --id {id} --debit {payer} --credit {payee} --amount 1",
                         f"payment link {self.book} --pay {id},{payer},{payee},1"):
                self.assertEqual(self.host.ask(line, status)[0]["outcome"], code, line)
            line = f"apply {self.book} {self.write_row(f'{id},{payer},{payee},1,EUR')}"
            if code == "payment_conflict":
                line += " " + confirming_options(self.host.run(line, 2).stderr)
            self.assertEqual(self.host.ask(line, status)[0]["reasons"], {code: 1})
            with self.raises(Declined if status == 1 else Unresolved, code):
                self.client.pay(Transfer(id, "EUR").debit(payer, 100).credit(payee, 100))
        for line, status in (("hold place {} --id paid --debit bank --amount 1 --ttl 1h", 4),
                             ("refund {} paid --id paid", 2), ("refund {} none --id r", 1),
                             ("hold capture {} none --id c --credit bob", 1),
                             ("hold capture {} none --id paid --credit bob", 4), ("hold void {} none", 1)):
            self.host.run(line.format(self.book), status)

    def test_a_delayed_attempt_cannot_overturn_a_decline(self):
        wire = Wire(self.host.gateway.address)
        self.addCleanup(wire.socket.close)
        for id, line in (("one", "pay {} --id one --debit bank --credit one --amount 1"),
                         ("row", f"apply {{}} {self.write_row('row,bank,row,1,EUR')}")):
            stamp = self.host.ask("status till")[0]["position"]
            self.host.run(line.format(self.book), 1)
            self.client.open_account(id, "EUR")
            late = wire(*f"CASBOOK.PAY {id} EUR DEBIT bank 1 CREDIT {id} 1 STAMP {stamp}".split())
            self.assertIn("wait_cancelled", str(late))
            self.assertEqual(self.available(id), 0)

    def test_the_retry_of_a_paid_id_is_not_declined_while_the_daemon_is_down(self):
        self.client.pay(top_up("paid"))
        self.host.daemon.end()
        self.host.run(f"pay {self.book} --id paid --debit bank --credit alice --amount 1 --timeout 200ms", 4)
        self.host.run(f"apply {self.book} {self.write_row('paid,bank,alice,1,EUR')} --timeout 200ms", 4)
        with self.assertRaises(Unresolved):
            self.client.pay(top_up("paid"), timeout=0.2)
        self.host.gateway.end()
        self.host.clear_shm()
        self.host.run(f"pay {self.book} --id paid --debit bank --credit alice --amount 1 --timeout 200ms", 4)
        self.host.run(f"apply {self.book} {self.write_row('paid,bank,alice,1,EUR')} --timeout 200ms", 4)

    def test_no_ledger_differs_from_another_only_in_case(self):
        self.assertIn("the book has EUR", self.host.run(f"ledger open {self.book} eur --scale 2", 2).stderr)
        with self.raises(Declined, "bad_argument"):
            self.client.open_ledger("Eur", 2)
        self.host.run(f"ledger open {self.book} EUR --scale 2")
        self.assertEqual([each["ledger"] for each in self.host.ask("ledger list till")], ["EUR"])

    def test_an_import_is_not_repeated_under_other_names(self):
        for name, status, options in ("a", 0, ""), ("a", 0, ""), ("b", 2, ""), ("c", 0, "--partial"):
            path = self.folder / "accounts.csv"
            path.write_text(f"account,ledger,balance,min_available\n{name}1,EUR,-5.00,none\n{name}2,EUR,5.00,0\n")
            self.host.run(f"account import {self.book} {path} {options}", status)
        self.assertEqual([self.available("a2"), self.available("c2")], [500, 500])
        self.host.run("balance till b2", 1)


class ByUrl(ByName):
    by_url = True


main()
