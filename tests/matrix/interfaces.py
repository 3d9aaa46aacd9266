"""The interfaces through which requests are sent and a book is read.

To add one, subclass Interface and list it in INTERFACES. A kind of state uses every interface
that has the method it needs, such as `funds` or `hold`.
"""
import contextlib
import csv
import itertools
import json
import shlex
from datetime import datetime
from decimal import Decimal
from typing import Any, Iterator, NamedTuple

from doubts import confirming_options, has_doubts
from harness.wire import Refusal, Wire, fields
from scene import PATIENCE, until

import drivers
from deployments import Deployment, Server
from drivers import FOREVER, HOLD_STATES, NO_WAIT, Failed, Row
from model import EXECUTED, SCALES, Answer, Funds, Hold, Posting, Request, Token


class Call(NamedTuple):
    """A request, with what a client knows when it sends it."""

    request: Request
    payer: str  # the account by which it is routed
    is_sharded: bool  # when it was sent for the first time


class Record(NamedTuple):
    """What a book reports about a payment id."""

    outcome: str
    position: int
    postings: tuple[Posting, ...] | None  # None if the interface does not have the record


def decimal(amount: int, ledger: str) -> str:
    return str(Decimal(abs(amount)).scaleb(-SCALES[ledger]))


def minor_units(text: str) -> int:
    """casbook prints every amount with all the decimals of its ledger."""
    return int(text.replace(".", ""))


def moved_in(receipt: Any) -> int | None:
    return minor_units(receipt["amount"]) if receipt.get("amount") else None


def milliseconds(time: str) -> int:
    return round(datetime.fromisoformat(time.replace("Z", "+00:00")).timestamp() * 1000)


def side_of(posting: Posting) -> str:
    return "debit" if posting.amount < 0 else "credit"


def balanced_side(request: Request) -> str | None:
    return {"balancing": "debit", "balancing_credit": "credit"}.get(request.options.removesuffix(" close"))


def signed(account: str, side: str, amount: int) -> Posting:
    return Posting(account, -amount if side == "debit" else amount)


class Interface:
    name: str
    sends_guards = False  # if not, it retries a guarded payment without the guard
    sends_lookups = False  # if not, it retries a refund by the payment's id
    pays_across_groups = False

    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment

    def can_express(self, request: Request) -> bool:
        return True

    def send(self, call: Call) -> Answer:
        raise NotImplementedError

    def retry_all(self, calls: list[Call]) -> list[Answer]:
        return [self.send(call) for call in calls]


class Command(Interface):
    name = "command"
    sends_guards = True

    def ask(self, key: str, command: str, arguments: str = "", code: int | None = 0) -> list[Any]:
        """Runs `casbook COMMAND BOOK ARGUMENTS` on the host that has the account or lease `key`."""
        host = self.deployment.host_of(key)
        return host.ask(f"{command} {host.book} {arguments}", code)

    def send(self, call: Call) -> Answer:
        request = call.request
        command, arguments = self.words_of(request)
        (reply,) = self.ask(call.payer, command, f"{arguments} --durable --timeout {PATIENCE}s", None)
        return self._answer_of(reply)

    def link(self, calls: list[Call]) -> list[Answer]:
        steps = " ".join(f"--step '{' '.join(self.words_of(call.request))}'" for call in calls)
        replies = self.ask(calls[0].payer, "payment link", f"{steps} --durable --timeout {PATIENCE}s")
        return [self._answer_of(reply) for reply in replies]

    @staticmethod
    def _answer_of(reply: Any) -> Answer:
        if reply.get("state") == "voided":
            return Answer(EXECUTED)
        if reply["outcome"] != EXECUTED and not reply.get("recorded"):
            return Answer(reply["outcome"])
        return Answer(reply["outcome"], reply["replayed"], int(reply["position"]), milliseconds(reply["time"]),
                      moved_in(reply))

    @staticmethod
    def words_of(request: Request) -> tuple[str, str]:
        if not request.has_own_id:
            return "hold void", request.id
        head = f"{request.related} --id {request.id}"
        head += "".join(f" --{option}" for option in request.options.replace("_", "-").split())
        for name in "reference", "code", "position":
            if value := getattr(request, name):
                head += f" --{name} {shlex.quote(str(value))}"
        if request.guard:
            head += f" --lease {request.guard.lease} --token {request.guard.token.position}"
        if request.kind == "hold_void":
            return "hold void", head
        if request.kind == "hold_change":
            return "hold change", f"{head} --amount {decimal(request.amount, request.ledger)}"
        if "balancing" in request.options and request.kind == "payment":
            (payer, _), (payee, maximum) = request.postings
            return "pay", f"{head} --debit {payer} --credit {payee} --amount {decimal(maximum, request.ledger)}"
        postings = [f"--{side_of(each)} {each.account}={decimal(each.amount, request.ledger)}"
                    for each in request.postings]
        if request.kind == "hold":
            account, amount = request.postings[0]
            return "hold place", f"{head} --debit {account} --amount {decimal(amount, request.ledger)} --ttl forever"
        if request.kind == "capture":
            return "hold capture", f"{head} {' '.join(postings[1:])}"
        if request.amount:
            return "refund", f"{head} --amount {decimal(request.amount, request.ledger)} --ledger {request.ledger}"
        return "refund" if request.kind == "refund" else "pay", f"{head} {' '.join(postings)} --ledger {request.ledger}"

    def funds(self, account: str) -> Funds:
        (reply,) = self.ask(account, "balance", account)
        return Funds(minor_units(reply["available"]), minor_units(reply["held"]))

    def hold(self, id: str, account: str) -> Hold | str:
        (reply,) = self.ask(account, "hold show", id, None)
        return reply.get("outcome") or Hold(reply["account"], minor_units(reply["amount"]), reply["state"],
                                            minor_units(reply.get("captured", "0")))

    def record(self, id: str, payer: str) -> Record:
        (reply,) = self.ask(payer, "payment show", id)
        postings = tuple(signed(each["account"], each["side"], minor_units(each["amount"]))
                         for each in reply.get("postings", ()))
        return Record(reply["outcome"], int(reply["position"]), postings or None)

    def user(self, id: str, payer: str) -> str | None:
        return self.ask(payer, "payment show", id)[0].get("user")

    def refunded(self, id: str, payer: str) -> int:
        return minor_units(self.ask(payer, "payment show", id)[0]["postings"][0].get("refunded", "0"))

    def setting(self, key: str) -> str | None:
        host = self.deployment.leaders()[1]
        (reply,) = host.ask(f"config get {host.book} {key}", None)
        return None if reply.get("outcome") == "setting_missing" else reply["value"]

    def token(self, lease: str) -> Token | None:
        holders = [each for each in self.ask(lease, "lease list") if each["name"] == lease]
        return Token(0, int(holders[0]["token"])) if holders else None

    def take_lease(self, lease: str, owner: str) -> Token:
        if former := self.token(lease):
            self.ask(lease, "lease release", f"{lease} --token {former.position}")
        return Token(0, int(self.ask(lease, "lease acquire", f"{lease} --ttl forever --value {owner}")[0]["token"]))


class Apply(Interface):
    """`casbook apply`. It reports refusals by row, but only counts the rows that it paid or replayed."""

    name = "apply"
    COLUMNS = ("payment_id debit_account credit_account amount ledger reference payment_kind payment_options related_id "
               "hold_ttl code postings")
    _file_numbers = itertools.count()

    def can_express(self, request: Request) -> bool:
        return request.kind != "refund" or not request.amount  # a row of a refund names its accounts

    def send(self, call: Call) -> Answer:
        return self.retry_all([call])[0]

    def retry_all(self, calls: list[Call]) -> list[Answer]:
        answers: dict[int, Answer] = {}
        for host in {self.deployment.host_of(call.payer) for call in calls}:
            # A hold and its hold_void have the same id, so they go into separate files.
            for are_voids in False, True:
                batch = {index: call for index, call in enumerate(calls) if self.deployment.host_of(call.payer) is host
                         and call.request.has_own_id != are_voids}
                if batch:
                    answers.update(zip(batch, self._apply(host, list(batch.values()))))
        return [answers[index] for index in range(len(calls))]

    def _apply(self, host: Server, calls: list[Call]) -> list[Answer]:
        file = host.folder / f"orders-{next(self._file_numbers)}.csv"
        rejects = file.with_suffix(".rejects.csv")
        with file.open("w") as out:
            csv.writer(out).writerows([self.COLUMNS.split(), *(row for call in calls for row in self.rows_of(call))])
        line = f"apply {host.book} {file} --rejects {rejects} --wait {PATIENCE}s --json"
        done = host.run(line, None)
        if has_doubts(done.stderr):  # The retries are of other files, or of other interfaces.
            done = host.run(f"{line} {confirming_options(done.stderr)}", None)
        summary = json.loads(done.stdout)
        assert "rows" in summary, summary
        rows = csv.DictReader(rejects.read_text().splitlines() if rejects.exists() else [])
        refusals = {row["payment_id"]: Answer(row["reason"]) for row in rows}
        return [refusals.get(call.request.id, Answer(EXECUTED, summary["executed"] == 0)) for call in calls]

    @staticmethod
    def rows_of(call: Call) -> list[list[object]]:
        request = call.request
        postings = request.postings or (Posting(call.payer, request.amount or -1),)
        amounts = [decimal(each.amount, request.ledger) for each in postings]
        rest = [request.ledger, request.reference, request.kind, request.options, request.related,
                "forever" * (request.kind == "hold"), request.code or ""]
        if len(postings) <= 2:
            payee = postings[1].account if len(postings) == 2 else ""
            return [[request.id, postings[0].account, payee, amounts[0], *rest, ""]]
        return [[request.id, account * (amount < 0), account * (amount > 0), text, *rest, len(postings)]
                for (account, amount), text in zip(postings, amounts)]


def answer_of(row: Row) -> Answer:
    """Converts a receipt, an error, or a result of a batch."""
    outcome = row["error"] or row["outcome"] or EXECUTED
    if outcome != EXECUTED and not row["recorded"]:
        return Answer(outcome)
    return Answer(outcome, bool(row["replayed"]), row["position"], row["time_ms"], row["moved"])


class Session(Interface):
    """A session of the C interface."""

    name = "session"
    sends_lookups = True

    def ask(self, key: str, *words: object) -> Row:
        with drivers.Session(self.deployment.host_of(key)) as session:
            (row,) = session.ask(*words)
        return row

    def send(self, call: Call) -> Answer:
        return self.retry_all([call])[0]

    def retry_all(self, calls: list[Call]) -> list[Answer]:
        hosts = [self.deployment.host_of(call.payer) for call in calls]
        with contextlib.ExitStack() as stack:
            sessions = {host: stack.enter_context(drivers.Session(host)) for host in set(hosts)}
            return [self._send(sessions[host], call.request) for host, call in zip(hosts, calls)]

    @staticmethod
    def _send(session: drivers.Session, request: Request) -> Answer:
        try:
            if not request.has_own_id:
                session.ask("void", request.id)
                return Answer(EXECUTED)
            if request.lookup:
                session.ask("original", request.lookup.info["bytes"], *request.lookup.info.all["account"])
            return answer_of(*session.send(request))
        except Failed as error:
            return answer_of(error.row)

    def link(self, calls: list[Call]) -> list[Answer]:
        with drivers.Session(self.deployment.host_of(calls[0].payer)) as session:
            return list(map(answer_of, session.send(*(call.request for call in calls))))

    def is_closed(self, account: str) -> bool:
        return bool(self.ask(account, "account", account)["closed"])

    def lookup(self, id: str, payer: str) -> Row:
        return self.ask(payer, "save", id)

    def funds(self, account: str) -> Funds:
        row = self.ask(account, "funds", account)
        return Funds(row["available"], row["held"])

    def hold(self, id: str, account: str) -> Hold | str:
        try:
            row = self.ask(account, "hold", id)
        except Failed as error:
            return error.code
        return Hold(row["account"], row["amount"], HOLD_STATES[row["state"]], row["captured"])

    def record(self, id: str, payer: str) -> Record:
        row = self.ask(payer, "find", id, 0)
        return Record(row["outcome"], row["position"], tuple(map(Posting, row.all["account"], row.all["amount"])) or None)

    def user(self, id: str, payer: str) -> str:
        return self.ask(payer, "find", id, 0)["user"]

    def page_through(self, host: Server, account: str) -> list[str]:
        """Returns the IDs of the account's payments after the last gap, oldest first."""
        with drivers.Session(host) as session:
            try:
                rows = session.ask("newest", account, 0)
            except Failed as error:
                if error.code != "past_missing":
                    raise
                rows = error.earlier
        return [row["id"] for row in reversed(rows)]

    def setting(self, key: str) -> str | None:
        with drivers.Session(self.deployment.leaders()[1]) as session:
            try:
                return session.ask("setting", key)[0]["value"]
            except Failed as error:
                if error.code != "setting_missing":
                    raise
                return None

    def try_lease(self, lease: str) -> Token | str:
        """Acquires the lease and releases it. Returns its token, or the code of the refusal."""
        try:
            return Token(0, self.ask(lease, "acquire", lease, FOREVER, NO_WAIT, 1)["token"])
        except Failed as error:
            return error.code


class Gateway(Interface):
    name = "gateway"
    sends_guards = True
    pays_across_groups = True
    COMMANDS = {"payment": "PAY", "hold": "HOLD", "capture": "CAPTURE", "refund": "REFUND", "hold_void": "VOID",
                "hold_change": "CHANGEHOLD"}

    def can_express(self, request: Request) -> bool:
        return "close" not in request.options  # the default user may not manage accounts

    def ask(self, key: str, *words: Any) -> Any:
        """Asks the host that has `key`. As a cluster client does, it waits until the gateway knows that too."""
        replies: list[Any] = []

        def is_answered() -> bool:
            with contextlib.closing(Wire(self.deployment.host_of(key).gateway.address)) as wire:
                replies.append(wire(*words))
            if not str(replies[-1]).startswith(("CLUSTERDOWN", "MOVED")):
                return True
            assert not self.deployment.has_new_leader(), replies[-1]
            return False

        until(is_answered, lambda: replies[-1])
        return replies[-1]

    def send(self, call: Call) -> Answer:
        request = call.request
        ledger = [request.ledger] * (request.kind != "hold_void")
        command = f"CASBOOK.{self.COMMANDS[request.kind]}"
        return self._answer_of(self.ask(call.payer, command, request.id, *ledger, *self.words_of(call)))

    def link(self, calls: list[Call]) -> list[Answer]:
        replies = self.ask(calls[0].payer, "CASBOOK.PAYLINKED", calls[0].request.ledger, *self.members_of(calls))
        assert not isinstance(replies, Refusal), replies
        return [self._answer_of(reply) for reply in replies]

    @staticmethod
    def _answer_of(reply: Any) -> Answer:
        if isinstance(reply, Refusal):
            return Answer(reply.split()[1] if reply.startswith("CASBOOK ") else reply)
        receipt = fields(reply)
        return Answer(EXECUTED, bool(receipt["replayed"]), int(receipt["position"]), int(receipt["time_ms"]),
                      moved_in(receipt))

    @classmethod
    def members_of(cls, calls: list[Call]) -> list[Any]:
        keywords = {**cls.COMMANDS, "payment": "PAYMENT"}
        return [word for call in calls for word in (keywords[call.request.kind], call.request.id, *cls.words_of(call))]

    @staticmethod
    def words_of(call: Call) -> Iterator[Any]:
        request = call.request
        if request.related:
            yield from ("OF", request.related)
        for posting in request.postings:
            yield from (side_of(posting), posting.account, decimal(posting.amount, request.ledger))
        if request.amount:
            yield from ("AMOUNT", decimal(request.amount, request.ledger))
        if call.is_sharded and not request.postings:
            yield from ("ACCOUNT", call.payer)
        if request.kind == "hold":
            yield from ("TTL", "forever")
        for option in request.options.split():
            yield from ("BALANCING", balanced_side(request)) if "balancing" in option else (option,)
        for name in "reference", "code", "position":
            if value := getattr(request, name):
                yield from (name.upper(), value)
        if request.guard:
            epoch, position = request.guard.token
            yield from ("GUARD", request.guard.lease, f"{epoch}:{position}" if epoch else position)

    def funds(self, account: str) -> Funds:
        reply = fields(self.ask(account, "CASBOOK.BALANCE", account))
        return Funds(minor_units(reply["available"]), minor_units(reply["held"]))

    def record(self, id: str, payer: str) -> Record:
        reply = fields(self.ask(payer, "CASBOOK.PAYMENT", id, *["ACCOUNT", payer] * self.deployment.is_sharded))
        postings = tuple(signed(account, side, minor_units(amount))
                         for side, account, amount, _ in reply.get("postings", ()))
        return Record(reply["outcome"], int(reply["position"]), postings or None)

    def token(self, lease: str) -> Token | None:
        if self.ask(lease, "GET", lease) is None:
            return None
        epoch, _, position = fields(self.ask(lease, "CASBOOK.LOCKS", "PREFIX", lease)[0])["token"].rpartition(":")
        return Token(int(epoch or 0), int(position))

    def take_lease(self, lease: str, owner: str) -> Token:
        reply = self.ask(lease, "SET", lease, owner)
        token = self.token(lease)
        assert reply == "OK" and token, reply
        return token


class Batch(Interface):
    """`casbook_pay_batch` of the C interface."""

    name = "batch"

    def can_express(self, request: Request) -> bool:
        return request.kind == "payment" and not request.options

    def send(self, call: Call) -> Answer:
        return self.retry_all([call])[0]

    def retry_all(self, calls: list[Call]) -> list[Answer]:
        answers: dict[int, Answer] = {}
        for host in {self.deployment.host_of(call.payer) for call in calls}:
            batch = {index: call for index, call in enumerate(calls) if self.deployment.host_of(call.payer) is host}
            with drivers.Session(host) as session:
                results = session.pay_batch([call.request for call in batch.values()])
            answers.update(zip(batch, map(answer_of, results)))
        return [answers[index] for index in range(len(calls))]


INTERFACES = [Command, Apply, Session, Batch, Gateway]
