"""The values that a book returns. Amounts are in minor units, and `time_ms` is Unix time in milliseconds."""
import ctypes
import enum
from decimal import Decimal
from typing import Literal, NamedTuple

from . import _c
from ._arguments import INT64, Id, decimal_amount, text

Side = Literal["debit", "credit"]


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
        if isinstance(amount, Decimal):
            return decimal_amount(amount, self.scale, "amount", INT64)
        _c.parse_amount(text(amount, "amount"), self.scale, units := ctypes.c_int64())
        return units.value

    def decimal(self, minor_units: int) -> Decimal:
        """Returns Decimal("12.30") for 1230 at scale 2."""
        return Decimal(f"{minor_units}e-{self.scale}")


AccountId = Id | Account


class _ShowsAttributes:
    """Adds the further attributes to the repr of a named tuple.

    They are not fields, because programs unpack and compare these tuples.
    """

    def __repr__(self) -> str:
        return super().__repr__()[:-1] + "".join(f", {name}={value!r}" for name, value in vars(self).items()) + ")"


class Balance(NamedTuple):
    available: int
    held: int
    position: int


class Route(NamedTuple):
    slot: int
    group: int  # 0 if the book is not part of a sharded deployment
    is_here: bool


class Posting(NamedTuple):
    account: str
    side: Side
    amount: int


class _ReceiptFields(NamedTuple):
    position: int
    time_ms: int
    replayed: bool  # the payment was executed earlier, and this repeats its result
    available: tuple[int, ...]  # the new balance for each posting; empty once the record has left the ring


class Receipt(_ShowsAttributes, _ReceiptFields):
    """The result of an executed payment, as a named tuple with the further attribute `moved`.

    `moved` is what a balancing payment has moved, which may be 0. It is None for all other payments, and in a
    replay whose record could not be found.
    """

    moved: int | None = None


class _PaymentFields(NamedTuple):
    id: str
    refusal: str | None
    position: int
    time_ms: int
    postings: tuple[Posting, ...]
    kind: str | None  # payment, capture, refund, hold, hold_change, hold_void, hold_expiry, hold_move
    related: str  # the hold of a capture, change or void; the payment of a refund
    reference: str
    code: int
    user_data: int


class PaymentInfo(_PaymentFields):
    """The result of a payment ID, as a named tuple with further attributes.

    `refusal` is the error code, or None if the payment was executed. The postings and the fields
    after them are empty once the payment's record has left the record ring.

    `incarnation` is the line of history that made the payment, or 0 if it was not durable yet.
    `user` is the gateway's user who made the payment, or an empty string.
    `keeps_hold`, `balanced`, `closes_account` and `ttl` (in seconds) are as in Request.
    `asked` is the maximum of a balancing payment, or the new amount of a changed hold.
    `counterparty` is the account in another group of a sharded deployment.

    In a history or a statement, `amount` is what the account has gained. It is the sum of `change`, which is that
    of its available money, and `held_change`.
    `available` and `held` are its balances afterwards. `held` is None if this host cannot tell it.

    A refund needs these attributes, and pickle keeps them. If you store the fields yourself, store
    vars(info) too, and assign the attributes afterwards.
    """

    incarnation: int = 0
    user: str = ""
    keeps_hold: bool = False
    balanced: Side | None = None
    closes_account: bool = False
    asked: int | None = None
    ttl: float | None = None
    counterparty: str | None = None
    amount: int | None = None
    change: int | None = None
    held_change: int | None = None
    available: int | None = None
    held: int | None = None


class StatementPage(NamedTuple):
    payments: list[PaymentInfo]
    next: int | None  # the cursor of the next page, or None after the last page


class _HoldFields(NamedTuple):
    account: str
    state: str  # open, captured, voided, expired
    amount: int
    captured: int
    placed: int  # this and `ended` are positions
    ended: int | None


class Hold(_ShowsAttributes, _HoldFields):
    """A hold, as a named tuple with the further attributes `id`, `held` and `remaining`.

    `amount` is the most that can be captured in all, and `held` is what the hold still keeps back.
    `remaining` is the seconds until it expires, which may be math.inf. It is 0 if the hold is due or has ended.
    """

    id: str = ""
    held: int = 0
    remaining: float = 0
