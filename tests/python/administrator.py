"""Follows the manual on the machines of machine.py, as an administrator would."""
import re
import sys
from pathlib import Path

from machine import Machine
from manual import RUNBOOK, is_shown_by, read_blocks
from scene import Scene, until

RUNBOOK_VARIABLES = RUNBOOK["Before you begin"][0][1]
USERS = {"root": "root", "an ordinary user": "ann"}


class Administrator(Scene):
    """A subclass names its page and that page's book, and each test sets `hosts`."""

    page: str
    book = "till"
    hosts: list[Machine]

    def read_logs(self):
        return "".join(host.log() for host in self.hosts)

    def find_leader(self):
        def leads(host):
            return '"leads":true' in host.type(f"casbook cluster status {self.book} --json", code=None).stdout

        if len(self.hosts) == 1:
            return self.hosts[0]
        return until(lambda: next(filter(leads, self.hosts), None), self.read_logs)

    def type_on_leader(self, script, **variables):
        """Types it again after a failure, because a busy machine may have an election at any time."""
        def succeed():
            tries.append(self.find_leader().type(script, code=None, **variables))
            return tries[-1].returncode == 0

        tries = []
        until(succeed, lambda: f"{tries[-1]}\n{self.read_logs()}")
        return tries[-1]

    def type_on(self, place, script, **variables):
        """Runs a script where the first line of a block says, and returns the output of each host."""
        script = f"set -o pipefail\n{script}"
        if place == "the leader":
            return [self.type_on_leader(script, **variables).stdout]
        places = {"each host": self.hosts, "hosts 2 and 3": self.hosts[1:3], "the new host": self.hosts[-1:],
                  "host 1": self.hosts[:1], "host 3": self.hosts[2:3], "the host": self.hosts[:1]}
        return [host.type(script, **variables).stdout for host in places[place]]

    def follow(self, heading, **variables):
        """Runs the blocks of a section, and compares their output with the text blocks."""
        blocks = [block for block in read_blocks(self.page) if block.heading == heading]
        self.assertTrue(blocks, heading)
        outputs = []
        for block in blocks:
            if block.language == "sh":
                place, user = re.match(r"# on (.*), as (.*)\n", block.text).groups()
                outputs = self.type_on(place, block.text, user=USERS[user], **variables)
            else:
                self.assertTrue(outputs, block.place)
                for output in outputs:
                    self.assertTrue(is_shown_by(output, block.text), f"{block.place}\n{output}")

    def follow_runbook(self, heading, **variables):
        for place, block in RUNBOOK[heading]:
            self.type_on(place, RUNBOOK_VARIABLES + block, **variables)

    def expect_each_section_followed(self):
        source = Path(sys.modules[type(self).__module__].__file__).read_text()
        self.assertEqual(set(re.findall(r'follow\("(.*?)"', source)),
                         {block.heading for block in read_blocks(self.page)})

    def expect_available(self, account, amount):
        for host in self.hosts:
            until(lambda: f'"available":"{amount}"' in host.type(f"casbook balance {self.book} {account} --json",
                                                                 code=None).stdout, host.log)
