"""Files are edited, reordered, generated again, retried and interrupted at random, with reboots and failovers.

The model knows each order by its payee, and sees only balances. No order may be paid twice, in a form that its sender
has withdrawn, or against a report. Each payable order of a finished run must be paid, and each answer must be true.

A second model has careless senders, who reuse IDs next month and export a file again under new ones.
"""
import collections
import csv
import datetime
import itertools
import json
import os
import random
import re
from pathlib import Path
from typing import NamedTuple

from payment_files import FileScene, Transfer, batch, has_stopped_child, message
from scene import BUILD, Group, Process, Scene, main, until
from small_table import SmallHost

RETRY = " --retry-refused"


class Order(NamedTuple):
    payee: str
    amount: int
    day: str = "2020-01-06"


class File:
    def __init__(self, kind, name, payer):
        self.kind, self.name, self.payer = kind, name, payer
        self.orders, self.versions, self.rejects = [], [], []
        self.paid = {}
        self.paid_by_last_run, self.withdrawn = set(), set()

    def take_version(self, orders):
        """A table is a correction only if it repeats what its last run found paid."""
        if self.kind != "table" or set() < self.paid_by_last_run <= {order.payee for order in orders}:
            self.withdrawn |= set(self.orders)
        self.withdrawn -= set(orders)
        self.orders = orders
        self.versions.append(orders)

    def write(self, orders, chance):
        """Returns the text and the options of one generation of the file."""
        if self.kind == "pain.001":
            days = itertools.groupby(orders, lambda order: order.day)
            parts = [batch([Transfer(order.payee, order.amount, f"E{order.payee}") for order in some],
                           f"{chance.choice(['B', 'a-batch-with-a-long-name'])}{n}", day, self.payer)
                     for n, (day, some) in enumerate(days)]
            return message(self.name, *parts), chance.choice(["", "", "--column payment_id=end_to_end_id"])
        rows = "".join(f"T{order.payee},{order.payee},{order.amount},{order.day}\n" for order in orders)
        ids = f"--batch {self.name}" if self.kind == "batch" else "--column payment_id=key"
        return f"key,Payee,Amount,execution_date\n{rows}", f"--debit {self.payer} --ledger EUR {ids}"


class Model(Scene):
    def play(self, hosts):
        self.hosts, self.seen = hosts, collections.Counter()
        seed = int(os.environ.get("CASBOOK_SEED", "59"))
        print("seed", seed)
        self.chance = chance = random.Random(seed)
        self.numbers, self.unopened, self.reported, self.tried = itertools.count(), set(), set(), set()
        self.is_frozen = False
        self.insist("ledger open till EUR --scale 2")
        self.insist("account open till one two --ledger EUR --min-available none")
        files = [File("pain.001", "PAYROLL-2025-01-31", "one"), File("pain.001", "PAYROLL-2025-01-31", "two"),
                 File("batch", "may", "one"), File("table", "list.csv", "one")]
        for file in files:
            self.submit(file, [self.invent() for _ in range(4)])
        actions = [self.edit] * 6 + [self.apply_rejects] * 3 + [self.resend, self.report, self.change_accounts] * 2
        for step in range(120 * int(os.environ.get("CASBOOK_SCALE", "1"))):
            chance.choice(actions)(chance.choice(files))
            if step % 30 == 29:
                self.reboot()
        self.insist(f"account open till {' '.join(self.unopened)} spare --ledger EUR --min-available none")
        self.insist("account unfreeze till one")
        self.unopened, self.is_frozen = set(), False
        for file in files:
            self.submit(file, file.orders, RETRY)
            self.assertEqual(set(file.paid) | {order.payee for order in file.orders}, set(file.paid))
        print(dict(self.seen))
        self.assertLessEqual({"interrupted", "refused", "reported", "superseded"}, set(self.seen))

    def insist(self, line):
        def attempt():
            done = self.leader().run(line + " --json", None)
            self.last = done
            return done.returncode == 0 and [list(map(json.loads, done.stdout.splitlines()))]
        return until(attempt, lambda: self.last)[0]

    def leader(self):
        return self.hosts.leader() if len(self.hosts) > 1 else self.hosts[0]

    def reboot(self):
        rebooted = self.leader().reboot()
        until(lambda: rebooted.run("balance till one --linearizable" if rebooted.node else "health till", None).returncode == 0)
        # The next run would wait for the TTL of a turn that was held, or whose release was lost.
        self.leader().run("lease revoke till casbook.apply.pain.001 --grace 0s", None)

    def invent(self):
        payee = f"p{next(self.numbers)}"
        if self.chance.random() < 0.5:
            self.unopened.add(payee)
        else:
            self.insist(f"account open till {payee} --ledger EUR")
        return Order(payee, 100)

    def change_accounts(self, _):
        self.is_frozen = not self.is_frozen
        self.insist(f"account {'freeze' if self.is_frozen else 'unfreeze'} till one")
        for payee in sorted(self.unopened)[::2]:
            self.insist(f"account open till {payee} --ledger EUR")
            self.unopened.remove(payee)

    def edit(self, file):
        chance, orders = self.chance, [self.invent()]
        for order in file.orders:
            if chance.random() < (0.01 if order.payee in file.paid else 0.4):
                orders += chance.choice([[], [order._replace(amount=chance.randrange(100, 199))],
                                         [order._replace(day=f"2020-02-{chance.randrange(10, 28)}")]])
            else:
                orders.append(order)
        chance.shuffle(orders)
        self.submit(file, orders, chance.choice(["", RETRY]), interrupts=chance.random() < 0.2)

    def resend(self, file):
        self.submit(file, self.chance.choice(file.versions[-3:]), self.chance.choice(["", RETRY]))

    def run_file(self, file, name, text, options, interrupts=False):
        """Returns the exit code, or None if the run was killed after one of its payments."""
        path = self.make_folder("/dev/shm") / name
        path.write_text(text)
        host = self.chance.choice(self.hosts)
        line = f"apply till {path} --wait 30s {options}"
        if interrupts:
            run = Process(self, BUILD / "tests/casbook-instrumented", *line.split(),
                          env={**self.leader().env, "CASBOOK_FAULT": "payment_committed:1:stop"})
            until(lambda: run.poll() is not None or has_stopped_child(run.pid))
            if run.poll() is None:
                self.seen["interrupted"] += 1
                self.insist(f"account open till sync{next(self.numbers)} --ledger EUR --durable")
                run.end()
                self.reboot()
                return None
            code, self.last = run.poll(), run.said()
        else:
            self.last = host.run(line, None)
            code = self.last.returncode
        self.said = self.last
        output = getattr(self.last, "stdout", self.last)
        if code == 4 and "payment_conflict" in output:  # Such a row fails, but is not declined.
            self.assertRegex(output, r"unanswered +0\n")
            code = 1
        if code == 1:
            file.rejects.append(Path(f"{path}.rejects.csv").read_text())
        return code

    def submit(self, file, orders, retry="", interrupts=False):
        text, options = file.write(orders, self.chance)
        must_refuse = file.kind != "table" and not set(file.paid.values()) <= set(orders)
        code = self.run_file(file, file.name, text, options + retry, interrupts)
        self.assertIn(code, [2] if must_refuse else [0, 1, None], self.said)
        if must_refuse:
            self.seen["refused"] += 1
            return self.compare(file, [], retry)
        file.take_version(orders)
        self.compare(file, orders, retry)
        file.paid_by_last_run = {order.payee for order in orders if order in file.paid.values()}
        for order in orders if code is not None else []:
            is_payable = order.payee not in self.unopened and not (self.is_frozen and file.payer == "one")
            if code == 0 or (is_payable and (retry or order.payee not in self.tried)):
                self.assertIn(order.payee, file.paid, self.said)
        self.tried |= {order.payee for order in orders}

    def apply_rejects(self, file):
        if file.rejects:
            retry, text = self.chance.choice(["", RETRY]), self.chance.choice(file.rejects[-5:])
            if file.kind == "pain.001" and self.chance.random() < 0.3:
                text = re.sub(r"(?m)^(\d+),[^,]*", lambda row: f"{row[1]},new-id-{next(self.numbers)}", text)
            self.assertIn(self.run_file(file, "rejects.csv", text, retry), [0, 1], self.said)
            listed = [Order(row.get("Payee") or row["credit_account"], int(row.get("Amount") or row["amount"]),
                            row["execution_date"]) for row in csv.DictReader(text.splitlines())]
            self.compare(file, [order for order in listed if order not in file.withdrawn], retry)

    def report(self, file):
        path = self.folder / f"report-{file.kind}"
        if file.kind != "pain.001":
            self.insist(f"file report till {file.name} --rejects {path}")
            file.rejects.append(path.read_text())
            return self.compare(file, [], "")
        self.insist(f"file report till {file.name} --sender {file.payer} --status-report {path}")
        statuses = re.findall("<OrgnlEndToEndId>E(.*?)<.*?<TxSts>(.*?)<", path.read_text())
        self.assertEqual([(payee, status == "ACSC") for payee, status in statuses],
                         [(order.payee, order.payee in file.paid) for order in file.orders])
        self.reported |= {payee for payee, status in statuses if status == "RJCT"}
        self.seen.update("reported" for _, status in statuses if status == "RJCT")
        self.compare(file, [], "")

    def compare(self, file, payable, retry):
        """Takes note of new payments, which must be among `payable`."""
        balances = {each["account"]: int(float(each["available"])) for each in self.insist("account list till")}
        for order in payable:
            if balances.get(order.payee) and (retry or order.payee not in self.reported):
                file.paid.setdefault(order.payee, order)
        payees = {order.payee for version in file.versions for order in version}
        self.assertEqual({payee: balances[payee] for payee in payees if balances.get(payee)},
                         {payee: order.amount for payee, order in file.paid.items()}, self.said)
        shown = self.insist(f"file show till {file.name} --sender {file.payer}")
        self.seen.update({order["state"] for order in shown})
        self.assertEqual([(order["credit_account"], order["state"] == "paid") for order in shown[:len(file.orders)]],
                         [(order.payee, file.paid.get(order.payee) == order) for order in file.orders], self.said)

    def test_on_one_host(self):
        self.play([SmallHost(self).start()])

    def test_on_any_host_of_a_cluster(self):
        group = Group(SmallHost(self, node) for node in (1, 2, 3))
        group.configure(election_timeout="2s")
        for host in group:
            host.configure("forward = true\n")
            host.start()
        self.play(group)


class Payroll:
    """Pays each of its staff the same salary every month. An order is a payee and a month."""

    def __init__(self, kind, number, chance):
        self.kind, self.name, self.chance = kind, f"s{number}", chance
        self.staff = [f"{self.name}-{letter}" for letter in "abc"]
        self.month, self.generation, self.file_number = 1, 0, 0
        self.generations = itertools.count(1)
        self.columns = chance.sample([("Date of birth", "12-Mar-85"), ("Cost centre", "1.10.95"), ("Name", "Ann"),
                                      ("Hired", "20190401"), ("Period end", None)], 2)
        self.is_dated = kind == "pain.001" or chance.random() < 0.3

    def write(self, staff):
        """Returns the name, the text and the options of the file."""
        day, name = str(datetime.date(2015, 1, 25) + datetime.timedelta(30 * self.month)), f"{self.name}g{self.generation}"
        if self.kind == "pain.001":
            return name, message(name, batch([Transfer(payee, 1, f"E{payee}") for payee in staff], day=day)), ()
        end = datetime.date.today() + datetime.timedelta(9)
        text = f"ID,Payee,Amount,{'Value date' if self.is_dated else 'Month'},{','.join(each for each, _ in self.columns)}\n"
        for payee in staff:
            number = int(self.name[1:]) * 10**6 + self.generation * 1000 + self.staff.index(payee) * 37
            cells = [day if self.is_dated else f"M{self.month}", *(value or str(end) for _, value in self.columns)]
            text += f"{number},{payee},1,{','.join(cells)}\n"
        options = ["--debit", "bank", "--ledger", "EUR"]
        options += ["--column", "payment_id=", "--batch", name] if self.kind == "batch" else []
        options += ["--ignore-column", "Period end"] if "Period end" in text else []
        return f"{self.name}-{self.file_number}.csv", text, options


class CarelessSenders(FileScene):
    def start_book(self):
        self.host = SmallHost(self).start()

    def test_no_order_is_paid_twice_or_skipped_in_silence(self):
        seed = int(os.environ.get("CASBOOK_SEED", "92"))
        print("seed", seed)
        chance, seen, paid = random.Random(seed), collections.Counter(), set()
        senders = [Payroll(kind, number + 1, chance) for number, kind in enumerate(["table", "batch", "pain.001"] * 3)]
        for _ in range(200 * int(os.environ.get("CASBOOK_SCALE", "1"))):
            sender = chance.choice(senders)
            before = sender.month, sender.generation, sender.file_number
            is_next_month, has_new_ids, is_renamed = (chance.random() < 0.5 for _ in range(3))
            sender.month += is_next_month
            sender.generation = next(sender.generations) if has_new_ids else sender.generation
            sender.file_number += is_renamed and (is_next_month or has_new_ids)
            if chance.random() < 0.2:
                sender.staff.append(f"{sender.name}-new{len(sender.staff)}")
            staff = chance.sample(sender.staff, len(sender.staff))
            name, text, options = sender.write(staff)
            self.file, is_strict, balances = self.folder / name, chance.random() < 0.5, self.received()
            applied = self.apply(text, *options, "--open-accounts", *["--strict"] * is_strict)
            moved = {payee for payee, amount in self.received().items() if amount != balances.get(payee)}
            due = {payee for payee in staff if (payee, sender.month) not in paid}
            paid |= {(payee, sender.month) for payee in moved}
            if applied.code == 2:
                seen["refused"] += 1
                self.assertEqual(moved, set(), applied)
                # Next month's orders under new IDs are beyond doubt.
                self.assertFalse(is_next_month and has_new_ids, (text, applied))
                sender.month, sender.generation, sender.file_number = before
                continue
            reported = {int(line) for line in re.findall(r"(?m)^casbook: (?:warning: )?line (\d+):", applied.errors)}
            with open(f"{self.file}.rejects.csv") as rejects:
                reported |= {int(row["line"]) for row in csv.DictReader(rejects)}
            for payee in moved ^ due:
                seen["twice" if payee in moved else "skipped"] += 1
                self.assertIn(staff.index(payee) + 2, reported, (text, applied))
                self.assertFalse(is_strict and (payee in moved or applied.code == 0), (text, applied))
            if sender.kind != "pain.001":
                shown = self.host.ask(f"file show till {options[7] if sender.kind == 'batch' else name}")
                states = {order["credit_account"]: order["state"] for order in shown[:len(staff)]}
                self.assertEqual([payee for payee in due - moved if states[payee] == "paid"], [], (text, shown))
        print(dict(seen))
        self.assertLessEqual({"refused", "twice", "skipped"}, set(seen))


if __name__ == "__main__":
    main()
