"""A pain.001 keeps its identifiers, and is refused if it needs a conversion of currencies."""
from payment_files import FileScene, Transfer, batch, message
from scene import main

ALICE, BOB = Transfer("alice", 100, "E1"), Transfer("bob", 300, "E3")
INSTRUCTED = "<InstdAmt Ccy='EUR'>300</InstdAmt>"


def pain(*transfers):
    return message("M", batch(list(transfers)))


class References(FileScene):
    # ALICE as the book has her transfer from the code that stored only the text.
    OLDER = ("payment_id,debit_account,credit_account,amount,ledger,reference,user_data\n"
             "M/B/1,bank,alice,100,EUR,Invoice,17765714161803213859_6393746288336508775\n")

    def references(self, words=""):
        return [payment.get("reference") for payment in self.host.ask(f"payment search till {words}")]

    def test_identifiers_are_stored_and_found(self):
        content = pain(ALICE._replace(invoices=("77", "78")), BOB._replace(text=""), Transfer("bob", 1))
        content = content.replace("<Strd>", "<Strd><CdtrRefInf><Ref>RF18</Ref></CdtrRefInf></Strd><Strd>", 1)
        self.assertEqual(self.apply(content).errors, "")
        first = "Invoice /EREF/E1 /CREF/RF18 /INV/77 /INV/78"
        self.assertEqual((self.references(), self.references("--reference /inv/78")), ([first, "E3", "Invoice"], [first]))

    def test_text_gives_way_to_identifiers_and_every_loss_is_reported(self):
        numbers = tuple(f"{n}" * 35 for n in range(4))
        applied = self.apply(pain(ALICE._replace(text="ö" * 70), BOB._replace(text="", invoices=numbers)))
        self.assertEqual(self.references(), ["ö" * 65 + " /EREF/E1", " /INV/".join(("/EREF/E3", *numbers[:3]))])
        self.assertIn("the remittance text of 1 of the transfers is shortened, first in line 2", applied.errors)
        self.assertIn(f'1 of the identifiers cannot be stored, beginning with "{numbers[3]}" in line 3', applied.errors)

    def test_transfers_that_differ_only_in_an_invoice_may_be_reordered(self):
        first, second = (Transfer("alice", 1, invoices=(number,)) for number in "12")
        self.apply(pain(first, second))
        self.assertEqual(self.apply(pain(second, first)).counts(), (0, 2))

    def test_a_transfer_with_the_older_reference_is_replayed(self):
        self.apply(self.OLDER)
        alice = ALICE._replace(invoices=("77",))
        self.assertEqual(self.apply(pain(alice)).counts(), (0, 1))
        self.assertEqual(self.apply(pain(BOB, alice)).counts(), (1, 1))
        self.assertEqual(self.references(), ["Invoice", "Invoice /EREF/E3"])

    def test_the_older_reference_is_replayed_under_a_chosen_id(self):
        self.host.run("pay till --id E1 --debit bank=100 --credit alice=100 --reference Invoice")
        chosen = "--column", "payment_id=end_to_end_id"
        self.assertEqual(self.apply(pain(ALICE), *chosen, "--check").counts("would_replay duplicates"), (1, 0))
        self.assertEqual(self.apply(pain(ALICE), *chosen).counts(), (0, 1))
        self.assertEqual(self.apply(pain(ALICE._replace(text="Other")), *chosen).counts("refused"), (1,))

    def test_older_rejects_replay_what_their_file_has_since_paid(self):
        content = pain(Transfer("carol", 1, "E1"))
        self.apply(content)
        older = self.rejects.read_text().replace(" /EREF/E1", "")
        self.apply(content, "--open-accounts")
        self.assertEqual(self.apply(older).counts(), (0, 1))


class Currencies(FileScene):
    def equivalent(self, currency):
        amount = f"<EqvtAmt><Amt Ccy='EUR'>300</Amt><CcyOfTrf>{currency}</CcyOfTrf></EqvtAmt>"
        return pain(ALICE, BOB).replace(INSTRUCTED, amount).replace("</MsgId>", "</MsgId><CtrlSum>400</CtrlSum>")

    def test_an_equivalent_amount_is_paid_only_without_a_conversion(self):
        self.expect_refused(self.equivalent("USD"), 'line 3: EqvtAmt asks to convert "EUR" to "USD"')
        self.apply(pain(ALICE))
        self.assertEqual(self.apply(self.equivalent("USD")).counts("replayed rejected"), (1, 1))
        self.assertEqual(self.apply(self.rejects.read_text()).counts("executed rejected"), (0, 1))
        self.assertEqual(self.apply(self.equivalent("EUR")).counts(), (1, 1))

    def test_a_debtor_pays_in_one_currency(self):
        self.host.run("ledger open till USD --scale 2")
        dollars = batch([Transfer("cid", 2)], "C").replace("EUR", "USD")
        self.expect_refused(message("M", batch([ALICE]), dollars),
                            'the debtor account "bank" pays in both "EUR" and "USD"', "--open-accounts")
        separate = message("M", batch([ALICE]), dollars.replace("bank", "bank-usd"))
        self.assertEqual(self.apply(separate, "--open-accounts").counts(), (2, 0))


if __name__ == "__main__":
    main()
