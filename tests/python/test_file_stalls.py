"""A run of `apply` or of `account import` stalls, another one overtakes it, and then the first goes on."""
import os
import re

from payment_files import HEADER, FileScene, Transfer, batch, message, proposed_words
from scene import PATIENCE, main, until
from small_table import SmallHost
from tcp_relay import TcpRelay

# These are the end of a flat request's head, and the beginning of the request.
PAY, RECORD = re.compile(rb"\x00{6}[^\x00].{1,64}\x03EUR", re.S), re.compile(rb"\x00\x00\x00\x02\x10")
ACCOUNTS = "account,ledger,balance,state,min_available\nbank,EUR,-10,open,none\nalice,EUR,10,frozen,0\nbob,EUR,0,open,none\n"
SAME_AS_TRANSFER = f"{HEADER},reference\nE1,bank,alice,1,EUR,Invoice /EREF/E1\n"
APPLY_MONTH = "apply --ignore-column Month"
EXTRA_ROW = "a3,bank,bob,4,EUR,Nov\n"
PAYMENTS = f"{HEADER}\nt1,bob,alice,3,EUR\nt2,bank,bob,3,EUR\n"


def table(prefix, month="Nov"):
    return f"{HEADER},reference\n{prefix}1,bank,alice,1,EUR,{month}\n{prefix}2,bank,bob,2,EUR,{month}\n"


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
    def test_a_run_that_has_lost_its_turn_pays_nothing(self):
        first, second = self.write("first", table("a")), self.write("second", table("b"))
        resume = self.stall(f"apply {{}} {first}", PAY)
        self.end_turn()
        self.host.run(f"apply till {second}")
        self.assertEqual(resume()[0], 4)
        self.assertIn("moves the same money", self.host.run(f"apply till {first}", 2).stderr)
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})

    def test_a_late_request_of_a_run_pays_no_superseded_row(self):
        resume = self.stall(f"apply {{}} {self.write('orders', table('a') + EXTRA_ROW)}", PAY)
        self.end_turn()
        self.assertEqual(self.apply(table("a")).counts(), (2, 0))
        resume()
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})

    def test_a_run_that_cannot_be_recorded_pays_nothing(self):
        class LosingRelay(TcpRelay):
            def copy(self, source, sink, gate, record):
                while (data := source.recv(65536)) and not RECORD.search(data):
                    sink.sendall(data)

        url = f"redis://{LosingRelay(self, self.gateway.address).endpoint}"
        done = self.host.run(f"apply {url} {self.write('first', table('a'))} --timeout 1s", None)
        self.assertIn("cannot record the file", done.stderr)
        self.assertEqual(self.received(), {})

    def test_a_table_of_any_kind_is_paid_under_the_guard(self):
        rows = ("{0}h,bank,,9,EUR,hold,,1h,\n{0}v,bank,,8,EUR,hold,,1h,\n{0}c,bank,alice,{1},EUR,capture,{0}h,,\n"
                "{0}x,,,,EUR,hold_void,{0}v,,\n{0}r,alice,bank,{2},EUR,refund,{0}c,,\n{0}1,bank,bob,{1},EUR,,,,{0}\n{0}2,bob,alice,{2},EUR,,,,{0}\n")
        for name, book, amounts in ("n", "till", (5, 1)), ("u", f"redis://{self.gateway.endpoint}", (6, 2)):
            content = f"{HEADER},payment_kind,related_id,hold_ttl,link_id,reference\n"
            content += rows.format(name, *amounts).replace("\n", f",{name}\n")
            self.host.run(f"apply {book} {self.write(name, content)}")
        self.assertEqual(self.received(), {"alice": 11, "bob": 8})

    def test_a_table_is_carried_over_although_its_name_was_used_again(self):
        self.host.run(f"backup till {self.folder}/backup")
        for book, prefix in ("till", "a"), (f"redis://{self.gateway.endpoint}", "b"):
            self.host.run(f"apply {book} {self.write('orders', table(prefix, prefix))}")
        journal = self.lose_work()
        self.host.run(f"apply till {self.write('orders', table('c'))}")
        self.host.run(f"journal carry-over till {journal}", None)
        self.assertEqual(self.received(), {"alice": 3, "bob": 6})

    def test_a_run_fails_if_another_file_has_used_its_ids_meanwhile(self):
        for prefix, at, amount in ("a", RECORD, 1), ("b", PAY, 2):
            november, december = (self.write(prefix + month, f"{HEADER},Month\n{prefix},bank,alice,{amount},EUR,{month}\n")
                                  for month in ("Nov", "Dec"))
            resume = self.stall(f"{APPLY_MONTH} {{}} {december}", at)
            self.end_turn()
            if at == RECORD:
                self.host.run(f"{APPLY_MONTH} till {november}")
            else:
                doubt = self.host.run(f"{APPLY_MONTH} till {november}", 2).stderr
                self.assertIn("Only one of the two can be paid", doubt)
                self.assertEqual(self.command(*proposed_words(doubt)[1:]).returncode, 0)
            code, said = resume()
            self.assertNotEqual(code, 0, said)
            self.assertEqual(self.states(november.name), ["paid"])
            self.assertNotIn("paid", self.states(december.name))
            self.assertIn(f'the file "{november.name}"', self.host.run(f"{APPLY_MONTH} till {december} --check", 2).stderr)
            self.host.run(f"{APPLY_MONTH} till {november} --check")
        self.assertEqual(self.received(), {"alice": 3})

    def test_a_run_waits_for_the_one_before_and_is_compared_with_it(self):
        for name, options in ("a", ""), ("b", "--memory"):
            resume = self.stall(f"apply {{}} {self.write(name, table(name, name))} {options}", PAY)
            waiting = self.host.spawn(f"apply till {self.write('again', table(name * 2, name))} {options}")
            waiting.await_words("waiting for another")
            self.assertEqual((resume()[0], waiting.wait(PATIENCE)), (0, 2), waiting.said())
            self.assertIn(f'--repeats {name}', waiting.said())
        self.assertEqual(self.received(), {"alice": 2, "bob": 4})

    def test_a_message_does_not_claim_the_payment_of_a_table(self):
        path = self.write("M", message("M", batch([Transfer("alice", 1, "E1")])))
        resume = self.stall(f"apply {{}} {path} --column payment_id=end_to_end_id", PAY)
        self.end_turn()
        self.host.run(f"apply till {self.write('nov', SAME_AS_TRANSFER)}")
        code, said = resume()
        self.assertEqual((code == 0, "paid" in self.states("M"), self.states("nov")), (False, False, ["paid"]), said)

    def test_a_table_is_no_rival_of_its_rejects(self):
        path = self.write("nov", table("a").replace("bob", "late"))
        self.host.run(f"apply till {path} --memory", 1)
        self.host.run(f"apply till {path}.rejects.csv --memory --open-accounts")
        self.host.run(f"apply till {path}")
        self.assertEqual(self.states("nov"), ["paid"] * 2)

    def test_a_second_run_of_the_same_table_raises_no_doubt(self):
        path = self.write("nov", table("a"))
        resume = self.stall(f"apply {{}} {path}", PAY)
        self.end_turn()
        self.host.run(f"apply till {path}")
        code, said = resume()
        self.assertEqual(code, 4, said)  # It has lost its turn.
        self.assertEqual((self.host.run(f"apply till {path}").stderr, self.states("nov")), ("", ["paid"] * 2), said)


class Imports(StallScene):
    def open(self, *accounts):
        """The book begins without accounts."""

    def make_line(self, book, payments):
        name = f"payments-{hash(payments)}"
        return f"account import {book} {self.write('accounts', ACCOUNTS)} --payments {self.write(name, payments)} --units major"

    def test_late_payments_do_not_repeat_those_of_a_corrected_import(self):
        resume = self.stall(self.make_line("{}", PAYMENTS), b"\2t1\3EUR")
        self.end_turn()
        self.host.run(self.make_line("till", PAYMENTS.replace("t2", "renamed")))
        self.assertEqual((resume()[0], self.received()), (4, {"alice": 10}))

    def test_the_rest_of_an_import_is_carried_over(self):
        resume = self.stall(self.make_line("{}", PAYMENTS), b"\2t1\3EUR")
        self.host.run(f"backup till {self.folder}/backup")
        self.assertEqual(resume()[0], 0)
        journal = self.lose_work()
        self.end_turn()  # The backup has that of the import.
        self.host.run("account open till payer --ledger EUR --min-available none")
        self.apply(f"{HEADER}\nother,payer,payee,1,EUR\n", "--open-accounts")
        self.host.run(f"journal carry-over till {journal}")
        self.assertEqual(self.received(), {"alice": 10, "payee": 1})

    def test_a_late_import_undoes_no_change_of_an_account(self):
        resume = self.stall(self.make_line("{}", PAYMENTS), b"\2t1\3EUR")
        self.end_turn()
        self.host.run(self.make_line("till", PAYMENTS))
        self.host.run("account unfreeze till alice")
        self.assertEqual(resume()[0], 4)
        self.host.run("pay till --id later --debit alice=1 --credit bob=1")
        self.assertEqual(self.received(), {"alice": 9, "bob": 1})


if __name__ == "__main__":
    main()
