"""`account import` gives a book the accounts, balances and old payments of another ledger, or changes nothing."""
import csv
import gzip
import io
import json
import signal

from mishaps import note_time
from payment_files import HEADER, FileScene, has_stopped_child, proposed_words
from scene import BUILD, Group, Host, Process, main, until
from small_table import SmallHost

PART = "--ledger EUR --partial --units major"
LONG = "x" * 64
ACCOUNTS = f"""account,ledger,available,held,min_available,max_available,code,state
bank,EUR,-2600.50,0.00,none,,0,open
Zoë,EUR,1480.25,20.00,0.00,1490.00,7,frozen:debits
"late, overdrawn",EUR,-50.00,0.00,-20.00,,0,open
{LONG},EUR,1150.25,0.00,none,1000.00,0,frozen
empty,EUR,0.00,0.00,0.00,,0,open
gone,EUR,0.00,0.00,0.00,,0,closed
"""
PAYMENTS = f"""{HEADER},time
t1,gone,Zoë,30.00,EUR,2025-11-05
t2,empty,bank,5,EUR,2025-11-06T10:00:00Z
t3,bank,empty,5,EUR,2025-11-07
"""


def read_table(text):
    rows = csv.DictReader(io.StringIO(text))
    return {row["account"]: {**row, "position": ""} for row in rows if not row["account"].startswith("opening-")}


class ImportScene(FileScene):
    def setUp(self):
        super().setUp()
        self.payments = self.folder / "payments"
        self.payments.write_text(PAYMENTS)

    def start_book(self):
        self.host = SmallHost(self).start()

    def open(self, *accounts):
        """The book begins without accounts."""

    def take(self, content, options="", code=0, book="till"):
        self.file.unlink(missing_ok=True)
        self.file.write_bytes(content.encode() if isinstance(content, str) else content)
        self.done = self.host.run(f"account import {book} {self.file} --json {options}", code)
        return json.loads(self.done.stdout)

    def consent(self, content, options="", book="till"):
        """Returns the option that confirms the balances of the file that are outside their limits."""
        self.take(content, options, 2, book)
        return " ".join(proposed_words(self.done.stderr)[-2:])

    def take_confirmed(self, content, options="", code=0, book="till"):
        return self.take(content, f"{options} {self.consent(content, options, book)}", code, book)

    def balances(self):
        return {account: row["available"] for account, row in read_table(self.listed()).items()}

    def listed(self):
        return self.host.run("account list till --csv").stdout

    def expect_nothing_changes(self, content, reason, options=""):
        before = self.listed()
        for more in "--check", "":
            self.take(content, f"{options} {more}", 2)
            self.assertIn(reason, self.done.stderr)
        self.assertEqual(read_table(self.listed()), read_table(before))
        self.assertEqual(len(self.listed().splitlines()), len(before.splitlines()))


class Imports(ImportScene):
    def test_the_list_of_one_book_makes_another_like_it(self):
        self.assertEqual(self.take_confirmed(ACCOUNTS, "--check")["new_accounts"], 7)
        self.assertEqual(read_table(self.listed()), {})
        self.assertEqual(self.take_confirmed(ACCOUNTS)["executed"], 5)
        self.assertEqual(read_table(self.listed()), read_table(ACCOUNTS))
        self.host.run("account open till =SUM --ledger EUR")
        self.host.run("account close till opening-balances/EUR")
        listed = self.listed()
        self.start_book()
        self.host.run("ledger open till EUR --scale 2")
        for executed in 5, 0:
            self.assertEqual(self.take_confirmed(listed)["executed"], executed)
            self.assertEqual(read_table(self.listed()), read_table(listed))
        self.assertTrue(self.host.ask("account show till opening-balances/EUR")[0]["closed"])
        self.host.run("audit till")

    def test_old_payments_keep_their_ids_and_dates(self):
        self.take_confirmed(ACCOUNTS, f"--payments {self.payments}")
        self.assertEqual(read_table(self.listed()), read_table(ACCOUNTS))
        self.assertEqual([(line.get("payment"), line.get("ordered_at")) for line in self.host.ask("statement till gone")[1:-1]],
                         [("opening/gone", None), ("t1", "2025-11-05T00:00:00.000Z")])
        self.assertIn("2025-11-06T10:00", self.host.run("payment search till --id t2").stdout)
        retry = "pay till --id t3 --debit bank=5 --credit empty=5"
        self.assertEqual(self.host.ask(retry, 4)[0]["outcome"], "payment_conflict")
        self.assertTrue(self.host.ask(retry + " --time 2025-11-07")[0]["replayed"])
        self.assertEqual(read_table(self.listed()), read_table(ACCOUNTS))
        self.host.run("refund till t2 --id back")
        self.host.run("pay till --id number --debit bank=5 --credit empty=5 --user-data 7_0")
        self.assertNotIn("ordered_at", self.host.ask("payment show till number")[0])

    def test_a_repetition_leaves_later_work_alone(self):
        self.take_confirmed(ACCOUNTS)
        self.host.run("account unfreeze till Zoë")
        self.host.run("pay till --id later --debit Zoë=5 --credit empty=5")
        self.host.run("hold void till opening-hold/Zoë")
        before = read_table(self.listed())
        self.assertEqual([self.take_confirmed(ACCOUNTS).get(key) for key in ("executed", "balances_that_differ")], [0, 2])
        self.assertEqual(read_table(self.listed()), before)
        self.assertIn("is not frozen", self.done.stderr)

    def test_an_interrupted_import_is_finished_by_the_next(self):
        consent = self.consent(ACCOUNTS).split()
        for count in 1, 2, 2, 1:
            run = Process(self, BUILD / "tests/casbook-instrumented", "account", "import", "till", self.file, "--payments",
                          self.payments, *consent,
                          env={**self.host.env, "CASBOOK_FAULT": f"payment_committed:{count}:stop"})
            until(lambda: has_stopped_child(run.pid), run.said)
            run.end(signal.SIGKILL)
        self.host.reboot()
        until(lambda: self.host.run("health till", None).returncode == 0)
        self.assertGreater(self.take_confirmed(ACCOUNTS, f"--payments {self.payments}")["executed"], 0)
        self.assertEqual(read_table(self.listed()), read_table(ACCOUNTS))

    def test_saved_variants_read_like_the_clean_file(self):
        self.take_confirmed(ACCOUNTS)
        rows = list(csv.reader(io.StringIO(ACCOUNTS)))

        def write(separator=",", amount=str, order=slice(None), **options):
            text = io.StringIO()
            csv.writer(text, delimiter=separator, **options).writerows(
                [amount(cell) if "." in cell else cell for cell in row[order]] for row in rows)
            return text.getvalue()

        def in_brackets(cell):
            return f"(€{-float(cell):,.2f})" if cell[0] == "-" else f"€{float(cell):,.2f}"

        for variant in ("\ufeff" + write(), write().encode("utf-16"), write("\t"),
                        gzip.compress(ACCOUNTS.encode()), ACCOUNTS.rstrip(), ACCOUNTS.replace("\n", "\r"),
                        write(quoting=csv.QUOTE_ALL), write(order=slice(None, None, -1)), write(amount=in_brackets),
                        "sep=;\n" + write(";", lambda cell: f"{float(cell):_.2f}".replace(".", ",").replace("_", ".")),
                        write(amount=lambda cell: cell[1:] + "-" if cell[0] == "-" else f"{float(cell):g}"),
                        "Balances of December\n\n" + ACCOUNTS.replace("\n", ",\n") + ",,,,,,,,\n",
                        ACCOUNTS.replace("account,ledger", "Account ID,Currency").replace("EUR", "eur")):
            said = self.take_confirmed(variant)
            self.assertEqual([said[key] for key in ("accounts", "new_accounts", "executed", "balances_that_differ")],
                             [7, 0, 0, 0], variant)

    def test_bad_input_names_its_line_and_changes_nothing(self):
        for old, new, reason in (("-50.00", "-50.001", "line 4: available"), ("-50.00", "-5O", "line 4: available"),
                                 ("-50.00", "-51", "add up to -1.00"), ("empty,EUR", "empty,USD", "line 6: ledger"),
                                 ("empty,", "bank,", "also in line 2"), ("empty,", ",", "line 6: "),
                                 ("empty,", "7.30048E+14,", "line 6, column account"), (",7,", ",-7,", "line 3: code"),
                                 ("1490.00", "-1", "line 3: max_available"), (",20.00", ",-20.00", "line 3: held"),
                                 ("0,frozen\n", "0,closed\n", "line 5: state"), (",closed", ",clo", "line 7: state"),
                                 (",0,closed", "", "line 7: expected 8 fields"), ("account,", "name,", "--column account="),
                                 ("account,", "a,EUR,1,0,,,0,open\naccount,", "line 1: this row is above")):
            self.expect_nothing_changes(ACCOUNTS.replace(old, new), reason)
        self.expect_nothing_changes("account;balance\na;1.000\n", "ambiguous", "--ledger EUR --partial")
        self.expect_nothing_changes("account,balance\na,1.00\nb,12", "may be truncated", "--ledger EUR --partial")
        for old, new, reason in (("t3,bank", "t3,other", 'line 4: debit account "other"'), ("t3,", "t1,", "line 4: line 2"),
                                 (",30.00,", ",x,", "line 2: "), (",2025-11-05", ",2025-11-05,x", "line 2: expected 6")):
            self.payments.write_text(PAYMENTS.replace(old, new))
            self.expect_nothing_changes(ACCOUNTS, f"--payments: {reason}", f"--payments {self.payments}")
        self.payments.write_text(f"{HEADER},status\nt,bank,empty,1.00,EUR,pending\n")
        self.expect_nothing_changes(ACCOUNTS, '"pending"', f"--payments {self.payments}")

    def test_payments_and_balances_that_cannot_be_booked_are_refused(self):
        self.host.run("ledger open till USD --scale 2")
        most = "92233720368547758.07"
        for rows, payment, reason in (("", "t,a,,1,EUR,hold,,1h", "a plain payment"),
                                      ("", "t,a,b,1,EUR,,balancing,", "a plain payment"),
                                      ("", "t,a,b,1,USD,,,", "is in the ledger EUR"),
                                      ("", "opening/a,a,b,1,EUR,,,", "which the import needs"),
                                      (f"c,EUR,{most}\n", "t,c,b,1,EUR,,,", "take it beyond 2^63"),
                                      (f"c,EUR,{most}\n", "t,a,b,1,EUR,,,", "running total"),
                                      ("opening-balances/EUR,USD,0.00\n", "t,a,b,1,EUR,,,", "expected EUR")):
            self.payments.write_text(f"{HEADER},payment_kind,payment_options,hold_ttl\n{payment}\n")
            content = f"account,ledger,balance\na,EUR,5.00\n{rows}b,EUR,-5.00\n"
            self.expect_nothing_changes(content.replace("\n", ",none\n").replace("none", "min_available", 1), reason,
                                        f"--partial --units major --payments {self.payments}")

    def test_an_account_that_exists_must_fit(self):
        for line in ("ledger open till USD --scale 2", "account open till dollars --ledger USD --min-available none",
                     "account open till iced used --ledger EUR", "account open till bank --ledger EUR --min-available none",
                     "pay till --id t --debit bank=5 --credit used=5", "account freeze till iced"):
            self.host.run(line)
        for row, reason in (("dollars,1", "exists in the ledger USD"), ("iced,1", "closed or frozen"),
                            ("used,0", "not from this import")):
            self.expect_nothing_changes(f"account,balance\n{row}\n", reason, PART)

    def test_a_book_that_contradicts_the_file_is_left_as_it_is(self):
        self.assertEqual(self.take("account,balance\na,5\nb,0\n", PART)["remainders"], {"EUR": "-5.00"})
        self.host.run("account open till used --ledger EUR")
        self.host.run("pay till --id t1 --debit a=5 --credit used=5")
        self.payments.write_text(f"{HEADER}\nt1,new,b,1,EUR\n")
        for rows, reason, options in (("a,6,,", "another answer", ""), ("a,0,,", "another balance", ""),
                                      ("b,0,none,", "min_available 0.00", ""), ("b,0,,1", "the code 0", ""),
                                      ("used,5,,", "would have 10.00", ""),
                                      ("b,0,,", "--payments: line 2", f"--payments {self.payments}")):
            self.expect_nothing_changes(f"account,balance,min_available,code\nnew,1,,\n{rows}\n", reason,
                                        f"{PART} {options}")

    def test_a_corrected_file_does_not_repeat_what_was_imported(self):
        options = f"--payments {self.payments}"
        renamed = ACCOUNTS.replace("late, overdrawn", "late")
        options += f" {self.consent(ACCOUNTS)} {self.consent(renamed)}"
        self.take(ACCOUNTS, options)
        self.expect_nothing_changes(renamed, '"opening-balances/EUR" would have 50.00', options)
        self.payments.write_text(PAYMENTS + "t4,bank,empty,5,EUR,\nt5,empty,bank,5,EUR,\n")
        self.assertEqual(self.take(ACCOUNTS, options)["executed"], 2)
        self.payments.write_text(PAYMENTS.replace("t3", "renamed"))
        self.expect_nothing_changes(ACCOUNTS, "would have -2605.50 instead of -2600.50", options)

    def test_a_book_without_a_daemon_must_have_room_for_the_ids(self):
        self.host = Host(self)
        self.host.run("create till --accounts 9000 --payments 1000")
        self.host.run("ledger open till EUR --scale 2")
        said = self.take("account,balance\n" + "".join(f"a{n},1\n" for n in range(8000)), PART, 1)
        self.assertEqual((said["outcome"], read_table(self.listed())), ("payment_window_full", {}))

    def test_it_works_by_url(self):
        (users := self.folder / "users").write_text("default nopass read pay manage lease\n")
        url = f"redis://{self.host.start_gateway('--users', users, '--listen', '127.0.0.1:0').endpoint}"
        for executed in 9, 0:
            self.assertEqual(self.take_confirmed(ACCOUNTS, f"--payments {self.payments}", book=url)["executed"], executed)
        self.assertEqual(read_table(self.host.run(f"account list {url} --csv").stdout), read_table(ACCOUNTS))

    def test_it_works_on_a_follower(self):
        group = Group(SmallHost(self, node) for node in (1, 2, 3))
        group.configure(election_timeout="2s")
        for host in group:
            host.start()
        group.run("ledger open till EUR --scale 2")
        self.host = next(host for host in group if host is not group.leader())
        until(lambda: self.host.ask("ledger list till"))
        self.take_confirmed(ACCOUNTS, f"--payments {self.payments} --timeout 30s")
        self.assertEqual(read_table(group.leader().run("account list till --csv").stdout), read_table(ACCOUNTS))


class Columns(ImportScene):
    def test_an_unknown_column_is_ignored_only_by_name(self):
        content = "id,currency,balance,frozen,overdraft_limit,note\nalice,EUR,500.25,t,100.00,\n"
        self.expect_nothing_changes(content, '"frozen" ("t"), "overdraft_limit" ("100.00")', "--partial")
        self.take(content, "--partial", 2)
        self.assertEqual(self.command(*proposed_words(self.done.stderr)[1:]).returncode, 0)
        self.assertEqual(self.balances(), {"alice": "500.25"})

    def test_a_column_that_may_have_the_balances_needs_a_decision(self):
        self.expect_nothing_changes("account,amount\na,1.00\n", '"amount" ("1.00")', PART)
        content = ("Account,Opening Balance,Debit,Credit,Closing\nbank,-100.00,400.00,0,-500.00\n"
                   "alice,100.00,0,400.00,500.00\n")
        options = "--ledger EUR --column balance=Closing --ignore-column 'Opening Balance'"
        self.expect_nothing_changes(content, "--column balance=HEADING with one of: Opening Balance, Closing", "--ledger EUR")
        self.expect_nothing_changes(content, "--column debit= --column credit=", options)
        self.take_confirmed(content, f"{options} --column debit= --column credit=")
        self.assertEqual(self.balances(), {"bank": "-500.00", "alice": "500.00"})

    def test_accounts_without_balances(self):
        self.take("account,name\na,Ann\n", "--ledger EUR --ignore-column name")
        self.assertEqual([read_table(self.listed())["a"][key] for key in ("available", "min_available")], ["0.00", "0.00"])

    def test_a_column_has_one_format(self):
        self.expect_nothing_changes("account;balance\na;1.50\nb;2,50\n", "different formats", PART)
        self.expect_nothing_changes("account;Balance ($)\na;1.50\n", 'ledger is "EUR"', PART)
        self.take("account;balance\na;1.500\nb;2,50\n", "--ledger EUR --partial")
        self.assertEqual(self.balances(), {"a": "1500.00", "b": "2.50"})

    def test_a_truncated_last_account_is_not_opened(self):
        self.expect_nothing_changes("balance,account\n5.00,acct-13\n6.00,acct-1", "may be truncated", PART)

    def test_a_code_page_must_be_stated(self):
        content = "account,balance\n山田,5.00\n".encode("cp932")
        self.expect_nothing_changes(content, "--encoding", PART)
        self.take(content, f"{PART} --encoding cp932")
        self.assertEqual(self.balances(), {"山田": "5.00"})

    def test_a_new_iban_needs_its_check_digits(self):
        content = "account,balance\nDE89370400440532013000,1.00\nDE89370400440532013001,2.00\n"
        self.expect_nothing_changes(content, "line 3: the new account", PART)
        self.assertEqual(self.take(content, f"{PART} --ids-as-written")["executed"], 2)

    def test_the_proposed_template_accepts_the_payments(self):
        self.payments.write_text(f"{HEADER},status,memo\nt,a,b,1.50,EUR,done,x\n")
        content, options = "account,balance\na,0.50\nb,2.00\n", f"{PART} --payments {self.payments}"
        self.take(content, options, 2)
        (template := self.folder / "template").write_text(self.done.stderr.partition("accepts the payments: ")[2]
                                                          .replace("STATUS", "done"))
        self.take(content, f"{options} --template {template}")
        self.assertEqual(self.balances(), {"a": "0.50", "b": "2.00"})
        self.assertEqual(len(self.host.ask("payment search till --id t")), 1)


class UnitsAndSigns(ImportScene):
    RIGHT = {"bank": "-500.25", "alice": "350.25", "bob": "150.00"}

    def expect_right(self, headings, bank, alice, bob, options=""):
        said = self.take(f"account,min_available,{headings}\nbank,none,{bank}\nalice,,{alice}\nbob,,{bob}\n",
                         f"--ledger EUR {options}")
        self.assertEqual(self.balances(), self.RIGHT)
        self.assertEqual(said["ledgers"], [{"ledger": "EUR", "positive": "500.25", "negative": "-500.25",
                                            "highest": "350.25 in alice", "lowest": "-500.25 in bank"}])

    def test_whole_numbers_need_a_unit(self):
        content, options = "account,cents,max_available\na,50025,60000\n", "--ledger EUR --partial --column balance=cents"
        self.expect_nothing_changes(content, "--units minor", options)
        self.expect_nothing_changes(content.replace("50025", "500.25"), "minor units", f"{options} --units minor")
        self.take(content, f"{options} --units minor")
        self.assertEqual([read_table(self.listed())["a"][key] for key in ("available", "max_available")], ["500.25", "600.00"])
        self.take(content.replace("\na,", "\nb,"), f"{options} --units major")
        self.assertEqual(self.balances(), {"a": "500.25", "b": "50025.00"})

    def test_a_ledger_without_decimals_needs_no_unit(self):
        self.host.run("ledger open till JPY --scale 0")
        self.take("account,ledger,balance\na,JPY,500\nb,EUR,0\n", "--partial")
        self.assertEqual(self.balances(), {"a": "500", "b": "0.00"})

    def test_whole_numbers_of_old_payments_need_a_unit(self):
        self.payments.write_text(f"{HEADER}\nt,a,b,150,EUR\n")
        options = f"--ledger EUR --partial --payments {self.payments}"
        self.expect_nothing_changes("account,balance\na,0.50\nb,2.00\n", "--payments: all amounts are whole", options)
        self.take("account,balance\na,50\nb,200\n", f"{options} --units minor")
        self.assertIn(",a,b,1.50,", self.host.run("payment search till --id t --csv").stdout)
        self.assertEqual(self.balances(), {"a": "0.50", "b": "2.00"})

    def test_debit_positive_balances(self):
        self.expect_nothing_changes("account,balance,min_available\nbank,500.25,none\nalice,-500.25,0\n",
                                    "--debit-positive", "--ledger EUR")
        self.expect_right("balance", "500.25", "-350.25", "(150.00)", "--debit-positive")

    def test_a_pair_of_columns(self):
        self.expect_nothing_changes("account,Debit\na,1.00\n", "both columns", PART)
        self.expect_nothing_changes("account,Debit,Credit\na,,1.00\n", "only one of", f"{PART} --debit-positive")
        self.expect_right("Debit,Credit", "500.25,", ",350.25", "50.00,200.00")

    def test_a_column_of_sides(self):
        for row, reason in ("1.00,", "side"), ("1.00,Soll", "side"), ("-1.00,Dr", "no sign"):
            self.expect_nothing_changes(f"account,balance,Dr/Cr\na,{row}\n", reason, PART)
        self.expect_right("Opening Balance,Dr/Cr", "500.25,Dr", "350.25,CR", "150.00,c")

    def test_the_accounting_format_of_a_spreadsheet(self):
        self.take_confirmed('Account,Currency,Balance\nbank,EUR," (1,500.00)"\nalice,EUR," 1,500.00 "\nbob,EUR, -   \n')
        self.assertEqual(self.balances(), {"bank": "-1500.00", "alice": "1500.00", "bob": "0.00"})
        self.take("account,balance\ncarol, € 5.00 \ndora, € -   \neve, -   € \n", "--ledger EUR --partial")
        self.assertEqual([self.balances()[name] for name in ("carol", "dora", "eve")], ["5.00", "0.00", "0.00"])

    def test_totals_rows_are_checked_and_not_opened(self):
        content = ("Account,Currency,Balance\nbank,EUR,-300.00\ncash,EUR,-200.00\nTotal Assets,EUR,-500.00\n"
                   "alice,EUR,350.00\nbob,EUR,150.00\nTotal Liabilities,,500.00\nTotal,EUR,0.00\n")
        self.expect_nothing_changes(content.replace(",500.00", ",499.00"), "line 7: this totals row")
        self.assertEqual(self.take_confirmed(content)["totals_rows_in_lines"], [4, 7, 8])
        self.assertEqual(self.balances(), {"bank": "-300.00", "cash": "-200.00", "alice": "350.00", "bob": "150.00"})

    def test_an_account_that_happens_to_equal_a_sum_is_not_dropped(self):
        self.expect_nothing_changes("account,balance\na,5.00\nTotal Energies,5.00\n", "is taken for a totals row", PART)
        self.expect_nothing_changes("account,balance,min_available\na,5.00,\nb,-5.00,none\nLump Sum,0.00,\n",
                                    'line 4: "Lump Sum" is taken for a totals row', "--ledger EUR")

    def test_cents_that_a_script_wrote_as_floats_need_a_unit(self):
        self.host.run("ledger open till USD --scale 2")
        self.expect_nothing_changes("account,ledger,balance\na,EUR,5.25\nb,USD,50025\n", "--units minor", "--partial")
        self.expect_nothing_changes("account,balance\na,50025.0\n", "--units minor", "--ledger EUR --partial")
        self.take("account,balance\na,50025.0\n", "--ledger EUR --partial --units minor")
        self.assertEqual(self.balances(), {"a": "500.25"})

    def test_an_account_may_be_called_total(self):
        content = "account,balance\na,1.00\nTotal Energies,2.00\n"
        self.expect_nothing_changes(content, "--ids-as-written", PART)
        self.take(content, f"{PART} --ids-as-written")
        self.assertEqual(self.balances(), {"a": "1.00", "Total Energies": "2.00"})

    def test_a_balance_outside_its_limits_needs_consent_for_that_file(self):
        content = "account,ledger,balance,min_available,max_available\nlow,EUR,-5.00,,\nhigh,EUR,5.00,,4.00\n"
        self.expect_nothing_changes(
            content, 'line 2: the account "low" would have -5.00 available, which is below its limit of 0.00')
        self.assertIn('line 3: the account "high" would have 5.00 available, which is above its limit of 4.00',
                      self.done.stderr)
        consent = self.consent(content)
        self.expect_nothing_changes(content.replace("5.00", "6.00"), "2 doubts", consent)
        self.take(content, consent)
        self.assertEqual((self.balances(), read_table(self.listed())["low"]["min_available"]),
                         ({"low": "-5.00", "high": "5.00"}, "0.00"))


class Comparisons(ImportScene):
    def expect_differences(self, content, lines, options=""):
        before = self.listed()
        said = self.take(content, f"--compare {options}", 1 if lines else 0)
        self.assertEqual(sorted(self.done.stderr.splitlines()), sorted(f"casbook: {line} in the book" for line in lines))
        self.assertEqual((said["differences"], self.listed()), (len(lines), before))

    def test_each_column_is_compared(self):
        self.host.run("ledger open till USD --scale 2")
        self.take_confirmed(ACCOUNTS)
        self.expect_differences(ACCOUNTS, [])
        headings, _, row = (line.split(",") for line in ACCOUNTS.splitlines()[:3])
        for place, value in enumerate(("USD", "1480.26", "20.01", "none", "1490.01", "8", "frozen"), 1):
            self.expect_differences(ACCOUNTS.replace(",".join(row), ",".join([*row[:place], value, *row[place + 1:]])),
                                    [f'line 3: "Zoë": {headings[place]}: {value} in the file, but {row[place]}'])
        self.expect_differences(ACCOUNTS.replace("closed", "open"), ['line 7: "gone": state: open in the file, but closed'])

    def test_missing_and_further_accounts(self):
        self.take_confirmed(ACCOUNTS)
        renamed, missing = ACCOUNTS.replace("empty", "other"), 'line 6: "other": account: exists in the file, but missing'
        self.expect_differences(renamed, [missing, '"empty": account: missing in the file, but exists'])
        self.expect_differences(renamed, [missing], "--partial")

    def test_a_wrong_unit_shows(self):
        self.take("account,balance\na,50025\n", PART)
        self.expect_differences("account,balance\na,50025\n", ['line 2: "a": available: 500.25 in the file, but 50025.00'],
                                "--ledger EUR --partial --units minor")

    def test_old_payments_are_compared(self):
        options = f"--payments {self.payments}"
        self.take_confirmed(ACCOUNTS, options)
        self.expect_differences(ACCOUNTS, [], options)
        for old, new in ("t3", "t4"), ("empty,5,", "empty,6,"), ("-07", "-08"):
            self.payments.write_text(PAYMENTS.replace(old, new))
            self.assertEqual(self.take(ACCOUNTS, f"--compare {options}", 1)["differences"], 1)
            self.assertRegex(self.done.stderr, 'line 4: "t[34]": payment: paid in the file')


class TrialBalances(ImportScene):
    def test_they_agree_with_statements_and_with_each_other(self):
        self.take_confirmed(ACCOUNTS)
        times = [note_time()]
        for lines in (["pay till --id a --debit bank=9 --credit empty=9", "hold place till --id h --debit empty --amount 5 --ttl 1h"],
                      ["hold capture till h --id c --credit bank=3", "refund till a --id r --amount 1",
                       "account open till new --ledger EUR", "pay till --id b --debit bank=3 --credit new=2 --credit bank=1"]):
            for line in lines:
                self.host.run(line + " --durable")
            times.append(note_time())
        url = f"redis://{self.host.start_gateway('--listen', '127.0.0.1:0').endpoint}"
        closing = None
        for period in f"--to {times[0]}", f"--from {times[0]} --to {times[1]}", f"--from {times[1]} --to {times[2]}":
            done = self.host.run(f"account list till {period} --json")
            self.assertEqual((done.stderr, done.stdout), ("", self.host.run(f"account list {url} {period} --json").stdout))
            *lines, total = map(json.loads, done.stdout.splitlines())
            for line in lines:
                first, *_, last = self.host.ask(f"statement till '{line['account']}' {period}")
                self.assertEqual([line[key] for key in ("opening", "debits", "credits", "closing")],
                                 [first["balance"], last["debits"], last["credits"], last["balance"]], line)
                self.assertEqual(line["opening"], (closing or {}).get(line["account"], "0.00"))
            closing = {line["account"]: line["closing"] for line in lines}
            self.assertEqual((total["kind"], total["closing"], total["debits"]), ("total", "0.00", total["credits"]))
            self.assertEqual([total], self.host.ask(f"account list till {period} --sum"))
            at_position = self.host.ask(f"account list till --at {total['position']} --prefix bank")
            self.assertEqual(at_position[0]["available"], closing["bank"])
        self.assertEqual(total["debits"], "6.00")
        # Once a period has long begun, its opening balances are read too, and must fit.
        self.program, self.host.env["CASBOOK_CLOCK_AHEAD"] = BUILD / "tests/casbook-instrumented", "3600000"
        self.assertEqual(self.command("account", "list", "till", "--json", *period.split()).stdout, done.stdout)

    def test_a_period_that_has_not_ended_gets_a_warning(self):
        self.take_confirmed(ACCOUNTS)
        for options in "--from 2020-01-01", "--from 2020-01-01 --to 2999-01-01", "--at 2999-01-01":
            self.assertIn("can still change", self.host.run(f"account list till {options}").stderr)
        self.assertIn("later time", self.host.run("account list till --from 2021-01-01 --to 2020-01-01", 2).stderr)


if __name__ == "__main__":
    main()
