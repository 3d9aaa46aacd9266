"""Anything that is done under a payment ID."""
from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from typing import Final

from ._arguments import Amount, Duration, Id
from .errors import BadArgument
from .payment import Payment
from .values import PaymentInfo, Side

UNLIMITED: Final = 2**63 - 1  # the maximum of a balancing payment that is to move everything


@dataclass(frozen=True, slots=True)
class Request:
    """A payment with its terms, for Book.pay() and Book.pay_linked(). Make one with a class method.

    The ID of `payment` is the idempotency key of the request.

        book.pay(Request.change_hold("stay-7", Payment("stay-7-minibar"), amount=12000))
    """

    payment: Payment
    kind: str = "payment"  # as in PaymentInfo
    _: KW_ONLY
    related: Id | PaymentInfo | None = None
    ttl: Duration | None = None
    amount: Amount | None = None
    keeps_hold: bool = False
    balanced: Side | None = None
    closes_account: bool = False

    @classmethod
    def hold(cls, payment: Payment, ttl: Duration) -> Request:
        """Places a hold, as Book.hold() does."""
        return cls(payment, "hold", ttl=ttl)

    @classmethod
    def capture(cls, hold: Id, payment: Payment) -> Request:
        """Captures a hold and makes its rest available again, as Book.capture() does."""
        return cls(payment, "capture", related=hold)

    @classmethod
    def capture_part(cls, hold: Id, payment: Payment) -> Request:
        """Captures a part of a hold. The rest stays held, and the hold ends only if no rest is left."""
        return cls(payment, "capture", related=hold, keeps_hold=True)

    @classmethod
    def change_hold(cls, hold: Id, payment: Payment, *, amount: Amount | None = None,
                    ttl: Duration | None = None) -> Request:
        """Raises, lowers or extends an open hold. `payment` has the ID of the change, and no postings.

        `amount` is the new total, which includes what was captured already. `ttl` counts from the change.
        None keeps the present value.
        """
        return cls(payment, "hold_change", related=hold, amount=amount, ttl=ttl)

    @classmethod
    def void(cls, hold: Id, payment: Payment) -> Request:
        """Voids an open hold. `payment` has the ID of the void, and no postings.

        Unlike Book.void(), it fails with `hold_ended` if the hold was voided under another ID or has expired.
        """
        return cls(payment, "hold_void", related=hold)

    @classmethod
    def refund(cls, of: Id | PaymentInfo, payment: Payment, amount: Amount | None = None) -> Request:
        """Refunds a payment, as Book.refund() does."""
        return cls(payment, "refund", related=of, amount=amount)

    @classmethod
    def balancing(cls, payment: Payment, side: Side = "debit") -> Request:
        """Moves as much as it can without taking the account on `side` past zero or its limit.

        `payment` has one debit and one credit of the most that is to move, which may be UNLIMITED.
        Receipt.moved is the amount that has moved, which may be 0.
        """
        return cls(payment, balanced=_checked(side))

    @classmethod
    def sweep_and_close(cls, payment: Payment, side: Side = "debit") -> Request:
        """Makes a balancing payment, and closes the account on `side` in the same commit.

        It fails with `account_not_empty` if any money would be left in that account, available or held.
        """
        return cls(payment, balanced=_checked(side), closes_account=True)


def _checked(side: Side) -> Side:
    """With None as its side, a balancing payment would move its whole maximum."""
    if side not in ("debit", "credit"):
        raise BadArgument(f'side: expected "debit" or "credit", not {side!r:.80}')
    return side
