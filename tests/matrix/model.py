"""The model: the answers and balances that a book must have, computed without any of casbook's code.

Amounts are in minor units. The model cannot predict positions and dates, so it takes them from
the first answer and requires every later answer to repeat them.
"""
import itertools
import re
from dataclasses import dataclass, field, replace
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
    moved: int | None = None  # by a balancing payment


@dataclass(frozen=True)
class Request:
    """Two requests are equal if they have the same content, whatever their ids and guards."""

    kind: str  # payment, hold, capture, hold_change, hold_void or refund
    id: str = field(compare=False)  # a hold_void without `related` has the id of its hold
    postings: tuple[Posting, ...] = ()  # debits first
    related: str = ""  # the hold of a capture, change or void, or the payment of a refund
    amount: int = 0  # of a refund without postings, or the new amount of a hold
    options: str = ""  # "partial", "balancing" or "balancing close"
    reference: str = ""
    ledger: str = "EUR"
    guard: Guard | None = field(default=None, compare=False)
    lookup: Lookup | None = field(default=None, compare=False)

    @property
    def has_own_id(self) -> bool:
        return self.kind != "hold_void" or bool(self.related)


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
        if not request.has_own_id:
            return self._void(request)
        if first := self.find(request.id):
            if first.request != request:
                return Answer("payment_conflict"), None
            return Answer(first.outcome, True), first
        if refusal := self._unrecorded_refusal(request):
            return Answer(refusal), None
        entry = self._move_money(request)
        self.ids[canonical(request.id)] = entry
        return Answer(entry.outcome, False, moved=entry.moved), entry

    def _unrecorded_refusal(self, request: Request) -> str | None:
        if request.guard and request.guard.lease not in self.leases:
            return "lease_missing"
        if request.guard and self.leases[request.guard.lease] != request.guard.token:
            return "lease_superseded"
        is_step_of_hold = request.kind in ("capture", "hold_change", "hold_void")
        if is_step_of_hold and request.related not in self.holds:
            return "hold_missing"
        if is_step_of_hold and self.holds[request.related].state != "open":
            return "hold_ended"
        if request.kind == "capture" and -request.postings[0].amount > self.holds[request.related].held:
            return "hold_exceeded"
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
        if "balancing" in request.options:
            (payer, _), (payee, maximum) = request.postings
            return transfer(payer, payee, min(max(self.funds[payer].available, 0), maximum))
        if request.postings:
            return request.postings
        if hold := self.holds.get(request.related):
            return (Posting(hold.account, hold.held if request.kind == "hold_void" else hold.amount - request.amount),)
        payer, payee = self.ids[canonical(request.related)].postings
        return transfer(payee.account, payer.account, request.amount)

    def _hold_after(self, request: Request) -> Hold | None:
        if request.kind == "hold":
            return Hold(request.postings[0].account, -request.postings[0].amount)
        hold = self.holds.get(request.related)
        if request.kind == "hold_change":
            return replace(hold, amount=request.amount)
        if request.kind == "hold_void":
            return replace(hold, state="voided")
        if request.kind != "capture":
            return None
        captured = hold.captured - request.postings[0].amount
        return replace(hold, captured=captured, state="open" if request.options and captured < hold.amount else "captured")

    def _move_money(self, request: Request) -> Entry:
        postings = self._postings_of(request)
        funds = {account: Funds(self.funds[account].available + amount, self.funds[account].held)
                 for account, amount in postings}
        payer, debit = postings[0]
        hold = self._hold_after(request)
        if hold:
            more_held = hold.held - (self.holds[request.related].held if request.related else 0)
            released = -more_held if request.kind == "capture" else 0
            funds[payer] = Funds(funds[payer].available + released, funds[payer].held + more_held)
        if self.closed & funds.keys():
            return self._record(request, "account_closed", postings, {})
        if payer in self.min_available and funds[payer].available < self.min_available[payer]:
            return self._record(request, "insufficient_available", postings, {})
        if hold:
            self.holds[request.related or request.id] = hold
        if request.kind == "refund":
            self.ids[canonical(request.related)].refunded -= debit
        if "close" in request.options:
            self.closed.add(payer)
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
        rest = hold.held
        hold.state = "voided"
        available, held = self.funds[hold.account]
        funds = {hold.account: Funds(available + rest, held - rest)}
        return Answer(EXECUTED, False), self._record(request, EXECUTED, (Posting(hold.account, rest),), funds)

    def _record(self, request: Request, outcome: str, postings: tuple[Posting, ...], funds: dict[str, Funds]) -> Entry:
        self.funds.update(funds)
        self.log.append(Entry(request, outcome, postings, funds, len(self.log)))
        return self.log[-1]
