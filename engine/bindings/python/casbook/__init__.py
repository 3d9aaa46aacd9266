"""Idempotent payments and fenced leases in a casbook ledger on the same host.

    with casbook.Book.attach("shop") as book:
        book.pay(casbook.Payment("order-17").debit("alice", 2500).credit("shop", 2500))

Amounts are integers in minor units, and durations are in seconds. A refusal raises an exception.
Use retrying() to repeat a call whose outcome is unknown.
"""
from .book import Book
from .errors import BadArgument, Error, Failure, LeaseLost, OutcomeUnknown, Refused, Retry, retrying
from .lease import Lease, LeaseState
from .payment import Payment
from .values import Account, Balance, Hold, Level, PaymentInfo, Posting, Receipt, Route, StatementPage

__all__ = [
    "Account", "BadArgument", "Balance", "Book", "Error", "Failure", "Hold", "Lease", "LeaseLost",
    "LeaseState", "Level", "OutcomeUnknown", "Payment", "PaymentInfo", "Posting", "Receipt",
    "Refused", "Retry", "Route", "StatementPage", "retrying",
]
