"""The functions that the extension calls by name, to convert Python's own types and to make exceptions."""
import os
import threading
from decimal import Decimal
from typing import Any, Sequence
from uuid import UUID

from . import answers
from ._arguments import count_milliseconds, format_id
from .errors import BadArgument, Declined, Error, Failure, Retry, Unavailable, Unreachable, Unresolved

_FIRST_FAILURE_NUMBER = 200
_EXPONENT_MAX = 40  # beyond every amount, and keeps 1E+999999999 from being written out


class DeclinedArgument(Declined, BadArgument):
    """The client has declined a malformed request."""


class UnresolvedArgument(Unresolved, BadArgument):
    """An argument is malformed, which proves nothing about earlier attempts with its ID."""

    must_retry = False


def request_error(is_declined: bool, code: str, number: int, retry: int, message: str) -> Error:
    error: Error
    if code == BadArgument.code:
        error = DeclinedArgument(message) if is_declined else UnresolvedArgument(message)
    else:
        error = Declined(message) if is_declined else Unresolved(message)
    error.code, error.number, error.retry = code, number, Retry(retry)
    return error


def set_details(error: Error, *details: Any) -> None:
    error.must_retry, error.position, error.recorded, error.replayed, error.posting, error.payment = details


def opening_error(is_transient: bool, code: str, number: int, retry: int, message: str) -> Error:
    error: Error
    if code == BadArgument.code:
        error = BadArgument(message)
    elif number >= _FIRST_FAILURE_NUMBER:
        error = Unreachable(message) if is_transient else Failure(message)
    else:
        error = Unavailable(message) if is_transient else Error(message)
    error.code, error.number, error.retry = code, number, Retry(retry)
    return error


def find_main_thread() -> int:
    return threading.main_thread().ident or 0


def wrong_argument(value: object, field: str, expected: str) -> Error:
    # A URL can hold a password, and repr() refuses a huge int.
    is_hidden = field == "book" or (isinstance(value, int) and value.bit_length() > 256)
    shown = f"this {type(value).__name__}" if is_hidden else f"{value!r:.80}"
    # Only the client knows about earlier attempts with the ID, and the request has not reached it.
    return UnresolvedArgument(f"{BadArgument.code}: {field}: expected {expected}, not {shown}")


def to_id(value: object, field: str) -> str:
    if (text := format_id(value)) is None:
        raise wrong_argument(value, field, "a str, a UUID or an int of at most 128 digits")
    return text


class Major(Decimal):
    """An amount that was given under a name for major units. A plain Decimal is refused."""


def to_major(value: object, field: str) -> Major:
    if isinstance(value, bool) or not isinstance(value, (Decimal, int)):
        raise wrong_argument(value, field, "a Decimal or an int of major units")
    return Major(value)


def choose_amount(minor: int | None, major: Decimal | int | None, field: str,
                  default: int | None = None) -> int | Major | None:
    """Returns the amount that was given as `field`, or as `field`_major."""
    if major is None:
        return minor
    if minor != default:
        raise wrong_argument(major, f"{field}_major", f"None, because {field} is given")
    return to_major(major, f"{field}_major")


def to_decimal(value: object, field: str) -> str:
    """Returns the exact digits, whatever the precision of the decimal context is."""
    if not isinstance(value, Major):
        names = "debit_major, credit_major or amount_major" if field == "amount" else "the argument that ends in _major"
        raise wrong_argument(value, field, f"a 64-bit int of minor units (for major units, use {names})")
    if value.is_zero():
        return "0"
    if not value.is_finite() or abs(value.adjusted()) > _EXPONENT_MAX:
        raise wrong_argument(value, field, "a Decimal within the range of amounts")
    digits = Decimal.__format__(value, "f")
    return digits.rstrip("0").rstrip(".") if "." in digits else digits


def to_milliseconds(value: object, field: str) -> int:
    count = count_milliseconds(value)
    if count is None or (count == 0 and field == "ttl"):  # In C++, a TTL of 0 is None.
        raise wrong_argument(value, field, "a positive number of seconds or a timedelta")
    return count


def to_halves(value: object, field: str) -> tuple[int, int]:
    number = value.int if isinstance(value, UUID) else value
    if not isinstance(number, int) or isinstance(number, bool) or not 0 <= number < 2**128:
        raise wrong_argument(value, field, "a UUID or an unsigned 128-bit int")
    return number % 2**64, number >> 64


def to_fence(value: object, field: str) -> tuple[str, int, int]:
    if not isinstance(value, answers.Fence):
        raise wrong_argument(value, field, "a HeldLease or a Fence")
    return value.lease, value.token, value.epoch


def to_pair(value: object, field: str) -> Sequence[object]:
    if not isinstance(value, (tuple, list)) or len(value) != 2:
        raise wrong_argument(value, field, "a minimum and a maximum")
    return value


def to_path(value: Any, field: str) -> bytes:
    try:
        return os.fsencode(value)
    except (TypeError, UnicodeError):
        raise wrong_argument(value, field, "a path") from None
