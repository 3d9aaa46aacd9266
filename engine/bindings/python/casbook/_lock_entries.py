"""Decides which work holds a lock, and releases the lock when that work has gone.

A thread is not one piece of work: a pool lends it to many, and a generator continues on any. So an entry belongs to
the code within any generator that was running when it was made, or else on its thread or task and in its
context.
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
from ._keepers import Keeper, find_generator_keeper, find_worker_keeper, make_keeper
from .held_lease import HeldLease

T = TypeVar("T")
_GENERATOR_FLAGS = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
_ASYNC_FLAGS = inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR

_granted: dict[Entry, None] = {}  # the open entries that have a lease, oldest first
# A copy of a context has its entries too, so each entry also names its thread or task.
_of_context: ContextVar[tuple[Entry, ...]] = ContextVar("casbook lock entries", default=())
_of_thread = threading.local()


def find_running_task() -> asyncio.Task[Any] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None


def _read_job(frame: FrameType) -> Future[Any] | None:
    variables = frame.f_locals
    job: Future[Any] | None = getattr(variables.get("self"), "future", None)
    # Before 3.13, the frame keeps this copy of its variables, which would form a cycle with the job's exception.
    if sys.version_info < (3, 13):
        variables.clear()
    return job


class Caller:
    """Where the calling code runs."""

    def __init__(self) -> None:
        task = find_running_task()
        self.worker = find_worker_keeper(task)
        self.generators: list[Keeper] = []
        # A ThreadPoolExecutor runs all jobs of a thread in one context, so only the stack tells them apart.
        self.job: Future[Any] | None = None
        # A task that starts eagerly runs on its parent's stack.
        task_start = getattr(task.get_coro(), "cr_frame", None) if task else None
        frame = sys._getframe(1).f_back
        within_task = 0  # how many of the generators are known to run inside the task
        while frame is not None and frame is not task_start:
            if frame.f_code.co_flags & _GENERATOR_FLAGS and frame.f_code.co_name != "<genexpr>":
                self.generators.append(find_generator_keeper(frame))
            elif frame.f_code.co_name == "run" and frame.f_globals.get("__name__") == "concurrent.futures.thread":
                self.job = _read_job(frame)
            if frame.f_code.co_flags & _ASYNC_FLAGS:
                within_task = len(self.generators)
            frame = frame.f_back
        # During a cancellation, the task's first frame is not on the stack. The walk has then passed the event loop,
        # whose callers do not belong to the task.
        if task and frame is None:
            self.generators, self.job = self.generators[:within_task], None

    def list_entries(self, client: object) -> list[Entry]:
        """Returns its entries, oldest first."""
        entries = [entry for entry in _of_context.get()
                   if entry.worker() is self.worker and entry.is_of_job(self.job) and entry in _granted]
        if self.generators:
            entries = [entry for entry in _granted.copy() if entry in entries or entry.is_within(self.generators)]
        return [entry for entry in entries if entry.client is client and entry.is_current()]


class Entry:
    """One acquisition of a lock. It is made before the request, so that no exception can leave a grant unowned."""

    lease: HeldLease

    def __init__(self, native: Extension, client: object, lock: object, names: frozenset[str], caller: Caller,
                 is_block: bool) -> None:
        self.client = client
        self.names = names
        self.worker = weakref.ref(caller.worker)
        self.is_block = is_block
        self.answer: Sequence[Any] = ()  # the lease's handle and its fences
        self.has_left = False
        self.is_loss_known = False
        self.may_be_forgotten = False  # Its holder has seen that `held` is False, and so will not release it.
        self.may_be_mistaken = False  # It may be ended by the holder of another entry, which was lost.
        self._generators = [weakref.ref(one) for one in caller.generators]
        self._lock = weakref.ref(lock)
        self._has_own_exit = False
        self._is_closed = False
        self._native = native
        self._fork_count = native.count_forks()
        self._job = weakref.ref(caller.job) if caller.job else None
        self._keepers: list[weakref.ref[Any]] = []
        for earlier in _of_context.get():
            if earlier._is_left_by_job() and earlier._is_given_up():
                earlier.close()
        _of_context.set((*(entry for entry in _of_context.get() if not entry._is_closed), self))

    def is_current(self) -> bool:
        """Returns False once its work has left, and in a forked child."""
        return not self.has_left and self._fork_count == self._native.count_forks()

    def is_of_job(self, job: Future[Any] | None) -> bool:
        return self._job is None if job is None else self._job is not None and self._job() is job

    def is_within(self, generators: list[Keeper]) -> bool:
        return any(own() is one for own in self._generators for one in generators)

    def close_with(self, *keepers: object) -> None:
        """Closes it when the last of these is freed."""
        self._keepers = [weakref.ref(one, self._note_freed_keeper) for one in keepers]

    def open(self, lease: HeldLease) -> None:
        self.lease = lease
        _granted[self] = None
        if self._is_closed:  # Its task has ended, while another ran the request.
            self.close()

    def close(self) -> None:
        """Forgets it, and releases its lease unless that is done. If this is interrupted, the keeper repeats it."""
        self._is_closed = True
        if self.answer:
            self._native.release_soon(self.answer[0])
        _granted.pop(self, None)
        self._keepers = []

    def _note_freed_keeper(self, _: object, is_exiting: Callable[[], bool] = sys.is_finalizing) -> None:
        if is_exiting():  # The module's variables may be gone.
            return
        if not any(keeper() for keeper in self._keepers):
            self.close()

    def _is_left_by_job(self) -> bool:
        if self._job is None or self.is_block or any(generator() for generator in self._generators):
            return False
        return (job := self._job()) is None or job.done()

    def _is_given_up(self) -> bool:
        return self.is_loss_known or self.may_be_mistaken and self.lease._has_ended()

    def _is_unclaimed(self) -> bool:
        return not self._has_own_exit if self.is_block else self._is_left_by_job() and not self._is_given_up()


def find_unclaimed_entry(lock: object, is_block: bool) -> Entry | None:
    """Returns an entry of this very object that code in any place may end.

    That is one from an explicit call of __enter__(), or from a pool's job that has ended, as after
    asyncio.to_thread(lock.acquire). If there are several, only the newest can have a lease, so it ends last.
    """
    entries = [entry for entry in _granted.copy()
               if entry._lock() is lock and entry.is_block == is_block and entry.is_current() and entry._is_unclaimed()]
    if any(entry.lease._has_ended() for entry in entries):
        for entry in entries:
            entry.may_be_mistaken = True
    return entries[0] if entries else None


class BlockExit(Generic[T]):
    """An __exit__ that knows the entry of its own block, in whichever thread or task it is called.

    `with` and ExitStack look it up just before they call __enter__. So each lookup makes a new function, to which
    __enter__ gives its entry. A `with` statement frees that function when its block has ended, even if a signal handler
    has raised before the function's first line, and that closes the entry. ExitStack looks it up in the class, and may
    drop it on purpose.
    """

    def __init__(self, end_block: Callable[..., T]) -> None:
        self._end_block = end_block

    def __get__(self, lock: object, _: object = None) -> Callable[..., T]:
        block: list[Entry] = []
        end = partial(self._end_block, block=block) if lock is None else partial(self._end_block, lock, block=block)
        _of_thread.exit = weakref.ref(end), _identify_frame(sys._getframe(1))
        return end

    @staticmethod
    def attach(entry: Entry, frame: FrameType) -> bool:
        """Gives the entry to the function that this frame has just looked up. Returns whether it closes with that."""
        find_end, place = vars(_of_thread).pop("exit", (None, None))
        if place != _identify_frame(frame) or (end := find_end()) is None:
            return False
        end.keywords["block"].append(entry)
        entry._has_own_exit = True
        if end.args:
            end.keeper = make_keeper()
            entry.close_with(end.keeper)
        return bool(end.args)


def _identify_frame(frame: FrameType) -> tuple[int, int]:
    return id(frame), id(frame.f_code)
