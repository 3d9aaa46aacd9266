"""`apply --check` predicts what `apply` does with each row of a random file."""
import csv
import random

from payment_files import proposed_words
from scene import Host, Scene, main, until

from casbook import Transfer

HEADER = "payment_id,debit_account,credit_account,amount,ledger,payment_kind,related_id,hold_ttl,link_id,postings"
USUAL = ["bank", "alice", "bob", "capped"]
UNUSUAL = ["no-debits", "no-credits", "closed", "dollars", "unknown", "vault", "mint"]
HUGE = 2**62 + 5


class Rows:
    """Makes rows of every kind. They reuse ids, and name holds and payments of any kind and outcome."""

    def __init__(self, seed, kinds):
        self.random, self.kinds = random.Random(seed), kinds
        self.steps, self.holds, self.payments = [], [("none", "alice")], [("none", "bank", "alice")]

    def account(self):
        return self.random.choice(USUAL if self.random.random() < 0.8 else UNUSUAL)

    def pair(self):
        payer, payee = self.account(), self.account()
        return self.pair() if payer == payee else (payer, payee)

    def amount(self):
        return self.random.choice([1, 1, 5, 5, 20, 20, 70, HUGE])

    def postings(self, id, payer, payee, kind="", related=""):
        amount = self.amount()
        if self.random.random() < 0.8:
            return [f"{id},{payer},{payee},{amount},PTS,{kind},{related},,,"]
        parts = [(payer, "", amount + 1), ("", payee, amount), ("", self.account(), 1)]
        return [f"{id},{debit},{credit},{part},PTS,{kind},{related},,,3" for debit, credit, part in parts]

    def step(self):
        id, kind = f"p{len(self.steps)}", self.random.choice(self.kinds)
        if kind == "repeat" and self.steps:
            rows = self.random.choice(self.steps)
            if ",L" in rows[0]:
                rows = self.random.choice([rows, rows, rows[:2], rows[-2:]])
            return [row.replace(",L", f",L{id}-") for row in rows]
        if self.random.random() < 0.08:
            id = self.random.choice(self.payments)[0]
        payer, payee = self.pair()
        hold, holder = self.random.choice(self.holds[-6:])
        if kind == "void":
            return [f"{hold},,,,PTS,hold_void,,,,"]
        if kind == "refund":
            original, payee, payer = self.random.choice(self.payments[-12:])
            payee = payee if self.random.random() < 0.9 else self.account()
        if kind == "capture" and self.random.random() < 0.9:
            payer = holder
        while payee == payer:
            payee = self.account()
        self.payments.append((id, payer, payee))
        if kind == "hold":
            self.holds.append((id, payer))
            return [f"{id},{payer},,{self.amount()},PTS,hold,,{self.random.choice(['1h', '2h', 'forever'])},,"]
        if kind == "list":
            return [f"{id}{suffix},{','.join(self.pair())},{self.amount()},PTS,,,,L{len(self.steps)},"
                    for suffix in ("", "b", "c")]
        if kind in ("capture", "refund"):
            return self.postings(id, payer, payee, kind, hold if kind == "capture" else original)
        return self.postings(id, payer, payee)

    def take(self, count):
        for _ in range(count):
            self.steps.append(self.step())
        return [row for step in self.steps[-count:] for row in step]


class Check(Scene):
    def open_book(self):
        self.host = Host(self)
        self.host.run("create till --accounts 16 --payments 20000 --sessions 8 --holds 2000 --records 8192")
        client = self.client = self.enterContext(self.host.open_client("memory"))
        client.open_ledger("PTS", 0)
        client.open_ledger("USD", 0)
        client.open_account("dollars", "USD", min_available=None)
        for name in "bank", "no-debits", "no-credits", "closed", "vault", "mint":
            client.open_account(name, "PTS", min_available=None)
        for name, most in ("alice", None), ("bob", None), ("capped", 100):
            client.open_account(name, "PTS", max_available=most)
            client.pay(Transfer("for " + name, "PTS").debit("bank", 100).credit(name, 100))
        client.pay(Transfer("for vault", "PTS").debit("mint", HUGE).credit("vault", HUGE))
        client.pay(Transfer.hold("in vault", "PTS", 3600).debit("vault", HUGE))
        client.change_account("no-debits", frozen="debits")
        client.change_account("no-credits", frozen="credits")
        client.close_account("closed")

    def read_position(self):
        return self.host.ask("status till")[0]["position"]

    def outcome(self, option, counts):
        rejects = self.folder / "rejects.csv"
        rejects.unlink(missing_ok=True)
        summary = self.host.ask(f"apply till {self.folder}/rows.csv --rejects {rejects} {option}", None)[0]
        lines = rejects.read_text(encoding="utf-8-sig").splitlines() if rejects.exists() else []
        return {row["line"]: row["reason"] for row in csv.DictReader(lines)}, [summary[key] for key in counts]

    def compare(self, rows):
        """Returns the reason of each line that was not paid."""
        (self.folder / "rows.csv").write_text("\n".join([HEADER, *rows]) + "\n")
        position = self.read_position()
        unconfirmed = self.host.run(f"apply till {self.folder}/rows.csv --check", None)
        accept = " ".join(proposed_words(unconfirmed.stderr)[-2:]) if unconfirmed.returncode == 2 else ""
        said, said_counts = self.outcome(f"--check {accept}", ["would_execute", "would_replay", "would_refuse", "rejected"])
        self.assertEqual(self.read_position(), position)
        did, did_counts = self.outcome(accept, ["executed", "replayed", "refused", "rejected"])
        for line, row in enumerate(rows, 2):
            self.assertEqual(said.get(str(line)), did.get(str(line)), f"line {line}: {row}")
        self.assertEqual(said_counts, did_counts)
        return did

    def test_each_row_of_random_files(self):
        reasons = set()
        for seed in range(8):
            with self.subTest(seed=seed):
                self.open_book()
                rows = Rows(seed, ["pay", "pay", "hold", "capture", "void", "refund", "refund", "list", "repeat"])
                for _ in range(4):  # the later files meet what the earlier ones left in the book
                    reasons.update(self.compare(rows.take(150)).values())
        self.assertLessEqual({"bad_argument", "payment_conflict", "account_missing", "account_closed",
                              "account_frozen", "hold_missing", "hold_ended", "hold_exceeded", "refund_exceeded",
                              "amount_overflow", "insufficient_available", "ceiling_exceeded", "linked_refused"},
                             reasons)

    def test_holds_that_are_due(self):
        # These files place no holds: a new one may end a due hold that has the cell it wants.
        for seed in range(6):
            with self.subTest(seed=seed):
                self.open_book()
                rows = Rows(seed, ["pay"] * 8 + ["list", "capture", "void"])
                for name in "alice", "capped":
                    for n in range(3):
                        rows.holds.append((f"{name}{n}", name))
                        self.client.pay(Transfer.hold(f"{name}{n}", "PTS", 0.05).debit(name, 30))
                until(lambda: all(hold["remaining_seconds"] <= 0 for hold in self.host.ask("hold list till")
                                  if hold["hold"] != "in vault"))
                self.compare(rows.take(80))


main()
