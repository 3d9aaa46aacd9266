#!/usr/bin/env python3
"""Draws casbook's library and gateway beside TigerBeetle.

  bench/speed/draw.py speed.json >speed.svg
"""
import argparse
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.comparison import ROWS
from bench.speed.report import format_number
from bench.speed.results import Figure, Results, load_results

COLOURS = {"library": "#1f5fbf", "gateway": "#1f5fbf", "TigerBeetle": "#6e7781"}
WIDTH, MARGIN, LEFT, LONGEST_BAR = 720, 20, 205, 340
TOP, ROW_HEIGHT, BAR_HEIGHT = 104, 30, 20
CAPTIONS = ("A book from casbook init, 10,000 accounts, one batch of 8,189 in flight, all hosts on one machine",
            "Dark: with the time of the remaining background work. Light: during a minute at full load.")


def draw_text(x: float, y: float, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{text}</text>'


def draw_row(results: Results, row: str, baseline: int, highest_rate: float) -> list[str]:
    assert highest_rate > 0
    label = draw_text(MARGIN, baseline, row)
    figure = Figure("tigerbeetle", row, "rate")
    rate = figure.find_median(results)
    if rate is None:
        return [label, draw_text(LEFT, baseline, figure.explain_absence(results))]
    settled_rate = Figure("tigerbeetle", row, "settled_rate").find_median(results)
    rates = [rate] if settled_rate is None else [settled_rate, rate]
    scale = LONGEST_BAR / highest_rate
    bars = [f'<rect x="{LEFT}" y="{baseline - 15}" width="{each * scale:.1f}" height="{BAR_HEIGHT}" '
            f'fill="{COLOURS[row.split()[-1]]}" opacity="{opacity}"/>' for each, opacity in zip(rates, (1, 0.3))]
    return [label, *bars, draw_text(LEFT + rate * scale + 8, baseline, " / ".join(map(format_number, rates)))]


def draw_chart(results: Results) -> str:
    """Returns an SVG picture. It has its own background, so it is readable on light and on dark pages."""
    highest_rate = max(Figure("tigerbeetle", row, "rate").find_median(results) or 1 for row in ROWS)
    height = TOP + len(ROWS) * ROW_HEIGHT - 8
    shapes = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
              f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="14" fill="#1f2328" role="img">',
              "<title>Durable payments a second of casbook and TigerBeetle</title>",
              f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="8" fill="#fff" stroke="#d0d7de"/>',
              draw_text(MARGIN, 30, "Durable payments a second", 'font-size="17" font-weight="bold"')]
    for index, caption in enumerate(CAPTIONS):
        shapes.append(draw_text(MARGIN, 51 + 18 * index, caption, 'font-size="13" fill="#59636e"'))
    for index, row in enumerate(ROWS):
        shapes += draw_row(results, row, TOP + index * ROW_HEIGHT, highest_rate)
    return "\n".join([*shapes, "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("results", type=Path)
    print(draw_chart(load_results(parser.parse_args().results)), end="")


if __name__ == "__main__":
    main()
