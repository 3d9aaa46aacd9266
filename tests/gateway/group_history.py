"""Statements, lookups and refunds after accounts have moved and groups were removed, and IDs that payers share."""
import signal
import time
from datetime import datetime, timezone

from cases import CASBOOK, Host, payment
from group_sales import SALE, SaleCase
from groups import ALICE, BANK, BOB, SHOP
from harness.wire import fields
from scene import run, until

import casbook


def format_moment(time_ms):
    return datetime.fromtimestamp(time_ms / 1000, timezone.utc).isoformat(timespec="milliseconds")


class HistoryCase(SaleCase):
    @property
    def url(self):
        return f"redis://{self.one.gateway.endpoint}"

    def mark_time(self):
        time.sleep(0.03)  # A record has the time of the last clock tick.
        now_ms = int(time.time() * 1000)
        time.sleep(0.03)
        return now_ms

    def read_statement(self, options):
        lines, cursor = [], None
        while cursor != "0":
            page = fields(self.ask(f"CASBOOK.STATEMENT {ALICE} {options} CURSOR {cursor or 0}"))
            lines += ["{id} {kind} {change} {available}/{held}".format(**fields(line)) for line in page["payments"]]
            cursor = page["next"]
        return lines


class Statements(HistoryCase):
    LINES = ["funds payment 100.00 100.00/0.00", "h hold -20.00 80.00/20.00", "sale payment -50.00 30.00/20.00",
             "tip capture 15.00 45.00/0.00", "part refund 7.00 52.00/0.00", "last payment -1.00 51.00/0.00"]

    def setUp(self):
        super().setUp()
        self.times = []
        for request in (f"CASBOOK.HOLD h EUR DEBIT {ALICE} 20 TTL forever", "swap", f"CASBOOK.PAY sale EUR {SALE}",
                        f"CASBOOK.CAPTURE tip EUR OF h DEBIT {ALICE} 5 CREDIT {BOB} 5",
                        f"CASBOOK.REFUND part EUR OF sale DEBIT {BOB} 7 CREDIT {ALICE} 7", "swap", payment("last", "1", ALICE, SHOP)):
            if request == "swap":
                self.swap_groups()
            else:
                self.times.append(self.mark_time())
                self.pay(request)
        self.assert_refused(self.ask(payment("lost", "1", ALICE, "{bob}none")), "payee_missing")

    def check_history(self):
        for count in 1, 4, 100:
            self.assertEqual(self.read_statement(f"COUNT {count}"), self.LINES)
            self.assertEqual(self.read_statement(f"COUNT {count} NEWEST"), self.LINES[::-1])
        for before, time_ms in enumerate(self.times, 1):
            self.assertEqual(self.read_statement(f"TO {time_ms} NEWEST")[::-1], self.LINES[:before])
            self.assertEqual(self.read_statement(f"FROM {time_ms} COUNT 2"), self.LINES[before:])
            moment = format_moment(time_ms)
            then = self.one.ask_one(f"balance {self.url} {ALICE} --at {moment}")
            opening = self.one.ask(f"statement {self.url} {ALICE} --from {moment}")[0]
            for funds in then, opening:
                self.assertEqual("{available}/{held}".format(**funds), self.LINES[before - 1].split()[-1])
        printed = self.one.ask(f"statement {self.url} {ALICE}")[1:-1]
        self.assertEqual(["{payment} {kind} {change} {available}/{held}".format(**line) for line in printed], self.LINES)
        sale = fields(self.ask(f"CASBOOK.PAYMENT sale ACCOUNT {ALICE} REFUNDED"))
        self.assertEqual(([posting[1] for posting in sale["postings"]], sale["refunded"]), ([ALICE, BOB, SHOP], ["7.00", "7.00", "0.00"]))
        self.assertEqual(self.one.ask_one(f"payment show {self.url} tip")["kind"], "capture")

    def test_a_gateway_reads_all_former_groups(self):
        self.check_history()
        self.two.gateway.end(signal.SIGKILL)
        until(lambda: "casbook_groups_unavailable:1" in self.one.gateway.connect()("INFO"))
        self.assert_refused(self.one.gateway.connect()(f"CASBOOK.STATEMENT {ALICE}"), "group_unavailable")
        self.assertEqual(self.read_statement(f"FROM {self.times[-1]}"), self.LINES[-1:])
        self.start_gateway(self.two)

    def test_a_host_reports_that_its_statement_is_partial(self):
        self.assertIn("came from group 2", self.one.casbook(f"statement b {ALICE}", 1))
        self.assertIn("slot_moved", self.one.casbook(f"statement b {ALICE} --from 2020-01-01", 1))
        self.assertIn("slot_moved", self.two.casbook(f"statement b {ALICE}", 1))
        *_, line, closing = self.two.ask(f"statement b {ALICE} --from {format_moment(self.times[1])} --to {format_moment(self.times[3])}")
        self.assertEqual((line["payment"], closing["available"]), ("tip", "45.00"))
        with casbook.Client("b", directory=self.one.shm) as client:
            for newest_first, own in (False, ["funds", "h"]), (True, ["last"]):
                pages = client.statement(ALICE, newest_first=newest_first)
                self.assertEqual([line.id for line in next(pages).items], own)
                with self.assertRaisesRegex(casbook.Error, "slot_moved"):
                    next(pages)

    def test_history_survives_the_removal_of_its_group_and_of_the_successor(self):
        self.groups("apply --drain 2")
        removal = self.rows("remove 2")[0]
        self.assertEqual((removal["heir"], removal["missing_records"]), (1, 0))
        self.two.gateway.stop()
        self.check_history()
        self.two = Host(self).start()
        self.groups(f"add 3 {self.start_gateway(self.two).endpoint}")
        self.groups("apply --drain 1")
        self.groups("remove 1")
        self.one.gateway.stop()
        self.one = self.two
        self.hosts = [self.two]
        self.check_history()
        self.pay(f"CASBOOK.REFUND rest EUR OF sale ACCOUNT {BOB}")
        self.assertEqual(self.all_funds(), "94.00/0.00 5.00/0.00 1.00/0.00")
        self.assert_refused(self.ask(f"CASBOOK.REFUND more EUR OF sale ACCOUNT {BOB}"), "refund_exceeded")

    def test_an_inherited_history_survives_a_resize_a_reboot_and_a_restore(self):
        self.groups("apply --drain 2")
        self.groups("remove 2")
        self.two.gateway.stop()
        self.hosts = [self.one]
        heir = self.two = self.one
        heir.gateway.stop()
        self.resize(heir, "--accounts 5000 --holds 3000")
        self.start_gateway(heir)
        self.check_history()
        heir.gateway.stop()
        heir.reboot()
        self.start_gateway(heir)
        self.check_history()
        heir.gateway.stop()
        heir.casbook(f"backup b {self.folder}/backup")
        self.lose_disk(heir)
        run(CASBOOK, "restore", self.folder / "backup", "--dir", heir.journal)
        heir.start()
        self.groups(f"admit 1 {self.start_gateway(heir).endpoint}")
        self.check_history()
        self.assertEqual(self.pay(f"CASBOOK.PAY sale EUR {SALE}")["replayed"], 1)
        self.pay(f"CASBOOK.REFUND rest EUR OF sale ACCOUNT {BOB}")
        self.assertEqual(self.all_funds(), "94.00/0.00 5.00/0.00 1.00/0.00")


class LongStatements(HistoryCase):
    def test_a_removed_group_is_read_from_any_line(self):
        for number in range(150):
            self.pay(payment(f"p{number}", "1", SHOP, ALICE))
        lines = self.read_statement("COUNT 200")
        self.assertEqual(len(lines), 151)
        self.groups("apply --drain 1")
        self.groups("remove 1")
        self.one.gateway.stop()
        self.one = self.two
        self.hosts = [self.two]
        self.assertEqual(self.read_statement("COUNT 1"), lines)
        self.assertEqual(self.read_statement("COUNT 7 NEWEST"), lines[::-1])


class MoneyUnderWay(HistoryCase):
    def test_a_line_shows_only_its_own_change(self):
        self.hold_back(self.one, self.two, payment("lost", "30", ALICE, "{bob}none"))
        self.pay(payment("in", "5", SHOP, ALICE))
        self.start_gateway(self.two)
        until(lambda: self.funds(ALICE) == "105.00/0.00")
        for book in "b", self.url:
            _, _, line, closing = self.one.ask(f"statement {book} {ALICE}")
            self.assertEqual([line[name] for name in ("change", "held_change", "held")], ["5.00", "0.00", "30.00"])
            self.assertEqual((closing["available"], closing["held"]), ("105.00", "0.00"))

    def test_the_closing_balance_has_what_is_held_after_the_last_line(self):
        self.hold_back(self.one, self.two, payment("stuck", "30", ALICE, BOB))
        until(lambda: self.funds(ALICE) == "70.00/30.00")
        moment = format_moment(self.mark_time())
        self.one.run("account open b {alice}later --ledger EUR")
        for book in "b", self.url:
            for period in "", f"--to {moment}", "--to 2099-01-01":
                closing = self.one.ask(f"statement {book} {ALICE} {period}")[-1]
                self.assertEqual((closing["available"], closing["held"]), ("70.00", "30.00"))
            for account, end in (ALICE, "2020-01-01"), ("{alice}later", moment):
                self.assertEqual(self.one.ask(f"statement {book} {account} --to {end}")[-1]["balance"], "0.00")
        self.start_gateway(self.two)


class SharedIds(HistoryCase):
    def test_a_row_is_not_paid_again_with_a_corrected_payer(self):
        file = self.folder / "orders.csv"
        for book, payer, status in (self.url, ALICE, 0), ("b", SHOP, 1), (self.url, BANK, 1), ("b", ALICE, 0):
            file.write_text(f"payment_id,debit_account,credit_account,amount,currency\nrow-a,{payer},{{shop}}2,1.00,EUR\n")
            self.one.casbook("account open b {shop}2 --ledger EUR")
            self.one.run(f"apply {book} {file}", status)
        self.assertEqual(self.funds("{shop}2"), "1.00/0.00")

    def test_a_whole_refund_by_a_local_process_is_recognised_for_each_payee(self):
        self.groups("apply --drain 2")
        self.pay(f"CASBOOK.PAY sale EUR {SALE}")
        for replayed in False, True:
            self.assertEqual(self.one.ask_one("refund b sale --id r")["replayed"], replayed)
        for payee in BOB, SHOP:
            self.assertEqual(self.pay(f"CASBOOK.REFUND r EUR OF sale ACCOUNT {payee}")["replayed"], 1)

    def test_the_answers_do_not_depend_on_where_the_payers_are(self):
        for place, move in enumerate((lambda: None, lambda: self.groups("apply --drain 2"))):
            for payer, amount in (ALICE, "2"), (BANK, "3"):
                self.assertEqual(self.pay(payment(f"p{place}", amount, payer, SHOP))["replayed"], 0)
                self.pay(f"CASBOOK.HOLD h{place} EUR DEBIT {payer} {amount} TTL forever")
            move()
            self.assert_refused(self.ask(f"CASBOOK.REFUND r{place} EUR OF p{place} ACCOUNT {SHOP}"), "Give postings")
            for line in f"payment show {self.url} p{place}", f"hold void {self.url} h{place}":
                self.assertIn("--payer", self.one.run(line, 2).stderr)
            for payer, amount in (ALICE, "2.00"), (BANK, "3.00"):
                shown = self.one.ask_one(f"payment show {self.url} p{place} --payer {payer}")
                self.assertEqual(shown["postings"][0]["amount"], amount)
                self.one.run(f"refund {self.url} p{place} --id r{place}{payer} --debit {SHOP} --credit {payer} --amount {amount}")
                self.pay(f"CASBOOK.CHANGEHOLD c{place}{payer} EUR OF h{place} AMOUNT 4 ACCOUNT {payer}")
                self.assertEqual(self.one.ask_one(f"hold void {self.url} h{place} --payer {payer}")["amount"], "4.00")
            self.assertEqual(self.all_funds(), "100.00/0.00 0.00/0.00 0.00/0.00")
