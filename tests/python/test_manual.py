"""Types the manual from top to bottom, as an ordinary user on a host where casbook is installed.

tests/support/python/manual.py explains the blocks. One page alone: test_manual.py Pages.test_payments
"""
import re
import shlex
from pathlib import Path

from machine import Machine
from manual import EXAMPLE_BOOK, FENCE, PAGES, is_shown_by, read_blocks, read_rows
from scene import BUILD, ROOT, Scene, main, need, run

GETTING_STARTED = "engine/docs/getting-started.md"


def list_typed_blocks(page):
    return [block for block in read_blocks(page)
            if not block.test and not block.excerpt and block.language not in ("diagram", "syntax")]


def list_anchors(page):
    headings = re.findall(r"^#+ (.*)", FENCE.sub("", page.read_text()), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def list_links(page):
    return re.findall(r"\]\((?!https?:)([^)\s]+)\)", FENCE.sub("", page.read_text()))


def list_file_names(links):
    return [Path(link.partition("#")[0]).name for link in links]


def list_broken_links(pages, root):
    """Returns the links that leave `root`, or whose file or anchor is missing."""
    broken = []
    for page in pages:
        for link in list_links(page):
            path, _, anchor = link.partition("#")
            target = (page.parent / path if path else page).resolve()
            is_there = target.exists() and target.is_relative_to(root.resolve())
            if not is_there or (anchor and anchor not in list_anchors(target)):
                broken.append(f"{page.relative_to(root)}: {link}")
    return broken


def uses_example_book(page):
    return "getting-started.md#the-example-book" in (ROOT / page).read_text()


def list_guide():
    """Returns the pages of the guide in the order of the README's table."""
    return [page for row in read_rows("README.md", "To") for page in re.findall(r"\((engine/docs/.*?)\)", row["Read"])]


class Pages(Scene):
    def follow(self, blocks, set_up=":\n"):
        """Types the blocks into one shell on a new machine, which it returns."""
        machine = Machine(self)
        machine.install()
        script = ["set -o pipefail", f"{{\n{set_up}}} >/dev/null"]
        for number, block in enumerate(blocks):
            if block.file:
                script.append(f"printf %s {shlex.quote(block.text)} >{block.file}")
            elif block.language == "sh":
                script.append(f"{{\n{block.text}}} >/run/shared/{number} 2>&1 </dev/null")
        status = machine.type("\n".join(script), user="ann", code=None)
        printed = {int(path.name): path.read_text(errors="replace") for path in machine.shared.glob("[0-9]*")}
        self.assertTrue(printed, status.stderr)
        last = max(printed)
        self.assertEqual(status.returncode, 0, f"{blocks[last].place}\n{printed[last]}{status.stderr}")
        for number, block in enumerate(blocks):
            if block.language == "text" and not block.file:
                self.assertTrue(is_shown_by(printed[number - 1], block.text), f"{block.place}\n{printed[number - 1]}")
        return machine

    def follow_alone(self, page):
        self.follow(list_typed_blocks(page), EXAMPLE_BOOK if uses_example_book(page) else ":\n")

    def test_the_readme_and_then_the_guide(self):
        """The reader removes the example book after the last page that uses it."""
        pages = list(filter(list_typed_blocks, ["README.md", *list_guide()]))
        self.assertEqual(pages[:2], ["README.md", GETTING_STARTED])
        removal, = (block for block in read_blocks(GETTING_STARTED) if block.test == "tests/python/test_manual.py")
        last_user = list(filter(uses_example_book, pages))[-1]
        blocks = []
        for page in pages:
            blocks += list_typed_blocks(page) + ([removal] if page == last_user else [])
        machine = self.follow(blocks)
        self.assertEqual(machine.type("find . /dev/shm -name 'shop.*' -o -name '*.shop'", user="ann").stdout, "")


# The README comes first in the test above, and so needs no test of its own.
for each in filter(list_typed_blocks, PAGES[1:]):
    name = re.sub(r"\W", "_", each.removeprefix("engine/docs/").removesuffix(".md").lower())
    setattr(Pages, "test_" + name, lambda self, page=each: self.follow_alone(page))


class Installed(Scene):
    def test_the_links_of_the_installed_manual_work(self):
        prefix = self.make_folder("/var/tmp")
        run(need("cmake"), "--install", BUILD, "--prefix", prefix, "--component", "casbook")
        manual = prefix / "share/casbook"
        self.assertEqual(list_broken_links(manual.rglob("*.md"), manual), [])
        for page in PAGES:
            source, installed = ROOT / page, manual / page.removeprefix("engine/docs/")
            self.assertEqual(FENCE.findall(installed.read_text()), FENCE.findall(source.read_text()), page)
            named = re.findall(r"\(`(\S+)` in the source tree\)", installed.read_text())
            self.assertCountEqual(list_file_names([*list_links(installed), *named]),
                                  list_file_names(list_links(source)), page)
            self.assertEqual([path for path in named if path in PAGES or not (ROOT / path).exists()], [], page)


class Form(Scene):
    def test_output_comparison_treats_ellipses_as_wildcards(self):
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
        self.assertEqual(list_broken_links([ROOT / name for name in listed or PAGES], ROOT), [])

    def test_the_readme_lists_every_page(self):
        readme = (ROOT / "README.md").read_text()
        self.assertEqual([page for page in PAGES[1:] if f"({page}" not in readme], [])


main()
