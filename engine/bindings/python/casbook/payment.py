"""A payment before it is sent."""
from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, field

from .lease import Lease
from .values import Posting


@dataclass(slots=True)
class Payment:
    """2 to 8 postings that balance in each ledger. The id is the idempotency key: sent again with
    the same content, it gets its first answer.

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
        """Takes so many minor units from the account."""
        self.postings.append(Posting(account, "debit", amount))
        return self

    def credit(self, account: str, amount: int) -> Payment:
        """Gives so many minor units to the account."""
        self.postings.append(Posting(account, "credit", amount))
        return self

    def guard(self, lease: Lease) -> Payment:
        """Has it commit only if the lease still has this holder's token at that instant."""
        self.guards.append(lease)
        return self
