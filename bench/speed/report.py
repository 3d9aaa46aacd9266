"""Writes the results as Markdown."""
import math
from statistics import median

from bench.speed.aims import AIMS, Aim
from bench.speed.results import BASELINE, CASBOOK, Results

INTRODUCTION = ("A figure is the median of its turns, with the lowest and the highest in parentheses. A ratio is "
                "computed within each turn, and includes the background work. `bench/README.md` describes the rows.")


def list_read_columns(pace: str) -> dict[str, str]:
    return {f"{flow.capitalize()}, {quantile}": f"{pace} {flow} {quantile}_ms"
            for flow in ("lookup", "statement") for quantile in ("p50", "p99")}


TABLES = {
    "Requests a second": {"Under load": "rate", "Remaining work, s": "settle_seconds", "Settled": "settled_rate"},
    "Costs of a request": {"Servers' CPU, µs": "server_cpu_us", "Caller's CPU, µs": "caller_cpu_us",
                           "Bytes written": "written_bytes", "Bytes stored": "stored_bytes",
                           "Total memory, MB": "memory_mb"},
    "Milliseconds from the due time": {"p50": "p50_ms", "p99": "p99_ms", "Maximum": "max_ms"},
    "Milliseconds for a single payment afterwards": {"p50": "single p50_ms", "p99": "single p99_ms"},
    "Milliseconds for a read beside 20,000 payments a second": list_read_columns("paced"),
    "Milliseconds for a read at full load": list_read_columns("full"),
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
    if ratios := aim.list_ratios(results, CASBOOK):
        verdict = "yes" if aim.is_met(median(ratios)) else "**no**"
    return [aim.title, *(format_values(aim.list_ratios(results, build)) for build in builds),
            f"at {'least' if aim.is_minimum else 'most'} {aim.bound}", verdict]


def format_figures(title: str, columns: dict[str, str], results: Results) -> str:
    rows = []
    for subject in results.list_subjects():
        cells = [format_values(results.list_values(subject, figure)) for figure in columns.values()]
        if any(cells):
            rows.append([*subject, *cells])
    return format_table(title, ["Row", "System", *columns], rows)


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
             format_table("Aims", ["Ratio", *builds, "Aim", "Met"], [format_aim(aim, results, builds) for aim in AIMS]),
             *(format_figures(title, columns, results) for title, columns in TABLES.items()),
             format_retries(results)]
    return "\n\n".join(filter(None, parts)) + "\n"
