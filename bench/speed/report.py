"""Writes the results as Markdown."""
import math
from statistics import median

from bench.speed.aims import AIMS, Aim
from bench.speed.comparison import BATCH_RATES, CLIENT_RATES, LATENCIES, Pair
from bench.speed.instructions import LAYERS
from bench.speed.results import BASELINE, CASBOOK, SERIAL_PREFIX, THREADS_PREFIX, TIGERBEETLE, Results
from bench.speed.turn import BUDGETED_SCENARIOS

INTRODUCTION = ("A figure is the median of its turns, with the lowest and the highest in parentheses. A ratio is "
                "computed within each turn, and includes the background work. `bench/README.md` describes the rows.")
STAGE_TITLE = "CPU of each serial stage for one request, and its calculated cap"
STAGE_SHARE_MIN = 0.05  # of the busiest stage of a row


def list_read_columns(pace: str, flows: tuple[str, ...] = ("lookup", "statement")) -> dict[str, str]:
    return {f"{flow.capitalize()}, {quantile}": f"{pace} {flow} {quantile}_ms"
            for flow in flows for quantile in ("p50", "p99")}


TABLES = {
    "Requests a second": {"Under load": "rate", "Remaining work, s": "settle_seconds", "Settled": "settled_rate"},
    "Costs of a request": {"Servers' CPU, µs": "server_cpu_us", "Caller's CPU, µs": "caller_cpu_us",
                           "Bytes written": "written_bytes", "Total memory, MB": "memory_mb"},
    "Bytes stored for a request": {"Lasting": "lasting_bytes", "of it archive": "archive_bytes",
                                   "of it index": "index_bytes", "of it ID runs": "ids_bytes",
                                   "Journal": "journal_bytes", "Checkpoints": "checkpoint_bytes"},
    "Milliseconds from the due time": {"p50": "p50_ms", "p99": "p99_ms", "Maximum": "max_ms",
                                       "A bare sync, p50": "bare_sync_ms"},
    "Milliseconds for a read on idle servers": list_read_columns("idle", ("statement",)),
    "Milliseconds for a read beside 20,000 payments a second": list_read_columns("paced"),
    "Milliseconds for a read at full load": list_read_columns("full"),
    **{f"Instructions for a {name}": {layer.capitalize(): f"{name} {layer}" for layer in ("library", *LAYERS)}
       for name in BUDGETED_SCENARIOS},
}


def format_number(value: float) -> str:
    """Returns three significant digits, without an exponent."""
    if value == 0:
        return "0"
    decimals = 2 - math.floor(math.log10(abs(value)))
    return f"{round(value, decimals):,.{max(0, decimals)}f}"


def format_values(values: list[float]) -> str:
    if not values:
        return ""
    spread = f" ({format_number(min(values))} to {format_number(max(values))})" if len(values) > 1 else ""
    return format_number(median(values)) + spread


def format_table(title: str, head: list[str], rows: list[list[str]]) -> str:
    assert all(len(row) == len(head) for row in rows)
    lines = ["| " + " | ".join(cells) + " |" for cells in (head, ["---"] * len(head), *rows)]
    return "\n".join([f"## {title}\n", *lines]) if rows else ""


def format_aim(aim: Aim, results: Results, builds: list[str]) -> list[str]:
    verdict = "not measured"
    if values := aim.list_values(results, CASBOOK):
        verdict = "yes" if aim.is_met(median(values)) else "**no**"
    return [aim.title, *(format_values(aim.list_values(results, build)) for build in builds),
            f"at {'least' if aim.is_minimum else 'most'} {aim.bound:,}", verdict]


def format_figures(title: str, columns: dict[str, str], results: Results) -> str:
    rows = []
    for subject in results.list_subjects():
        cells = [format_values(results.list_values(subject, figure)) for figure in columns.values()]
        if any(cells):
            rows.append([*subject, *cells])
    return format_table(title, ["Row", "System", *columns], rows)


def format_pairs(title: str, pairs: list[Pair], results: Results) -> str:
    rows = [[pair.title, format_values(own), format_values(pair.list_values(results, TIGERBEETLE)),
             format_values(pair.list_ratios(results))]
            for pair in pairs if (own := pair.list_values(results, CASBOOK))]
    return format_table(title, ["Load", CASBOOK, TIGERBEETLE, "Ratio"], rows)


def format_stages(results: Results) -> str:
    """The cap is the rate at which the stage's busiest thread would fill a core. It has not been measured."""
    rows = []
    for subject in results.list_subjects():
        stages = {name.removeprefix(SERIAL_PREFIX) for sample in results.list_turns(subject)
                  for name in sample if name.startswith(SERIAL_PREFIX)}
        serial_us = {stage: median(results.list_values(subject, SERIAL_PREFIX + stage)) for stage in sorted(stages)}
        least_us = STAGE_SHARE_MIN * max(serial_us.values(), default=0)
        for stage, us in sorted(serial_us.items(), key=lambda item: -item[1]):
            if us >= least_us:
                rows.append([*subject, stage, format_values(results.list_values(subject, THREADS_PREFIX + stage)),
                             format_values(results.list_values(subject, SERIAL_PREFIX + stage)), format_number(1e6 / us)])
        if (missed_us := results.list_values(subject, "unsampled_cpu_us")) and median(missed_us) > least_us:
            rows.append([*subject, "threads that ended unsampled", format_values(missed_us), "", ""])
    return format_table(STAGE_TITLE, ["Row", "System", "Stage", "All its threads, µs", "Its busiest thread, µs",
                                      "Calculated cap, requests a second"], rows)


def format_retries(results: Results) -> str:
    rows = [[*subject, str(turn), name, f"{count:,.0f}"]
            for subject in results.list_subjects()
            for turn, sample in enumerate(results.list_turns(subject), 1)
            for name, count in sample.items() if "retries after" in name]
    return format_table("Retries", ["Row", "System", "Turn", "Cause", "Count"], rows)


def format_report(results: Results) -> str:
    has_baseline = any(subject.system == BASELINE for subject in results.list_subjects())
    builds = [BASELINE, CASBOOK] if has_baseline else [CASBOOK]
    parts = ["# Speed", results.conditions, INTRODUCTION,
             *(f"**A turn of {system} failed in the row `{row}`.**" for row, system in results.list_failures()),
             format_pairs("The client's durable requests a second", CLIENT_RATES, results),
             format_pairs("The client's latency in milliseconds", LATENCIES, results),
             format_pairs("Durable payments a second in batches", BATCH_RATES, results),
             format_table("Aims", ["Figure", *builds, "Aim", "Met"], [format_aim(aim, results, builds) for aim in AIMS]),
             *(format_figures(title, columns, results) for title, columns in TABLES.items()),
             format_stages(results), format_retries(results)]
    return "\n\n".join(filter(None, parts)) + "\n"
