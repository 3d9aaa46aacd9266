"""The clients for the gateway, the command and `apply`. libraries.py describes what a client does."""
import csv
import itertools
import json
import os
import re
import shlex
from datetime import datetime, timezone
from typing import Any

import flat
from doubts import confirming_options, has_doubts
from harness.wire import Refusal
from scene import PATIENCE

import interfaces as syntax
from drivers import Failed
from expectations import LINE_FACTS, Facts, columns
from hosts import OpenServer
from interfaces import Call, minor_units, moved_in, signed
from libraries import Client, reading
from model import EXECUTED, Funds, Hold


def amount_in(reply: Any, name: str) -> int | None:
    return minor_units(reply[name]) if reply.get(name) else None


def funds_in(reply: Any) -> Facts:
    return {"funds": Funds(amount_in(reply, "available"), amount_in(reply, "held"))}


def hold_in(reply: Any) -> Facts:
    return {"hold": Hold(reply["account"], amount_in(reply, "amount"), reply["state"], amount_in(reply, "captured"))}


def receipts_in(replies: list[Any]) -> Facts:
    return {"outcome": EXECUTED, "replayed": replies[-1]["replayed"], "position": int(replies[-1]["position"]),
            "moved": list(map(moved_in, replies))}


class Gateway(Client):
    name = "gateway"

    def __init__(self, host: OpenServer) -> None:
        super().__init__(host)
        self._wire = host.connect()

    def ask(self, command: str, *words: object) -> Any:
        request = f"CASBOOK.{command}", *(str(word).encode().decode("latin-1") for word in words)
        reply = self._wire(*request)
        if isinstance(reply, Refusal) and "before its ID was declined" in reply:  # for another client
            reply = self._wire(*request)
        self.last = " ".join(map(str, (command, *words))), reply
        if isinstance(reply, Refusal):
            numbers = {name: int(value) for name, value in re.findall(r"(\w+)=(\d+)", reply.split(" - ")[0])}
            raise Failed({"error": reply.split()[1] if reply.startswith("CASBOOK ") else reply, **numbers})
        return reply

    def send(self, calls: list[Call]) -> Facts:
        first = calls[0].request
        try:
            if not first.has_own_id:
                return receipts_in([self.ask("VOID", first.id)])
            if len(calls) == 1:
                replies = [self.ask(syntax.Gateway.COMMANDS[first.kind], first.id, *[first.ledger] * (first.kind != "hold_void"),
                                    *syntax.Gateway.words_of(calls[0]), "BALANCES")]
            else:
                replies = self.ask("PAYLINKED", first.ledger, *syntax.Gateway.members_of(calls), "BALANCES")
        except Failed as error:
            told = error.row
            return {"outcome": error.code, "recorded": "position" in told, "replayed": told.get("replayed", 0),
                    "position": told.get("position"), "posting": told.get("posting"), "member": told.get("payment")}
        balances = [{account: minor_units(text) for account, text in (reply["balances"] or {}).items()} for reply in replies]
        return {**receipts_in(replies), "balances": balances}

    @reading
    def funds(self, account: str) -> Facts:
        return funds_in(self.ask("BALANCE", account))

    @reading
    def hold(self, id: str) -> Facts:
        return hold_in(self.ask("HOLDINFO", id))

    @reading
    def lookup(self, id: str) -> Facts:
        return self._payment(self.ask("PAYMENT", id))

    @reading
    def find(self, id: str, position: int) -> Facts:
        if not position:  # only the flat request searches the history for an ID
            found = flat.ask(self._wire, flat.find_payment(id))
            if isinstance(found, Refusal):
                raise Failed({"error": found.split()[0]})
        reply = self.ask("PAYMENT", id, *("POSITION", position) * bool(position), "REFUNDED")
        return {**self._payment(reply), "refunded": list(map(minor_units, reply.get("refunded") or ()))}

    @reading
    def statement(self, account: str, from_ms: int) -> Facts:
        lines, cursor = [], ()
        while cursor != ("CURSOR", "0"):
            page = self.ask("STATEMENT", account, "FROM", from_ms, "COUNT", 7, *cursor)
            lines += [{**self._payment(line), **{name: amount_in(line, name) for name in LINE_FACTS}} for line in page["payments"]]
            cursor = "CURSOR", page["next"]
        return columns(lines)

    @reading
    def follow(self, account: str, after: int) -> Facts:
        events, cursor = [], after
        while (page := self.ask("FOLLOW", cursor, "ACCOUNT", account, "COUNT", 7))["next"] != cursor:
            events += [{**self._payment(event), **self._effect_on(account, event)} for event in page["payments"]]
            cursor = page["next"]
        return columns(events)

    @staticmethod
    def _effect_on(account: str, event: Any) -> Facts:
        """Returns what a subscriber learns of the account's funds."""
        effect = event.get("accounts", {}).get(account, {})
        return {name: amount_in(effect, name) for name in LINE_FACTS}

    @staticmethod
    def _payment(reply: Any) -> Facts:
        postings = [signed(account, side, minor_units(amount)) for side, account, amount, _ in reply.get("postings", ())]
        return {**{name: reply.get(name) for name in ("id", "outcome", "kind", "related", "code")},
                "reference": reply.get("reference", "").encode("latin-1").decode(), "position": int(reply["position"]),
                "postings": postings or None}


class Program(Client):
    def run(self, command: str, arguments: str) -> tuple[int, list[Any]]:
        line = f"{command} {self.host.gateway_url if self.name.endswith('-url') else self.host.book} {arguments} --json"
        done = self.host.run(line, None)
        if has_doubts(done.stderr):  # Each request has its own file, so apply asks about every retry.
            done = self.host.run(line := f"{line} {confirming_options(done.stderr)}", None)
        self.last = line, done.stdout, done.stderr
        if done.returncode == 2 and not done.stdout:  # from the parser of options
            return 2, [{"outcome": "bad_argument"}]
        assert done.stdout, (done.returncode, self.last)
        return done.returncode, list(map(json.loads, done.stdout.splitlines()))


class Command(Program):
    name = "command"

    def ask(self, command: str, arguments: str) -> list[Any]:
        status, replies = self.run(command, arguments)
        if status:
            raise Failed({"error": replies[-1]["outcome"]})
        return replies

    def send(self, calls: list[Call]) -> Facts:
        steps = [syntax.Command.words_of(call.request) for call in calls]
        command, arguments = steps[0]
        if len(calls) > 1:
            command, arguments = "payment link", " ".join(f"--step {shlex.quote(' '.join(step))}" for step in steps)
        status, replies = self.run(command, f"{arguments} --durable --timeout {PATIENCE}s")
        reply = replies[-1]
        if status:
            members = {call.request.id: member for member, call in enumerate(calls)}
            return {"outcome": reply["outcome"], "status": status, "recorded": reply.get("recorded", False),
                    "position": int(reply.get("position", 0)), "member": members.get(reply.get("id")),
                    **{name: reply.get(name) for name in ("replayed", "posting", "account")}}
        if reply.get("state") == "voided":
            return {"outcome": EXECUTED, "position": int(reply["ended_position"])}
        balances = [{each["account"]: amount_in(each, "available") for each in reply.get("postings", ()) if "available" in each}
                    for reply in replies]
        return {**receipts_in(replies), "balances": balances}

    @reading
    def funds(self, account: str) -> Facts:
        return funds_in(*self.ask("balance", account))

    @reading
    def hold(self, id: str) -> Facts:
        return hold_in(*self.ask("hold show", id))

    @reading
    def lookup(self, id: str) -> Facts:
        return self._payment(*self.ask("payment show", f"{id} --recent"))

    @reading
    def find(self, id: str, position: int) -> Facts:
        return self._payment(*self.ask("payment show", f"{id} --position {position}" if position else id))

    @reading
    def statement(self, account: str, from_ms: int) -> Facts:
        start = datetime.fromtimestamp(from_ms / 1000, timezone.utc).isoformat(timespec="milliseconds")
        return columns([{**self._particulars(line), "id": line["payment"], "others": line["with"],
                         **{name: amount_in(line, name) for name in ("amount", "available", "held")}}
                        for line in self.ask("statement", f"{account} --from {start}")[1:-1]])

    @staticmethod
    def _particulars(reply: Any) -> Facts:
        return {"position": int(reply["position"]), "kind": reply.get("kind", "payment"), "code": reply.get("code"),
                "related": reply.get("related", ""), "reference": reply.get("reference", "")}

    def _payment(self, reply: Any) -> Facts:
        postings = reply.get("postings", ())
        return {**self._particulars(reply), "id": reply["id"], "outcome": reply["outcome"],
                "postings": [signed(each["account"], each["side"], amount_in(each, "amount")) for each in postings],
                "refunded": [amount_in(each, "refunded") or 0 for each in postings]}


class Apply(Program):
    name = "apply"
    _file_numbers = itertools.count()

    def can_send(self, calls: list[Call], outcome: str) -> bool:
        """A row has no guard and no position, and a refund's row names its accounts."""
        return not any(request.guard or request.position or request.kind == "refund" and not request.postings
                       for request, *_ in calls)

    def send(self, calls: list[Call]) -> Facts:
        return self._apply(calls, f"--durable --wait {PATIENCE}s", "executed", "replayed")

    def predict(self, calls: list[Call]) -> Facts:
        return self._apply(calls, "--check", "would_execute", "would_replay")

    def _apply(self, calls: list[Call], options: str, executed: str, replayed: str) -> Facts:
        file = self.host.folder / f"orders-{next(self._file_numbers)}.csv"
        rejects = file.with_suffix(".rejects")
        rows = [[*row, "list" * (len(calls) > 1)] for call in calls for row in syntax.Apply.rows_of(call)]
        with file.open("w", encoding="utf-8") as out:
            csv.writer(out).writerows([[*syntax.Apply.COLUMNS.split(), "link_id"], *rows])
        os.utime(file, (0, 0))  # apply waits for more rows in a file that was just written
        status, (summary,) = self.run("apply", f"{file} --rejects {rejects} {options}")
        self.last = rows, self.last
        if status == 0:
            assert sorted((summary[executed], summary[replayed])) == [0, len(rows)], self.last
            return {"outcome": EXECUTED, "replayed": summary[replayed] > 0}
        return {"outcome": summary.get("outcome") or " ".join(summary["reasons"])}


class CommandByUrl(Command):
    name = "command-url"


class ApplyByUrl(Apply):
    name = "apply-url"
