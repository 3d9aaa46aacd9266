"""Generates the rows of the tables in engine/docs/reference from the product.

The code decides which rows a table has, and what stands in its columns of facts. The descriptions are written in the
page. A test fails if the page is out of date, and scripts/reference runs the same tests to rewrite it.
"""
import os
import re

from manual import TABLE, split_cells
from scene import ROOT

UNWRITTEN = "DESCRIBE THIS"


def format_row(cells):
    return "|" + "".join(f" {cell} |" if cell else " |" for cell in cells) + "\n"


def generate(text, titles, facts, name_row):
    """Returns the page with `facts` in each table that begins with these column titles.

    `facts` is {name: {title: cell}}. A row that it lacks is dropped, and a new one is added to the last table.
    """
    missing = dict(facts)
    tables = [found for found in TABLE.finditer(text) if split_cells(found[0].splitlines()[0])[:len(titles)] == titles]
    pieces, end = [], 0
    for found in tables:
        heading, rule, *lines = found[0].splitlines(keepends=True)
        columns = split_cells(heading)
        rows = [dict(zip(columns, split_cells(line), strict=True)) for line in lines]
        rows = [row | missing.pop(name_row(row)) for row in rows if name_row(row) in missing]
        if found is tables[-1]:
            rows += [dict.fromkeys(columns, UNWRITTEN) | {columns[0]: f"`{name}`"} | cells
                     for name, cells in missing.items()]
        pieces += [text[end:found.start()], heading, rule, *(format_row(row.values()) for row in rows)]
        end = found.end()
    assert tables, f"no table begins with {titles}"
    return "".join(pieces) + text[end:]


def expect_generated(case, page, titles, facts, name_row=None):
    """Checks the page, or rewrites it for scripts/reference. By default a row is named by its first cell."""
    path = ROOT / page
    written = path.read_text()
    generated = generate(written, titles, facts, name_row or (lambda row: row[titles[0]].strip("`")))
    if os.environ.get("CASBOOK_WRITE_REFERENCE"):
        path.write_text(written := generated)
    case.assertEqual(written.splitlines(), generated.splitlines(), f"{page} is out of date: run scripts/reference")
    case.assertEqual(re.findall(f".*{UNWRITTEN}.*", generated), [], f"{page} has new rows")
