"""The client of <casbook/client.h> in each of its languages, by the name of the book and by a gateway's URL.

A driver is started as `DRIVER BOOK_OR_URL DIRECTORY`. It opens a durable client with a timeout of 60 s, and ends with
its input. It reads a call and its arguments in UTF-8, one on each line, of which some may be empty. It prints rows in
which each field is NAME=VALUE and a tab, and then the line "end". It leaves out an absent value. Booleans are 0 or 1,
and kinds, states and codes have their names from C++. Amounts are in minor units, and that of a debit is negative.

  call                                    rows
  send COUNT TRANSFER...                  a PAID for each transfer; they are linked if COUNT is above 1
  funds ACCOUNT                           available held
  hold ID                                 a HOLD
  find ID                                 a PAYMENT
  holds ACCOUNT CURSOR COUNT              a HOLD for each, and a last row with `next`, which may be empty
  statement ACCOUNT FROM_MS CURSOR COUNT  a PAYMENT for each, and that last row
  follow ACCOUNT CURSOR COUNT             the same, without waiting

  TRANSFER  KIND FLAGS ID LEDGER RELATED REFERENCE CODE AMOUNT ORIGINAL LEASE TOKEN COUNT (ACCOUNT AMOUNT)...
            FLAGS is the sum of 1 (keeps the hold), 2 (balances the debit), 4 (the credit) and 8 (closes the account).
            AMOUNT and ORIGINAL are absent if they are 0, and the guard if LEASE is empty. A hold never expires.
  PAID      replayed position moved
  HOLD      id account amount state captured
  PAYMENT   id outcome position kind related reference code, where the outcome is "executed" or the refusal's code;
            for each posting: account amount refunded; for each effect: change held_change available held

A call that is not paid has the single row: error resolution recorded replayed position posting member message. The
resolution is "declined" or "unresolved", and `member` is Error::payment.
"""
from drivers import DRIVERS, FLAGS, Failed, Row
from expectations import LINE_FACTS, Facts, columns
from interfaces import Call
from libraries import REFUSAL_FACTS, Driven, reading
from model import EXECUTED, Funds, Hold, Request


class DrivenClient(Driven):
    """A subclass has a name, which ends in "-url" if it uses the gateway, and the command of its driver."""

    driver: list[object]
    text_fields = *Driven.text_fields, "kind", "state", "next", "resolution", "message"

    def command(self) -> list[object]:
        return [*self.driver, self.host.gateway_url if self.name.endswith("-url") else self.host.book, self.host.shm]

    def can_read(self, case: str) -> bool:
        return case != "find by position"

    def facts_of(self, error: Failed) -> Facts:
        return {name: error.row[name] for name in ("resolution", *REFUSAL_FACTS)}

    def send(self, calls: list[Call]) -> Facts:
        try:
            rows = self.ask("send", len(calls), *(word for call in calls for word in self._words_of(call.request)))
        except Failed as error:
            return {"outcome": error.code, **self.facts_of(error)}
        return {"outcome": EXECUTED, "replayed": rows[-1]["replayed"], "position": rows[-1]["position"],
                "moved": [row["moved"] for row in rows]}

    @staticmethod
    def _words_of(request: Request) -> list[object]:
        guard = (request.guard.lease, request.guard.token.position) if request.guard else ("", 0)
        return [request.kind, sum(FLAGS[option] for option in request.options.split()), request.id, request.ledger,
                request.related, request.reference, request.code, request.amount,
                request.position, *guard, len(request.postings), *(word for posting in request.postings for word in posting)]

    @reading
    def funds(self, account: str) -> Facts:
        (row,) = self.ask("funds", account)
        return {"funds": Funds(row["available"], row["held"])}

    @reading
    def hold(self, id: str) -> Facts:
        return {"hold": self._hold(*self.ask("hold", id))}

    @reading
    def find(self, id: str, position: int) -> Facts:
        return self._payment(*self.ask("find", id))

    @reading
    def holds(self, account: str) -> Facts:
        return {"holds": {row["id"]: self._hold(row) for row in self._read_pages("holds", account, count=1)}}

    @reading
    def statement(self, account: str, from_ms: int) -> Facts:
        return columns(list(map(self._payment, self._read_pages("statement", account, from_ms))))

    @reading
    def follow(self, account: str, after: int) -> Facts:
        return columns(list(map(self._payment, self._read_pages("follow", account, cursor=str(after)))))

    def _read_pages(self, *call: object, cursor: str = "", count: int = 7) -> list[Row]:
        """Reads up to the last page, or until the cursor of a subscription stands still."""
        rows = []
        while True:
            *page, last = self.ask(*call, cursor, count)
            rows += page
            if last["next"] in ("", cursor):
                return rows
            cursor = last["next"]

    @staticmethod
    def _hold(row: Row) -> Hold:
        return Hold(row["account"], row["amount"], row["state"], row["captured"])

    @staticmethod
    def _payment(row: Row) -> Facts:
        return {**{name: row[name] for name in ("id", "outcome", "position", "kind", "related", "reference", "code", *LINE_FACTS)},
                "postings": list(zip(row.all["account"], row.all["amount"])), "refunded": row.all["refunded"]}


class CClient(DrivenClient):
    """It covers C++ too, because the C interface only converts structs."""

    name = "c-client"
    driver = [DRIVERS / "c_client_driver"]


class CClientByUrl(CClient):
    name = "c-client-url"
