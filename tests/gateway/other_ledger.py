"""A request that reuses an executed payment's ID in another ledger is never told that it was paid."""
import time

from batches import batch, outcomes
from cases import payment
from group_sales import SaleCase
from groups import ALICE, BOB, SHOP
from harness.wire import Refusal
from payment_files import HEADER
from remote_apply import ApplyCase, confirm
from remote_commands import ask


def expect_only_euros_replayed(case, send, payer, payee):
    """The book has USD with the scale of EUR, so that the amounts have the same minor units."""
    postings = f"DEBIT {payer} 5 CREDIT {payee} 5"
    for request, code in (
            (f"PAY p{payee} EUR {postings}", "payment_conflict"),
            (f"HOLD h{payee} EUR DEBIT {payer} 9 TTL forever", "payment_conflict"),
            (f"CHANGEHOLD less{payee} EUR OF h{payee} AMOUNT 8 ACCOUNT {payer}", "ledger_mismatch"),
            (f"CAPTURE c{payee} EUR OF h{payee} {postings}", "payment_conflict"),
            (f"REFUND r{payee} EUR OF p{payee} DEBIT {payee} 1 CREDIT {payer} 1", "payment_conflict"),
            (f"REFUND more{payee} EUR OF p{payee} AMOUNT 1 ACCOUNT {payee}", "ledger_mismatch")):
        with case.subTest(request):
            case.assertNotIsInstance(send(f"CASBOOK.{request}"), Refusal)
            case.assert_refused(send(f"CASBOOK.{request}".replace("EUR", "USD")), code)
            case.assertNotIsInstance(send(f"CASBOOK.{request}"), Refusal)


class OneBook(ApplyCase):
    def setUp(self):
        super().setUp()
        self.host.casbook("ledger open b USD --scale 2")

    def test_each_kind_of_request(self):
        expect_only_euros_replayed(self, self.redis, "bank", "shop")
        self.assertEqual(self.available("shop"), "8.00")

    def test_a_batch_and_a_list(self):
        rows = batch("a bank shop 1")
        replies = [outcomes(self.redis(rows.replace("EUR", ledger))) for ledger in ("EUR", "USD", "EUR")]
        self.assertEqual(replies, [["paid"], ["payment_conflict"], ["replayed"]])
        linked = "CASBOOK.PAYLINKED EUR PAYMENT b {0} PAYMENT c LEDGER {1} {0}".format
        self.redis(linked("DEBIT bank 1 CREDIT shop 1", "EUR"))
        self.assert_refused(self.redis(linked("DEBIT bank 1 CREDIT shop 1", "USD")), "payment_conflict .*payment=1")

    def test_the_command_and_payment_files(self):
        self.redis(payment("old"))
        for new, book in enumerate((self.host, self.url)):
            answer = ask("pay B --id old --debit bank --credit alice --amount 1 --ledger USD", book, 4)
            self.assertEqual(answer["detail"], "differs in: ledger of the first posting")
            path = self.write(f"{HEADER}\nold,bank,alice,1,USD\nn{new},bank,alice,1,EUR\nn{new},bank,alice,1,USD\n")
            for options in "--check", "":
                self.assertEqual(confirm(f"apply B {path} {options}", book, 4)["reasons"], {"payment_conflict": 2})


class TwoGroups(SaleCase):
    def setUp(self):
        super().setUp()
        for host in self.hosts:
            host.casbook("ledger open b USD --scale 2")
        for host, account in (self.one, ALICE), (self.one, SHOP), (self.two, BOB):
            host.casbook(f"account open b usd{{{account}}} --ledger USD --min-available none")

    def test_credits_that_have_swapped_their_ledgers(self):
        def exchange(first, second):
            return self.ask(f"CASBOOK.PAY fx EUR DEBIT {ALICE} 5 LEDGER {first} CREDIT {BOB} 5 "
                            f"LEDGER USD DEBIT usd{{{ALICE}}} 5 LEDGER {second} CREDIT usd{{{SHOP}}} 5")

        self.assertNotIsInstance(exchange("EUR", "USD"), Refusal)
        self.assert_refused(exchange("USD", "EUR"), "payment_conflict")

    def test_each_kind_of_request_before_and_after_a_move(self):
        for has_moved in False, True:
            if has_moved:
                self.swap_groups()
            with self.subTest(has_moved=has_moved):
                for payee in SHOP, BOB:
                    expect_only_euros_replayed(self, self.ask, ALICE, payee)
        self.assertEqual(self.all_funds(), "84.00/0.00 8.00/0.00 8.00/0.00")

    def test_a_refund_that_is_routed_by_an_account_of_another_ledger_is_replayed(self):
        self.pay(payment("sale", "5", ALICE, SHOP))
        refund = f"CASBOOK.REFUND back EUR OF sale AMOUNT 1 ACCOUNT usd{{{SHOP}}}"
        self.assertEqual([self.pay(refund)["replayed"] for _ in range(2)], [0, 1])
        self.assert_refused(self.ask(refund.replace("EUR", "USD")), "ledger_mismatch")
        time.sleep(0.02)  # The next payment must have a later time.
        self.pay(f"CASBOOK.PAY sale USD DEBIT usd{{{BOB}}} 5 CREDIT usd{{{SHOP}}} 5")
        self.assertEqual(self.pay(refund)["replayed"], 1)
        self.swap_groups()
        self.assertEqual(self.pay(refund)["replayed"], 1)
        self.one.gateway.end()
        self.assert_refused(self.two.gateway.connect()(refund + " TIMEOUT 2000"), "outcome_unknown")
        self.start_gateway(self.one)
