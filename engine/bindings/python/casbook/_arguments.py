"""Checks the arguments of callers. ctypes would truncate numbers and texts silently."""
import math
from datetime import timedelta
from decimal import Decimal
from uuid import UUID

from .errors import BadArgument

Id = str | int | UUID
Amount = int | Decimal  # as a request stores it: an int is in minor units, and a Decimal in major units
Duration = float | timedelta  # a number is in seconds

UINT32, UINT64, INT64 = range(2**32), range(2**64), range(-(2**63), 2**63)
POSITIVE, NOT_NEGATIVE = range(1, 2**63), range(2**63)
_ID_NUMBER_END = 10**128  # no ID has more digits
_DECIMAL_EXPONENTS = range(-18, 19)  # of the first digit of an amount, at any scale


def text(value: str, argument: str) -> bytes:
    if not isinstance(value, str) or "\0" in value:
        raise BadArgument(f"{argument}: expected a str without a zero byte, not {value!r:.80}")
    try:
        return value.encode("utf-8", "surrogateescape")
    except UnicodeError:
        raise BadArgument(f"{argument}: expected valid Unicode, not {value!r:.80}") from None


def identifier(value: Id, argument: str) -> bytes:
    """Returns the text of an ID. An int or a UUID is the same ID as its usual text."""
    if isinstance(value, str):
        return text(value, argument)
    if isinstance(value, UUID):
        return str(value).encode()
    if not isinstance(value, int) or isinstance(value, bool):
        raise BadArgument(f"{argument}: expected a str, an int or a UUID, not {value!r:.80}")
    if abs(value) >= _ID_NUMBER_END:
        raise BadArgument(f"{argument}: expected a number of at most 128 digits")
    return b"%d" % value


def whole(value: object, argument: str, allowed: range) -> int:
    if isinstance(value, int) and not isinstance(value, bool) and allowed.start <= value < allowed.stop:
        return value
    raise BadArgument(f"{argument}: expected an int from {allowed[0]} to {allowed[-1]}, not {value!r}")


def whole_amount(value: object, argument: str, allowed: range) -> int:
    """Returns an amount that is not a Decimal."""
    if not isinstance(value, int):
        raise BadArgument(f"{argument}: expected an int of minor units or a Decimal of major units, not {value!r:.80}")
    return whole(value, argument, allowed)


def decimal_amount(value: Decimal, scale: int, argument: str, allowed: range) -> int:
    """Returns the minor units. It uses only integers, so the precision of the decimal context has no effect."""
    if value.is_zero() or (value.is_finite() and value.adjusted() in _DECIMAL_EXPONENTS):
        numerator, denominator = value.as_integer_ratio()
        units: int = numerator * 10**scale // denominator
        if units * denominator == numerator * 10**scale and units in allowed:
            return units
    lowest, highest = (Decimal(f"{bound}e-{scale}") for bound in (allowed[0], allowed[-1]))
    raise BadArgument(f"{argument}: expected {lowest:f} to {highest:f} with at most {scale} decimals, "
                      f"not {value!r:.80}")


def milliseconds(duration: Duration, argument: str, allowed: range = INT64) -> int:
    """Rounds up. A time beyond what is allowed becomes the longest, which as a TTL has no end."""
    count: float = math.nan
    if isinstance(duration, timedelta) and duration >= timedelta(0):
        whole, rest = divmod(duration, timedelta(milliseconds=1))  # total_seconds() would round
        count = whole + bool(rest)
    elif isinstance(duration, (int, float)):
        count = duration * 1000
    if not count >= 0 or (count == 0 and allowed.start > 0):
        raise BadArgument(f"{argument}: expected a positive number of seconds or a timedelta, not {duration!r}")
    return math.ceil(min(count, allowed.stop - 1))
