"""Columns that are not read are judged by their values, and a mapping can be saved."""
import datetime
import os
import pty
import select
import subprocess

from payment_files import HEADER, FileScene
from scene import BUILD, PATIENCE, main, run


class UnreadColumns(FileScene):
    def rows(self, heading, *values, payee="alice"):
        return f"{HEADER},{heading}\n" + "".join(f'{heading}{v},bank,{payee},1,EUR,"{v}"\n'.replace(", ", " ", 1) for v in values)

    def test_future_dates_need_a_decision(self):
        for date in "2099-01-31", "31.01.2099", "01/02/2099", "1.2.49", "31 Jan 2099", "January 31, 2099", "2099-01-31T09:00:00Z":
            self.expect_refused(self.rows("Fällig", "2020-01-01", date), "--ignore-column")
        content = self.rows("Scheduled for", "2020-01-01", "2099-01-31")
        self.assertEqual(self.apply(content, "--column", "execution_date=Scheduled for").counts("executed rejected"), (1, 1))
        self.assertEqual(self.apply(content, "--ignore-column", "scheduled for").counts(), (1, 1))
        self.assertEqual(self.apply(content).counts(), (0, 2))
        self.expect_refused(content, 'has no column "Other"', "--ignore-column", "Other")

    def expect_doubt(self, content, text, *options):
        self.expect_refused(content, text, "--strict", *options)
        applied = self.apply(content, *options)
        self.assertEqual((applied.code, text in applied.errors, applied.counts("doubts")), (0, True, (1,)), applied)

    def test_a_column_of_dates_is_judged_as_a_whole(self):
        soon = datetime.date.today() + datetime.timedelta(40)
        self.expect_refused(self.rows("Ausführungsdatum", f"{soon:%Y%m%d}"), "--column execution_date=")
        for number, form in enumerate(("%Y-%m-%d", "%Y%m%d", "%d-%b-%y", "%d.%m.%y")):
            self.expect_doubt(self.rows(f"Period end {number}", soon.strftime(form)), "the future date")
        self.expect_doubt(self.rows("Pay on", "30. April 2099"), "the unreadable date")
        for column in (("Date of birth", "12-Mar-85", "03-Jul-91"), ("Cost centre", "1.10.45", "1.20.45"),
                       ("Scheduled end of contract", "2099-01-31"), ("Payoneer ID", "41230512"),
                       ("Executive DOB", "12-Mar-55"), ("Due", "12500.00", "2027.50", "Net 30 days"), ("Note", f"{soon}", "one", "two")):
            applied = self.apply(self.rows(*column))
            self.assertEqual((applied.code, applied.errors), (0, ""))

    def test_one_date_settles_the_order_of_day_and_month_for_all(self):
        year = datetime.date.today().year + 1
        ahead = datetime.datetime(year, 3, 15, 12) - datetime.datetime.now()
        self.program = BUILD / "tests/casbook-instrumented"
        self.host.env["CASBOOK_CLOCK_AHEAD"] = str(int(ahead.total_seconds() * 1000))
        self.assertEqual(self.apply(self.rows("Scheduled", f"05/02/{year}", f"28/01/{year}"), "--strict").code, 0)
        self.expect_refused(self.rows("Due on", f"05/02/{year}", f"01/28/{year}"), "--column execution_date=")
        self.expect_doubt(self.rows("Execute on", f"05/02/{year}"), "the future date")

    def test_numbers_that_may_be_banks_are_a_doubt(self):
        self.expect_doubt(self.rows("Clearing", "200000", "204784", payee="1234"), "credit_bank=", "--open-accounts")
        self.expect_doubt(self.rows("x", "20-00-00", "40-47-84", payee="1234"), 'the account "1234"')
        self.assertEqual(self.apply(self.rows("Invoice", "483920", "771204", payee="1234"), "--strict").code, 0)

    def test_a_part_of_a_word_is_no_bank(self):
        for number, column in enumerate((("Name Arabic", "a", "b"), ("Swift message ref", "a", "b"), ("x", "101-234", "205-871"))):
            self.assertEqual(self.apply(self.rows(*column, payee=f"123{number}"), "--open-accounts").code, 0)

    def test_a_new_payment_whose_status_says_paid_is_a_doubt(self):
        self.expect_doubt(self.rows("Status", "Pending", "Paid"), 'line 3: column "Status" has "Paid"')
        self.assertEqual(self.apply(self.rows("Status", "Settled"), "--strict", "--pay-status", "settled").code, 0)

    def test_a_template_can_be_strict(self):
        content = self.rows("Status", "Paid")
        self.apply(content, "--strict", "--save-template", "saved")
        self.expect_refused(content, "--strict=false", "--template", "saved")
        self.assertEqual(self.apply(content, "--template", "saved", "--strict=false").counts(), (1, 0))

    def test_two_banks_for_one_new_account_need_a_decision(self):
        for heading, *codes in (("x", "HDFC0001234", "ICIC0004321"), ("x", "021000021", "121000248"),
                                ("x", "20-00-00", "40-47-84"), ("x", "BARCGB22", "NWBKGB2L"),
                                ("Employee BSB", "062-000", "083-004"), ("Sort code (6 digits)", "200000", "204784"),
                                ("Bank sort code", "200000", "204784"), ("Payee's bank", "Alpha", "Beta")):
            self.expect_refused(self.rows(heading, *codes, payee="1234"), "--column credit_bank=", "--open-accounts")
        self.apply(self.rows("x", "20-00-00", "40-47-84", payee="1234"), "--open-accounts", "--column", "credit_bank=x")
        self.assertEqual(self.received(), {"200000/1234": 1, "404784/1234": 1})

    def test_names_notes_and_invoice_numbers_are_harmless(self):
        for number, values in enumerate((("Ann Lee", "A. Lee"), ("JOHANSEN", "PETERSEN"), ("INV-1001", "INV-1002"),
                                         ("483920", "771204"), ("20990131", "20990201"), ("2099-0001", "2099/17"),
                                         ("INVC0000001", "INVC0000002"), ("Rent until 2099-01-31", "May"),
                                         ("2099-01-31", "for the rent", "thank you"))):
            applied = self.apply(self.rows("x", *values, payee=f"100{number}"), "--open-accounts", "--ids-as-written")
            self.assertEqual(applied.code, 0, applied)


class Templates(FileScene):
    def test_a_saved_mapping_reads_a_file_without_a_header_and_its_rejects(self):
        options = "--header", "payee,,amount,until", "--ignore-column", "until", "--debit", "bank", "--ledger", "EUR"
        content = "alice;Ann;1.000;2099-01-01\nlate;Bo;2,00;2099-01-01\n"
        self.apply(content, *options, "--decimal", "comma", "--batch", "a", "--check", "--save-template", "saved")
        self.assertEqual(self.apply(content, "--template", "saved", "--batch", "a").counts("executed refused"), (1, 1))
        self.assertEqual(self.apply(self.rejects.read_text(), "--template", "saved", "--open-accounts").counts(), (1, 0))
        self.assertEqual(self.received(), {"alice": 1000, "late": 2})
        self.expect_refused("alice,1\n", "it names 4 columns", "--template", "saved", "--batch", "b")

    def test_a_wrong_template_names_its_fault(self):
        for text, reason in (("[1]", "a JSON object"), ('{"batch": "a"}', '"batch"'), ('{"dates": "ymd"}', "dmy or mdy"),
                             ('{"column": "a=b"}', "a list of texts"), ('{"debit": 1}', "a text"),
                             ('{"strict": "yes"}', "true or false")):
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
