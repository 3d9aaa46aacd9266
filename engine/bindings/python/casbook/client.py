"""The clients for payment services."""
from __future__ import annotations

import asyncio
from functools import partial

from ._arguments import Duration, Id
from ._completions import Completions
from ._operations import Call, Operations
from ._pages import AsyncPages, Pages
from ._signatures import AsyncCalls, BlockingCalls, mark_requests_as_coroutines
from .held_lease import holding, holding_async
from .lease_lock import AsyncLeaseLock, LeaseLock


class Client(Operations, BlockingCalls):
    """A blocking client, which is thread-safe, is durable by default, and retries by itself.

        with casbook.Client("shop") as shop:  # or "redis://pay-1,pay-2,pay-3"
            shop.pay(Transfer("order-17", "EUR").debit("alice", 2500).credit("shop", 2500))

    A request returns its answer, or raises Declined or Unresolved. An exception of a signal handler, such as
    KeyboardInterrupt, cancels the request and leaves it unresolved. A forked child can keep using the client,
    which then has none of the parent's leases and requests.

    An ID is a str, an int or a UUID. An amount is an int in minor units, unless its name ends in _major.
    A duration is a timedelta or a number of seconds.
    """

    _make_pages = Pages
    _make_holding = staticmethod(holding)

    def _make_call(self) -> Call:
        return partial(self._native.call, self._handle)

    def lock(self, name: Id, *more_names: Id, ttl: Duration | None = None, value: str = "") -> LeaseLock:
        """Returns a lock on up to 16 names, without acquiring it. The other arguments work as in lease()."""
        return LeaseLock(self._native, self._call, self._identity, (name, *more_names), ttl, value)

    def close(self) -> None:
        """Ends all open and later requests as Unresolved, and releases the leases. Idempotent."""
        self._native.close(self._handle)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient(Operations, AsyncCalls):
    """A client with the methods of Client, for `await`, `async for` and `async with`.

    A waiting request needs no thread. Cancelling its task cancels the request and leaves it unresolved.
    Several event loops can share one client.

    Only the constructor blocks. In a loop that is already serving, call it with asyncio.to_thread().
    """

    _make_pages = AsyncPages
    _make_holding = staticmethod(holding_async)

    def _make_call(self) -> Call:
        return Completions(self._native, self._handle).call

    def lock(self, name: Id, *more_names: Id, ttl: Duration | None = None, value: str = "") -> AsyncLeaseLock:
        """Returns a lock on up to 16 names, without acquiring it. The other arguments work as in lease()."""
        return AsyncLeaseLock(self._native, self._call, self._identity, (name, *more_names), ttl, value)

    async def close(self) -> None:
        """Ends all open and later requests as Unresolved, and releases the leases. Idempotent."""
        try:
            closing = asyncio.get_running_loop().run_in_executor(None, self._native.close, self._handle)
        except RuntimeError:  # Executors take no more work once the main thread has returned.
            self._native.close(self._handle)
        else:
            await asyncio.shield(closing)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


mark_requests_as_coroutines(AsyncClient)
