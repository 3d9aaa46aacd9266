#!/usr/bin/env python3
"""Draws casbook's settled rates beside TigerBeetle's.

  bench/speed/draw.py speed.json >speed.svg
"""
import argparse
import json
import sys
from pathlib import Path
from statistics import median

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.report import format_number
from bench.speed.results import CASBOOK, TIGERBEETLE, Results, Subject
from bench.speed.rows import ROWS

CHART_ROWS = ("gateway", "library", "random", "cluster", "card", "unbatched")
COLOURS = {CASBOOK: "#1f5fbf", TIGERBEETLE: "#6e7781"}
WIDTH, MARGIN, LEFT, LONGEST_BAR = 720, 20, 240, 310
TOP, BAR_HEIGHT, BAR_STEP, ROW_GAP = 86, 18, 21, 12
CAPTION = "The time for background work is included. Callers and all hosts share one machine."


def draw_text(x: float, y: float, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{text}</text>'


def draw_bar(system: str, rate: float, y: int, highest_rate: float) -> list[str]:
    assert 0 < rate <= highest_rate
    length = rate * LONGEST_BAR / highest_rate
    return [f'<rect x="{LEFT}" y="{y - 14}" width="{length:.1f}" height="{BAR_HEIGHT}" fill="{COLOURS[system]}"/>',
            draw_text(LEFT + length + 8, y, f"{format_number(rate)} {system}")]


def draw_chart(results: Results) -> str:
    """Returns an SVG picture. It has its own background, so it is readable on light and on dark pages."""
    rates = {Subject(row, system): median(values) for row in CHART_ROWS for system in COLOURS
             if (values := results.list_values(Subject(row, system), "settled_rate"))}
    shapes = []
    y = TOP
    for row in dict.fromkeys(subject.row for subject in rates):
        shapes.append(draw_text(MARGIN, y, ROWS[row].title))
        for system in COLOURS:
            if rate := rates.get(Subject(row, system)):
                shapes += draw_bar(system, rate, y, max(rates.values()))
                y += BAR_STEP
        y += ROW_GAP
    height = y - ROW_GAP
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
        f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="14" fill="#1f2328" role="img">',
        "<title>Durable requests a second of casbook and TigerBeetle</title>",
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="8" fill="#fff" stroke="#d0d7de"/>',
        draw_text(MARGIN, 30, "Durable requests a second", 'font-size="17" font-weight="bold"'),
        draw_text(MARGIN, 51, CAPTION, 'font-size="13" fill="#59636e"'),
        *shapes,
        "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("results", type=Path)
    print(draw_chart(Results(**json.loads(parser.parse_args().results.read_text()))), end="")


if __name__ == "__main__":
    main()
