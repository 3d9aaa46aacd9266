"""A lease of a client, and the context managers that hold it."""
from __future__ import annotations

from asyncio import CancelledError
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import TYPE_CHECKING, Any, AsyncIterator, Callable, Iterator, Sequence

from ._extension import native
from .answers import Fence
from .errors import Error, LeaseLost
from .lease import LeaseState

if TYPE_CHECKING:
    from ._native import LeaseHandle

Send = Callable[[Sequence[object], object], Any]

# A block that is told to stop waits only briefly for its release, which continues in the background.
_STOPS = KeyboardInterrupt, SystemExit, CancelledError
_STOP_TIMEOUT_S = 1


class HeldLease:
    """A lease from Client.lease(). A native thread renews it, even while Python is busy.

    Pass it to Transfer.guard(). `fence` has its name and its fencing token.
    """

    def __init__(self, handle: LeaseHandle, fence: Fence) -> None:
        self._handle = handle
        self.fence = fence

    @property
    def state(self) -> LeaseState:
        """The current state. Reading it never blocks."""
        return LeaseState[native.read_lease(self._handle)[0].upper()]

    @property
    def held(self) -> bool:
        """True while the state is HELD. Stop the protected work when it becomes False."""
        return self.state is LeaseState.HELD

    @property
    def remaining(self) -> float:
        """The seconds for which no other owner can acquire the lease, unless it is revoked."""
        return native.read_lease(self._handle)[1]

    def _raise_if_lost(self, is_lost: bool) -> None:
        if is_lost:
            raise LeaseLost(f"lease {self.fence.lease!r} ended inside its block: {self.state.name.lower()}")


@contextmanager
def holding(send: Send, claim: Sequence[object], timeout: object) -> Iterator[HeldLease]:
    lease = HeldLease(*send(claim, timeout))
    try:
        yield lease
        lease._raise_if_lost(lease.state >= LeaseState.EXPIRED)
    except _STOPS:
        timeout = _STOP_TIMEOUT_S
        raise
    finally:
        with suppress(Error):  # The client keeps trying, and the error would hide the block's own result.
            send(("ReleaseLease", lease._handle), timeout)
    lease._raise_if_lost(lease.state is LeaseState.REVOKED)  # By URL, only the release may show that.


@asynccontextmanager
async def holding_async(send: Send, claim: Sequence[object], timeout: object) -> AsyncIterator[HeldLease]:
    lease = HeldLease(*await send(claim, timeout))
    try:
        yield lease
        lease._raise_if_lost(lease.state >= LeaseState.EXPIRED)
    except _STOPS:
        timeout = _STOP_TIMEOUT_S
        raise
    finally:
        with suppress(Error):
            await send(("ReleaseLease", lease._handle), timeout)
    lease._raise_if_lost(lease.state is LeaseState.REVOKED)  # By URL, only the release may show that.
