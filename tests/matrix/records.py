"""The kinds of state that are read from a book's log: history, and the cursors of feeds."""
import itertools
import json
from typing import Any, NamedTuple

from stores import Postgres

from deployments import Server
from interfaces import Record, minor_units
from model import EXECUTED, Entry, Funds, Posting, canonical
from states import State
from trial import Trial


def is_internal(name: str) -> bool:
    """Returns whether it is the id of a payment or an account by which casbook moves money between groups."""
    return name.startswith("casbook:")


class History(State):
    name = "history"

    def check(self) -> None:
        for account in self.trial.model.funds:
            if entries := [entry for entry in self.trial.model.log if account in entry.funds]:
                self.trial.steadily(lambda: self._check_statement(account, entries))
        payments = [entry for entry in self.trial.model.log if entry.state == "ids"]
        for interface, entry in itertools.product(self.trial.interfaces_with("record"), payments[:7] + payments[7:][-2:]):
            self._check_record(interface, entry)

    def _check_statement(self, account: str, entries: list[Entry]) -> None:
        host = self.trial.deployment.leaders()[self.trial.deployment.group_of(account)]
        book = f"redis://{host.gateway.endpoint}" if self.trial.deployment.is_sharded else host.book
        _, *lines, _ = host.ask(f"statement {book} {account}")
        if not self.trial.deployment.is_sharded:
            session = self.trial.interfaces["session"]
            self.trial.expect(session, f"the pages of {account}", lambda: session.page_through(host, account),
                              [line["payment"] for line in lines if "payment" in line])
        lines = [line for line in lines if "payment" in line or minor_units(line["amount"])]
        actual = [(line.get("payment"), Funds(minor_units(line["available"]), minor_units(line["held"]))) for line in lines]
        command = self.trial.interfaces["command"]
        self.trial.expect(command, f"the statement of {account}",
                          lambda: [(id and canonical(id), funds) for id, funds in actual],
                          [(canonical(entry.request.id), entry.funds[account]) for entry in entries])

    def _check_record(self, interface: Any, entry: Entry) -> None:
        is_local = not entry.has_moved and len(set(entry.groups.values())) == 1

        def read() -> Record:
            record = interface.record(entry.request.id, entry.postings[0].account)
            if not is_local:
                record = record._replace(postings=entry.postings)
            return record._replace(position=entry.position) if entry.has_moved or not entry.position else record

        self.trial.expect(interface, f"the record of {entry.request.id}", read,
                          Record(entry.outcome, entry.position, entry.postings))


Delivery = list[tuple[str, tuple[Posting, ...]]]  # the payments that one run of a feed has added to its target


class Cursor(NamedTuple):
    group: int
    mark: int | None  # of the model; None for an empty target
    target: Any  # where the feed continues


class Feed(State):
    """Each round leaves a cursor. A feed continues from it exactly if no restore has dropped its position."""

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial)
        self.cursors: list[Cursor] = []

    def new_target(self) -> Any:
        raise NotImplementedError

    def feed(self, host: Server, target: Any) -> tuple[Delivery | str, Any]:
        """Runs the feed once. Returns the delivery, or "undone", and the target from which it would continue."""
        raise NotImplementedError

    def run_feed(self, host: Server, options: str) -> str | None:
        """Returns the feed's output, or None if it failed with `undone`."""
        done = host.run(f"feed {host.book} --once {options}", None)
        if done.returncode == 1 and "undone" in done.stderr and not done.stdout:
            return None
        assert done.returncode == 0, done.stderr
        return done.stdout

    def grow(self) -> None:
        for group in self.trial.deployment.leaders():
            if group == 1 or any(group in entry.groups.values() for entry in self.trial.model.log):
                self.cursors.append(self._advance(Cursor(group, None, self.new_target())))

    def check(self) -> None:
        if not self.cursors:
            self.grow()
        # The oldest cursor of each kind is enough, besides the newest ones.
        valid = [cursor for cursor in self.cursors if cursor.mark in self.trial.model.marks]
        undone = [cursor for cursor in self.cursors if cursor not in valid]
        for cursor in undone[:1] + undone[1:][-2:]:
            self.trial.expect(self.trial.interfaces["command"], f"the feed from the lost cursor {cursor.target}",
                              lambda: self.feed(self.trial.deployment.leaders()[cursor.group], cursor.target)[0], "undone")
        for cursor in valid[:1] + valid[1:][-2:]:
            self.keep(cursor, self._advance(cursor))

    def keep(self, former: Cursor, advanced: Cursor) -> None:
        """Notes that the feed has continued from a cursor."""
        raise NotImplementedError

    def _advance(self, cursor: Cursor) -> Cursor:
        model = self.trial.model
        delivery, target = self.trial.steadily(
            lambda: self.feed(self.trial.deployment.leaders()[cursor.group], cursor.target))
        assert isinstance(delivery, list), f"the feed refused the cursor {cursor.target}, which is in the book's history"
        entries = [entry for entry in model.log[model.marks.get(cursor.mark, 0):]
                   if entry.outcome == EXECUTED and entry.request.kind in ("payment", "capture", "refund")
                   and cursor.group in entry.groups.values()]
        actual = [(canonical(id), sorted(postings)) for id, postings in delivery if not is_internal(id)]
        expected = [(canonical(entry.request.id), sorted(entry.postings)) for entry in entries]
        self.trial.expect(self.trial.interfaces["command"], f"the feed from {cursor.target}", lambda: actual, expected)
        return Cursor(cursor.group, model.mark(), target)


class JsonFeed(Feed):
    name = "json-feed"

    def new_target(self) -> str:
        return ""

    def feed(self, host: Server, target: str) -> tuple[Delivery | str, str]:
        output = self.run_feed(host, f"--to - {target}")
        if output is None:
            return "undone", target
        lines = [json.loads(line) for line in output.splitlines()]
        payments = [(line["id"], tuple(Posting(each["account"], minor_units(each["amount"])) for each in line["postings"]))
                    for line in lines if line["type"] == "payment"]
        if lines:
            target = f"--after {lines[-1]['position']} --incarnation {lines[-1]['incarnation']}"
        return payments, target

    def keep(self, former: Cursor, advanced: Cursor) -> None:
        """The former cursor is only a number, so it stays usable."""


class PostgresFeed(Feed):
    """Each cursor is a schema."""

    name = "postgres-feed"

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial)
        self.postgres = Postgres(trial.scene)
        self._schema_numbers = itertools.count()
        self._row_counts: dict[str, int] = {}  # the payments that were compared before

    def new_target(self) -> str:
        return f"feed{next(self._schema_numbers)}"

    def feed(self, host: Server, target: str) -> tuple[Delivery | str, str]:
        if self.run_feed(host, f"--to {self.postgres.url} --schema {target}") is None:
            return "undone", target
        rows = self.postgres.sql(f"""
            SELECT position, id, account, amount FROM {target}.postings JOIN {target}.payments USING (position, item)
            ORDER BY position, item, line""")
        payments = [(id, tuple(Posting(account, minor_units(amount)) for _, _, account, amount in postings))
                    for (_, id), postings in itertools.groupby(map(str.split, rows), lambda row: row[:2])]
        before = self._row_counts.get(target, 0)
        self._row_counts[target] = len(payments)
        return payments[before:], target

    def keep(self, former: Cursor, advanced: Cursor) -> None:
        self.cursors[self.cursors.index(former)] = advanced
