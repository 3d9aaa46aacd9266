"""A pain.001 keeps its identifiers, gets a status report, and is refused if it needs a conversion of currencies."""
import os
import unittest
from xml.etree import ElementTree

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import main, need, run

ALICE, BOB = Transfer("alice", 100, "E1"), Transfer("bob", 300, "E3")
INSTRUCTED = "<InstdAmt Ccy='EUR'>300</InstdAmt>"
NO_CONVERSION = "does not convert currencies"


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
        self.assertEqual(self.references(), [first, "E3", "Invoice"])
        self.assertEqual(self.references("--reference /inv/78"), [first])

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
        self.expect_refused(self.equivalent("USD"), 'line 3: the transfer is in "EUR"')
        self.apply(pain(ALICE))
        self.expect_refused(self.equivalent("USD"), NO_CONVERSION)
        self.assertEqual(self.apply(self.equivalent("EUR")).counts(), (1, 1))

    def test_an_account_must_have_the_currency_of_the_transfer(self):
        for end in "</DbtrAcct>", "</CdtrAcct>":
            self.expect_refused(pain(ALICE).replace(end, f"<Ccy>USD</Ccy>{end}"), NO_CONVERSION)
        self.apply(pain(ALICE).replace("</Id></DbtrAcct>", "</Id><Ccy>EUR</Ccy></DbtrAcct>"))
        self.assertEqual(self.received(), {"alice": 100})

    def test_a_debtor_pays_in_one_currency(self):
        self.host.run("ledger open till USD --scale 2")
        dollars = batch([Transfer("cid", 2)], "C").replace("EUR", "USD")
        self.expect_refused(message("M", batch([ALICE]), dollars), NO_CONVERSION, "--open-accounts")
        separate = message("M", batch([ALICE]), dollars.replace("bank", "bank-usd"))
        self.host.run("account open till bank-usd --ledger USD --min-available none")
        self.assertEqual(self.apply(separate, "--open-accounts").counts(), (2, 0))


class StatusReports(FileScene):
    NAMES = {"": "urn:iso:std:iso:20022:tech:xsd:pain.002.001.10"}

    def report_on_mixed_file(self):
        self.host.run("account open till firm --ledger EUR --min-available 0")
        overlong = Transfer("nobody", 1, "é" * 36)
        content = message("M&amp;1", batch([ALICE, Transfer("&lt;" + "ö" * 19, 1, None), overlong]),
                          batch([BOB], "later", day="2999-01-01"), batch([BOB], "", payer="firm"))
        content = content.replace("<PmtId>", "<PmtId><InstrId>I1</InstrId>", 1).replace("\n", "")
        content = content.replace("<Document>", "<Document xmlns='urn:iso:std:iso:20022:tech:xsd:pain.001.001.03'>")
        self.assertEqual(self.apply(content, "--status-report", "status.xml").code, 1)
        return self.folder / "status.xml"

    def texts(self, path, *elements):
        root = ElementTree.parse(path)
        return [[each.text for each in root.iterfind(f".//{element}", self.NAMES)] for element in elements]

    def test_each_transfer_has_its_status_and_reason(self):
        path = self.report_on_mixed_file()
        self.assertEqual(self.texts(path, "OrgnlMsgId", "OrgnlMsgNmId", "OrgnlNbOfTxs", "GrpSts"),
                         [["M&1"], ["pain.001.001.03"], ["5"], ["PART"]])
        self.assertEqual(self.texts(path, "OrgnlPmtInfId", "PmtInfSts"),
                         [["B", "later", "NOTPROVIDED"], ["PART", "PDNG", "RJCT"]])
        self.assertEqual(self.texts(path, "TxSts", "Rsn/Cd"),
                         [["ACSC", "RJCT", "RJCT", "PDNG", "RJCT"], ["AC01", "AC01", "NARR", "AM04"]])
        self.assertEqual(self.texts(path, "OrgnlInstrId", "OrgnlEndToEndId", "AcctSvcrRef"),
                         [["I1"], ["E1", "é" * 35, "E3", "E3"], ["M&1/B/1"]])

    def test_a_replayed_transfer_is_paid(self):
        self.apply(pain(ALICE))
        self.apply(pain(BOB, ALICE), "--status-report", "status.xml")
        self.assertEqual(self.texts(self.folder / "status.xml", "GrpSts", "AcctSvcrRef"),
                         [["ACSC"], ["M/B/2", "M/B/1"]])

    def test_a_report_that_cannot_be_written_is_found_before_anything_is_paid(self):
        for content, path, code in ((f"{HEADER}\na,bank,alice,1,EUR\n", "status.xml", 2), (pain(ALICE), "orders", 2),
                                    (pain(ALICE), "./orders.rejects.csv", 2), (pain(ALICE), "missing/status.xml", 3)):
            applied = self.apply(content, "--status-report", path)
            self.assertEqual((applied.code, self.received()), (code, {}))
            self.assertIn("--status-report: ", applied.errors)

    @unittest.skipUnless(os.environ.get("CASBOOK_PAIN_002_SCHEMA"), "CASBOOK_PAIN_002_SCHEMA names no schema")
    def test_the_report_follows_the_schema(self):
        checked = run(need("xmllint"), "--noout", "--schema", os.environ["CASBOOK_PAIN_002_SCHEMA"],
                      self.report_on_mixed_file())
        self.assertIn("validates", checked.stderr)


if __name__ == "__main__":
    main()
