"""One payment ID pays once in a group, and the order of a payment's debits does not matter in any."""
import json

import flat
from cases import payment
from group_sales import SaleCase
from groups import ALICE, BANK, BOB, SHOP


def join_debits(head, *accounts, credit):
    return " ".join([head, *(f"DEBIT {account} 1" for account in accounts), f"CREDIT {credit} {len(accounts)}"])


class OneId(SaleCase):
    def test_reordered_debits_conflict_wherever_their_slots_are(self):
        self.one.casbook("account open b {shop}2 --ledger EUR")
        self.pay(payment("shop-funds", "10", BANK, SHOP))
        orders = {"here": "{shop}2", "across": BOB}
        for name, payee in orders.items():
            self.pay(join_debits(f"CASBOOK.PAY {name} EUR", ALICE, SHOP, credit=payee))
        for slots in None, [(0, 1000, 2), (1001, 8191, 1), (8192, 16383, 2)], [(0, 16383, 2)]:
            if slots:
                self.want_slots(*slots)
                self.await_moves()
            for name, payee in orders.items():
                head = f"CASBOOK.PAY {name} EUR"
                self.assert_refused(self.ask(join_debits(head, SHOP, ALICE, credit=payee)), "payment_conflict")
                self.assertEqual(self.pay(join_debits(head, ALICE, SHOP, credit=payee))["replayed"], 1)
        self.assertEqual(self.all_funds(), "98.00/0.00 2.00/0.00 8.00/0.00")

    def test_every_kind_of_request_conflicts_with_another_payer_of_the_group(self):
        self.pay(payment("shop-funds", "10", BANK, SHOP))
        self.pay(f"CASBOOK.HOLD h EUR DEBIT {SHOP} 2 TTL forever")
        self.pay(payment("p", "1", ALICE, SHOP))
        for request in (payment("p", "1", SHOP, ALICE), payment("p", "1", SHOP, BOB),
                        f"CASBOOK.HOLD p EUR DEBIT {SHOP} 1 TTL forever",
                        f"CASBOOK.CAPTURE p EUR OF h DEBIT {SHOP} 1 CREDIT {ALICE} 1",
                        f"CASBOOK.CHANGEHOLD p EUR OF h AMOUNT 3 ACCOUNT {SHOP}",
                        f"CASBOOK.REFUND p EUR OF shop-funds AMOUNT 1 ACCOUNT {SHOP}"):
            self.assert_refused(self.ask(request), "payment_conflict")
        self.assert_refused(self.ask(f"CASBOOK.PAYBATCH EUR 1 p {SHOP} {ALICE} 1")[0], "payment_conflict")
        ended = [flat.ask(host.gateway.connect(), flat.end_attempts("p", SHOP)) for host in (self.one, self.two)]
        self.assertEqual([one.number() for one in ended if isinstance(one, flat.Reader)], [1])
        self.assertEqual(self.all_funds(), "99.00/0.00 0.00/0.00 9.00/2.00")

    def test_a_refund_that_debits_two_groups_is_paid_once_in_any_order(self):
        self.pay(f"CASBOOK.PAY sale EUR DEBIT {ALICE} 50 CREDIT {BOB} 47 CREDIT {SHOP} 3")
        head = "CASBOOK.REFUND r EUR OF sale"
        self.assertEqual(self.pay(join_debits(head, BOB, SHOP, credit=ALICE))["replayed"], 0)
        self.assert_refused(self.ask(join_debits(head, SHOP, BOB, credit=ALICE)), "payment_conflict")
        self.assertEqual(self.all_funds(), "52.00/0.00 46.00/0.00 2.00/0.00")

    def test_a_paid_refund_is_not_declined_for_its_other_payee(self):
        for name, first, second in ("a", BOB, SHOP), ("b", SHOP, BOB):
            self.pay(f"CASBOOK.PAY {name} EUR DEBIT {ALICE} 50 CREDIT {BOB} 47 CREDIT {SHOP} 3")
            head = f"CASBOOK.REFUND r{name} EUR OF {name} ACCOUNT"
            self.assertEqual(self.pay(f"{head} {first}")["replayed"], 0)
            self.assert_refused(self.ask(f"{head} {second}"), "payment_conflict")
            self.assertEqual(self.pay(f"{head} {first}")["replayed"], 1)
        self.assertEqual(self.all_funds(), "100.00/0.00 0.00/0.00 0.00/0.00")

    def test_the_audit_names_an_id_that_two_groups_have_paid_once_they_meet(self):
        self.pay(payment("twice", "1", ALICE, SHOP))
        self.pay(payment("twice", "1", BANK, BOB))
        for host in self.hosts:
            host.casbook("audit b --ids")
        self.groups("apply --drain 2")
        (problem,) = json.loads(self.one.run("audit b --ids --json", 1).stdout)["problems"]
        self.assertIn('payment ID "twice" was executed twice', problem)
        for payer, payee in (ALICE, SHOP), (BANK, BOB):
            self.assertEqual(self.pay(payment("twice", "1", payer, payee))["replayed"], 1)

    def test_the_audit_takes_an_id_that_has_moved_back_for_one_payment(self):
        self.pay(payment("p", "1", ALICE, SHOP))
        for _ in range(2):
            self.swap_groups()
            for host in self.hosts:
                host.casbook("audit b --ids")
