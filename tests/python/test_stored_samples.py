"""Larger books of releases 0.3 and 0.4 open whole. They are kept outside the repository, in CASBOOK_DATA."""
import csv
import lzma
import os
import sys
from pathlib import Path

from scene import ROOT, Host, Scene, main, run, until

STORED = Path(os.environ.get("CASBOOK_DATA", ROOT / "../shared/data")) / "stored"


class Samples:
    def setUp(self):
        super().setUp()
        if not self.samples.exists():
            self.skipTest(f"{self.samples} is missing")

    def unpack(self, name, host):
        run("tar", "--extract", "--no-same-owner", "--exclude=segment.new", "--file", self.samples / f"{name}.tar.xz",
            "-C", host.folder)
        return host.folder / name

    def expect_as_stored(self, host, *counts):
        """The program that filled the book repeats every request, and fails unless each is a replay."""
        book = host.book
        run(sys.executable, self.samples / "fill.py", book, host.shm, *counts, "again")
        columns, *expected = (line.split(",") for line in (self.samples / f"{book}.expected").read_text().splitlines())
        listed = csv.DictReader(host.run(f"account list {book} --csv").stdout.splitlines())
        self.assertEqual(self.order([row[column] for column in columns] for row in listed), expected)
        self.assertIn("nightly", host.run(f"lease list {book}").stdout)
        self.assertEqual(len(host.ask(f"config show {book}")), 1)
        host.run(f"audit {book}")
        host.run(f"fsck {book}")

    def expect_whole(self, host):
        book = host.book
        self.expect_as_stored(host.start(), *self.counts)
        self.expect_history(host)
        host.run(f"resize {book} --accounts 3000")
        self.expect_as_stored(host.reboot(), *self.counts)
        refund = f"refund {book} {self.sale} --id rest --amount"
        self.assertEqual(host.ask(f"{refund} 0.26", None)[0]["outcome"], "refund_exceeded")
        until(lambda: host.run(f"{refund} 0.25", None).returncode == 0, host.daemon.said)

    def test_journals(self):
        for book in "stopped", "killed":
            with self.subTest(book):
                host = Host(self, book=book)
                self.unpack(f"journal-{book}", host).rename(host.journal)
                self.expect_whole(host)

    def test_backup(self):
        host = Host(self, book="stopped")
        host.run(f"restore {self.unpack('backup', host)} --dir {host.journal} --after-term 0")
        self.expect_whole(host)

    def host_with_arena(self):
        host = Host(self, book="mem")
        host.configure_table("journal", archive=True)  # keeps the records from before the adoption
        (host.shm / "casbook.mem").write_bytes(lzma.decompress((self.samples / "casbook.mem.xz").read_bytes()))
        return host


class Release03(Samples, Scene):
    samples = STORED / "6f769e8"
    counts = [2000]
    sale = "sale"
    order = list

    def expect_history(self, host):
        self.assertEqual(host.run(f"statement {host.book} bob --csv").stdout.count("pi_"), 400)

    def test_arena_before_and_after_its_adoption(self):
        host = self.host_with_arena()
        self.expect_as_stored(host, 20)
        self.expect_as_stored(host.start().reboot(), 20)


class Release04(Samples, Scene):
    samples = STORED / "fbe6732"
    counts = [0, 1000]
    sale = "sale-9"
    order = sorted

    def expect_history(self, host):
        self.assertEqual(host.run(f"statement {host.book} bank --csv").stdout.count("für März"), 1000)
        self.assertEqual([(file["name"], file["rows"]) for file in host.ask(f"file list {host.book}")],
                         [("orders.csv", 3)])
        # The next comparison of the balances shows that this pays nothing.
        host.run(f"apply {host.book} {self.samples}/orders.csv --rejects {host.folder}/rejects.csv", 1)

    def expect_gift_and_hold(self, host):
        self.assertEqual(host.ask("payment show mem gift")[0]["outcome"], "executed")
        self.assertEqual([(hold["hold"], hold["state"]) for hold in host.ask("hold list mem")], [("auth", "open")])
        host.run("audit mem")
        host.run("fsck mem")

    def test_arena_before_and_after_its_adoption(self):
        host = self.host_with_arena()
        self.expect_gift_and_hold(host)
        self.expect_gift_and_hold(host.start().reboot())


main()
