"""The exceptions."""
import enum


class Retry(enum.Enum):
    """When to send the same request again.

    NOW: the condition can clear by itself, so retry after a short pause.
    AFTER_CHANGE: remove the cause first, for example by opening the account.
    NEVER: the result is final. Another attempt to move the money needs another payment ID.
    """

    NOW = 0
    AFTER_CHANGE = 1
    NEVER = 2


class Error(Exception):
    """The base class of all casbook errors.

    code, number: the name and the number of the error, such as "account_frozen" and 63.
    must_retry: the request has no final answer yet, and sending it again later with the same ID can bring one.
    retry: when to send the same request again.
    position: the position in the log on which a refusal depends, or 0.
    recorded: the refusal is stored under the payment ID, so a retry gets it again.
    replayed: this is such a repeated refusal.
    posting, payment: the index of the posting, and of the linked payment, that caused the error.
    """

    code: str = "unknown"
    number: int
    must_retry: bool = False
    retry: Retry
    position: int = 0
    recorded: bool = False
    replayed: bool = False
    posting: int | None = None
    payment: int | None = None


class BadArgument(Error, ValueError):
    """The request is malformed, and nothing was done."""

    code, number, retry = "bad_argument", 10, Retry.NEVER


class Declined(Error):
    """The book's final answer, such as insufficient_available. The request moved no money."""


class Unresolved(Error):
    """A client's request may have taken effect, or may yet.

    If `must_retry` is true, send it again later with the same payment ID. Otherwise it needs a person or another
    client, as after a conflict or close().
    """

    must_retry = True


class Failure(Error):
    """A client could not be opened because its environment failed. For example, the book is damaged."""


class Transient(Error):
    """A client could not be opened, but the cause can clear by itself, as when the daemon restarts."""

    must_retry = True


class Unavailable(Transient):
    """The book cannot serve a new client at present, for example because it cannot provide the level."""


class Unreachable(Transient, Failure):
    """The book's file or its daemon is not there at present, for example during a recovery."""


class LeaseLost(Error):
    """The lease ended inside its `with` block or under its lock, so another holder may have worked at the same time."""

    code, number, retry = "lease_expired", 121, Retry.AFTER_CHANGE
