"""Decides which work holds a lock, and releases the lock when that work has gone.

A thread is not one piece of work: a pool lends it to many, and a generator continues on any. So an entry belongs to
the code that runs within the generator that has made it, or else on its thread or task and in its context.
"""
from __future__ import annotations

import asyncio
import inspect
import sys
import threading
import weakref
from concurrent.futures import Future
from contextvars import ContextVar
from functools import partial
from types import FrameType
from typing import Any, Callable, Generic, Sequence, TypeVar

from ._extension import Extension
from .held_lease import HeldLease

T = TypeVar("T")
_GENERATOR_FLAGS = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR

_granted: dict[Entry, None] = {}  # the open entries that have a lease, oldest first
# A copy of a context has its entries too, so each entry also names its thread or task.
_of_context: ContextVar[tuple[Entry, ...]] = ContextVar("casbook lock entries", default=())
_of_thread = threading.local()


class _ThreadLife:
    """Is freed when its thread ends."""


def find_running_task() -> asyncio.Task[Any] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None


class Caller:
    """Where the calling code runs."""

    def __init__(self) -> None:
        self.task = find_running_task()
        self.worker = self.task or threading.current_thread()
        self.generators: list[FrameType] = []
        # A ThreadPoolExecutor runs all jobs of a thread in one context, so only the stack tells them apart.
        self.job: Future[Any] | None = None
        # A task that starts eagerly runs on its parent's stack.
        task_start = getattr(self.task.get_coro(), "cr_frame", None) if self.task else None
        frame = sys._getframe(1).f_back
        while frame is not None and frame is not task_start:
            if frame.f_code.co_flags & _GENERATOR_FLAGS:
                self.generators.append(frame)
            elif frame.f_code.co_name == "run" and frame.f_globals.get("__name__") == "concurrent.futures.thread":
                self.job = getattr(frame.f_locals.get("self"), "future", None)
            frame = frame.f_back

    def list_entries(self, client: object) -> list[Entry]:
        """Returns its entries, oldest first. Those from acquire() include what the thread's earlier jobs have left."""
        entries = [entry for entry in _of_context.get() if entry.worker is self.worker and entry in _granted
                   and (self.may_reenter(entry) or not (entry.is_block or entry.generator))]
        if self.generators:
            entries = [entry for entry in _granted.copy() if entry in entries or entry.generator in self.generators]
        return [entry for entry in entries if entry.client is client and entry.is_current()]

    def may_reenter(self, entry: Entry) -> bool:
        return entry.generator in self.generators or entry.is_of_job(self.job)


class Entry:
    """One acquisition of a lock. It is made before the request, so that no exception can leave a grant unowned."""

    lease: HeldLease

    def __init__(self, native: Extension, client: object, lock: object, names: frozenset[str], caller: Caller,
                 frame: FrameType, is_block: bool) -> None:
        self.client = client
        self.lock = lock
        self.names = names
        self.worker: object = caller.worker
        self.generator = frame if frame.f_code.co_flags & _GENERATOR_FLAGS else None
        self.is_block = is_block
        self.answer: Sequence[Any] = ()  # the lease's handle and its fences
        self.has_left = False
        self.is_loss_known = False
        self._is_closed = False
        self._native = native
        self._fork_count = native.count_forks()
        self._job = weakref.ref(caller.job) if caller.job else None
        self._keeper: weakref.ref[Any] | None = None
        self._task: asyncio.Task[Any] | None = None
        _of_context.set((*(entry for entry in _of_context.get() if not entry._is_closed), self))

    def is_current(self) -> bool:
        """Returns False once its work has left, and in a forked child."""
        return not self.has_left and self._fork_count == self._native.count_forks()

    def is_of_job(self, job: Future[Any] | None) -> bool:
        return self._job is None if job is None else self._job is not None and self._job() is job

    def close_with(self, keeper: object) -> None:
        """Closes it when `keeper` is freed."""
        self._keeper = weakref.ref(keeper, self.close)

    def close_with_worker(self, caller: Caller) -> None:
        self._task = caller.task
        if self._task:
            self._task.add_done_callback(self.close)
        else:
            self.close_with(vars(_of_thread).setdefault("life", _ThreadLife()))

    def open(self, lease: HeldLease) -> None:
        self.lease = lease
        _granted[self] = None
        if self._is_closed:  # Its task has ended, while another ran the request.
            self.close()

    def close(self, _: object = None) -> None:
        """Forgets it, and releases its lease unless that is done. If this is interrupted, the keeper repeats it."""
        self._is_closed = True
        if self.answer:
            self._native.release_soon(self.answer[0])
        _granted.pop(self, None)
        if self._task:
            self._task.remove_done_callback(self.close)
        self.worker = self.generator = self._task = self._keeper = None

    def _is_left_by_job(self) -> bool:
        job = self._job() if self._job else None
        return self._job is not None and (job is None or job.done())


def find_unclaimed_entry(lock: object, is_block: bool) -> Entry | None:
    """Returns an entry of this very object that code in any place may end.

    That is one from an explicit call of __enter__(), or from a pool's job that has ended, as after
    asyncio.to_thread(lock.acquire). Of several, only the newest can still have its lease, so it ends last.
    """
    for entry in _granted.copy():
        if entry.lock is lock and entry.is_block == is_block and entry.is_current():
            if entry._keeper is None if is_block else entry._is_left_by_job():
                return entry
    return None


class BlockExit(Generic[T]):
    """An __exit__ that knows the entry of its own block, in whichever thread or task it is called.

    `with` and ExitStack look it up just before they call __enter__, and keep it until the block has ended. So each
    lookup makes a new function, to which __enter__ gives its entry. The entry closes when that function is freed,
    even if a signal handler has raised before its first line.
    """

    def __init__(self, end_block: Callable[..., T]) -> None:
        self._end_block = end_block

    def __get__(self, lock: object, _: object = None) -> Callable[..., T]:
        block: list[Entry] = []
        end = partial(self._end_block, block=block) if lock is None else partial(self._end_block, lock, block=block)
        _of_thread.exit = weakref.ref(end), _identify_frame(sys._getframe(1))
        return end

    @staticmethod
    def attach(entry: Entry, frame: FrameType) -> None:
        """Gives the entry to the function that the code in this frame has just looked up, if there is one."""
        find_end, place = vars(_of_thread).pop("exit", (None, None))
        if place == _identify_frame(frame) and (end := find_end()) is not None:
            end.keywords["block"].append(entry)
            entry.close_with(end)


def _identify_frame(frame: FrameType) -> tuple[int, int]:
    return id(frame), id(frame.f_code)
