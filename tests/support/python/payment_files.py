"""A book for tests of `casbook apply`, and the files that they apply."""
import csv
import io
import json
import shlex
import subprocess
from pathlib import Path
from typing import Any, NamedTuple

from scene import Host, Scene, run

HEADER = "payment_id,debit_account,credit_account,amount,ledger"
PROPOSAL = "This command accepts the file: "


class Transfer(NamedTuple):
    payee: str
    amount: int
    end_to_end_id: str | None = "NOTPROVIDED"
    text: str = "Invoice"
    bank: str = ""
    invoices: tuple[str, ...] = ()

    def xml(self) -> str:
        own = f"<EndToEndId>{self.end_to_end_id}</EndToEndId>" if self.end_to_end_id else ""
        agent = f"<CdtrAgt><FinInstnId><ClrSysMmbId><MmbId>{self.bank}</MmbId></ClrSysMmbId></FinInstnId></CdtrAgt>"
        invoices = "".join(f"<Strd><RfrdDocInf><Nb>{each}</Nb></RfrdDocInf></Strd>" for each in self.invoices)
        return (f"<CdtTrfTxInf><PmtId>{own}</PmtId><Amt><InstdAmt Ccy='EUR'>{self.amount}</InstdAmt></Amt>"
                f"{agent if self.bank else ''}<CdtrAcct><Id><Othr><Id>{self.payee}</Id></Othr></Id></CdtrAcct>"
                f"<RmtInf><Ustrd>{self.text}</Ustrd>{invoices}</RmtInf></CdtTrfTxInf>\n")


def batch(transfers: list[Transfer], name: str = "B", day: str = "2020-01-06", payer: str = "bank") -> str:
    return (f"<PmtInf><PmtInfId>{name}</PmtInfId><ReqdExctnDt>{day}</ReqdExctnDt><DbtrAcct><Id><Othr><Id>{payer}"
            f"</Id></Othr></Id></DbtrAcct>\n{''.join(each.xml() for each in transfers)}</PmtInf>")


def message(name: str, *batches: str) -> str:
    return (f"<Document><CstmrCdtTrfInitn><GrpHdr><MsgId>{name}</MsgId></GrpHdr>{''.join(batches)}"
            "</CstmrCdtTrfInitn></Document>\n")


def has_stopped_child(pid: int) -> bool:
    """Returns whether the command's worker has stopped at a fault point."""
    try:
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        return any(") T " in Path(f"/proc/{child}/stat").read_text() for child in children)
    except OSError:
        return False


def proposed_words(stderr: str) -> list[str]:
    """Returns the command that a refusal proposes, beginning with the program's name."""
    _, found, rest = stderr.partition(PROPOSAL)
    assert found, f"no command is proposed: {stderr}"
    return shlex.split(rest.partition("\n")[0])


class Applied(NamedTuple):
    code: int
    summary: dict[str, Any]
    errors: str

    def counts(self, keys: str = "executed replayed") -> tuple[Any, ...]:
        return tuple(self.summary.get(key) for key in keys.split())


class FileScene(Scene):
    """Has the book "till" without a daemon, with the accounts bank, alice and bob."""

    program: object = "casbook"

    def setUp(self) -> None:
        super().setUp()
        self.host = Host(self)
        self.file = self.folder / "orders"
        self.rejects = self.folder / "orders.rejects.csv"
        self.start_book()
        self.host.run("ledger open till EUR --scale 2")
        self.open("bank", "alice", "bob")

    def start_book(self) -> None:
        self.host.run("create till --accounts 64 --payments 20000 --records 1024 --sessions 8")

    def open(self, *accounts: str) -> None:
        for account in accounts:
            self.host.run(f"account open till '{account}' --ledger EUR --min-available none")

    def command(self, *words: object, **options: Any) -> "subprocess.CompletedProcess[str]":
        return run(self.program, *words, code=None, env=self.host.env, cwd=self.folder, **options)

    def apply_path(self, path: object, *words: str, **options: Any) -> Applied:
        done = self.command("apply", "till", path, "--json", *words, **options)
        return Applied(done.returncode, json.loads(done.stdout), done.stderr)

    def apply(self, content: str | bytes, *words: str) -> Applied:
        self.file.unlink(missing_ok=True)  # apply waits longer for a file that was rewritten
        self.file.write_bytes(content.encode() if isinstance(content, str) else content)
        return self.apply_path(self.file, *words)

    def confirm(self, content: str | bytes, *words: str) -> Applied:
        """Expects a refusal, and runs the command that it proposes."""
        refused = self.apply(content, *words)
        self.assertEqual(refused.code, 2, refused)
        done = self.command(*proposed_words(refused.errors)[1:])
        return Applied(done.returncode, json.loads(done.stdout), done.stderr)

    def received(self) -> dict[str, int]:
        """Returns the whole euros of each account that has more than none."""
        return {account: int(float(amount)) for account, amount in self.balances().items()}

    def balances(self) -> dict[str, str]:
        """Returns the exact amount of each account that has more than none."""
        accounts = csv.DictReader(io.StringIO(self.host.run("account list till --csv --memory").stdout))
        return {each["account"]: each["available"] for each in accounts if float(each["available"]) > 0}

    def expect_refused(self, content: str | bytes, reason: str, *words: str) -> None:
        """Both --check and the run itself refuse the whole file, write no rejects, and commit only their turn."""
        rejects = self.rejects.read_bytes() if self.rejects.exists() else None
        before = self.host.ask("status till")[0]["position"]
        for more in ("--check",), ():
            applied = self.apply(content, *words, *more)
            self.assertEqual(applied.code, 2, applied)
            self.assertIn(reason, applied.errors)
        self.assertEqual(self.rejects.read_bytes() if self.rejects.exists() else None, rejects)
        later = {record["kind"] for record in self.host.ask("log till") if int(record["position"]) > int(before)}
        self.assertLessEqual(later, {"lease_acquire", "lease_renew", "lease_release", "move_horizon"})


def write_chain_of_rows(folder, name):
    """Each second row needs the one before it. They fill a small table, where each ID that overflows raises a floor."""
    path = folder / f"{name}.csv"
    path.write_text(f"{HEADER},reference\n" + "".join(
        f"{name}-in{n},bank,alice,1,EUR,{name}{n}\n{name}-out{n},alice,bob,1,EUR,{name}{n}\n" for n in range(3000)))
    return path
