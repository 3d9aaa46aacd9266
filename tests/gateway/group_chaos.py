"""Card sales on four groups during moves, kills, a dead group, a backup and its restore, judged by a ledger of its own.

CASBOOK_SECONDS sets how long the faults go on, CASBOOK_HOSTS the hosts of each group, and CASBOOK_SEED the choices.
"""
import base64
import collections
import concurrent.futures
import json
import os
import random
import shutil
import signal
import threading
import time
import urllib.request

from cases import CASBOOK, Case, needs
from harness.client import Client
from harness.deployment import ShardedDeployment
from scene import run, until

GROUPS = 1, 2, 3, 4
MERCHANTS = [f"merchant-{n}" for n in range(8)]
Step = collections.namedtuple("Step", "account request outcome")


class Customer:
    """Decides by its own ledger what each request must do. No other customer's requests can change that."""

    def __init__(self, number, seed, gateways):
        self.name, self.fees = f"customer-{number}", f"{{customer-{number}}}fees"
        self.random, self.client = random.Random(f"{seed} {number}"), Client(gateways)
        self.money, self.steps, self.refundable = collections.Counter(), [], []

    def send(self, step):
        answer = self.client.ask(step.account, step.request)
        outcome = "executed" if isinstance(answer, dict) else answer.split()[1]
        assert outcome == step.outcome, f"{step}: {answer}"

    def make(self, command, account, words, moves=(), outcome="executed"):
        name = f"{self.name}/{len(self.steps)}"
        postings = "".join(f" {'DEBIT' if amount < 0 else 'CREDIT'} {owner} {abs(amount)}" for owner, amount in moves)
        ledger = "" if command == "VOID" else " EUR"
        self.steps.append(Step(account, f"CASBOOK.{command} {name}{ledger}{postings} {words}".strip(), outcome))
        self.send(self.steps[-1])
        if outcome == "executed" and command != "HOLD":
            for owner, amount in moves:
                self.money[owner] += amount
        return name

    def sell(self, command, words, amount):
        credits = [(self.random.choice(MERCHANTS), amount - 1), (self.fees, 1)]
        name = self.make(command, self.name, words, [(self.name, -amount), *credits])
        self.refundable += [[name, *credit] for credit in credits]

    def stay(self):
        hold = self.make("HOLD", self.name, "TTL forever", [(self.name, -60)])
        for _ in range(self.random.randrange(3)):
            self.sell("CAPTURE", f"OF {hold} PARTIAL", 20)
        self.make("CAPTURE", self.name, f"OF {hold}", [(self.name, -5), ("closed", 5)], "account_closed")
        if self.random.random() < 0.7:
            self.sell("CAPTURE", f"OF {hold}", 15)
        else:
            self.make("VOID", self.name, f"OF {hold} ACCOUNT {self.name}")

    def refund(self):
        entry = self.random.choice(self.refundable)
        original, account, left = entry
        amount = self.random.randint(1, left + 2)
        fits = amount <= left
        self.make("REFUND", account, f"OF {original}", [(account, -amount), (self.name, amount)],
                  "executed" if fits else "refund_exceeded")
        entry[2] -= amount * fits

    def shop_until(self, stop):
        while not stop.is_set():
            if self.money[self.name] < 100:
                self.make("PAY", self.name, "", [(self.name, -100), (MERCHANTS[0], 100)], "insufficient_available")
                self.make("PAY", "bank", "", [("bank", -300), (self.name, 300)])
            self.random.choice([self.stay, lambda: self.sell("PAY", "", 30)])()
            for _ in range(2 if self.refundable else 0):
                self.refund()

    def resend_all(self):
        for step in self.steps:
            self.send(step)


@needs("etcd")
class Chaos(Case):
    def setUp(self):
        super().setUp()
        seed = os.environ.get("CASBOOK_SEED") or os.environ.get("CASBOOK_FIRST_SEED", "1")
        print("CASBOOK_SEED", seed)
        self.random = random.Random(seed)
        self.deployment = ShardedDeployment(self, CASBOOK, int(os.environ.get("CASBOOK_HOSTS", "1")), accounts=200,
                                            payments=200_000, holds=20_000, records=4096)
        self.deployment.start_etcd()
        for group in GROUPS:
            self.deployment.start_group(group)
            self.deployment.groups("add", group, *self.deployment.gateways(group))
        self.customers = [Customer(n, seed, self.deployment.gateways()) for n in range(6)]
        for customer in self.customers:
            self.addCleanup(customer.client.close)
        self.deployment.on_leader(1, "ledger", "open", "shop", "EUR", "--scale", 0)
        for account in "bank", "closed", *MERCHANTS, *(customer.fees for customer in self.customers):
            self.deployment.on_leader(1, "account", "open", "shop", account, "--ledger", "EUR", "--min-available", "none")
        for customer in self.customers:
            self.deployment.on_leader(1, "account", "open", "shop", customer.name, "--ledger", "EUR", "--min-available", 0)
        self.deployment.on_leader(1, "account", "close", "shop", "closed")
        self.deployment.groups("apply")
        self.faults = collections.Counter()

    def call_etcd(self, verb, **texts):
        body = {name: base64.b64encode(text.encode()).decode() for name, text in {"key": "/casbook/layout", **texts}.items()}
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"{self.deployment.etcd.url}/v3/kv/{verb}", json.dumps(body).encode()) as answer:
            return json.load(answer)

    def move(self):
        layout = json.loads(base64.b64decode(self.call_etcd("range")["kvs"][0]["value"]))
        slots = [[first, first + 1023, self.random.choice(GROUPS)] for first in range(0, 16384, 1024)]
        self.call_etcd("put", value=json.dumps({**layout, "revision": layout["revision"] + 1, "slots": slots}))

    def kill(self):
        host = self.deployment.leader(self.random.choice(GROUPS))
        host.kill()
        if self.random.random() < 0.5:
            host.clear_shm()
        host.start_with_gateway()

    def pause(self):
        host = self.deployment.leader(self.random.choice(GROUPS))
        process = self.random.choice([host.daemon, host.gateway])
        process.pause()
        time.sleep(0.7)
        process.send_signal(signal.SIGCONT)

    def bury(self):
        hosts = self.deployment.hosts_of(self.random.choice(GROUPS))
        for host in hosts:
            host.kill()
        time.sleep(2.5)
        for host in hosts:
            host.start_with_gateway()

    def cause_faults(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for fault in self.random.sample([self.move, self.move, self.kill, self.pause, self.bury], 5):
                fault()
                self.faults[fault.__name__] += 1
                time.sleep(self.random.random() / 2)

    def back_up(self):
        """Returns the path of each group's part."""
        for number in range(20):
            done = self.deployment.try_groups("backup", f"cut-{number}", "--json")
            if done.returncode == 0:
                return {row["group"]: row["path"] for row in map(json.loads, done.stdout.splitlines())}
        return self.fail(done.stderr)

    def restore(self, parts):
        for host in self.deployment.hosts:
            host.kill()
            host.clear_shm()
            shutil.rmtree(host.journal)
        for group, path in parts.items():
            for host in self.deployment.hosts_of(group):
                run(CASBOOK, "restore", path, "--dir", host.journal)
        for host in self.deployment.hosts:
            host.start_with_gateway()
        self.deployment.groups("restore", parts[1], *(word for group in GROUPS for word in (group, *self.deployment.gateways(group))))

    def judge(self):
        expected = collections.Counter()
        for customer in self.customers:
            expected.update(customer.money)
        client = self.customers[0].client

        def read(account):
            answer = client.ask(account, f"CASBOOK.BALANCE {account}")
            return int(answer["available"]), int(answer["held"])

        self.assertEqual({account: read(account) for account in expected},
                         {account: (amount, 0) for account, amount in expected.items()})
        self.assertEqual(json.loads(self.deployment.groups("audit", "--json"))["problems"], [])
        for group in GROUPS:
            until(lambda number=group: self.deployment.leader(number).run("fsck shop", None).returncode == 0)

    def test_every_request_has_the_effect_that_the_customers_ledgers_expect(self):
        seconds, stop = float(os.environ.get("CASBOOK_SECONDS", "8")), threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(self.customers)) as pool:
            shopping = [pool.submit(customer.shop_until, stop) for customer in self.customers]
            try:
                self.cause_faults(seconds / 2)
                parts = self.back_up()
                self.cause_faults(seconds / 2)
            finally:
                stop.set()
            for future in shopping:
                future.result()
            self.judge()
            self.restore(parts)
            self.move()
            list(pool.map(Customer.resend_all, self.customers))
            self.judge()
        print(sum(len(customer.steps) for customer in self.customers), "requests,",
              len(self.deployment.read_pauses_ms()), "moves,", dict(self.faults))
