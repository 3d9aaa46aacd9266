"""Reads and compares the terms of a Transfer, which it keeps as the tuple that it sends."""
from __future__ import annotations

from decimal import Decimal
from typing import Any, Generic, NamedTuple, Sequence, TypeVar, overload
from uuid import UUID

from ._arguments import Amount, Id, count_milliseconds, format_id
from ._bridge import Major
from .answers import Fence
from .values import Side

T = TypeVar("T")


class Leg(NamedTuple):
    """A posting of a Transfer, as it was given."""

    side: Side
    account: Id
    amount: Amount
    ledger: str | None  # None for the transfer's ledger


_DEFAULTS: dict[str, Any] = {
    "kind": "payment", "id": None, "ledger": None, "related": None, "postings": (), "guards": (), "ttl": None,
    "amount": None, "reference": "", "code": 0, "user_data": 0, "keeps_hold": False, "balanced": None,
    "closes_account": False, "original": None, "payer": None,
}
_FIELD_OF_TERM = {"of": "related", "side": "balanced"}


def read_fields(request: Sequence[Any]) -> dict[str, Any]:
    """Applies the terms in their order, as read_term() in native/requests.cc does."""
    fields = {**_DEFAULTS, "id": request[1], "ledger": request[2]}
    for name, *values in request[3:]:
        if name in ("debit", "credit"):
            fields["postings"] += (Leg(name, *values),)
        elif name == "guard":
            kept = [earlier for earlier in fields["guards"] if not _is_same_lease(earlier, values[0])]
            fields["guards"] = (*kept, values[0])
        else:
            fields[_FIELD_OF_TERM.get(name, name)] = values[0]
    return fields


def format_fields(request: Sequence[Any]) -> str:
    return ", ".join(f"{name}={value!r}" for name, value in read_fields(request).items()
                     if name == "kind" or value != _DEFAULTS[name])


def normalize_fields(request: Sequence[Any]) -> dict[str, Any]:
    """Gives one form to the spellings that mean the same, and keeps minor and major units apart."""
    fields = read_fields(request)
    for name in "id", "related", "payer":
        fields[name] = normalize_id(fields[name])
    fields["postings"] = [(leg.side, normalize_id(leg.account), _tag_unit(leg.amount), leg.ledger or fields["ledger"])
                          for leg in fields["postings"]]
    fields["amount"] = _tag_unit(fields["amount"])
    if isinstance(fields["user_data"], UUID):
        fields["user_data"] = fields["user_data"].int
    if (ttl_ms := count_milliseconds(fields["ttl"])) is not None:
        fields["ttl"] = ttl_ms
    return fields


def normalize_id(value: object) -> object:
    """Leaves a value that is no ID as it is. The client will refuse it."""
    return value if (text := format_id(value)) is None else text


def _tag_unit(amount: object) -> object:
    """Leaves other objects alone, so that mock.ANY matches."""
    if isinstance(amount, Major):
        return "major units", amount
    return ("refused", amount) if isinstance(amount, (Decimal, float, bool)) else amount


def _is_same_lease(one: object, other: object) -> bool:
    return isinstance(one, Fence) and isinstance(other, Fence) and one.lease == other.lease


class Field(Generic[T]):
    """A field that can only be read. Unlike a property, it lets a subclass have an attribute of the same name."""

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    @overload
    def __get__(self, transfer: None, owner: object) -> Field[T]: ...

    @overload
    def __get__(self, transfer: object, owner: object) -> T: ...

    def __get__(self, transfer: Any, owner: object) -> Any:
        return self if transfer is None else read_fields(transfer._request)[self._name]
