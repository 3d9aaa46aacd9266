"""The book knows its payment files and their orders, and asking about them pays nothing."""
import os
import re
import shutil
import signal

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import BUILD, PATIENCE, Etcd, Process, main, need, until
from small_table import SmallHost

import casbook

RETRY = "--retry-refused"
CHOSEN = "--column", "payment_id=end_to_end_id"
PAYOUT = "--debit", "bank", "--ledger", "EUR"
MONTHLY = *PAYOUT, "--ignore-column", "Month"
ALICE, BOB, LATE = Transfer("alice", 1, "E1"), Transfer("bob", 2, "E2"), Transfer("late", 4, "E3")
LONG = "PAYROLL-2025-01-31-000001"


def pain(*transfers, name="M", **options):
    return message(name, batch(list(transfers), options.pop("part", "B"), **options))


class Served(FileScene):
    def start_book(self):
        self.host = SmallHost(self).start()

    def states(self, name, options=""):
        return [order["state"] for order in self.host.ask(f"file show till {name} {options}")]

    def report(self, name="M"):
        self.host.run(f"file report till {name} --status-report {self.folder}/status")
        return re.findall("<TxSts>(.*?)<", (self.folder / "status").read_text())

    def limit_firm(self, minimum):
        self.host.run("account open till firm --ledger EUR --min-available none", None)
        self.host.run(f"account set till firm --min-available={minimum}")


class Orders(Served):
    def test_versions_are_listed_and_each_order_has_its_state(self):
        future = batch([BOB], "C", "2999-01-01")
        for late in LATE, LATE, LATE._replace(amount=5):
            self.apply(message("M", batch([ALICE, late]), future))
        self.assertEqual([(file["name"], file["senders"], file["version"]) for file in self.host.ask("file list till")],
                         [("M", ["bank"], 1), ("M", ["bank"], 2)])
        self.assertEqual(self.states("M"), ["paid", "rejected", "waiting", "superseded"])
        self.assertIn("casbook file list", self.host.run("file show till N", 2).stderr)

    def test_a_reported_rejection_is_paid_only_on_request(self):
        for number, name in enumerate(("M", "N")):
            alice, late = ALICE._replace(amount=number + 1), LATE._replace(payee=f"late{name}")
            self.apply(pain(alice, late, name=name), *["--status-report", "first"] * number)
            rejects = self.rejects.read_text()
            self.open(late.payee)
            if number == 0:
                self.assertEqual(self.report(name), ["ACSC", "RJCT"])
            self.host.reboot()
            corrected = pain(alice, late._replace(amount=5), name=name)
            for content in pain(alice, late, name=name), rejects, corrected:
                applied = self.apply(content)
                self.assertEqual((applied.counts("executed"), RETRY in applied.errors), ((0,), True))
            self.assertEqual(self.apply(corrected, RETRY).counts(), (1, 1))
            self.assertEqual(self.report(name), ["ACSC", "ACSC"])

    def test_a_report_that_cannot_be_made_leaves_the_earlier_one(self):
        self.apply(pain(ALICE))
        self.report()
        earlier = (self.folder / "status").read_text()
        self.assertIn("another file", self.host.run(f"file report till M --rejects {self.file}", 2).stderr)
        self.host.daemon.end()
        self.apply(pain(ALICE, BOB), "--memory")
        self.assertNotEqual(self.host.run(f"file report till M --status-report {self.folder}/status", None).returncode, 0)
        self.assertEqual((self.folder / "status").read_text(), earlier)

    def test_old_rejects_do_not_pay_a_superseded_order(self):
        self.limit_firm(0)
        self.apply(pain(ALICE, payer="firm"))
        rejects = self.rejects.read_text()
        self.limit_firm(-100)
        self.assertEqual(self.apply(pain(ALICE, payer="firm", day="2020-01-07")).counts(), (1, 0))
        self.assertIn("superseded", self.apply(rejects, RETRY).errors)
        self.apply("Payee,Amount\nlate,100\n", *PAYOUT, "--batch", "b")
        rejects = self.rejects.read_text()
        self.apply("Payee,Amount\nlate,110\n", *PAYOUT, "--batch", "b", "--open-accounts")
        self.assertIn("superseded", self.apply(rejects).errors)
        self.assertEqual(self.received(), {"alice": 1, "late": 110})

    def test_a_lost_rejects_file_is_written_again_and_can_be_corrected(self):
        for name, content in ("M", pain(ALICE, LATE)), ("orders", f"{HEADER}\na,bank,alice,1,EUR\nb,bank,late,4,EUR\n"):
            self.apply(content)
            again = self.folder / "again.csv"
            self.host.run(f"file report till {name} --rejects {again}")
            self.assertEqual(again.read_text(), self.rejects.read_text())
            again.write_text(again.read_text().replace(",late,", ",bob,"))
            self.assertEqual(self.apply_path(again).counts(), (1, 0))
        self.assertEqual((self.states("M"), self.states("orders")), (["paid", "paid", "superseded"], ["paid", "superseded"]))

    def test_neither_a_reboot_nor_other_options_pay_a_message_again(self):
        for name, first, second in (LONG, (), CHOSEN), ("N", CHOSEN, ()):
            alice = ALICE._replace(amount=len(name))
            self.apply(pain(alice, name=name, part="BATCH-20250131-090000"), *first)
            self.host.reboot()
            self.host.run("lease revoke till casbook.apply.pain.001 --grace 0s", None)  # if its release was lost
            self.assertEqual(self.apply(pain(alice, name=name, part="BATCH-20250201-090000"), *second).counts(), (0, 1))
            self.expect_refused(pain(alice, name=name, part="another-long-name", day="2020-02-01"), "changed or missing")

    def test_two_debtors_may_use_one_message_id(self):
        self.open("firm")
        for counts in (1, 0), (0, 1):
            for amount, payer in enumerate(("bank", "firm"), 1):
                transfers = ALICE._replace(amount=amount), LATE._replace(amount=amount)
                self.assertEqual(self.apply(pain(*transfers, payer=payer)).counts(), counts)
        self.assertEqual(self.apply(self.rejects.read_text(), "--open-accounts").counts(), (1, 0))
        self.assertIn("--sender firm", self.host.run("file show till M", 2).stderr)
        self.assertEqual([self.states("M", f"--sender {payer}")[1] for payer in ("bank", "firm")], ["rejected", "paid"])

    def test_another_debtor_account_does_not_pay_the_same_transfers_again(self):
        self.apply(pain(ALICE, payer="firm"))
        rejects = self.rejects.read_text()
        self.assertEqual(self.apply(pain(ALICE)).counts(), (1, 0))
        self.assertIn("superseded", self.apply(rejects, "--open-accounts").errors)
        self.expect_refused(pain(ALICE, payer="bob"), "--new-message")
        self.expect_refused(pain(ALICE, payer="bob"), "moves the same money", "--new-message")
        self.assertEqual(self.apply(pain(ALICE, payer="bob"), "--new-message", "--repeats", "M").counts(), (1, 0))

    def test_an_edited_row_of_a_rejects_file_remains_its_order(self):
        self.limit_firm(-10)
        self.apply(pain(Transfer("alice", 10), Transfer("late", 10, text="Rent"), Transfer("bob", 7), payer="firm"))
        rejects = self.rejects.read_text()
        self.limit_firm(-100)
        edited = rejects.replace(",late,", ",alice,").replace(",7,", ",6,").replace("M/B/3", "M/B/103", 1)
        self.assertEqual([self.apply(edited).counts() for _ in range(2)], [(2, 0), (0, 2)])
        self.assertEqual(self.apply(rejects, RETRY, "--open-accounts").counts("rejected"), (2,))
        self.assertEqual((self.received(), self.states("M")), ({"alice": 20, "bob": 6}, ["paid"] * 3 + ["superseded"] * 2))

    def test_old_rejects_do_not_undo_an_edit_that_is_still_unpaid(self):
        self.apply(pain(LATE))
        rejects = self.rejects.read_text()
        self.apply(edited := rejects.replace(",late,", ",later,"))
        self.open("late", "later")
        self.assertIn("superseded", self.apply(rejects).errors)
        self.assertEqual((self.apply(edited).code, self.received(), self.report()), (0, {"later": 4}, ["ACSC"]))

    def test_opening_the_account_at_its_bank_is_not_an_edit(self):
        self.apply(pain(Transfer("42345678", 1, bank="200000")))
        self.apply_path(self.rejects, "--open-accounts")
        self.assertEqual((self.received(), self.states("M")), ({"200000/42345678": 1}, ["paid"]))

    def test_a_paused_run_cannot_pay_after_a_correction_has_taken_its_turn(self):
        self.file.write_text(pain(ALICE, BOB))
        paused = Process(self, BUILD / "tests/casbook-instrumented", "apply", "till", self.file,
                         env={**self.host.env, "CASBOOK_FAULT": "payment_committed:1:stop"})
        until(lambda: self.received() == {"alice": 1})
        self.assertEqual(self.states("M"), ["paid", "waiting"])
        self.host.run("lease revoke till casbook.apply.pain.001 --grace 0s")
        self.assertEqual(self.apply(pain(ALICE, BOB._replace(amount=3), part="C")).counts(), (1, 1))
        until(lambda: paused.poll() is not None or os.killpg(paused.pid, signal.SIGCONT))
        self.assertEqual((paused.wait(PATIENCE), self.received()), (4, {"alice": 1, "bob": 3}))
        self.assertEqual(self.states("M"), ["paid", "paid", "superseded"])

    def test_a_record_larger_than_the_tables_survives_lost_runs_and_a_renumbering(self):
        transfers = [Transfer("alice", 1, os.urandom(12).hex()) for _ in range(1500)]
        self.assertEqual(self.apply(pain(*transfers, LATE), "--wait", "60s").counts(), (1500, 0))
        expected = self.host.ask("file show till M")
        self.host.daemon.stop()
        shutil.rmtree(self.host.runs)
        self.host.reboot().daemon.await_words("event=ids_repaired")
        self.assertEqual(self.host.ask("file show till M"), expected)
        self.host.daemon.stop()
        self.host.run(f"journal renumber {self.host.journal} {self.folder}/backup")
        self.host = SmallHost(self)
        self.host.run(f"restore {self.folder}/backup --dir {self.host.journal}")
        self.assertEqual(self.host.start().ask("file show till M"), expected)
        self.host.run("audit till")

    def test_an_orders_own_id_leads_to_its_retry(self):
        for id in "order-1", "x" * 40:
            self.limit_firm(0)
            self.apply(f"{HEADER},reference\n{id},firm,alice,5,EUR,{id}\n")
            self.limit_firm(-100)
            self.apply_path(self.rejects, RETRY)
            (shown,) = self.host.ask(f"payment show till {id}")
            self.assertEqual(shown["outcome"], "executed")
            self.assertEqual(self.host.ask("file show till orders")[0]["payment_id"], shown["id"])
            again = self.host.run(f"pay till --id {id} --debit firm=5 --credit alice=5 --reference {id}", 1).stderr
            self.assertEqual((shown["id"] in again, "new payment ID" in again), (True, False))
            row = f"{HEADER},payment_kind,related_id\nrow-{id},alice,firm,1,EUR,refund,{id}\n"
            for replayed in False, True:
                self.assertEqual(self.host.ask(f"refund till {id} --id r-{id} --amount 1")[0]["replayed"], replayed)
                self.assertEqual(self.apply(row, "--check").counts("would_replay would_refuse"), (replayed, 0))
                self.assertEqual(self.apply(row).counts(), (not replayed, replayed))
                with self.host.open_client() as client:
                    refund = casbook.Transfer.refund(f"l-{id}", "EUR", id, amount=100)
                    self.assertEqual(client.pay(refund).replayed, replayed)
            self.assertEqual(len(self.host.ask(f"payment search till --id {id}")), 4)
        self.assertEqual(self.received(), {"alice": 4})


class Tables(Served):
    def apply_rows(self, rows, *options):
        """Applies rows of the form ID,PAYEE,AMOUNT, and returns the rejects."""
        self.applied = self.apply("payment_id,Payee,Amount\n" + rows.replace(" ", "\n") + "\n", *PAYOUT, *options)
        return self.rejects.read_text()

    def test_old_rejects_pay_only_what_the_correction_has_kept(self):
        rejects = self.apply_rows("a,alice,1 renamed,late,2 changed,late,4 removed,late,8 kept,late,16")
        self.apply(rejects)
        current = self.apply_rows("a,alice,1 new,bob,2 changed,late,32 kept,late,16")
        self.assertIn("removes 3 of the rows", self.applied.errors)
        self.assertEqual(self.states("orders", "--table-version 1"), ["paid"] + ["superseded"] * 3 + ["rejected"])
        self.apply_rows("tomorrow,alice,64")
        self.host.reboot()
        self.open("late")
        self.assertEqual(self.apply(rejects, "--check").counts("would_execute rejected"), (1, 3))
        self.assertEqual(self.apply(rejects.replace(",8", ",9"), RETRY).errors.count('version 3 of "orders"'), 3)
        self.assertEqual(self.apply(current).counts(), (1, 1))
        self.assertEqual(self.received(), {"alice": 65, "bob": 2, "late": 48})

    def test_a_run_that_has_not_recorded_its_answers_can_be_corrected(self):
        rejects = self.apply_rows(" ".join(f"a{n},late,1" for n in range(700)) + " paid,bob,1", "--memory")
        self.apply_rows(" ".join(f"b{n},late,1" for n in range(700)) + " paid,bob,1", "--open-accounts", "--wait", "60s")
        self.assertEqual((self.apply(rejects).counts("rejected"), self.received()), ((700,), {"late": 700, "bob": 1}))

    def test_any_changed_cell_withdraws_a_row_whatever_is_opened_later(self):
        options = "--dates", "dmy", "--pay-status", "Approved"
        for n, change in enumerate([("5.00", "6"), ("Approved", "Cancelled"), ("200000", "300000"), ("03/04", "04/04")]):
            table = f"{HEADER},credit_bank,Status,Due_date\nr{n},b{n},4234{n},5.00,EUR,200000,Approved,03/04/2020\n"
            self.apply(table, *options)
            rejects = self.rejects.read_text().replace("5.00", "5")
            self.assertNotIn("changes", self.apply(table, *options).errors)
            self.assertIn(f'beginning with "r{n}"', self.apply(table.replace(*change), *options).errors)
            self.assertIn("superseded", self.apply(rejects, "--open-accounts", *options).errors)
        self.assertEqual(self.received(), {})

    def test_old_rejects_from_a_spreadsheet_do_not_pay_a_withdrawn_amount(self):
        self.apply(table := f"{HEADER},execution_date\na,bank,late,500,EUR,2020-01-25\n")
        saved = self.rejects.read_text().replace("2020-01-25", "25.01.2020")
        self.apply(table.replace("500", "5"))
        self.assertIn("superseded", self.apply(saved, "--open-accounts").errors)

    def test_other_orders_under_the_same_name_withdraw_nothing(self):
        days = "a,alice,1 b,bob,1 c,late,1 d,late,2", "b,bob,1 d,late,2 e,late,4", "f,late,8", "g,late,16 h,late,32", "h,late,32"
        for rejects in [self.apply_rows(rows) for rows in days]:
            self.assertEqual(self.apply(rejects, "--open-accounts").code, 0)
        self.assertEqual(self.received()["late"], 63)

    def test_a_check_withdraws_nothing_and_a_paid_row_remains_a_replay(self):
        rejects = self.apply_rows("a,alice,1 b,late,2")
        self.apply_rows("a,alice,1", "--check")
        self.assertEqual(self.apply(rejects, "--open-accounts").counts(), (1, 0))
        self.apply_rows("a,alice,1")
        self.assertEqual(self.apply(rejects).counts(), (0, 1))

    def test_a_table_brings_a_withdrawn_row_back(self):
        for rows in "a,alice,1 b,late,2", "a,alice,1", "b,late,2":
            rejects = self.apply_rows(rows)
        self.assertEqual(self.states("orders"), ["rejected"])
        self.assertEqual(self.apply(rejects, "--open-accounts").counts(), (1, 0))

    def test_a_correction_has_withdrawn_its_rows_before_it_pays(self):
        (old := self.folder / "old").write_text(self.apply_rows("a,alice,1 b,late,2"))
        self.file.write_text(f"{HEADER}\na,bank,alice,1,EUR\nc,bank,bob,2,EUR\n")
        Process(self, BUILD / "tests/casbook-instrumented", "apply", "till", self.file,
                env={**self.host.env, "CASBOOK_FAULT": "payment_committed:1:stop"})
        until(lambda: "bob" in self.received())
        self.host.run("lease revoke till casbook.apply.pain.001 --grace 0s")
        self.assertEqual(self.apply_path(old, "--open-accounts").counts("executed rejected"), (0, 1))

    def test_no_row_overtakes_its_funding(self):
        self.limit_firm(0)
        gateway = self.host.start_gateway("--listen", "127.0.0.1:0")
        for name, book, options in ("a", "till", ""), ("b", "till", ""), ("c", f"redis://{gateway.endpoint}", ""):
            self.file.write_text(HEADER + ",reference\n" + "".join(
                f"{name}-in{n},bank,firm,1,EUR,{name}\n{name}-out{n},firm,bob,1,EUR,{name}\n" for n in range(1500)))
            self.assertEqual(self.host.ask(f"apply {book} {self.file} --wait 60s {options}")[0]["executed"], 3000)


class ShardedLater(Served):
    def test_a_recorded_message_is_not_paid_again_after_its_accounts_have_moved(self):
        need("etcd")
        self.apply(pain(ALICE, LATE))
        rejects = self.rejects.read_text()
        self.apply(pain(ALICE, BOB))
        etcd = f"--etcd {Etcd(self).url}"
        first, second = self.host, SmallHost(self).start()
        second.run("ledger open till EUR --scale 2")
        for number, host in enumerate((first, second), 1):
            gateway = host.start_gateway("--listen", host.gateway_endpoint, *etcd.split())
            host.run(f"groups add {number} {gateway.endpoint} {etcd}")
            host.run(f"groups apply {etcd}" + " --drain 1" * (host is second))
            self.host = host
            self.assertEqual(self.apply(pain(BOB, ALICE, part="C")).counts(), (0, 2))
            self.assertIn("changed or missing", self.apply(pain(ALICE, BOB._replace(amount=3))).errors)
            self.assertFalse(self.apply(rejects, "--open-accounts").summary.get("executed"))
            self.assertIn("sharded", host.run("file show till M", None).stderr)
            self.assertEqual(self.received(), {"alice": 1, "bob": 2})


class OtherOrders(Served):
    def test_row_numbers_do_not_make_next_months_salaries_a_replay(self):
        january = "ID,Payee,Amount,Month\n1,alice,10,Jan\n2,late,20,Jan\n"
        self.apply(january, *MONTHLY)
        self.apply_path(self.rejects, "--open-accounts")
        self.assertEqual(self.apply(january, *MONTHLY).counts(), (0, 2))
        self.expect_refused(january.replace("Jan", "Feb"), "2 doubts", *MONTHLY)
        self.file = self.folder / "february"
        self.expect_refused(january + "3,bob,5,Jan\n", '"orders"', *MONTHLY)
        as_batch = "--column", "payment_id=", "--batch", "feb", "--repeats", "orders"
        self.assertEqual(self.apply(january, *MONTHLY, *as_batch).counts(), (2, 0))

    def test_the_id_of_a_refused_row_is_protected_too(self):
        self.limit_firm(0)
        content = "ID,From,To,Amount,Currency,Month\n1,firm,alice,1,EUR,Jan\n"
        self.assertEqual(self.apply(content, "--ignore-column", "Month").code, 1)
        self.file = self.folder / "february"
        self.expect_refused(content.replace("Jan", "Feb"), '"orders"', "--ignore-column", "Month")

    def test_a_batch_does_not_withdraw_the_orders_of_another_payer(self):
        self.apply("Payee,Amount\nlate,1\n", *PAYOUT, "--batch", "b")
        self.expect_refused("From,To,Amount,Currency\nbob,alice,2,EUR\n", "another payer", "--batch", "b")
        self.assertIn("removes 1 of the unpaid", self.apply("Payee,Amount\nbob,1\n", *PAYOUT, "--batch", "b").errors)

    def test_an_id_that_is_due_on_another_day_is_a_conflict(self):
        for month, counts in ("01", (1, 0, {})), ("02", (0, 0, {"payment_conflict": 1})), ("01", (0, 1, {})):
            day = f"2020-{month}-25"
            for content, options in ((f"{HEADER},Value date\nrent,bank,bob,1,EUR,{day}\n", ()),
                                     (pain(ALICE, name=month, day=day), CHOSEN)):
                apply = self.confirm if month == "02" else self.apply
                self.assertEqual(apply(content, *options).counts("executed replayed reasons"), counts)
        self.assertEqual(self.states("02"), ["rejected"])
        self.assertEqual(self.apply(pain(ALICE, name="02", day="2020-02-25"), "--repeats", "01").counts(), (1, 0))

    def test_a_repeated_id_does_not_satisfy_a_total(self):
        self.expect_refused(HEADER + "\na,bank,bob,1,EUR" * 2 + "\n", "line 2 has the same payment ID", "--expect-total", "2")


class Doubts(Served):
    NOVEMBER = "ID,Payee,Amount,Month\n1041,alice,10,November\n2277,late,20,November\n"

    def test_rows_that_another_file_has_paid_are_reported_as_that(self):
        self.apply(self.NOVEMBER, *MONTHLY)
        self.assertEqual(self.apply_path(self.rejects, "--open-accounts").code, 0)
        self.assertEqual(self.apply(self.NOVEMBER, *MONTHLY).errors, "")
        self.file = self.folder / "december"
        december = self.NOVEMBER.replace("November", "December") + "3090,bob,5,December\n"
        self.expect_refused(december, "2 doubts", *MONTHLY)
        for options in ("--check",), ("--memory",), ():
            self.assertRegex(self.apply(december, *MONTHLY, *options).errors,
                             'line 2: .* the file "orders" at .*, where an ignored column differs')
            self.assertEqual(self.confirm(december, *MONTHLY, *options).code, 0)
            if options != ("--check",):
                self.assertEqual(self.states("december"), ["paid_elsewhere", "paid_elsewhere", "paid"])
        self.assertIn('"orders"', self.host.ask("file show till december")[0]["paid_by"])
        self.assertEqual(self.states("orders"), ["paid", "paid"])
        self.file = self.folder / "without-a-month"
        self.expect_refused(self.NOVEMBER, "2 doubts", *MONTHLY)

    def test_a_reused_batch_name_is_a_doubt_each_time(self):
        options = *MONTHLY, "--column", "payment_id=", "--batch", "pay", "--open-accounts"
        self.apply(self.NOVEMBER, *options)
        for month, apply, state in [("December", self.confirm, "paid_elsewhere")] * 2 + [("November", self.apply, "paid")]:
            self.assertEqual(apply(self.NOVEMBER.replace("November", month), *options).counts(), (0, 2))
            self.assertEqual(self.states("pay"), [state] * 2)

    def test_an_id_that_is_repeated_or_paid_without_a_file_is_reported(self):
        self.host.run("pay till --id a --debit bank=1 --credit alice=1")
        self.expect_refused(f"{HEADER}\na,bank,alice,1,EUR\n", "no recorded file")
        self.expect_refused(HEADER + "\nb,bank,alice,1,EUR" * 2 + "\n", "line 3: line 2 has the same")
        self.confirm(HEADER + "\na,bank,alice,1,EUR" + "\nb,bank,alice,1,EUR" * 2 + "\n")
        self.assertEqual(self.states("orders"), ["paid_elsewhere", "paid", "paid_elsewhere"])

    def test_a_regenerated_message_names_each_transfer_that_it_pays_again(self):
        self.apply(pain(ALICE, BOB, LATE), "--memory")
        self.apply(pain(Transfer("bob", 7, "E9"), name="between"))
        corrected = pain(ALICE, BOB, LATE._replace(payee="bob"), name="N")
        self.expect_refused(corrected, "2 doubts")
        self.assertRegex(self.apply(corrected, "--check").errors, 'line 2: .*"M/B/1".*\n.*line 3: .*"M/B/2"')

    def test_equal_orders_of_one_file_are_no_doubt(self):
        self.limit_firm(-1)
        content = f"{HEADER}\na,firm,bob,1,EUR\nb,firm,bob,1,EUR\n"
        self.assertEqual(self.apply(content).counts("executed refused"), (1, 1))
        self.limit_firm(-9)
        self.assertEqual(self.apply_path(self.rejects, RETRY).counts(), (1, 0))
        self.assertEqual(self.apply(content + "c,firm,bob,1,EUR\n").counts(), (1, 2))
        self.expect_refused(f"{HEADER}\nd,firm,bob,1,EUR\n", "line 2: this order moves the same money")

    def test_a_batch_that_its_unfinished_rejects_have_paid_is_compared(self):
        content = "Payee,Amount,Value date\nalice,1,2999-01-01\n"
        self.apply(content, *PAYOUT, "--batch", "a")
        self.program = BUILD / "tests/casbook-instrumented"
        self.host.env["CASBOOK_CLOCK_AHEAD"] = str(1000 * 366 * 86_400_000)
        self.assertEqual(self.apply_path(self.rejects, "--memory").counts(), (1, 0))
        self.expect_refused(content, "moves the same money", *PAYOUT, "--batch", "b")

    def test_two_tables_do_not_share_their_unpaid_ids(self):
        content = "ID,Payee,Amount\n1041,late,10\n2277,late,20\n"
        self.apply(content, *PAYOUT)
        self.file = self.folder / "december"
        self.expect_refused(content, "Only one of the two", *PAYOUT)
        self.confirm(content, *PAYOUT)
        self.assertEqual(self.apply_path(self.rejects, "--open-accounts").counts(), (2, 0))
        self.assertEqual(self.apply_path(f"{self.file}.rejects.csv").code, 2)
        self.assertEqual((self.states("orders"), self.states("december")), (["paid"] * 2, ["paid_elsewhere"] * 2))

    def test_any_cell_but_a_status_tells_orders_apart(self):
        options = "--ignore-column", "State", "--ignore-column", "Month"
        for number, (heading, first, second, code, more) in enumerate((
                ("State", "NY", "CA", 2, ()), ("reference", "11", "12", 2, ()),
                ("execution_date", "2020-01-01", "2020-02-01", 2, ()),
                ("Status", "New", "Done", 0, ("--pay-status", "New", "--pay-status", "Done")))):
            applied = [self.apply(f"{HEADER},{heading}\nr{number},bank,bob,1{number},EUR,{cell}\n", *options, *more)
                       for cell in (first, second)]
            self.assertEqual([each.code for each in applied], [0, code], applied)
        for month in "May", "June":
            applied = self.apply(f"{HEADER},link_id,Month\nx,bank,bob,1,EUR,l,\ny,bank,bob,2,EUR,l,{month}\n", *options)
        self.assertIn("an ignored column differs", applied.errors)

    def test_withdrawn_rows_and_rejects_of_rejects_are_no_doubt(self):
        self.apply(first := f"{HEADER}\na,bank,alice,1,EUR\nb,bank,late,2,EUR\n", "--rejects", "unpaid.csv")
        self.apply_path(self.folder / "unpaid.csv")
        self.apply_path(self.folder / "unpaid.csv.rejects.csv", "--open-accounts")
        self.assertEqual(self.apply(first).counts(), (0, 2))
        for content in first + "c,bank,later,3,EUR\n", first:
            self.apply(content)
        self.file = self.folder / "other"
        self.assertEqual(self.apply(f"{HEADER}\nc,bank,later,3,EUR\n", "--open-accounts").counts(), (1, 0))

    def test_a_repeated_id_pays_if_its_first_row_does_not(self):
        self.confirm(f"{HEADER}\na,bank,late,1,EUR\na,bank,bob,1,EUR\n")
        self.assertEqual(self.states("orders"), ["superseded", "paid"])

    def test_a_reported_transfer_stays_its_own_after_an_unfinished_retry(self):
        self.apply(pain(LATE), *CHOSEN, "--status-report", "status")
        self.assertEqual(self.apply(pain(LATE), *CHOSEN, RETRY, "--open-accounts", "--memory").counts(), (1, 0))
        self.assertEqual((self.apply(pain(LATE), *CHOSEN).counts(), self.states("M")), ((0, 1), ["paid"]))

    def test_only_a_check_lists_all_rows(self):
        rows = "Payee,Amount\n" + "".join(f"bob,{amount}\n" for amount in range(1, 131))
        self.apply(rows, *PAYOUT, "--batch", "a")
        for options, listed in (("--check",), 130), ((), 100):
            applied = self.apply(rows, *PAYOUT, "--batch", "b", *options)
            self.assertEqual((applied.errors.count("doubt: "), "130 doubts" in applied.errors), (listed, True))
        self.assertIn("and 30 more", applied.errors)

    def test_a_table_waits_for_its_turn(self):
        self.host.run("lease acquire till casbook.apply.pain.001 --ttl 1h")
        self.file.write_text(self.NOVEMBER)
        waiting = self.host.spawn(f"apply till {self.file} --open-accounts {' '.join(MONTHLY)}")
        waiting.await_words("waiting for another")
        self.assertEqual(self.received(), {})
        self.host.run("lease revoke till casbook.apply.pain.001 --grace 0s")
        self.assertEqual(waiting.wait(PATIENCE), 0)


if __name__ == "__main__":
    main()
