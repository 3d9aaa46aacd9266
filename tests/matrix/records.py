"""The kinds of state that are read from a book's log: history, and the cursors of feeds.

A book must have the records from Model.history_start on. It may have older ones, and those must
be right too. If any is missing, the book must report the gap.
"""
import itertools
import json
import re
from bisect import bisect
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


def required_part(entries: list[Entry], found_count: int, history_start: int) -> list[Entry]:
    """Returns the newest entries: as many as the book has shown, and at least those that it must have."""
    count = max(found_count, sum(entry.index >= history_start for entry in entries))
    return entries[max(0, len(entries) - count):]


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
        answer = host.ask(f"statement {book} {account}", None)
        if answer[0].get("outcome") == "past_missing":
            assert self.trial.model.history_start > 0, answer
            gap_ends = re.findall(r"until (\S+Z)", answer[0]["detail"])
            if not gap_ends:  # A sharded deployment does not say when its gap ends.
                return
            answer = host.ask(f"statement {book} {account} --from {gap_ends[-1]}")
        opening, *lines, _ = answer
        if not self.trial.deployment.is_sharded:
            session = self.trial.interfaces["session"]
            self.trial.expect(session, f"the pages of {account}", lambda: session.page_through(host, account),
                              [line["payment"] for line in lines if "payment" in line])
        lines = [line for line in lines if "payment" in line or minor_units(line["amount"])]
        shown = required_part(entries, len(lines), self.trial.model.history_start)
        actual = [(line.get("payment"), Funds(minor_units(line["available"]), minor_units(line["held"]))) for line in lines]
        command = self.trial.interfaces["command"]
        self.trial.expect(command, f"the statement of {account}",
                          lambda: [(id and canonical(id), funds) for id, funds in actual],
                          [(canonical(entry.request.id), entry.funds[account]) for entry in shown])
        if missing := entries[:len(entries) - len(shown)]:
            self.trial.expect(command, f"the opening line of {account}",
                              lambda: minor_units(opening["balance"]), sum(missing[-1].funds[account]))

    def _check_record(self, interface: Any, entry: Entry) -> None:
        is_local = not entry.has_moved and len(set(entry.groups.values())) == 1
        needs_postings = is_local and self.trial.model.has_record(entry)

        def read() -> Record:
            record = interface.record(entry.request.id, entry.postings[0].account)
            if not is_local or (record.postings is None and not needs_postings):
                record = record._replace(postings=entry.postings)
            return record._replace(position=entry.position) if entry.has_moved or not entry.position else record

        self.trial.expect(interface, f"the record of {entry.request.id}", read,
                          Record(entry.outcome, entry.position, entry.postings))


class Gap(NamedTuple):
    first_lsn: int
    place: int  # the number of payments that were delivered before it


def lsn_of(position: str) -> int:
    return int(position) % (1 << 48)


class Delivery(NamedTuple):
    """What one run of a feed has added to its target."""

    payments: list[tuple[str, tuple[Posting, ...]]]
    gaps: list[Gap]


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
        done = host.run(f"feed {host.book} --once --accept-gaps {options}", None)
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
        assert isinstance(delivery, Delivery), f"the feed refused the cursor {cursor.target}, which is in the book's history"
        entries = [entry for entry in model.log[model.marks.get(cursor.mark, 0):]
                   if entry.outcome == EXECUTED and entry.request.kind in ("payment", "capture", "refund")
                   and cursor.group in entry.groups.values()]
        actual = [(canonical(id), sorted(postings)) for id, postings in delivery.payments if not is_internal(id)]
        delivered = {id for id, _ in actual}
        is_sent = [entry.index >= model.history_start or canonical(entry.request.id) in delivered for entry in entries]
        self._check_gaps(cursor, delivery, is_sent)
        sent = list(itertools.compress(entries, is_sent))
        expected = [(canonical(entry.request.id), sorted(entry.postings)) for entry in sent]
        self.trial.expect(self.trial.interfaces["command"], f"the feed from {cursor.target}", lambda: actual, expected)
        return Cursor(cursor.group, model.mark(), target)

    def _check_gaps(self, cursor: Cursor, delivery: Delivery, is_sent: list[bool]) -> None:
        """Requires a gap in the place of each missing payment. Only the end of an archive may interrupt the payments."""
        archive = self.trial.deployment.leaders()[cursor.group].journal / "archive"
        archive_ends = {lsn_of(file.stem.split("-")[2]) for file in archive.glob("records-*-*")}
        what = f"the gaps {delivery.gaps} in the feed from {cursor.target}"
        self.trial.scene.assertLessEqual({gap.first_lsn - 1 for gap in delivery.gaps if gap.place}, archive_ends, what)
        reported = {sum(not is_internal(id) for id, _ in delivery.payments[:gap.place]) for gap in delivery.gaps}
        holes = {place for place, is_there in zip(itertools.accumulate(is_sent), is_sent) if not is_there}
        self.trial.scene.assertLessEqual(holes, reported, what)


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
        lsns = [lsn_of(line["position"]) for line in lines if line["type"] == "payment"]
        gaps = [Gap(line["first_lsn"], bisect(lsns, line["first_lsn"])) for line in lines if line["type"] == "gap"]
        return Delivery(payments, gaps), target

    def keep(self, former: Cursor, advanced: Cursor) -> None:
        """The former cursor is only a number, so it stays usable."""


class PostgresFeed(Feed):
    """Each cursor is a schema."""

    name = "postgres-feed"

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial)
        self.postgres = Postgres(trial.scene)
        self._schema_numbers = itertools.count()
        self._row_counts: dict[str, tuple[int, int]] = {}  # payments and gaps that were compared before

    def new_target(self) -> str:
        return f"feed{next(self._schema_numbers)}"

    def feed(self, host: Server, target: str) -> tuple[Delivery | str, str]:
        if self.run_feed(host, f"--to {self.postgres.url} --schema {target}") is None:
            return "undone", target
        gap_row, *rows = self.postgres.sql(f"""SELECT to_json(ARRAY(SELECT first_lsn FROM {target}.gaps ORDER BY 1));
            SELECT position, id, account, amount FROM {target}.postings JOIN {target}.payments USING (position, item)
            ORDER BY position, item, line""")
        payments = [(id, tuple(Posting(account, minor_units(amount)) for _, _, account, amount in postings))
                    for (_, id), postings in itertools.groupby(map(str.split, rows), lambda row: row[:2])]
        payments_before, gaps_before = self._row_counts.get(target, (0, 0))
        starts = json.loads(gap_row)
        self._row_counts[target] = len(payments), len(starts)
        lsns = [lsn_of(position) for (position, _), _ in itertools.groupby(row.split()[:2] for row in rows)]
        gaps = [Gap(start, bisect(lsns[payments_before:], start)) for start in starts[gaps_before:]]
        return Delivery(payments[payments_before:], gaps), target

    def keep(self, former: Cursor, advanced: Cursor) -> None:
        self.cursors[self.cursors.index(former)] = advanced
