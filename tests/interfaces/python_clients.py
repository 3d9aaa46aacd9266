"""casbook.Client, by the name of the book and by a gateway's URL. libraries.py describes what a client does."""
import math
from dataclasses import asdict

from scene import PATIENCE

import casbook
from casbook import Transfer
from expectations import LINE_FACTS, Facts, columns
from hosts import OpenServer
from interfaces import Call, signed
from libraries import Client, reading
from model import EXECUTED, Funds, Hold, Request


def begin_transfer(request: Request) -> Transfer:
    head = request.id, request.ledger
    options = request.options.split()
    match request.kind:
        case "hold":
            return Transfer.hold(*head, math.inf)
        case "capture":
            return Transfer.capture(*head, request.related, keeps_hold="partial" in options)
        case "hold_change":
            return Transfer.change_hold(*head, request.related, amount=request.amount or None)
        case "hold_void":
            return Transfer.void_hold(request.id, request.related or None)
        case "refund":
            return Transfer.refund(*head, request.related, amount=request.amount or None, original=request.position or None)
    if options:
        return Transfer.balancing(*head, "debit" if "balancing" in options else "credit", closes_account="close" in options)
    return Transfer(*head)


def transfer_of(request: Request) -> Transfer:
    transfer = begin_transfer(request).describe(request.reference, code=request.code)
    for account, amount in request.postings:
        (transfer.debit if amount < 0 else transfer.credit)(account, abs(amount))
    if request.guard:
        transfer.guard(casbook.Fence(request.guard.lease, request.guard.token.position, request.guard.token.epoch))
    return transfer


def hold_in(view: casbook.HoldView) -> Hold:
    return Hold(view.account, view.amount, view.state, view.captured)


def payment_in(view: casbook.PaymentView) -> Facts:
    return {**asdict(view), "outcome": view.refusal or EXECUTED,
            **{name: getattr(view.effects[0], name) if view.effects else None for name in LINE_FACTS},
            "postings": [signed(each.account, each.side, each.amount) for each in view.postings],
            "refunded": [each.refunded for each in view.postings]}


class PythonClient(Client):
    name = "python-client"

    def __init__(self, host: OpenServer) -> None:
        super().__init__(host)
        book = host.gateway_url if self.name.endswith("-url") else host.book
        self._client = casbook.Client(book, directory=host.shm, timeout=PATIENCE)

    def close(self) -> None:
        self._client.close()

    def can_send(self, calls: list[Call], outcome: str) -> bool:
        """A Transfer cannot express a plain payment with these options."""
        return not any(request.kind == "payment" and request.options in ("close", "partial") for request, *_ in calls)

    def can_read(self, case: str) -> bool:
        return case != "find by position"

    def facts_of(self, error: casbook.Error) -> Facts:
        return {"resolution": "declined" if isinstance(error, casbook.Declined) else "unresolved", "member": error.payment,
                **{name: getattr(error, name) for name in ("recorded", "replayed", "position", "posting")}}

    def send(self, calls: list[Call]) -> Facts:
        self.last = transfers = [transfer_of(call.request) for call in calls]
        try:
            paid = self._client.pay_linked(transfers) if len(calls) > 1 else [self._client.pay(*transfers)]
        except (casbook.Declined, casbook.Unresolved) as error:
            self.last = transfers, str(error)
            return {"outcome": error.code, **self.facts_of(error)}
        return {"outcome": EXECUTED, "replayed": paid[-1].replayed, "position": paid[-1].position,
                "moved": [each.moved for each in paid]}

    @reading
    def funds(self, account: str) -> Facts:
        view = self._client.read_account(account)
        return {"funds": Funds(view.available, view.held)}

    @reading
    def hold(self, id: str) -> Facts:
        return {"hold": hold_in(self._client.read_hold(id))}

    @reading
    def find(self, id: str, position: int) -> Facts:
        return payment_in(self._client.find_payment(id))

    @reading
    def holds(self, account: str) -> Facts:
        return {"holds": {view.id: hold_in(view) for page in self._client.holds(account, count=1) for view in page.items}}

    @reading
    def statement(self, account: str, from_ms: int) -> Facts:
        pages = self._client.statement(account, from_ms=from_ms, count=7)
        return columns([payment_in(view) for page in pages for view in page.items])

    @reading
    def follow(self, account: str, after: int) -> Facts:
        events: list[Facts] = []
        cursor = str(after)
        for page in self._client.follow(cursor, accounts=[account], wait=0, count=7):
            events += map(payment_in, page.items)
            if page.next == cursor:
                break
            cursor = page.next
        return columns(events)


class PythonClientByUrl(PythonClient):
    name = "python-client-url"
