"""Waits for a condition, up to a deadline."""
import os
import time
from typing import Callable, TypeVar

PATIENCE = int(os.environ.get("CASBOOK_PATIENCE", 60))  # seconds; only a failing run waits so long

T = TypeVar("T")


class Failure(AssertionError):
    """A program did not do what was expected. unittest reports this as a failure, not as an error."""


def until(condition: Callable[[], T | None], what: object = "a condition", seconds: float = PATIENCE) -> T:
    """Returns the first true value. `what` explains a timeout, and may be a function that is called then."""
    began = time.monotonic()
    while not (value := condition()):
        if (waited := time.monotonic() - began) > seconds:
            raise Failure(f"waited in vain: {what() if callable(what) else what}")
        # Many conditions start a program, so a long wait at the first pace would take half a core.
        time.sleep(min(max(waited / 10, 0.02), 0.2))
    return value
