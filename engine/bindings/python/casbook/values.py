"""What a book answers. Amounts are minor units, `time_ms` is milliseconds since 1970."""
import ctypes
import enum
from decimal import Decimal
from typing import Literal, NamedTuple

from . import _c


class Level(enum.IntEnum):
    """How safe an answer is before it is given."""

    BEST = 0  # DURABLE where a journal keeps the book, else MEMORY
    MEMORY = 1  # outlives each process, and dies with the host
    QUORUM = 2  # in the memory of a majority of hosts
    DURABLE = 3  # on disk; in a group on those of a majority


class Account(NamedTuple):
    id: str
    ledger: str
    scale: int
    min_available: int | None
    max_available: int | None
    code: int
    debits_frozen: bool
    credits_frozen: bool
    closed: bool

    def minor_units(self, amount: Decimal | str) -> int:
        """Returns 1230 for "12.30" at scale 2. Never rounds: more decimals are a BadArgument."""
        digits = format(amount, "f") if isinstance(amount, Decimal) else amount
        _c.parse_amount(_c.text(digits, "amount"), self.scale, units := ctypes.c_int64())
        return units.value

    def decimal(self, minor_units: int) -> Decimal:
        """Returns Decimal("12.30") for 1230 at scale 2."""
        return Decimal(f"{minor_units}e-{self.scale}")


class Balance(NamedTuple):
    available: int
    held: int
    position: int


class Route(NamedTuple):
    slot: int
    group: int  # 0: the book belongs to no cluster
    is_here: bool


class Posting(NamedTuple):
    account: str
    side: Literal["debit", "credit"]
    amount: int


class Receipt(NamedTuple):
    position: int
    time_ms: int
    replayed: bool  # the id was executed before: this is its first answer again
    available: tuple[int, ...]  # after it, per posting; empty once its record has left the ring


class _PaymentFields(NamedTuple):
    id: str
    refusal: str | None  # its code; None: it was executed
    position: int
    time_ms: int
    postings: tuple[Posting, ...]  # empty once its record has left the ring, as all below
    kind: str | None  # payment, capture, refund, hold, hold_void, hold_expiry
    related: str  # the hold of a capture; the payment of a refund
    reference: str
    code: int
    user_data: int


class PaymentInfo(_PaymentFields):
    """A tuple of the fields above, with one more attribute that is not part of the tuple.

    `incarnation` is the line of history that made the payment, or 0 if it was not durable yet.
    pickle keeps it. If you store the fields yourself, store it too, and assign it afterwards.
    """

    incarnation: int = 0


class Hold(NamedTuple):
    account: str
    state: str  # open, captured, voided, expired
    amount: int
    captured: int
    placed: int  # positions
    ended: int | None
