"""Reads the code blocks and tables of the manual, which tests run or compare with the product.

The language of a fenced block says what it is:

  sh                  commands, which a test runs as they are printed
  text                the output of the commands just before it, in which "..." stands for any text
  cpp file=pay.cc     a file that is written before the next commands run; any language will do
  java excerpt=A.java some lines of that file in engine/examples
  diagram, syntax     a picture or a synopsis, which cannot be run

A block that needs more than one ordinary user on one host names its test, as in `sh test=tests/install/package`.
The line `<!-- test=PATH -->` names the test for all other blocks of a page. A page that links to the example book
begins with the commands that create it. The guide's pages are also typed one after another on the same book, so each
needs payment IDs of its own, and accounts of its own if it shows their balances.
"""
import re
from dataclasses import dataclass

from scene import ROOT

PAGES = ["README.md", *sorted(str(page.relative_to(ROOT)) for page in (ROOT / "engine/docs").rglob("*.md"))]
FENCE = re.compile(r"^```(.*)\n((?:.*\n)*?)```$", re.M)
TABLE = re.compile(r"(?:^\|.*\|\n)+", re.M)


@dataclass
class Block:
    place: str  # PAGE:LINE
    heading: str  # of the second level
    language: str
    file: str | None
    test: str | None
    excerpt: str | None
    text: str


def read_blocks(page):
    source = (ROOT / page).read_text()
    page_test = re.search(r"^<!-- test=(\S+) -->$", source, re.M)
    blocks = []
    for found in FENCE.finditer(source):
        before = source[:found.start()]
        language, *attributes = found[1].split() or [""]
        attributes = dict(attribute.split("=") for attribute in attributes)
        headings = re.findall(r"^## (.*)", FENCE.sub("", before), re.M)
        blocks.append(Block(place=f"{page}:{len(before.splitlines()) + 1}", heading=headings[-1] if headings else "",
                            language=language, file=attributes.get("file"),
                            test=attributes.get("test", page_test and page_test[1]),
                            excerpt=attributes.get("excerpt"), text=found[2]))
    return blocks


def read_sections(page):
    """Returns {heading: its shell blocks}."""
    sections = {heading: [] for heading in re.findall(r"^## (.*)", FENCE.sub("", (ROOT / page).read_text()), re.M)}
    for block in read_blocks(page):
        if block.language == "sh":
            sections.setdefault(block.heading, []).append(block.text)
    return sections


def split_cells(line):
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def read_rows(page, first_column):
    """Returns the rows of every table whose first column has this title, each as {title: cell}."""
    rows = []
    for table in TABLE.findall(FENCE.sub("", (ROOT / page).read_text())):
        titles, _, *cells = map(split_cells, table.splitlines())
        if titles[0] == first_column:
            rows += [dict(zip(titles, row, strict=True)) for row in cells]
    return rows


def is_shown_by(printed, shown):
    """Compares output with a text block. The amount of white space does not count, and "..." matches any text."""
    pattern = ".*".join(re.escape(" ".join(part.split())) for part in shown.split("..."))
    return re.fullmatch(pattern, " ".join(printed.split())) is not None


EXAMPLE_BOOK, = read_sections("engine/docs/getting-started.md")["The example book"]
# {heading: [(the host on which it runs, block)]}
RUNBOOK = {heading: [re.fullmatch(r"# on (.*?)\n(.*)", block, re.S).groups() for block in blocks]
           for heading, blocks in read_sections("engine/docs/runbook.md").items()}
