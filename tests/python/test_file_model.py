"""Files are edited, reordered, generated again, retried and interrupted at random, with reboots and failovers.

The model knows each order by its payee, and sees only balances. No order may be paid twice, in a form that its sender
has withdrawn, or against a report. Each payable order of a finished run must be paid, and each answer must be true.

A second model has careless senders, who reuse IDs next month and export a file again under new ones. Their files have
unknown columns, regional formats and code pages. Its operator answers a refusal truthfully, and otherwise adds no option.
"""
import collections
import csv
import datetime
import io
import itertools
import json
import os
import random
import re
import shlex
import zlib
from pathlib import Path
from typing import NamedTuple

from payment_files import PROPOSAL, FileScene, Transfer, batch, has_stopped_child, message, proposed_words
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
        ids = f"--batch {self.name} --ignore-column key" if self.kind == "batch" else "--column payment_id=key"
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

    def run_and_confirm(self, file, orders, name, text, options, interrupts=False):
        """A row of a table is a doubt if its ID has paid another form of the order."""
        code = self.run_file(file, name, text, options, interrupts)
        if file.kind != "table" or code != 2:
            return code
        self.assertTrue(any(file.paid.get(order.payee, order) != order for order in orders), self.said)
        self.compare(file, [], "")
        self.seen["accepted"] += 1
        accept = " ".join(proposed_words(getattr(self.said, "stderr", self.said))[-2:])
        return self.run_file(file, name, text, f"{options} {accept}", interrupts)

    def submit(self, file, orders, retry="", interrupts=False):
        text, options = file.write(orders, self.chance)
        must_refuse = file.kind != "table" and not set(file.paid.values()) <= set(orders)
        code = self.run_and_confirm(file, orders, file.name, text, options + retry, interrupts)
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
            listed = [Order(row.get("Payee") or row["credit_account"], int(row.get("Amount") or row["amount"]),
                            row["execution_date"]) for row in csv.DictReader(text.splitlines())]
            self.assertIn(self.run_and_confirm(file, listed, "rejects.csv", text, retry), [0, 1], self.said)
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
            host.start()
        self.play(group)


class Wage(NamedTuple):
    payee: str
    cents: int
    obstacle: str = ""  # "held", "future" or "misspelt"

    def written_payee(self):
        return self.payee + "9" * (self.obstacle == "misspelt")


class Hold(NamedTuple):
    """How a table marks the orders that must not be paid."""

    heading: str
    released: str
    held: str


HOLDS = [Hold("Status", "Approved", "Not approved"), Hold("Approval", "Yes", "Pending"), Hold("On hold", "N", "Y"),
         Hold("State", "Released", "Draft"), Hold("Freigabe", "ja", "nein"), Hold("Blocked", "", "x")]
KNOWN_DATES, UNKNOWN_DATES = ["Value date", "Payment date", "Date"], ["Release on", "Not before", "Termin"]
DATE_FORMATS = {"%Y-%m-%d": "ymd", "%Y%m%d": "ymd", "%d/%m/%Y": "dmy", "%m/%d/%Y": "mdy", "%d.%m.%Y": "dmy",
                "%d-%b-%y": "dmy", "%b %d, %Y": "mdy", "%m/%d/%y": "mdy", "%y/%m/%d": "ymd"}
HARMLESS = {"Date of birth": "12-Mar-85", "Cost centre": "1.10.95", "Name": "Ann", "Hired": "20190401",
            "Period end": "2061-01-31", "Gross": "9.999,00"}
# With either code page, the byte 0xFD is the last letter of the name.
NAMES = {"windows-1250": "Malý", "windows-1254": "Malı"}
FUTURE = datetime.date(2061, 3, 4)


class Payroll:
    """Pays each of its staff the same wage every month, with a generator that has its own habits."""

    def __init__(self, name, chance):
        self.name, self.chance = name, chance
        self.code_page = chance.choice(list(NAMES))
        self.has_branches = chance.random() < 0.3
        if self.has_branches:
            payees = [f"200000/{branch}/42{name[1:]}0{n}" for n in range(3) for branch in ("01", "02")]
            self.bystanders = sorted({re.sub("/0./", "/", payee) for payee in payees})
        else:
            payees = [f"{name}-{n}-{NAMES[self.code_page]}" for n in range(6)]
            self.bystanders = [payee[:-4] + other for payee in payees for other in NAMES.values() if other not in payee]
        self.has_cents = chance.random() < 0.5
        self.staff = [Wage(payee, euros * 100 + 25 * self.has_cents)
                      for payee, euros in zip(payees, chance.sample(range(1000, 4000, 50), 6), strict=True)]
        self.text = chance.choice(["", "Salary", "Salary {month}"])
        self.month, self.delay, self.generation, self.file_number = 0, 0, 0, 0
        self.first_day, self.headcount = chance.choice([3, 11, 25]), 3
        self.wages = []

    def begin_month(self):
        self.month, self.delay = self.month + 1, 0
        self.headcount += self.chance.random() < 0.2
        self.wages = [wage._replace(obstacle=self.chance.choice(self.obstacles) if self.chance.random() < 0.25 else "")
                      for wage in self.staff[:self.headcount]]

    def correct_one(self):
        """Removes an obstacle. The amount of that order, which is unpaid, may change too."""
        for place, wage in enumerate(self.wages):
            if wage.obstacle:
                self.wages[place] = Wage(wage.payee, wage.cents + self.chance.choice([0, 100]))
                return

    def day_of(self, wage):
        day = datetime.date(2015 + self.month // 12, self.month % 12 + 1, self.first_day + self.delay)
        return FUTURE if wage.obstacle == "future" else day

    def may_repeat(self):
        """Returns whether nothing that is read tells one month's order from the next."""
        return not self.is_dated and "{month}" not in self.text

    def draw_encoding(self):
        return self.chance.choice([self.code_page, self.code_page, "utf-8", "utf-8", "utf-8-sig", "utf-16"])

    @property
    def title(self):
        return f"{self.name}g{self.generation}"

    @property
    def file_name(self):
        return f"{self.name}-{self.file_number}"


class TablePayroll(Payroll):
    is_batch = False

    def __init__(self, name, chance):
        super().__init__(name, chance)
        self.hold = chance.choice(HOLDS) if chance.random() < 0.7 else None
        self.date_heading = chance.choice(KNOWN_DATES + UNKNOWN_DATES) if chance.random() < 0.6 else None
        self.date_format = chance.choice(list(DATE_FORMATS))
        self.marks = chance.choice([("", "."), (",", "."), (".", ","), (" ", ","), ("'", "."), None])
        self.harmless = dict(chance.sample(sorted(HARMLESS.items()), chance.randrange(3)))
        self.obstacles = ["misspelt"] + ["held"] * 2 * bool(self.hold) + ["future"] * 2 * bool(self.date_heading)
        self.is_dated = bool(self.date_heading)
        self.can_mark_holds = not self.hold or bool(self.hold.released)

    def write_amount(self, cents):
        if not self.marks:
            return {"Cents": cents}
        amount = f"{cents / 100:,.{2 * self.has_cents}f}"
        return {"Amount": amount.translate(str.maketrans(dict(zip(",.", self.marks, strict=True))))}

    def write_row(self, wage):
        row = {} if self.is_batch else {"ID": f"{self.title}-{[each.payee for each in self.staff].index(wage.payee)}"}
        headings = ["Sort code", "Branch", "Payee"] if self.has_branches else ["Payee"]
        row |= dict(zip(headings, wage.written_payee().split("/"), strict=True)) | self.write_amount(wage.cents)
        if self.text:
            row["Reference"] = self.text.format(month=self.month)
        if self.hold:
            row[self.hold.heading] = self.hold.held if wage.obstacle == "held" else self.hold.released
        if self.date_heading:
            row[self.date_heading] = self.day_of(wage).strftime(self.date_format)
        else:
            row["Month"] = f"M{self.month}"
        return row | self.harmless

    def write(self, wages, encoding):
        """Returns the file, and the options that say what it lacks."""
        rows, text = [self.write_row(wage) for wage in wages], io.StringIO()
        writer = csv.DictWriter(text, rows[0], delimiter=self.chance.choice(",;\t"),
                                lineterminator=self.chance.choice(["\n", "\r\n"]))
        writer.writeheader()
        writer.writerows(rows)
        return text.getvalue().encode(encoding), ["--debit", "bank", "--ledger", "EUR", *["--batch", self.title] * self.is_batch]

    def list_answers(self, encoding):
        """Returns the true options, under the words with which a refusal asks for them."""
        answers = {f'"{heading}"': ["--ignore-column", heading] for heading in [*self.harmless, "Month"]}
        answers["--encoding"] = ["--encoding", encoding] * (encoding == self.code_page)
        answers["--dates"] = ["--dates", DATE_FORMATS[self.date_format]]
        if self.marks:
            answers["--decimal"] = ["--decimal", "comma" if self.marks[1] == "," else "point"]
        else:
            answers["--column amount="] = ["--column", "amount=Cents", "--units", "minor"]
        if self.date_heading in UNKNOWN_DATES:
            answers[f'"{self.date_heading}"'] = ["--column", f"execution_date={self.date_heading}"]
        if self.hold and self.can_mark_holds:
            answers["--pay-status"] = ["--pay-status", self.hold.released]
            if self.hold.heading != "Status":
                answers[f'"{self.hold.heading}"'] = ["--column", f"status={self.hold.heading}"]
        return answers


class BatchPayroll(TablePayroll):
    is_batch = True


class MessagePayroll(Payroll):
    obstacles = "misspelt", "held", "future"
    is_dated, can_mark_holds = True, False

    def __init__(self, name, chance):
        super().__init__(name, chance)
        self.end_to_end_id = chance.choice(["NOTPROVIDED", "{random}", "E{n}", "E{n}-{month}"])
        self.hold = chance.choice([("<RmtInf>", "<InstrForDbtrAgt>Hold until called</InstrForDbtrAgt><RmtInf>"),
                                   ("<PmtMtd>TRF", "<PmtMtd>CHK"),
                                   ("</MsgId>", "</MsgId><Authstn><Cd>ILEV</Cd></Authstn>")])

    def may_repeat(self):
        return self.end_to_end_id == "E{n}"

    def write_batch(self, wage):
        n = [each.payee for each in self.staff].index(wage.payee)
        own = self.end_to_end_id.format(n=n, month=self.month, random=f"{zlib.crc32(f'{self.title}-{n}'.encode()):x}")
        *bank, number = wage.written_payee().split("/")
        transfer = Transfer(number, f"{wage.cents / 100:.2f}", own, self.text.format(month=self.month), *bank[:1])
        text = batch([transfer], f"B{self.chance.randrange(10**6)}", str(self.day_of(wage)))
        text = text.replace("</PmtInfId>", "</PmtInfId><PmtMtd>TRF</PmtMtd>")
        text = text.replace("<CdtrAcct>", "<Cdtr><Nm>Ann</Nm></Cdtr><CdtrAcct>")
        if bank:
            text = text.replace("</CdtrAgt>", f"<BrnchId><Id>{bank[1]}</Id></BrnchId></CdtrAgt>")
        return text.replace(*self.hold) if wage.obstacle == "held" else text

    def write(self, wages, encoding):
        text = message(self.title, *map(self.write_batch, wages))
        if "MsgId" in self.hold[0] and any(wage.obstacle == "held" for wage in wages):
            text = text.replace(*self.hold)
        return f"<?xml version='1.0' encoding='{encoding.removesuffix('-sig')}'?>\n{text}".encode(encoding), []

    def list_answers(self, _):
        return {}


class Desk:
    """The operator's dealings with one sender."""

    def __init__(self, sender):
        self.sender = sender
        self.script = {}  # The options of the last run, under the words that asked for them.
        self.paid = {}  # The edition that paid each of this month's payees.
        self.months = {}  # The months in which each title has been paid.
        self.last_file = None

    @property
    def edition(self):
        return self.sender.title, self.sender.delay

    def is_due_again(self, errors):
        """Returns the names for --repeats, if each doubt is an equal order of an earlier month."""
        doubts = re.findall(r"doubt: (.*)", errors)
        equal = [re.search(r'same money as "(.*?)" of the file "(.*?)"', doubt) for doubt in doubts]
        if not all(equal):
            return []
        titles = {re.match(r"s\d+g\d+", each[2]) or re.match(r"s\d+g\d+", each[1]) for each in equal}
        if any(self.sender.month in self.months[title[0]] for title in titles):
            return []
        return sorted({each[2] for each in equal})


class CarelessSenders(FileScene):
    def start_book(self):
        self.host = SmallHost(self).start()

    def test_no_order_is_paid_twice_skipped_early_or_to_another_payee(self):
        seed = int(os.environ.get("CASBOOK_SEED", "92"))
        print("seed", seed)
        self.chance = chance = random.Random(seed)
        self.seen, self.expected = collections.Counter(), collections.Counter()
        kinds = [TablePayroll, BatchPayroll, MessagePayroll] * 8
        desks = [Desk(kind(f"s{number}", chance)) for number, kind in enumerate(kinds, 10)]
        accounts = [name for desk in desks for name in desk.sender.bystanders + [wage.payee for wage in desk.sender.staff]]
        self.host.run(f"account open till {' '.join(accounts)} --ledger EUR")
        for _ in range(160 * int(os.environ.get("CASBOOK_SCALE", "1"))):
            desk = chance.choice(desks)
            actions = [self.begin_month] * 2 + [self.regenerate] * 3 + [self.resend]
            (chance.choice(actions) if desk.sender.month else self.begin_month)(desk)
        print(dict(self.seen))
        self.assertLessEqual({"held", "future", "misspelt", "duplicate", "reused IDs", "stale --repeats", "--repeats",
                              "--encoding", "--dates", "--pay-status", "--column", "--ignore-column"}, set(self.seen))

    def begin_month(self, desk):
        sender = desk.sender
        sender.begin_month()
        desk.paid = {}
        sender.generation += self.chance.random() < 0.8
        sender.file_number += self.chance.random() < 0.5
        self.send(desk)

    def regenerate(self, desk):
        sender = desk.sender
        if self.chance.random() < 0.7:
            sender.generation += 1
            sender.file_number += self.chance.random() < 0.5
        if sender.is_dated and sender.delay < 3:
            sender.delay += self.chance.random() < 0.4
        if self.chance.random() < 0.7:
            sender.correct_one()
        self.send(desk)

    def resend(self, desk):
        if desk.last_file:
            self.assertTrue(self.deliver(desk, *desk.last_file), self.transcript)

    def send(self, desk):
        """If the file is refused for a good reason, the sender leaves out what it can't order, and uses new IDs."""
        sender = desk.sender
        desk.last_file = None
        wages = self.chance.sample(sender.wages, len(sender.wages))
        sendable = [wage for wage in wages if sender.can_mark_holds or wage.obstacle != "held"]
        reasons = {"duplicate": set(desk.paid.values()) - {desk.edition},
                   "reused IDs": desk.months.get(sender.title, set()) - {sender.month},
                   "unknown hold": sendable != wages}
        if self.generate(desk, wages):
            return
        self.assertTrue(any(reasons.values()), self.transcript)
        self.seen.update(reason for reason, applies in reasons.items() if applies)
        sender.generation += 1
        if rest := [wage for wage in sendable if wage.payee not in desk.paid]:
            self.assertTrue(self.generate(desk, rest), self.transcript)

    def generate(self, desk, wages):
        encoding = desk.sender.draw_encoding()
        return self.deliver(desk, wages, encoding, *desk.sender.write(wages, encoding))

    def deliver(self, desk, wages, encoding, content, words):
        """Returns whether the file was accepted. Exactly its payable orders must then have been paid, once."""
        sender = desk.sender
        path = self.folder / sender.file_name
        path.write_bytes(content)
        os.utime(path, (0, 0))  # apply waits for a file that may still be written
        self.transcript = f"month {sender.month}, {path.name}, {encoding}:\n{content.decode(encoding)}"
        code = self.operate(desk, path, words, sender.list_answers(encoding))
        if code != 2:
            self.assertEqual(code, int(any(wage.obstacle for wage in wages)), self.transcript)
            self.seen.update(wage.obstacle or "payable" for wage in wages)
            desk.last_file = wages, encoding, content, words
            for wage in wages:
                if not wage.obstacle and wage.payee not in desk.paid:
                    desk.paid[wage.payee] = desk.edition
                    desk.months.setdefault(sender.title, set()).add(sender.month)
                    self.expected[wage.payee] += wage.cents
        listed = csv.DictReader(io.StringIO(self.host.run("account list till --csv --memory").stdout))
        balances = {each["account"]: round(float(each["available"]) * 100) for each in listed}
        wrong = {account: (cents, self.expected[account]) for account, cents in balances.items()
                 if account != "bank" and cents != self.expected[account]}
        self.assertEqual(wrong, {}, self.transcript)
        return code != 2

    def operate(self, desk, path, words, answers):
        """Begins with the last script or with none, and adds only what a refusal asks for. It never uses --accept."""
        script = dict(desk.script) if self.chance.random() < 0.7 else {}
        is_stale = "--repeats" in script
        while True:
            options = [*words, *itertools.chain(*script.values())]
            applied = self.apply_path(path, *options)
            self.transcript += f"\n$ {shlex.join(options)}\n{applied.errors}"
            if applied.code != 2:
                desk.script = script
                return applied.code
            complaint = applied.errors.partition(PROPOSAL)[0]
            if "doubt: " in complaint:
                self.seen.update(["stale --repeats"] * is_stale)
                names = desk.is_due_again(complaint)
                asked = {"--repeats": [word for name in names for word in ("--repeats", name)]} if names else {}
                # The proposal comes on top of the options that the refused command had.
                asked = {key: script.get(key, []) + more for key, more in asked.items() if more[1] not in script.get(key, [])}
                self.assertFalse(asked and not desk.sender.may_repeat(), self.transcript)
            else:
                asked = {key: answer for key, answer in answers.items() if key in complaint and script.get(key, []) != answer}
            if not asked:
                return 2
            self.seen.update(answer[0] for answer in asked.values() if answer)
            script |= asked


if __name__ == "__main__":
    main()
