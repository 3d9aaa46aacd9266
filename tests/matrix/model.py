"""The model: the answers and balances that a book must have, computed without any of casbook's code.

Amounts are in minor units. The model cannot predict positions and dates, so it takes them from
the first answer and requires every later answer to repeat them.
"""
import itertools
import math
import operator
import re
from collections import Counter
from dataclasses import dataclass, field, replace
from typing import Any, Callable, NamedTuple

SCALES = {"EUR": 2, "JPY": 0}
EXECUTED = "executed"
RECORDED_REFUSALS = "account_closed", "insufficient_available"

_OPTIONS = {"capture": ["partial"], "payment": ["balancing", "balancing close", "balancing_credit", "balancing_credit close"]}
_serials = itertools.count()  # not part of Model, because a restore must not reuse a serial


class Posting(NamedTuple):
    account: str
    amount: int  # a debit is negative


class Funds(NamedTuple):
    available: int = 0
    held: int = 0


class Token(NamedTuple):
    """A fencing token. The epoch is 0 until the lease's slot has moved."""

    epoch: int
    position: int


class Guard(NamedTuple):
    lease: str
    token: Token


class Lookup(NamedTuple):
    """The result of casbook_lookup(), saved for a later refund."""

    serial: int  # of the entry that it describes
    info: Any


class Answer(NamedTuple):
    """A field is None if the interface does not report it, or if the model cannot know it."""

    outcome: str
    replayed: bool | None = None
    position: int | None = None
    time_ms: int | None = None
    moved: int | None = None  # by a balancing payment
    member: int | None = None  # the index of the refused request in its list
    account: str | None = None  # the cause of a refusal


class Refused(Exception):
    def __init__(self, outcome: str, member: int | None = None, account: str | None = None) -> None:
        self.answer = Answer(outcome, member=member, account=account)


@dataclass(frozen=True)
class Request:
    """Two requests are equal if they have the same content, whatever their ids and guards."""

    kind: str  # payment, hold, capture, hold_change, hold_void or refund
    id: str = field(compare=False)  # a hold_void without `related` has the id of its hold
    postings: tuple[Posting, ...] = ()  # debits first
    related: str = ""  # the hold of a capture, change or void, or the payment of a refund
    amount: int = 0  # of a refund without postings, or the new amount of a hold
    options: str = ""  # "partial", or "balancing" or "balancing_credit", which " close" may follow
    reference: str = ""
    ledger: str = "EUR"
    guard: Guard | None = field(default=None, compare=False)
    lookup: Lookup | None = field(default=None, compare=False)
    position: int = field(default=0, compare=False)  # of the payment to refund
    code: int = 0

    @property
    def has_own_id(self) -> bool:
        return self.kind != "hold_void" or bool(self.related)


def transfer(payer: str, payee: str, amount: int) -> tuple[Posting, ...]:
    return Posting(payer, -amount), Posting(payee, amount)


def is_malformed(requests: list[Request]) -> bool:
    ids = {request.id for request in requests}
    return len(ids) < len(requests) or any(
        not 0 < len(request.id.encode()) <= 128 or len(request.reference.encode()) > 140 or request.related in ids
        or len(request.postings) > 8 or request.options not in ("", *_OPTIONS.get(request.kind, ()))
        or request.kind != "hold" and sum(amount for _, amount in request.postings) != 0 for request in requests)


def canonical(id: str) -> str:
    """Returns the one form of a UUID or ULID, which may be written in either case."""
    return id.lower() if re.fullmatch(r"[0-9a-f-]{36}|[0-9a-z]{26}", id, re.I) else id


@dataclass
class Entry:
    """One request that the book has recorded: an executed one, or a refusal that is final for its id."""

    request: Request
    outcome: str
    postings: tuple[Posting, ...]  # these are also known for a refund by amount and for a hold_void
    funds: dict[str, Funds]  # of its accounts afterwards; empty for a refusal
    index: int  # in Model.log
    commit: int  # the index of the first entry of its list
    serial: int = field(default_factory=lambda: next(_serials))
    answer: Answer = Answer(EXECUTED)  # to its whole list
    held_change: int = 0  # of the account of its first posting
    original: "Entry | None" = None  # of a refund
    refunds: Counter[str] = field(default_factory=Counter)  # the amount refunded so far, by account
    # The remaining fields are filled in by Trial.
    state: str = ""  # the kind of state that sent it
    step: int = 0  # the number of operations that came before it
    groups: dict[str, int] = field(default_factory=dict)  # where its accounts were
    position: int | None = None
    time_ms: int | None = None
    lookup: Lookup | None = None
    has_moved: bool = False  # its id is now in another group, at another position
    was_sharded: bool = False
    is_resent_if_lost: bool = True

    @property
    def member(self) -> int:
        return self.index - self.commit

    @property
    def accounts(self) -> list[str]:
        """Returns the accounts in the book's order. A refund without postings has the order of its original."""
        own = dict(self.postings)
        order = self.original.accounts if self.original and not self.request.postings else own
        return [account for account in order if account in own]

    @property
    def refunded(self) -> int:
        return sum(self.refunds.values()) // 2

    def change_of(self, account: str) -> Funds:
        held = self.held_change if account == self.postings[0].account else 0
        return Funds(dict(self.postings)[account] - (held if self.request.kind == "capture" else 0), held)

    @property
    def moved(self) -> int | None:
        is_balanced = self.outcome == EXECUTED and "balancing" in self.request.options
        return self.postings[1].amount if is_balanced else None


@dataclass
class Hold:
    account: str
    amount: int
    state: str = "open"
    captured: int = 0

    @property
    def held(self) -> int:
        return self.amount - self.captured if self.state == "open" else 0


class Model:
    """The state of one book, or of all groups together. A backup is a deep copy."""

    def __init__(self) -> None:
        self.funds: dict[str, Funds] = {}
        self.ledger_of: dict[str, str] = {}
        self.min_available: dict[str, int] = {}
        self.log: list[Entry] = []
        self.ids: dict[str, Entry] = {}
        self.holds: dict[str, Hold] = {}
        self.closed: set[str] = set()
        self.leases: dict[str, Token] = {}
        self.long_key_count: str | None = None
        self.settings: dict[str, str] = {}
        self.marks: dict[int, int] = {}  # the length of the log at each mark()
        self.gap_end = 0  # the book has certainly lost the records before this index

    def open_account(self, account: str, ledger: str = "EUR", min_available: int | None = None) -> None:
        self.funds[account] = Funds()
        self.ledger_of[account] = ledger
        if min_available is not None:
            self.min_available[account] = min_available

    def find(self, id: str) -> Entry | None:
        return self.ids.get(canonical(id))

    def mark(self) -> int:
        """Returns a name for the present moment. It is missing from `marks` once a restore has dropped it."""
        serial = next(_serials)
        self.marks[serial] = len(self.log)
        return serial

    def has_entry(self, serial: int) -> bool:
        return any(entry.serial == serial for entry in self.log)

    def search(self, id: str, position: int = 0) -> Entry | str:
        """Returns the entry of an ID, if it is at the position or none is given, or else the error."""
        entry = self.find(id)
        if position:
            if self.gap_end and position <= self.log[self.gap_end - 1].position:
                return "past_missing"
            return entry if entry and entry.position == position else "payment_missing"
        return entry or ("past_missing" if self.gap_end else "payment_missing")

    def execute(self, request: Request) -> tuple[Answer, Entry | None]:
        """Returns the right answer, and the entry that it comes from if it is a recorded one."""
        answer, entries = self.execute_linked([request])
        return (answer._replace(moved=entries[0].moved), entries[0]) if entries else (answer, None)

    def execute_linked(self, requests: list[Request]) -> tuple[Answer, list[Entry]]:
        """Returns the answer to the whole list, and the entries of its members if it is a recorded one."""
        if not requests[0].has_own_id:
            return self._void(*requests)
        if is_malformed(requests):
            return Answer("bad_argument"), []
        firsts = [self.find(request.id) for request in requests]
        try:
            entries = self._replay(requests, firsts) if any(firsts) else self._commit(requests)
        except Refused as refusal:
            return refusal.answer, []
        return entries[0].answer._replace(replayed=any(firsts)), entries

    def _replay(self, requests: list[Request], firsts: list[Entry | None]) -> list[Entry]:
        if len({first and first.commit for first in firsts}) > 1:
            raise Refused("payment_conflict", next(member for member, first in enumerate(firsts) if first))
        for member, (request, first) in enumerate(zip(requests, firsts)):
            if first.request != request or request.position and request.position != first.original.position:
                raise Refused("payment_conflict", member)
        return firsts

    def _commit(self, requests: list[Request]) -> list[Entry]:
        for member, request in enumerate(requests):
            if request.guard and self.leases.get(request.guard.lease) != request.guard.token:
                raise Refused("lease_superseded" if request.guard.lease in self.leases else "lease_missing", member)
        entries = [Entry(request, EXECUTED, request.postings, {}, len(self.log) + member, commit=len(self.log))
                   for member, request in enumerate(requests)]
        funds, holds, closed, refunds = dict(self.funds), dict(self.holds), set(self.closed), {}
        for entry in entries:
            if entry.request.kind == "refund":
                self._plan_refund(entry, refunds)
            elif entry.request.kind != "payment":
                self._plan_hold(entry, holds)
        try:
            for entry in entries:
                self._move_money(entry, funds, closed)
        except Refused as refusal:
            if refusal.answer.outcome not in RECORDED_REFUSALS:
                raise
            for entry in entries:
                entry.outcome = refusal.answer.outcome if entry.member == refusal.answer.member else "linked_refused"
                entry.answer = refusal.answer
                entry.funds = {}
        else:
            self.funds.update(funds)
            self.holds.update(holds)
            self.closed.update(closed)
            for index, sums in refunds.items():
                self.log[index].refunds = sums
        self.log += entries
        self.ids.update((canonical(entry.request.id), entry) for entry in entries)
        return entries

    def _find_original(self, request: Request, member: int) -> Entry:
        if request.lookup and not self.has_entry(request.lookup.serial):
            raise Refused("bad_argument")  # a restore has lost the payment that was looked up
        original = self.search(request.related, request.position)
        if isinstance(original, str):
            raise Refused(original, member)
        if original.outcome == EXECUTED and original.index < self.gap_end:
            raise Refused("overrun", member)  # the book has its ID, but the history lacks its record
        if original.outcome != EXECUTED or original.request.kind not in ("payment", "capture"):
            raise Refused("bad_argument")
        return original

    def _plan_refund(self, entry: Entry, refunds: dict[int, Counter[str]]) -> None:
        request = entry.request
        original = entry.original = self._find_original(request, entry.member)
        paid = dict(original.postings)
        sums = refunds.setdefault(original.index, original.refunds.copy())
        if request.amount and len(paid) > 2:
            raise Refused("bad_argument")
        rest = [Posting(account, (request.amount or abs(amount) - sums[account]) * (-1 if amount > 0 else 1))
                for account, amount in paid.items() if amount]
        postings = request.postings or [posting for posting in rest if posting.amount]
        if not postings:
            raise Refused("refund_exceeded", entry.member)
        for account, amount in postings:
            if amount * paid.get(account, 0) >= 0:
                raise Refused("bad_argument")
            sums[account] += abs(amount)
            if sums[account] > abs(paid[account]):
                raise Refused("refund_exceeded", entry.member, account)
        entry.postings = tuple(sorted(postings, key=lambda posting: posting.amount > 0))

    @staticmethod
    def _plan_hold(entry: Entry, holds: dict[str, Hold]) -> None:
        request = entry.request
        before = holds.get(request.related)
        if request.kind == "hold":
            after = Hold(request.postings[0].account, -request.postings[0].amount)
        elif not before or before.state != "open":
            raise Refused("hold_ended" if before else "hold_missing", entry.member)
        elif request.kind == "hold_void":
            after = replace(before, state="voided")
        elif request.kind == "hold_change":
            after = replace(before, amount=request.amount)
        elif request.postings[0].account != before.account:
            raise Refused("bad_argument")
        else:
            captured = before.captured - request.postings[0].amount
            after = replace(before, captured=captured, state="open" if request.options and captured < before.amount else "captured")
        if after.captured > after.amount or after.state == "open" and not after.held:
            raise Refused("hold_exceeded", entry.member)
        holds[request.related or request.id] = after
        entry.held_change = after.held - (before.held if before else 0)
        entry.postings = request.postings or (Posting(after.account, -entry.held_change),)

    def _move_money(self, entry: Entry, funds: dict[str, Funds], closed: set[str]) -> None:
        def refuse_if(outcome: str, is_cause: Callable[[str], bool]) -> None:
            for account in filter(is_cause, entry.accounts):
                raise Refused(outcome, entry.member, account)

        options = entry.request.options
        refuse_if("account_missing", lambda account: account not in funds)
        if "balancing" in options:
            (payer, _), (payee, maximum) = entry.postings
            room = -funds[payee].available if "credit" in options else funds[payer].available
            entry.postings = transfer(payer, payee, min(max(room, 0), maximum))
        refuse_if("account_closed", lambda account: account in closed)
        for account in entry.accounts:
            entry.funds[account] = Funds(*map(operator.add, funds[account], entry.change_of(account)))
        funds.update(entry.funds)
        refuse_if("insufficient_available", lambda account: entry.change_of(account).available < 0
                  and funds[account].available < self.min_available.get(account, -math.inf))
        if "close" in options:
            balanced = entry.accounts["credit" in options]
            refuse_if("account_not_empty", lambda account: account == balanced and funds[account] != Funds())
            closed.add(balanced)

    def _void(self, request: Request) -> tuple[Answer, list[Entry]]:
        hold = self.holds.get(request.id)
        if not hold:
            return Answer("hold_missing"), []
        if hold.state == "captured":
            return Answer("hold_ended"), []
        if hold.state == "voided":
            voids = [entry for entry in self.log if (entry.request.kind, entry.outcome) == ("hold_void", EXECUTED)
                     and (entry.request.related or entry.request.id) == request.id]
            return Answer(EXECUTED, True), voids[-1:]
        code = self.find(request.id).request.code
        entry = Entry(replace(request, code=code), EXECUTED, (Posting(hold.account, hold.held),), {}, len(self.log),
                      len(self.log), held_change=-hold.held)
        self.holds[request.id] = replace(hold, state="voided")
        self._move_money(entry, self.funds, self.closed)
        self.log.append(entry)
        return Answer(EXECUTED, False), [entry]
