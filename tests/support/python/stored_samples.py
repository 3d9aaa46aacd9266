"""Unpacks what an earlier release stored, and compares today's answers with that release's."""
import json
from typing import Any

from scene import ROOT, Host, Scene, run, until

STORED = ROOT / "tests/stored"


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
    host.run("audit till")
    host.run("fsck till")


def take_stored_address(host: Host, number: int) -> None:
    """Gives the host the address that a sample names. Other runs use it too, so this needs ran_in_namespaces()."""
    host.gateway_endpoint = host.gateway_endpoint.replace(host.address, f"127.255.0.{number}")
    host.address = f"127.255.0.{number}"
