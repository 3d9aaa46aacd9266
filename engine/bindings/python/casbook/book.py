"""Access to a book on this host."""
from __future__ import annotations

import asyncio
import ctypes
import os
from functools import partial
from typing import Any, Callable, Iterable, Sequence

from . import _c
from ._arguments import INT64, POSITIVE, UINT32, UINT64, Amount, Duration, Id, identifier, milliseconds, text, whole
from ._attachment import Attachment, account_text
from ._decoding import decode_account, decode_hold, decode_line, decode_payment, decode_receipt, decode_result
from ._encoding import Until, encode_limits, encode_payment, encode_request, encode_until
from .errors import BadArgument, Error, Refused
from .lease import Lease, WaitingRoom
from .payment import Payment
from .request import Request
from .retries import at_most_once, follows_moved_books
from .values import Account, AccountId, Balance, Hold, Level, PaymentInfo, Receipt, Route, StatementPage

Directory = str | os.PathLike[str] | None
_Place = tuple[bytes, bytes | None]  # the name and the directory

_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
_LIST_CAPACITY = 1000  # of the first attempt
_PAGE_LIMITS = range(1, 1001)
_LINKED_MAX = 32  # a page does not split linked payments


def _timeout_ms(timeout: Duration) -> int:
    return milliseconds(timeout, "timeout", range(1, 2**32))


class Book:
    """An open book, from attach(), observe() or create(). Thread-safe. Attach again after a fork.

    A payment or a change of an account returns when its result has reached `level`. It raises OutcomeUnknown
    if that takes longer than `timeout`. Reads can show payments that are not durable yet,
    so call wait() with the position of a result before you report it to another system.

    An ID is a str, an int or a UUID, and an Account stands for its ID. An int amount is in minor
    units, and a Decimal is in major units. A duration is a timedelta or a number of seconds.
    """

    def __init__(self, handle: _c.Handle, reopen: Callable[..., None], place: _Place) -> None:
        name, directory = place
        self._attachment = Attachment(handle)
        self._reopen = partial(_c.Handle, _c.detach, reopen, name, directory and os.path.realpath(directory))
        self._is_closed = False
        self._waiting_room = WaitingRoom()

    @classmethod
    def attach(cls, name: str, directory: Directory = None) -> Book:
        """Opens a book for reading and writing. The default directory is $CASBOOK_DIR, or /dev/shm."""
        place = _place(name, directory)
        return cls(_c.Handle(_c.detach, _c.attach, *place), _c.attach, place)

    @classmethod
    def observe(cls, name: str, directory: Directory = None) -> Book:
        """Opens a book read-only."""
        place = _place(name, directory)
        return cls(_c.Handle(_c.detach, _c.observe, *place), _c.observe, place)

    @classmethod
    def create(cls, name: str, directory: Directory = None, *, accounts: int = 0, payments: int = 0,
               window: Duration = 0, leases: int = 0, ledgers: int = 0, sessions: int = 0,
               records: int = 0, holds: int = 0, mode: int = 0o600) -> Book:
        """Creates a book and opens it. A limit of 0 selects the default of `casbook create`."""
        counts = dict(accounts=accounts, payments=payments, leases=leases, ledgers=ledgers,
                      sessions=sessions, records=records, holds=holds)
        limits = _c.Limits(mode=whole(mode, "mode", range(0o1000)), window_ms=milliseconds(window, "window"),
                           **{key: whole(count, key, UINT64) for key, count in counts.items()})
        place = _place(name, directory)
        return cls(_c.Handle(_c.detach, _c.create, *place, limits), _c.attach, place)

    @staticmethod
    def destroy(name: str, directory: Directory = None) -> None:
        """Closes a book and deletes its file. Fails if a daemon is serving the book."""
        _c.destroy(*_place(name, directory))

    def close(self) -> None:
        """Closes this object. The book is detached when running calls and held leases have ended."""
        self._is_closed = True
        self._attachment.close()

    def __enter__(self) -> Book:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # Ledgers and accounts.

    def open_ledger(self, name: str, scale: int, *, level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Opens a ledger, which is a currency or unit with `scale` decimals. Idempotent."""
        self._attached().change(_change_options(level, timeout), _c.open_ledger, text(name, "ledger"),
                                whole(scale, "scale", range(19)))

    def open_account(self, id: AccountId, ledger: str, *, min_available: Amount | None = None,
                     max_available: Amount | None = None, code: int = 0,
                     level: Level = Level.BEST, timeout: Duration = 5) -> Account:
        """Opens an account. Idempotent. It can go below zero unless you set `min_available`."""
        book = self._attached()
        terms = _opening_terms(book, ledger, min_available, max_available, code)
        book.change(_change_options(level, timeout), _c.open_account, account_text(id), text(ledger, "ledger"), terms,
                    opened := _c.Account())
        return decode_account(book.describe(opened))

    def open_accounts(self, ids: Iterable[AccountId], ledger: str, *, min_available: Amount | None = None,
                      max_available: Amount | None = None, code: int = 0,
                      level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Opens each of the accounts that it can, waits once for all of them, and raises the first error."""
        if isinstance(ids, (str, bytes)) or not isinstance(ids, Iterable):
            raise BadArgument(f"ids: expected a list of account IDs, not {ids!r:.80}")
        book = self._attached()
        texts = [account_text(id) for id in ids]
        terms = _opening_terms(book, ledger, min_available, max_available, code)
        book.change(_change_options(level, timeout), _c.open_accounts, (ctypes.c_char_p * len(texts))(*texts),
                    len(texts), text(ledger, "ledger"), terms)

    def set_limits(self, account: AccountId, *, min_available: Amount | None, max_available: Amount | None,
                   level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Replaces both limits of an account. None means no limit."""
        book = self._attached()
        terms = encode_limits(min_available, max_available, lambda: book.scale_of(book.find(account)))
        self._change(_change_options(level, timeout), _c.change_account, account, terms)

    def freeze(self, account: AccountId, *, debits: bool = True, credits: bool = True,
               level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Makes the account refuse debits, credits or both. Pass False for both to unfreeze it."""
        terms = _c.Terms(flags=_c.SET_FROZEN, frozen=bool(debits) + 2 * bool(credits))
        self._change(_change_options(level, timeout), _c.change_account, account, terms)

    def close_account(self, account: AccountId, *, level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Closes an empty account. Request.sweep_and_close() empties and closes one in a single commit."""
        self._change(_change_options(level, timeout), _c.close_account, account)

    def reopen_account(self, account: AccountId, *, level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Opens a closed account again, with the limits, code and freezing that it had. Idempotent."""
        self._change(_change_options(level, timeout), _c.reopen_account, account)

    # Money.

    def pay(self, payment: Payment | Request, *, level: Level = Level.BEST, timeout: Duration = 5) -> Receipt:
        """Executes a payment or any Request atomically. A retry with the same payment ID returns the first result."""
        book = self._attached()
        until = encode_until(level, timeout)
        receipt = _c.Receipt()
        if isinstance(payment, Request):
            book.commit(_c.submit, encode_request(book, payment, until), receipt)
        else:
            book.commit(_c.pay, encode_payment(book, payment, until), receipt)
        return decode_receipt(receipt)

    async def pay_async(self, payment: Payment | Request, *, level: Level = Level.BEST,
                        timeout: Duration = 5) -> Receipt:
        """Runs pay() in a thread. After a cancellation the outcome is unknown, so retry the payment."""
        self._attachment.raise_if_forked()  # a forked child has none of the pool's threads
        return await asyncio.to_thread(self.pay, payment, level=level, timeout=timeout)

    def pay_batch(self, payments: Sequence[Payment], *, level: Level = Level.BEST,
                  timeout: Duration = 5) -> list[Receipt | Error]:
        """Executes up to 65,536 payments in order, and waits once for `level`.

        Each payment succeeds or fails separately. Its result is the Receipt that pay() would return
        or the Error that pay() would raise, so check every result. An argument of the wrong type or
        form raises BadArgument before anything is paid.
        """
        book = self._attached()
        until = encode_until(level, timeout)
        encoded = [_encode_or_refuse(book, payment, until) for payment in payments]
        sent = [each for each in encoded if not isinstance(each, Error)]
        results = _make_array(_c.Result, len(sent))
        book.commit(_c.pay_batch, (_c.Payment * len(sent))(*sent), len(sent), results)
        decoded = map(decode_result, results)
        return [each if isinstance(each, Error) else next(decoded) for each in encoded]

    def pay_linked(self, payments: Sequence[Payment | Request], *, level: Level = Level.BEST,
                   timeout: Duration = 5) -> list[Receipt]:
        """Executes all the payments and requests in order, or none. The limit is 32 of them and 64 postings."""
        book = self._attached()
        until = encode_until(level, timeout)
        requests = [encode_request(book, payment, until) for payment in payments]
        count = len(requests)
        receipts = _make_array(_c.Receipt, count)
        book.commit(_c.submit_linked, (_c.Request * count)(*requests), count, receipts)
        return [decode_receipt(each) for each in receipts[:count]]

    def hold(self, payment: Payment, ttl: Duration, *, level: Level = Level.BEST, timeout: Duration = 5) -> Receipt:
        """Places a hold for `ttl`, which may be math.inf. Request.change_hold() raises, lowers or extends it.

        `payment` must have exactly one posting, a debit. Its ID becomes the ID of the hold.
        """
        return self.pay(Request.hold(payment, ttl), level=level, timeout=timeout)

    def capture(self, hold: Id, payment: Payment, *, level: Level = Level.BEST, timeout: Duration = 5) -> Receipt:
        """Captures a hold. `payment` must debit the held account by at most the held amount.

        The rest of the hold becomes available again. Request.capture_part() keeps it held.
        """
        return self.pay(Request.capture(hold, payment), level=level, timeout=timeout)

    def void(self, hold: Id, *, level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Makes a hold's money available again. Also succeeds if it was voided or has expired."""
        self._attached().commit(_c.void, identifier(hold, "hold"), *encode_until(level, timeout))

    def refund(self, of: Id | PaymentInfo, payment: Payment, amount: Amount | None = None, *,
               level: Level = Level.BEST, timeout: Duration = 5) -> Receipt:
        """Refunds the payment `of`, under the payment ID of `payment`.

        For a partial refund, give `payment` postings or pass `amount`. With neither, everything that
        is left is refunded. `of` is an ID, or a result of lookup() or find_payment(). An ID of any
        age works if a daemon serves the book and its history has the payment.
        """
        return self.pay(Request.refund(of, payment, amount), level=level, timeout=timeout)

    def lease(self, name: AccountId, *, ttl: Duration | None = None, wait: Duration | None = None,
              permits: int = 1, value: str = "") -> Lease:
        """Returns a lease that `with` acquires, at the book's best level. It is not re-entrant.

        `ttl` and `wait` may be math.inf. They default to the book's settings lease.ttl and
        lease.wait, or else to 5 and 0 seconds. Up to `permits` owners can hold the lease at
        the same time. `value` describes the holder in `casbook lease list`.
        """
        claim = _c.Claim(whole(permits, "permits", range(1, 1025)), value=text(value, "value"))
        if ttl is not None:
            claim.ttl_ms = milliseconds(ttl, "ttl", POSITIVE)
        if wait is None:
            preset = self.setting("lease.wait") or "0s"
            wait = int(preset.rstrip("mshd")) * _SECONDS[preset.lstrip("0123456789")]
        encoded, seconds = account_text(name, "lease"), milliseconds(wait, "wait") / 1000

        def attempt(book: Attachment, handle: _c.Handle, left: float) -> None:
            claim.wait_ms = milliseconds(left, "wait") or _c.NO_WAIT
            book.commit(_c.acquire, handle, encoded, claim)

        def acquire(book: Attachment, handle: _c.Handle) -> None:
            self._waiting_room.acquire(partial(attempt, book, handle), seconds)

        return Lease(_c.decoded(encoded), self._attached, acquire)

    # Reading.

    def account(self, id: AccountId) -> Account:
        """Returns an account's ledger, limits and state."""
        book = self._attached()
        return decode_account(book.describe(book.find(id)))

    def accounts(self) -> list[Account]:
        """Returns all accounts in the order of their opening, closed ones included."""
        return [decode_account(info) for info in _fetch_list(_c.AccountInfo, _c.list_accounts, self._attached())]

    def balance(self, account: AccountId) -> Balance:
        """Returns the account's available and held amounts."""
        return self.balances(account)[0]

    def balances(self, *accounts: AccountId) -> list[Balance]:
        """Returns the balances of several accounts at one position."""
        book = self._attached()
        count = len(accounts)
        funds = _make_array(_c.Funds, count)
        _c.balances(book.handle, (_c.Account * count)(*map(book.find, accounts)), count, funds)
        return [Balance(each.available, each.held, each.position) for each in funds[:count]]

    def lookup(self, id: Id) -> PaymentInfo:
        """Returns the result of a payment ID that is still in the window."""
        book = self._attached()
        _c.lookup(book.handle, identifier(id, "id"), info := _c.PaymentInfo())
        return decode_payment(book, info)

    def lookup_hold(self, id: Id) -> Hold:
        """Returns a hold that is open, or that ended within the window."""
        book = self._attached()
        _c.lookup_hold(book.handle, identifier(id, "id"), info := _c.HoldInfo())
        return decode_hold(book, info)

    def holds(self, account: AccountId | None = None) -> list[Hold]:
        """Returns the open holds of one account or of all accounts, oldest first."""
        book = self._attached()
        only = None if account is None else book.find(account)
        return [decode_hold(book, info) for info in _fetch_list(_c.HoldInfo, _c.list_holds, book, only)]

    def history(self, account: AccountId, *, start: int = 0, limit: int = 1000) -> list[PaymentInfo]:
        """Returns the account's payments from position `start`, oldest first.

        It asks the daemon for those that have left the record ring, and raises `overrun` if they
        cannot be had. The error's `position` is then a `start` at which the ring begins.
        """
        book = self._attached()
        query = book.find(account), whole(start, "start", UINT64), whole(limit, "limit", UINT32)
        found = _fetch_list(_c.PaymentInfo, _c.history_array, book, *query, expected=min(limit, _LIST_CAPACITY))
        return [decode_line(book, info) for info in found]

    def statement(self, account: AccountId, *, from_ms: int = 0, to_ms: int = 0, newest_first: bool = False,
                  cursor: int | None = None, limit: int = 100, timeout: Duration = 5) -> StatementPage:
        """Returns one page of the account's durable payments, from the daemon's history.

        The period includes `from_ms` and excludes `to_ms`. Both are milliseconds since 1970, and 0
        means no bound. Pass the page's `next` as `cursor` until it is None.
        """
        book = self._attached()
        query = _c.StatementQuery(bool(newest_first), whole(limit, "limit", _PAGE_LIMITS), _timeout_ms(timeout),
                                  whole(from_ms, "from_ms", INT64), whole(to_ms, "to_ms", INT64),
                                  whole(cursor or 0, "cursor", UINT64))
        found = _make_array(_c.PaymentInfo, limit + _LINKED_MAX)
        count, following = ctypes.c_uint32(), ctypes.c_uint64()
        _c.statement(book.handle, book.find(account), query, found, len(found), count, following)
        return StatementPage([decode_line(book, info) for info in found[:count.value]], following.value or None)

    def find_payment(self, id: Id, *, position: int | None = None, timeout: Duration = 5) -> PaymentInfo:
        """Returns a payment of any age, from the daemon's history if the record ring has lost it.

        If the ID was used more than once, it returns the use at `position`, or else the last one.
        An executed payment is preferred to a later refusal.
        """
        book = self._attached()
        at = whole(position or 0, "position", UINT64)
        _c.find_payment(book.handle, identifier(id, "id"), at, _timeout_ms(timeout), info := _c.PaymentInfo())
        return decode_payment(book, info)

    def route(self, account_id: AccountId) -> Route:
        """Returns the group of a sharded deployment that owns the account, or would own it."""
        return self._attached().route(account_id)

    def setting(self, key: str) -> str | None:
        """Returns the current value of a setting (see `casbook config`), or None if it is not set."""
        value = ctypes.create_string_buffer(256)
        try:
            _c.setting(self._attached().handle, text(key, "key"), value, len(value))
        except Refused as error:
            if error.code == "setting_missing":
                return None
            raise
        return _c.decoded(value.value)

    def audit(self) -> None:
        """Checks that each ledger sums to zero and the log is consistent, or raises `damaged`."""
        _c.audit(self._attached().handle)

    @property
    def position(self) -> int:
        """The position of the last commit."""
        _c.position(self._attached().handle, position := ctypes.c_uint64())
        return position.value

    @property
    def staleness(self) -> float:
        """How many seconds old this host's reads may be if it has lost contact with its leader, and otherwise 0."""
        _c.staleness(self._attached().handle, stale_ms := ctypes.c_int64())
        return stale_ms.value / 1000

    def confirm_read(self, *, timeout: Duration = 5) -> int:
        """Waits until this host has all that the cluster has acknowledged, and returns that position."""
        timeout_ms = encode_until(Level.BEST, timeout).timeout_ms
        _c.confirm_read(self._attached().handle, timeout_ms, position := ctypes.c_uint64())
        return position.value

    def wait(self, position: int, *, level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Waits until `position` has reached `level`. Raises `undone` if it was rolled back."""
        _c.wait(self._attached().handle, whole(position, "position", UINT64), *encode_until(level, timeout))

    async def wait_async(self, position: int, *, level: Level = Level.BEST, timeout: Duration = 5) -> None:
        """Runs wait() in a thread."""
        self._attachment.raise_if_forked()
        await asyncio.to_thread(self.wait, position, level=level, timeout=timeout)

    def _attached(self) -> Attachment:
        """Returns the attachment for one call."""
        book = self._attachment
        book.raise_if_forked()
        if not follows_moved_books.get() or not book.has_moved():
            return book
        # Calls of other threads may still use the old one, which is detached with the last reference to it.
        book.is_replaced = True
        book = self._attachment = Attachment(self._reopen())
        if self._is_closed:
            book.close()
        return book

    def _change(self, options: _c.ChangeOptions, call: Callable[..., None], account: AccountId,
                *terms: _c.Terms) -> None:
        book = self._attached()
        found = book.find(account)
        _c.position(book.handle, position := ctypes.c_uint64())
        with at_most_once((self, bytes(found)), (call, *map(bytes, terms)), position.value) as unchanged_since:
            options.unchanged_since = unchanged_since
            book.change(options, call, found, *terms)


def _change_options(level: Level, timeout: Duration) -> _c.ChangeOptions:
    return _c.ChangeOptions(*encode_until(level, timeout))


def _opening_terms(book: Attachment, ledger: str, min_available: Amount | None, max_available: Amount | None,
                   code: int) -> _c.Terms:
    def find_scale() -> int:
        _c.ledger_scale(book.handle, text(ledger, "ledger"), scale := ctypes.c_uint32())
        return scale.value

    terms = encode_limits(min_available, max_available, find_scale)
    terms.code = whole(code, "code", UINT32)
    return terms


def _place(name: str, directory: Directory) -> _Place:
    directory = directory or os.environ.get("CASBOOK_DIR")
    return text(name, "name"), text(os.fspath(directory), "directory") if directory else None


def _encode_or_refuse(book: Attachment, payment: Payment, until: Until) -> _c.Payment | Error:
    """Returns the error if it concerns only this payment, as a missing account does."""
    try:
        return encode_payment(book, payment, until)
    except BadArgument:
        raise
    except Error as error:
        return error.with_traceback(None)  # a traceback would keep the book open


def _make_array(kind: type[_c.Sized], count: int) -> Any:
    """Returns an array for `count` results. It has at least one element, because the first has the size."""
    return (kind * max(count, 1))(kind())


def _fetch_list(kind: type[_c.Sized], call: Callable[..., None], book: Attachment, *query: Any,
                expected: int = _LIST_CAPACITY) -> Any:
    """Repeats a call that fills an array until the array holds the whole list."""
    total = ctypes.c_uint64()
    while True:
        found = _make_array(kind, expected)
        call(book.handle, *query, found, len(found), total)
        if total.value <= len(found):
            return found[:total.value]
        expected = 2 * total.value  # the list may grow meanwhile
