"""The methods that Client and AsyncClient share. Their tuples follow the rows of service/requests/table.h."""
# mypy: no-warn-return-any
from __future__ import annotations

import os
from decimal import Decimal
from typing import Any, Callable, ContextManager, Iterable, Iterator, Sequence, TypeVar

from ._arguments import Duration, Id
from ._bridge import choose_amount, to_major, to_pair, wrong_argument
from ._extension import open_client
from ._signatures import listing, request, scope
from .answers import AccountView, Frozen, HoldView, Page, Paid, PaymentView
from .held_lease import HeldLease
from .transfer import Transfer
from .values import Level

T = TypeVar("T")
Call = Callable[[Sequence[object], Duration | None], Any]


class Operations:
    # A subclass supplies the blocking or the asynchronous form of these three.
    _make_call: Callable[[], Call]
    _make_pages: Callable[..., Any]
    _make_holding: Callable[..., Any]

    def __init__(self, book: str, *, level: Level = Level.DURABLE, timeout: Duration | None = None,
                 queue: int | None = None, sessions: int | None = None,
                 directory: str | os.PathLike[str] | None = None) -> None:
        """Opens a book of this host by its name, or any book by the URL of its gateways. It blocks for up to 5 s.

        Every answer waits for `level`. A request is retried for `timeout`, by default 30 s, unless it has its own.
        `queue` limits the open requests of an AsyncClient. `sessions` and `directory` apply to a book on this
        host. The default directory is $CASBOOK_DIR, or /dev/shm.
        """
        if not isinstance(level, Level):
            raise wrong_argument(level, "level", "a Level")
        directory = directory or os.environ.get("CASBOOK_DIR") or None
        self._native, self._handle = open_client(book, (level.name, timeout, queue, sessions, directory))
        self._call = self._make_call()
        self._identity = object()  # The entries of its locks name it by this, and so do not keep it open.

    def __reduce__(self) -> str:
        raise TypeError("a client cannot be copied or pickled: open one in each process")

    @request
    def pay(self, transfer: Transfer, *, timeout: Duration | None = None) -> Paid:
        """Executes a transfer of any kind. Sending it again with the same ID returns the first result."""
        if not isinstance(transfer, Transfer):
            raise wrong_argument(transfer, "transfer", "a Transfer")
        return self._call(transfer._request, timeout)

    @request
    def pay_linked(self, transfers: Iterable[Transfer], *, timeout: Duration | None = None) -> list[Paid]:
        """Executes up to 32 transfers in order, or none. An error's `payment` is the index of the refused one."""
        members = _to_list(transfers, "transfers")
        for member in members:
            if not isinstance(member, Transfer):
                raise wrong_argument(member, "transfers", "a Transfer")
        return self._call(("Linked", [member._request for member in members]), timeout)

    @request
    def open_ledger(self, name: str, scale: int, *, timeout: Duration | None = None) -> None:
        """Opens a ledger, which is a currency or unit with `scale` decimals. Idempotent."""
        if not isinstance(name, str):  # The extension would take an int, as it does for the name of a lease.
            raise wrong_argument(name, "name", "a str of valid Unicode")
        return self._call(("OpenLedger", name, scale), timeout)

    @request
    def open_account(self, account: Id, ledger: str, *, min_available: int | None = 0, max_available: int | None = None,
                     min_available_major: Decimal | int | None = None, max_available_major: Decimal | int | None = None,
                     code: int = 0, timeout: Duration | None = None) -> None:
        """Opens an account. Idempotent. It cannot be overdrawn, unless its minimum is negative or None."""
        limits = (choose_amount(min_available, min_available_major, "min_available", default=0),
                  choose_amount(max_available, max_available_major, "max_available"))
        return self._call(("OpenAccount", account, ledger, limits, code), timeout)

    @request
    def change_account(self, account: Id, *, limits: tuple[int | None, int | None] | None = None,
                       limits_major: tuple[Decimal | int | None, Decimal | int | None] | None = None,
                       code: int | None = None, frozen: Frozen | None = None, timeout: Duration | None = None) -> None:
        """Changes the given properties. `limits` replaces both the minimum and the maximum, and None is no limit."""
        bounds: object = limits
        if limits_major is not None:
            if limits is not None:
                raise wrong_argument(limits_major, "limits_major", "None, because limits is given")
            bounds = [None if limit is None else to_major(limit, "limits_major")
                      for limit in to_pair(limits_major, "limits_major")]
        return self._call(("ChangeAccount", account, bounds, code, frozen), timeout)

    @request
    def close_account(self, account: Id, *, timeout: Duration | None = None) -> None:
        """Closes an empty account. Transfer.balancing() can empty and close one in a single commit."""
        return self._call(("CloseAccount", account), timeout)

    @request
    def reopen_account(self, account: Id, *, timeout: Duration | None = None) -> None:
        """Opens a closed account again, with the properties that it had."""
        return self._call(("ReopenAccount", account), timeout)

    @request
    def read_account(self, account: Id, *, timeout: Duration | None = None) -> AccountView:
        """Returns an account's balances and properties."""
        return self._call(("ReadAccount", account), timeout)

    @request
    def read_hold(self, id: Id, *, payer: Id | None = None, timeout: Duration | None = None) -> HoldView:
        """Returns a hold. A sharded deployment needs `payer`, which is the debited account."""
        return self._call(("ReadHold", id, payer), timeout)

    @request
    def find_payment(self, id: Id, *, payer: Id | None = None, timeout: Duration | None = None) -> PaymentView:
        """Returns a payment or a recorded refusal. A sharded deployment needs `payer`, which is the debited account."""
        return self._call(("FindPayment", id, payer), timeout)

    @request
    def read_settings(self, *, timeout: Duration | None = None) -> dict[str, str]:
        """Returns all settings of `casbook config` at one moment, except those that define users."""
        return self._call(("ReadSettings",), timeout)

    @listing
    def holds(self, account: Id, *, cursor: str = "", count: int | None = None,
              timeout: Duration | None = None) -> Iterator[Page[HoldView]]:
        """Iterates over an account's open holds, oldest first, in pages of about `count`."""
        return self._make_pages(lambda at: self._call(("ListHolds", account, at, count), timeout), cursor)

    @listing
    def statement(self, account: Id, *, from_ms: int = 0, to_ms: int = 0, newest_first: bool = False, cursor: str = "",
                  count: int | None = None, timeout: Duration | None = None) -> Iterator[Page[PaymentView]]:
        """Iterates over an account's durable payments with its balances, in pages of about `count`.

        The period includes `from_ms` and excludes `to_ms`. Both are milliseconds since 1970, and 0 sets no bound.
        """
        query = count, from_ms, to_ms, newest_first
        return self._make_pages(lambda at: self._call(("ReadStatement", account, at, *query), timeout), cursor)

    @listing
    def follow(self, cursor: str = "now", *, accounts: Iterable[Id] = (), wait: Duration = 10,
               count: int | None = None, timeout: Duration | None = None) -> Iterator[Page[PaymentView]]:
        """Subscribes to the durable payments of these accounts, or of all. The iterator never ends.

        `cursor` is `next` of an earlier page, "0" for the book's beginning, or "now" for the moment at which the
        first page is requested. A page is empty if no payment arrives within `wait`.
        """
        query = _to_list(accounts, "accounts"), wait, count
        return self._make_pages(lambda at: self._call(("FollowPayments", at, *query), timeout), cursor)

    @scope
    def lease(self, name: Id, *, ttl: Duration | None = None, wait: Duration = 0, permits: int = 1,
              owner: Id | None = None, value: str = "", timeout: Duration | None = None) -> ContextManager[HeldLease]:
        """Holds a lease during one `with` block. The default TTL is 5 s.

        Entering raises Declined with the code lease_held if none of the `permits` is free within `wait`.
        Leaving raises LeaseLost if the lease has ended inside the block.

        An `owner` that holds the lease through this client re-enters at once. Without one, each block is a separate
        owner. `casbook lease list` shows the `value`, which has up to 64 bytes.
        """
        claim = "AcquireLease", name, ttl, wait, permits, owner, value
        return self._make_holding(self._native, self._call, claim, timeout)


def _to_list(values: Iterable[T], field: str) -> list[T]:
    if isinstance(values, (str, bytes)) or not isinstance(values, Iterable):
        raise wrong_argument(values, field, "a list")
    return list(values)
