"""A lease of a client, and the context managers that hold it."""
from __future__ import annotations

import math
import threading
import time
from asyncio import CancelledError
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import Any, AsyncIterator, Callable, Iterator, Sequence

from ._arguments import Duration
from ._bridge import to_milliseconds
from ._extension import Extension, LeaseHandle
from .answers import Fence
from .errors import Error, LeaseLost
from .values import LeaseState

Send = Callable[[Any, Any], Any]

# A block that is told to stop waits only briefly for its release, which continues in the background.
_STOPS = KeyboardInterrupt, SystemExit, CancelledError
_STOP_TIMEOUT_S = 1
_SIGNAL_CHECK_MS = 50  # The main thread runs signal handlers only between native waits.


class HeldLease:
    """A lease from Client.lease() or Client.lock(). A native thread renews it, even while Python is busy.

    Pass it to Transfer.guard(). `fences` has the fencing token of each name, in sorted order. The lease of a lock on
    several names ends as soon as one of them is lost.
    """

    def __init__(self, native: Extension, handle: LeaseHandle, *fences: Fence, send_async: Send | None = None) -> None:
        self._native = native
        self._handle = handle
        self._send_async = send_async
        self.fences = fences

    @property
    def fence(self) -> Fence:
        """The name and the fencing token. Raises ValueError if there are several, since one would guard too little."""
        if len(self.fences) != 1:
            raise ValueError("a lock on several names has a fence for each: pass its lease to guard(), or use fences")
        return self.fences[0]

    @property
    def state(self) -> LeaseState:
        """The current state. Reading it never blocks."""
        return LeaseState[self._native.read_lease(self._handle)[0].upper()]

    @property
    def held(self) -> bool:
        """True while the state is HELD. Stop the protected work when it becomes False."""
        return self.state is LeaseState.HELD

    @property
    def remaining(self) -> float:
        """The seconds for which no other owner can acquire the lease, unless it is revoked."""
        return self._native.read_lease(self._handle)[1]

    def wait_for_loss(self, timeout: Duration | None = None) -> bool:
        """Blocks until the lease is being revoked or has ended, also by a release. Returns False after a timeout."""
        left_ms = to_milliseconds(math.inf if timeout is None else timeout, "timeout")
        step_ms = _SIGNAL_CHECK_MS if threading.current_thread() is threading.main_thread() else left_ms
        end_ms = time.monotonic_ns() // 10**6 + left_ms
        while not self._native.wait_for_loss(self._handle, min(left_ms, step_ms)):
            left_ms = end_ms - time.monotonic_ns() // 10**6
            if left_ms <= 0:
                return False
        return True

    async def wait_for_loss_async(self) -> None:
        """Works like wait_for_loss() for a lease of an AsyncClient, and needs no thread."""
        if self._send_async is None:
            raise TypeError("wait_for_loss_async() needs a lease of an AsyncClient")
        with suppress(Error):  # The client is closed, which ends the lease too.
            await self._send_async(self._handle, None)

    def _has_ended(self) -> bool:
        return self.state >= LeaseState.EXPIRED

    def _was_taken(self) -> bool:
        """Returns whether the lease has ended other than by a release. By URL, only the release may show that."""
        return LeaseState.EXPIRED <= self.state < LeaseState.RELEASED

    def _raise_if_lost(self, is_lost: bool) -> None:
        if is_lost:
            names = ", ".join(repr(fence.lease) for fence in self.fences)
            raise LeaseLost(f"lease {names} ended while it was held: {self.state.name.lower()}")


@contextmanager
def holding(native: Extension, send: Send, claim: Sequence[object], timeout: object) -> Iterator[HeldLease]:
    lease = HeldLease(native, *send(claim, timeout))
    try:
        yield lease
        lease._raise_if_lost(lease._has_ended())
    except _STOPS:
        timeout = _STOP_TIMEOUT_S
        raise
    finally:
        with suppress(Error):  # The client keeps trying, and the error would hide the block's own result.
            send(("ReleaseLease", lease._handle), timeout)
    lease._raise_if_lost(lease._was_taken())


@asynccontextmanager
async def holding_async(native: Extension, send: Send, claim: Sequence[object],
                        timeout: object) -> AsyncIterator[HeldLease]:
    lease = HeldLease(native, *await send(claim, timeout), send_async=send)
    try:
        yield lease
        lease._raise_if_lost(lease._has_ended())
    except _STOPS:
        timeout = _STOP_TIMEOUT_S
        raise
    finally:
        with suppress(Error):
            await send(("ReleaseLease", lease._handle), timeout)
    lease._raise_if_lost(lease._was_taken())
