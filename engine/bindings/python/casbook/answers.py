"""The answers of a client. Amounts are in minor units, of a ledger with `scale` decimals.

Dates are milliseconds since 1970. Later releases may add fields.
"""
from dataclasses import dataclass
from typing import Generic, Literal, TypeVar

from .values import Side

T = TypeVar("T")
Frozen = Literal["no", "debits", "credits", "both"]


@dataclass(slots=True)
class Paid:
    """The receipt of a transfer."""

    position: int
    time_ms: int
    replayed: bool  # An earlier attempt has paid, which may be one of the same call.
    moved: int | None  # by a balancing payment; a replay lacks it if the record is gone for good
    scale: int  # of `moved`


@dataclass(slots=True)
class AccountView:
    id: str
    ledger: str
    scale: int
    available: int
    held: int
    min_available: int | None
    max_available: int | None
    code: int
    frozen: Frozen
    closed: bool
    opened_ms: int


@dataclass(slots=True)
class HoldView:
    id: str
    account: str
    ledger: str
    scale: int
    state: str  # open, captured, voided, expired, moved
    amount: int  # the limit for all captures together
    captured: int
    code: int
    placed_ms: int
    ended_ms: int  # 0 while it is open
    remaining: float | None  # in seconds; None if it has ended or never expires


@dataclass(slots=True)
class PostingView:
    side: Side
    account: str
    ledger: str
    scale: int
    amount: int
    refunded: int | None  # only from find_payment(), while the book keeps that sum


@dataclass(slots=True)
class Effect:
    """What a payment has done to one account, and the account's balances afterwards."""

    account: str
    scale: int
    change: int  # of the available amount
    held_change: int
    available: int
    held: int | None  # None only if the host cannot read it


@dataclass(slots=True)
class PaymentView:
    """A payment. If the host no longer has its record, `postings` is empty and the later fields are not set."""

    id: str
    refusal: str | None  # the code of a recorded refusal, which only find_payment() returns
    position: int
    item: int  # In a subscription, the position and this number identify an event.
    time_ms: int
    postings: list[PostingView]
    kind: str  # payment, capture, refund, hold, hold_change, hold_void, hold_expiry, hold_move
    related: str
    reference: str
    code: int
    user_data: int
    user: str  # of the gateway
    counterparty: str  # in another group of a sharded deployment
    effects: list[Effect]  # on the account of a statement, or on the followed accounts


@dataclass
class Page(Generic[T]):
    """A part of a list. `next` is the cursor that continues after it, and is empty after the last page."""

    items: list[T]
    next: str


@dataclass(frozen=True)
class Fence:
    """Names one grant of a lease. It can guard the transfers of any process or client of the same book."""

    lease: str
    token: int
    epoch: int  # In a sharded deployment, tokens compare by this number first.
