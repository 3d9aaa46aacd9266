"""Measures one row once, on a ledger that has just been started."""
import dataclasses
from typing import Callable

from bench.speed.bare_sync import time_bare_sync_ms
from bench.speed.instructions import LAYERS, count_instructions, sum_layer, sum_library
from bench.speed.ledger import CALLER, Ledger, Load
from bench.speed.results import SERIAL_PREFIX, THREADS_PREFIX, Sample
from bench.speed.rows import OPEN_LOOP, Measure, Row, Scale
from bench.speed.stages import SETTLE_SAMPLE_SECONDS, StageClock
from harness.polling import Failure

SLOWEST_FIGURES = ("seconds", "p50_ms", "p99_ms", "max_ms")
BUDGETED_SCENARIOS = ("payment", "hold", "capture")


def make_load(row: Row, scale: Scale) -> Load:
    """Returns the load of each process. The callers divide the window and the card flow among them."""
    load: dict[str, object] = {"seconds": scale.seconds, "alone": int(row.process_count == 1)}
    if row.thread_count:
        load |= {"callers": row.thread_count, "batch": 1}
    elif row.way.uses_client:
        load |= {"window": scale.window // row.process_count}
    else:
        load |= {"batch": scale.batch}
    if row.load.get("flow") == "card":
        share = row.process_count * max(1, row.thread_count)
        open_holds = scale.open_holds // share
        load |= {"open_holds": open_holds, "refund_age": scale.refund_age // share,
                 "warm_up": scale.card_warm_up // share, "warm_up_window": max(1, min(scale.window, open_holds))}
    return {**load, **row.load}


def merge_samples(samples: list[Sample]) -> Sample:
    """Adds up the counts of several processes, and takes the times of the slowest."""
    names = dict.fromkeys(name for sample in samples for name in sample)
    merged = {name: sum(sample.get(name, 0) for sample in samples) for name in names}
    return merged | {name: max(sample[name] for sample in samples) for name in SLOWEST_FIGURES}


def describe_stages(clock: StageClock, server_seconds: float, count: float) -> Sample:
    sample = {}
    for stage, seconds in clock.serial_seconds.items():
        if seconds:
            sample[f"{SERIAL_PREFIX}{stage.role}: {stage.thread}"] = seconds * 1e6 / count
            sample[f"{THREADS_PREFIX}{stage.role}: {stage.thread}"] = clock.total_seconds[stage] * 1e6 / count
    in_servers = [stage for stage in clock.serial_seconds if stage.role != CALLER]
    sample["busiest_stage_us"] = max(clock.serial_seconds[stage] for stage in in_servers) * 1e6 / count
    missed_seconds = server_seconds - sum(clock.total_seconds[stage] for stage in in_servers)
    return sample | {"unsampled_cpu_us": max(0, missed_seconds) * 1e6 / count}


def measure_writes(ledger: Ledger, row: Row, scale: Scale, on_start: Callable[[], None]) -> Sample:
    load = make_load(row, scale)
    # Stored bytes include the warm-up, because a later checkpoint deletes its journal.
    stored_before = ledger.count_stored_bytes()
    callers = ledger.prepare_all([load] * row.process_count)
    if "warm_up" in load:
        ledger.settle(scale.quiet_seconds / 2)
    on_start()
    clock = ledger.start_stage_clock()
    start = ledger.read_moment()
    ledger.start(*callers)
    sample = merge_samples([ledger.finish(caller) for caller in callers])
    memory_bytes = ledger.count_memory_bytes()
    clock.sample_seconds = SETTLE_SAMPLE_SECONDS
    end = ledger.settle(scale.quiet_seconds)
    clock.sample()
    sampled_seconds = sum(usage.cpu_seconds for usage in ledger.read_moment().usages_since(start))
    count = sample["requests"]
    sample |= describe_stages(clock, sampled_seconds, count)
    for kind, size in ledger.count_stored_bytes().items():
        sample[f"{kind}_bytes"] = (size - stored_before[kind]) / (count + sample["warm_up_requests"])
    if "balance_cents" not in sample and ledger.read_merchant_cents() != sample["merchant_cents"]:
        raise Failure("the balance of the first merchant does not match the answers")
    if ledger.has_changed_leader():
        sample["retries after a change of leader"] = 1
    usages = end.usages_since(start)
    server_cpu_us = sum(usage.cpu_seconds for usage in usages) * 1e6 / count
    caller_cpu_us = sample["caller_cpu_seconds"] * 1e6 / count
    return {**sample,
            "rate": count / sample["seconds"],
            "settle_seconds": end.seconds - start.seconds - sample["seconds"],
            "settled_rate": count / (end.seconds - start.seconds),
            "server_cpu_us": server_cpu_us,
            "caller_cpu_us": caller_cpu_us,
            "cpu_us": server_cpu_us + caller_cpu_us,
            "written_bytes": sum(usage.written_bytes for usage in usages) / count,
            "memory_mb": memory_bytes / 1e6}


def add_prefix(prefix: str, sample: Sample) -> Sample:
    return {f"{prefix} {name}": value for name, value in sample.items()}


def measure_reads(ledger: Ledger, scale: Scale, on_start: Callable[[], None]) -> Sample:
    ledger.run({"series": 0, "count": scale.old_payments, "window": scale.window})
    ledger.settle(scale.quiet_seconds)
    seconds = scale.seconds / 4
    read = {"batch": 1, "seconds": seconds, "old_payments": scale.old_payments}
    phases = {"idle statement": ledger.prepare_all([{**read, "flow": "statement"}])}
    paces: dict[str, Load] = {"paced": OPEN_LOOP, "full": {}}
    for pace, payments in paces.items():
        for flow in ("lookup", "statement"):
            pay: Load = {**payments, "window": scale.window, "seconds": seconds}
            phases[f"{pace} {flow}"] = ledger.prepare_all([{**read, "flow": flow}, pay])
    on_start()
    sample: Sample = {}
    for name, callers in phases.items():
        ledger.start(*callers)
        for prefix, caller in zip((name, f"{name} payer"), callers):
            sample |= add_prefix(prefix, ledger.finish(caller))
    return sample


def measure_instructions(ledger: Ledger, scale: Scale) -> Sample:
    sample: Sample = {}
    for name in BUDGETED_SCENARIOS:
        costs = count_instructions(ledger, name, scale.counted_requests)
        sample[f"{name} library"] = sum_library(costs)
        sample |= add_prefix(name, {layer: sum_layer(costs, layer) for layer in LAYERS})
    return sample


def measure_turn(ledger: Ledger, row: Row, scale: Scale, on_start: Callable[[], None] = lambda: None) -> Sample:
    """Calls `on_start` when the callers are ready, and before the clock starts."""
    assert scale.seconds > 0 and not ledger.callers
    if row.measure is Measure.READS:
        return measure_reads(ledger, scale, on_start)
    if row.measure is Measure.INSTRUCTIONS:
        return measure_instructions(ledger, scale)
    if row.measure is Measure.WRITES:
        return measure_writes(ledger, row, scale, on_start)
    brief = dataclasses.replace(scale, seconds=scale.seconds / 4)
    sample = measure_writes(ledger, row, brief, on_start)
    return sample | {"bare_sync_ms": time_bare_sync_ms(ledger.workspace.folder, brief.seconds / 2)}
