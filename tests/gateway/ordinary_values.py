"""Trailing zeros, fees and holds of zero, and long account IDs, through the life of a book."""
import shutil
from decimal import Decimal

from cases import Case, Host, payment
from forwarding import ForwardingCase
from group_sales import SaleCase
from groups import ALICE, BOB, SHOP
from harness.wire import fields
from holding_quotas import log_in
from payment_files import HEADER
from scene import until

from casbook import Client, Transfer

UUID = "5f0c2e7a-81d4-4c3b-a6e9-0123456789ab"
CUSTOMER = f"customer-{UUID}{{alice}}"
MERCHANT, FEES = (f"merchant-{UUID}{{alice}}".ljust(63, "-") + last for last in "12")
SALE = Transfer("sale", "EUR").debit_major(CUSTOMER, Decimal("1.5000")).credit(MERCHANT, 150).credit(FEES, 0)


def sell(host):
    with Client("b", directory=host.shm) as client:
        client.open_ledger("EUR", 2)
        for account in CUSTOMER, MERCHANT, FEES:
            client.open_account(account, "EUR", min_available=None)
        client.pay(SALE)
        for id in "voided", "open":
            client.pay(Transfer.hold(id, "EUR", 3600).debit(CUSTOMER, 0))
        client.pay(Transfer.void_hold("voided"))


def expect_sold(case, host):
    with Client("b", directory=host.shm) as client:
        case.assertTrue(client.pay(SALE).replayed)
        case.assertEqual(client.read_account(MERCHANT).available, 150)
        case.assertEqual([(hold.id, hold.account, hold.amount) for page in client.holds(CUSTOMER) for hold in page.items],
                         [("open", CUSTOMER, 0)])
    case.assertLessEqual({CUSTOMER, MERCHANT, FEES}, {row["account"] for row in host.ask("account list b")})
    host.casbook("audit b")
    host.casbook("fsck b")


class GrowingHost(Host):
    arena_limits = {**Host.arena_limits, "accounts": 16, "memory_max": "1GiB"}


class OneHost(Case):
    def setUp(self):
        super().setUp()
        self.host = GrowingHost(self)
        sell(self.host.start())

    def test_zero_amounts_and_long_ids_survive_reboot_resize_and_restore(self):
        host = self.host
        expect_sold(self, host.reboot())
        with Client("b", directory=host.shm) as client:
            for number in range(100):
                client.open_account(f"{CUSTOMER}{number}", "EUR")
        host.casbook("checkpoint b")
        expect_sold(self, host.reboot())
        host.casbook("resize b --accounts 1000")
        expect_sold(self, host)
        self.assertIn("sale", host.casbook(f"statement b {FEES}"))
        self.assertIn(MERCHANT, host.casbook(f"statement b {CUSTOMER}"))
        host.casbook(f"backup b {self.folder}/backup")
        host.daemon.stop()
        host.clear_shm()
        shutil.rmtree(host.journal)
        host.run(f"restore {self.folder}/backup --dir {host.journal}")
        expect_sold(self, host.start())

    def test_the_feed_shows_zero_amounts_and_long_ids(self):
        rows = self.host.ask("feed b --to - --once")
        self.assertEqual([(line["account"], line["amount"]) for row in rows for line in row.get("postings", [])],
                         [(CUSTOMER, "-1.50"), (MERCHANT, "1.50"), (FEES, "0.00")])
        self.assertEqual(sorted((row["state"], row["account"], row["amount"]) for row in rows if "state" in row),
                         [(state, CUSTOMER, "0.00") for state in ("open", "open", "voided")])

    def test_a_merchant_refunds_without_a_permission_for_a_fee_of_zero(self):
        users = self.folder / "users"
        users.write_text(f"till nopass pay:EUR:{MERCHANT}\nfees nopass pay:EUR:{FEES}\n")
        gateway = self.host.start_gateway("--users", users)
        self.assert_refused(log_in(gateway, "fees")("CASBOOK.REFUND back EUR OF sale AMOUNT 1"), "^NOPERM")
        self.assertEqual(fields(log_in(gateway)("CASBOOK.REFUND back EUR OF sale AMOUNT 1"))["replayed"], 0)
        for head in "REFUND back EUR", "PAYLINKED EUR REFUND back":
            refusal = log_in(gateway, "fees")(f"CASBOOK.{head} OF sale AMOUNT 1 POSITION {1 << 48 | 1}")
            self.assert_refused(refusal, "payment_conflict(?!.*another payment than)")

    def test_a_prefix_a_batch_and_a_file_take_long_ids(self):
        users, file = self.folder / "users", self.folder / "payments.csv"
        users.write_text("till nopass pay:EUR:customer- pay:EUR:long: read\n")
        till = log_in(self.host.start_gateway("--users", users))
        fields(till(payment("one", "1.0000", CUSTOMER, FEES)))
        self.assert_refused(till(payment("other", "1", MERCHANT, FEES)), "^NOPERM")
        till(f"CASBOOK.PAYBATCH EUR 2 b1 {CUSTOMER} {FEES} 2 b2 {CUSTOMER} {FEES} 4")
        file.write_text(f"{HEADER}\nrow,{MERCHANT},{FEES},8.0000,EUR\n")
        self.host.casbook(f"apply b {file}")
        self.assertEqual(fields(till(f"CASBOOK.BALANCE {FEES}"))["available"], "15.00")


class InCluster(ForwardingCase):
    def test_zero_amounts_and_long_ids_are_forwarded_and_replicated(self):
        until(lambda: all(host.run("health b", None).returncode == 0 for host in self.hosts))
        sell(self.followers()[0])
        for host in self.hosts:
            expect_sold(self, host)


class InGroups(SaleCase):
    def test_zero_amounts_and_long_ids_cross_groups_and_move_with_a_slot(self):
        sell(self.one)
        self.pay(payment("there", "2", CUSTOMER, BOB))
        self.pay(payment("back", "1", BOB, FEES))
        for counterparty in CUSTOMER, FEES:
            self.assertIn(counterparty, self.two.casbook(f"statement b {BOB}"))
        self.swap_groups()
        expect_sold(self, self.two)
        self.pay(f"CASBOOK.REFUND refund EUR OF sale ACCOUNT {MERCHANT}")
        self.assertEqual(self.funds(CUSTOMER), "-2.00/0.00")

    def test_a_fee_of_zero_plays_no_part_in_a_refund(self):
        for host in self.hosts:
            host.casbook("ledger open b JPY --scale 0")
        self.one.casbook("account open b yen{alice} --ledger JPY --min-available none")
        self.pay(f"CASBOOK.PAY near EUR DEBIT {ALICE} 10 CREDIT {BOB} 0 CREDIT {SHOP} 10 LEDGER JPY CREDIT yen{{alice}} 0")
        self.pay(f"CASBOOK.PAY far EUR DEBIT {ALICE} 10 CREDIT {SHOP} 0 CREDIT {BOB} 10")
        for sale, fees in ("near", BOB), ("far", SHOP):
            for _ in range(2):
                self.one.run(f"refund redis://{self.one.gateway.endpoint} {sale} --id {sale}-back --amount 1")
            self.assert_refused(self.ask(f"CASBOOK.REFUND wrong EUR OF {sale} ACCOUNT {fees}"), "ACCOUNT: expected")
        self.assertEqual(self.all_funds(), "82.00/0.00 9.00/0.00 9.00/0.00")
