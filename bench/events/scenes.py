"""Measures one build: each event under the card flow, and then the overloads."""
import dataclasses
import math
import signal
import time
from pathlib import Path
from typing import Callable, Iterator

from bench.events.cluster import Cluster
from bench.speed.ledger import Ledger
from bench.speed.results import Sample
from bench.speed.rows import Scale
from harness.workspace import Workspace

EVENTS: dict[str, Callable[[Cluster], None]] = {
    "no event": lambda cluster: None,
    "hand-over": Cluster.hand_over,
    "killed leader": Cluster.kill_leader,
    "rolling restart": Cluster.restart_in_turn,
    "growth": Cluster.grow,  # It comes last, because it may take a checkpoint.
}
PATIENCE_MS = 1000  # An impatient caller therefore offers its batch once a second.

Scenes = Iterator[tuple[str, Sample]]


@dataclasses.dataclass(frozen=True)
class Plan:
    scale: Scale = Scale(seconds=10, quiet_seconds=2, batch=1000, open_holds=2000, refund_age=20_000)
    payments: int = 10_000_000
    rate: int = 6000  # of all three callers together
    impatient_callers: int = 100  # at capacity


def measure_event(cluster: Cluster, plan: Plan, event: str) -> Sample:
    """The load lasts for the scale's seconds, or for as long as the event needs."""
    scale = plan.scale
    count = len(cluster.hosts)
    caller = cluster.prepare({"flow": "card", "callers": count, "rate": plan.rate / count, "batch": scale.batch,
                              "open_holds": scale.open_holds, "refund_age": scale.refund_age,
                              "warm_up": scale.card_warm_up})
    cluster.start(caller)
    end = time.monotonic() + scale.seconds
    time.sleep(scale.seconds / 10)
    EVENTS[event](cluster)
    time.sleep(max(scale.seconds / 10, end - time.monotonic()))
    caller.send_signal(signal.SIGUSR1)
    return cluster.finish(caller)


def run_on_leader(cluster: Cluster, **load: object) -> Sample:
    return cluster.run({"endpoint": cluster.find_leader().gateway_endpoint, **load})


def offer_once_and_twice(cluster: Cluster, plan: Plan, limit: str, batch: int) -> Scenes:
    seconds = math.ceil(plan.scale.seconds)
    for factor, name in (1, f"at {limit}"), (2, f"at twice {limit}"):
        sample = run_on_leader(cluster, callers=factor * plan.impatient_callers, batch=batch, seconds=seconds,
                               patience_ms=PATIENCE_MS)
        yield name, {**sample, "seconds": seconds}  # Each caller has a window of its own.


def measure_overloads(cluster: Cluster, plan: Plan) -> Scenes:
    full = run_on_leader(cluster, callers=8, batch=4 * plan.scale.batch, seconds=plan.scale.seconds)
    yield "full load", full
    batch = math.ceil(full["requests"] / full["seconds"] / plan.impatient_callers)
    yield from offer_once_and_twice(cluster, plan, "the capacity", batch)
    cluster.limit_rate(plan.impatient_callers)
    yield from offer_once_and_twice(cluster, plan, "the quota", 1)


def measure_build(program: Path, driver: Path, folder: Path, plan: Plan) -> Scenes:
    assert plan.payments > 0 and plan.rate > 0 and plan.scale.seconds > 0
    with Workspace(folder) as workspace:
        cluster = Cluster(workspace, program, driver, plan.scale)
        for event in "hand-over", "growth":
            yield f"{event}, empty book", measure_event(cluster, plan, event)
    with Workspace(folder) as workspace:
        cluster = Cluster(workspace, program, driver, plan.scale)
        run_on_leader(cluster, count=plan.payments)
        Ledger.settle(cluster, plan.scale.quiet_seconds)  # A checkpoint would hide the cost of a long journal.
        for event in EVENTS:
            yield event, measure_event(cluster, plan, event)
        yield from measure_overloads(cluster, plan)
