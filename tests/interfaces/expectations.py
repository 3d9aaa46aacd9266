"""The facts that the model expects from each call of a client."""
from typing import Any

from model import EXECUTED, Answer, Entry, Model, Request

Facts = dict[str, Any]

LINE_FACTS = "change", "held_change", "available", "held"  # of the account of a statement or a subscription
# After a conflict, the ID may have moved money. The other two mean that this host lacks a record, so another host could
# answer differently. Every other refusal is a decline.
UNRESOLVED = "payment_conflict", "past_missing", "overrun"


class IfKnown:
    """A fact that the book may leave out once the record has left the ring. It must still never be wrong."""

    def __init__(self, value: Any) -> None:
        self.value = value

    def __eq__(self, actual: Any) -> bool:
        return actual == self.value or actual is None or isinstance(actual, list) and all(each in (None, [], {}) for each in actual)

    def __repr__(self) -> str:
        return f"{self.value!r} or nothing"


def resolution_of(error: str) -> str:
    return "unresolved" if error in UNRESOLVED else "declined"


def columns(lines: list[Facts]) -> Facts:
    """Makes one fact of each field of the lines, so that a missing field hides no other difference."""
    return {"lines": len(lines), **{name: [line[name] for line in lines] for name in (lines[0] if lines else ())}}


def describe(entry: Entry) -> Facts:
    request = entry.request
    return {"id": request.id, "position": entry.position, "kind": request.kind, "related": request.related,
            "reference": request.reference, "code": request.code,
            "postings": [(account, dict(entry.postings)[account]) for account in entry.accounts]}


class Expectations:
    def __init__(self, model: Model) -> None:
        self.model = model
        self.ring_start = 0  # the record ring has the model's log from this index on

    def send(self, requests: list[Request], answer: Answer, entries: list[Entry]) -> Facts:
        facts: Facts = {"outcome": answer.outcome}
        if entries:
            facts.update(replayed=answer.replayed, position=entries[0].position)
        of_record = IfKnown if entries and entries[0].index < self.ring_start else lambda value: value
        if answer.outcome == EXECUTED:
            balances = [{account: entry.funds[account].available for account in entry.accounts} for entry in entries]
            return {**facts, "moved": [entry.moved if entry.index >= self.model.gap_end else None for entry in entries],
                    "balances": of_record(balances), "available": of_record([list(each.values()) for each in balances])}
        resolution = resolution_of(answer.outcome)
        status = 2 if answer.outcome == "bad_argument" else 1 if resolution == "declined" else 4
        facts.update(recorded=bool(entries), status=status, resolution=resolution)
        if answer.member is not None and len(requests) > 1:
            facts["member"] = answer.member
        if answer.account:
            facts["account"] = of_record(answer.account)
            if accounts := entries[answer.member].accounts if entries else list(dict(requests[answer.member].postings)):
                facts["posting"] = of_record(accounts.index(answer.account))
        return facts

    def funds(self, account: str) -> Facts:
        funds = self.model.funds.get(account)
        return {"error": None, "funds": funds} if funds else {"error": "account_missing"}

    def hold(self, id: str) -> Facts:
        hold = self.model.holds.get(id)
        return {"error": None, "hold": hold} if hold else {"error": "hold_missing"}

    def holds(self, account: str) -> Facts:
        holds = {id: hold for id, hold in self.model.holds.items() if hold.account == account and hold.state == "open"}
        return {"error": None, "holds": holds} if account in self.model.funds else {"error": "account_missing"}

    def lookup(self, id: str) -> Facts:
        return self._payment(self.model.find(id) or "payment_missing", self.ring_start)

    def find(self, id: str, position: int) -> Facts:
        entry = self.model.search(id, position)
        facts = self._payment(entry, self.model.gap_end)
        if facts.get("kind") in ("payment", "capture"):
            facts["refunded"] = [entry.refunds[account] for account in entry.accounts]
        return facts

    def statement(self, account: str, from_ms: int) -> Facts:
        """The time is either 1, or that of the end of the gap."""
        return self._lines(account, is_from_start=from_ms == 1)

    def follow(self, account: str, after: int) -> Facts:
        """The position is either 0, or that of the end of the gap."""
        return self._lines(account, is_from_start=after == 0)

    @staticmethod
    def _payment(entry: Entry | str, first_record: int) -> Facts:
        if isinstance(entry, str):
            return {"error": entry}
        is_described = entry.outcome == EXECUTED and entry.index >= first_record
        return {"error": None, "outcome": entry.outcome, "position": entry.position, **(describe(entry) if is_described else {})}

    def _lines(self, account: str, is_from_start: bool) -> Facts:
        if account not in self.model.funds:
            return {"error": "account_missing"}
        if is_from_start and self.model.gap_end:
            return {"error": "past_missing"}
        lines = [{**describe(entry), **dict(zip(LINE_FACTS, (*entry.change_of(account), *entry.funds[account]))),
                  "amount": sum(entry.change_of(account)), "others": [other for other in entry.accounts if other != account]}
                 for entry in self.model.log[self.model.gap_end:] if account in entry.funds]
        return {"error": None, **columns(lines)}
