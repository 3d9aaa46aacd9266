"""Measures one row once, on a ledger that has just been started."""
from typing import Callable

from bench.speed.ledger import Ledger
from bench.speed.results import Sample
from bench.speed.rows import OPEN_LOOP, Row, Scale


def measure_writes(ledger: Ledger, row: Row, scale: Scale, on_start: Callable[[], None]) -> Sample:
    load = {"seconds": scale.seconds, "batch": scale.batch}
    if row.load.get("flow") == "card":
        load |= {"open_holds": scale.open_holds, "refund_age": scale.refund_age, "warm_up": scale.card_warm_up}
    # Stored bytes include the warm-up, because a later checkpoint deletes its journal.
    stored_before = ledger.count_stored_bytes()
    caller = ledger.prepare({**load, **row.load})
    if "warm_up" in load:
        ledger.settle(scale.quiet_seconds)
    on_start()
    start = ledger.read_moment()
    ledger.start(caller)
    sample = ledger.finish(caller)
    memory_bytes = ledger.count_memory_bytes()
    end = ledger.settle(scale.quiet_seconds)
    count = sample["requests"]
    usages = end.usages_since(start)
    return {**sample,
            "rate": count / sample["seconds"],
            "settle_seconds": end.seconds - start.seconds - sample["seconds"],
            "settled_rate": count / (end.seconds - start.seconds),
            "server_cpu_us": sum(usage.cpu_seconds for usage in usages) * 1e6 / count,
            "caller_cpu_us": sample["caller_cpu_seconds"] * 1e6 / count,
            "written_bytes": sum(usage.written_bytes for usage in usages) / count,
            "stored_bytes": (ledger.count_stored_bytes() - stored_before) / (count + load.get("warm_up", 0)),
            "memory_mb": memory_bytes / 1e6}


def add_prefix(prefix: str, sample: Sample) -> Sample:
    return {f"{prefix} {name}": value for name, value in sample.items()}


def measure_reads(ledger: Ledger, scale: Scale, on_start: Callable[[], None]) -> Sample:
    ledger.run({"series": 0, "random_ids": 1, "count": scale.old_payments})
    ledger.settle(scale.quiet_seconds)
    seconds = scale.seconds / 4
    phases = {}
    for pace, payments in (("paced", OPEN_LOOP), ("full", {"random_ids": 1})):
        for flow in ("lookup", "statement"):
            payer = ledger.prepare({**payments, "batch": scale.batch, "seconds": seconds})
            reader = ledger.prepare({"flow": flow, "batch": 1, "seconds": seconds, "old_payments": scale.old_payments})
            phases[f"{pace} {flow}"] = (payer, reader)
    on_start()
    sample: Sample = {}
    for name, (payer, reader) in phases.items():
        ledger.start(payer, reader)
        sample |= add_prefix(name, ledger.finish(reader))
        sample |= add_prefix(f"{name} payer", ledger.finish(payer))
    return sample


def measure_turn(ledger: Ledger, row: Row, scale: Scale, on_start: Callable[[], None] = lambda: None) -> Sample:
    """Calls `on_start` when the callers are ready, so that a profiler can attach to them."""
    assert scale.seconds > 0 and not ledger.callers
    if row.times_reads:
        return measure_reads(ledger, scale, on_start)
    sample = measure_writes(ledger, row, scale, on_start)
    if row.times_single_payments:
        sample |= add_prefix("single", ledger.run({"batch": 1, "seconds": scale.seconds / 20}))
    return sample
