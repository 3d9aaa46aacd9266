"""Reads and extends a file of requests and their recorded replies, and compares a new reply with a recorded one.

A request is one line. The next line has "  = " and its reply as JSON.
Positions, dates, durations and English are masked.
"""
import json
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterator

from harness.wire import Refusal, fields

_ENGLISH = "detail", "record_missing", "gaps", "rejects_file"
_MEASURED = "seconds", "payments_per_second", "remaining_seconds", "hold_remaining_seconds"


def mask(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        return {key: mask(each, key) for key, each in value.items()}
    if isinstance(value, list):
        return [mask(each) for each in value]
    if isinstance(value, Refusal):
        prefix = re.match(r"[A-Z]+( \w+(?= retry=))?( \w+=\S+)*", value)
        return "-" + mask(prefix[0])
    if isinstance(value, str):
        if value and name in _ENGLISH:
            return "TEXT"
        return re.sub(r"\b\d{15,16}\b(:\w+)?|^\d+:\d+$", "P", re.sub(r"^\d{4}-\d\d-\d\dT[\d:.]+Z$", "DATE", value))
    if value is not None and (name in _MEASURED or name.endswith("_ms") and value > 0):
        return "N"
    return value


def as_maps(reply: Any, recorded: Any) -> Any:
    """Turns the flat lists of a RESP2 reply into the maps that the recorded reply has."""
    assert not isinstance(reply, dict), f"RESP2 has no maps: {reply}"
    if isinstance(reply, list) and isinstance(recorded, dict) and len(reply) % 2 == 0:
        return {name: as_maps(value, recorded.get(name)) for name, value in fields(reply).items()}
    if isinstance(reply, list) and isinstance(recorded, list) and len(reply) == len(recorded):
        return list(map(as_maps, reply, recorded))
    return reply


def pair_up(actual: Any, recorded: Any, path: str = "reply") -> Iterator[tuple[str, Any, Any]]:
    """Yields the path, the actual value and the recorded value of each recorded field."""
    if isinstance(actual, dict) and isinstance(recorded, dict):
        for name, value in recorded.items():
            yield from pair_up(actual.get(name, "MISSING"), value, f"{path}.{name}")
    elif isinstance(actual, list) and isinstance(recorded, list) and len(actual) == len(recorded):
        for index, pair in enumerate(zip(actual, recorded)):
            yield from pair_up(*pair, f"{path}[{index}]")
    elif isinstance(actual, str) and isinstance(recorded, str) and re.match("-[A-Z]", actual):
        yield path, " ".join(word for word in actual.split() if "=" not in word or f" {word.split('=')[0]}=" in recorded), recorded
    elif isinstance(actual, bool) != isinstance(recorded, bool):
        yield path, repr(actual), repr(recorded)  # Python takes 1 for True
    else:
        yield path, actual, recorded


@dataclass
class Exchange:
    request: str  # or a comment, or an empty line
    reply: Any = None


class Recording:
    def __init__(self, name: str) -> None:
        self._path = Path(__file__).with_name(name)
        self._lines: list[Exchange] = []
        for line in self._path.read_text(encoding="utf-8").splitlines():
            if line.startswith("  = "):
                self._lines[-1].reply = json.loads(line[4:])
            else:
                self._lines.append(Exchange(line))

    def __iter__(self) -> Iterator[Exchange]:
        return (line for line in self._lines if line.request and not line.request.startswith("#"))

    def save(self) -> None:
        with self._path.open("w", encoding="utf-8") as out:
            for line in self._lines:
                print(line.request, file=out)
                if line.reply is not None:
                    print("  =", json.dumps(line.reply, separators=(",", ":")), file=out)
