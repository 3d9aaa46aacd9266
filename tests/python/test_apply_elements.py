"""Each element of a pain.001 is read, is known to be harmless, or refuses the message."""
from payment_files import FileScene, Transfer, batch, message, proposed_words
from scene import main

ALICE = Transfer("alice", 100, "E1")
PLAIN = message("M", batch([ALICE]))
HEADER, BATCH, TRANSFER = "</MsgId>", "</PmtInfId>", "</Amt>"


def add(place, element, content=PLAIN):
    return content.replace(place, place + element)


class Elements(FileScene):
    def test_harmless_elements_need_no_option(self):
        content = PLAIN
        for place, element in (
                (HEADER, "<CreDtTm>2020-01-01T09:30:00</CreDtTm><Authstn><Cd>AUTH</Cd></Authstn><NbOfTxs>1</NbOfTxs>"
                         "<CtrlSum>100.00</CtrlSum><InitgPty><Nm>Store</Nm><Id><OrgId><LEI>1</LEI></OrgId></Id></InitgPty>"),
                (BATCH, "<PmtMtd>TRF</PmtMtd><BtchBookg>true</BtchBookg><PmtTpInf><SvcLvl><Cd>SEPA</Cd></SvcLvl></PmtTpInf>"
                        "<Dbtr><Nm>Store</Nm><PstlAdr><Ctry>DE</Ctry></PstlAdr></Dbtr><ChrgBr>SLEV</ChrgBr>"
                        "<DbtrAgt><FinInstnId><Othr><Id>NOTPROVIDED</Id></Othr></FinInstnId></DbtrAgt>"),
                (TRANSFER, "<Cdtr><Nm>Alice</Nm></Cdtr><UltmtCdtr><Nm>Ann</Nm></UltmtCdtr><Purp><Cd>SALA</Cd></Purp>"
                           "<InstrForDbtrAgt> </InstrForDbtrAgt>")):
            content = add(place, element, content)
        applied = self.apply(content)
        self.assertEqual((applied.code, applied.errors, self.received()), (0, "", {"alice": 100}))

    def test_a_message_that_awaits_an_approval_is_refused(self):
        for code in "FDET", "FSUM", "ILEV":
            self.expect_refused(add(HEADER, f"<Authstn><Cd>{code}</Cd></Authstn>"), "awaits an approval")
        self.expect_refused(add(HEADER, "<Authstn><Prtry>Second signature</Prtry></Authstn>"), "GrpHdr/Authstn/Prtry")

    def test_a_cheque_is_not_a_transfer(self):
        cheques = add(BATCH, "<PmtMtd>CHK</PmtMtd>", batch([Transfer("bob", 1)], "C"))
        self.expect_refused(message("M", batch([ALICE]), cheques), 'expected a credit transfer (TRF), got "CHK"')
        self.expect_refused(add(TRANSFER, "<ChqInstr><ChqTp>BCHQ</ChqTp></ChqInstr>"), "ChqInstr/ChqTp")

    def test_an_unknown_element_is_ignored_only_by_its_path(self):
        content = add(BATCH, "<Hold>yes</Hold>", add(TRANSFER, "<InstrForCdtrAgt><Cd>HOLD</Cd></InstrForCdtrAgt>"))
        paths = "PmtInf/CdtTrfTxInf/InstrForCdtrAgt/Cd", "PmtInf/Hold"
        self.expect_refused(content, 'line 1: the element "PmtInf/Hold" with "yes"')
        self.expect_refused(content, paths[0], "--ignore-column", paths[1])
        self.assertEqual(proposed_words(self.apply(content).errors)[-3::2], list(paths))
        self.assertEqual((self.confirm(content).code, self.received()), (0, {"alice": 100}))

    def test_a_message_that_disagrees_with_its_totals_is_refused(self):
        for place in HEADER, BATCH:
            self.expect_refused(add(place, "<NbOfTxs>2</NbOfTxs>"), "NbOfTxs")
            self.expect_refused(add(place, "<CtrlSum>100.01</CtrlSum>"), "CtrlSum")

    def test_an_unreadable_or_truncated_transfer_refuses_the_message(self):
        for transfer in Transfer("bob", 0), Transfer("bank", 1), Transfer("", 1), Transfer("bob", "1,50"):
            self.expect_refused(message("M", batch([ALICE, transfer])), "line 3: ")
        self.expect_refused(message("M", batch([ALICE], day="soon")), "expected a date")
        self.expect_refused(PLAIN[:PLAIN.index("</PmtInf>")], "truncated")

    def test_an_amount_has_a_decimal_point(self):
        self.apply(message("M", batch([Transfer("alice", "1.500")])))
        self.assertEqual(self.balances(), {"alice": "1.50"})

    def test_an_identifier_has_at_most_140_bytes(self):
        longest, long = "𝄞" * 35, "x" * 141
        for content in (message(long, batch([ALICE])), message("M", batch([ALICE], long)),
                        message("M", batch([ALICE._replace(end_to_end_id=long)])), add("<PmtId>", f"<InstrId>{long}</InstrId>"),
                        message("M", batch([ALICE], payer=long)), message("M", batch([ALICE._replace(bank=long)]))):
            self.expect_refused(content, "at most 140 bytes")
        self.apply(message(longest, batch([ALICE._replace(end_to_end_id=longest)], longest)))
        self.assertEqual(self.received(), {"alice": 100})


class Accounts(FileScene):
    def pain(self, *edits):
        """Transfer n pays 2^n euros to the number 777 at the bank 5, and has one more element."""
        transfers = [add(*edit, Transfer("777", 2**n, bank="5").xml()) for n, edit in enumerate(edits)]
        return message("M", batch([]).replace("\n", "".join(transfers)))

    def test_a_branch_or_a_scheme_is_part_of_the_account(self):
        branches = [("</FinInstnId>", f"<BrnchId><Id>{id}</Id></BrnchId>") for id in ("001", "002")]
        schemes = [("<Id>777</Id>", f"<SchmeNm>{name}</SchmeNm>") for name in ("<Prtry>BGNR</Prtry>", "<Cd>BBAN</Cd>")]
        content = self.pain(*branches, *schemes)
        self.assertEqual(self.apply(content).summary["reasons"], {"account_missing": 4})
        self.apply(self.rejects.read_text(), "--open-accounts")
        self.assertEqual(self.received(), {"5/001/777": 1, "5/002/777": 2, "5/BGNR/777": 4, "5/777": 8})
        self.assertEqual(self.apply(content, "--bank-codes", "use").counts(), (0, 4))

    def test_an_account_without_its_branch_needs_an_option(self):
        self.open("5/777")
        content = self.pain(("</FinInstnId>", "<BrnchId><Id>001</Id></BrnchId>"))
        self.expect_refused(content, "--column credit_branch=", "--open-accounts")
        self.apply(content, "--column", "credit_branch=")
        self.assertEqual(self.received(), {"5/777": 1})

    def test_two_accounts_do_not_get_one_name(self):
        types = [("</Othr></Id>", f"<Tp><Cd>{code}</Cd></Tp>") for code in ("CACC", "SVGS")]
        self.expect_refused(self.pain(*types), "two accounts would have one name", "--open-accounts")


if __name__ == "__main__":
    main()
