"""The shell blocks of the manual, which tests run as they are printed."""
import re

from scene import ROOT


def read_sections(page):
    """Returns {heading: its shell blocks}."""
    sections = (ROOT / page).read_text().split("\n## ")[1:]
    return {text.split("\n")[0]: re.findall(r"```sh\n(.*?)```", text, re.S) for text in sections}


# {heading: [(the host on which it runs, block)]}
RUNBOOK = {heading: [re.fullmatch(r"# on (.*?)\n(.*)", block, re.S).groups() for block in blocks]
           for heading, blocks in read_sections("engine/docs/runbook.md").items()}
