"""After the window an ID can be paid again. The history still tells its payments apart."""
import itertools
import re
import shlex
import shutil
import signal
import time

from payment_files import Transfer, batch, message, proposed_words
from scene import Group, Host, Scene, main, open_accounts, until

import casbook
from harness.wire import Wire, fields

HEADER = "payment_id,debit_account,credit_account,amount,ledger\n"
SALE = "pay till --id sale --debit bank --credit alice --ledger EUR --durable --amount "
NUMBERS = itertools.count()


class ForgetfulHost(Host):
    arena_limits = {**Host.arena_limits, "payments": 2000, "holds": 100, "window": "1s"}

    def __init__(self, scene, node=0):
        super().__init__(scene, node)
        self.configure("journal.archive = true")


class RoomyHost(ForgetfulHost):
    arena_limits = {**ForgetfulHost.arena_limits, "payments": 50000}


def pay_until_forgotten(host, *ids):
    with host.open_client("memory") as client:
        def is_forgotten():
            for _ in range(100):
                client.pay(casbook.Transfer(f"n{next(NUMBERS)}", "EUR").debit("bank", 1).credit("bob", 1))
            return all(host.run(f"payment show till {id} --recent", None).returncode == 1 for id in ids)

        until(is_forgotten)


def run_when_there_is_room(host, line):
    until(lambda: host.run(line, None).returncode == 0)
    return host.ask(line)[0]


class RepeatedIds(Scene):
    def serve(self):
        open_accounts(host := ForgetfulHost(self).start())
        return host

    def pay_twice(self, host):
        first = host.ask(SALE + "10")[0]["position"]
        pay_until_forgotten(host, "sale")
        second = run_when_there_is_room(host, SALE + "4")["position"]
        self.assertNotEqual(first, second)
        return first, second

    def write_file(self, *rows):
        path = self.folder / "rows.csv"
        path.write_text(HEADER + "".join(f"{id},bank,alice,{amount},EUR\n" for id, amount in rows))
        return path

    def test_each_payment_is_shown_and_refunded_by_its_position(self):
        host = self.serve()
        first, second = self.pay_twice(host)
        run_when_there_is_room(host, "refund till sale --id r2")
        self.assertEqual(host.ask(f"refund till sale --id r2 --position {first}", 4)[0]["outcome"], "payment_conflict")
        run_when_there_is_room(host, f"refund till sale --position {first} --amount 7 --id r1")
        self.assertEqual(host.ask("balance till alice")[0]["available"], "3.00")
        for position, amounts in (first, ("10.00", "7.00")), (second, ("4.00", "4.00")):
            posting = host.ask(f"payment show till sale --position {position}")[0]["postings"][1]
            self.assertEqual((posting["amount"], posting["refunded"]), amounts)
        until(lambda: host.ask(f"refund till sale --position {first} --amount 4 --id r3", 1)[0]["outcome"]
              == "refund_exceeded")
        for wrong in int(first) + 1, int(first) + (1 << 48):
            for line in "payment show till sale", "refund till sale --id r4":
                self.assertEqual(host.ask(f"{line} --position {wrong}", 1)[0]["outcome"], "payment_missing")

    def test_the_gateway_takes_a_position_too(self):
        host = self.serve()
        first, second = self.pay_twice(host)
        wire = Wire(host.start_gateway("--listen", "127.0.0.1:0").address)
        self.addCleanup(wire.close)
        self.assertEqual(fields(wire(f"CASBOOK.PAYMENT sale POSITION {first}"))["postings"][1][2], "10.00")
        until(lambda: isinstance(wire(f"CASBOOK.REFUND r1 EUR OF sale POSITION {first}"), list))
        self.assertEqual(host.ask("balance till alice")[0]["available"], "4.00")
        self.assertIn("payment_conflict", wire(f"CASBOOK.REFUND r1 EUR OF sale POSITION {second}"))
        for request in "CASBOOK.PAYMENT other", "CASBOOK.REFUND r2 EUR OF other":
            self.assertIn("payment_missing", wire(f"{request} POSITION {first}").lower())

    def test_apply_finds_the_retry_of_a_row_whose_refusal_is_forgotten(self):
        host = self.serve()
        host.run("account set till alice --max-available 0")
        path = self.write_file(("a", 1))
        host.run(f"apply till {path}", 1)
        host.run("account set till alice --max-available 9")
        host.run(f"apply till {path} --retry-refused")
        pay_until_forgotten(host, "a", "a~retry")
        gateway = host.start_gateway("--listen", "127.0.0.1:0")
        for book in "till", "redis://%s:%d" % gateway.address:
            self.assertIn('payment "a~retry" was paid at', host.run(f"apply {book} {path}", 2).stderr)
            self.assertEqual(host.ask(f"apply {book} {path} --paid-before skip --check-first", 1)[0]["rejected"], 1)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "1.00")

    def test_apply_finds_the_forgotten_own_id_of_an_exported_retry(self):
        host = self.serve()
        host.run(f"apply till {self.write_file(('a', 1))}")
        export = self.folder / "export.csv"  # as from a book in which the order was paid by its retry
        export.write_text(re.sub(r"(?m)^a,(.*)$", r"a~retry,\1a", host.run("payment search till --id a --csv").stdout))
        pay_until_forgotten(host, "a")
        self.assertIn('payment "a" was paid at', host.run(f"apply till {export}", 2).stderr)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "1.00")

    def test_apply_refuses_rows_that_the_history_shows_as_paid(self):
        host = self.serve()
        host.run(f"apply till {self.write_file(('a', 1), ('b', 2))}")
        pay_until_forgotten(host, "a", "b")
        host.run("checkpoint till")
        host.daemon.end(signal.SIGTERM)
        host.run("resize till --payments 50000 --window 1h")
        host.start()
        path = self.write_file(("new", 4), ("a", 1), ("b", 16))
        for options in "", "--check":
            self.assertRegex(host.run(f"apply till {path} {options}", 2).stderr,
                             'line 3: payment "a" was paid at .* shows 1 of the 3 rows as paid')
        self.assertEqual(host.ask("balance till alice")[0]["available"], "3.00")
        summary = host.ask(f"apply till {path} --paid-before skip", 1)[0]
        self.assertEqual((summary["executed"], summary["reasons"]), (2, {"payment_too_old": 1}))
        host.run(f"apply till {path}.rejects.csv", 2)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "23.00")
        self.assertEqual(host.ask(f"apply till {path} --paid-before pay")[0]["executed"], 1)
        self.assertEqual(host.ask(f"apply till {path}")[0]["replayed"], 3)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "24.00")

    def test_apply_through_a_gateway_finds_rows_that_a_shorter_window_forgot(self):
        host = self.serve()
        path = self.write_file(("a", 1))
        host.run(f"apply till {path}")
        pay_until_forgotten(host, "a")
        host.run("resize till --payments 50000 --window forever")
        url = "redis://%s:%d" % host.start_gateway("--listen", "127.0.0.1:0").address
        self.assertIn('payment "a" was paid at', host.run(f"apply {url} {path}", 2).stderr)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "1.00")

    def test_apply_recognises_a_paid_row_whose_account_has_been_opened_in_another_form(self):
        host = self.serve()
        path = self.folder / "rows.csv"
        path.write_text(HEADER.rstrip() + ",credit_bank\ni,bank,NL91ABNA0417164300,1,EUR,\nn,bank,555,1,EUR,200000\n")
        for account in "'NL91 ABNA 0417 1643 00'", "555":
            host.run(f"account open till {account} --ledger EUR --min-available none")
        host.run(f"apply till {path} --bank-codes ignore")
        for account in "NL91ABNA0417164300", "200000/555":
            host.run(f"account open till {account} --ledger EUR --min-available none")
        pay_until_forgotten(host, "i", "n")
        self.assertIn("shows 2 of the 2 rows as paid", host.run(f"apply till {path}", 2).stderr)

    def test_apply_does_not_take_a_late_refusal_for_the_outcome_of_a_paid_row(self):
        host = self.serve()
        path = self.folder / "rows.csv"
        path.write_text(HEADER + "in,bank,alice,5,EUR\nout,alice,bob,5,EUR\n")
        host.run(f"apply till {path}")
        pay_until_forgotten(host, "out")
        path.write_text(HEADER + "out,alice,bob,5,EUR\n")
        until(lambda: "insufficient_available" in host.run(f"apply till {path} --paid-before pay", 1).stderr)
        self.assertIn('payment "out" was paid at', host.run(f"apply till {path}", 2).stderr)

    def test_apply_recognises_a_forgotten_transfer_that_has_moved(self):
        host = self.serve()
        path, salary = self.folder / "salaries.xml", Transfer("alice", 100, "E1")
        path.write_text(message("M", batch([salary])))
        host.run(f"apply till {path}")
        pay_until_forgotten(host, "M/B/1")
        self.assertIn("shows 1 of the 1 rows as paid", host.run(f"apply till {path}", 2).stderr)
        path.write_text(message("M", batch([Transfer("alice", 1, "E2"), salary])))
        self.assertIn("shows 1 of the 2 rows as paid", host.run(f"apply till {path}", 2).stderr)
        self.assertEqual(host.ask(f"apply till {path} --paid-before skip", 1)[0]["reasons"], {"payment_too_old": 1})
        self.assertEqual(host.ask("balance till alice")[0]["available"], "101.00")

    def test_a_forgotten_payment_does_not_count_for_a_later_order_with_its_id(self):
        host, path = self.serve(), self.folder / "salaries.xml"
        for code, day in enumerate(("2020-01-25", "2999-02-25")):
            path.write_text(message(day, batch([Transfer("alice", 100, "E1")], day=day)))
            host.run(f"apply till {path} --column payment_id=end_to_end_id", code)
        pay_until_forgotten(host, "E1")
        self.assertEqual(host.ask(f"file show till {day}")[0]["state"], "waiting")

    def test_apply_refuses_if_the_archive_has_a_gap_or_cannot_be_read(self):
        host = self.serve()
        host.run(SALE + "1")
        pay_until_forgotten(host, "sale")
        check = f"apply till {self.write_file(('a', 1))} --check"
        for _ in range(3):
            host.daemon.end(signal.SIGTERM)
            host.clear_shm()
            host.start()
        self.assertNotIn("gap", host.run(check).stderr)
        min((host.journal / "archive").glob("records-*")).unlink()
        url = "redis://%s:%d" % host.start_gateway("--listen", "127.0.0.1:0").address
        for line in check, check.replace("till", url, 1):
            self.assertRegex(host.run(line, 4).stderr, "past_missing.*has a gap")
        self.assertIn("past_missing", host.run("payment show till sale", 1).stderr)
        host.daemon.stop()
        host.journal.rename(host.journal.with_name("moved"))
        self.assertIn("could not be searched", host.run(check, 3).stderr)
        host.run(check + " --paid-before pay")

    def test_apply_knows_that_a_shorter_window_has_forgotten_rows(self):
        host = self.serve()
        path = self.write_file(("a", 1))
        host.run(f"apply till {path}")
        pay_until_forgotten(host, "a")
        host.run("resize till --payments 50000 --window forever")
        for _ in range(3):
            host.daemon.end(signal.SIGTERM)
            host.clear_shm()
            host.start()
        # The daemon merges the files from before the resize, and could finish that with a deleted one.
        host.daemon.stop()
        first_position = min((host.journal / "archive").glob("records-*")).name.split("-")[1]
        for file in (host.journal / "archive").glob(f"records-{first_position}-*"):
            file.unlink()
        host.start()
        for book in "till", "redis://%s:%d" % host.start_gateway("--listen", "127.0.0.1:0").address:
            self.assertRegex(host.run(f"apply {book} {path}", 4).stderr, "past_missing.*has a gap")
        host.daemon.stop()
        host.journal.rename(host.journal.with_name("moved"))
        # Which of the two is found first depends on whether the record of the file has moved to disk.
        self.assertRegex(host.run(f"apply till {path} --check", None).stderr, "could not be searched|on disk cannot be read")
        self.assertIn("book_closed", host.run(f"apply till {path} --memory", 4).stderr)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "1.00")

    def test_a_shorter_window_counts_although_no_daemon_has_served_it(self):
        host = ForgetfulHost(self)
        host.config.write_text(host.config.read_text().replace("archive = true", "archive = false").replace('"1s"', '"1h"'))
        open_accounts(host.start())
        path = self.write_file(("a", 1))
        host.run(f"apply till {path}")
        host.daemon.end(signal.SIGTERM)
        host.run("resize till --window 1s --drop-history")
        time.sleep(1.1)
        host.run("resize till --window forever --drop-history")
        self.assertIn("no archive", host.start().run(f"apply till {self.write_file(('b', 2))} --check", 2).stderr)

    def test_the_first_payment_of_an_id_is_refunded_after_the_window_was_lengthened(self):
        host = self.serve()
        first, _ = self.pay_twice(host)
        host.daemon.end(signal.SIGTERM)
        host.run("resize till --payments 50000 --window forever")
        host.start().run(f"refund till sale --position {first} --id r")
        self.assertEqual(host.ask("balance till alice")[0]["available"], "4.00")

    def test_a_restored_book_knows_which_payment_a_refund_concerned(self):
        host = self.serve()
        positions = self.pay_twice(host)
        host.run("resize till --payments 50000 --window forever")
        for position in positions:
            host.run(f"refund till sale --position {position} --amount 1 --id r{position}")
        host.run(f"backup till {self.folder}/backup")
        host.daemon.stop()
        host.clear_shm()
        shutil.rmtree(host.journal)
        host.run(f"restore {self.folder}/backup --dir {host.journal}")
        host.start()
        for made, asked in itertools.product(positions, repeat=2):
            answer, = host.ask(f"refund till sale --position {asked} --amount 1 --id r{made}", None)
            self.assertEqual(answer["outcome"], "executed" if made == asked else "payment_conflict")
        self.assertEqual(host.ask("balance till alice")[0]["available"], "12.00")

    def test_apply_needs_consent_if_a_book_without_an_archive_has_forgotten_payments(self):
        host = ForgetfulHost(self)
        host.config.write_text(host.config.read_text().replace("archive = true", "archive = false"))
        open_accounts(host.start())
        host.run(SALE + "1")
        pay_until_forgotten(host, "sale")
        path = self.write_file(("sale", 2))
        self.assertNotIn("no archive", host.run(f"apply till {path} --check").stderr)
        host.run("resize till --accounts 3000 --drop-history")
        for book in "till", "redis://%s:%d" % host.start_gateway("--listen", "127.0.0.1:0").address:
            self.assertEqual(host.run(f"apply {book} {path} --check", 2).stderr.count("no archive"), 1)
        host.run(shlex.join(proposed_words(host.run(f"apply till {path}", 2).stderr)[1:]))
        self.assertEqual(host.ask("balance till alice")[0]["available"], "3.00")

    def test_the_record_of_a_table_stands_in_for_a_missing_archive(self):
        host = ForgetfulHost(self)
        host.config.write_text(host.config.read_text().replace("archive = true", "archive = false"))
        open_accounts(host.start())
        path = self.write_file(("sale", 2))
        host.run(f"apply till {path}")
        pay_until_forgotten(host, "sale")
        host.run("resize till --accounts 3000 --drop-history")
        self.assertIn('"sale" was paid, and its ID has left', host.run(f"apply till {path}", 2).stderr)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "2.00")

    def test_a_new_leader_finds_evicted_ids_through_its_own_index(self):
        group = Group(RoomyHost(self, node) for node in (1, 2, 3))
        group.configure()
        for host in group:
            host.start()
        open_accounts(group)
        leader = group.leader()
        path = self.write_file(("a", 1))
        group.run(f"apply till {path}")
        noise = self.folder / "noise.csv"
        noise.write_text(HEADER + "".join(f"x{n},bank,bob,1,EUR\n" for n in range(17000)))
        until(lambda: group.leader().run(f"apply till {noise} --paid-before pay", None).returncode == 0)
        until(lambda: all(list((host.journal / "archive/index").glob("run-*")) for host in group))
        leader.daemon.end(signal.SIGKILL)
        copy = shutil.copy(path, self.folder / "copy.csv")  # The record would answer for the first file.
        until(lambda: '"a" was paid at' in group.leader().run(f"apply till {copy} --check", None).stderr)
        group.leader().run(f"apply till {copy} --check", 2)
        self.assertEqual([line.get("payment") for line in group.leader().ask("statement till alice")],
                         [None, "a", None])


main()
