"""Sends the requests of gateway.txt and command.txt to new books, and compares the replies with the recorded ones.

In a request, @ID is the position of that payment, @token is the token of the lease "lock", and {TEXT*N} repeats a text.
After "clerk:", the user of that name sends it. "each: OPTIONS" adds the options to each of FORMS, "linked: OPTIONS"
does the same in a linked list, and the reply is the list of their codes. CONFIRM stands for the options that confirm the
doubts of a file.
"""
import csv
import itertools
import json
import os
import re
import shlex
from typing import Any

from doubts import confirming_options
from harness.wire import Refusal
from scene import Scene

from differences import Differences
from hosts import OpenCluster, OpenServer
from recording import Recording, as_maps, mask, pair_up

SETUP = ["OPENLEDGER EUR 2", "OPENLEDGER JPY 0", *(f"OPENACCOUNT {name} EUR MIN none" for name in ("bank", "x", "y")),
         *(f"OPENACCOUNT {name} EUR MIN 0" for name in ("alice", "shop", "fees", "card", "wallet", "frozen")),
         "OPENACCOUNT capped EUR MIN 0 MAX 5", "OPENACCOUNT mint JPY MIN none", "OPENACCOUNT kenji JPY MIN 0",
         "CHANGEACCOUNT frozen FROZEN both"]


class Way:
    """One way of sending the requests, with a book of its own."""

    FORMS: list[str]

    def __init__(self, name: str, host: OpenServer) -> None:
        self.name = name
        self.host = host
        self.last: Any = None
        self._wire = host.connect()
        self._numbers = itertools.count()
        for line in SETUP:
            self._prepare(line)
        self._token = self._prepare("ACQUIRE lock owner TTL forever")

    def answer(self, request: str, recorded: Any) -> Any:
        request = re.sub(r"\{([^{}]+)\*(\d+)\}", lambda match: match[1] * int(match[2]), request.replace("@token", self._token))
        request = re.sub(r"@(\w+)", lambda match: self._prepare(f"PAYMENT {match[1]}")["position"], request)
        prefix, line = re.fullmatch(r"(?:(\w+): ?)?(.*)", request).groups()
        if prefix in ("each", "linked"):
            return [self._try_form(form, line, prefix == "linked") for form in self.FORMS]
        return mask(self.send(line, prefix or "default", recorded))

    def send(self, line: str, user: str = "default", recorded: Any = None) -> Any:
        raise NotImplementedError

    def find_code(self, line: str, is_linked: bool) -> str:
        raise NotImplementedError

    def expect(self, recorded: Any) -> Any:
        return recorded

    def _try_form(self, form: str, options: str, is_linked: bool) -> str:
        number = next(self._numbers)
        if "held#" in form + options:
            self._prepare(f"HOLD held{number} EUR DEBIT x 9 TTL forever LEVEL memory")
        if "paid#" in form + options:
            self._prepare(f"PAY paid{number} EUR DEBIT y 9 CREDIT x 9 LEVEL memory")
        return self.find_code(f"{form} {options}".replace("#", str(number)), is_linked)

    def _prepare(self, line: str) -> Any:
        reply = self._wire(f"CASBOOK.{line}")
        assert not isinstance(reply, Refusal), (line, reply)
        return reply


class GatewayWay(Way):
    FORMS = ["PAY new# EUR DEBIT x 1 CREDIT y 1", "HOLD new# EUR DEBIT x 1 TTL forever",
             "CAPTURE new# EUR OF held# DEBIT x 1 CREDIT y 1", "CHANGEHOLD new# EUR OF held# AMOUNT 5",
             "VOID new# OF held#", "VOID held#", "REFUND new# EUR OF paid#"]

    def __init__(self, name: str, host: OpenServer) -> None:
        super().__init__(name, host)
        self._wires = {user: host.connect(2 if name == "resp2" else 3, user) for user in ("default", "clerk")}

    def send(self, line: str, user: str = "default", recorded: Any = None) -> Any:
        """A request leaves out "CASBOOK.", and one of Redis's own begins with a slash. It may have escapes such as \\xe9."""
        words = shlex.split(line[1:] if line.startswith("/") else f"CASBOOK.{line}")
        self.last = self._wires[user](*(word.encode().decode("unicode_escape") for word in words))
        return as_maps(self.last, recorded) if self.name == "resp2" else self.last

    def find_code(self, line: str, is_linked: bool) -> str:
        if is_linked:
            line = re.sub(r"^(\w+ \w+)( EUR)?", r"PAYLINKED EUR \1", re.sub("^PAY ", "PAYMENT ", line))
        reply = self.send(line)
        return reply.removeprefix("CASBOOK ").split()[0] if isinstance(reply, Refusal) else "ok"


class CommandWay(Way):
    FORMS = ["pay BOOK --id new# --debit x --credit y --amount 1", "pay BOOK --id new# --debit x=1 --credit y=1",
             "hold place BOOK --id new# --debit x --amount 1 --ttl forever", "hold capture BOOK held# --id new# --credit y",
             "hold change BOOK held# --id new# --amount 5", "hold void BOOK held# --id new#", "hold void BOOK held#",
             "refund BOOK paid# --id new#"]

    def send(self, line: str, user: str = "default", recorded: Any = None) -> Any:
        """Returns the exit status and the printed objects. After " < " come the further columns and the rows of a file."""
        line, _, content = line.partition(" < ")
        file = self.host.folder / f"{next(self._numbers)}.csv"
        rejects = file.with_suffix(".rejects")
        if content:
            file.write_text("payment_id,debit_account,credit_account,amount," + content.replace(" | ", "\n") + "\n")
            os.utime(file, (0, 0))  # apply waits for more rows in a file that was just written
            line += f" {file} --rejects {rejects}"
        book = self.host.gateway_url if self.name == "url" else self.host.book
        if user != "default":
            book = f"redis://{user}:none@{self.host.gateway_endpoint}"
        line = line.replace("BOOK", f"{book} --json")
        if "CONFIRM" in line:
            line = line.replace("CONFIRM", confirming_options(self.host.run(line.replace("CONFIRM", ""), 2).stderr))
        done = self.host.run(line, None)
        self.last = done.stdout, done.stderr
        reply = [done.returncode, *map(json.loads, done.stdout.splitlines())]
        if recorded == [2]:
            return reply[:1]  # The parser of options prints no JSON, but it may.
        if rejects.exists():
            rows = csv.DictReader(rejects.read_text().splitlines())
            reply.append({f"{row['line']} {row['payment_id'][:20]}": f"{row['reason']} {row['final']}" for row in rows})
        return reply

    def find_code(self, line: str, is_linked: bool) -> str:
        status, *replies = self.send(f"payment link BOOK --step {shlex.quote(line.replace(' BOOK', ''))}" if is_linked else line)
        return {0: "ok", 2: "usage"}.get(status) or f"{status} {replies[0]['outcome']}"

    def expect(self, recorded: Any) -> Any:
        """By URL, a refusal that the book does not record has fewer fields, as the manual says."""
        match recorded:
            case [status, {"recorded": False} as refusal] if self.name == "url" and refusal["outcome"] != "payment_conflict":
                return [status, {name: refusal[name] for name in refusal.keys() - {"position", "time", "level", "recorded", "replayed"}}]
        return recorded


class Replies(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.differences = Differences()
        self.addCleanup(self.differences.report)

    def serve(self) -> OpenServer:
        host = OpenServer(self).start()
        host.ensure_gateway()
        return host

    def play(self, recording: Recording, ways: list[Way]) -> None:
        is_recording = bool(os.environ.get("CASBOOK_RECORD"))
        for exchange in recording:
            for way in ways:
                reply = way.answer(exchange.request, exchange.reply)
                if exchange.reply is None:
                    assert is_recording, f"CASBOOK_RECORD=1 records the missing reply to: {exchange.request}"
                    exchange.reply = reply
                for fact in pair_up(reply, way.expect(exchange.reply)):
                    self.differences.compare(f"{way.name}: {exchange.request[:120]}", *fact, way.last)
        if is_recording:
            recording.save()


class GatewayReplies(Replies):
    def test_recorded(self) -> None:
        self.play(Recording("gateway.txt"), [GatewayWay("resp3", self.serve()), GatewayWay("resp2", self.serve()),
                                             GatewayWay("follower", OpenCluster(self).follower())])

    def test_text_that_is_not_utf8(self) -> None:
        gateway = GatewayWay("resp3", self.serve())
        gateway.host.run("pay till --id latin --debit bank --credit shop --amount 1 --durable --reference caf\udce9")
        for request in "STATEMENT shop", "HISTORY shop", "FOLLOW 0":
            reply = gateway.send(request)
            (payment,) = reply if isinstance(reply, list) else reply["payments"]
            self.assertEqual((payment["reference"], payment["escaped"]), (r"caf\xe9", 1), request)
        for book in "till", gateway.host.gateway_url:
            self.assertEqual(gateway.host.ask(f"statement {book} shop")[1]["reference"][:3], "caf")


class CommandReplies(Replies):
    def test_recorded(self) -> None:
        self.play(Recording("command.txt"), [CommandWay("local", self.serve()), CommandWay("url", self.serve())])
