"""The locks of Client and AsyncClient. The native client takes the leases, and _lock_entries.py knows their holders."""
from __future__ import annotations

import asyncio
import math
import sys
from contextlib import suppress
from types import FrameType
from typing import Any, Coroutine, Sequence

from ._arguments import Duration, Id
from ._bridge import to_id
from ._extension import Extension
from ._keepers import make_keeper
from ._lock_entries import BlockExit, Caller, Entry, find_unclaimed_entry
from .answers import Fence
from .errors import Error, LeaseLost
from .held_lease import HeldLease, Send

_RELEASE_S = 1
_LOST_ENTRIES_MAX = 64  # A thread that never releases its lost locks keeps no more of them.


class _Lock:
    def __init__(self, native: Extension, send: Send, client: object, names: Sequence[Id], ttl: Duration | None,
                 value: str) -> None:
        self._native = native
        self._send = send
        self._client = client
        self._names = frozenset(to_id(name, "name") for name in names)
        self._ttl = ttl
        self._value = value
        self._keeper = make_keeper()

    @property
    def lease(self) -> HeldLease:
        """The caller's lease, for Transfer.guard(). Raises RuntimeError if the caller has not acquired the lock."""
        return self._expect(self._find_own_entry()).lease

    @property
    def fence(self) -> Fence:
        """The fencing token of the caller's lease. A re-entry keeps it."""
        return self.lease.fence

    @property
    def held(self) -> bool:
        """True if the caller has acquired the lock, and its lease has not ended."""
        entry = self._find_own_entry()
        if entry is not None and not entry.lease._has_ended():
            return True
        if entry is not None:
            entry.may_be_forgotten = True
        for entry in self._list_own_entries():
            entry.is_loss_known = entry.lease._has_ended()
        return False

    def _list_own_entries(self) -> list[Entry]:
        return [entry for entry in Caller().list_entries(self._client) if entry.names == self._names]

    def _find_own_entry(self) -> Entry | None:
        return next(reversed(self._list_own_entries()), None)

    def _expect(self, entry: Entry | None) -> Entry:
        if entry is None:
            raise RuntimeError(f"the caller has not acquired the lock {', '.join(map(repr, sorted(self._names)))}. "
                               "To hold a lock across threads or tasks, use a `with` block, and pass its lease")
        return entry

    def _begin(self, wait: Duration, block_frame: FrameType | None) -> tuple[Entry, Sequence[object], list[Entry]]:
        """Returns the new entry, its request, and the entries that it re-enters."""
        caller = Caller()
        entries = caller.list_entries(self._client)
        outer = []
        for entry in entries:
            overlaps = bool(entry.names & self._names)
            is_given_up = entry.is_loss_known and not entry.is_block
            if is_given_up and (overlaps and entry.may_be_forgotten or len(entries) > _LOST_ENTRIES_MAX):
                entry.close()
            elif overlaps and not is_given_up:
                outer.append(entry)
        entry = Entry(self._native, self._client, self, self._names, caller, block_frame is not None)
        # A pool ends its idle threads, so the work may continue elsewhere in a generator, or until __exit__().
        if block_frame is None:
            entry.close_with(caller.worker, *caller.generators)
        elif not BlockExit.attach(entry, block_frame):
            entry.close_with(caller.worker, *caller.generators, self._keeper)
        held = [fence for one in outer for fence in one.lease.fences]
        return entry, ("AcquireLock", tuple(self._names), self._ttl, wait, self._value, held), outer

    def _fail(self, entry: Entry, outer: list[Entry], error: BaseException) -> bool:
        """Returns False if the lock is busy or the book is unreachable. Otherwise it raises."""
        entry.close()
        if not isinstance(error, Error):
            raise error
        if error.code == LeaseLost.code:
            for one in outer:
                one.is_loss_known = one.lease._has_ended()
            raise LeaseLost(str(error)) from None
        if entry.is_block or not (error.must_retry or error.code == "lease_held"):
            raise error
        return False

    def _find_ending(self, block: list[Entry] | None) -> tuple[Entry, bool]:
        """Returns the entry that a block or release() ends, and whether its lease had ended."""
        entry = block.pop() if block else None
        if entry is None or not entry.is_current():
            entry = self._expect(self._find_own_entry() or find_unclaimed_entry(self, block is not None))
        return entry, entry.may_be_mistaken or entry.lease._has_ended()


def _choose_wait(blocking: bool, timeout: Duration | None) -> Duration:
    if timeout is None or timeout == -1:
        return math.inf if blocking else 0
    if not blocking:
        raise ValueError("a call that does not block cannot have a timeout")
    return timeout


class LeaseLock(_Lock):
    """A fair, re-entrant lock from Client.lock().

        with shop.lock("account:alice", "account:bob") as lease:
            shop.pay(payment.guard(lease))

    It takes several names in sorted order, so locks with names in common cannot deadlock. A `with` block releases
    its own acquisition, in whichever thread it ends. What acquire() has taken is released when its thread ends, and
    not while a generator that was running at the call still exists.

    A holder re-enters a name through any lock of the same client. That needs the same generator, or else the same
    thread, context and ThreadPoolExecutor job. So a function that runs through asyncio.to_thread() has to wait.
    """

    def acquire(self, blocking: bool = True, timeout: Duration | None = None) -> bool:
        """Waits for the lock, also through outages, and returns False if the time is over first.

        If the book does not respond, that takes 0.1 s longer, and at least a second. It raises RuntimeError in an
        event loop, and Declined or Unresolved if a retry cannot help.

        It raises LeaseLost if it would re-enter a lease that has ended. Once that or `held` has reported the loss of
        what acquire() had taken, the next call takes a new lease.
        """
        return self._acquire(_choose_wait(blocking, timeout), None) is not None

    def release(self) -> None:
        """Undoes one acquisition, and then raises LeaseLost if the lease had ended.

        The last one waits up to a second for the book, and the client then keeps trying. It raises RuntimeError if
        the caller has not acquired the lock.
        """
        self._release(*self._find_ending(None))

    def __enter__(self) -> HeldLease:
        lease = self._acquire(math.inf, sys._getframe(1))
        assert lease is not None
        return lease

    def _end_block(self, kind: type[BaseException] | None, *_: object, block: list[Entry]) -> None:
        with suppress(LeaseLost, RuntimeError) if kind else suppress():  # The block's own exception goes first.
            self._release(*self._find_ending(block))

    __exit__ = BlockExit(_end_block)

    def _acquire(self, wait: Duration, block_frame: FrameType | None) -> HeldLease | None:
        if asyncio._get_running_loop() is not None:
            raise RuntimeError("a lock of Client would block the event loop, and so the task that holds it: "
                               "use AsyncClient, or run the whole block through asyncio.to_thread()")
        entry, request, outer = self._begin(wait, block_frame)
        try:
            entry.answer = self._send(request, None)
            entry.open(HeldLease(self._native, *entry.answer))
            return entry.lease
        except BaseException as error:
            self._fail(entry, outer, error)
            return None

    def _release(self, entry: Entry, had_ended: bool) -> None:
        try:
            entry.has_left = True
            with suppress(Error):
                self._send(("ReleaseLease", entry.lease._handle), _RELEASE_S)
        finally:
            entry.close()
        entry.lease._raise_if_lost(had_ended or entry.lease._was_taken())


class AsyncLeaseLock(_Lock):
    """The lock of AsyncClient.lock(). It works like LeaseLock, for `await` and `async with`.

    It belongs to the task that calls acquire(), even if asyncio.wait_for() runs the call in another, and is released
    when that task ends. A task that the holder starts does not hold the lock, so pass it the lease.
    """

    def acquire(self, blocking: bool = True, timeout: Duration | None = None) -> Coroutine[Any, Any, bool]:
        """Works like LeaseLock.acquire(). A cancelled call leaves the line, and leaves no lease behind."""
        return self._acquire(*self._begin(_choose_wait(blocking, timeout), None))

    def release(self) -> asyncio.Future[None]:
        """Works like LeaseLock.release(). Await it to learn of a loss. A cancelled call still releases the lease."""
        return asyncio.shield(self._start_release(None, reports_loss=True))

    def __aenter__(self) -> Coroutine[Any, Any, HeldLease]:
        return self._enter_block(*self._begin(math.inf, sys._getframe(1)))

    def _end_block(self, kind: type[BaseException] | None, *_: object, block: list[Entry]) -> Coroutine[Any, Any, None]:
        return self._start_release(block, reports_loss=kind is None)  # The block's own exception goes first.

    __aexit__ = BlockExit(_end_block)

    async def _acquire(self, entry: Entry, request: Sequence[object], outer: list[Entry]) -> bool:
        try:
            entry.answer = await self._send(request, None)
            entry.open(HeldLease(self._native, *entry.answer, send_async=self._send))
            return True
        except BaseException as error:
            return self._fail(entry, outer, error)

    async def _enter_block(self, entry: Entry, request: Sequence[object], outer: list[Entry]) -> HeldLease:
        await self._acquire(entry, request, outer)
        return entry.lease

    def _start_release(self, block: list[Entry] | None, reports_loss: bool) -> Coroutine[Any, Any, None]:
        entry, had_ended = self._find_ending(block)
        entry.has_left = True
        release = self._release(entry, had_ended, reports_loss)
        entry.close_with(release)  # It may never be awaited.
        return release

    async def _release(self, entry: Entry, had_ended: bool, reports_loss: bool) -> None:
        try:
            with suppress(Error):
                await self._send(("ReleaseLease", entry.lease._handle), _RELEASE_S)
        finally:
            entry.close()
        entry.lease._raise_if_lost(reports_loss and (had_ended or entry.lease._was_taken()))
