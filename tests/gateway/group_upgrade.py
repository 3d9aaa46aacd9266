"""Two groups of release 0.3, which scripts/test-upgrade builds, are upgraded one after the other."""
import os
from pathlib import Path

from cases import CASBOOK, payment
from group_admission import RestoreCase
from group_operations import ArchivingHost
from group_sales import SALE
from groups import ALICE, BOB, SHOP
from harness.wire import encode, fields
from scene import until


class EarlierHost(ArchivingHost):
    def __init__(self, case):
        super().__init__(case)
        self.program = Path(os.environ["CASBOOK_RELEASE_03"])


class Upgrade(RestoreCase):
    host_class = EarlierHost

    def setUp(self):
        if not os.environ.get("CASBOOK_RELEASE_03"):
            self.skipTest("scripts/test-upgrade builds the earlier releases")
        super().setUp()
        self.pay(payment("more", "900"))

    def pay(self, request):
        return fields(self.ask(request))

    def upgrade(self, host):
        self.stop(host)
        host.program = CASBOOK
        host.start()
        host.casbook("upgrade b")
        self.start_gateway(host)

    def sell(self, name):
        self.pay(f"CASBOOK.HOLD auth-{name} EUR DEBIT {ALICE} 60 TTL forever")
        self.pay(f"CASBOOK.CAPTURE {name} EUR OF auth-{name} {SALE}")
        self.pay(f"CASBOOK.REFUND part-{name} EUR OF {name} AMOUNT 7 ACCOUNT {BOB}")
        wire = self.one.gateway.connect()
        wire.send_bytes(b"".join(encode(payment(f"{name}-{n}", "0.01", ALICE, BOB)) for n in range(700)))
        self.assertEqual([fields(wire.read())["replayed"] for _ in range(700)], [0] * 700)

    def sell_between_upgrades(self, first, second):
        self.sell("before")
        self.upgrade(first)
        self.sell("between")
        self.assertEqual(self.rows("audit")[0]["problems"], [])
        self.upgrade(second)
        self.sell("after")
        for name in "before", "between", "after":
            until(lambda: "format_older" not in self.ask(f"CASBOOK.REFUND rest-{name} EUR OF {name} ACCOUNT {BOB}"))
            self.assertEqual(self.pay(f"CASBOOK.PAYMENT {name} ACCOUNT {ALICE} REFUNDED")["refunded"], ["50.00", "47.00", "3.00"])
        self.assertEqual([self.funds(each) for each in (ALICE, BOB, SHOP)], ["979.00/0.00", "21.00/0.00", "0.00/0.00"])
        old = self.pay(f"CASBOOK.PAYMENT before-0 ACCOUNT {ALICE}")
        self.assertEqual((old["kind"], [posting[1] for posting in old["postings"]]), ("payment", [ALICE, BOB]))
        audit, = self.rows("audit")
        self.assertEqual((audit["problems"], audit["crossings_compared"]), ([], 2 + 3 * 703))

    def test_the_payers_group_goes_first(self):
        self.sell_between_upgrades(self.one, self.two)

    def test_the_payees_group_goes_first(self):
        self.sell_between_upgrades(self.two, self.one)
