#!/usr/bin/env python3
"""Draws casbook's library and gateway beside TigerBeetle.

  bench/speed/draw.py speed.json >speed.svg
"""
import argparse
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[2]))
from bench.speed.report import format_number
from bench.speed.results import Figure, Results, load_results

HOSTS = ("one host", "three hosts")
BARS = (("library", "casbook library", "#1f5fbf"), ("gateway", "casbook gateway", "#5b9bf0"),
        ("TigerBeetle", "TigerBeetle", "#8c959f"))
WIDTH, MARGIN, LEFT, LONGEST_BAR = 720, 20, 160, 450
TOP, ROW_HEIGHT, BAR_HEIGHT = 84, 28, 20
GROUP_HEIGHT = (len(BARS) + 1) * ROW_HEIGHT + 8


def make_figure(hosts: str, way: str) -> Figure:
    return Figure("tigerbeetle", f"{hosts}, {way}", "rate")


def draw_text(x: float, y: float, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{text}</text>'


def draw_group(results: Results, hosts: str, top: int, highest_rate: float) -> list[str]:
    assert highest_rate > 0
    shapes = [draw_text(MARGIN, top, hosts.capitalize(), 'font-weight="bold"')]
    for index, (way, label, colour) in enumerate(BARS):
        baseline = top + (index + 1) * ROW_HEIGHT
        figure = make_figure(hosts, way)
        rate = figure.find_median(results)
        length = (rate or 0) / highest_rate * LONGEST_BAR
        text = figure.explain_absence(results) if rate is None else format_number(rate)
        shapes += [draw_text(MARGIN, baseline, label),
                   f'<rect x="{LEFT}" y="{baseline - 15}" width="{length:.1f}" height="{BAR_HEIGHT}" fill="{colour}"/>',
                   draw_text(LEFT + length + 8, baseline, text)]
    return shapes


def draw_chart(results: Results) -> str:
    """Returns an SVG picture. It has its own background, so it is readable on light and on dark pages."""
    highest_rate = max(make_figure(hosts, way).find_median(results) or 1 for hosts in HOSTS for way, _, _ in BARS)
    height = TOP + len(HOSTS) * GROUP_HEIGHT - 8
    shapes = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
              f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="14" fill="#1f2328" role="img">',
              "<title>Durable payments a second of casbook and TigerBeetle</title>",
              f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="8" fill="#fff" stroke="#d0d7de"/>',
              draw_text(MARGIN, 30, "Durable payments a second", 'font-size="17" font-weight="bold"'),
              draw_text(MARGIN, 51, "10,000 accounts, IDs in sequence, one batch of 8,189 in flight, "
                        "all hosts on one machine", 'font-size="13" fill="#59636e"')]
    for index, hosts in enumerate(HOSTS):
        shapes += draw_group(results, hosts, TOP + index * GROUP_HEIGHT, highest_rate)
    return "\n".join([*shapes, "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("results", type=Path)
    print(draw_chart(load_results(parser.parse_args().results)), end="")


if __name__ == "__main__":
    main()
