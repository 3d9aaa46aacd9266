"""Draws requests that suit the state of the model."""
import itertools
import random
from dataclasses import replace
from typing import Callable, Iterator

from model import EXECUTED, Entry, Guard, Model, Posting, Request, transfer

# The first account of each ledger may be overdrawn.
ACCOUNTS = {"EUR": ["bank", "alice", "shop", "fees"], "JPY": ["mint", "kenji", "kiosk"]}


class Traffic:
    def __init__(self, model: Model, chance: random.Random) -> None:
        self.model = model
        self.chance = chance
        self.guards: list[Guard] = []  # the valid one comes first
        self._numbers = itertools.count(1)
        self._ledger = "EUR"
        self._members = self._deal([self._payment, self._payment, self._balancing, self._hold, self._hold, self._capture,
                                    self._capture, self._change, self._void, self._refund, self._refund, self._refund])
        self._steps = self._deal([self._single] * 11 + [self._list] * 4 + [self._again] * 2 + [
            self._plain_void, self._changed, self._badly_guarded, self._misaddressed])

    def draw(self) -> list[Request]:
        """Returns one request, or a linked list."""
        self._ledger = self.chance.choice(["EUR", "EUR", "EUR", "JPY"])
        return next(self._steps)()

    def draw_malformed(self) -> list[list[Request]]:
        """Returns a payment with each defect that all interfaces can express, and two such lists."""
        sound = replace(self._payment(), guard=None)
        (payer, _), (payee, _) = sound.postings[:2]
        defects = [{"id": "i" * 129}, {"reference": "r" * 141}, {"options": "close"}, {"options": "partial"},
                   {"postings": (*sound.postings, Posting(payee, 1))}, {"postings": (Posting(payer, -8), *[Posting(payee, 1)] * 8)},
                   {"kind": "refund", "related": sound.id}]
        wrong = [replace(sound, **defect) for defect in defects]
        return [[request] for request in wrong] + [[sound, sound], [self._payment(), self.chance.choice(wrong)]]

    def _deal(self, cards: list[Callable]) -> Iterator[Callable]:
        """Yields every card once in each round, so that a short history leaves none out."""
        while True:
            yield from self.chance.sample(cards, len(cards))

    def _sometimes(self, share: float = 0.25) -> bool:
        return self.chance.random() < share

    def _own_entries(self) -> list[Entry]:
        """Leaves out the entries of the scripted cases, which have other accounts."""
        return [entry for entry in self.model.log if entry.request.has_own_id and {*entry.accounts} <= {*ACCOUNTS[self._ledger]}]

    # Steps.

    def _single(self) -> list[Request]:
        return [self._member()]

    def _list(self) -> list[Request]:
        return [self._member() for _ in range(self.chance.randint(2, 3))]

    def _plain_void(self) -> list[Request]:
        return [Request("hold_void", self._choose_hold()[0], ledger=self._ledger)]

    def _again(self) -> list[Request]:
        """Returns a retry."""
        commit = self.chance.choice(self._own_entries()).commit
        requests = [entry.request for entry in self.model.log if entry.commit == commit]
        guards = self.guards if self.model.find(requests[0].id) else []
        return [replace(request, guard=self.chance.choice([None] * 3 + guards)) for request in requests]

    def _changed(self) -> list[Request]:
        *others, last = self._again()
        return others + self.chance.choice([[replace(last, code=last.code ^ 1)], [replace(last, reference="other")],
                                            [last, self._payment()], [replace(self._misaddressed()[-1], id=last.id)]])

    def _badly_guarded(self) -> list[Request]:
        request = self.chance.choice([self._payment, self._hold, self._balancing, self._void])()
        return [self._payment()] * self._sometimes() + [replace(request, guard=self.chance.choice(self.guards[1:]))]

    def _misaddressed(self) -> list[Request]:
        bank, customer = ACCOUNTS[self._ledger][:2]
        wrong = self._new("payment", postings=transfer(*self.chance.sample([bank, "nobody"], 2), 5))
        return [self._new("payment", postings=transfer(bank, customer, 5))] * self._sometimes() + [wrong]

    # Requests.

    def _member(self) -> Request:
        """Places a hold instead of most requests that would find none."""
        draw = next(self._members)
        lacks_hold = not any(self.model.funds[account].held for account in ACCOUNTS[self._ledger])
        return self._hold() if lacks_hold and draw in (self._capture, self._change, self._void) and self._sometimes(0.8) else draw()

    def _new(self, kind: str, **content: object) -> Request:
        number = next(self._numbers)
        id = self.chance.choice([f"p{number}", str(number), f"{number:08x}-aaaa-4bbb-8ccc-dddddddddddd", f"{'long-' * 9}{number}"])
        return Request(kind, id, ledger=self._ledger, reference=self.chance.choice(["", "", "Invoice 17", "café,€5"]),
                       code=self.chance.choice([0, 0, 7, 2**32 - 1]), guard=self.guards[0] if self._sometimes(0.1) else None,
                       **content)

    def _up_to(self, limit: int) -> int:
        """Mostly returns an amount below the limit, and otherwise the limit or one more."""
        limit = max(limit, 1)
        return self.chance.choice([limit, limit + 1]) if self._sometimes(0.3) else self.chance.randint(1, (limit + 1) // 2)

    def _spend(self) -> tuple[str, int]:
        account = self.chance.choice(ACCOUNTS[self._ledger])
        return account, self._up_to(self.model.funds[account].available if account in self.model.min_available else 9000)

    def _split(self, payer: str, amount: int) -> tuple[Posting, ...]:
        payee, other = self.chance.sample([account for account in ACCOUNTS[self._ledger] if account != payer], 2)
        if amount == 1 or self._sometimes(0.6):
            return transfer(payer, payee, amount)
        fee = self.chance.randrange(1, amount)
        return Posting(payer, -amount), Posting(payee, amount - fee), Posting(other, fee)

    def _payment(self) -> Request:
        return self._new("payment", postings=self._split(*self._spend()))

    def _balancing(self) -> Request:
        postings = transfer(*self.chance.sample(ACCOUNTS[self._ledger], 2), self.chance.randint(1, 20000))
        return self._new("payment", postings=postings, options="balancing_credit" if self._sometimes() else "balancing")

    def _hold(self) -> Request:
        account, amount = self._spend()
        return self._new("hold", postings=(Posting(account, -amount),))

    def _choose_hold(self) -> tuple[str, str, int]:
        """Returns the ID, the account and the held amount of a hold that is usually open."""
        holds = [(id, hold.account, hold.held) for id, hold in self.model.holds.items()
                 if hold.account in ACCOUNTS[self._ledger]]
        still_open = [hold for hold in holds if hold[2]]
        unknown = "unknown", ACCOUNTS[self._ledger][0], 0
        return self.chance.choice(still_open if still_open and self._sometimes(0.85) else [*holds[-2:], unknown])

    def _capture(self) -> Request:
        id, account, held = self._choose_hold()
        return self._new("capture", related=id, postings=self._split(account, self._up_to(held)),
                         options="partial" * self._sometimes(0.6))

    def _change(self) -> Request:
        id, account, held = self._choose_hold()
        captured = self.model.holds[id].captured if held else 0
        more = 0 if captured and self._sometimes() else self._up_to(held + abs(self.model.funds[account].available))
        return self._new("hold_change", related=id, amount=captured + more)

    def _void(self) -> Request:
        return self._new("hold_void", related=self._choose_hold()[0])

    def _choose_original(self) -> Entry:
        entries = self._own_entries()
        paid = [entry for entry in entries[-30:] if entry.outcome == EXECUTED and entry.request.kind in ("payment", "capture")]
        return self.chance.choice(paid if paid and self._sometimes(0.85) else entries)

    def _refund(self) -> Request:
        original = self._choose_original()
        (payer, _), (payee, paid) = original.postings[0], original.postings[-1]
        amount = self._up_to(paid - original.refunds[payee])
        forms = [{}, {"amount": amount}] + [{"postings": transfer(payee, payer, amount)}] * (payer != payee)
        return self._new("refund", related=original.request.id, position=original.position * self._sometimes(),
                         **self.chance.choice(forms))
