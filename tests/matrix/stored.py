"""Books that earlier releases stored, with the requests that made them.

The deployment only unpacks the book. The operation `upgrade` then starts this release's daemon on it.
"""
import json
import os
import time
from pathlib import Path
from typing import Iterator

from scene import ROOT, run

from deployments import Deployment, Server
from interfaces import milliseconds, minor_units
from model import Entry, Model, Posting, Request, Token, transfer

SHARED = Path(os.environ.get("CASBOOK_DATA", ROOT / "../shared/data")) / "stored"


class Stored(Deployment):
    has_free_space = False  # until it is resized
    release: str
    book: str

    def archive(self) -> Path:
        raise NotImplementedError

    def fill(self, model: Model) -> None:
        """Gives the model the state that the book had when it was stored."""
        raise NotImplementedError

    def make_hosts(self) -> list[Server]:
        if not self.archive().exists():
            self.scene.skipTest(f"{self.archive()} is missing")
        return [Server(self.scene, book=self.book)]

    def set_up(self) -> None:
        (host,) = self.hosts
        run("tar", "--extract", "--no-same-owner", "--exclude=segment.new", "--file", self.archive(), "-C", host.folder)
        self.install(host)

    def install(self, host: Server) -> None:
        (host.folder / f"journal-{self.book}").rename(host.journal)


def record(model: Model, state: str, request: Request) -> Entry:
    _, entry = model.execute(request)
    assert entry, request
    entry.state = state
    entry.step = -1
    entry.groups = {account: 1 for account, _ in entry.postings}
    return entry


class Stopped01(Stored):
    """The journal of tests/stored/stopped.tar.gz. Its file of answers lists the requests."""

    release = "0.1"
    book = "stopped"
    answers = "journal.answers"

    def archive(self) -> Path:
        return ROOT / f"tests/stored/{self.book}.tar.gz"

    def fill(self, model: Model) -> None:
        lines = [json.loads(line) for line in (self.hosts[0].folder / self.answers).read_text().splitlines()]
        accounts = [line["answer"] for line in lines if line["words"][0] == "account"]
        for account in accounts:
            limit = account["min_available"]
            model.open_account(account["account"], account["ledger"], limit and minor_units(limit))
        for line in sorted((line for line in lines if line["words"][0] == "pay"), key=lambda line: line["answer"]["position"]):
            options, answer = dict(zip(line["words"][2::2], line["words"][3::2])), line["answer"]
            postings = transfer(options["--debit"], options["--credit"], minor_units(options["--amount"]))
            state = {"refused": "refusals", "order-1": "refunds"}.get(options["--id"], "ids")
            entry = record(model, state, Request("payment", options["--id"], postings, ledger=options["--ledger"]))
            assert entry.outcome == answer["outcome"], line
            entry.position = int(answer["position"])
            entry.time_ms = milliseconds(answer["time"])
        for account in accounts:
            assert model.funds[account["account"]].available == minor_units(account["available"]), account
        (lease,) = [line["answer"] for line in lines if line["words"][0] == "lease"]
        model.leases[lease["name"]] = Token(0, int(lease["token"]))


class Killed01(Stopped01):
    """The journal and the file of a killed daemon. Three payments are only in the file."""

    book = "killed"
    answers = "file.answers"

    def install(self, host: Server) -> None:
        super().install(host)
        (host.folder / "casbook.killed").rename(host.shm / "casbook.killed")

    def fill(self, model: Model) -> None:
        super().fill(model)
        # The daemon takes over the file as if this boot had written it. Its lease ends at 24.9 hours of uptime.
        if time.clock_gettime(time.CLOCK_BOOTTIME) > 24 * 3600:
            model.leases.clear()


class Shared(Stored):
    """A book of ../shared/data/stored, whose README describes it."""

    book = "stopped"
    lease_token: int

    def requests(self) -> Iterator[tuple[str, Request]]:
        """Yields the executed requests, each with its kind of state."""
        raise NotImplementedError

    def fill(self, model: Model) -> None:
        for state, request in self.requests():
            for account, _ in request.postings:
                if account not in model.funds:
                    model.open_account(account, request.ledger)
            record(model, state, request)
        model.leases["nightly"] = Token(0, self.lease_token)


class Shared01(Shared):
    release = "0.1"
    lease_token = 281474976710714

    def archive(self) -> Path:
        return SHARED / f"journal-{self.book}.tar.xz"

    def requests(self) -> Iterator[tuple[str, Request]]:
        for n in range(1, 41):
            postings = transfer("bank", f"customer-{n % 6 + 1}", 301 * n + 10)
            yield "refunds" if n == 1 else "ids", Request("payment", f"order-{self.book}-{n}", postings)
        yield "ids", Request("payment", "550e8400-e29b-41d4-a716-446655440003", transfer("tokyo", "kyoto", 300), ledger="JPY")


class Shared02(Shared):
    release = "0.2"
    lease_token = 281474976710700

    def archive(self) -> Path:
        return SHARED / f"6c9d419/journal-{self.book}.tar.xz"

    def requests(self) -> Iterator[tuple[str, Request]]:
        for n in range(1, 21):
            postings = transfer("bank", f"customer-{n % 4 + 1}", 100 * n + 25)
            yield "refunds" if n == 20 else "ids", Request("payment", f"order-{n}", postings)
        yield "ids", Request("payment", "3f2c8a10-9b1e-4c55-8e21-0a7d6b5c4e3f", transfer("bank", "customer-1", 700),
                             reference="invoice 17")
        yield "ids", Request("payment", "pi_9Zx81LmQ0aTr55KdWv2Hn7Yc", transfer("bank", "customer-2", 800))
        yield "ids", Request("payment", "4711", transfer("tokyo", "kyoto", 900), ledger="JPY")
        yield "ids", Request("payment", "split-1", (Posting("customer-1", -1000), Posting("customer-2", 970), Posting("fees", 30)))
        yield "holds", Request("hold", "auth-open", (Posting("customer-1", -500),))
        yield "holds", Request("hold", "auth-done", (Posting("customer-2", -600),))
        yield "holds", Request("capture", "sale-1", transfer("customer-2", "fees", 400), related="auth-done")
        yield "refunds", Request("refund", "back-1", related="order-20", amount=2000)
        yield "ids", Request("payment", "last", transfer("bank", "fees", 1))

    def fill(self, model: Model) -> None:
        super().fill(model)
        model.settings["rate.EUR.JPY"] = "161.5"


class SharedKilled02(Shared02):
    book = "killed"


class SharedBackup02(Shared02):
    def archive(self) -> Path:
        return SHARED / "6c9d419/backup.tar.xz"

    def install(self, host: Server) -> None:
        host.run(f"restore {host.folder}/backup --dir {host.journal} --after-term 0")
