"""A payment before it is sent."""
from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, field
from typing import cast
from uuid import UUID

from ._arguments import Amount, Id
from .lease import Lease
from .values import AccountId, Posting, Side


@dataclass(slots=True)
class Payment:
    """A payment of 2 to 8 postings, whose debits equal its credits in each ledger.

    The ID is the idempotency key: a retry with the same content returns the first result.
    An int amount is in minor units, and a Decimal is in major units.

        Payment("order-17").debit("alice", 2500).credit("shop", 2450).credit("fees", 50)
    """

    id: Id
    _: KW_ONLY
    reference: str = ""  # up to 140 bytes
    code: int = 0  # 32 bits
    user_data: int | UUID = 0  # 128 bits
    postings: list[Posting] = field(default_factory=list)
    guards: list[Lease] = field(default_factory=list)

    def debit(self, account: AccountId, amount: Amount) -> Payment:
        """Adds a posting that takes `amount` from the account."""
        return self._post(account, "debit", amount)

    def credit(self, account: AccountId, amount: Amount) -> Payment:
        """Adds a posting that gives `amount` to the account."""
        return self._post(account, "credit", amount)

    def guard(self, lease: Lease) -> Payment:
        """Makes the payment commit only if the lease still has this holder's fencing token."""
        self.guards.append(lease)
        return self

    def _post(self, account: AccountId, side: Side, amount: Amount) -> Payment:
        # Both stay as they were given until the payment is sent, because only the book knows the scale.
        self.postings.append(Posting(cast(str, account), side, cast(int, amount)))
        return self
