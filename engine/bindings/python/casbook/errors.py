"""The exceptions, and a helper that retries a call."""
import enum
import random
import time
from typing import Callable, TypeVar

T = TypeVar("T")


class Retry(enum.Enum):
    """When to send the same request again.

    NOW: the condition can clear by itself, so retry after a short pause.
    AFTER_CHANGE: remove the cause first, for example by opening the account or using the leader.
    NEVER: the result is final. Another attempt to move the money needs another payment ID.
    """

    NOW = 0
    AFTER_CHANGE = 1
    NEVER = 2


class Error(Exception):
    """The base class of all casbook errors.

    code, number: the name and the number of the error, such as "account_frozen" and 63.
    retry: when to send the same request again.
    position: the position in the log on which a refusal depends, or 0.
    recorded: the refusal is stored under the payment ID, so a retry gets it again.
    replayed: this is such a repeated refusal.
    posting, payment: the index of the posting, and of the linked payment, that caused the error.
    """

    code: str
    number: int
    retry: Retry
    position: int = 0
    recorded: bool = False
    replayed: bool = False
    posting: int | None = None
    payment: int | None = None


class BadArgument(Error, ValueError):
    """The request is malformed, and nothing was done."""

    code, number, retry = "bad_argument", 10, Retry.NEVER


class Refused(Error):
    """The book refused this call, or could not complete it. See `code` and `retry`."""


class OutcomeUnknown(Error):
    """The request may have taken effect. Retry it with the same payment ID.

    This is not a subclass of Refused, so `except Refused` does not catch it.
    """


class Failure(Error):
    """The environment failed. For example, the book is missing or has no free session."""


class LeaseLost(Error):
    """The lease ended inside its `with` block, so another holder may have worked at the same time."""

    code, number, retry = "lease_expired", 121, Retry.AFTER_CHANGE


def retrying(call: Callable[[], T], timeout: float = 30) -> T:
    """Returns the result of `call`, and retries it with backoff while its error has Retry.NOW.

    It stops retrying after `timeout` seconds. If an attempt had an unknown outcome and no final
    result follows, that OutcomeUnknown is raised, because a later error such as not_leader does not
    mean that nothing was paid.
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
