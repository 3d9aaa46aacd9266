"""Talks to the compiled drivers of tests/interfaces.

A driver reads a call and its arguments, one on each line. It prints rows of NAME=VALUE with tabs between them, and
then the line "end". A call that fails has a last row with the field "error".
"""
import os
import subprocess
from collections import defaultdict
from pathlib import Path
from typing import Any

from scene import BUILD, PATIENCE, Host

from model import Request

DRIVERS = Path(os.environ.get("CASBOOK_DRIVERS", BUILD / "tests/interfaces"))
KINDS = ["payment", "capture", "refund", "hold", "hold_void", "hold_expiry", "hold_change", "hold_move"]
FLAGS = {"partial": 1, "balancing": 2, "balancing_credit": 4, "close": 8}
HOLD_STATES = [None, "open", "captured", "voided"]
BEST, MEMORY, DURABLE = 0, 1, 3
FOREVER = NO_WAIT = -1
TEXT_FIELDS = "error", "id", "outcome", "related", "reference", "account", "user", "value", "handle", "bytes"


class Row:
    def __init__(self, line: str, text_fields: tuple[str, ...]) -> None:
        self.all: dict[str, list[Any]] = defaultdict(list)
        for name, value in (field.split("=", 1) for field in line.split("\t")[:-1]):
            self.all[name].append(value if name in text_fields else int(value))

    def __getitem__(self, name: str) -> Any:
        return self.all[name][0] if self.all[name] else None


class Failed(Exception):
    def __init__(self, row: Any, earlier: Any = ()) -> None:
        super().__init__(row["error"])
        self.row = row
        self.earlier = earlier  # the rows before the error
        self.code = row["error"]


def exchange(driver: Any, words: tuple[object, ...]) -> list[str] | None:
    """Returns the lines of the driver's reply, or None if it has ended."""
    print(*words, sep="\n", file=driver.stdin, flush=True)
    lines = []
    while (line := driver.stdout.readline()) != "end\n":
        if not line:
            return None
        lines.append(line)
    return lines


def parse_rows(lines: list[str], text_fields: tuple[str, ...]) -> list[Row]:
    """Raises Failed if the reply is an error."""
    rows = [Row(line, text_fields) for line in lines if line.strip()]
    if rows and rows[-1]["error"]:
        raise Failed(rows[-1], rows[:-1])
    return rows


def words_of(request: Request, guard: tuple[int, int] = (0, 0)) -> list[object]:
    """Returns a request as the drivers of sessions read it. `guard` is the place and the token of a lease."""
    return [KINDS.index(request.kind), sum(FLAGS[option] for option in request.options.split()), request.id,
            request.related, request.reference, request.code, request.amount, *guard, len(request.postings),
            *(word for posting in request.postings for word in posting), request.position]


class Session:
    """A process that has the host's book open through <casbook/c.h>. c_driver.c lists its calls."""

    def __init__(self, host: Host, *options: str) -> None:
        self.process = subprocess.Popen([DRIVERS / "c_driver", host.book, host.shm, *options], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8")

    def __enter__(self) -> "Session":
        return self

    def __exit__(self, *_: object) -> None:
        try:
            self.process.communicate(timeout=PATIENCE)
        finally:
            self.process.kill()

    def ask(self, *words: object) -> list[Row]:
        lines = exchange(self.process, words)
        assert lines is not None, f"the driver has ended in {words[:20]}: {self.process.stderr.read()}"
        return parse_rows(lines, TEXT_FIELDS)

    def send(self, *requests: Request, guard: tuple[int, int] = (0, 0)) -> list[Row]:
        """Sends one request or a linked list, and returns the receipts."""
        return self.ask("send", len(requests), *(word for request in requests for word in words_of(request, guard)))

    def pay_batch(self, payments: list[Request]) -> list[Row]:
        """Returns a row for each payment. Its field "outcome" is "executed" or a code."""
        return self.ask("batch", len(payments), *(word for payment in payments for word in words_of(payment)))
