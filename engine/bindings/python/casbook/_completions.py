"""Wakes the asyncio tasks whose requests have ended."""
from __future__ import annotations

import itertools
from asyncio import AbstractEventLoop, Future, get_running_loop, sleep
from typing import Any, Sequence

from ._extension import ClientHandle, Extension, LeaseHandle
from .errors import Error


class Completions:
    """Serves any number of event loops. Each polls the client's descriptor only while it has open requests.

    So a loop does not keep an idle client alive, and does not spin on a closed one.
    """

    def __init__(self, native: Extension, handle: ClientHandle) -> None:
        self._native = native
        self._handle = handle
        self._fork_count = native.count_forks()
        self._tags = itertools.count()
        self._waiters: dict[int, Future[None]] = {}
        self._tags_by_loop: dict[AbstractEventLoop, set[int]] = {}

    async def call(self, request: Sequence[object] | LeaseHandle, timeout: object) -> Any:
        loop = get_running_loop()
        if self._fork_count != self._native.count_forks():
            self._forget_parent()
        tag = next(self._tags)
        # The waiter comes first, because the loop of another thread may collect the outcome at once.
        ended = self._waiters[tag] = loop.create_future()
        try:
            answer = self._native.submit(self._handle, request, timeout, tag)
            if answer is not ...:
                return answer
            self._watch(loop, tag)
            await ended
            return self._native.take(self._handle, tag)
        except BaseException as error:
            self._native.abandon(self._handle, tag)
            if isinstance(error, Error) and not ended.done():
                await sleep(0)  # Only the loop empties a full queue, so it must run before the caller retries.
            raise
        finally:
            self._waiters.pop(tag, None)
            self._unwatch(loop, tag)

    def _forget_parent(self) -> None:
        """The tags continue, so a task that was copied from the parent cannot take the outcome of another."""
        waiters: dict[int, Future[None]] = {}
        tags_by_loop: dict[AbstractEventLoop, set[int]] = {}
        fork_count = self._native.count_forks()
        if self._fork_count != fork_count:  # No other thread runs between this check and the assignment.
            self._fork_count, self._waiters, self._tags_by_loop = fork_count, waiters, tags_by_loop

    def _watch(self, loop: AbstractEventLoop, tag: int) -> None:
        if loop not in self._tags_by_loop:
            loop.add_reader(self._native.descriptor(self._handle), self._wake_ended, loop)
            self._tags_by_loop[loop] = set()
        self._tags_by_loop[loop].add(tag)

    def _unwatch(self, loop: AbstractEventLoop, tag: int) -> None:
        tags = self._tags_by_loop.get(loop)
        if tags is None:
            return
        tags.discard(tag)
        # A forked child shares its parent's epoll instance.
        if not tags and self._fork_count == self._native.count_forks():
            del self._tags_by_loop[loop]
            loop.remove_reader(self._native.descriptor(self._handle))
            self._wake_ended(loop)  # This drops the outcomes of abandoned requests, which may be leases.

    def _wake_ended(self, loop: AbstractEventLoop) -> None:
        try:
            for tag in self._native.list_ended(self._handle):
                if (waiter := self._waiters.get(tag)) is None:
                    continue
                if waiter.get_loop() is loop:
                    _wake(waiter)
                else:
                    self._wake_elsewhere(waiter, tag)
        except BaseException:  # A signal handler has raised, and the descriptor is no longer readable.
            loop.call_soon(self._wake_ended, loop)
            raise

    def _wake_elsewhere(self, waiter: Future[None], tag: int) -> None:
        try:
            waiter.get_loop().call_soon_threadsafe(_wake, waiter)
            self._waiters.pop(tag, None)  # A loop that is stopped must not be woken again and again.
        except RuntimeError:  # The loop was closed without cancelling its tasks.
            self._native.abandon(self._handle, tag)


def _wake(waiter: Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)
