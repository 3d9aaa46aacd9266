"""No order of a file vanishes, goes to the wrong account, or is paid on the wrong day."""
import datetime
import gzip
import json
import os
import pathlib
import signal

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import PATIENCE, main, until

IBAN, PRINTED = "DE89370400440532013000", "DE89 3704 0044 0532 0130 00"


def later(*ids):
    return f"{HEADER},execution_date\n" + "".join(f"{id},bank,alice,1,EUR,2999-01-01\n" for id in ids)


class Rejects(FileScene):
    def listed(self):
        """Returns the payment ids in each rejects file."""
        return {path.name: [line.split(",")[1] for line in path.read_text().splitlines()[1:]]
                for path in self.folder.glob("*.csv")}

    def test_orders_of_an_earlier_file_are_kept(self):
        self.apply(later("monday"))
        second = self.apply(later("tuesday"))
        self.assertEqual(second.summary["earlier_rejects_files"], [str(self.folder / "orders.1.rejects.csv")])
        self.assertIn("orders.1.rejects.csv, which you can delete", second.errors)
        self.assertEqual(self.apply(f"{HEADER}\nnow,bank,bob,1,EUR\n").code, 0)
        self.assertEqual(self.listed(), {"orders.1.rejects.csv": ["monday"], "orders.2.rejects.csv": ["tuesday"],
                                         "orders.rejects.csv": []})
        self.assertEqual(self.apply_path("orders.1.rejects.csv", "--column", "execution_date=").counts(), (1, 0))

    def test_rows_that_the_new_file_has_are_not_kept_twice(self):
        self.apply(later("a", "b"))
        self.assertNotIn("earlier_rejects_files", self.apply(later("a", "b")).summary)
        self.apply(later("b", "c"))
        self.assertEqual(self.listed(), {"orders.1.rejects.csv": ["a"], "orders.rejects.csv": ["b", "c"]})

    def test_another_order_under_the_same_id_is_kept(self):
        self.apply(later("1"))
        self.apply(later("1").replace("alice", "bob"))
        self.assertIn("bank,alice", (self.folder / "orders.1.rejects.csv").read_text())

    def test_a_list_is_kept_whole(self):
        rows = f"{HEADER},link_id\na,bank,alice,1,EUR,L\nb,bank,nobody,1,EUR,L\n"
        self.apply(rows)
        self.apply(rows.replace("nobody", "somebody"))
        self.assertEqual(self.listed()["orders.1.rejects.csv"], ["a", "b"])

    def test_pipes_share_a_name_and_lose_nothing(self):
        self.apply_path("-", input=later("first"))
        runs = [self.host.spawn(f"apply till - --rejects {self.folder}/stdin.rejects.csv", stdin=-1) for _ in range(4)]
        for number, each in enumerate(runs):
            each.stdin.write(later(number).encode())
        for each in runs:
            each.stdin.close()
        self.assertEqual([each.wait() for each in runs], [1] * 4)
        self.assertCountEqual(sum(self.listed().values(), []), ["first", "0", "1", "2", "3"])

    def test_a_check_keeps_rows_that_it_did_not_pay(self):
        rows = f"{HEADER}\na,bank,carol,1,EUR\n"
        self.apply(rows)
        self.open("carol")
        self.apply(rows, "--check", "--rejects", str(self.rejects))
        self.assertEqual(self.listed(), {"orders.1.rejects.csv": ["a"], "orders.rejects.csv": []})

    def test_a_file_of_another_kind_is_kept(self):
        self.rejects.write_text("notes\n")
        self.apply(later("a"))
        self.assertEqual((self.folder / "orders.1.rejects.csv").read_text(), "notes\n")

    def test_a_refusal_names_its_account(self):
        self.host.run("ledger open till USD --scale 2")
        self.host.run("account open till dollars --ledger USD --min-available none")
        self.host.run("account open till empty --ledger EUR --min-available 0")
        rows = (f"{HEADER},link_id,postings\n"
                "a,empty,bob,1,EUR,,\n"
                "b,bank,dollars,1,EUR,,\n"
                "c,bank,alice,1,EUR,L,\n"
                "d,bank,,2,EUR,L,3\nd,,bob,1,EUR,L,3\nd,,carol,1,EUR,L,3\n")
        for options in ("--check",), ():
            errors = self.apply(rows, *options).errors
            self.assertIn('line 2: insufficient_available: debit account "empty" has insufficient funds', errors)
            self.assertIn('line 3: ledger_mismatch: credit account "dollars" is not in ledger "EUR"', errors)
            self.assertIn('linked payment "d" was refused: credit account "carol" does not exist', errors)
            self.assertEqual("insufficient_available is recorded under its payment ID" in errors, not options)

    def test_a_truncated_row_in_older_rejects_is_paid_only_after_its_detail_is_cleared(self):
        rejects = ("line,payment_id,reason,detail,final,debit_account,credit_account,amount,ledger\n"
                   '2,a,bad_argument,"{}",true,bank,alice,12,EUR\n')
        detail = ("the file ends in this row and may be cut; if the row is whole, put a line end behind it (in the "
                  "rejects file: empty this cell)")
        self.expect_refused(rejects.format(detail), "line 2: this row may be truncated")
        self.assertEqual((self.apply(rejects.format("")).code, self.received()), (0, {"alice": 12}))


class WholeFiles(FileScene):
    def test_an_unreadable_row_refuses_the_file(self):
        start = f"{HEADER},payment_kind,time\na,bank,alice,1,EUR,,\n"
        for row in ("b,bank,bob", "b,bank,bob,1,480.25,EUR,,", "b,bank,bob,x,EUR,,", "b,bank,bob,,EUR,,",
                    "b,bank,bob,0,EUR,,", "b,bank,bob,-1,EUR,,", "b,bank,bob,1.2345,EUR,,", "b,bank,bob,1,USD,,",
                    "b,bank,bob,1,,,", ",bank,bob,1,EUR,,", f"{'b' * 300},bank,bob,1,EUR,,", "b,bank,,1,EUR,,",
                    "b,bank,bank,1,EUR,,", "b,bank,bob,1,EUR,gift,", "b,bank,bob,1,EUR,,2020-02-30",
                    'b,bank,"bob,1,EUR,,', 'b,bank,b"ob,1,EUR,,'):
            with self.subTest(row=row):
                self.expect_refused(f"{start}{row}\nc,bank,alice,1,EUR,,\n", "line 3: ", "--open-accounts")

    def test_one_run_names_several_unreadable_rows(self):
        self.expect_refused(f"{HEADER}\na,bank,alice,x,EUR\nb,bank,bob,1,EUR\nc,bank,bob,1,USD\n", "Also line 4: ")

    def test_a_row_is_read_even_if_it_is_not_due(self):
        self.expect_refused(later("a").replace(",1,", ",x,"), "line 2: amount")
        self.expect_refused(f"{HEADER},status\na,bank,alice,x,EUR,Failed\n", "line 2: amount", "--pay-status", "Open")

    def test_a_file_that_ends_inside_a_row_or_a_list_is_refused(self):
        first = "payment_id,link_id,postings,debit_account,credit_account,amount,ledger\na,,,bank,alice,1.00,EUR\n"
        for rest in ("b,,,bank,bob,2.00,EUR", "c,L,,bank,bob,4.00,EUR\nd,L,,bank,bob,8.00,EUR",
                     "e,,3,bank,,48.00,EUR\ne,,3,,alice,16.00,EUR\ne,,3,,bob,32.00,EUR"):
            self.assertEqual(self.apply(first + rest, "--check").code, 0)
            for end in range(1, len(rest)):
                cut = self.apply_path("-", input=first + rest[:end])
                self.assertEqual(cut.code, 2, (rest[:end], cut))
        self.assertEqual(self.received(), {})

    def test_postings_that_do_not_balance_refuse_the_file(self):
        self.expect_refused(f"{HEADER},postings\na,bank,alice,1,EUR,\nb,bank,,3,EUR,2\nb,,bob,2,EUR,2\n", "line 3: postings")

    def test_saved_variants_read_like_the_clean_file(self):
        clean = f"{HEADER},reference\na,bank,alice,1480.25,EUR,Rent\nb,bank,bob,30.00,EUR,Tea\n"
        self.apply(clean)
        for variant in (*(clean.replace(",", separator) for separator in ";\t|"), clean.replace("\n", "\r\n"),
                        clean.replace("\n", "\r"), clean.rstrip(), "\ufeff" + clean, clean.replace(HEADER, HEADER.upper()),
                        clean.replace("\n", "\n\n,,,,,\n"), clean.replace("\n", ",\n"), f"Payments of March 2026\n\n{clean}",
                        f"Printed on,2026-03-01\n{clean}", "sep=;\n" + clean.replace(",", ";").replace(".", ",")):
            applied = self.apply(variant)
            self.assertEqual((applied.code, applied.counts()), (0, (0, 2)), variant)
        self.assertEqual(self.balances(), {"alice": "1480.25", "bob": "30.00"})

    def test_every_byte_of_a_gzip_file_counts(self):
        first = gzip.compress(f"{HEADER}\na,bank,alice,1,EUR\n".encode())
        rows = "".join(f"{i},bank,bob,1,EUR,{' ' * 300}\n" for i in range(2000)).encode()
        second = gzip.compress(rows, 0)
        for tail in b"X" + second[1:], rows, second[:-1], second[:1], second + b"\n", bytes(len(second)):
            self.expect_refused(first + tail, "truncated or damaged")
        self.assertEqual(self.apply(first + gzip.compress(b"") + second).counts(), (2001, 0))

    def test_junk_is_refused_early(self):
        start = f"{HEADER}\na,bank,alice,1,EUR\n"
        for row in "x\n", "a,b,c,d,e\n":
            self.expect_refused(start + row * 10_001, "line 3: ")
        self.expect_refused(start + "\n" * 2_000_002, "empty rows")
        wide = gzip.compress(f"a,bank,alice,1,EUR{' ' * 500_000}\n".encode())
        self.expect_refused(gzip.compress(start.encode()) + wide * 1000, "200 times its size")
        self.expect_refused(message("M", ("<a/>" + " " * 1000) * 17_000), "every 16 MiB")
        self.expect_refused(message("M", batch([]).replace("\n", "<CdtTrfTxInf/>" * 10_001)), "line 1: ")

    def test_an_export_with_two_payments_under_one_id_is_refused(self):
        self.host.run("pay till --id rent --debit bank=500 --credit alice=500")
        self.host.run("hold place till --id h --debit alice --amount 1 --ttl 1h")
        self.host.run("hold void till h")
        export = self.host.run("payment search till --csv").stdout
        self.assertEqual(self.apply(export + export).code, 0)  # overlapping exports repeat a position
        header, row = (line.split(",") for line in export.splitlines()[:2])
        column = header.index("position")
        again = ",".join([*row[:column], str(int(row[column]) + 9), *row[column + 1:]])
        self.expect_refused(f"{export}{again}\n", 'line 5: the payment in line 2 also has the ID "rent"')


class Accounts(FileScene):
    TWO_BANKS = message("M", batch([Transfer("12345678", 1, bank="11-11-11"), Transfer("12345678", 2, bank="222222")]))

    def test_one_number_at_two_banks_is_two_accounts(self):
        self.assertEqual(self.apply(self.TWO_BANKS, "--open-accounts").code, 0)
        self.apply(message("N", batch([Transfer("12345678", 4, bank="333333")])), "--open-accounts")
        both = f"{HEADER},BIC,Sort code\nc,bank,12345678,10,EUR,ABCDGB2L,111111\n"
        self.expect_refused(both, "--ignore-column BIC")
        self.confirm(both)
        self.assertEqual(self.received(), {"111111/12345678": 11, "222222/12345678": 2, "333333/12345678": 4})
        self.assertEqual(self.apply(self.TWO_BANKS).counts(), (0, 2))

    def test_the_payers_bank_counts_too(self):
        agent = "<DbtrAgt><FinInstnId><BICFI>ABCDGB2LXXX</BICFI></FinInstnId></DbtrAgt><DbtrAcct>"
        content = message("M", batch([Transfer("alice", 1)], payer="777")).replace("<DbtrAcct>", agent)
        self.open("ABCDGB2L/777")
        self.assertEqual(self.apply(content, "--open-accounts").counts(), (1, 0))
        self.assertEqual(self.host.ask("balance till ABCDGB2L/777")[0]["available"], "-1.00")

    def test_an_account_under_its_bare_number_needs_an_option(self):
        self.open("12345678")
        content = message("N", batch([Transfer("12345678", 4, bank="111111")]))
        self.expect_refused(content, "--bank-codes ignore", "--open-accounts")
        self.assertEqual((self.apply(content, "--bank-codes", "ignore").code, self.received()), (0, {"12345678": 4}))

    def test_one_number_at_two_branches_is_two_accounts(self):
        content = (f"{HEADER},Bank code,Branch code,Payer branch\n"
                   "a,bank,777,1,EUR,0005,001,\nb,bank,777,2,EUR,0005,002,\nc,bank,777,4,EUR,0005,,\n")
        self.apply(content, "--bank-codes", "use", "--open-accounts")
        self.assertEqual(self.received(), {"0005/001/777": 1, "0005/002/777": 2, "0005/777": 4})
        self.assertEqual(self.apply(content).counts(), (0, 3))
        self.open("9/555")
        self.apply(f"{HEADER},debit_branch\nd,555,bob,8,EUR,9\n")
        self.assertEqual(self.host.ask("balance till 9/555")[0]["available"], "-8.00")

    def test_the_rejects_keep_the_branch(self):
        self.apply(f"{HEADER},Bank code,Branch\na,bank,777,1,EUR,5,1\nb,bank,777,2,EUR,5,2\n")
        self.apply(self.rejects.read_text(), "--open-accounts")
        self.assertEqual(self.received(), {"5/1/777": 1, "5/2/777": 2})

    def test_an_account_without_its_branch_needs_an_option(self):
        self.open("5/777")
        content = f"{HEADER},Bank code,Branch\na,bank,777,1,EUR,5,1\n"
        self.expect_refused(content, "--column credit_branch=", "--open-accounts")
        self.apply(content, "--column", "credit_branch=")
        self.apply(content.replace("a,bank,777,1", "b,bank,777,2"), "--bank-codes", "use", "--open-accounts")
        self.assertEqual(self.received(), {"5/777": 1, "5/1/777": 2})

    def test_a_new_iban_needs_its_check_digits(self):
        wrong = IBAN[:-1] + "1"
        for form in wrong, PRINTED[:-1] + "1":
            self.expect_refused(f"{HEADER}\na,bank,alice,1,EUR\nb,bank,{form},2,EUR\n", "line 3: the new account",
                                "--open-accounts")
        self.expect_refused(message("M", batch([Transfer(wrong, 1)])), "wrong check digits", "--open-accounts")
        self.apply(f"{HEADER}\na,bank,{wrong},1,EUR\n", "--open-accounts", "--ids-as-written")
        self.apply(f"{HEADER}\nb,bank,{wrong},2,EUR\n", "--open-accounts")
        self.assertEqual(self.received(), {wrong: 3})

    def test_two_banks_for_a_bare_number_need_an_option(self):
        self.open("12345678")
        self.expect_refused(self.TWO_BANKS, "--bank-codes use", "--open-accounts")
        self.assertEqual(self.apply(self.TWO_BANKS, "--bank-codes", "use").summary["reasons"], {"account_missing": 2})
        self.apply(self.rejects.read_text(), "--open-accounts")
        self.assertEqual(self.confirm(self.TWO_BANKS.replace(">M<", ">N<"), "--bank-codes", "ignore").code, 0)
        self.assertEqual(self.received(), {"111111/12345678": 1, "222222/12345678": 2, "12345678": 3})

    def test_an_iban_is_one_account_in_all_its_forms(self):
        forms = PRINTED, IBAN, PRINTED.lower(), PRINTED.replace(" ", "\u00a0")
        rows = "".join(f"{i},bank,{form},1,EUR,COBADEFF\n" for i, form in enumerate(forms))
        self.assertEqual(self.apply(f"{HEADER},BIC\n{rows}".rstrip(), "--open-accounts").code, 0)
        self.apply(f"{HEADER}\nl,bank,{IBAN.lower()},1,EUR\nh,bank,ab12cd34ef56ab78,1,EUR\n", "--open-accounts")
        self.assertEqual(self.received(), {IBAN: 5, "ab12cd34ef56ab78": 1})

    def test_an_iban_that_was_opened_with_spaces_keeps_working(self):
        self.open(PRINTED)
        self.apply(f"{HEADER}\na,bank,{PRINTED},1,EUR\nb,bank,{IBAN},2,EUR\n", "--open-accounts")
        self.assertEqual(self.received(), {PRINTED: 3})

    def test_a_name_does_not_win_over_an_account(self):
        row = f"\n1,bank,Ann Lee,1,EUR,{IBAN}\n"
        for heading in "Beneficiary IBAN", "payee_account", "IBAN of recipient":
            self.expect_refused(f"ID,Payer,Beneficiary,Amount,Currency,{heading}{row}", "--column credit_account=")
        for heading in "IBAN", "Account number":
            self.expect_refused(f"ID,Payer,Beneficiary,Amount,Currency,{heading}{row}", f'"{heading}" ("{IBAN}")')
        self.expect_refused(f"ID,Payer,Payee,Amount,Currency,Payer IBAN{row}", "--column debit_account=")
        self.confirm(f"ID,Payer,Payee,Amount,Currency,IBAN{row}", "--column", "credit_account=IBAN")
        self.assertEqual(self.apply(self.rejects.read_text(), "--open-accounts").code, 0)
        self.assertEqual(self.received(), {IBAN: 1})

    def test_older_rejects_with_two_account_columns_take_the_option(self):
        older = "line,payment_id,reason,detail,final,Payer,Payee,Amount,Currency,IBAN\n2,1,,,false,bank,Ann,1,EUR,bob\n"
        self.expect_refused(older, '"IBAN" ("bob")')
        self.confirm(older, "--column", "credit_account=IBAN")
        self.assertEqual(self.received(), {"bob": 1})


class Days(FileScene):
    def rows(self, heading, *values):
        return f"{HEADER},{heading}\n" + "".join(f"{heading}{i},bank,alice,1,EUR,{v}\n" for i, v in enumerate(values))

    def test_a_later_day_is_not_paid_today(self):
        today = datetime.date.today()
        for heading in "Date", "Payment date", "Value Date", "Due date", "Timestamp", "time":
            content = self.rows(heading, "2020-01-01", today, today + datetime.timedelta(2), "31.01.2099")
            self.assertEqual(self.apply(content, "--check").counts("would_execute rejected"), (2, 2))
            applied = self.apply(content)
            self.assertEqual(applied.counts("executed reasons"), (2, {"payment_from_future": 2}))
            self.assertIn("--column execution_date=", applied.errors)
            self.assertEqual(self.apply(self.rejects.read_text()).counts("executed rejected"), (0, 2))
            self.assertEqual(self.apply(content, "--column", "execution_date=").counts(), (2, 2))
            self.assertEqual(self.apply(content).counts("replayed rejected"), (4, 0))  # paid rows are not listed

    def test_the_execution_date_decides_if_there_is_one(self):
        content = self.rows("time,execution_date", "2099-01-01,2020-01-01", "2020-01-01,2099-01-01", "2099-01-01,")
        applied = self.apply(content.replace("\ntime,execution_date", "\np"))
        self.assertEqual(applied.counts("executed reasons"), (1, {"payment_from_future": 2}))
        self.assertEqual([payment["id"] for payment in self.host.ask("payment search till")], ["p0"])


class KilledWorker(FileScene):
    def start_book(self):
        # The file's record must fit into the table of holds, because the paused daemon moves nothing to disk.
        self.host.run("create till --accounts 64 --payments 20000 --holds 2000 --records 1024 --sessions 8")

    def test_rows_that_it_had_read_ahead_are_paid_once_and_in_order(self):
        self.host.run("account open till carol --ledger EUR --min-available 0")
        # Of each three rows, the second needs the money of the first, and the third finds none left.
        self.file.write_text(HEADER + "\n" + "".join(
            f"a{n},bank,carol,1,EUR\nb{n},carol,bob,1,EUR\nc{n},carol,alice,1,EUR\n" for n in range(3001)))
        daemon = self.host.start().daemon
        daemon.pause()  # so that the worker has to wait when the record ring is full
        applying = self.host.spawn(f"apply till {self.file} --timeout 60s --json")
        until(lambda: "bob" in self.received())
        children = pathlib.Path(f"/proc/{applying.pid}/task/{applying.pid}/children")
        os.kill(int(children.read_text()), signal.SIGKILL)
        daemon.send_signal(signal.SIGCONT)
        self.assertEqual(applying.wait(PATIENCE), 1, applying.said())
        (summary,) = [json.loads(line) for line in applying.said().splitlines() if line.startswith("{")]
        self.assertEqual((summary["workers_killed"], summary["executed"] + summary["replayed"]), (1, 6002))
        self.assertEqual(self.received(), {"bob": 3001})
        self.assertEqual(len(self.rejects.read_text().splitlines()), 1 + 3001)


if __name__ == "__main__":
    main()
