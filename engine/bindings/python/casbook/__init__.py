"""Idempotent payments and fenced leases in a casbook ledger.

    with casbook.Client("shop") as shop:
        shop.pay(casbook.Transfer("order-17", "EUR").debit("alice", 2500).credit("shop", 2500))

An amount is an int in minor units, unless its name ends in _major. A duration is a timedelta or seconds.
Client and AsyncClient retry by themselves, and raise Declined or Unresolved.
"""
from typing import TYPE_CHECKING

from ._terms import Leg
from .answers import AccountView, Effect, Fence, HoldView, Page, Paid, PaymentView, PostingView
from .client import AsyncClient, Client
from .errors import (BadArgument, Declined, Error, Failure, LeaseLost, Retry, Transient, Unavailable, Unreachable,
                     Unresolved)
from .held_lease import HeldLease
from .lease_lock import AsyncLeaseLock, LeaseLock
from .transfer import Transfer
from .values import UNLIMITED, LeaseState, Level

__version__ = "0.6.0"

__all__ = [
    "AccountView", "AsyncClient", "AsyncLeaseLock", "BadArgument", "Client", "Declined", "Effect", "Error", "Failure",
    "Fence", "HeldLease", "HoldView", "LeaseLock", "LeaseLost", "LeaseState", "Leg", "Level", "Page", "Paid",
    "PaymentView", "PostingView", "Retry", "Transfer", "Transient", "UNLIMITED", "Unavailable", "Unreachable",
    "Unresolved",
]

if not TYPE_CHECKING:  # A type checker would accept every name.
    def __getattr__(name: str) -> object:
        # `from casbook import Book` would replace the message of an AttributeError.
        if name in ("Book", "Payment", "Request", "Refused", "OutcomeUnknown", "retrying", "retrying_async"):
            raise ImportError(f"casbook.{name} was removed with the interface Book: use casbook.Client, which pays "
                              "a Transfer, retries by itself, and raises Declined or Unresolved")
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
