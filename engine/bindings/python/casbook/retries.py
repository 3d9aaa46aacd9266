"""Helpers that repeat a call until it has a result that waiting cannot change."""
from __future__ import annotations

import asyncio
import inspect
import random
import time
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Awaitable, Callable, Hashable, Iterator, TypeVar, cast

from ._arguments import Duration, milliseconds
from ._c import code_settles
from .errors import BadArgument, Error, OutcomeUnknown, Retry, Transient

T = TypeVar("T")

# True inside a retried call that has raised book_moved. A Book whose file has moved then attaches the new one.
follows_moved_books = ContextVar("casbook.follows_moved_books", default=False)
# Inside a retried call: for each account, the last change that may have run, and the book's position before it.
_sent_changes: ContextVar[dict[Hashable, tuple[object, int]] | None] = ContextVar("casbook.sent_changes", default=None)


def retrying(call: Callable[[], T], timeout: Duration = 30) -> T:
    """Returns the result of `call`, and retries it with backoff while it raises a Transient error.

    `call` must use the same payment IDs each time. After `book_moved`, a Book that it uses attaches the file that
    has the book's name now. If `call` makes one change to an account, a retry does not overwrite a later change.

    It stops retrying after `timeout`. If an attempt had an unknown outcome and no final result follows, that
    OutcomeUnknown is raised, because a later error such as account_missing does not mean that nothing was paid.
    """
    with _Attempts(call, timeout) as attempts:
        while True:
            try:
                return call()
            except Error as error:
                pause = attempts.pause_or_raise(error)
            time.sleep(pause)


async def retrying_async(call: Callable[[], Awaitable[T]], timeout: Duration = 30) -> T:
    """Works like retrying(), but awaits the result of `call` and the pauses.

        receipt = await retrying_async(lambda: book.pay_async(payment))
    """
    with _Attempts(call, timeout) as attempts:
        while True:
            try:
                result = call()
                # A blocking call has paid by now, so a TypeError would hide its receipt.
                return cast(T, await result if inspect.isawaitable(result) else result)
            except Error as error:
                pause = attempts.pause_or_raise(error)
            await asyncio.sleep(pause)


@contextmanager
def at_most_once(account: Hashable, change: object, position: int) -> Iterator[int]:
    """Surrounds a change of an account. Yields the position before its first attempt if this is a retry, or else 0."""
    sent = _sent_changes.get()
    if sent is None:
        yield 0
    elif account in sent and sent[account][0] == change:
        yield sent[account][1]
    else:
        sent[account] = change, position
        try:
            yield 0
        except Error as error:
            if not isinstance(error, OutcomeUnknown):
                sent.pop(account, None)
            raise


class _Attempts:
    """Decides after each failed attempt whether another one follows."""

    def __init__(self, call: object, timeout: Duration) -> None:
        if not callable(call):
            raise BadArgument(f"call: expected a function such as lambda: book.pay(payment), not {call!r:.80}")
        is_over = isinstance(timeout, (int, float)) and timeout < 0  # the rest of a deadline that has passed
        self._deadline = time.monotonic() + (0 if is_over else milliseconds(timeout, "timeout") / 1000)
        self._pause = 0.005
        self._unknown: OutcomeUnknown | None = None

    def __enter__(self) -> _Attempts:
        self._followed_before = follows_moved_books.get()
        self._is_outermost = _sent_changes.get() is None
        if self._is_outermost:
            _sent_changes.set({})
        return self

    def __exit__(self, *_: object) -> None:
        if self._is_outermost:
            _sent_changes.set(None)
        if follows_moved_books.get() != self._followed_before:
            follows_moved_books.set(self._followed_before)

    def pause_or_raise(self, error: Error) -> float:
        """Returns the seconds until the next attempt, or raises the error that ends them."""
        if isinstance(error, OutcomeUnknown):
            self._unknown = error
        is_transient = isinstance(error, Transient) or error.retry is Retry.NOW
        if not is_transient or time.monotonic() >= self._deadline:
            if self._unknown is None or self._unknown is error or code_settles(error.number):
                raise error
            raise self._unknown from error
        if error.code == "book_moved":
            follows_moved_books.set(True)
        pause = self._pause
        self._pause = min(2 * pause, 0.5)
        return random.uniform(pause / 2, pause)
