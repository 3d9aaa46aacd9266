"""A run of `apply` or of `account import` stalls, another one overtakes it, and then the first goes on."""
import os

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import PATIENCE, main, until
from small_table import SmallHost
from tcp_relay import TcpRelay

PAY, RECORD = b"CASBOOK.PAY", b"CASBOOK.FILEWRITE"
ACCOUNTS = "account,ledger,balance,state\nbank,EUR,-10,open\nalice,EUR,10,frozen\nbob,EUR,0,open\n"
SAME_AS_TRANSFER = f"{HEADER},reference\nE1,bank,alice,1,EUR,Invoice /EREF/E1\n"
EXTRA_ROW = "a3,bank,bob,4,EUR,Nov\n"
PAYMENTS = f"{HEADER}\nt1,bob,alice,3,EUR\nt2,bank,bob,3,EUR\n"


def table(prefix, month="Nov"):
    return f"{HEADER},Month\n{prefix}1,bank,alice,1,EUR,{month}\n{prefix}2,bank,bob,2,EUR,{month}\n"


class StallScene(FileScene):
    def start_book(self):
        self.host = SmallHost(self).start()
        (users := self.folder / "users").write_text("default nopass read pay manage lease\n")
        self.gateway = self.host.start_gateway("--users", users, "--listen", "127.0.0.1:0")

    def write(self, name, content):
        (path := self.folder / name).write_text(content)
        os.utime(path, (0, 0))  # apply waits for a file that may still be written
        return path

    def stall(self, line, at):
        """Starts the command by URL. Its requests from `at` on are held back until the result is called."""
        relay = TcpRelay(self, self.gateway.address)
        relay.held_back_from = at
        process = self.host.spawn(line.format(f"redis://{relay.endpoint}") + " --timeout 60s")
        until(lambda: not relay.requests_pass.is_set(), process.said)

        def resume():
            relay.release()
            return process.wait(PATIENCE), process.said()

        return resume

    def end_turn(self):
        """This saves the wait for the lease's TTL."""
        self.host.run("lease revoke till casbook.apply.pain.001 --grace 0s")

    def lose_work(self):
        """Restores the backup, and returns the journal with what has happened since."""
        self.host.daemon.stop()
        restored = self.host.ask(f"restore {self.folder}/backup --replace {self.host.config} --drop-after 0")[0]
        self.host.start()
        return restored["old_journal"]

    def states(self, name):
        return [order["state"] for order in self.host.ask(f"file show till {name}")]


class Tables(StallScene):
    def test_a_strict_run_that_has_lost_its_turn_pays_nothing(self):
        first, second = self.write("first", table("a")), self.write("second", table("b"))
        resume = self.stall(f"apply {{}} {first} --strict", PAY)
        self.end_turn()
        self.host.run(f"apply till {second} --strict")
        self.assertEqual(resume()[0], 4)
        self.assertIn("equals line", self.host.run(f"apply till {first} --strict", 2).stderr)
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})

    def test_a_late_request_of_a_strict_run_pays_no_superseded_row(self):
        resume = self.stall(f"apply {{}} {self.write('orders', table('a') + EXTRA_ROW)} --strict", PAY)
        self.end_turn()
        self.assertEqual(self.apply(table("a"), "--strict").counts(), (2, 0))
        resume()
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})

    def test_a_strict_run_that_cannot_be_recorded_pays_nothing(self):
        class LosingRelay(TcpRelay):
            def copy(self, source, sink, gate, record):
                while (data := source.recv(65536)) and RECORD not in data:
                    sink.sendall(data)

        url = f"redis://{LosingRelay(self, self.gateway.address).endpoint}"
        done = self.host.run(f"apply {url} {self.write('first', table('a'))} --strict --timeout 1s", None)
        self.assertIn("cannot record the file", done.stderr)
        self.assertEqual(self.received(), {})

    def test_a_strict_table_of_any_kind_is_paid_under_the_guard(self):
        rows = ("{0}h,bank,,9,EUR,hold,,1h,\n{0}v,bank,,8,EUR,hold,,1h,\n{0}c,bank,alice,{1},EUR,capture,{0}h,,\n"
                "{0}x,,,,EUR,hold_void,{0}v,,\n{0}r,alice,bank,{2},EUR,refund,{0}c,,\n{0}1,bank,bob,{1},EUR,,,,{0}\n{0}2,bob,alice,{2},EUR,,,,{0}\n")
        for name, book, amounts in ("n", "till", (5, 1)), ("u", f"redis://{self.gateway.endpoint}", (6, 2)):
            content = f"{HEADER},payment_kind,related_id,hold_ttl,link_id,Month\n" + rows.format(name, *amounts).replace("\n", f",{name}\n")
            self.host.run(f"apply {book} {self.write(name, content)} --strict")
        self.assertEqual(self.received(), {"alice": 11, "bob": 8})

    def test_a_strict_table_is_carried_over_although_its_name_was_used_again(self):
        self.host.run(f"backup till {self.folder}/backup")
        for book, prefix in ("till", "a"), (f"redis://{self.gateway.endpoint}", "b"):
            self.host.run(f"apply {book} {self.write('orders', table(prefix, prefix))} --strict")
        journal = self.lose_work()
        self.host.run(f"apply till {self.write('orders', table('c'))} --strict")
        self.host.run(f"journal carry-over till {journal}", None)
        self.assertEqual(self.received(), {"alice": 3, "bob": 6})

    def expect_december_to_be_unpaid(self, said):
        self.assertIn("another run used the payment ID of line 2 and of 1 more", said)
        self.assertEqual((self.states("nov"), self.states("dec")), (["paid"] * 2, ["paid_elsewhere"] * 2))
        self.assertIn('the file "nov"', self.host.run(f"apply till {self.folder}/dec --strict --check", 2).stderr)
        self.host.run(f"apply till {self.folder}/nov --strict --check")

    def test_a_strict_run_fails_if_another_file_has_used_its_ids_meanwhile(self):
        resume = self.stall(f"apply {{}} {self.write('dec', table('a', 'Dec'))} --strict", RECORD)
        self.end_turn()
        self.host.run(f"apply till {self.write('nov', table('a'))} --strict")
        code, said = resume()
        self.assertEqual(code, 1, said)
        self.expect_december_to_be_unpaid(said)

    def test_of_two_overlapping_runs_the_record_names_the_one_that_paid(self):
        november = self.stall(f"apply {{}} {self.write('nov', table('a'))}", PAY)
        december = self.stall(f"apply {{}} {self.write('dec', table('a', 'Dec'))}", PAY)
        self.assertEqual(november()[0], 0)
        self.expect_december_to_be_unpaid(december()[1])

    def test_a_run_is_not_taken_for_the_payer_while_its_rival_has_not_ended(self):
        november = self.stall(f"apply {{}} {self.write('nov', table('a'))}", PAY)
        december = self.stall(f"apply {{}} {self.write('dec', table('a', 'Dec'))}", PAY)
        for row in "a1 --debit bank=1 --credit alice=1", "a2 --debit bank=2 --credit bob=2":
            self.host.run(f"pay till --id {row}")
        self.assertIn("another run used", december()[1])
        self.assertIn("another run used", november()[1])

    def test_runs_that_record_no_end_do_not_claim_each_others_payments(self):
        november = self.stall(f"apply {{}} {self.write('nov', table('a'))} --memory", PAY)
        december = self.stall(f"apply {{}} {self.write('dec', table('a', 'Dec'))} --memory --strict", PAY)
        self.assertEqual([november()[0], december()[0]], [0, 1])
        self.assertEqual(self.states("dec"), ["paid_elsewhere"] * 2)

    def test_a_message_does_not_claim_the_payment_of_a_table(self):
        path = self.write("M", message("M", batch([Transfer("alice", 1, "E1")])))
        resume = self.stall(f"apply {{}} {path} --column payment_id=end_to_end_id --strict", PAY)
        self.host.run(f"apply till {self.write('nov', SAME_AS_TRANSFER)}")
        self.assertEqual((resume()[0], self.states("M"), self.states("nov")), (1, ["paid_elsewhere"], ["paid"]))

    def test_a_table_is_no_rival_of_its_rejects(self):
        path = self.write("nov", table("a").replace("bob", "late"))
        self.host.run(f"apply till {path} --memory", 1)
        self.host.run(f"apply till {path}.rejects.csv --memory --open-accounts")
        self.host.run(f"apply till {path} --strict")
        self.assertEqual(self.states("nov"), ["paid"] * 2)

    def test_a_second_run_of_the_same_table_raises_no_doubt(self):
        path = self.write("nov", table("a"))
        resume = self.stall(f"apply {{}} {path} --strict", PAY)
        self.end_turn()
        self.host.run(f"apply till {path} --strict")
        code, said = resume()
        self.assertEqual((code, "warning" in said, self.states("nov")), (0, False, ["paid"] * 2), said)


class Imports(StallScene):
    def open(self, *accounts):
        """The book begins without accounts."""

    def make_line(self, book, payments):
        name = f"payments-{hash(payments)}"
        return f"account import {book} {self.write('accounts', ACCOUNTS)} --payments {self.write(name, payments)}"

    def test_late_payments_do_not_repeat_those_of_a_corrected_import(self):
        resume = self.stall(self.make_line("{}", PAYMENTS), b"\nt1\r")
        self.end_turn()
        self.host.run(self.make_line("till", PAYMENTS.replace("t2", "renamed")))
        self.assertEqual((resume()[0], self.received()), (4, {"alice": 10}))

    def test_the_rest_of_an_import_is_carried_over(self):
        resume = self.stall(self.make_line("{}", PAYMENTS), b"\nt1\r")
        self.host.run(f"backup till {self.folder}/backup")
        self.assertEqual(resume()[0], 0)
        journal = self.lose_work()
        self.host.run("account open till payer --ledger EUR --min-available none")
        self.apply(f"{HEADER}\nother,payer,payee,1,EUR\n", "--open-accounts")
        self.host.run(f"journal carry-over till {journal}")
        self.assertEqual(self.received(), {"alice": 10, "payee": 1})

    def test_a_late_import_undoes_no_change_of_an_account(self):
        resume = self.stall(self.make_line("{}", PAYMENTS), b"\nt1\r")
        self.end_turn()
        self.host.run(self.make_line("till", PAYMENTS))
        self.host.run("account unfreeze till alice")
        self.assertEqual(resume()[0], 4)
        self.host.run("pay till --id later --debit alice=1 --credit bob=1")
        self.assertEqual(self.received(), {"alice": 9, "bob": 1})


if __name__ == "__main__":
    main()
