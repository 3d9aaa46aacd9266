"""A request that was answered gets that answer again after its book has joined, or its slot has moved."""
import json
from pathlib import Path
from typing import Any

from cases import HERE, payment
from doubts import confirming_options
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from harness.wire import fields
from scene import LIBRARY, ROOT, need, run, until

from casbook import Client, Error, Transfer


def transfer(name: str, amount: int = 100, payer: str = BANK, payee: str = ALICE) -> Transfer:
    return Transfer(name, "EUR").debit(payer, amount).credit(payee, amount)


class PartedCase(ClusterCase):
    """All accounts begin in group 1. part() moves bank and bob to group 2, which never sees alice."""

    def setUp(self) -> None:
        super().setUp()
        for group, host in enumerate(self.hosts, 1):
            self.groups(f"add {group} {self.start_gateway(host).endpoint}")
        self.one.open_accounts()
        self.one.casbook(f"account open b {BOB} --ledger EUR --min-available none")

    def part(self) -> None:
        self.want_slots((0, 8191, 1), (8192, 16383, 2))
        until(lambda: [(row["slots"], row["move"]) for row in self.rows("show")] == [(8192, "none")] * 2)
        self.assertIn("account_missing", self.two.casbook(f"balance b {ALICE}", 1))


class AfterMove(PartedCase):
    def test_the_command_gets_the_first_answer_for_each_kind(self) -> None:
        lines = [f"pay b --id p --debit {BANK} --credit {ALICE} --amount 25 --ledger EUR --reference wage",
                 f"pay b --id split --debit {BANK}=3 --credit {ALICE}=1 --credit {SHOP}=2",
                 f"hold place b --id h --debit {BANK} --amount 9 --ttl forever",
                 f"hold capture b h --id c --credit {ALICE}=4 --credit {SHOP}=1",
                 f"pay b --id back --debit {ALICE} --credit {BOB} --amount 6 --ledger EUR",
                 f"refund b back --id r1 --debit {BOB}=1 --credit {ALICE}=1",
                 "refund b back --id r2 --amount 2",
                 f"payment link b --pay l1,{BANK},{ALICE},1,EUR --pay l2,{BOB},{SHOP},1,EUR"]
        token = self.one.ask_one("lease acquire b job --ttl 1h")["token"]
        lines.append(f"pay b --id guarded --debit {BANK} --credit {SHOP} --amount 1 --ledger EUR --lease job --token {token}")

        def send(host: Any, line: str) -> list[Any]:
            return [json.loads(row) for row in host.casbook(line + " --json").splitlines()]

        def particulars(receipt: Any) -> Any:
            postings = [(each["account"], each["amount"], each["ledger"]) for each in receipt["postings"]]
            return receipt["time"], postings if receipt["id"] != "r2" else None

        firsts = {line: send(self.one, line) for line in lines}
        self.part()
        before = [self.funds(account) for account in (ALICE, SHOP, BOB, BANK)]
        for line, first in firsts.items():
            with self.subTest(line):
                again = send(self.one if "--id back" in line else self.two, line)
                self.assertTrue(all(receipt["replayed"] for receipt in again))
                self.assertEqual([*map(particulars, again)], [*map(particulars, first)])
        self.assertEqual([self.funds(account) for account in (ALICE, SHOP, BOB, BANK)], before)
        for other in (lines[0].replace(ALICE, SHOP), lines[0].replace("25", "26")):
            self.assertIn("payment_conflict", self.two.casbook(other, 4))
        self.assertIn("slot_moved", self.two.casbook(lines[0].replace("--id p", "--id new"), 4))

    def test_an_assumed_scale_gives_no_conflict(self) -> None:
        self.one.casbook("ledger open b JPY --scale 0")
        for account in ("{bank}yen", "{alice}yen"):
            self.one.casbook(f"account open b {account} --ledger JPY --min-available none")
        line = f"pay b --id fx --debit {BANK}=1 --debit {{bank}}yen=5 --credit {ALICE}=1 --credit {{alice}}yen=5"
        self.one.casbook(line)
        self.part()
        self.assertRegex(self.two.casbook(line, 4), "slot_moved.*Send the retry to a gateway")

    def test_a_file_is_replayed(self) -> None:
        file = self.folder / "wages.csv"
        file.write_text(f"payment_id,debit,credit,amount,ledger\nw1,{BANK},{ALICE},30,EUR\nw2,{BOB},{SHOP},5,EUR\n")
        self.assertEqual(self.one.ask_one(f"apply b {file}")["executed"], 2)
        self.part()
        self.assertEqual(self.two.ask_one(f"apply b {file} --check")["would_replay"], 2)
        for options in ("", "--open-accounts"):
            summary = self.two.ask_one(f"apply b {file} {options}")
            self.assertEqual((summary["executed"], summary["replayed"]), (0, 2), summary)

    def test_a_reordered_pain_001_is_replayed(self) -> None:
        def apply(host: Any, *amounts: int, is_new: bool = False) -> tuple[int, int]:
            transfers = "".join(f"<CdtTrfTxInf><Amt><InstdAmt Ccy='EUR'>{amount}</InstdAmt></Amt><CdtrAcct><Id>"
                                f"<Othr><Id>{ALICE}</Id></Othr></Id></CdtrAcct></CdtTrfTxInf>" for amount in amounts)
            file = self.folder / "wages.xml"
            file.write_text("<CstmrCdtTrfInitn><GrpHdr><MsgId>M</MsgId></GrpHdr><PmtInf><PmtInfId>B</PmtInfId><DbtrAcct>"
                            f"<Id><Othr><Id>{BANK}</Id></Othr></Id></DbtrAcct>{transfers}</PmtInf></CstmrCdtTrfInitn>")
            options = confirming_options(host.run(f"apply b {file}", 2).stderr) if is_new else ""
            summary = host.ask_one(f"apply b {file} {options}")
            return summary["executed"], summary["replayed"]

        self.assertEqual(apply(self.one, 30, 5, is_new=True), (2, 0))
        self.part()
        self.assertEqual(apply(self.two, 5, 30), (0, 2))

    def test_python_gets_the_first_answer_for_each_kind(self) -> None:
        def send_all(client: Client) -> list[Any]:
            return [client.pay(transfer("p")),
                    client.pay(Transfer.hold("h", "EUR", 3600).debit(BANK, 900)),
                    client.pay(Transfer.capture("c", "EUR", "h").debit(BANK, 400).credit(ALICE, 400)),
                    client.pay(Transfer.refund("r1", "EUR", "back").debit(BOB, 100).credit(ALICE, 100)),
                    client.pay(Transfer.refund("r2", "EUR", "back", amount=200, payer=BOB)),
                    client.pay(Transfer.refund("r3", "EUR", "back", original=original).debit(BOB, 100).credit(ALICE, 100)),
                    *client.pay_linked([transfer("l1"), transfer("l2", 1, BOB, SHOP)])]

        with Client("b", directory=self.one.shm) as client:
            client.pay(transfer("funds", 600))
            original = client.pay(transfer("back", 600, ALICE, BOB)).position
            first = send_all(client)
            split_list = [transfer("s1"), transfer("s2", 1, ALICE, SHOP)]
            client.pay_linked(split_list)
        self.part()
        across = fields(self.ask(payment("across")))
        with Client("b", directory=self.two.shm) as client:
            self.assertEqual([(each.replayed, each.time_ms) for each in send_all(client)],
                             [(True, each.time_ms) for each in first])
            self.assertEqual(client.pay(transfer("across")).time_ms, across["time_ms"])
            unbalanced = Transfer("unbalanced", "EUR").debit(BANK, 1).credit(BOB, 500).credit(ALICE, 1)
            for send, code in ((lambda: client.pay(transfer("p", 101)), "payment_conflict"),
                               (lambda: client.pay(transfer("new")), "slot_moved"),
                               (lambda: client.pay(unbalanced), "slot_moved"),
                               (lambda: client.pay_linked([transfer("local", 1, BANK, BOB), unbalanced]), "slot_moved"),
                               (lambda: client.pay_linked(split_list), "slot_moved")):
                with self.assertRaises(Error) as caught:
                    send()
                self.assertEqual(caught.exception.code, code)
        with Client("b", directory=self.one.shm) as client:
            self.assertTrue(all(each.replayed for each in client.pay_linked(split_list)))
        self.assertTrue(self.rows("audit")[0]["ok"])

    def test_c_needs_a_remote_handle_and_gets_no_final_refusal_without_one(self) -> None:
        first = fields(self.ask(payment("p")))
        self.part()
        program = self.make_folder("/var/tmp") / "group_retries"
        run(need("gcc"), "-Wall", "-Werror", f"-I{ROOT}/include", HERE / "group_retries.c", LIBRARY,
            f"-Wl,-rpath,{Path(LIBRARY).parent}", "-o", program)
        *routes, with_handle, without = run(program, self.two.shm).stdout.splitlines()
        self.assertEqual(routes, [f"{ALICE} 749 1 0", f"{BANK} 11529 2 1"])
        self.assertEqual(with_handle, str(first["time_ms"]))
        self.assertRegex(without, "account_missing.*remote_account")

    def test_the_gateway_repeats_the_refusal_of_a_missing_payee_in_the_same_group(self) -> None:
        self.part()
        request = payment("p", payee="{alice}nobody")
        self.assert_refused(self.ask(request), "payee_missing retry=never")
        self.groups("apply --drain 1")
        self.assert_refused(self.ask(request), "payee_missing retry=never .*replayed=1")
        self.assert_refused(self.ask(payment("p", payee="{alice}other")), "payment_conflict")


class AfterJoining(ClusterCase):
    def test_the_gateway_replays_pre_join_requests_that_sharding_forbids(self) -> None:
        self.one.open_accounts()
        wire = self.start_gateway(self.one).connect()
        self.assertEqual(wire("SET job me NX EX 600"), "OK")
        guard = "GUARD job " + wire("CASBOOK.TOKEN job me")
        requests = [f"{payment('p', '9')} {guard}", f"CASBOOK.HOLD h EUR DEBIT {BANK} 5 TTL forever {guard}",
                    f"CASBOOK.CAPTURE c EUR OF h DEBIT {BANK} 4 CREDIT {ALICE} 4 {guard}",
                    "CASBOOK.REFUND r1 EUR OF p AMOUNT 1", f"CASBOOK.REFUND r2 EUR OF p AMOUNT 1 {guard}",
                    f"CASBOOK.HOLD v EUR DEBIT {BANK} 5 TTL forever", "CASBOOK.VOID v",
                    f"CASBOOK.HOLD open EUR DEBIT {BANK} 7 TTL forever"]
        firsts = [fields(wire(request)) for request in requests]
        self.groups(f"add 1 {self.one.gateway.endpoint}")
        for request, first in zip(requests, firsts):
            with self.subTest(request):
                again = fields(wire(request))
                self.assertEqual((again["replayed"], again["position"]), (1, first["position"]))
        self.assert_refused(wire(f"{payment('new')} {guard}"), "GUARD: expected a key in the slot")
        for request in ("CASBOOK.REFUND r3 EUR OF p AMOUNT 1", "CASBOOK.VOID open"):
            self.assert_refused(wire(request), "ACCOUNT is required")
        self.assert_refused(wire("CASBOOK.REFUND r1 EUR OF p AMOUNT 2"), "payment_conflict")
        self.assertEqual((self.funds(ALICE), self.funds(BANK)), ("11.00/0.00", "-18.00/7.00"))

    def test_an_open_hold_from_before_is_recognised_after_its_slot_has_moved(self) -> None:
        self.one.open_accounts()
        request = f"CASBOOK.HOLD h EUR DEBIT {BANK} 5 TTL forever"
        first = fields(self.start_gateway(self.one).connect()(request))
        self.groups(f"add 1 {self.one.gateway.endpoint}")
        self.groups(f"add 2 {self.start_gateway(self.two).endpoint}")
        self.groups("apply --drain 1")
        again = fields(self.ask(request))
        self.assertEqual((again["replayed"], again["time_ms"], again["group"]), (1, first["time_ms"], 2))
        self.assert_refused(self.ask(request.replace("5", "6")), "payment_conflict")
