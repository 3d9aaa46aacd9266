"""Plays an operator who meets random mishaps and recovers by the runbook, while two clients stay open.

The model is the list of acknowledged answers. After each mishap every request is sent again. Its answer may differ only
if a command has reported that, and the balances must be the sums of the paid requests.
"""
import collections
import itertools
import os
import random
import re
import shutil
import sys
import threading
from dataclasses import dataclass, field

from manual import RUNBOOK
from mishaps import (DAY_MS, cut_power, fill_disk, mount_disk, note_time, roll_back, ruin_checkpoints,
                     run_with_wrong_clock, take_snapshot)
from payment_files import Transfer as Order
from payment_files import batch, message
from runbook_scene import RunbookScene
from scene import flip_bit_at, main, until
from small_table import SmallHost

from casbook import Client, Declined, Transfer, Unresolved

SEED = int(os.environ.get("CASBOOK_SEED", os.environ.get("CASBOOK_FIRST_SEED", "1")))
ROUNDS = 5 if os.environ.get("CASBOOK_LONG") else 2
ACCOUNTS = ["ann", "ben", "cai"]
MISHAPS = ["lose_checkpoints", "lose_disk", "lose_disk_and_memory", "roll_disk_back", "go_back", "fill_up",
           "set_clock_wrong", "drop_history", "damage_backup"]


@dataclass
class Request:
    transfers: list[Transfer]
    moves: list[tuple[str, str, int]] = field(default_factory=list)  # payer, payee and cents, if it is paid
    answer: str | None = None  # "paid" or the code of a recorded refusal
    position: int = 0

    def send(self, client):
        """Returns whether the book had the answer already."""
        while True:
            try:
                paid = client.pay_linked(self.transfers)[0] if len(self.transfers) > 1 else client.pay(*self.transfers)
                self.answer, self.position = "paid", paid.position
                return paid.replayed
            except Declined as refusal:
                self.answer, self.position = refusal.code if refusal.recorded else None, refusal.position
                return refusal.replayed
            except Unresolved as error:
                if not error.must_retry:
                    raise


def make_payment(id, payer, payee, cents):
    return Request([Transfer(id, "EUR").debit(payer, cents).credit(payee, cents)], [(payer, payee, cents)])


@dataclass
class Invoice:
    """It is rejected in one file. Its sender then funds the payer, and repeats it in another file."""

    name: str
    steps_done: int = 0


class RandomOperator(RunbookScene):
    def begin(self):
        print(f"CASBOOK_SEED={SEED}", file=sys.stderr)
        self.chance = random.Random(SEED)
        self.numbers = itertools.count()
        self.host = host = SmallHost(self)
        mount_disk(self, host.folder, "96m")
        host.start()
        self.open_client()
        self.client.open_ledger("EUR", 2)
        for account in "bank", "steady", *ACCOUNTS:
            self.client.open_account(account, "EUR", min_available=None if account == "bank" else 0)
        self.requests, self.invoices, self.moments = [], [], []
        self.holds, self.refundable = [], []
        self.back_up(is_new=True)
        self.steady_requests = []
        self.start_steady_payer()

    def open_client(self):
        self.client = Client("till", directory=self.host.shm)
        self.addCleanup(self.client.close)

    def start_steady_payer(self):
        self.must_stop = threading.Event()
        self.payer = threading.Thread(target=self.pay_steadily, daemon=True)
        self.payer.start()
        self.addCleanup(self.payer.join, 5)
        self.addCleanup(self.must_stop.set)

    def pay_steadily(self):
        with Client("till", directory=self.host.shm) as client:
            while not self.must_stop.wait(0.02):
                request = make_payment(f"steady-{len(self.steady_requests)}", "bank", "steady", 1)
                request.send(client)
                self.steady_requests.append(request)

    def await_steady_payment(self):
        count = len(self.steady_requests)
        until(lambda: len(self.steady_requests) > count + 1, self.host.daemon.said)

    # The ledger

    def draw_request(self, kinds):
        id, cents = f"r{next(self.numbers)}", self.chance.randint(1, 500)
        payer, payee = self.chance.sample(ACCOUNTS, 2)
        kind = self.chance.choice(kinds)
        if kind == "hold":
            self.holds.append((id, payer, payee, cents))
            return Request([Transfer.hold(id, "EUR", 86400).debit(payer, cents)])
        if kind in ("capture", "void") and self.holds:
            hold, payer, payee, cents = self.holds.pop(self.chance.randrange(len(self.holds)))
            capture = Transfer.capture(id, "EUR", hold).debit(payer, cents).credit(payee, cents)
            return Request([capture], [(payer, payee, cents)]) if kind == "capture" else Request(
                [Transfer.void_hold(id, hold)])
        if kind == "refund" and self.refundable:
            original = self.refundable.pop()
            payer, payee, cents = original.moves[0]
            return Request([Transfer.refund(id, "EUR", original.transfers[0].id)], [(payee, payer, cents)])
        if kind == "linked":
            first, second = make_payment(id, "bank", payer, cents), make_payment(f"{id}-2", payer, payee, 2 * cents)
            return Request(first.transfers + second.transfers, first.moves + second.moves)
        self.refundable.append(make_payment(id, "bank" if kind == "top-up" else payer, payee, cents))
        return self.refundable[-1]

    def send_requests(self, count, kinds=("top-up", "pay", "pay", "hold", "capture", "void", "refund", "linked")):
        for _ in range(count):
            self.requests.append(request := self.draw_request(kinds))
            request.send(self.client)

    def work(self):
        self.send_requests(self.chance.randint(5, 60))
        self.client.change_account(self.chance.choice(ACCOUNTS), limits=(-self.chance.randint(0, 300), None),
                                   frozen=self.chance.choice(["no", "no", "debits"]))
        self.send_requests(self.chance.randint(5, 60))
        if not self.invoices or self.invoices[-1].steps_done == 2:
            self.invoices.append(Invoice(f"invoice-{next(self.numbers)}"))
        self.do_step(self.invoices[-1], self.invoices[-1].steps_done)
        self.invoices[-1].steps_done += 1

    def do_step(self, invoice, step):
        payer, payee = f"{invoice.name}-payer", f"{invoice.name}-payee"
        for account in payer, payee:
            self.client.open_account(account, "EUR")
        orders = [Order(payee, 5, invoice.name)]
        if step == 1:
            make_payment(invoice.name, "bank", payer, 2000).send(self.client)
            orders.append(Order(payee, 1, f"{invoice.name}-fee"))
        file = self.folder / f"{invoice.name}-{step}.xml"
        if not file.exists():
            file.write_text(message(file.stem, batch(orders, payer=payer)))
            os.utime(file, (0, 0))  # apply waits for a file that may still be written
        done = self.host.run(f"apply till {file} --durable --timeout 30s", None)
        # Once the second file has paid the order, the first one is refused for that doubt.
        is_doubted = step == 0 and f'of the file "{invoice.name}-1", which was paid' in done.stderr
        self.assertEqual(done.returncode, 2 if is_doubted else 1 - step, done.stderr)

    # The checks

    def read_properties(self):
        return [(view.min_available, view.frozen) for view in map(self.client.read_account, ACCOUNTS)]

    def read_balance(self, account):
        view = self.client.read_account(account)
        return view.available + view.held

    def check(self, may_differ=lambda request: False):
        for request in self.requests + self.steady_requests:
            before, is_excused = request.answer, may_differ(request)
            if before is not None:
                is_known = request.send(self.client)
                self.assertTrue(is_excused or (is_known and request.answer == before), (before, is_known, request))
        sums = collections.Counter()
        for payer, payee, cents in (move for each in self.requests if each.answer == "paid" for move in each.moves):
            sums.update({payer: -cents, payee: cents})
        self.assertEqual([self.read_balance(each) for each in ACCOUNTS], [sums[each] for each in ACCOUNTS])
        self.assertLessEqual(len(self.steady_requests), self.read_balance("steady"))
        self.assertLessEqual(self.read_balance("steady"), len(self.steady_requests) + 1)
        for invoice in self.invoices[-3:]:
            for step in range(invoice.steps_done):
                self.do_step(invoice, step)
            self.assertEqual(self.read_balance(f"{invoice.name}-payee"), 600 * (invoice.steps_done - 1))
        for moment, available in self.moments:
            self.assertEqual(self.host.ask(f"balance till ann --at {moment}")[0]["available"], available, moment)
        self.await_steady_payment()
        self.moments.append((note_time(), self.host.ask("balance till ann")[0]["available"]))

    def check_a_restore_to_a_time(self):
        moment, available = self.chance.choice(self.moments)
        copy = SmallHost(self)
        copy.run(f"restore {self.host.journal} --dir {copy.journal} --until {moment}")
        self.assertEqual(copy.start().ask("balance till ann")[0]["available"], available, moment)
        copy.daemon.end()

    # The runbook

    def type_block(self, block, **variables):
        shell = self.type_on(self.host, block, {"BACKUP": self.backup, **variables})
        return shell.returncode, shell.said()

    def back_up(self, is_new=False):
        if is_new:
            self.backup = self.folder / f"backup-{next(self.numbers)}"
        self.follow("Back up", {"any host": [self.host]}, BACKUP=self.backup)

    def recover(self):
        """Returns what the restore has printed."""
        (_, restore), (_, start) = RUNBOOK["Recover a single host"]
        code, said = self.type_block(restore)
        if code != 0:
            self.assertIn("--accept-gaps", said)
            code, said = self.type_block(restore.replace("--replace", "--accept-gaps --replace"))
        self.assertEqual(code, 0, said)
        self.assertEqual(self.type_block(start)[0], 0, self.host.daemon.said())
        return said

    def carry_over(self, source):
        """Returns a test for the requests whose answers are listed as changed."""
        (_, block), = RUNBOOK["Carry over lost work"]
        code, said = self.type_block(block, SOURCE=source, FROM=0)
        self.assertEqual(code, 0 if re.search(r"^changed +0$", said, re.M) else 1, said)
        self.assertIn("fork lsn", said)
        self.moments.clear()
        return lambda request: any(transfer.id in said.split() for transfer in request.transfers)

    def begin_anew(self):
        for old_journal in self.host.folder.glob("journal.*-*"):
            shutil.rmtree(old_journal)
        self.back_up(is_new=True)

    def expect_exact_recovery(self, harm):
        properties = self.read_properties()
        positions = [request.position for request in self.requests if request.answer == "paid"]
        harm()
        self.recover()
        self.check()
        self.assertEqual(self.read_properties(), properties)
        self.assertEqual([request.position for request in self.requests if request.answer == "paid"], positions)
        self.begin_anew()

    # The mishaps

    def lose_checkpoints(self):
        self.expect_exact_recovery(lambda: (cut_power(self.host), ruin_checkpoints(self.host)))

    def lose_disk(self):
        self.back_up()
        self.work()  # The record ring still has all of this.
        self.expect_exact_recovery(lambda: (self.host.daemon.end(), shutil.rmtree(self.host.journal)))

    def lose_disk_and_memory(self):
        cut_power(self.host)
        shutil.rmtree(self.host.journal)
        self.assertIn("casbook restore", self.host.run(f"serve {self.host.config}", 3).stderr)
        backed_up = self.host.ask(f"backup --verify {self.backup}")[0]["position"]
        self.assertRegex(self.recover(), rf"position +{backed_up}\n")
        self.moments.clear()
        self.check(lambda request: request.position > int(backed_up))
        self.begin_anew()

    def roll_disk_back(self):
        snapshot = take_snapshot(self.host)
        self.work()
        lost = [request for request in self.requests if request.answer][-20:]
        self.must_stop.set()
        self.payer.join()
        self.host.daemon.stop()
        self.back_up()
        roll_back(self.host, snapshot)
        self.assertRaisesRegex(Unresolved, "lost commits", self.client.read_account, "bank")
        self.open_client()  # The programs are restarted too early.
        self.start_steady_payer()
        self.send_requests(self.chance.randint(0, 10), ["pay"])
        for request in self.chance.sample(lost, 10):  # Late retries can get other answers here.
            Request(request.transfers).send(self.client)
        if self.chance.random() < 0.5:  # The sender's last file comes again, although the book lacks its past.
            self.do_step(self.invoices[-1], self.invoices[-1].steps_done - 1)
        self.await_steady_payment()
        code, said = self.type_block(RUNBOOK["Back up"][0][1])
        self.assertEqual(code, 2, said)
        self.assertIn("A disk that was rolled back", said)
        self.check(self.carry_over(self.backup))
        self.begin_anew()

    def go_back(self):
        properties = self.read_properties()
        self.follow("Restore", {"each host": [self.host], "the leader": [self.host]}, BACKUP=self.backup)
        self.check(self.carry_over(*self.host.folder.glob("journal.before-*")))
        self.assertEqual(self.read_properties(), properties)
        self.begin_anew()

    def fill_up(self):
        self.follow("A full disk", {"each host, beforehand": [self.host], "that host": []}, RESERVE="24M")
        filler = fill_disk(self.host.folder)
        self.back_up()
        self.follow("A full disk", {"each host, beforehand": [], "that host": [self.host]})
        filler.unlink()
        self.check()

    def set_clock_wrong(self):
        ahead_ms = self.chance.choice([-40, -1, 1, 400]) * DAY_MS
        for _ in range(self.chance.randint(1, 3)):
            self.requests.append(request := make_payment(f"r{next(self.numbers)}", "bank", "ann", 100))
            self.client.change_account("ann", frozen="no")
            run_with_wrong_clock(self.host, ahead_ms, f"pay till --id {request.transfers[0].id} --debit bank "
                                                      "--credit ann --amount 1.00")
            request.answer = "paid"
        self.await_steady_payment()
        self.check()

    def drop_history(self):
        for account in ACCOUNTS:
            for hold in [hold for page in self.client.holds(account) for hold in page.items]:
                self.client.pay(Transfer.void_hold(hold.id))
        self.refundable.clear()
        self.check()
        del self.moments[:self.chance.randrange(len(self.moments))]
        self.host.run(f"journal drop-history till --before {self.moments[0][0]} --yes")
        self.check()

    def damage_backup(self):
        self.back_up()
        file = self.chance.choice(sorted([*self.backup.glob("checkpoint-*"), *self.backup.glob("archive/records-*")]))
        file.unlink() if self.chance.random() < 0.5 else flip_bit_at(file, 4000)
        self.assertIn(file.name, self.host.run(f"backup --verify {self.backup}", 3).stderr)
        self.expect_exact_recovery(lambda: cut_power(self.host))

    def test_every_answer_that_survives_returns_and_nothing_is_paid_twice(self):
        if self.ran_in_namespaces():
            return
        self.begin()
        for mishap in self.chance.sample(MISHAPS * ROUNDS, len(MISHAPS) * ROUNDS):
            print(mishap, file=sys.stderr)
            for _ in range(2):
                self.work()
                if self.chance.random() < 0.4:
                    self.back_up()
            getattr(self, mishap)()
            self.check_a_restore_to_a_time()
        self.host.run("audit till --ids")


main()
