"""The locks of Client and AsyncClient."""
from __future__ import annotations

import asyncio
import math
import os
import threading
import time
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Coroutine, Sequence

from ._arguments import Duration, Id
from ._bridge import to_id, to_milliseconds
from ._extension import Extension
from .answers import Fence
from .errors import Error, LeaseLost
from .held_lease import HeldLease, Send

_ATTEMPT_S_MIN = 1  # A grant must become durable, so even an attempt without a wait gets this long.
_ANSWER_S = 0.1  # The answer to a wait that has run out may take this long.
_RETRY_PAUSE_S = 0.05
_RELEASE_S = 1


@dataclass
class Entries:
    """Counts how often a thread or a task has acquired a lock."""

    lease: HeldLease
    count: int = 1


Holders = dict[tuple[object, str], Entries]  # by the process with its thread or task, and the name of the lease


class _Wait:
    """The times of one acquisition. The client retries through outages by itself, but not if its queue is full."""

    def __init__(self, blocking: bool, timeout: Duration | None) -> None:
        if timeout is None or timeout == -1:
            seconds = math.inf if blocking else 0
        elif blocking:
            seconds = to_milliseconds(timeout, "timeout") / 1000
        else:
            raise ValueError("a call that does not block cannot have a timeout")
        self._end = time.monotonic() + seconds
        self.timeout = max(_ANSWER_S, _ATTEMPT_S_MIN - seconds)

    @property
    def left(self) -> float:
        return max(self._end - time.monotonic(), 0)

    def continues_after(self, error: Error) -> bool:
        """Returns whether to ask again. Raises the error if it is neither a busy lock nor an outage."""
        if not error.must_retry and error.code != "lease_held":
            raise error
        return error.must_retry and self.left > 0


class _Lock:
    def __init__(self, native: Extension, send: Send, holders: Holders, name: Id, ttl: Duration | None,
                 value: str) -> None:
        self._native = native
        self._send = send
        self._holders = holders
        self._name = to_id(name, "name")
        self._ttl = ttl
        self._value = value

    @property
    def lease(self) -> HeldLease:
        """The caller's lease. Raises RuntimeError if the caller has not acquired the lock."""
        return self._find_own_entries().lease

    @property
    def fence(self) -> Fence:
        """The caller's fencing token, for Transfer.guard(). A re-entry keeps it."""
        return self.lease.fence

    @property
    def held(self) -> bool:
        """True if the caller has acquired the lock, and its lease has not ended."""
        entries = self._holders.get(self._find_key())
        return entries is not None and not entries.lease._has_ended()

    def _find_key(self) -> tuple[object, str]:
        raise NotImplementedError

    def _find_own_entries(self) -> Entries:
        entries = self._holders.get(self._find_key())
        if entries is None:
            raise RuntimeError(f"the caller has not acquired the lock {self._name!r}")
        return entries

    def _try_reenter(self, key: tuple[object, str]) -> bool:
        entries = self._holders.get(key)
        if entries is None:
            return False
        entries.lease._raise_if_lost(entries.lease._has_ended())
        entries.count += 1
        return True

    def _make_claim(self, wait: _Wait) -> Sequence[object]:
        return "AcquireLease", self._name, self._ttl, wait.left, 1, None, self._value

    def _leave(self) -> Entries:
        entries = self._find_own_entries()
        entries.count -= 1
        if entries.count == 0:
            del self._holders[self._find_key()]
        return entries


class LeaseLock(_Lock):
    """A fair lock from Client.lock(), which is re-entrant for its thread like threading.RLock.

        with shop.lock("payouts") as lease:
            shop.pay(payout.guard(lease))

    All locks of one client that have the same name are the same lock. A thread that ends without releasing it
    keeps it until the client is closed.
    """

    def acquire(self, blocking: bool = True, timeout: Duration | None = None) -> bool:
        """Waits for the lock, also through outages, and returns False if the time is over first.

        If the book does not respond, that takes 0.1 s longer, and at least a second. It raises LeaseLost if the
        thread re-enters a lock whose lease has ended, and Declined or Unresolved if a retry cannot help.
        """
        wait = _Wait(blocking, timeout)
        key = self._find_key()
        if self._try_reenter(key):
            return True
        while True:
            try:
                handle, fence = self._send(self._make_claim(wait), wait.timeout)
                self._holders[key] = Entries(HeldLease(self._native, handle, fence))
                return True
            except Error as error:
                if not wait.continues_after(error):
                    return False
            time.sleep(_RETRY_PAUSE_S)

    def release(self) -> None:
        """Undoes one acquisition, and then raises LeaseLost if the lease had ended.

        The last one waits up to a second for the book, and the client then keeps trying. It raises RuntimeError if
        the thread has not acquired the lock.
        """
        entries = self._leave()
        had_ended = entries.lease._has_ended()
        if entries.count == 0:
            with suppress(Error):
                self._send(("ReleaseLease", entries.lease._handle), _RELEASE_S)
        entries.lease._raise_if_lost(had_ended or entries.lease._was_taken())

    def __enter__(self) -> HeldLease:
        self.acquire()
        return self.lease

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with suppress(LeaseLost) if kind else suppress():  # The block's own exception goes first.
            self.release()

    def _find_key(self) -> tuple[object, str]:
        return (os.getpid(), threading.current_thread()), self._name


class AsyncLeaseLock(_Lock):
    """The lock of AsyncClient.lock(). It works like LeaseLock, for `await` and `async with`.

    It belongs to the task that calls acquire(), even if asyncio.wait_for() runs the call in another. A task that
    the holder starts does not hold the lock, so pass it the lease.
    """

    def acquire(self, blocking: bool = True, timeout: Duration | None = None) -> Coroutine[Any, Any, bool]:
        """Works like LeaseLock.acquire(). A cancelled call leaves the line, and leaves no lease behind."""
        return self._acquire(self._find_key(), blocking, timeout)

    def release(self) -> asyncio.Future[None]:
        """Works like LeaseLock.release(). Await it to learn of a loss. A cancelled call still releases the lease."""
        entries = self._leave()
        return asyncio.shield(self._release(entries.lease, entries.count == 0))

    async def __aenter__(self) -> HeldLease:
        await self.acquire()
        return self.lease

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        entries = self._leave()
        with suppress(LeaseLost) if kind else suppress():  # The block's own exception goes first.
            await self._release(entries.lease, entries.count == 0)

    async def _acquire(self, key: tuple[object, str], blocking: bool, timeout: Duration | None) -> bool:
        wait = _Wait(blocking, timeout)
        if self._try_reenter(key):
            return True
        while True:
            try:
                handle, fence = await self._send(self._make_claim(wait), wait.timeout)
                self._holders[key] = Entries(HeldLease(self._native, handle, fence, self._send))
                return True
            except Error as error:
                if not wait.continues_after(error):
                    return False
            await asyncio.sleep(_RETRY_PAUSE_S)

    async def _release(self, lease: HeldLease, is_last: bool) -> None:
        had_ended = lease._has_ended()
        if is_last:
            with suppress(Error):
                await self._send(("ReleaseLease", lease._handle), _RELEASE_S)
        lease._raise_if_lost(had_ended or lease._was_taken())

    def _find_key(self) -> tuple[object, str]:
        return (os.getpid(), asyncio.current_task()), self._name
