"""Card sales across groups and after moves, what their records say, and what a dead group affects."""
import json
import signal
import time

import flat
from access import hashed
from cases import Host, payment
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from harness.wire import encode, fields
from scene import until

# alice pays the merchant bob in the other group. shop, in her own group, takes the fee.
SALE = f"DEBIT {ALICE} 50 CREDIT {BOB} 47 CREDIT {SHOP} 3"


class SaleCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.found()
        self.pay(payment("funds", "100"))

    def pay(self, request):
        return fields(self.ask(request))

    def all_funds(self):
        return " ".join(self.funds(account) for account in (ALICE, BOB, SHOP))

    def swap_groups(self):
        first = self.read_layout()["slots"][0][2]
        self.want_slots((0, 8191, 3 - first), (8192, 16383, first))
        self.await_moves()

    def await_moves(self):
        until(lambda: all((row["leaving"], row["move"]) == (0, "none") for row in self.rows("show")))

    def tearDown(self):
        self.assertEqual(self.rows("audit")[0]["problems"], [])
        for host in self.hosts:
            host.casbook("fsck b")


class Sales(SaleCase):
    def test_a_hold_is_captured_in_parts_with_a_fee_and_each_part_is_refunded_once(self):
        self.pay(f"CASBOOK.HOLD h EUR DEBIT {ALICE} 80 TTL forever")
        requests = [f"CASBOOK.CAPTURE sale EUR OF h {SALE} PARTIAL",
                    f"CASBOOK.CAPTURE tip EUR OF h DEBIT {ALICE} 5 CREDIT {BOB} 5",
                    f"CASBOOK.REFUND r1 EUR OF sale DEBIT {BOB} 40 CREDIT {ALICE} 40",
                    f"CASBOOK.REFUND r2 EUR OF sale DEBIT {SHOP} 3 CREDIT {ALICE} 3",
                    f"CASBOOK.REFUND r3 EUR OF tip ACCOUNT {BOB}",
                    f"CASBOOK.REFUND r4 EUR OF sale AMOUNT 7 ACCOUNT {BOB}"]
        after = ["20.00/30.00 47.00/0.00 3.00/0.00", "45.00/0.00 52.00/0.00 3.00/0.00", "85.00/0.00 12.00/0.00 3.00/0.00",
                 "88.00/0.00 12.00/0.00 0.00/0.00", "93.00/0.00 7.00/0.00 0.00/0.00", "100.00/0.00 0.00/0.00 0.00/0.00"]
        receipts = []
        for request, funds in zip(requests, after):
            receipts.append(self.pay(request))
            self.assertEqual(self.all_funds(), funds, request)
        for account, original in (BOB, "sale"), (SHOP, "sale"), (BOB, "tip"):
            self.assert_refused(self.ask(f"CASBOOK.REFUND x EUR OF {original} DEBIT {account} 0.01 CREDIT {ALICE} 0.01"),
                                "refund_exceeded")
        self.assertEqual([self.pay(request) for request in requests], [{**each, "replayed": 1} for each in receipts])
        self.assertEqual(fields(self.ask(f"CASBOOK.HOLDINFO h ACCOUNT {ALICE}"))["state"], "captured")
        self.swap_groups()
        self.assertEqual([self.pay(request)["time_ms"] for request in requests], [each["time_ms"] for each in receipts])
        self.assertEqual(self.all_funds(), after[-1])

    def test_a_sale_is_refunded_as_a_whole_and_every_record_shows_what_was_sent(self):
        url = f"redis://{self.one.gateway.endpoint}"
        sent = [(ALICE, "50.00"), (BOB, "47.00"), (SHOP, "3.00")]

        def list_postings(record, field="amount"):
            return [(each["account"], each[field].lstrip("-")) for each in record["postings"]]

        self.assertEqual(fields(self.pay(f"CASBOOK.PAY sale EUR {SALE} BALANCES")["balances"]), {ALICE: "50.00", SHOP: "3.00"})
        self.assertEqual(list_postings(self.one.ask_one(f"refund {url} sale --id back")), sent)
        self.assertEqual(self.all_funds(), "100.00/0.00 0.00/0.00 0.00/0.00")
        self.assertEqual(list_postings(self.one.ask_one(f"payment show {url} sale"), "refunded"), sent)
        found = self.pay(f"CASBOOK.PAYMENT sale ACCOUNT {ALICE} REFUNDED")
        self.assertEqual((found["kind"], found["related"], found["refunded"]), ("payment", "", ["50.00", "47.00", "3.00"]))
        for host, remote in (self.one, [BOB]), (self.two, [ALICE, SHOP]):
            shown = host.ask_one("payment show b sale")
            self.assertEqual((list_postings(shown), shown.get("kind"), shown["refunded"]), (sent, None, "unknown"))
            self.assertEqual([each["account"] for each in shown["postings"] if "available" not in each], remote)
            rows = [json.loads(line) for line in host.casbook("feed b --to - --once").splitlines()]
            _, sale, back = (row for row in rows if "postings" in row)
            self.assertEqual([(row["kind"], list_postings(row)) for row in (sale, back)], [("payment", sent), ("refund", sent)])
            self.assertEqual([each["account"] for each in sale["postings"] if each.get("remote")], remote)
            self.assertNotIn("transit", host.casbook("payment search b --csv"))
        self.swap_groups()
        self.assertEqual(list_postings(self.one.ask_one(f"payment show {url} sale"), "refunded"), sent)
        for account in BOB, SHOP:
            self.assert_refused(self.ask(f"CASBOOK.REFUND again EUR OF sale ACCOUNT {account}"), "refund_exceeded")
        self.assertEqual(self.rows("audit --all")[0]["crossings_compared"], 3)

    def test_the_command_refunds_the_rest_of_a_sale_whose_first_payee_has_returned_all(self):
        self.pay(f"CASBOOK.PAY sale EUR {SALE}")
        self.pay(f"CASBOOK.REFUND part EUR OF sale DEBIT {BOB} 47 CREDIT {ALICE} 47")
        line = f"refund redis://{self.one.gateway.endpoint} sale --id rest"
        self.assertEqual([self.one.ask_one(line)["replayed"] for _ in range(2)], [False, True])
        self.assertEqual(self.all_funds(), "100.00/0.00 0.00/0.00 0.00/0.00")

    def test_a_refusal_by_the_payee_leaves_the_hold_the_fee_and_the_refund_as_they_were(self):
        self.pay(f"CASBOOK.PAY first EUR DEBIT {ALICE} 10 CREDIT {BOB} 10")
        self.pay(f"CASBOOK.HOLD h EUR DEBIT {ALICE} 60 TTL forever")
        self.two.casbook(f"account freeze b {BOB} --credits")
        self.one.casbook(f"account freeze b {ALICE} --credits")
        for request in (f"CASBOOK.CAPTURE a EUR OF h {SALE}", f"CASBOOK.REFUND b EUR OF first ACCOUNT {BOB}",
                        f"CASBOOK.PAY c EUR DEBIT {ALICE} 5 DEBIT {SHOP} 6 CREDIT {BOB} 11") * 2:
            self.assert_refused(self.ask(request), "account_frozen retry=never")
            self.assertEqual(self.all_funds(), "30.00/60.00 10.00/0.00 0.00/0.00")
        self.two.casbook(f"account unfreeze b {BOB}")
        self.one.casbook(f"account unfreeze b {ALICE}")
        for request in f"CASBOOK.CAPTURE d EUR OF h {SALE}", f"CASBOOK.REFUND e EUR OF first ACCOUNT {BOB}":
            self.pay(request)
        self.assertEqual(self.all_funds(), "50.00/0.00 47.00/0.00 3.00/0.00")

    def test_several_payers_and_ledgers_are_held_and_booked_together(self):
        self.one.casbook("ledger open b USD --scale 2")
        self.one.casbook("account open b {shop}usd --ledger USD --min-available none")
        until(lambda: "USD" in self.two.casbook("ledger list b"))
        self.two.casbook("account open b {bob}usd --ledger USD --min-available none")
        self.pay(f"CASBOOK.PAY fx EUR DEBIT {ALICE} 10 CREDIT {SHOP} 10 LEDGER USD DEBIT {{shop}}usd 11 CREDIT {{bob}}usd 11")
        self.assertEqual([self.funds(each) for each in (ALICE, SHOP, "{shop}usd", "{bob}usd")],
                         ["90.00/0.00", "10.00/0.00", "-11.00/0.00", "11.00/0.00"])
        self.assert_refused(self.ask(f"CASBOOK.PAY poor EUR DEBIT {SHOP} 1 DEBIT {ALICE} 91 CREDIT {BOB} 92"),
                            'insufficient_available .*debit account "alice"')

    def test_what_cannot_cross_is_refused_by_name(self):
        self.pay(f"CASBOOK.PAY sale EUR {SALE}")
        for request, reason in {f"PAY x EUR DEBIT {ALICE} 2 CREDIT {BOB} 1 CREDIT {BANK} 1": "more than one credit",
                                f"PAY x EUR DEBIT {ALICE} 1 DEBIT {BOB} 1 CREDIT {SHOP} 2": "debits both",
                                f"PAY x EUR DEBIT {ALICE} 1 CREDIT {BOB} 1 BALANCING DEBIT": "balancing",
                                f"REFUND x EUR OF sale DEBIT {BOB} 1 CREDIT {BANK} 1": "can only credit",
                                f"REFUND x EUR OF other DEBIT {BOB} 1 CREDIT {ALICE} 1": "payment_missing"}.items():
            self.assert_refused(self.ask("CASBOOK." + request), reason)
        self.assertEqual(self.all_funds(), "50.00/0.00 47.00/0.00 3.00/0.00")

    def test_pipelined_steps_of_one_hold_wait_for_each_other(self):
        self.pay(f"CASBOOK.HOLD h EUR DEBIT {ALICE} 50 TTL forever")
        wire = self.one.gateway.connect()
        steps = [f"CASBOOK.CAPTURE c{n} EUR OF h DEBIT {ALICE} 4 CREDIT {BOB} 4 PARTIAL" for n in range(5)]
        wire.send_bytes(b"".join(map(encode, [*steps, f"CASBOOK.VOID h ACCOUNT {ALICE}"])))
        self.assertEqual([fields(wire.read())["replayed"] for _ in range(6)], [0] * 6)
        self.assertEqual(self.all_funds(), "80.00/0.00 20.00/0.00 0.00/0.00")

    def test_the_command_and_apply_pay_across_through_a_gateway(self):
        url = f"redis://{self.one.gateway.endpoint}"
        path = self.folder / "rows.csv"
        path.write_text("payment_id,debit_account,credit_account,amount,ledger,payment_kind,related_id,hold_ttl,postings\n"
                        f"p,{ALICE},{BOB},10,EUR,,,,\nh,{ALICE},,9,EUR,hold,,1h,\nc,{ALICE},{BOB},8,EUR,capture,h,,\n"
                        f"s,{ALICE},,5,EUR,,,,3\ns,,{BOB},4,EUR,,,,3\ns,,{SHOP},1,EUR,,,,3\n")
        lines = [f"apply {url} {path}", f"hold place {url} --id h2 --debit {ALICE} --amount 20 --ttl 1h",
                 f"hold capture {url} h2 --id c2 --credit {BOB} --amount 5 --partial",
                 f"hold capture {url} h2 --id c3 --credit {BOB}", f"refund {url} c3 --id r1",
                 f"refund {url} p --id r2 --amount 2"]
        for _ in range(2):
            for line in lines:
                self.one.run(line)
            self.assertEqual(self.all_funds(), "74.00/0.00 25.00/0.00 1.00/0.00")
            self.swap_groups()

    def test_a_refund_by_position_outlasts_a_reboot_while_it_crosses(self):
        self.pay(payment("sale", "10", ALICE, BOB))
        position = int(self.two.ask("payment search b --id sale")[0]["position"])
        refund = f"CASBOOK.REFUND back EUR OF sale AMOUNT 1 ACCOUNT {BOB} POSITION"
        self.one.gateway.pause()
        self.two.gateway.connect().send(f"{refund} {position}")
        until(lambda: fields(self.two.gateway.connect()(f"CASBOOK.BALANCE {BOB}"))["held"] == "1.00")
        self.two.reboot()
        self.one.gateway.send_signal(signal.SIGCONT)

        def is_booked():
            # The gateway may still finish the refund in the lost file. It cannot confirm a balance that it reads there.
            answer = self.ask(f"CASBOOK.BALANCE {BOB}")
            return not str(answer).startswith("CASBOOK wait_timeout retry=now") and fields(answer)["held"] == "0.00"

        until(is_booked)
        until(lambda: self.all_funds() == "91.00/0.00 9.00/0.00 0.00/0.00")
        self.assertEqual(self.pay(f"{refund} {position}")["replayed"], 1)
        self.assert_refused(self.ask(f"{refund} {position - 1}"), "payment_conflict .* another payment")


class FlatAndCommand(SaleCase):
    def test_a_payment_with_the_ttl_of_a_hold_is_refused_wherever_its_payee_is(self):
        for payee in SHOP, BOB:
            request = flat.payment("meant-as-hold", ALICE, payee, ttl_ms=5000)
            self.assertRegex(flat.ask(self.one.gateway.connect(), request), "^bad_argument .*ttl: expected none")
        self.assertEqual(self.all_funds(), "100.00/0.00 0.00/0.00 0.00/0.00")

    def test_the_receipt_of_the_command_waits_for_no_other_group(self):
        self.two.gateway.pause()
        try:  # A wait for the paused group would last a minute.
            paid = self.one.run(f"pay redis://{self.one.gateway.endpoint} --id near --debit {ALICE} "
                                f"--credit {SHOP} --amount 1 --timeout 1h --json", timeout=55)
        finally:
            self.two.gateway.send_signal(signal.SIGCONT)
        self.assertEqual([each["available"] for each in json.loads(paid.stdout)["postings"]], ["99.00", "1.00"])


class AfterMoves(SaleCase):
    def test_the_command_refunds_after_the_accounts_have_left_and_returned(self):
        url = f"redis://{self.one.gateway.endpoint}"
        self.pay(payment("near", "10", ALICE, SHOP))
        self.pay(payment("far", "10", ALICE, BOB))
        for moves in range(3):
            for sale in "near", "far":
                answers = [self.one.ask(f"refund {url} {sale} --id {sale}-{n} --amount 1")[0] for n in range(moves + 1)]
                self.assertEqual([answer["replayed"] for answer in answers], [True] * moves + [False])
            self.swap_groups()
        self.assertEqual(self.all_funds(), "86.00/0.00 7.00/0.00 7.00/0.00")

    def test_a_retried_refund_must_choose_the_same_original(self):
        self.pay(payment("near", "10", ALICE, SHOP))
        self.pay(payment("far", "10", ALICE, BOB))
        refunds = [(f"CASBOOK.REFUND {id}-back EUR OF {id} AMOUNT 1 ACCOUNT {payee} POSITION",
                    int(host.ask(f"payment search b --id {id}")[0]["position"]))
                   for id, payee, host in (("near", SHOP, self.one), ("far", BOB, self.two))]
        for words, position in refunds:
            self.assertEqual([self.pay(f"{words} {position}")["replayed"] for _ in range(2)], [0, 1])
            self.assert_refused(self.ask(f"{words} {position - 1}"), "payment_conflict .* another payment")
        self.swap_groups()
        for words, position in refunds:
            self.assertEqual(self.pay(f"{words} {position}")["replayed"], 1)
            words = words.replace("-back", "-more")
            self.assertEqual([self.pay(f"{words} {position}")["replayed"] for _ in range(2)], [0, 1])
            self.assert_refused(self.ask(f"{words} {position - 1}"), "payment_conflict .* another payment")
        self.assertEqual(self.all_funds(), "84.00/0.00 8.00/0.00 8.00/0.00")

    def test_a_payment_is_refunded_no_more_than_once_wherever_its_accounts_go(self):
        self.pay(payment("sale", "50", ALICE, SHOP))
        maps = [((0, 999, 1), (1000, 16383, 2)), ((0, 16383, 2),), ((0, 16383, 1),), ((0, 999, 2), (1000, 16383, 1))]
        for number, runs in enumerate(maps):
            self.pay(f"CASBOOK.REFUND r{number} EUR OF sale AMOUNT 10 ACCOUNT {SHOP}")
            self.want_slots(*runs)
            self.await_moves()
            left = 40 - 10 * number
            self.assert_refused(self.ask(f"CASBOOK.REFUND x EUR OF sale AMOUNT {left}.01 ACCOUNT {SHOP}"), "refund_exceeded")
            if runs == ((0, 16383, 1),):
                position = self.one.ask("payment search b --id sale")[0]["position"]
                self.assertEqual(self.one.ask(f"payment show b sale --position {position}")[0]["postings"][1]["refunded"], "30.00")
        self.pay(f"CASBOOK.REFUND rest EUR OF sale ACCOUNT {SHOP}")
        self.assertEqual(self.all_funds(), "100.00/0.00 0.00/0.00 0.00/0.00")

    def test_records_name_both_parties_and_report_moved_holds_and_balances(self):
        self.pay(f"CASBOOK.PAY sale EUR {SALE}")
        self.pay(f"CASBOOK.HOLD h EUR DEBIT {ALICE} 20 TTL forever")
        for host, account, others in (self.one, ALICE, [BOB, SHOP]), (self.two, BOB, [ALICE, SHOP]):
            lines = [line for line in host.ask(f"statement b {account}") if line.get("payment") == "sale"]
            self.assertEqual(lines[-1]["with"], others)
        self.assertEqual(self.pay(f"CASBOOK.PAYMENT sale ACCOUNT {ALICE}")["counterparty"], BOB)
        time.sleep(0.01)  # so that the moment lies between two records
        moment = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now := time.time())) + f".{int(now % 1 * 1000):03}Z"
        position = self.two.ask_one("status b")["position"]
        self.groups("apply --drain 1")
        self.pay(f"CASBOOK.CAPTURE c EUR OF h DEBIT {ALICE} 20 CREDIT {SHOP} 20")
        rows = [json.loads(line) for line in self.one.casbook("feed b --to - --once").splitlines()]
        self.assertEqual([row["state"] for row in rows if row.get("canonical_id") == "h"], ["open", "moved"])
        self.assertIn(BOB, [row.get("counterparty") for row in rows])
        self.assertIn("hold_move", self.one.casbook(f"history b {ALICE}"))
        self.assertEqual(self.one.ask_one(f"balance b {ALICE} --at {moment}")["available"], "30.00")
        for at in moment, position:
            self.assertIn("slot_moved", self.two.casbook(f"balance b {ALICE} --at {at}", 1))


class Joining(ClusterCase):
    def test_a_book_in_use_gives_slots_away_at_once_and_all_its_requests_replay(self):
        self.one.open_accounts()
        wire = self.start_gateway(self.one).connect()
        requests = [payment("funds", "100"), f"CASBOOK.HOLD h EUR DEBIT {ALICE} 30 TTL forever",
                    f"CASBOOK.CHANGEHOLD up EUR OF h AMOUNT 40 ACCOUNT {ALICE}",
                    f"CASBOOK.CAPTURE c EUR OF h DEBIT {ALICE} 20 CREDIT {SHOP} 20",
                    f"CASBOOK.REFUND r1 EUR OF c AMOUNT 5 ACCOUNT {SHOP}", f"CASBOOK.REFUND r2 EUR OF c ACCOUNT {SHOP}",
                    payment("out", "7", ALICE, BANK), payment("some", "2", ALICE, SHOP) + " BALANCING DEBIT"]
        times = [fields(wire(request))["time_ms"] for request in requests]
        wire.send_bytes(b"".join(encode(payment(n, "1", BANK, SHOP)) for n in range(9000)))  # more than the ring has
        for _ in range(9000):
            wire.read()
        self.groups(f"add 1 {self.one.gateway.endpoint}")
        self.groups(f"add 2 {self.start_gateway(self.two).endpoint}")
        self.assertEqual([row["obstacles"] for row in self.rows("plan")], [[], []])
        for runs in ((0, 8191, 1), (8192, 16383, 2)), ((0, 16383, 2),), ((0, 16383, 1),):
            self.want_slots(*runs)
            until(lambda: all((row["leaving"], row["move"]) == (0, "none") for row in self.rows("show")))
            self.assertEqual([fields(self.ask(request))["time_ms"] for request in requests], times)
            self.assertEqual(fields(self.ask(payment(8999, "1", BANK, SHOP)))["replayed"], 1)
        self.assertEqual((self.funds(ALICE), self.funds(SHOP)), ("91.00/0.00", "9002.00/0.00"))


class SharedLocks(ClusterCase):
    def test_a_shared_lock_from_before_the_join_holds_up_the_move_of_its_slot(self):
        self.start_gateway(self.one)
        self.assertIsNotNone(self.ask("CASBOOK.LOCK report reader TTL 600000 SHARED"))
        self.groups(f"add 1 {self.one.gateway.endpoint}")
        self.groups(f"add 2 {self.start_gateway(self.two).endpoint}")
        self.want_slots((0, 16383, 2))
        until(lambda: "the shared lock" in self.groups("show", None))
        self.assertIsNone(self.ask("CASBOOK.LOCK report writer TTL 600000"))
        self.assertEqual(self.ask("CASBOOK.UNLOCK report reader"), 0)
        until(lambda: self.rows("where report")[0]["group"] == 2)


class Owners(ClusterCase):
    def test_a_full_refund_by_url_needs_only_the_permission_for_its_own_ledger(self):
        users = self.folder / "users"
        users.write_text("default nopass pay:EUR read operate cluster\n")
        for host in self.hosts:
            host.casbook("ledger open b AUD --scale 2")
        self.found("--users", users)
        fields(self.ask(payment("sale", "5", SHOP, BOB)))
        self.one.run(f"refund redis://{self.one.gateway.endpoint} sale --id back")
        self.assertEqual(self.funds(BOB), "0.00/0.00")

    def test_a_whole_refund_needs_the_permission_for_the_payees_of_both_groups(self):
        users = self.folder / "users"
        users.write_text(f"default nopass pay read operate cluster\nbo {hashed('b')} pay:EUR:bob read:EUR:bob\n")
        self.found("--users", users)
        for request in payment("funds", "50"), f"CASBOOK.PAY sale EUR {SALE}":
            fields(self.ask(request))
        wire = self.two.gateway.connect()
        wire("AUTH bo b")
        for words in f"ACCOUNT {BOB}", f"DEBIT {BOB} 1 DEBIT {SHOP} 1 CREDIT {ALICE} 2":
            self.assert_refused(wire(f"CASBOOK.REFUND back EUR OF sale {words}"), "NOPERM")
        fields(wire(f"CASBOOK.REFUND back EUR OF sale AMOUNT 47 ACCOUNT {BOB}"))
        self.assertEqual((self.funds(ALICE), self.funds(SHOP)), ("47.00/0.00", "3.00/0.00"))

    def test_a_payer_looks_up_its_payment_after_a_move_and_a_stranger_refunds_nothing(self):
        users = self.folder / "users"
        users.write_text(f"default nopass pay read operate cluster\nann {hashed('a')} pay:EUR:alice read:EUR:alice\n")
        self.found("--users", users)
        for request in payment("funds", "9"), payment("p", "5", ALICE, BOB):
            fields(self.ask(request))
        self.groups("apply --drain 1")
        wire = self.two.gateway.connect()
        wire("AUTH ann a")
        self.assertEqual(fields(wire(f"CASBOOK.PAYMENT p ACCOUNT {ALICE}"))["outcome"], "executed")
        for request in f"PAYMENT funds ACCOUNT {BANK}", f"REFUND r EUR OF p ACCOUNT {BOB}":
            self.assert_refused(wire("CASBOOK." + request), "NOPERM|overrun")
        self.assertEqual(self.funds(BOB), "5.00/0.00")


class SmallHost(Host):
    arena_limits = {**Host.arena_limits, "sessions": 16, "holds": 1000}


class DeadGroup(ClusterCase):
    host_class = SmallHost

    def test_a_dead_group_uses_a_bounded_share_of_holds_and_delays_no_other(self):
        self.found()
        third = SmallHost(self).start()
        self.groups(f"add 3 {self.start_gateway(third).endpoint}")
        self.want_slots((0, 8191, 1), (8192, 9999, 3), (10000, 16383, 2))
        until(lambda: [row["slots"] for row in self.rows("show")] == [8192, 6384, 1808])
        until(lambda: self.one.gateway.connect()(f"GET {BOB}").endswith(third.gateway.endpoint))
        third.gateway.end(signal.SIGKILL)
        wire = self.one.gateway.connect()
        wire.send_bytes(b"".join(encode(payment(n, "1", SHOP, BOB)) for n in range(600)))
        outcomes = [wire.read().split()[1] for _ in range(600)]  # long before the timeout of 50 s
        held = outcomes.count("outcome_unknown")
        self.assertLessEqual(held, 1000 / 2 / 2 / 2 + 1)
        self.assertEqual(outcomes.count("group_unavailable"), 600 - held)
        self.assertEqual(self.funds(SHOP), f"{-held}.00/{held}.00")
        for n in range(20):
            fields(wire(payment(f"healthy-{n}", "1", SHOP, BANK)))
        self.assertIn("failed", [fields(node)["health"] for shard in wire("CLUSTER SHARDS") for node in fields(shard)["nodes"]])
        until(lambda: "are refused, because they are unavailable" in str(self.one.ask_one("health b")["warnings"]))
        self.assertEqual(self.one.ask_one("health b")["crossings_open"], held)
        self.assertRegex(wire("INFO"), f"casbook_crossings_open:{held}\r\ncasbook_oldest_crossing_seconds:\\d+\r\n"
                                       "casbook_groups_unavailable:1")
        self.start_gateway(third)
        until(lambda: self.funds(SHOP) == f"{-held - 20}.00/0.00")
        until(lambda: isinstance(wire(payment(599, "1", SHOP, BOB)), list))
