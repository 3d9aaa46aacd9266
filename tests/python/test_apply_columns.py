"""Every column with values is read or ignored by name, an ignored one is not stored, and a mapping can be saved."""
import json
import os
import pty
import select
import subprocess

from payment_files import HEADER, FileScene, proposed_words
from scene import PATIENCE, main, read_extents, run
from small_table import SmallHost

UNREAD = "neither read nor ignored"


def rows(heading, *cells):
    """Row n pays 2^n euros, so that a balance shows which rows are paid."""
    return f"{HEADER},{heading}\n" + "".join(f"p{n},bank,alice,{2**n},EUR,{each}\n" for n, each in enumerate(cells))


def list_values(words, option):
    return [value for word, value in zip(words, words[1:]) if word == option]


class UnknownColumns(FileScene):
    def test_any_column_with_a_value_refuses_the_file(self):
        for heading, *cells in (("Approval status", "Approved", "Not approved"), ("Zahlungsstatus", "offen", "storniert"),
                                ("Approved,On hold,Paid", "Yes,No,No", "No,Yes,Yes"), ("Type", "payment", "refund"),
                                ("Date d'échéance", "25 janv. 2099"), ("State", "Texas"), ("Name", "Ann Lee"),
                                ("Note", *[""] * 30, "only the last row has one")):
            content = rows(heading, *cells)
            self.expect_refused(content, UNREAD)
            self.assertEqual(list_values(proposed_words(self.apply(content).errors), "--ignore-column"),
                             heading.split(","))

    def test_a_column_without_values_needs_no_option(self):
        applied = self.apply(rows("Note,,Status", ",,", " , , "))
        self.assertEqual((applied.code, applied.errors, self.received()), (0, "", {"alice": 3}))

    def test_the_proposal_accepts_the_file(self):
        applied = self.confirm(rows("Name,,#,--check", "Ann,x,1,y", "Bo,,2,"), "--expect-total", "3")
        self.assertEqual((applied.code, applied.summary["columns_not_read"]), (0, ["Name", "column 7", "#", "--check"]))
        self.assertEqual(self.received(), {"alice": 3})

    def test_one_ignored_column_does_not_excuse_another(self):
        content = rows("Name,On hold", "Ann,Yes")
        self.expect_refused(content, '"On hold" ("Yes")', "--ignore-column", "Name")
        self.assertEqual(self.apply(content, *(f"--ignore-column={each}" for each in ("NAME", "on_hold", "Absent"))).code, 0)

    def test_a_column_that_is_mapped_is_obeyed(self):
        content = rows("Fällig,Type", "2020-01-01,", "2099-01-31,", ",refund")
        options = "--column", "execution_date=Fällig", "--column", "payment_kind=Type"
        self.expect_refused(content, "line 4: ", *options)
        applied = self.apply(content.replace("refund", "payment"), *options)
        self.assertEqual((applied.summary["reasons"], self.received()), ({"payment_from_future": 1}, {"alice": 5}))

    def test_a_displaced_heading_must_be_ignored_too(self):
        content = "ID,From,To,Value,Discount,Net to pay,Currency\np,bank,alice,100.00,2.00,98.00,EUR\n"
        self.expect_refused(content, '"Discount" ("2.00"), "Net to pay" ("98.00")')
        self.expect_refused(content, '"Value" ("100.00")', "--column", "amount=Net to pay", "--ignore-column", "Discount")
        self.confirm(content, "--column", "amount=Net to pay")
        self.assertEqual(self.balances(), {"alice": "98.00"})

    def test_two_candidates_for_a_column_need_a_decision(self):
        for headings in "Payment date,Due date", "Reference,reference", "Status,Status":
            self.expect_refused(rows(headings, "2020-01-01,2099-01-01"), "occurs twice")
        self.expect_refused("ID,From,To,Sum,Value,Currency\np,bank,alice,1,2,EUR\n", "--column amount=HEADING")

    def test_a_currency_in_the_heading_must_fit_the_ledger(self):
        for heading in "Amount ($)", "Amount (USD)":
            self.expect_refused(f"ID,From,To,{heading}\np,bank,alice,12.50\n", 'ledger is "EUR"', "--ledger", "EUR")
        for heading in "Amount (€)", "Amount (eur)":
            self.apply(f"ID,From,To,{heading}\n{heading},bank,alice,12.50\n", "--ledger", "EUR")
        self.assertEqual(self.balances(), {"alice": "25.00"})

    def test_the_rejects_need_no_option_for_an_ignored_column(self):
        self.confirm(rows("Name", "Ann", "Bo").replace("p1,bank,alice", "p1,bank,late"))
        header, row = self.rejects.read_text().splitlines()
        self.assertEqual((header.split(",")[-1], row.split(",")[-1]), ("Name (not read)", "Bo"))
        self.apply(self.rejects.read_text(), "--open-accounts")
        self.assertEqual(self.received(), {"alice": 1, "late": 2})


class Statuses(FileScene):
    def test_only_the_listed_statuses_are_paid(self):
        content = rows("Status", "Approved", "Not approved", "", " APPROVED ", "Paid", "Approved?")
        self.expect_refused(content, "--pay-status")
        applied = self.apply(content, "--pay-status", "approved")
        self.assertEqual((applied.summary["reasons"], self.received()), ({"bad_argument": 4}, {"alice": 9}))
        self.assertIn('line 3: bad_argument: the status is "Not approved"', applied.errors)
        rejects = self.rejects.read_text()
        self.expect_refused(rejects, "--pay-status")
        self.apply(rejects, "--pay-status", "Approved", "--pay-status", "Paid")
        self.assertEqual(self.received(), {"alice": 25})

    def test_a_status_under_another_heading(self):
        content = rows("Zahlungsstatus", "offen", "storniert", "bezahlt")
        self.expect_refused(content, "--pay-status", "--column", "status=Zahlungsstatus")
        self.apply(content, "--column", "status=Zahlungsstatus", "--pay-status", "offen")
        self.assertEqual(self.received(), {"alice": 1})
        self.assertEqual(self.apply(self.rejects.read_text(), "--pay-status", "offen").counts("executed rejected"), (0, 2))

    def test_a_list_of_statuses_needs_its_column(self):
        self.expect_refused(rows("State", "Failed"), "no status column", "--pay-status", "OK", "--ignore-column", "State")

    def test_the_refusal_lists_the_statuses_and_proposes_none_of_them(self):
        content = rows("Status,Name", "Open,Ann", "Not approved,Bo", "Open,Cy")
        errors = self.apply(content).errors
        self.assertIn('has the statuses "Open", "Not approved", and', errors)
        self.assertEqual(list_values(proposed_words(errors), "--pay-status"), ["STATUS"])
        self.assertEqual((self.confirm(content).counts("executed rejected"), self.received()), ((0, 3), {}))

    def test_an_ignored_status_holds_nothing_back(self):
        self.assertEqual(self.apply(rows("Payment status", "Failed", ""), "--column", "status=").counts(), (2, 0))


class Records(FileScene):
    def start_book(self):
        self.host = SmallHost(self).start()

    def test_the_book_does_not_keep_an_ignored_cell(self):
        table = ("Payee,Amount,Date of birth,Reference,Sort code\n"
                 "alice,1,secret-1985,Kept text,secret-20\nlate,2,secret-1991,Kept too,secret-40\n")
        with_ids = "ID," + table.replace("\na", "\np1,a").replace("\nl", "\np2,l").replace("Kept", "Kept other")
        options = "--debit", "bank", "--ledger", "EUR", "--ignore-column", "Date of birth", "--column", "credit_bank="
        for name, content, *more in ("orders", with_ids), ("march", table, "--batch", "march"):
            self.assertEqual(self.apply(content, *options, *more).counts("executed refused"), (1, 1))
            rejects = self.rejects.read_text()
            self.assertIn("secret-1991", rejects)
            self.assertEqual(self.apply_path(self.rejects).counts("executed refused"), (0, 1))
            shown = self.host.run(f"file show till {name} --json").stdout
            report = self.folder / f"{name}.report"
            self.host.run(f"file report till {name} --rejects {report}", None)
            for text in shown, report.read_text():
                self.assertEqual(("late" in text, "secret" in text), (True, False), text)
        self.open("late")
        for name in "orders", "march":
            self.assertEqual(self.apply_path(f"{name}.report").counts(), (1, 0))
        self.assertEqual(self.apply(table, *options, "--batch", "march").counts(), (0, 2))
        self.assertEqual(self.received(), {"alice": 2, "late": 4})
        stored = b"".join(data for path in (self.host.shm / "casbook.till", *self.host.journal.rglob("*"))
                          if path.is_file() for data in read_extents(path).values())
        self.assertEqual((b"Kept too" in stored, b"secret" in stored), (True, False))

    def test_an_ignored_date_does_not_change_the_ids_of_a_batch(self):
        content = "Payee,Amount,Due date\nlate,2,2099-01-31\n"
        options = "--debit", "bank", "--ledger", "EUR", "--batch", "march"
        self.apply(content, *options, "--column", "execution_date=")
        self.host.run(f"file report till march --rejects {self.folder}/report", None)
        self.open("late")
        self.assertEqual(self.apply_path("report").counts(), (1, 0))
        self.assertEqual((self.apply(content, *options).counts(), self.received()), ((0, 1), {"late": 2}))


class Templates(FileScene):
    def test_a_saved_mapping_reads_a_file_without_a_header_and_its_rejects(self):
        options = "--header", "payee,,amount,until", "--ignore-column", "until", "--debit", "bank", "--ledger", "EUR"
        content = "alice;Ann;1.000;2099-01-01\nlate;Bo;2,00;2099-01-01\n"
        self.apply(content, *options, "--decimal", "comma", "--batch", "a", "--check", "--save-template", "saved")
        self.assertEqual(self.apply(content, "--template", "saved", "--batch", "a").counts("executed refused"), (1, 1))
        self.assertEqual(self.apply(self.rejects.read_text(), "--template", "saved", "--open-accounts").counts(), (1, 0))
        self.assertEqual(self.received(), {"alice": 1000, "late": 2})
        self.expect_refused("alice,1\n", "it names 4 columns", "--template", "saved", "--batch", "b")

    def test_a_template_ignores_only_its_own_columns(self):
        self.confirm(rows("Name,Status", "Ann,Open"), "--pay-status", "Open", "--check", "--save-template", "saved")
        self.assertEqual(json.loads((self.folder / "saved").read_text()),
                         {"ignore-column": ["Name"], "pay-status": ["Open"]})
        self.expect_refused(rows("Name,Status,On hold", "Ann,Open,Yes"), '"On hold"', "--template", "saved")
        self.apply(rows("Status", "Cancelled", "Open"), "--template", "saved")
        self.assertEqual(self.received(), {"alice": 2})

    def test_nothing_switches_the_rules_off(self):
        content = rows("Name", "Ann")
        (self.folder / "saved").write_text('{"strict": true}')
        self.expect_refused(content, UNREAD, "--template", "saved")
        for option in "--strict=false", "--skip-message-check":
            self.assertEqual(self.command("apply", "till", self.file, "--ignore-column", "Name", option).returncode, 2)
        self.assertEqual(self.confirm(content, "--template", "saved").counts(), (1, 0))

    def test_a_wrong_template_names_its_fault(self):
        for text, reason in (("[1]", "a JSON object"), ('{"batch": "a"}', '"batch"'), ('{"dates": "ydm"}', "dmy or mdy"),
                             ('{"column": "a=b"}', "a list of texts"), ('{"debit": 1}', "a text"),
                             ('{"strict": false}', "every run is strict")):
            (self.folder / "saved").write_text(text)
            self.expect_refused(HEADER + "\n", reason, "--template", "saved")


class Surroundings(FileScene):
    def test_a_terminal_shows_progress_before_the_first_row(self):
        for options in [], ["--check"]:
            screen, terminal = pty.openpty()
            with subprocess.Popen(["casbook", "apply", "till", "-", *options], env=self.host.env, cwd=self.folder,
                                  stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=terminal):
                os.close(terminal)
                self.assertTrue(select.select([screen], [], [], PATIENCE)[0])
                self.assertIn(b"reading", os.read(screen, 100))
            os.close(screen)

    def test_the_rejects_of_a_read_only_folder_go_to_the_working_directory(self):
        (inbox := self.folder / "inbox").mkdir()
        (inbox / "orders").write_text(f"{HEADER}\na,bank,alice,1,EUR\nb,bank,late,1,EUR\n")
        inbox.chmod(0o555)
        self.addCleanup(inbox.chmod, 0o755)
        unprivileged = ["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []
        if run(*unprivileged, "test", "!", "-w", inbox, code=None).returncode != 0:
            self.skipTest("this user cannot give up the right to write anywhere")
        for folder, hint in (inbox, "no rejects file"), (self.folder, "orders.rejects.csv lists"):
            done = run(*unprivileged, "casbook", "apply", "till", inbox / "orders", code=1, env=self.host.env, cwd=folder)
            self.assertIn(hint, done.stderr)
        self.assertEqual((self.received(), ",late," in self.rejects.read_text()), ({"alice": 1}, True))


if __name__ == "__main__":
    main()
