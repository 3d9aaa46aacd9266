"""The clients for C++, C and Python.

A client has a method for each call that its interface offers: send, funds, hold, lookup, find and statement. Each
returns a dict of facts, which expectations.py defines. A fact is None if the reply should have it but does not, and is
left out if the interface has no such field.

A driver reads a call and its arguments, one on each line. It prints rows of NAME=VALUE with tabs between them, and
then the line "end". A call that fails has a last row with the field "error".
"""
import dataclasses
import functools
import os
import subprocess
from collections import defaultdict
from pathlib import Path
from typing import Any, Callable

from scene import BUILD, PATIENCE, Process

import casbook
from expectations import LINE_FACTS, Facts, columns
from hosts import OpenServer
from interfaces import Call, request_of, signed
from model import EXECUTED, Funds, Guard, Hold

DRIVERS = Path(os.environ.get("CASBOOK_DRIVERS", BUILD / "tests/interfaces"))
KINDS = ["payment", "capture", "refund", "hold", "hold_void", "hold_expiry", "hold_change"]
FLAGS = {"partial": 1, "balancing": 2, "balancing_credit": 4, "close": 8}
HOLD_STATES = [None, "open", "captured", "voided"]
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


class Row:
    def __init__(self, line: str, text_fields: tuple[str, ...]) -> None:
        self.all: dict[str, list[Any]] = defaultdict(list)
        for name, value in (field.split("=", 1) for field in line.split("\t")[:-1]):
            self.all[name].append(value if name in text_fields else int(value))

    def __getitem__(self, name: str) -> Any:
        return self.all[name][0] if self.all[name] else None


class Failed(Exception):
    def __init__(self, row: Row | Facts) -> None:
        self.row = row
        self.code = row["error"]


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

    text_fields: tuple[str, ...] = "error", "id", "outcome", "related", "reference", "account"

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
        print(*words, sep="\n", file=self._driver.stdin, flush=True)
        lines = []
        while (line := self._driver.stdout.readline()) != "end\n":
            assert line, f"the driver has ended in {words}: {self._driver.said()}"
            lines.append(line)
        self.last = words, lines
        rows = [Row(line, self.text_fields) for line in lines if line.strip()]
        if rows and rows[-1]["error"]:
            raise Failed(rows[-1])
        return rows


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
        return [KINDS.index(request.kind), sum(FLAGS[option] for option in request.options.split()), request.id,
                request.related, request.reference, request.code, request.amount, *guard, len(request.postings),
                *(word for posting in request.postings for word in posting), request.position]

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


class Python(Library):
    name = "python"

    def __init__(self, host: OpenServer) -> None:
        super().__init__(host)
        self.leases: dict[Guard, casbook.Lease] = {}
        self.book = casbook.Book.attach(host.book, host.shm)

    def close(self) -> None:
        self.book.close()

    def can_send(self, calls: list[Call], outcome: str) -> bool:
        return super().can_send(calls, outcome) and all(call.request.guard in (None, *self.leases) for call in calls)

    def send(self, calls: list[Call]) -> Facts:
        self.last = calls
        try:
            if not calls[0].request.has_own_id:
                self.book.void(calls[0].request.id, timeout=PATIENCE)
                return {"outcome": EXECUTED}
            requests = list(map(self._request_of, calls))
            receipts = (self.book.pay_linked(requests, timeout=PATIENCE) if len(calls) > 1
                        else [self.book.pay(requests[0], timeout=PATIENCE)])
        except casbook.Error as error:
            self.last = calls, str(error)
            return self._refusal(calls, error.code, recorded=error.recorded, replayed=error.replayed,
                                 position=error.position, posting=error.posting, member=error.payment)
        return {"outcome": EXECUTED, "replayed": receipts[-1].replayed, "position": receipts[-1].position,
                "moved": [each.moved for each in receipts], "available": [list(each.available) for each in receipts]}

    def _request_of(self, call: Call) -> casbook.Request:
        request = request_of(call.request)
        if call.request.guard:
            request.payment.guard(self.leases[call.request.guard])
        if not call.request.position:
            return request
        original = self.book.find_payment(request.related, position=call.request.position, timeout=PATIENCE)
        return dataclasses.replace(request, related=original)

    @reading
    def funds(self, account: str) -> Facts:
        return {"funds": Funds(*self.book.balance(account)[:2])}

    @reading
    def hold(self, id: str) -> Facts:
        hold = self.book.lookup_hold(id)
        return {"hold": Hold(hold.account, hold.amount, hold.state, hold.captured)}

    @reading
    def lookup(self, id: str) -> Facts:
        return self._payment(self.book.lookup(id))

    @reading
    def find(self, id: str, position: int) -> Facts:
        return self._payment(self.book.find_payment(id, position=position, timeout=PATIENCE))

    @reading
    def statement(self, account: str, from_ms: int) -> Facts:
        lines, cursor = [], 0
        while cursor is not None:
            page, cursor = self.book.statement(account, from_ms=from_ms, cursor=cursor, limit=7, timeout=PATIENCE)
            lines += [{**self._payment(info), **{name: getattr(info, name) for name in LINE_FACTS}} for info in page]
        return columns(lines)

    @staticmethod
    def _payment(info: casbook.PaymentInfo) -> Facts:
        return {**info._asdict(), "outcome": info.refusal or EXECUTED, "postings": [signed(*each) for each in info.postings]}
