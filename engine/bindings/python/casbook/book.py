"""Access to a book on this host."""
from __future__ import annotations

import asyncio
import ctypes
import os
from functools import partial
from typing import Any, Callable, Sequence

from . import _c
from .errors import BadArgument, Error, Refused
from .lease import Lease, WaitingRoom
from .payment import Payment
from .values import Account, Balance, Hold, Level, PaymentInfo, Posting, Receipt, Route, StatementPage

Directory = str | os.PathLike[str] | None

_SIDES = {"debit": _c.DEBIT, "credit": _c.CREDIT}
_KINDS = dict(enumerate(["payment", "capture", "refund", "hold", "hold_void", "hold_expiry"]))
_HOLD_STATES = dict(enumerate(["open", "captured", "voided", "expired"], 1))
_LEVELS, _UINT128 = range(len(Level)), range(2**128)
_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
_HISTORY_CAPACITY = 1000  # of the first attempt
_IDLE_SESSIONS_MAX = 4  # all processes share the book's sessions
_PAGE_LIMITS = range(1, 1001)
_LINKED_MAX = 32  # a page does not split linked payments


def _timeout_ms(seconds: float) -> int:
    return _c.milliseconds(seconds, "timeout", range(1, 2**32))


class Book:
    """An open book, from attach(), observe() or create(). Thread-safe. Attach again after a fork.

    A call that moves money returns when its result has reached `level`. It raises OutcomeUnknown
    if that takes longer than `timeout` seconds. Reads can show payments that are not durable yet,
    so call wait() with the position of a result before you report it to another system.
    """

    def __init__(self, handle: _c.Handle) -> None:
        self._open: _c.Handle | None = handle
        self._sessions: list[_c.Handle] = []  # idle ones; pop() and append() are atomic
        self._accounts: dict[str, _c.Account] = {}
        self._waiting_room = WaitingRoom()

    @classmethod
    def attach(cls, name: str, directory: Directory = None) -> Book:
        """Opens a book for reading and writing. The default directory is $CASBOOK_DIR, or /dev/shm."""
        return cls(_c.Handle(_c.detach, _c.attach, *_place(name, directory)))

    @classmethod
    def observe(cls, name: str, directory: Directory = None) -> Book:
        """Opens a book read-only."""
        return cls(_c.Handle(_c.detach, _c.observe, *_place(name, directory)))

    @classmethod
    def create(cls, name: str, directory: Directory = None, *, accounts: int = 0, payments: int = 0,
               window: float = 0, leases: int = 0, ledgers: int = 0, sessions: int = 0,
               records: int = 0, holds: int = 0, mode: int = 0o600) -> Book:
        """Creates a book and opens it. A limit of 0 selects the default of `casbook create`."""
        counts = dict(accounts=accounts, payments=payments, leases=leases, ledgers=ledgers,
                      sessions=sessions, records=records, holds=holds)
        limits = _c.Limits(mode=_c.whole(mode, "mode", range(0o1000)),
                           window_ms=_c.milliseconds(window, "window"),
                           **{key: _c.whole(count, key, _c.UINT64) for key, count in counts.items()})
        return cls(_c.Handle(_c.detach, _c.create, *_place(name, directory), limits))

    @staticmethod
    def destroy(name: str, directory: Directory = None) -> None:
        """Closes a book and deletes its file. Fails if a daemon is serving the book."""
        _c.destroy(*_place(name, directory))

    def close(self) -> None:
        """Closes this object. The book is detached when running calls and held leases have ended."""
        self._open, self._sessions = None, []

    def __enter__(self) -> Book:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # Ledgers and accounts. They answer at Level.MEMORY, and are as safe as any later payment.

    def open_ledger(self, name: str, scale: int) -> None:
        """Opens a ledger, which is a currency or unit with `scale` decimals. Idempotent."""
        self._commit(_c.open_ledger, _c.text(name, "ledger"), _c.whole(scale, "scale", range(19)))

    def open_account(self, id: str, ledger: str, *, min_available: int | None = None,
                     max_available: int | None = None, code: int = 0) -> Account:
        """Opens an account. Idempotent. It can go below zero unless you set `min_available`."""
        terms = _terms(min_available, max_available)
        terms.code = _c.whole(code, "code", _c.UINT32)
        self._commit(_c.open_account, _c.text(id, "account"), _c.text(ledger, "ledger"), terms, None)
        return self.account(id)

    def set_limits(self, account: str, *, min_available: int | None, max_available: int | None) -> None:
        """Replaces both limits of an account. None means no limit."""
        self._commit(_c.change_account, self._find(account), _terms(min_available, max_available))

    def freeze(self, account: str, *, debits: bool = True, credits: bool = True) -> None:
        """Makes the account refuse debits, credits or both. Pass False for both to unfreeze it."""
        terms = _c.Terms(flags=_c.SET_FROZEN, frozen=bool(debits) + 2 * bool(credits))
        self._commit(_c.change_account, self._find(account), terms)

    def close_account(self, account: str) -> None:
        """Closes an empty account permanently."""
        self._commit(_c.close_account, self._find(account))

    # Money.

    def pay(self, payment: Payment, *, level: Level = Level.BEST, timeout: float = 5) -> Receipt:
        """Executes a payment atomically. A retry with the same payment ID returns the first result."""
        return self._send(_c.pay, self._encode(payment, level, timeout))

    async def pay_async(self, payment: Payment, *, level: Level = Level.BEST,
                        timeout: float = 5) -> Receipt:
        """Runs pay() in a thread. After a cancellation the outcome is unknown, so retry the payment."""
        return await asyncio.to_thread(self.pay, payment, level=level, timeout=timeout)

    def pay_batch(self, payments: Sequence[Payment], *, level: Level = Level.BEST,
                  timeout: float = 5) -> list[Receipt | Error]:
        """Executes up to 65,536 payments in order, and waits once for `level`.

        Each payment succeeds or fails separately. Its result is the Receipt that pay() would return
        or the Error that pay() would raise, so check every result. An argument of the wrong type or
        form raises BadArgument before anything is paid.
        """
        encoded = [self._encode_or_refuse(payment, level, timeout) for payment in payments]
        sent = [each for each in encoded if not isinstance(each, Error)]
        results = (_c.Result * (len(sent) + 1))(_c.Result())  # the first one has the size
        self._commit(_c.pay_batch, (_c.Payment * len(sent))(*sent), len(sent), results)
        decoded = map(_receipt_or_error, results)
        return [each if isinstance(each, Error) else next(decoded) for each in encoded]

    def pay_linked(self, payments: Sequence[Payment], *, level: Level = Level.BEST,
                   timeout: float = 5) -> list[Receipt]:
        """Executes all the payments in order, or none. The limit is 32 payments and 64 postings."""
        encoded = [self._encode(payment, level, timeout) for payment in payments]
        count = len(encoded)
        receipts = (_c.Receipt * count)(*[_c.Receipt()] * count)
        self._commit(_c.pay_linked, (_c.Payment * count)(*encoded), count, receipts)
        return [_receipt(each) for each in receipts]

    def hold(self, payment: Payment, ttl: float, *, level: Level = Level.BEST,
             timeout: float = 5) -> Receipt:
        """Places a hold for `ttl` seconds, which may be math.inf.

        `payment` must have exactly one posting, a debit. Its ID becomes the ID of the hold.
        """
        ttl_ms = _c.milliseconds(ttl, "ttl", _c.POSITIVE)
        return self._send(_c.hold, ttl_ms, self._encode(payment, level, timeout))

    def capture(self, hold: str, payment: Payment, *, level: Level = Level.BEST,
                timeout: float = 5) -> Receipt:
        """Captures a hold. `payment` must debit the held account by at most the held amount.

        The rest of the hold becomes available again.
        """
        return self._send(_c.capture, _c.text(hold, "hold"), self._encode(payment, level, timeout))

    def void(self, hold: str, *, level: Level = Level.BEST, timeout: float = 5) -> None:
        """Makes a hold's money available again. Also succeeds if it was voided or has expired."""
        self._commit(_c.void, _c.text(hold, "hold"), *_until(level, timeout))

    def refund(self, of: str | PaymentInfo, payment: Payment, amount: int | None = None, *,
               level: Level = Level.BEST, timeout: float = 5) -> Receipt:
        """Refunds the payment `of`, under the payment ID of `payment`.

        For a partial refund, give `payment` postings or pass `amount`. With neither, everything that
        is left is refunded. `of` is an ID, or a result of lookup() or find_payment(). An ID of any
        age works if a daemon serves the book and its history has the payment.
        """
        part = None if amount is None else ctypes.c_int64(_c.whole(amount, "amount", _c.POSITIVE))
        id, original = (of.id, self._encode_info(of)) if isinstance(of, PaymentInfo) else (of, None)
        encoded = self._encode(payment, level, timeout)
        return self._send(_c.refund, _c.text(id, "of"), part, original, encoded)

    def lease(self, name: str, *, ttl: float | None = None, wait: float | None = None,
              permits: int = 1, value: str = "") -> Lease:
        """Returns a lease that `with` acquires, at the book's best level. It is not re-entrant.

        `ttl` and `wait` are in seconds, and may be math.inf. They default to the book's settings
        lease.ttl and lease.wait, or else to 5 and 0. Up to `permits` owners can hold the lease at
        the same time. `value` describes the holder in `casbook lease list`.
        """
        claim = _c.Claim(_c.whole(permits, "permits", range(1, 1025)), value=_c.text(value, "value"))
        if ttl is not None:
            claim.ttl_ms = _c.milliseconds(ttl, "ttl", _c.POSITIVE)
        if wait is None:
            preset = self.setting("lease.wait") or "0s"
            wait = int(preset.rstrip("mshd")) * _SECONDS[preset.lstrip("0123456789")]
        encoded, seconds = _c.text(name, "lease"), _c.milliseconds(wait, "wait") / 1000

        def attempt(handle: _c.Handle, left: float) -> None:
            claim.wait_ms = _c.milliseconds(left, "wait") or _c.NO_WAIT
            self._commit(_c.acquire, handle, encoded, claim)

        return Lease(name, lambda handle: self._waiting_room.acquire(partial(attempt, handle), seconds))

    # Reading.

    def account(self, id: str) -> Account:
        """Returns an account's ledger, limits and state."""
        return self._describe(self._find(id))

    def balance(self, account: str) -> Balance:
        """Returns the account's available and held amounts."""
        return self.balances(account)[0]

    def balances(self, *accounts: str) -> list[Balance]:
        """Returns the balances of several accounts at one position."""
        count = len(accounts)
        funds = (_c.Funds * count)(*[_c.Funds()] * count)
        _c.balances(self._handle, (_c.Account * count)(*map(self._find, accounts)), count, funds)
        return [Balance(each.available, each.held, each.position) for each in funds]

    def lookup(self, id: str) -> PaymentInfo:
        """Returns the result of a payment ID that is still in the window."""
        _c.lookup(self._handle, _c.text(id, "id"), info := _c.PaymentInfo())
        return self._decode(info)

    def lookup_hold(self, id: str) -> Hold:
        """Returns a hold that is open, or that ended within the window."""
        _c.lookup_hold(self._handle, _c.text(id, "id"), info := _c.HoldInfo())
        return Hold(self._describe(info.account).id, _HOLD_STATES[info.state], info.amount,
                    info.captured, info.placed, info.ended or None)

    def history(self, account: str, *, start: int = 0, limit: int = 1000) -> list[PaymentInfo]:
        """Returns the account's payments from position `start`, oldest first.

        It asks the daemon for those that have left the record ring, and raises `overrun` if they
        cannot be had. The error's `position` is then a `start` at which the ring begins.
        """
        query = self._find(account), _c.whole(start, "start", _c.UINT64), _c.whole(limit, "limit", _c.UINT32)
        capacity, total = min(limit, _HISTORY_CAPACITY), ctypes.c_uint64()
        while True:
            found = (_c.PaymentInfo * (capacity + 1))(_c.PaymentInfo())  # the first one has the size
            _c.history_array(self._handle, *query, found, len(found), total)
            if total.value <= len(found):
                return [self._decode(info) for info in found[:total.value]]
            capacity = 2 * total.value  # more payments may arrive meanwhile

    def statement(self, account: str, *, from_ms: int = 0, to_ms: int = 0, newest_first: bool = False,
                  cursor: int | None = None, limit: int = 100, timeout: float = 5) -> StatementPage:
        """Returns one page of the account's durable payments, from the daemon's history.

        The period includes `from_ms` and excludes `to_ms`. Both are milliseconds since 1970, and 0
        means no bound. Pass the page's `next` as `cursor` until it is None.
        """
        query = _c.StatementQuery(bool(newest_first), _c.whole(limit, "limit", _PAGE_LIMITS), _timeout_ms(timeout),
                                  _c.whole(from_ms, "from_ms", _c.INT64), _c.whole(to_ms, "to_ms", _c.INT64),
                                  _c.whole(cursor or 0, "cursor", _c.UINT64))
        found = (_c.PaymentInfo * (limit + _LINKED_MAX))(_c.PaymentInfo())  # the first one has the size
        count, following = ctypes.c_uint32(), ctypes.c_uint64()
        _c.statement(self._handle, self._find(account), query, found, len(found), count, following)
        return StatementPage([self._decode(info) for info in found[:count.value]], following.value or None)

    def find_payment(self, id: str, *, position: int | None = None, timeout: float = 5) -> PaymentInfo:
        """Returns a payment of any age, from the daemon's history if the record ring has lost it.

        If the ID was used more than once, it returns the use at `position`, or else the last one.
        An executed payment is preferred to a later refusal.
        """
        at = _c.whole(position or 0, "position", _c.UINT64)
        _c.find_payment(self._handle, _c.text(id, "id"), at, _timeout_ms(timeout), info := _c.PaymentInfo())
        return self._decode(info)

    def route(self, account_id: str) -> Route:
        """Returns the group of a sharded deployment that owns the account, or would own it."""
        slot, group, is_here = (ctypes.c_uint32() for _ in range(3))
        _c.route(self._handle, _c.text(account_id, "id"), slot, group, is_here)
        return Route(slot.value, group.value, bool(is_here.value))

    def setting(self, key: str) -> str | None:
        """Returns the current value of a setting (see `casbook config`), or None if it is not set."""
        value = ctypes.create_string_buffer(256)
        try:
            _c.setting(self._handle, _c.text(key, "key"), value, len(value))
        except Refused as error:
            if error.code == "setting_missing":
                return None
            raise
        return _c.decoded(value.value)

    def audit(self) -> None:
        """Checks that each ledger sums to zero and the log is consistent, or raises `damaged`."""
        _c.audit(self._handle)

    @property
    def position(self) -> int:
        """The position of the last commit."""
        _c.position(self._handle, position := ctypes.c_uint64())
        return position.value

    @property
    def staleness(self) -> float:
        """How many seconds old this host's reads may be if it has lost contact with its leader, and otherwise 0."""
        _c.staleness(self._handle, stale_ms := ctypes.c_int64())
        return stale_ms.value / 1000

    def confirm_read(self, *, timeout: float = 5) -> int:
        """Waits until this host has all that the cluster has acknowledged, and returns that position."""
        _c.confirm_read(self._handle, _until(Level.BEST, timeout)[1], position := ctypes.c_uint64())
        return position.value

    def wait(self, position: int, *, level: Level = Level.BEST, timeout: float = 5) -> None:
        """Waits until `position` has reached `level`. Raises `undone` if it was rolled back."""
        _c.wait(self._handle, _c.whole(position, "position", _c.UINT64), *_until(level, timeout))

    async def wait_async(self, position: int, *, level: Level = Level.BEST, timeout: float = 5) -> None:
        """Runs wait() in a thread."""
        await asyncio.to_thread(self.wait, position, level=level, timeout=timeout)

    @property
    def _handle(self) -> _c.Handle:
        if (handle := self._open) is None:
            raise BadArgument("this Book was closed: attach the book again")
        return handle

    def _commit(self, call: Callable[..., None], *arguments: Any) -> None:
        idle = self._sessions
        try:
            session = idle.pop()
        except IndexError:
            session = _c.Handle(_c.session_close, _c.session_open, self._handle)
        try:
            call(session, *arguments)
        finally:
            if len(idle) < _IDLE_SESSIONS_MAX:
                idle.append(session)
            del session, idle  # a traceback would keep them open

    def _send(self, call: Callable[..., None], *arguments: Any) -> Receipt:
        self._commit(call, *arguments, receipt := _c.Receipt())
        return _receipt(receipt)

    def _find(self, id: str) -> _c.Account:
        account = self._accounts.get(id)
        if account is None:
            try:
                _c.find_account(self._handle, _c.text(id, "account"), account := _c.Account())
            except Refused as error:
                error.args = (f"{error}: account {id!r}",)
                raise
            self._accounts[id] = account
        return account

    def _find_for_posting(self, id: str) -> _c.Account:
        """A retry has to reach the book even if one of its accounts is in another group by now."""
        try:
            return self._find(id)
        except Refused as error:
            if error.code != "account_missing" or self.route(id).is_here:
                raise
        _c.remote_account(_c.text(id, "account"), account := _c.Account())
        return account

    def _describe(self, account: _c.Account) -> Account:
        _c.describe_account(self._handle, account, info := _c.AccountInfo())
        return Account(_c.decoded(info.id), _c.decoded(info.ledger), info.scale,
                       info.min_available if info.flags & _c.HAS_MIN else None,
                       info.max_available if info.flags & _c.HAS_MAX else None,
                       info.code, bool(info.frozen & 1), bool(info.frozen & 2), bool(info.closed))

    def _encode(self, payment: Payment, level: Level, timeout: float) -> _c.Payment:
        postings = self._encode_postings(payment.postings)
        guards = [lease._grant().guard for lease in payment.guards]
        high, low = divmod(_c.whole(payment.user_data, "user_data", _UINT128), 2**64)
        return _c.Payment(_c.whole(payment.code, "code", _c.UINT32), *_until(level, timeout),
                          _c.text(payment.id, "id"), _c.text(payment.reference, "reference"),
                          (_c.Posting * len(postings))(*postings),
                          (_c.Guard * len(guards))(*guards) if guards else None,
                          len(postings), len(guards), (low, high))

    def _encode_or_refuse(self, payment: Payment, level: Level, timeout: float) -> _c.Payment | Error:
        """Returns the error if it concerns only this payment, as a missing account does."""
        try:
            return self._encode(payment, level, timeout)
        except BadArgument:
            raise
        except Error as error:
            return error.with_traceback(None)  # a traceback would keep the book open

    def _encode_postings(self, postings: Sequence[Posting]) -> list[_c.Posting]:
        return [_c.Posting(self._find_for_posting(account), _SIDES.get(side, 0),
                           _c.whole(amount, "amount", _c.POSITIVE))
                for account, side, amount in postings]

    def _encode_info(self, info: PaymentInfo) -> _c.PaymentInfo:
        if info.refusal or info.kind not in ("payment", "capture"):
            raise BadArgument("of: expected an executed payment or capture, with its postings")
        high, low = divmod(info.user_data, 2**64)
        return _c.PaymentInfo(0, info.kind == "capture", info.code, info.position, len(info.postings),
                              (low, high), info.time_ms, tuple(self._encode_postings(info.postings)),
                              b"", b"", _c.text(info.reference, "of"), info.incarnation,
                              _c.text(info.id, "of"), _c.text(info.related, "of"))

    def _decode(self, info: _c.PaymentInfo) -> PaymentInfo:
        postings = tuple(Posting(self._describe(each.account).id,
                                 "debit" if each.side == _c.DEBIT else "credit", each.amount)
                         for each in info.postings[:info.posting_count])
        refusal = _c.code_name(info.refusal).decode() if info.refusal else None
        decoded = PaymentInfo(_c.decoded(info.whole_id), refusal, info.position, info.time_ms, postings,
                              _KINDS.get(info.kind) if postings else None, _c.decoded(info.whole_related),
                              _c.decoded(info.reference), info.code,
                              info.user_data[1] << 64 | info.user_data[0])
        decoded.incarnation = info.incarnation
        decoded.user = _c.decoded(info.user)
        return decoded


def _place(name: str, directory: Directory) -> tuple[bytes, bytes | None]:
    directory = directory or os.environ.get("CASBOOK_DIR")
    return _c.text(name, "name"), _c.text(os.fspath(directory), "directory") if directory else None


def _until(level: Level, timeout: float) -> tuple[int, int]:
    # To C a time-out of 0 is the default.
    return _c.whole(level, "level", _LEVELS), _c.milliseconds(timeout, "timeout", _c.UINT32) or 1


def _terms(min_available: int | None, max_available: int | None) -> _c.Terms:
    terms = _c.Terms(_c.SET_LIMITS)
    if min_available is not None:
        terms.flags |= _c.HAS_MIN
        terms.min_available = _c.whole(min_available, "min_available", _c.INT64)
    if max_available is not None:
        terms.flags |= _c.HAS_MAX
        terms.max_available = _c.whole(max_available, "max_available", _c.INT64)
    return terms


def _receipt_or_error(result: _c.Result) -> Receipt | Error:
    return _c.make_error(result.code, result.message, result) if result.code else _receipt(result)


def _receipt(receipt: _c.Receipt | _c.Result) -> Receipt:
    return Receipt(receipt.position, receipt.time_ms, bool(receipt.replayed),
                   tuple(receipt.available[:receipt.available_count]))
