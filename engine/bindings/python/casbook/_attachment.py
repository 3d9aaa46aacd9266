"""One mapping of a book's file, with the sessions and account handles that are valid in it."""
from __future__ import annotations

import ctypes
import os
from typing import Any, Callable

from . import _c
from ._arguments import identifier
from .errors import BadArgument, Error, Refused
from .values import Account, AccountId, Route

_IDLE_SESSIONS_MAX = 4  # all processes share the book's sessions

# Only for an early error. The library also refuses a child that has run no hook of Python.
_forks: list[None] = []
os.register_at_fork(after_in_child=lambda: _forks.append(None))


class Attachment:
    """Thread-safe. A call must use one Attachment throughout."""

    def __init__(self, handle: _c.Handle) -> None:
        self._open: _c.Handle | None = handle
        self._sessions: list[_c.Handle] = []  # idle ones; pop() and append() are atomic
        self._accounts: dict[bytes, _c.Account] = {}
        self._accounts_missed = _c.accounts_missed
        self._scales: dict[bytes, int] = {}  # by the account's handle
        self._fork_count = len(_forks)
        self.is_replaced = False  # its Book has attached another file

    @property
    def handle(self) -> _c.Handle:
        if (handle := self._open) is None:
            raise BadArgument("this Book was closed: attach the book again")
        return handle

    def close(self) -> None:
        self._open, self._sessions = None, []

    def raise_if_forked(self) -> None:
        if self._fork_count != len(_forks):
            raise _c.make_own_error(_c.FORKED, "the book was attached before a fork. Attach it again in this process")

    def has_moved(self) -> bool:
        try:
            _c.position(self.handle, ctypes.c_uint64())
        except Error as error:
            return error.code == "book_moved"
        return False

    def commit(self, call: Callable[..., None], *arguments: Any) -> None:
        """Runs call(session, *arguments)."""
        idle = self._sessions
        try:
            session = idle.pop()
        except IndexError:
            session = _c.Handle(_c.session_close, _c.session_open, self.handle)
        try:
            call(session, *arguments)
        finally:
            if len(idle) < _IDLE_SESSIONS_MAX:
                idle.append(session)
            del session, idle  # a traceback would keep them open

    def change(self, options: _c.ChangeOptions, call: Callable[..., None], *arguments: Any) -> None:
        """Works like commit(), for the calls on ledgers and accounts."""
        self.commit(_call_with_options, options, call, *arguments)

    def find(self, account: AccountId) -> _c.Account:
        id = account_text(account)
        if self._accounts_missed != _c.accounts_missed:
            self._accounts_missed = _c.accounts_missed
            self._accounts = {}
        found = self._accounts.get(id)
        if found is None:
            try:
                _c.find_account(self.handle, id, found := _c.Account())
            except Refused as error:
                error.args = (f"{error}: account {_c.decoded(id)!r}",)
                raise
            self._accounts[id] = found
        return found

    def find_for_posting(self, account: AccountId) -> _c.Account:
        """A retry has to reach the book even if one of its accounts is in another group by now."""
        try:
            return self.find(account)
        except Refused as error:
            if error.code != "account_missing" or self.route(account).is_here:
                raise
        _c.remote_account(account_text(account), remote := _c.Account())
        return remote

    def describe(self, account: _c.Account) -> _c.AccountInfo:
        _c.describe_account(self.handle, account, info := _c.AccountInfo())
        return info

    def scale_of(self, account: _c.Account) -> int:
        handle = bytes(account)
        if handle not in self._scales:
            self._scales[handle] = self.describe(account).scale
        return self._scales[handle]

    def route(self, account: AccountId) -> Route:
        slot, group, is_here = (ctypes.c_uint32() for _ in range(3))
        _c.route(self.handle, account_text(account, "id"), slot, group, is_here)
        return Route(slot.value, group.value, bool(is_here.value))


def _call_with_options(session: _c.Handle, options: _c.ChangeOptions, call: Callable[..., None],
                       *arguments: Any) -> None:
    try:
        _c.set_change_options(session, options)
        call(session, *arguments)
    finally:
        del session  # a traceback would keep it open


def account_text(account: AccountId, argument: str = "account") -> bytes:
    return identifier(account.id if isinstance(account, Account) else account, argument)
