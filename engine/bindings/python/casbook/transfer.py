"""A client's request that has a payment ID."""
from __future__ import annotations

from decimal import Decimal
from typing import Any
from uuid import UUID

from ._arguments import Amount, Duration, Id
from ._bridge import choose_amount, to_major
from ._terms import Field, Leg, format_fields, normalize_fields, normalize_id
from .answers import Fence
from .held_lease import HeldLease
from .values import Side


class Transfer:
    """A payment, or another operation for Client.pay(). Its ID is the idempotency key.

        Transfer("order-17", "EUR").debit("alice", 2500).credit_major("shop", Decimal("25.00"))

    An amount is an int in minor units. Only the names that end in _major take major units. The class methods make the
    other kinds. The other methods change the transfer and return it. The client checks it when it is sent.

    Its fields return what was given, with major units as a Decimal. Two transfers are equal if all fields are, in the
    same units. In a sharded deployment, a transfer without a debit needs `payer`, which is the debited account.
    """

    __slots__ = ("_request",)

    kind: Field[str] = Field()  # payment, hold, capture, hold_change, hold_void or refund
    ledger: Field[str] = Field()
    related: Field[Id | None] = Field()  # the argument `of`
    postings: Field[tuple[Leg, ...]] = Field()
    guards: Field[tuple[Fence, ...]] = Field()
    ttl: Field[Duration | None] = Field()
    amount: Field[Amount | None] = Field()
    reference: Field[str] = Field()
    code: Field[int] = Field()
    user_data: Field[int | UUID] = Field()
    keeps_hold: Field[bool] = Field()
    balanced: Field[Side | None] = Field()
    closes_account: Field[bool] = Field()
    original: Field[int | None] = Field()
    payer: Field[Id | None] = Field()

    def __init__(self, id: Id, ledger: str) -> None:
        # Each further item is a term for read_term() in native/requests.cc. A tuple is safe with copy.copy().
        self._request: tuple[Any, ...] = ("Transfer", id, ledger)

    @classmethod
    def hold(cls, id: Id, ledger: str, ttl: Duration) -> Transfer:
        """Places a hold, which takes one debit. `ttl` may be math.inf."""
        return cls(id, ledger)._set(kind="hold", ttl=ttl)

    @classmethod
    def capture(cls, id: Id, ledger: str, of: Id, *, keeps_hold: bool = False, payer: Id | None = None) -> Transfer:
        """Captures the hold `of`. With only credits, it debits the hold's account by their sum.

        The rest becomes available again, unless `keeps_hold` is set.
        """
        return cls(id, ledger)._set(kind="capture", of=of, keeps_hold=keeps_hold)._set_given(payer=payer)

    @classmethod
    def change_hold(cls, id: Id, ledger: str, of: Id, *, amount: int | None = None,
                    amount_major: Decimal | int | None = None, ttl: Duration | None = None,
                    payer: Id | None = None) -> Transfer:
        """Gives the hold `of` a new total, which includes its captures, or a new TTL, which counts from now."""
        total = choose_amount(amount, amount_major, "amount")
        return cls(id, ledger)._set(kind="hold_change", of=of)._set_given(amount=total, ttl=ttl, payer=payer)

    @classmethod
    def void_hold(cls, id: Id, of: Id | None = None, *, payer: Id | None = None) -> Transfer:
        """Voids the hold `of`, or else the hold `id`.

        Without `of`, it takes no guard or description, and also succeeds if the hold was voided or has expired.
        """
        return cls(id, "")._set(kind="hold_void")._set_given(of=of, payer=payer)

    @classmethod
    def refund(cls, id: Id, ledger: str, of: Id, *, amount: int | None = None,
               amount_major: Decimal | int | None = None, original: int | None = None,
               payer: Id | None = None) -> Transfer:
        """Refunds the payment `of`. Without `amount` and postings, it refunds all that is left.

        `original` is the position of that payment, in case its ID was paid more than once.
        """
        part = choose_amount(amount, amount_major, "amount")
        return cls(id, ledger)._set(kind="refund", of=of)._set_given(amount=part, original=original, payer=payer)

    @classmethod
    def balancing(cls, id: Id, ledger: str, side: Side = "debit", *, closes_account: bool = False) -> Transfer:
        """Moves as much as it can without taking the account on `side` past zero or its limit.

        It takes one debit and one credit of the most that is to move, which may be UNLIMITED.
        """
        return cls(id, ledger)._set(side=side, closes_account=closes_account)

    @property
    def id(self) -> Id:
        """The payment ID, as it was given."""
        given: Id = self._request[1]
        return given

    def debit(self, account: Id, amount: int, ledger: str | None = None) -> Transfer:
        """Adds a posting that takes minor units from the account. Pass `ledger` if it is not the transfer's."""
        self._request += (("debit", account, amount, ledger),)
        return self

    def credit(self, account: Id, amount: int, ledger: str | None = None) -> Transfer:
        """Adds a posting that gives minor units to the account. Pass `ledger` if it is not the transfer's."""
        self._request += (("credit", account, amount, ledger),)
        return self

    def debit_major(self, account: Id, amount: Decimal | int, ledger: str | None = None) -> Transfer:
        """Is debit() in major units, so that both 25 and Decimal("25.00") are 25 euros."""
        self._request += (("debit", account, to_major(amount, "amount"), ledger),)
        return self

    def credit_major(self, account: Id, amount: Decimal | int, ledger: str | None = None) -> Transfer:
        """Is credit() in major units."""
        self._request += (("credit", account, to_major(amount, "amount"), ledger),)
        return self

    def guard(self, lease: HeldLease | Fence) -> Transfer:
        """Lets the transfer commit only while the lease has this holder's fencing token, in place of an earlier one."""
        for fence in lease.fences if isinstance(lease, HeldLease) else [lease]:
            self._set(guard=fence)
        return self

    def describe(self, reference: str | None = None, *, code: int | None = None,
                 user_data: int | UUID | None = None) -> Transfer:
        """Sets a reference of up to 140 bytes, a code of 32 bits, or 128 bits of user data."""
        return self._set_given(reference=reference, code=code, user_data=user_data)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Transfer):
            return NotImplemented
        return self is other or normalize_fields(self._request) == normalize_fields(other._request)

    def __hash__(self) -> int:
        """Uses only the ID, which no method changes. So a transfer stays in its place in a dict."""
        id = normalize_id(self._request[1])
        return hash(id) if isinstance(id, str) else 0

    def __repr__(self) -> str:
        return f"Transfer({format_fields(self._request)})"

    def _set(self, **terms: object) -> Transfer:
        self._request += tuple(terms.items())
        return self

    def _set_given(self, **terms: object) -> Transfer:
        return self._set(**{name: value for name, value in terms.items() if value is not None})
