"""Errors, and when to send the same request again."""
import enum
import random
import time
from typing import Callable, TypeVar

T = TypeVar("T")


class Retry(enum.Enum):
    NOW = 0  # it may pass by itself
    AFTER_CHANGE = 1  # an account has to be opened first, a lease acquired, another host asked
    NEVER = 2  # the answer stays: money that shall move needs another payment id


class Error(Exception):
    """Any answer but success. `code` is its name in <casbook/result.h>, `number` its number."""

    code: str
    number: int
    retry: Retry
    position: int = 0  # up to which the book was looked at
    recorded: bool = False  # the payment id keeps this answer
    replayed: bool = False
    posting: int | None = None  # index of the posting that was the cause
    payment: int | None = None  # and of the payment, in a linked list


class BadArgument(Error, ValueError):
    """The request is malformed, and nothing was done."""

    code, number, retry = "bad_argument", 10, Retry.NEVER


class Refused(Error):
    """The book works, and says no to this call."""


class OutcomeUnknown(Error):
    """It may have been done: send the same id again. No `except Refused` catches it."""


class Failure(Error):
    """The book could not be asked: it is missing, has moved, has no session left."""


class LeaseLost(Error):
    """The lease had ended before its block did, so another holder may have worked meanwhile."""

    code, number, retry = "lease_expired", 121, Retry.AFTER_CHANGE


def retrying(call: Callable[[], T], timeout: float = 30) -> T:
    """Repeats `call`, with growing pauses, while its error is of Retry.NOW; for `timeout` at most.

    Once a try had an unknown outcome, only a final answer settles it. If none comes, that
    OutcomeUnknown is raised: a later not_leader, say, does not mean that nothing was paid.
    """
    deadline, pause = time.monotonic() + timeout, 0.005
    unknown: Error | None = None
    while True:
        try:
            return call()
        except Error as error:
            if isinstance(error, OutcomeUnknown):
                unknown = error
            if error.retry is not Retry.NOW or time.monotonic() >= deadline:
                if unknown is None or unknown is error or error.retry is Retry.NEVER:
                    raise
                raise unknown from error
        time.sleep(random.uniform(pause / 2, pause))
        pause = min(2 * pause, 0.5)
