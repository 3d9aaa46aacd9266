"""One run of the matrix: a deployment, its model, and the comparison of the two."""
import copy
import dataclasses
import unittest
from typing import Any, Callable, Iterable, TypeVar

from scene import Scene

from deployments import Deployment
from exemptions import find_exemption
from interfaces import INTERFACES, Call, Interface, decimal
from model import EXECUTED, SCALES, Answer, Entry, Lookup, Model, Request

T = TypeVar("T")


class Trial:
    def __init__(self, scene: Scene, deployment: Deployment, kinds_of_state: list[Any]) -> None:
        self.scene = scene
        self.deployment = deployment
        self.model = Model()
        self.interfaces = {kind.name: kind(deployment) for kind in INTERFACES}
        self.states = []
        for kind in kinds_of_state:
            try:
                self.states.append(kind(self))
            except unittest.SkipTest as reason:
                print(f"{kind.name} is not checked: {reason}")
        self.step = 0  # the number of operations so far
        self.round = 0  # the number of times that the states have grown; it makes new ids unique
        self.restore_count = 0
        self.lost: list[Entry] = []  # by the last operation
        self.backup: Any = None  # the last one, for operations that restore it again
        self._state = ""  # the kind of state that is sending or checking
        self._turn = 0
        self._checked_cells: set[tuple[str, str]] = set()

    # The course of a trial.

    def run(self, operations: Iterable[Any]) -> None:
        self.deployment.set_up()
        self.grow()
        for operation in operations:
            print(f"operation: {operation.name}", flush=True)
            assert operation.applies_to(self), f"{operation.name} does not apply to this deployment"
            operation.run(self)
            self.step += 1
            self.verify(operation.name)
            self.require_all_cells(operation.name)
            self.resend_lost()
            self.grow()
        self.verify("the last round")
        for host in self.deployment.leaders().values():
            self.steadily(lambda: host.run(f"audit {host.book} --ids"))

    def grow(self) -> None:
        """Lets each kind of state continue what it has, and add more."""
        if not self.deployment.has_free_space:
            return
        self.round += 1
        self._turn = self.round  # each request takes a different interface in the next round
        for state in self.states:
            self._state = state.name
            state.grow()

    def verify(self, operation: str) -> None:
        self._checked_cells.clear()
        for interface in self.interfaces.values():
            with self.scene.subTest(after=operation, step=self.step, retries=interface.name):
                self._retry_everything(interface)
        for state in self.states:
            with self.scene.subTest(after=operation, step=self.step, state=state.name):
                self._state = state.name
                state.check()

    def require_all_cells(self, operation: str) -> None:
        missing = [(state.name, interface) for state in self.states for interface in self.interfaces
                   if (state.name, interface) not in self._checked_cells
                   and not find_exemption(state.name, interface, self)]
        with self.scene.subTest(after=operation, step=self.step):
            self.scene.assertEqual(missing, [], "these cells were not checked and are not listed in exemptions.py")

    def snapshot(self) -> Model:
        return copy.deepcopy(self.model)

    def roll_back(self, snapshot: Model) -> None:
        """Takes the model back to a snapshot, as a restore does with the book."""
        self.lost = self.model.log[len(snapshot.log):]
        self.model = copy.deepcopy(snapshot)
        self.restore_count += 1

    def resend_lost(self) -> None:
        lost, self.lost = self.lost, []
        for entry in filter(lambda entry: entry.is_resent_if_lost, lost):
            request = entry.request
            original = self.model.find(request.related) if request.kind == "refund" else None
            if original and request.lookup:
                request = dataclasses.replace(request, lookup=original.lookup)
            self._state = entry.state
            self.send(request)

    # Comparing.

    def steadily(self, action: Callable[[], T]) -> T:
        """Returns action(). If it fails and the cluster has had an election meanwhile, it is repeated."""
        while True:
            try:
                return action()
            except Exception:
                if not self.deployment.has_new_leader():
                    raise

    def expect(self, interface: Interface, what: str, read: Callable[[], Any], expected: Any) -> None:
        """Requires that read() returns the expected value, and counts the cell as checked."""
        self._checked_cells.add((self._state, interface.name))
        self.steadily(lambda: self.scene.assertEqual(read(), expected, f"{what}, through {interface.name}"))

    def interfaces_with(self, method: str) -> list[Any]:
        return [interface for interface in self.interfaces.values() if hasattr(interface, method)]

    # Sending.

    def open_account(self, account: str, min_available: int | None = None) -> None:
        """Opens an account in EUR unless the model has it."""
        if account in self.model.funds:
            return
        command = self.interfaces["command"]
        limit = "--min-available none" if min_available is None else f"--min-available {decimal(min_available, 'EUR')}"
        self.steadily(lambda: (command.ask(account, "ledger open", f"EUR --scale {SCALES['EUR']}"),
                               command.ask(account, "account open", f"{account} --ledger EUR {limit}")))
        self.model.open_account(account, min_available=min_available)

    def send(self, request: Request, through: Interface | None = None) -> Entry | None:
        """Sends a request and compares the answer. Unless one is named, the interfaces take turns."""
        senders = self.senders_of(request)
        self._turn += 1
        interface = through or senders[self._turn % len(senders)]
        call = Call(request, self.payer_of(request), self.deployment.is_sharded)
        expected, entry = self.model.execute(request)
        is_new = entry is not None and not expected.replayed
        if entry and not is_new:
            expected = self._replay_of(entry)
        attempts = []

        def attempt() -> Answer:
            # After an election, the first attempt may or may not have been executed.
            required = expected._replace(replayed=None) if attempts and is_new else expected
            attempts.append(call)
            answer = interface.send(call)
            self.scene.assertEqual(*told_fields(answer, required), f"{request}, through {interface.name}")
            return answer

        self._checked_cells.add((self._state, interface.name))
        answer = self.steadily(attempt)
        if entry and is_new:
            self._describe(entry, answer)
        return entry

    def send_linked(self, requests: list[Request]) -> None:
        """Sends a list that must be executed. Afterwards its members are retried one by one, like all requests."""
        senders = self.interfaces_with("link")
        self._turn += 1
        interface = senders[self._turn % len(senders)]
        calls = [Call(request, self.payer_of(request), self.deployment.is_sharded) for request in requests]
        answers = self.steadily(lambda: interface.link(calls))
        self.scene.assertEqual(len({answer.position for answer in answers}), 1)
        for request, answer in zip(requests, answers, strict=True):
            expected, entry = self.model.execute(request)
            self.scene.assertEqual(*told_fields(answer, expected._replace(replayed=None)), f"{request}, through {interface.name}")
            self._describe(entry, answer)

    def probe(self, request: Request) -> None:
        """Sends a request that must change nothing through every interface that can send it."""
        for interface in self.senders_of(request):
            length = len(self.model.log)
            self.send(request, interface)
            assert len(self.model.log) == length, f"the model has executed a probe: {request}"

    def senders_of(self, request: Request) -> list[Interface]:
        """Returns the interfaces that can send this request for the first time."""
        is_across = len({self.deployment.group_of(each.account) for each in request.postings}) > 1
        return [interface for interface in self.interfaces.values()
                if interface.can_express(request)
                and (interface.sends_guards or not request.guard)
                and (interface.sends_lookups or not request.lookup)
                and (interface.pays_across_groups or not is_across)]

    def payer_of(self, request: Request) -> str:
        if request.postings:
            return request.postings[0].account
        if request.kind in ("hold_change", "hold_void"):
            return self.model.holds[request.related or request.id].account
        original = self.model.find(request.related)
        assert original, f"a refund of an unknown payment needs postings: {request}"
        return original.postings[1].account

    def _describe(self, entry: Entry, answer: Answer) -> None:
        """Adds to a new entry what the model cannot know."""
        entry.state = self._state
        entry.step = self.step
        entry.was_sharded = self.deployment.is_sharded
        entry.groups = {account: self.deployment.group_of(account) for account, _ in entry.postings}
        if not entry.request.has_own_id:
            return
        info = self.steadily(lambda: self.interfaces["session"].lookup(entry.request.id, entry.postings[0].account))
        entry.position = answer.position or info["position"]
        entry.time_ms = answer.time_ms or info["time_ms"]
        if entry.outcome == EXECUTED:
            entry.lookup = Lookup(entry.serial, info)

    @staticmethod
    def _replay_of(entry: Entry) -> Answer:
        return Answer(entry.outcome, True, None if entry.has_moved else entry.position, entry.time_ms, entry.moved)

    def _retry_everything(self, interface: Interface) -> None:
        entries = [entry for entry in self.model.log if interface.can_express(entry.request)]
        calls = [Call(entry.request, entry.postings[0].account, entry.was_sharded) for entry in entries]
        self._checked_cells.update((entry.state, interface.name) for entry in entries)

        def retry() -> None:
            wrong = []
            for entry, answer in zip(entries, interface.retry_all(calls), strict=True):
                actual, expected = told_fields(answer, self._replay_of(entry))
                if actual != expected:
                    wrong.append(f"{entry.state}: {entry.request.kind} {entry.request.id}: {actual}, expected {expected}")
            assert not wrong, "\n".join(["retries did not get their first answer:", *wrong])

        self.steadily(retry)


def told_fields(actual: Answer, expected: Answer) -> tuple[dict[str, Any], dict[str, Any]]:
    """Returns both answers with only the fields that both have."""
    names = [name for name in Answer._fields if None not in (getattr(actual, name), getattr(expected, name))]
    return {name: getattr(actual, name) for name in names}, {name: getattr(expected, name) for name in names}
