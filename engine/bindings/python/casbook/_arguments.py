"""Converts IDs and durations from Python's own types."""
import math
from datetime import timedelta
from decimal import Decimal
from uuid import UUID

Id = str | int | UUID
Amount = int | Decimal  # as a request stores it: an int is in minor units, and a Decimal in major units
Duration = float | timedelta  # a number is in seconds

_ID_NUMBER_END = 10**128  # no ID has more digits
_MILLISECONDS_MAX = 2**63 - 1


def format_id(value: object) -> str | None:
    """Returns the text of an ID, or None if it is none. An int or a UUID is the same ID as its usual text."""
    if isinstance(value, str):
        return value
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, int) and not isinstance(value, bool) and abs(value) < _ID_NUMBER_END:
        return "%d" % value
    return None


def count_milliseconds(duration: object) -> int | None:
    """Rounds up, or returns None if it is no duration. A huge time becomes the longest, which as a TTL has no end."""
    count: float = math.nan
    if isinstance(duration, timedelta) and duration >= timedelta(0):
        whole, rest = divmod(duration, timedelta(milliseconds=1))  # total_seconds() would round
        count = whole + bool(rest)
    elif isinstance(duration, (int, float)) and not isinstance(duration, bool):
        count = duration * 1000
    return math.ceil(min(count, _MILLISECONDS_MAX)) if count >= 0 else None
