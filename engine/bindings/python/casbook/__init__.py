"""Payments and leases in a casbook on this host, exactly once.

    with casbook.Book.attach("shop") as book:
        book.pay(casbook.Payment("order-17").debit("alice", 2500).credit("shop", 2500))

Amounts are integers in minor units, times are seconds. A refusal is an exception.
"""
from .book import Book
from .errors import BadArgument, Error, Failure, LeaseLost, OutcomeUnknown, Refused, Retry, retrying
from .lease import Lease, LeaseState
from .payment import Payment
from .values import Account, Balance, Hold, Level, PaymentInfo, Posting, Receipt, Route

__all__ = [
    "Account", "BadArgument", "Balance", "Book", "Error", "Failure", "Hold", "Lease", "LeaseLost",
    "LeaseState", "Level", "OutcomeUnknown", "Payment", "PaymentInfo", "Posting", "Receipt",
    "Refused", "Retry", "Route", "retrying",
]
