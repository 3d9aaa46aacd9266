"""Idempotent payments and fenced leases in a casbook ledger on the same host.

    with casbook.Book.attach("shop") as book:
        book.pay(casbook.Payment("order-17").debit("alice", 2500).credit("shop", 2500))

An int amount is in minor units, and a Decimal is in major units. A duration is a timedelta or seconds.
Declined is the book's final refusal. Use retrying() to repeat a call that raises a Transient error.
"""
from .book import Book
from .errors import (BadArgument, Declined, Error, Failure, LeaseLost, OutcomeUnknown, Refused, Retry, Transient,
                     Unavailable, Unreachable)
from .lease import Lease, LeaseState
from .payment import Payment
from .request import UNLIMITED, Request
from .retries import retrying, retrying_async
from .values import Account, Balance, Hold, Level, PaymentInfo, Posting, Receipt, Route, StatementPage

__version__ = "0.4.0"

__all__ = [
    "Account", "BadArgument", "Balance", "Book", "Declined", "Error", "Failure", "Hold", "Lease", "LeaseLost",
    "LeaseState", "Level", "OutcomeUnknown", "Payment", "PaymentInfo", "Posting", "Receipt", "Refused", "Request",
    "Retry", "Route", "StatementPage", "Transient", "UNLIMITED", "Unavailable", "Unreachable", "retrying",
    "retrying_async",
]
