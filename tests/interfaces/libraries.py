"""The clients for the sessions of C++ and C.

A client has a method for each call that its interface offers: send, funds, hold, lookup, find and statement. Each
returns a dict of facts, which expectations.py defines. A fact is None if the reply should have it but does not, and is
left out if the interface has no such field.

tests/matrix/drivers.py describes the input and the output of a driver.
"""
import functools
import subprocess
from typing import Any, Callable

from scene import Process

import casbook
from drivers import DRIVERS, HOLD_STATES, KINDS, TEXT_FIELDS, Failed, Row, exchange, parse_rows, words_of
from expectations import LINE_FACTS, Facts, columns
from hosts import OpenServer
from interfaces import Call
from model import EXECUTED, Funds, Hold

REFUSAL_FACTS = "recorded", "replayed", "position", "posting", "member"


class Client:
    name: str

    def __init__(self, host: OpenServer) -> None:
        self.host = host
        self.last: Any = None  # the last request and its reply, for the message of a failure

    def can_send(self, calls: list[Call], outcome: str) -> bool:
        return True

    def can_read(self, case: str) -> bool:
        return True

    def facts_of(self, error: Any) -> Facts:
        """Returns what the exception of a failed read tells besides its code."""
        return {}

    def close(self) -> None:
        pass


class Library(Client):
    """A program finds an account, or a payment at a position, with a call of its own before it sends the request."""

    def can_send(self, calls: list[Call], outcome: str) -> bool:
        return outcome == "account_missing" or not any("nobody" in dict(call.request.postings) for call in calls)

    @staticmethod
    def _refusal(calls: list[Call], outcome: str, **facts: Any) -> Facts:
        is_early = outcome == "account_missing" or outcome.endswith("missing") and any(call.request.position for call in calls)
        return {"outcome": outcome, **({} if is_early else facts)}


def reading(method: Callable[..., Facts]) -> Callable[..., Facts]:
    """Turns an exception of a call that reads into the fact "error"."""
    @functools.wraps(method)
    def read(client: Client, *arguments: Any) -> Facts:
        try:
            return {"error": None, **method(client, *arguments)}
        except (Failed, casbook.Error) as error:
            return {"error": error.code, **client.facts_of(error)}

    return read


class Driven(Client):
    """Makes its calls through a driver."""

    text_fields: tuple[str, ...] = TEXT_FIELDS

    def __init__(self, host: OpenServer) -> None:
        super().__init__(host)
        self._driver = Process(host.scene, *self.command(), stdin=subprocess.PIPE,
                               stdout=subprocess.PIPE, encoding="utf-8", errors="surrogateescape")
        host.scene.addCleanup(self.close)

    def command(self) -> list[object]:
        return [DRIVERS / f"{self.name}_driver", self.host.book, self.host.shm]

    def close(self) -> None:
        with self._driver:
            self._driver.end()

    def ask(self, *words: object) -> list[Row]:
        lines = exchange(self._driver, words)
        assert lines is not None, f"the driver has ended in {words}: {self._driver.said()}"
        self.last = words, lines
        return parse_rows(lines, self.text_fields)


class C(Driven, Library):
    name = "c"

    def __init__(self, host: OpenServer) -> None:
        super().__init__(host)
        self.lease_places: dict[str, int] = {}

    def send(self, calls: list[Call]) -> Facts:
        try:
            if not calls[0].request.has_own_id:
                self.ask("void", calls[0].request.id)
                return {"outcome": EXECUTED}
            rows = self.ask("send", len(calls), *(word for call in calls for word in self._words_of(call)))
        except Failed as error:
            return self._refusal(calls, error.code, **{name: error.row[name] for name in REFUSAL_FACTS})
        return {"outcome": EXECUTED, "replayed": rows[-1]["replayed"], "position": rows[-1]["position"],
                "moved": [row["moved"] for row in rows], "available": [row.all["available"] for row in rows]}

    def _words_of(self, call: Call) -> list[object]:
        request = call.request
        guard = (self.lease_places.get(request.guard.lease, -1), request.guard.token.position) if request.guard else (0, 0)
        return words_of(request, guard)

    @reading
    def funds(self, account: str) -> Facts:
        (row,) = self.ask("funds", account)
        return {"funds": Funds(row["available"], row["held"])}

    @reading
    def hold(self, id: str) -> Facts:
        (row,) = self.ask("hold", id)
        return {"hold": Hold(row["account"], row["amount"], HOLD_STATES[row["state"]], row["captured"])}

    @reading
    def lookup(self, id: str) -> Facts:
        return self._payment(*self.ask("lookup", id))

    @reading
    def find(self, id: str, position: int) -> Facts:
        return self._payment(*self.ask("find", id, position))

    @reading
    def statement(self, account: str, from_ms: int) -> Facts:
        return columns([{**self._payment(row), **{name: row[name] for name in LINE_FACTS}}
                        for row in self.ask("statement", account, from_ms)])

    def _payment(self, row: Row) -> Facts:
        return {**{name: row[name] for name in ("id", "outcome", "position", "related", "reference", "code")},
                "kind": KINDS[row["kind"]], "postings": list(zip(row.all["account"], row.all["amount"]))}


class Cpp(C):
    name = "cpp"

    def _payment(self, row: Row) -> Facts:
        return {**super()._payment(row), "refunded": row.all["refunded"]}
