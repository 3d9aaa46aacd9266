"""Sends each request and each question through all clients, and compares their facts with the model's."""
import contextlib
import os
import random
from collections import Counter
from typing import Any, Iterator

from clients import CClient, CClientByUrl
from differences import Differences
from drivers import FOREVER, NO_WAIT
from expectations import Expectations, Facts, resolution_of
from hosts import OpenCluster
from interfaces import Call
from java_client import JAVA_CLIENTS
from libraries import C, Client, Cpp, Library
from model import Entry, Guard, Model, Request, Token
from programs import Apply, ApplyByUrl, Command, CommandByUrl, Gateway, Program
from python_clients import PythonClient, PythonClientByUrl

IS_LONG = os.environ.get("CASBOOK_LONG", "0") not in ("", "0")
CLIENTS = (Cpp, C, Gateway, Command, CommandByUrl, Apply, ApplyByUrl,
           CClient, CClientByUrl, PythonClient, PythonClientByUrl, *JAVA_CLIENTS)


class Comparison:
    def __init__(self, cluster: OpenCluster, seed: int) -> None:
        self.cluster = cluster
        self.model = Model()
        self.expected = Expectations(self.model)
        self.differences = Differences()
        self.outcomes: Counter[str] = Counter()
        self.on_leader: dict[str, Any] = {}
        self.on_follower: dict[str, Any] = {}
        self._chance = random.Random(seed)
        self._first_attempts: Counter[tuple[str, str]] = Counter()
        self._stage = ""

    @contextlib.contextmanager
    def stage(self, name: str) -> Iterator[list[Guard]]:
        """Connects the clients, and yields a valid guard, a superseded one, and one without a lease."""
        print(f"stage: {name}", flush=True)
        self._stage = name
        self.cluster.has_new_leader()
        self.expected.ring_start = len(self.model.log)
        with contextlib.ExitStack() as stack:
            for clients, host in (self.on_leader, self.cluster.leader), (self.on_follower, self.cluster.follower()):
                clients.update((kind.name, stack.enter_context(contextlib.closing(kind(host)))) for kind in CLIENTS)
            with self._lease("lock") as superseded:
                pass
            with self._lease("lock") as valid:
                yield [valid, superseded, Guard("no-lock", valid.token)]

    @contextlib.contextmanager
    def _lease(self, name: str) -> Iterator[Guard]:
        (grant,) = self.on_leader["c"].ask("acquire", name, FOREVER, NO_WAIT, 1)
        guard = Guard(name, Token(0, grant["token"]))
        self.model.leases[name] = guard.token
        (row,) = self.on_leader["cpp"].ask("place", name)
        for clients in self.on_leader, self.on_follower:
            clients["c"].lease_places[name] = grant["place"]
            clients["cpp"].lease_places[name] = row["place"]
        yield guard
        self.on_leader["c"].ask("release", grant["lease"])

    def send(self, *requests: Request, case: str = "") -> list[Entry]:
        """Has `apply` predict the result, one client send the request first, and all clients send it again."""
        calls = [Call(request, self._account_of(request), False) for request in requests]
        shape = "list" if len(requests) > 1 else requests[0].kind
        case = case or ", ".join([shape, *self._circumstances(requests)])
        answer, entries = self.model.execute_linked(list(requests))
        self.outcomes[answer.outcome] += 1
        clients = [client for client in self._clients() if client.can_send(calls, answer.outcome)]
        if "position in a gap" in case and answer.outcome != "past_missing":
            clients = [client for client in clients if not isinstance(client, Library)]  # They would need a saved lookup.
        for client in clients:
            if isinstance(client, Apply):
                self._compare(client, f"check of {case}", client.predict(calls), self.expected.send(requests, answer, entries))
        if entries and not answer.replayed:
            first = min(clients, key=lambda client: self._first_attempts[shape, client.name])
            self._first_attempts[shape, first.name] += 1
            facts = first.send(calls)
            assert facts["outcome"] == answer.outcome, f"{first.name} has left the model's {answer}: {first.last}"
            self._learn_position(entries)
            self._compare(first, case, facts, self.expected.send(requests, answer, entries))
            answer, entries = self.model.execute_linked(list(requests))
        for client in clients:
            facts = client.send(calls)
            if entries or isinstance(client, Library) or not self._blames_member_without_original(requests, facts, answer.member):
                self._compare(client, f"retry of {case}" if entries else case, facts, self.expected.send(requests, answer, entries))
        return entries

    def read(self, call: str, *arguments: object) -> None:
        expected = getattr(self.expected, call)(*arguments)
        if expected["error"]:
            expected["resolution"] = resolution_of(expected["error"])
        case = "find by position" if call == "find" and arguments[1] else call
        for client in self._clients():
            if hasattr(client, call) and client.can_read(case):
                client.last = arguments
                self._compare(client, case, getattr(client, call)(*arguments), expected)

    def _clients(self) -> list[Any]:
        """Lets the follower catch up. To save time, only a long run uses each program and PythonClient on both hosts."""
        self.on_follower["c"].ask("catch-up")
        clients = [client for pair in zip(self.on_leader.values(), self.on_follower.values())
                   for client in self._chance.sample(pair, 1 if isinstance(pair[0], (Program, PythonClient)) and not IS_LONG else 2)]
        return self._chance.sample(clients, len(clients))

    def _circumstances(self, requests: tuple[Request, ...]) -> Iterator[str]:
        """Describes what is unusual about a request."""
        model = self.model
        changed = {entry.request.related for entry in model.log if entry.request.kind == "hold_change"}
        if any(request.id in changed and not model.find(request.id) for request in requests):
            yield "changed hold"
        if any(request.position and model.search(request.related, request.position) == "past_missing" for request in requests):
            yield "position in a gap"

    def _blames_member_without_original(self, requests: tuple[Request, ...], facts: Facts, expected: int | None) -> bool:
        """If several members of a list are wrong, a program may name the one whose hold or payment it cannot find."""
        member = facts.get("member")
        is_missing = facts["outcome"] in ("hold_missing", "payment_missing", "past_missing", "overrun")
        # The first member is one of several wrong ones only if the model blames a later one.
        return is_missing and member is not None and bool(member or expected) and self._lacks_original(requests[member])

    def _lacks_original(self, request: Request) -> bool:
        if request.kind != "refund":
            return bool(request.related) and request.related not in self.model.holds
        original = self.model.search(request.related, request.position)
        return isinstance(original, str) or original.index < self.model.gap_end

    def _account_of(self, request: Request) -> str:
        """Returns the account for the row of a change or a void."""
        hold = self.model.holds.get(request.related or request.id)
        return hold.account if hold else "bank"

    def _learn_position(self, entries: list[Entry]) -> None:
        request = entries[0].request
        call, field = ("lookup", "position") if request.has_own_id else ("hold", "ended")
        position = self.on_leader["c"].ask(call, request.id)[0][field]
        assert all(position > entry.position for entry in self.model.log[:entries[0].index]), f"{request} was not committed"
        for entry in entries:
            entry.position = position

    def _compare(self, client: Client, case: str, actual: Facts, expected: Facts) -> None:
        role = "leader" if client.host is self.cluster.leader else "follower"
        context = f"on the {role}, {self._stage}: {client.last}"[:1500]
        for fact in filter(actual.__contains__, expected):
            is_equal = self.differences.compare(f"{client.name}: {case}", fact, actual[fact], expected[fact], context)
            if not is_equal and fact in ("outcome", "error", "lines"):
                return
