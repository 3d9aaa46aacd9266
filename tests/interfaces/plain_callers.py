"""Each interface as a newcomer uses it: with the book's location, and without any other option.

A caller can open an account and pay an amount in cents. It answers "opened", "paid" or "replayed", or with "declined"
or "unresolved" and the error's code. Sessions and the gateway leave that choice to the program, which takes only a
recorded refusal for a decline.

A compiled caller is started for each call, as `CALLER client|session BOOK_OR_URL DIRECTORY CALL`, and prints the
answer. The CALL is `open ACCOUNT [none]` or `pay ID PAYER PAYEE CENTS`.
"""
import contextlib
import json
import tempfile
from pathlib import Path

from doubts import confirming_options
from harness.wire import Refusal, Wire, fields
from scene import BUILD, Host, run

import casbook
from drivers import DRIVERS

JAVA_CLASSES = BUILD / "tests/java/classes"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
        "-cp", f"{JAVA_CLASSES}:{BUILD}/java/share/java/casbook.jar", "PlainCaller"]


def euros(cents: int) -> str:
    return f"{cents // 100}.{cents % 100:02}"


class Caller:
    def __init__(self, name: str, host: Host, by_url: bool = False) -> None:
        self.name = name + "-url" * by_url
        self.host = host
        self.book = f"redis://{host.gateway_endpoint}" if by_url else host.book

    def open(self, account: str, has_minimum: bool = True) -> str:
        raise NotImplementedError

    def pay(self, id: str, payer: str, payee: str, cents: int) -> str:
        raise NotImplementedError


class Command(Caller):
    def open(self, account: str, has_minimum: bool = True) -> str:
        self.host.run(f"account open {self.book} {account} --ledger EUR" + " --min-available none" * (not has_minimum))
        return "opened"

    def pay(self, id: str, payer: str, payee: str, cents: int) -> str:
        done = self.host.run(f"pay {self.book} --id {id} --debit {payer} --credit {payee} --amount {euros(cents)} --json", None)
        answer = json.loads(done.stdout)
        if done.returncode == 0:
            return "replayed" if answer["replayed"] else "paid"
        return f"{'declined' if done.returncode == 1 else 'unresolved'} {answer['outcome']}"


class Files(Caller):
    """`account import` opens the accounts, and `apply` pays a table of one row."""

    def write(self, name: str, text: str) -> Path:
        path = Path(tempfile.mkdtemp(dir=self.host.folder)) / f"{name}.csv"
        path.write_text(text)
        return path

    def open(self, account: str, has_minimum: bool = True) -> str:
        text = f"account,ledger\n{account},EUR\n" if has_minimum else f"account,ledger,min_available\n{account},EUR,none\n"
        self.host.run(f"account import {self.host.book} {self.write(account, text)}")
        return "opened"

    def pay(self, id: str, payer: str, payee: str, cents: int) -> str:
        table = self.write(id, f"payment_id,debit_account,credit_account,amount,ledger\n{id},{payer},{payee},{euros(cents)},EUR\n")
        done = self.host.run(f"apply {self.book} {table} --json", None)
        if "has paid an order" in done.stderr and ", where " in done.stderr:  # apply foresees a conflict, and asks first
            done = self.host.run(f"apply {self.book} {table} --json {confirming_options(done.stderr)}", None)
        summary = json.loads(done.stdout)
        if done.returncode == 0:
            return {(1, 0): "paid", (0, 1): "replayed"}[summary["executed"], summary["replayed"]]
        (code,) = summary.get("reasons") or [summary["outcome"]]
        return f"{'declined' if done.returncode == 1 else 'unresolved'} {code}"


class Gateway(Caller):
    def ask(self, request: str) -> object:
        with contextlib.closing(Wire(self.host.gateway.address)) as wire:
            return wire(request)

    def open(self, account: str, has_minimum: bool = True) -> str:
        reply = self.ask(f"CASBOOK.OPENACCOUNT {account} EUR" + " MIN none" * (not has_minimum))
        return "opened" if reply == "OK" else str(reply)

    def pay(self, id: str, payer: str, payee: str, cents: int) -> str:
        reply = self.ask(f"CASBOOK.PAY {id} EUR DEBIT {payer} {euros(cents)} CREDIT {payee} {euros(cents)}")
        if isinstance(reply, Refusal):
            return f"{'declined' if ' position=' in reply else 'unresolved'} {reply.split()[1]}"
        return "replayed" if fields(reply)["replayed"] else "paid"


class Python(Caller):
    def open(self, account: str, has_minimum: bool = True) -> str:
        with casbook.Client(self.book, directory=self.host.shm) as client:
            client.open_account(account, "EUR", **({} if has_minimum else {"min_available": None}))
        return "opened"

    def pay(self, id: str, payer: str, payee: str, cents: int) -> str:
        try:
            with casbook.Client(self.book, directory=self.host.shm) as client:
                paid = client.pay(casbook.Transfer(id, "EUR").debit(payer, cents).credit(payee, cents))
        except casbook.Error as error:
            return f"{'declined' if isinstance(error, casbook.Declined) else 'unresolved'} {error.code}"
        return "replayed" if paid.replayed else "paid"


class Compiled(Caller):
    def __init__(self, language: str, kind: str, host: Host, by_url: bool = False) -> None:
        super().__init__(f"{language}-{kind}", host, by_url)
        program = JAVA if language == "java" else [DRIVERS / f"plain_{language}"]
        self.command = [*program, kind, self.book, host.shm]

    def open(self, account: str, has_minimum: bool = True) -> str:
        return run(*self.command, "open", account, *["none"] * (not has_minimum)).stdout.strip()

    def pay(self, id: str, payer: str, payee: str, cents: int) -> str:
        return run(*self.command, "pay", id, payer, payee, cents).stdout.strip()


def list_callers(host: Host) -> list[Caller]:
    """Leaves out Java if it was not built, in which case CTest lists java.all as skipped."""
    callers = [Gateway("gateway", host), Compiled("cpp", "session", host), Compiled("c", "session", host)]
    for by_url in False, True:
        callers += [Command("command", host, by_url), Files("files", host, by_url), Python("python", host, by_url)]
        callers += [Compiled(language, "client", host, by_url) for language in ("cpp", "c", *["java"] * JAVA_CLASSES.exists())]
    return callers
