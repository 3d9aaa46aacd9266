"""Keepers are objects that are freed when a thread, a task, a generator or another owner has gone.

A weak reference to the owner itself would be cleared too early, before the `finally` blocks of a generator have run.
A reference to a generator's frame would keep its variables alive, so a generator among them would never be closed.
"""
from __future__ import annotations

import asyncio
import ctypes
import sys
import threading
import weakref
from types import CodeType, FrameType
from typing import Any

# The cycle collector clears weak references to the objects that it tracks before it runs those blocks. It does not
# track code objects.
Keeper = CodeType


def make_keeper() -> Keeper:
    return make_keeper.__code__.replace()


class _ThreadState(threading.local):
    def __init__(self) -> None:
        self.keeper = make_keeper()


class _GeneratorName(str):
    """A generator's name is the only attribute in which it can carry an object."""

    keeper: Keeper


_of_thread = _ThreadState()
_of_tasks: weakref.WeakKeyDictionary[asyncio.Task[Any], weakref.ref[Keeper]] = weakref.WeakKeyDictionary()

if sys.version_info >= (3, 11):
    _find_generator = ctypes.PYFUNCTYPE(ctypes.py_object, ctypes.py_object)(("PyFrame_GetGenerator", ctypes.pythonapi))
else:
    class _Frame(ctypes.Structure):
        """The start of PyFrameObject in Python 3.10, which has no function for this."""

        _fields_ = [("head", ctypes.c_byte * object.__basicsize__), ("ob_size_to_f_trace", ctypes.c_void_p * 8),
                    ("f_stackdepth", ctypes.c_int), ("trace_flags", ctypes.c_byte * 2), ("f_gen", ctypes.py_object)]

    def _find_generator(frame: FrameType) -> Any:
        return _Frame.from_address(id(frame)).f_gen


def find_worker_keeper(task: asyncio.Task[Any] | None) -> Keeper:
    """Returns the keeper of the running task, or else of this thread."""
    if task is None:
        return _of_thread.keeper
    keeper = _of_tasks[task]() if task in _of_tasks else None
    if keeper is None:
        keeper = make_keeper()
        task.add_done_callback(lambda _: keeper)  # A task drops its callbacks when it ends or is destroyed.
        _of_tasks[task] = weakref.ref(keeper)
    return keeper


def find_generator_keeper(frame: FrameType) -> Keeper:
    """Returns the keeper of the generator that is running in this frame."""
    generator = _find_generator(frame)
    if not isinstance(name := generator.__qualname__, _GeneratorName):
        name = _GeneratorName(name)
        name.keeper = make_keeper()
        generator.__qualname__ = name
    keeper: Keeper = name.keeper
    return keeper
