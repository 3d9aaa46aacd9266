"""The title, the conditions and the table of each part of the report."""
import dataclasses
from typing import Callable

from bench.speed.aims import make_own_ratio, make_rate_ratio, make_tigerbeetle_ratio
from bench.speed.comparison import ROWS
from bench.speed.results import Figure

# Returns the figure of a cell, given the part and the subject of its row.
Column = Callable[[str, str], Figure]


@dataclasses.dataclass(frozen=True)
class Section:
    title: str
    conditions: str
    subjects: list[str]
    columns: dict[str, Column]


def show(name: str) -> Column:
    return lambda part, subject: Figure(part, subject, name)


def divide(name: str, base_name: str) -> Column:
    return lambda part, subject: make_own_ratio(part, subject, name, base_name)


def compare_with(base_subject: str) -> Column:
    return lambda part, subject: make_rate_ratio(part, subject, base_subject)


def compare_with_tigerbeetle(name: str) -> Column:
    return lambda _, subject: make_tigerbeetle_ratio(subject, name)


RATE = {"Payments a second": show("rate")}
LATENCY = {"p50, µs": show("p50_us"), "p99, µs": show("p99_us")}
SHAPES = ["plain", "pi_ ID", "reference", "fee", "all three", "ULID", "order: ID"]
SHAPE_COLUMNS: dict[str, Column] = {
    **RATE,
    "Cost to plain": lambda part, subject: make_rate_ratio(part, "plain", subject),
    "Disk bytes for each payment": show("disk_bytes"),
}

SECTIONS = {
    "sustained": Section(
        "One host for a minute",
        "One caller pays among a million accounts in pipelined batches of 8,189, with checkpoints and eviction. "
        "Latencies are those of a batch. Only one batch in a thousand is slower than p99.9, so read it with its "
        "neighbours. The run with the archive is made once.",
        ["without the archive", "with the archive"],
        {**RATE, "In memory": show("memory_rate"), "Ratio": divide("rate", "memory_rate"),
         "Disk bytes for each payment": show("disk_bytes"), "Batches": show("batches"), **LATENCY,
         "p99.9, µs": show("p999_us"), "Worst, µs": show("worst_us"), "p99.9 to p50": divide("p999_us", "p50_us")}),
    "shapes": Section(
        "Shapes of payments on one host",
        "One caller pays among 100,000 accounts in pipelined durable batches, with eviction and without checkpoints. "
        "It writes and parses every ID. The plain payment has a random UUID.",
        SHAPES, SHAPE_COLUMNS),
    "cluster-shapes": Section(
        "Shapes of payments on three hosts",
        "The payments are those of one host, but the table of IDs is still filling. The hosts use multicast, and the "
        "disk bytes are the leader's.",
        SHAPES, SHAPE_COLUMNS),
    "hosts": Section(
        "Three hosts and one",
        "One caller pays among 10,000 accounts in pipelined durable batches of 8,189, without checkpoints. "
        "Latencies are those of a batch.",
        ["one host", "three hosts, multicast", "three hosts, unicast"],
        {**RATE, "To one host": compare_with("one host"), **LATENCY}),
    "one-caller": Section(
        "One caller on one host",
        "The caller waits for each durable payment. For comparison, it writes and syncs a block of 4 KiB itself. "
        "Spinning is `journal.spin_us = 200`.",
        ["without spinning", "with spinning"],
        {**LATENCY, "Block p50, µs": show("block_p50_us"), "Block p99, µs": show("block_p99_us"),
         "p50 to the block's": divide("p50_us", "block_p50_us")}),
    "redis": Section(
        "The gateway and a Redis script",
        "Each client waits for each durable payment. Redis runs with `appendfsync always`. The book has the default "
        "window of 24 hours. The rates are the medians of five turns.",
        ["1 client", "50 clients"],
        {**RATE, "Redis script": show("redis_rate"), "Ratio": divide("rate", "redis_rate")}),
    "mutex": Section(
        "In memory",
        "One caller pays among a million accounts. The book evicts IDs, and the robust mutexes do not. "
        "Times are processor time.",
        ["robust mutex", "pay", "pay_batch"],
        {**RATE, "ns for each payment": show("ns"), "To the mutex": compare_with("robust mutex")}),
    "tigerbeetle": Section(
        "casbook and TigerBeetle",
        "The book is as `casbook init` configures it, with the window `forever` and an archive. One client pays "
        "among 10,000 accounts for a minute, with UUIDv7 IDs and one durable batch of 8,189 in flight. The settled "
        "rate also counts the time of the remaining background work. The latencies are for single payments "
        "after that. TigerBeetle's client uses TCP, so the gateway is the like-for-like row. Each row is one run.",
        ROWS,
        {**RATE, "To TigerBeetle": compare_with_tigerbeetle("rate"), "Remaining work, s": show("settle_seconds"),
         "Settled rate": show("settled_rate"), "Settled to TigerBeetle": compare_with_tigerbeetle("settled_rate"),
         **LATENCY}),
    "catch-up": Section(
        "Catch-up under load",
        "A follower is killed for three seconds while one caller pays at full speed. The time counts from its restart "
        "until it has caught up by the log, or until 40 seconds have passed. Rates and lags count records.",
        ["restarted follower"],
        {"Written a second, before": show("healthy_rate"), "Written a second, meanwhile": show("write_rate"),
         "Applied a second": show("apply_rate"), "Applied to written": divide("apply_rate", "write_rate"),
         "Lag at the restart": show("first_lag"), "Lag at the end": show("last_lag"), "Seconds": show("seconds"),
         "Caught up": show("caught_up")}),
    "history": Section(
        "Questions about the past",
        "Each time is that of one whole command, on a served book with an archive and a complete index. The payment "
        "has left the window. The statement has 100 lines, which are spread evenly over the history.",
        ["young book", "old book"],
        {"Payments": show("payments"), "`payment show`, ms": show("show_ms"), "`refund`, ms": show("refund_ms"),
         "`statement`, ms": show("statement_ms"), "Index bytes for each payment": show("index_bytes")}),
    "old-refunds": Section(
        "Refunds in an old book",
        "Both books have the same payments, and the old one got an archive file for each. Checkpoints wrote the "
        "last 336 files, the benchmark wrote the others, and the daemon merged them. The library refunds "
        "payments from all over the archive. The time includes both the caller and the daemon.",
        ["young book", "old book"],
        {"Checkpoints": show("checkpoints"), "Processor time of a refund, µs": show("cpu_us")}),
    "old-ids": Section(
        "Old IDs on disk",
        "One caller pays durable batches into a book whose window is forever. With random IDs, the first rate is "
        "that of the empty book. Otherwise each rate is that of a fifth of the payments. The start follows a reboot.",
        ["random IDs", "UUIDv7"],
        {"Payments": show("payments"), "First rate": show("first_rate"), "Last rate": show("last_rate"),
         "Filter bytes for each ID": show("filter_bytes"), "Disk bytes for each ID": show("run_bytes"),
         "Memory, GiB": show("memory_gib"), "Start, s": show("start_seconds"),
         "Start after a checkpoint, s": show("rested_start_seconds")}),
    "bursts": Section(
        "Four callers on one host",
        "Each caller keeps 1,024 payments in flight among 100,000 accounts. The rates are the medians of seven "
        "turns of half a second.",
        ["durable", "memory"], RATE),
    "cluster": Section(
        "Callers and failover on three hosts",
        "The latencies are those of one caller. For the rate, four callers keep 1,024 payments in flight each. "
        "A failover lasts from killing the leader's daemon to the next durable payment, and is made ten times.",
        ["quorum", "durable", "failover"], {**LATENCY, "Worst, µs": show("worst_us"), **RATE}),
}
