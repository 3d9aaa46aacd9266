"""A lease as a context manager."""
from __future__ import annotations

import asyncio
import contextlib
import enum
import math
import threading
import time
from concurrent.futures import Future
from typing import Callable, Iterator

from . import _c
from ._attachment import Attachment
from .errors import BadArgument, Error, LeaseLost, Refused

_NO_TOKEN = 2**63 - 1  # the last position of the last term


class LeaseState(enum.IntEnum):
    HELD = 0
    REVOKING = 1  # still held, but the holder was asked to release it
    IN_DOUBT = 2  # no renewal has succeeded for half the TTL
    EXPIRED = 3  # this state and all later ones are final
    REVOKED = 4
    SUPERSEDED = 5
    RELEASED = 6


class WaitingRoom:
    """Limits the sessions that one Book's waiters use, so that a holder can still get one to pay with.

    Four waiters queue in the book. The others poll from here rather than block, because one of them may
    hold the lease that those four want, and need another lease that is free.
    """

    def __init__(self) -> None:
        self._in_line, self._trying = threading.Semaphore(4), threading.Semaphore(2)

    def acquire(self, attempt: Callable[[float], None], wait: float) -> None:
        """Calls attempt(seconds to wait) until it succeeds, or `wait` is over."""
        deadline, pause = time.monotonic() + wait, 0.0
        while not self._in_line.acquire(timeout=pause):
            pause = min(deadline - time.monotonic(), 0.1)
            try:
                with self._trying:  # the last attempt waits briefly, so that it fails with wait_timeout
                    return attempt(0 if pause > 0 else min(wait, 0.001))
            except Refused as refusal:
                if refusal.code != "lease_held" or pause <= 0:
                    raise
        try:
            attempt(max(deadline - time.monotonic(), min(wait, 0.001)))
        finally:
            self._in_line.release()


class Lease:
    """A lease from Book.lease(), which can be used in one `with` or `async with` block.

    A native thread renews it, even while Python is busy. If the process dies, the lease is free at
    once. Leaving the block raises LeaseLost if the lease ended inside the block.
    """

    def __init__(self, name: str, attach: Callable[[], Attachment],
                 acquire: Callable[[Attachment, _c.Handle], None]) -> None:
        self.name = name
        self._attach = attach
        self._book = attach()
        self._acquire = [acquire]  # pop() is atomic, so only one thread can acquire
        self._handle: _c.Handle | None = _c.Handle(_c.lease_free, _c.lease_new)
        self._last = _c.Grant(LeaseState.RELEASED)  # reported after the handle is freed

    @property
    def state(self) -> LeaseState:
        """The current state, computed from the book and the clock at each access."""
        return LeaseState(self._grant().state)

    @property
    def held(self) -> bool:
        """True while the state is HELD. Stop the protected work when it becomes False."""
        return self.state is LeaseState.HELD

    @property
    def token(self) -> int:
        """The fencing token. Each later grant has a greater token."""
        return int(self._grant().guard.token)

    @property
    def remaining(self) -> float:
        """The seconds for which no other owner can acquire the lease, unless it is revoked."""
        left: int = self._grant().remaining_ms
        return math.inf if left == _c.FOREVER else left / 1000

    def __enter__(self) -> Lease:
        with self._waiting() as granted:
            granted.result()
        return self

    async def __aenter__(self) -> Lease:
        with self._waiting() as granted:
            await asyncio.wrap_future(granted)
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        grant = self._grant()
        was_lost = grant.state >= LeaseState.EXPIRED
        self._last = _c.Grant(grant.state if was_lost else LeaseState.RELEASED, grant.guard)
        self._release()
        if was_lost and kind is None:
            raise LeaseLost(f"lease {self.name!r} ended inside its block: {self.state.name.lower()}")

    async def __aexit__(self, kind: object, *_: object) -> None:
        self.__exit__(kind)

    def _guard(self) -> _c.Guard:
        guard: _c.Guard = self._grant().guard
        # In a book that has replaced this lease's book, another holder can have the same token.
        return _c.Guard(guard.place, _NO_TOKEN) if self._book.is_replaced else guard

    def _grant(self) -> _c.Grant:
        self._book.raise_if_forked()
        if (handle := self._handle) is None:
            return self._last
        _c.lease_grant(handle, grant := _c.Grant())
        return grant

    def _release(self) -> None:
        handle, self._handle = self._handle, None
        with contextlib.suppress(Error):  # renewals stop anyway, so the lease expires
            _c.release(handle)

    @contextlib.contextmanager
    def _waiting(self) -> Iterator[Future[None]]:
        """Waits in a thread, so that ^C and cancellation end the wait. It avoids a thread pool,
        because waiters could occupy all its threads and starve the holder."""
        book = self._attach()
        try:
            acquire = self._acquire.pop()
        except IndexError:
            raise BadArgument("this lease was already used: call Book.lease() for each block") from None
        self._book = book
        granted: Future[None] = Future()
        granted.set_running_or_notify_cancel()

        def run(handle: _c.Handle) -> None:
            try:
                acquire(book, handle)
                granted.set_result(None)
            except Exception as error:
                granted.set_exception(error)

        try:
            threading.Thread(target=run, args=[self._handle], daemon=True).start()
            yield granted
        except BaseException:
            self._release()
            raise
