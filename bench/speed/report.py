"""Writes the results as Markdown."""
import math
from typing import Iterable

from bench.speed.aims import AIMS, Aim
from bench.speed.results import Figure, Results
from bench.speed.sections import SECTIONS, Section

CHART = "speed.svg"
INTRODUCTION = ("Unless a section says otherwise, payments have random UUIDs as IDs, which expire after one second, "
                "and the book has no archive. A figure is the median of its turns, with the lowest and the highest "
                "in parentheses. A ratio is computed within each turn. "
                "All processes share the cores and the disk of one machine. `bench/README.md` describes the methods.")


def format_number(value: float) -> str:
    """Returns three significant digits, without an exponent."""
    if value == 0:
        return "0"
    decimals = 2 - math.floor(math.log10(abs(value)))
    return f"{round(value, decimals):,.{max(0, decimals)}f}"


def format_figure(figure: Figure, results: Results) -> str:
    values = figure.list_values(results)
    median = figure.find_median(results)
    if median is None:
        return figure.explain_absence(results)
    if figure.name == "caught_up":
        return f"{sum(values):.0f} of {len(values)} times"
    if min(values) == max(values):
        return format_number(median)
    return f"{format_number(median)} ({format_number(min(values))} to {format_number(max(values))})"


def format_table(head: list[str], rows: Iterable[list[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in (head, *rows)]
    lines.insert(1, "|---" * len(head) + "|")
    return "\n".join(lines)


def format_aim(aim: Aim, results: Results) -> list[str]:
    median = aim.figure.find_median(results)
    verdict = "" if median is None else "yes" if aim.is_met_by(median) else "**no**"
    limit = f"at {'most' if aim.is_upper_limit else 'least'} {aim.limit:g}"
    return [aim.title, format_figure(aim.figure, results), limit, verdict]


def format_row(name: str, section: Section, subject: str, results: Results) -> list[str]:
    samples = results[name].samples.get(subject)
    figures = [column(name, subject) for column in section.columns.values()]
    if not samples:
        return [subject, Figure(name, subject, "").explain_absence(results), *[""] * (len(figures) - 1)]
    return [subject, *(format_figure(figure, results) if figure.name in samples[0] else "" for figure in figures)]


def format_section(name: str, section: Section, results: Results) -> list[str]:
    part = results[name]
    rows = [format_row(name, section, subject, results) for subject in section.subjects]
    origin = (f"`scripts/bench --only {name}` took {part.seconds:.0f} s on {part.date}, with commit {part.commit}, "
              f"on {part.machine}.")
    chart = [f"![Durable payments a second]({CHART})"] if name == "tigerbeetle" else []
    table = format_table(["", *section.columns], rows)
    return [f"## {section.title}", section.conditions, table, *chart, *part.notes, origin]


def format_report(results: Results) -> str:
    aims = format_table(["Ratio", "Measured", "Aim", "Met"], [format_aim(aim, results) for aim in AIMS])
    paragraphs = ["# Speed", INTRODUCTION, "## Aims", aims]
    for name, section in SECTIONS.items():
        if name in results:
            paragraphs += format_section(name, section, results)
    return "\n\n".join(paragraphs) + "\n"
