"""A payment before it is sent."""
from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, field

from .lease import Lease
from .values import Posting


@dataclass(slots=True)
class Payment:
    """A payment of 2 to 8 postings, whose debits equal its credits in each ledger.

    The ID is the idempotency key: a retry with the same content returns the first result.

        Payment("order-17").debit("alice", 2500).credit("shop", 2450).credit("fees", 50)
    """

    id: str
    _: KW_ONLY
    reference: str = ""  # up to 140 bytes
    code: int = 0  # 32 bits
    user_data: int = 0  # 128 bits
    postings: list[Posting] = field(default_factory=list)
    guards: list[Lease] = field(default_factory=list)

    def debit(self, account: str, amount: int) -> Payment:
        """Adds a posting that takes `amount` minor units from the account."""
        self.postings.append(Posting(account, "debit", amount))
        return self

    def credit(self, account: str, amount: int) -> Payment:
        """Adds a posting that gives `amount` minor units to the account."""
        self.postings.append(Posting(account, "credit", amount))
        return self

    def guard(self, lease: Lease) -> Payment:
        """Makes the payment commit only if the lease still has this holder's fencing token."""
        self.guards.append(lease)
        return self
