"""Payout files as providers and spreadsheets write them."""
import random

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import main

IBAN, PRINTED = "DE89370400440532013000", "DE89 3704 0044 0532 0130 00"
PAYOUT = "--debit", "bank", "--ledger", "EUR", "--batch", "march"
CHANGED = "is changed or missing in this file"


def payouts(*rows, heading="Payee,Amount,Reference"):
    return "".join(f"{row}\n" for row in (heading, *rows))


class Currencies(FileScene):
    def test_a_ledger_is_found_in_any_letter_case_unless_two_are_alike(self):
        self.assertEqual(self.apply(f"{HEADER}\na,bank,alice,1,eur\n", "--expect-total", "Eur=1").counts(), (1, 0))
        # Only a stored book can have both names.
        self.host.run("ledger open till eux --scale 2")
        arena = self.host.shm / "casbook.till"
        arena.write_bytes(arena.read_bytes().replace(b"eux" + bytes(5), b"eur" + bytes(5)))
        self.host.run("ledger open till eur --scale 2")
        self.assertIn('line 2: the book has no ledger "Eur"', self.apply(f"{HEADER}\nb,bank,alice,1,Eur\n").errors)
        applied = self.apply(f"{HEADER}\nc,bank,alice,1,eur\nd,bank,alice,1,EUR\n")
        self.assertEqual(applied.counts("executed reasons"), (1, {"ledger_mismatch": 1}))

    def test_only_a_sign_of_the_rows_ledger_is_accepted(self):
        amounts = "€1,00", "2,00\u00a0€", "EUR 1.004,00", "8 eur"
        content = "id;from;to;amount;currency\n" + "".join(f"{i};bank;alice;{each};EUR\n" for i, each in enumerate(amounts))
        for amount, reason in (("$16", 'amount "$16" has the currency "$", but the row\'s ledger is "EUR"'),
                               ("32 USD", 'amount "32 USD" has'), ("-€64", "amount"), ("€128-", "amount")):
            self.expect_refused(f"{content}x;bank;alice;{amount};EUR\n", f"line 6: {reason}")
        self.assertEqual((self.apply(content).code, self.received()), (0, {"alice": 1015}))
        self.expect_refused("id;from;to;amount;currency\nx;bank;alice;€1.000;EUR\n", "ambiguous")


class Totals(FileScene):
    ROWS = f"{HEADER}\na,bank,alice,1.50,EUR\nb,bank,bob,2.50,EUR\n"

    def test_a_matching_totals_row_is_not_a_payment(self):
        for rest, rows in (("Total,,,4.00,EUR\n", 2), (",,Sum:,€4,", 2), (",,,4,\n", 2), (",Total EUR,,4", 2),
                           (",,Total (2 payments),4,\n", 2),
                           ("Subtotal,,,4,\nc,bank,bob,1,EUR\nSubtotal,,,1,\nGrand total,,,5,\n", 3)):
            applied = self.apply(self.ROWS + rest, "--expect-rows", str(rows))
            self.assertEqual(applied.code, 0, applied)
            self.assertIn("line 4 is a totals row", applied.errors)
        self.assertEqual(self.received(), {"alice": 1, "bob": 3})

    def test_an_order_that_happens_to_equal_the_sum_is_not_skipped(self):
        content, options = "Payee,Name,Amount\nalice,A,7\nbob,B,3\n", (*PAYOUT, "--ignore-column", "Name", "--open-accounts")
        self.expect_refused(content + ",Carol Stone,10\n", "line 4: credit account", *options)
        for row in "Total Energies,,10\n", ",Total Energies,10\n":
            self.expect_refused(content + row, "line 4: this may be a totals row", *options)
        self.apply(content + "Total Energies,,10\n", *options, "--ids-as-written")
        self.assertEqual(self.received(), {"alice": 7, "bob": 3, "Total Energies": 10})

    def test_a_title_of_two_cells_is_no_payment(self):
        for title in "Company:,ACME", "Payroll,January 2027", "Pay date:,2027-01-05":
            self.assertEqual(self.apply(f"{title}\nPayee,Amount\nalice,1\n", *PAYOUT).code, 0, title)
        self.assertEqual(self.received(), {"alice": 1})

    def test_a_date_counts_beside_an_empty_time(self):
        applied = self.apply(f"{HEADER},Date,Time\na,bank,alice,1,EUR,2020-01-06,\nb,bank,bob,1,EUR,2999-01-06,\n")
        self.assertEqual((applied.summary["reasons"], self.received()), ({"payment_from_future": 1}, {"alice": 1}))

    def test_a_wrong_total_refuses_the_file_even_if_its_rows_are_paid(self):
        content = self.ROWS + "Total,,,5,\n"
        self.expect_refused(content, 'line 4: this totals row has "5", but the rows above add up to 4.00')
        self.apply(self.ROWS)
        self.expect_refused(content, "line 4: this totals row")


class Templates(FileScene):
    def test_templates_need_no_editing(self):
        self.open(IBAN)
        for name, (content, ignored) in enumerate(zip((
                f"Name,Recipient type,IBAN,BIC,Currency,Amount,Payment reference\nAnn,INDIVIDUAL,{PRINTED},,EUR,1,Pay",
                "Email/Phone,Amount,Currency code,Reference ID (optional),Note to recipient\nalice,2,EUR,,Pay\n",
                "name,recipientEmail,amount,sourceCurrency,targetCurrency,amountCurrency\nB,bob,4,EUR,EUR,source\n",
                "Payouts 2026\n\namount,currency,destination\n8,eur,bob\n16,,bob\n"),
                (["Name", "Recipient type"], [], ["name", "sourceCurrency", "targetCurrency", "amountCurrency"], []))):
            applied = self.apply(content, *PAYOUT[:5], str(name), *(f"--ignore-column={each}" for each in ignored))
            self.assertEqual(applied.code, 0, applied)
        self.assertEqual(self.received(), {IBAN: 1, "alice": 2, "bob": 28})
        self.assertEqual(len(self.host.ask("payment search till --reference Pay")), 2)

    def test_options_that_contradict_the_file_are_refused(self):
        for content, reason in (
                ("ID,Payee,Amount\n1,alice,1\n", '--batch: the file has its own payment_id in the column "ID"'),
                ("Payer,Payee,Amount\nbob,alice,1\n", "--debit: the file has its own debit_account"),
                ("Payee,Amount,targetCurrency\nalice,1,PHP\n", '"targetCurrency" ("PHP")'),
                ("Payee,Amount,link_id\nalice,1,L\n", "needs its own payment IDs"),
                ("recipientId,recipientEmail,Amount\nbob,alice,1\n", "--column credit_account=HEADING"),
                ("alice,1\nPayee,Amount\nbob,1\n", "above the header"),
                ("Payee,Amount\nbob,1\nAmount,Payee\n1,bob\n", "line 3: "),
                (message("M", batch([Transfer("alice", 1)])), "work only with a table")):
            self.expect_refused(content, reason, *PAYOUT)
        self.expect_refused("Payer,Payee,Amount,Currency\n", "If the file has no such column, pass --batch NAME")
        ignored = "--column", "payment_id=", "--column", "debit_account="
        applied = self.apply("ID,Payer,Payee,Amount\n1,bob,alice,1\n1,bob,alice,1\n", *PAYOUT, *ignored)
        self.assertEqual((self.received(), applied.summary["columns_not_read"]), ({"alice": 2}, ["ID", "Payer"]))
        self.expect_refused("ID,Payer,Payee,Amount\n1,bob\n", "expected 4 fields, got 2", *PAYOUT, *ignored)

    def test_a_totals_row_opens_no_account_but_an_account_may_be_called_total(self):
        self.apply(payouts("alice,1,", "Total,1,"), *PAYOUT, "--open-accounts")
        self.assertEqual(self.received(), {"alice": 1})
        self.open("Total")
        self.apply(payouts("alice,1,", "Total,1,"), *PAYOUT)
        self.assertEqual(self.received(), {"alice": 1, "Total": 1})


class LastFields(FileScene):
    def test_a_matching_total_does_not_excuse_a_truncated_account(self):
        self.open("acct-1", "acct-13")
        content = "Amount,Payee\n10.00,acct-13\n5.00,"
        self.expect_refused(content + "acct-1", "may be truncated", *PAYOUT, "--expect-total", "15")
        self.assertEqual(self.apply(content + "bob", *PAYOUT, "--expect-total", "15").counts(), (2, 0))

    def test_a_truncated_status_in_the_last_field_is_not_paid(self):
        content, options = "Payee,Amount,Status\nalice,1,Completed\nbob,2,", (*PAYOUT, "--pay-status", "Completed")
        self.expect_refused(content, "may be truncated", *options)
        self.assertEqual(self.apply(content + "Compl", *options).counts("executed rejected"), (1, 1))
        self.assertEqual(self.apply(content + "Completed", *options).counts(), (1, 1))


class HoldRows(FileScene):
    def test_a_row_that_contradicts_its_hold_changes_nothing(self):
        self.host.run("ledger open till JPY --scale 0")
        self.host.run("hold place till --id old --debit bank --amount 10 --ttl 1h")
        applied = self.apply("payment_id,debit_account,credit_account,amount,ledger,payment_kind,related_id,hold_ttl\n"
                             "new,bank,,10,EUR,hold,,1h\n"
                             "a,bank,,9000,JPY,hold_change,old,\nb,bob,,20,EUR,hold_change,old,\n"
                             "old,,bob,10,EUR,hold_void,,\nc,bob,,20,EUR,hold_change,new,\n"
                             "d,bank,,30,EUR,hold_change,new,\n")
        self.assertEqual(applied.counts("executed rejected"), (2, 4))
        self.assertEqual(self.host.ask("balance till bank")[0]["held"], "40.00")


class Batches(FileScene):
    def test_ids_never_change(self):
        self.apply(payouts("alice,1,Rent", "alice,1,Rent"), *PAYOUT)
        self.confirm(payouts("alice,1,Rent"), *PAYOUT[:5], "a name that is long")
        self.assertEqual([payment["id"] for payment in self.host.ask("payment search till")],
                         ["march/e1d812e95b6896ef-1", "march/e1d812e95b6896ef-2",
                          "e561a89d73ecde40/e1d812e95b6896ef-1"])

    def test_the_same_orders_in_another_form_are_replayed(self):
        self.apply(payouts("alice,1,Rent", "bob,2,"), *PAYOUT)
        again = self.confirm("Note;Reference;Sum;Currency;To\nx;;2,00 €;eur;bob\ny; Rent ;1,0;EUR;alice\n", *PAYOUT)
        self.assertEqual((again.code, again.counts()), (0, (0, 2)))

    def test_a_changed_or_missing_paid_row_refuses_the_file(self):
        self.apply(payouts("alice,1,Rent", "alice,1,Rent", "bob,2,"), *PAYOUT)
        for rows in (("alice,1,Rent", "bob,2,"), ("alice,1,Rent", "alice,1,Rent", "bob,3,"),
                     ("alice,1,Rent", "alice,1,rent", "bob,2,")):
            self.expect_refused(payouts(*rows), CHANGED, *PAYOUT)

    def test_random_corrections_pay_each_row_once(self):
        chance = random.Random(43)
        pool = "alice,1,", "alice,1,x", "bob,1,", "missing,1,", "missing,2,"
        rows, codes = chance.choices(pool, k=5), set()
        for _ in range(15):
            edited = chance.sample(rows, len(rows) - chance.randrange(2)) + chance.choices(pool, k=chance.randrange(3))
            applied = self.apply(payouts(*edited), *PAYOUT)
            codes.add(applied.code)
            rows = rows if applied.code == 2 else edited
            owed = {payee: sum(row.startswith(f"{payee},1") for row in rows) for payee in ("alice", "bob")}
            self.assertEqual(self.received(), {payee: amount for payee, amount in owed.items() if amount}, edited)
        self.assertLessEqual({1, 2}, codes)

    def test_a_failed_or_future_duplicate_is_not_confused_with_a_paid_row(self):
        heading = "Payee,Amount,Status,Due date"
        rows = ["alice,1,Failed,2020-01-01", "alice,1,Approved,2999-01-01", "alice,1,Approved,2020-01-01"]
        options = *PAYOUT, "--pay-status", "Approved", "--pay-status", "Paid"
        self.assertEqual(self.apply(payouts(*rows, heading=heading), *options).counts(), (1, 0))
        content = payouts(*reversed(rows), heading=heading).replace("Approved", "Paid")
        self.assertEqual(self.apply(content, *options).counts(), (0, 1))
        self.assertEqual(self.apply(content, *options, "--column", "execution_date=").counts(), (1, 1))

    def test_rejects_are_paid_as_they_are_but_not_after_an_edit(self):
        content = payouts("alice,1,", "carol,2, Rent ")
        self.apply(content, *PAYOUT)
        rejects = self.rejects.read_text()
        for old, new in (",carol,", ",bob,"), (",carol,2,", ",carol,3,"):
            self.expect_refused(rejects.replace(old, new), "apply that file again with --batch march")
        self.assertEqual(self.apply(rejects, "--open-accounts").counts(), (1, 0))
        self.assertEqual(self.apply(rejects, *PAYOUT).counts(), (0, 1))
        self.assertEqual(self.apply(content + "bob,4,\n", *PAYOUT).counts(), (1, 2))
        self.assertEqual(self.received(), {"alice": 1, "carol": 2, "bob": 4})


if __name__ == "__main__":
    main()
