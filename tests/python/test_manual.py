"""Types each page of the manual from top to bottom, as an ordinary user on a host where casbook is installed.

tests/support/python/manual.py explains the blocks. One page alone: test_manual.py Pages.test_payments
"""
import re
import shlex
from pathlib import Path

from machine import Machine
from manual import EXAMPLE_BOOK, FENCE, PAGES, is_shown_by, read_blocks
from scene import ROOT, Scene, main, run


def list_typed_blocks(page):
    return [block for block in read_blocks(page)
            if not block.test and not block.excerpt and block.language not in ("diagram", "syntax")]


def list_anchors(page):
    headings = re.findall(r"^#+ (.*)", FENCE.sub("", page.read_text()), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


class Pages(Scene):
    def follow(self, page):
        machine = Machine(self)
        machine.install()
        blocks = list_typed_blocks(page)
        script = []
        if "getting-started.md#the-example-book" in (ROOT / page).read_text():
            script.append(f"{{\n{EXAMPLE_BOOK}}} >/dev/null")
        for number, block in enumerate(blocks):
            if block.file:
                script.append(f"printf %s {shlex.quote(block.text)} >{block.file}")
            elif block.language == "sh":
                script.append(f"{{\n{block.text}}} >/run/shared/{number} 2>&1 </dev/null")
        status = machine.type("\n".join(["set -o pipefail", *script]), user="ann", code=None)
        printed = {int(path.name): path.read_text(errors="replace") for path in machine.shared.glob("[0-9]*")}
        self.assertTrue(printed, status.stderr)
        last = max(printed)
        self.assertEqual(status.returncode, 0, f"{blocks[last].place}\n{printed[last]}{status.stderr}")
        for number, block in enumerate(blocks):
            if block.language == "text" and not block.file:
                self.assertTrue(is_shown_by(printed[number - 1], block.text), f"{block.place}\n{printed[number - 1]}")


for each in filter(list_typed_blocks, PAGES):
    name = re.sub(r"\W", "_", each.removeprefix("engine/docs/").removesuffix(".md").lower())
    setattr(Pages, "test_" + name, lambda self, page=each: self.follow(page))


class Form(Scene):
    def test_output_is_compared_but_for_its_gaps(self):
        self.assertTrue(is_shown_by("id   a\nlevel durable\nposition 7\n", "id a\n...\nposition ...\n"))
        self.assertFalse(is_shown_by("available 25.01\n", "available 25.00\n"))
        self.assertFalse(is_shown_by("paid\npaid\n", "paid\n"))

    def test_no_block_escapes_the_tests(self):
        for page in PAGES:
            prose = FENCE.sub("", (ROOT / page).read_text())
            self.assertNotRegex(prose, r"\n\n {4,}\S|```", f"{page}: write code as a fenced block at the margin")
            for block in read_blocks(page):
                if block.test:
                    self.assertIn(Path(page).name, (ROOT / block.test).read_text(), block.place)
                if block.excerpt:
                    self.assertIn(block.text, (ROOT / "engine/examples" / block.excerpt).read_text(), block.place)
            blocks = list_typed_blocks(page)
            for number, block in enumerate(blocks):
                if block.file:
                    users = [later for later in blocks[number + 1:] if block.file in later.text]
                    self.assertTrue(users, f"{block.place}: no later command uses this file")
                elif block.language == "text":
                    self.assertEqual([each.language for each in blocks[:number][-1:]], ["sh"], block.place)
                else:
                    self.assertEqual(block.language, "sh", f"{block.place}: needs file= or test=")

    def test_every_example_is_run(self):
        typed = "".join(block.text for page in PAGES for block in list_typed_blocks(page))
        # test_card_examples.py and tests/gateway run the card services.
        examples = [path.name for path in (ROOT / "engine/examples").glob("*")
                    if path.is_file() and not path.name.startswith("card_service.")]
        self.assertEqual([name for name in examples if f"examples/{name}" not in typed], [])

    def test_every_link_has_a_target(self):
        listed = run("git", "-C", ROOT, "ls-files", "*.md", code=None).stdout.split()
        broken = []
        for page in (ROOT / name for name in listed or PAGES):
            for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", FENCE.sub("", page.read_text())):
                path, _, anchor = link.partition("#")
                target = page.parent / path if path else page
                if not target.exists() or (anchor and anchor not in list_anchors(target)):
                    broken.append(f"{page.relative_to(ROOT)}: {link}")
        self.assertEqual(broken, [])

    def test_the_readme_lists_every_page(self):
        readme = (ROOT / "README.md").read_text()
        self.assertEqual([page for page in PAGES[1:] if f"({page}" not in readme], [])


main()
