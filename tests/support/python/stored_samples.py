"""Unpacks what an earlier release stored, and compares today's answers with that release's."""
import contextlib
import json
import re
import shlex
import signal
import uuid
from pathlib import Path
from typing import Any, Iterator, Self

from scene import BUILD, ROOT, Host, Scene, run, until

STORED = ROOT / "tests/stored"
# The fault points of a single host's conversion, in their order. Each start gets one step further than the last.
STEPS = ("convert_after_remove", "spill_before_rename", "spill_after_rename", "convert_after_runs",
         "checkpoint_before_rename", "resize_after_checkpoint", "copy_marked", "copy_after_remove", "copy_after_move",
         "copy_before_unmark")


def unpack(scene: Scene, sample: str) -> Any:
    """Extracts tests/stored/SAMPLE.tar.xz into the scene's folder, and returns the answers that it has."""
    run("tar", "--extract", "--no-same-owner", "--file", STORED / f"{sample}.tar.xz", "-C", scene.folder)
    answers = scene.folder / "answers.json"
    return json.loads(answers.read_text()) if answers.exists() else None


def restrict(answer: Any, recorded: Any) -> Any:
    """Leaves out the fields that later releases have added."""
    if isinstance(answer, dict) and isinstance(recorded, dict):
        return {key: restrict(value, recorded[key]) for key, value in answer.items() if key in recorded}
    if isinstance(answer, list) and isinstance(recorded, list) and len(answer) == len(recorded):
        return list(map(restrict, answer, recorded))
    return answer


def ask_patiently(host: Host, line: str) -> Any:
    """The IDs on disk are unavailable until the daemon has told the arena where the journal lies now."""
    return until(lambda: [each for each in host.ask(line, None) if each.get("outcome") != "backpressure"])[0]


def expect_first_answer(host: Host, answer: Any, payment: Any, **more: object) -> None:
    first = {key: payment["answer"][key] for key in ("outcome", "position", "time")} | more
    host.scene.assertEqual(restrict(answer, first), first, (payment["line"], answer))


def expect_replays(host: Host, payments: list[Any]) -> None:
    host.scene.assertTrue(payments)
    for payment in payments:
        expect_first_answer(host, ask_patiently(host, payment["line"]), payment, replayed=True)


def expect_reads(host: Host, reads: dict[str, Any]) -> None:
    for line, recorded in reads.items():
        host.scene.assertEqual(restrict(host.ask(line), recorded), recorded, line)
    host.run(f"audit {host.book}")
    host.run(f"fsck {host.book}")


def take_stored_address(host: Host, number: int) -> None:
    """Gives the host the address that a sample names. Other runs use it too, so this needs ran_in_namespaces()."""
    host.gateway_endpoint = host.gateway_endpoint.replace(host.address, f"127.255.0.{number}")
    host.address = f"127.255.0.{number}"


@contextlib.contextmanager
def own_scene(scene: Scene, *name: object) -> Iterator[None]:
    """Runs a subtest with a folder of its own, and then ends its daemons."""
    with scene.subTest(name):
        scene.setUp()
        try:
            yield
        finally:
            scene.doCleanups()


def respell(payment: Any) -> Any:
    """Returns the same request with another spelling of its ID."""
    words = shlex.split(payment["line"])
    at = words.index("--id") + 1
    is_uuid = re.fullmatch(r"[\da-fA-F-]{32,36}", words[at])
    words[at] = f"{{{uuid.UUID(words[at])}}}".upper() if is_uuid else f" {words[at].strip()}  "
    return payment | {"line": shlex.join(words)}


def launch_with_fault(host: Host, point: str) -> None:
    former = host.program, host.env
    host.program, host.env = BUILD / "tests/casbook-instrumented", {**host.env, "CASBOOK_FAULT": point}
    host.launch()
    host.program, host.env = former


def crash_at(host: Host, *points: str) -> None:
    """Starts the daemon once for each fault point, which must kill it."""
    for point in points:
        launch_with_fault(host, point)
        until(lambda: host.daemon.poll() is not None or host.daemon.count("event=serving"), host.daemon.said)
        host.scene.assertEqual(host.daemon.poll(), -signal.SIGKILL, f"{point}: {host.daemon.said()}")


class StoredHost(Host):
    """A single host with some parts of a sample: a journal, shared memory, an arena, or a backup that it restores."""

    def __init__(self, scene: Scene, sample: str, *parts: str) -> None:
        is_of_release_01 = (STORED / f"{sample}.tar.gz").exists()
        super().__init__(scene, book=sample if is_of_release_01 else "till")
        self.sample = scene.make_folder("/dev/shm")
        run("tar", "--extract", "--no-same-owner", "--file", next(STORED.glob(f"{sample}.tar.*")), "-C", self.sample)
        for part in parts:
            self._install(self.sample / part)
        self.arena = self.shm / f"casbook.{self.book}"
        self.payments: list[Any] = []  # each has the fields "line" and "answer"
        self.reads: dict[str, Any] = {}
        if is_of_release_01:
            self._read_lines(self.sample / ("file.answers" if self.arena.exists() else "journal.answers"))
        elif (self.sample / "served.json").exists():
            self._read_retries(self.sample / ("unserved.json" if "unserved.arena" in parts else "served.json"))
        elif (self.sample / "answers.json").exists():
            answers = json.loads((self.sample / "answers.json").read_text())
            self.payments, self.reads = answers["payments"], answers["reads"]

    def _install(self, part: Path) -> None:
        if part.is_file():
            part.rename(self.shm / f"casbook.{self.book}")
        elif part.name == "backup":
            self.run(f"restore {part} --dir {self.journal} --after-term 0")
        else:
            part.rename(self.journal if (part / "state").exists() else self.shm)

    def _read_lines(self, file: Path) -> None:
        for asked in map(json.loads, file.read_text().splitlines()):
            if asked["words"][0] == "pay":
                self.payments.append({"line": shlex.join(asked["words"]), "answer": asked["answer"]})
            else:
                self.reads[shlex.join(asked["words"])] = [asked["answer"]]

    def _read_retries(self, file: Path) -> None:
        answers = json.loads(file.read_text())
        self.payments = [{"line": line, "answer": answer} for line, (answer,) in answers["retries"].items()]
        self.reads = answers["reads"]
        for recorded in self.reads.values():
            recorded[0].pop("behind_gap", None)  # A statement across a gap fails instead.

    def list_payments(self, are_lost: bool = False) -> list[Any]:
        """Returns the payments that the sample's release found in its book or history, or those that it had lost."""
        return [each for each in self.payments
                if (each.get("lookup", each["answer"])["outcome"] != each["answer"]["outcome"]) == are_lost]

    def expect_whole(self) -> Self:
        expect_replays(self, self.list_payments())
        expect_reads(self, self.reads)
        self.run(f"audit {self.book} --ids")
        return self

    def expect_whole_in_brief(self) -> Self:
        """Retries about a dozen of the payments, in other spellings."""
        known = self.list_payments()
        expect_replays(self, [respell(each) for each in known[:6] + known[6:-2:len(known) // 5] + known[-2:]])
        expect_reads(self, self.reads)
        return self

    def expect_holds_and_refunds_to_continue(self) -> None:
        """Applies to the samples that have every kind of state."""
        self.run("hold capture till stay --id night-2 --credit shop --amount 100")
        refund = "refund till sale --id rest --amount"
        self.scene.assertEqual(ask_patiently(self, f"{refund} 0.26")["outcome"], "refund_exceeded")
        until(lambda: self.run(f"{refund} 0.25", None).returncode == 0, self.daemon.said)

    def pay_anew(self, id: str) -> Any:
        """Pays between two accounts that the sample lacks, and returns the answer."""
        for account in "payer", "payee":
            self.run(f"account open {self.book} {account} --ledger EUR --min-available none")
        return ask_patiently(self, f"pay {self.book} --id {id} --debit payer --credit payee --amount 1 --ledger EUR")

    def read_files(self) -> dict[Path, bytes]:
        """Returns the arena and the journal's files, apart from its lock."""
        return {file: file.read_bytes() for file in (self.arena, *self.journal.rglob("*"))
                if file.is_file() and file.name != "lock"}
