#!/usr/bin/env python3
"""Draws the client's settled rates and its latencies beside TigerBeetle's.

  bench/speed/draw.py speed.json >speed.svg
"""
import argparse
import json
import sys
from pathlib import Path
from statistics import median
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.comparison import BATCH_RATES, CLIENT_RATES, LATENCIES, Pair
from bench.speed.report import format_number
from bench.speed.results import CASBOOK, TIGERBEETLE, Results

COLOURS = {CASBOOK: "#1f5fbf", TIGERBEETLE: "#6e7781"}
WIDTH, MARGIN, LEFT, LONGEST_BAR = 760, 20, 310, 270
HEAD_HEIGHT, BAR_HEIGHT, BAR_STEP, ROW_GAP = 50, 15, 17, 9


class Panel(NamedTuple):
    title: str
    caption: str
    pairs: list[Pair]
    has_one_scale: bool = True


PANELS = [
    Panel("Durable requests a second through the client",
          "The time for background work is included. Callers and all hosts share one machine.", CLIENT_RATES),
    Panel("The client's latency in milliseconds", "Shorter is better. Each pair of bars has its own scale.", LATENCIES,
          has_one_scale=False),
    Panel("Durable payments a second in batches", "One caller has one batch in flight.", BATCH_RATES),
]


def draw_text(x: float, y: float, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{text}</text>'


def draw_bar(system: str, value: float, y: int, highest: float) -> list[str]:
    assert 0 < value <= highest
    length = max(1, value * LONGEST_BAR / highest)
    return [f'<rect x="{LEFT}" y="{y - 12}" width="{length:.1f}" height="{BAR_HEIGHT}" fill="{COLOURS[system]}"/>',
            draw_text(LEFT + length + 8, y, f"{format_number(value)} {system}")]


def draw_panel(panel: Panel, results: Results, y: int) -> tuple[list[str], int]:
    """Returns the shapes, and where the next panel begins. Pairs that casbook has not measured are left out."""
    rows = {pair.title: {system: median(values) for system in COLOURS if (values := pair.list_values(results, system))}
            for pair in panel.pairs if pair.list_values(results, CASBOOK)}
    if not rows:
        return [], y
    shapes = [draw_text(MARGIN, y, panel.title, 'font-size="17" font-weight="bold"'),
              draw_text(MARGIN, y + 21, panel.caption, 'font-size="13" fill="#59636e"')]
    y += HEAD_HEIGHT
    highest = max(max(bars.values()) for bars in rows.values())
    for title, bars in rows.items():
        shapes.append(draw_text(MARGIN, y, title))
        for system, value in bars.items():
            shapes += draw_bar(system, value, y, highest if panel.has_one_scale else max(bars.values()))
            y += BAR_STEP
        y += ROW_GAP
    return shapes, y + MARGIN


def draw_chart(results: Results) -> str:
    """Returns an SVG picture. It has its own background, so it is readable on light and on dark pages."""
    shapes = []
    y = 30
    for panel in PANELS:
        more, y = draw_panel(panel, results, y)
        shapes += more
    height = max(MARGIN, y - MARGIN - ROW_GAP)
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
        f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="14" fill="#1f2328" role="img">',
        "<title>Rates and latencies of casbook and TigerBeetle</title>",
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="8" fill="#fff" stroke="#d0d7de"/>',
        *shapes,
        "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("results", type=Path)
    print(draw_chart(Results(**json.loads(parser.parse_args().results.read_text()))), end="")


if __name__ == "__main__":
    main()
