"""Idempotent payments and fenced leases in a casbook ledger.

    with casbook.Client("shop") as shop:
        shop.pay(casbook.Transfer("order-17", "EUR").debit("alice", 2500).credit("shop", 2500))

An amount is an int in minor units, unless its name ends in _major. A duration is a timedelta or seconds.
Client and AsyncClient retry by themselves, and raise Declined or Unresolved. Book is the low-level interface.
"""
from . import errors
from ._terms import Leg
from .answers import AccountView, Effect, Fence, HoldView, Page, Paid, PaymentView, PostingView
from .book import Book
from .client import AsyncClient, Client
from .errors import (BadArgument, Declined, Error, Failure, LeaseLost, OutcomeUnknown, Refused, Retry, Transient,
                     Unavailable, Unreachable, Unresolved)
from .held_lease import HeldLease
from .lease import Lease, LeaseState
from .lease_lock import AsyncLeaseLock, LeaseLock
from .payment import Payment
from .request import UNLIMITED, Request
from .retries import retrying, retrying_async
from .transfer import Transfer
from .values import Account, Balance, Hold, Level, PaymentInfo, Posting, Receipt, Route, StatementPage

# Release 0.2 had `from casbook.errors import retrying`. That module cannot import the one that depends on it.
setattr(errors, "retrying", retrying)

__version__ = "0.6.0"

__all__ = [
    "Account", "AccountView", "AsyncClient", "AsyncLeaseLock", "BadArgument", "Balance", "Book", "Client", "Declined",
    "Effect", "Error", "Failure", "Fence", "HeldLease", "Hold", "HoldView", "Lease", "LeaseLock", "LeaseLost",
    "LeaseState", "Leg", "Level", "OutcomeUnknown", "Page", "Paid", "Payment", "PaymentInfo", "PaymentView", "Posting",
    "PostingView", "Receipt", "Refused", "Request", "Retry", "Route", "StatementPage", "Transfer", "Transient",
    "UNLIMITED", "Unavailable", "Unreachable", "Unresolved", "retrying", "retrying_async",
]
