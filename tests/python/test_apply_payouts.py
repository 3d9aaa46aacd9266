"""Payout files as providers and spreadsheets write them."""
from payment_files import HEADER, FileScene
from scene import main


class Currencies(FileScene):
    def test_a_ledger_is_found_in_any_letter_case_unless_two_are_alike(self):
        self.assertEqual(self.apply(f"{HEADER}\na,bank,alice,1,eur\n", "--expect-total", "Eur=1").counts(), (1, 0))
        self.host.run("ledger open till eur --scale 2")
        applied = self.apply(f"{HEADER}\nb,bank,alice,1,Eur\nc,bank,alice,1,eur\nd,bank,alice,1,EUR\n")
        self.assertEqual(applied.counts("executed reasons"), (1, {"ledger_missing": 1, "ledger_mismatch": 1}))

    def test_only_a_sign_of_the_rows_ledger_is_accepted(self):
        amounts = "€1,00", "2,00\u00a0€", "EUR 1.004,00", "8 eur", "$16", "32 USD", "-€64", "€128-"
        rows = "".join(f"{i};bank;alice;{amount};EUR\n" for i, amount in enumerate(amounts))
        applied = self.apply(f"id;from;to;amount;currency\n{rows}")
        self.assertEqual((applied.counts("executed rejected"), self.received()), ((4, 4), {"alice": 1015}))
        self.assertIn('amount "$16" has the currency "$", but the row\'s ledger is "EUR"', applied.errors)
        self.expect_refused("id;from;to;amount;currency\nx;bank;alice;€1.000;EUR\n", "ambiguous")


class Totals(FileScene):
    ROWS = f"{HEADER}\na,bank,alice,1.50,EUR\nb,bank,bob,2.50,EUR\n"

    def test_a_matching_totals_row_is_not_a_payment(self):
        for rest, rows in (("Total,,,4.00,EUR\n", 2), (",,Sum:,€4,", 2), (",,,4,\n", 2), (",Total EUR,,4", 2),
                           ("Subtotal,,,4,\nc,bank,bob,1,EUR\nSubtotal,,,1,\nGrand total,,,5,\n", 3)):
            applied = self.apply(self.ROWS + rest, "--expect-rows", str(rows))
            self.assertEqual(applied.code, 0, applied)
            self.assertIn("line 4 is a totals row", applied.errors)
        self.assertEqual(self.received(), {"alice": 1, "bob": 3})

    def test_a_wrong_total_refuses_a_file_that_is_not_begun(self):
        content = self.ROWS + "Total,,,5,\n"
        self.expect_refused(content, 'line 4: this totals row has "5", but the rows above add up to 4.00')
        self.apply(self.ROWS)
        self.assertEqual(self.apply(content).counts("replayed rejected"), (2, 1))


if __name__ == "__main__":
    main()
