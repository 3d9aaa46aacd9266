"""One history through all interfaces. Each stage has scripted cases that chance would seldom reach, and random ones."""
import os
import random
import time
from dataclasses import replace

from scene import Scene

from comparison import IS_LONG, Comparison
from hosts import OpenCluster
from model import SCALES, Guard, Posting, Request, transfer
from traffic import ACCOUNTS, Traffic

STEPS_IN_STAGE = 150 if IS_LONG else 35

SALE = Request("payment", "sale", transfer("bank", "outlet", 1000))
STAY = Request("hold", "stay", (Posting("guest", -100),))
RENT = Request("payment", "rent", transfer("guest", "outlet", 600))
SWEEP = Request("payment", "sweep", transfer("wallet", "bank", 900), options="balancing close")


class History(Scene):
    def runTest(self) -> None:
        seed = int(os.environ.get("CASBOOK_SEED") or os.environ.get("CASBOOK_FIRST_SEED") or 1)
        print(f"CASBOOK_SEED={seed} repeats this history", flush=True)
        self.cluster = OpenCluster(self)
        self.all = Comparison(self.cluster, seed)
        self.addCleanup(self.all.differences.report)
        self.model = self.all.model
        self.traffic = Traffic(self.model, random.Random(seed))
        self.open_accounts()
        with self.all.stage("in memory") as guards:
            self.send_first_uses(guards)
            self.send_random(guards)
            for requests in self.traffic.draw_malformed():
                self.all.send(*requests, case="malformed request")
            self.read_accounts()
        self.cluster.spill_ids()
        with self.all.stage("after a spill") as guards:
            self.send_late_requests()
            self.send_random(guards)
            self.read_accounts()
        self.cluster.lose_history()
        self.model.gap_end = len(self.model.log)
        with self.all.stage("after a gap") as guards:
            start = time.time_ns() // 1_000_000, guards[0].token.position
            self.send_into_gap(guards)
            self.send_random(guards)
            self.read_accounts(*start)
        self.cluster.leader.run("audit till")
        print(dict(self.all.outcomes))

    def open_accounts(self) -> None:
        for ledger, (bank, *others) in ACCOUNTS.items():
            others += ["guest", "outlet", "wallet"] * (ledger == "EUR")  # for the scripted cases
            self.cluster.hosts.run(f"ledger open till {ledger} --scale {SCALES[ledger]}")
            self.cluster.hosts.run(f"account open till {bank} --ledger {ledger} --min-available none")
            self.cluster.hosts.run(f"account open till {' '.join(others)} --ledger {ledger} --min-available 0")
            self.model.open_account(bank, ledger)
            for account in others:
                self.model.open_account(account, ledger, min_available=0)

    def send_first_uses(self, guards: list[Guard]) -> None:
        send = self.all.send
        for ledger, (bank, *others) in ACCOUNTS.items():
            credits = [Posting(account, 10000) for account in others]
            send(Request("payment", f"funds-{ledger}", (Posting(bank, -10000 * len(others)), *credits), ledger=ledger))
        send(*(Request("payment", f"funds-{account}", transfer("bank", account, 800)) for account in ("guest", "wallet")))
        (self.sale,) = send(SALE)
        send(RENT)
        send(STAY)
        send(Request("hold_change", "longer", related="stay", amount=150))
        send(Request("capture", "night", transfer("guest", "outlet", 151), "stay"))
        send(Request("capture", "night", transfer("guest", "outlet", 10), "stay", options="partial"))
        send(Request("hold_change", "too-short", related="stay", amount=10))
        send(replace(STAY, id="car", postings=(Posting("guest", -20),), code=7))
        send(Request("hold_void", "car"))
        send(Request("hold_void", "fenced", related="unknown", guard=guards[1]))
        send(replace(SWEEP, postings=transfer("wallet", "bank", 799)))
        send(SWEEP)
        send(replace(SALE, id="fine"), Request("payment", "late", transfer("bank", "wallet", 1)))
        send(Request("refund", "of-nothing", transfer("outlet", "bank", 1), "unknown"))
        send(Request("hold_void", "again", related="car"), Request("refund", "of-nothing", related="unknown"))

    def send_late_requests(self) -> None:
        send = self.all.send
        send(STAY)
        send(replace(STAY, postings=(Posting("guest", -150),)))
        (rent,) = send(RENT)
        send(Request("refund", "rebate", transfer("outlet", "guest", 5), "rent"))
        send(replace(SALE, postings=transfer("bank", "outlet", 400)))
        refund = Request("refund", "back", related="sale", amount=400)
        send(refund)
        send(replace(refund, position=self.sale.position))
        send(replace(refund, id="cent", amount=1, position=self.sale.position))
        send(replace(refund, id="astray", position=rent.position))
        for id, position in ("sale", 0), ("sale", self.sale.position), ("rent", 0), ("rent", self.sale.position):
            self.all.read("find", id, position)
        self.before_gap = [refund, replace(refund, id="part", amount=3, position=self.sale.position),
                           Request("refund", "discount", related="rent", amount=3),
                           Request("payment", "tip", transfer("outlet", "bank", 7), options="balancing"),
                           Request("hold_change", "shorter", related="stay", amount=100),
                           Request("capture", "bill", transfer("guest", "outlet", 80), "stay")]
        for request in self.before_gap[1:]:
            send(request)

    def send_into_gap(self, guards: list[Guard]) -> None:
        for request in self.before_gap:
            self.all.send(request)
            self.all.send(replace(request, guard=guards[-1]))
        for id in "funds-guest", "sale", "unknown":
            self.all.read("find", id, 0)
            self.all.send(Request("refund", "too-late", related=id))
            self.all.send(Request("refund", "too-late", transfer("outlet", "bank", 1), id))
        self.all.read("find", "sale", self.sale.position)
        self.all.send(Request("refund", "too-late", related="sale", position=self.sale.position))
        self.all.read("statement", "alice", 1)
        self.all.read("follow", "alice", 0)

    def send_random(self, guards: list[Guard]) -> None:
        self.traffic.guards = guards
        chance = self.traffic.chance
        for _ in range(STEPS_IN_STAGE):
            for entry in self.all.send(*self.traffic.draw())[-1:]:
                if entry.original:
                    self.all.read("find", entry.request.related, entry.original.position)
                elif entry.request.kind != "payment":
                    self.all.read("hold", entry.request.related or entry.request.id)
            entry = chance.choice(self.model.log)
            id = entry.request.id
            self.all.read(*chance.choice([("lookup", id), ("find", id, 0), ("find", id, entry.position)]))

    def read_accounts(self, from_ms: int = 1, after: int = 0) -> None:
        self.cluster.await_all_disks()
        for account in *self.model.funds, "nobody":
            self.all.read("funds", account)
            self.all.read("holds", account)
            self.all.read("statement", account, from_ms)
            self.all.read("follow", account, after)
