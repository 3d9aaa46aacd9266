"""The values that a book returns. Amounts are in minor units, and `time_ms` is Unix time in milliseconds."""
import ctypes
import enum
from decimal import Decimal
from typing import Literal, NamedTuple

from . import _c


class Level(enum.IntEnum):
    """The level that a result must reach before the call returns.

    BEST: DURABLE if the book has a journal, otherwise MEMORY.
    MEMORY: committed in shared memory. It is lost if the host fails, and in a cluster it can be
        lost if the leader's daemon ends.
    QUORUM: in the memory of a majority of a cluster.
    DURABLE: synced to disk. In a cluster, synced on a majority.
    """

    BEST = 0
    MEMORY = 1
    QUORUM = 2
    DURABLE = 3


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
        """Returns 1230 for "12.30" at scale 2. Raises BadArgument rather than rounding."""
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
    group: int  # 0: the book is not part of a sharded deployment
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
    """The result of a payment ID, as a named tuple with the further attributes `incarnation` and `user`.

    `refusal` is the error code, or None if the payment was executed. The postings and the fields
    after them are empty once the payment's record has left the record ring.

    `incarnation` is the line of history that made the payment, or 0 if it was not durable yet.
    pickle keeps it. If you store the fields yourself, store it too, and assign it afterwards.

    `user` is the gateway's user who made the payment, or an empty string.
    """

    incarnation: int = 0
    user: str = ""


class StatementPage(NamedTuple):
    payments: list[PaymentInfo]
    next: int | None  # the cursor of the next page, or None after the last page


class Hold(NamedTuple):
    account: str
    state: str  # open, captured, voided, expired
    amount: int
    captured: int
    placed: int  # positions
    ended: int | None
