"""Runs the blocks of engine/docs/reference/upgrading.md on a journal that release 0.1 wrote."""
import json
import shutil
import tarfile

from administrator import Administrator
from machine import connect_machines
from scene import ROOT, main

# The stored book is named "stopped".
RENAME_COMMANDS = r"""
mv /run/bin/casbook /run/bin/casbook-itself
printf '#!/bin/bash\nexec casbook-itself "${@/till/stopped}"\n' >/run/bin/casbook
chmod 755 /run/bin/casbook
"""

SET_UP = r"""
tar -xzf /run/shared/stopped.tar.gz
mkdir /etc/casbook /var/lib/casbook
mv journal-stopped /var/lib/casbook/stopped
mv casbook.stopped /dev/shm
chown -R casbook: /var/lib/casbook /dev/shm/casbook.stopped
printf 'book = "stopped"\njournal.directory = "/var/lib/casbook/stopped"\n' >/etc/casbook/stopped.toml
"""


class UpgradingPage(Administrator):
    page = "engine/docs/reference/upgrading.md"

    def test_each_section_is_followed_here(self):
        self.expect_each_section_followed()

    def test_a_host_of_release_01_is_upgraded_and_resized(self):
        self.hosts = host, = connect_machines(self, 1)
        shutil.copy(ROOT / "tests/stored/stopped.tar.gz", host.shared)
        host.type(SET_UP + RENAME_COMMANDS)
        self.assertIn("format_older", host.type("casbook balance till kyoto", code=3).stderr)
        with tarfile.open(ROOT / "tests/stored/stopped.tar.gz") as stored:
            answers = [json.loads(line)["answer"] for line in stored.extractfile("journal.answers")]
        available = next(each["available"] for each in answers if each.get("account") == "kyoto")

        self.follow("Upgrading one host")
        self.assertIn("event=book_upgraded", host.log())
        self.follow("Resizing a book")
        self.assertEqual(host.ask("status till")["accounts_max"], 20000)
        self.expect_available("kyoto", available)
        receipt = host.ask("pay till --id new --debit tokyo --credit kyoto --amount 1 --ledger JPY --durable")
        self.assertEqual(receipt["level"], "durable")


main()
