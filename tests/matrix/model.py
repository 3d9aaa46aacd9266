"""The model: the answers and balances that a book must have, computed without any of casbook's code.

Amounts are in minor units. The model cannot predict positions and dates, so it takes them from
the first answer and requires every later answer to repeat them.
"""
import itertools
import re
from dataclasses import dataclass, field
from typing import Any, NamedTuple

SCALES = {"EUR": 2, "JPY": 0}
EXECUTED = "executed"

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
    """The result of Book.lookup(), saved for a later refund."""

    serial: int  # of the entry that it describes
    info: Any


class Answer(NamedTuple):
    """A field is None if the interface does not report it, or if the model cannot know it."""

    outcome: str
    replayed: bool | None = None
    position: int | None = None
    time_ms: int | None = None


@dataclass(frozen=True)
class Request:
    """Two requests are equal if they have the same content, whatever their ids and guards."""

    kind: str  # payment, hold, capture, hold_void or refund
    id: str = field(compare=False)  # a hold_void has the id of its hold
    postings: tuple[Posting, ...] = ()  # debits first
    related: str = ""  # the hold of a capture, or the payment of a refund
    amount: int = 0  # of a refund without postings
    reference: str = ""
    ledger: str = "EUR"
    guard: Guard | None = field(default=None, compare=False)
    lookup: Lookup | None = field(default=None, compare=False)


def transfer(payer: str, payee: str, amount: int) -> tuple[Posting, ...]:
    return Posting(payer, -amount), Posting(payee, amount)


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
    serial: int = field(default_factory=lambda: next(_serials))
    refunded: int = 0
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


@dataclass
class Hold:
    account: str
    amount: int
    state: str = "open"
    captured: int = 0


class Model:
    """The state of one book, or of all groups together. A backup is a deep copy."""

    def __init__(self) -> None:
        self.funds: dict[str, Funds] = {}
        self.ledger_of: dict[str, str] = {}
        self.min_available: dict[str, int] = {}
        self.log: list[Entry] = []
        self.ids: dict[str, Entry] = {}
        self.holds: dict[str, Hold] = {}
        self.leases: dict[str, Token] = {}
        self.long_key_count: str | None = None
        self.settings: dict[str, str] = {}
        self.marks: dict[int, int] = {}  # the length of the log at each mark()
        self.history_start = 0  # the book must still have the records of the log from this index on
        self.last_checkpoint = 0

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

    def has_record(self, entry: Entry) -> bool:
        return entry.index >= self.history_start

    def note_checkpoint(self) -> None:
        """A journal without an archive reaches back to the older of its two checkpoints."""
        self.history_start = max(self.history_start, self.last_checkpoint)
        self.last_checkpoint = len(self.log)

    def forget_history(self) -> None:
        self.history_start = self.last_checkpoint = len(self.log)

    def execute(self, request: Request) -> tuple[Answer, Entry | None]:
        """Returns the right answer, and the entry that it comes from if it is a recorded one."""
        if request.kind == "hold_void":
            return self._void(request)
        if first := self.find(request.id):
            if first.request != request:
                return Answer("payment_conflict"), None
            return Answer(first.outcome, True), first
        if refusal := self._unrecorded_refusal(request):
            return Answer(refusal), None
        entry = self._move_money(request)
        self.ids[canonical(request.id)] = entry
        return Answer(entry.outcome, False), entry

    def _unrecorded_refusal(self, request: Request) -> str | None:
        if request.guard and request.guard.lease not in self.leases:
            return "lease_missing"
        if request.guard and self.leases[request.guard.lease] != request.guard.token:
            return "lease_superseded"
        if request.kind == "capture" and request.related not in self.holds:
            return "hold_missing"
        if request.kind == "capture" and self.holds[request.related].state != "open":
            return "hold_ended"
        if request.kind != "refund":
            return None
        if request.lookup and not self.has_entry(request.lookup.serial):
            return "bad_argument"  # a restore has lost the payment that was looked up
        original = self.find(request.related)
        if not original:
            return "payment_missing"
        if original.refunded + self._postings_of(request)[-1].amount > -original.postings[0].amount:
            return "refund_exceeded"
        return None

    def _postings_of(self, request: Request) -> tuple[Posting, ...]:
        if request.postings:
            return request.postings
        payer, payee = self.ids[canonical(request.related)].postings
        return transfer(payee.account, payer.account, request.amount)

    def _move_money(self, request: Request) -> Entry:
        postings = self._postings_of(request)
        funds = {account: Funds(self.funds[account].available + amount, self.funds[account].held)
                 for account, amount in postings}
        payer, debit = postings[0]
        held = 0
        if request.kind == "hold":
            held = -debit
            funds[payer] = Funds(funds[payer].available, funds[payer].held + held)
        if request.kind == "capture":
            held = self.holds[request.related].amount
            funds[payer] = Funds(funds[payer].available + held, funds[payer].held - held)
        if payer in self.min_available and funds[payer].available < self.min_available[payer]:
            return self._record(request, "insufficient_available", postings, {})
        if request.kind == "hold":
            self.holds[request.id] = Hold(payer, held)
        if request.kind == "capture":
            self.holds[request.related] = Hold(payer, held, "captured", -debit)
        if request.kind == "refund":
            self.ids[canonical(request.related)].refunded -= debit
        return self._record(request, EXECUTED, postings, funds)

    def _void(self, request: Request) -> tuple[Answer, Entry | None]:
        hold = self.holds.get(request.id)
        if not hold:
            return Answer("hold_missing"), None
        if hold.state == "captured":
            return Answer("hold_ended"), None
        if hold.state == "voided":
            first = next(entry for entry in self.log if (entry.request.kind, entry.request.id) == ("hold_void", request.id))
            return Answer(EXECUTED, True), first
        hold.state = "voided"
        available, held = self.funds[hold.account]
        funds = {hold.account: Funds(available + hold.amount, held - hold.amount)}
        return Answer(EXECUTED, False), self._record(request, EXECUTED, (Posting(hold.account, hold.amount),), funds)

    def _record(self, request: Request, outcome: str, postings: tuple[Posting, ...], funds: dict[str, Funds]) -> Entry:
        self.funds.update(funds)
        self.log.append(Entry(request, outcome, postings, funds, len(self.log)))
        return self.log[-1]
