"""The books that release 0.3 stored open whole. They are kept outside the repository, in CASBOOK_DATA."""
import csv
import lzma
import os
import sys
from pathlib import Path

from scene import ROOT, Host, Scene, main, run, until

STORED = Path(os.environ.get("CASBOOK_DATA", ROOT / "../shared/data")) / "stored/6f769e8"


class Release03(Scene):
    def setUp(self):
        super().setUp()
        if not STORED.exists():
            self.skipTest(f"{STORED} is missing")

    def unpack(self, name, host):
        run("tar", "--extract", "--no-same-owner", "--exclude=segment.new", "--file", STORED / f"{name}.tar.xz",
            "-C", host.folder)
        return host.folder / name

    def expect_as_stored(self, host, payments):
        """The program that filled the book repeats every request, and fails unless each is a replay."""
        book = host.book
        run(sys.executable, STORED / "fill.py", book, host.shm, payments, "again")
        columns, *expected = (line.split(",") for line in (STORED / f"{book}.expected").read_text().splitlines())
        listed = csv.DictReader(host.run(f"account list {book} --csv").stdout.splitlines())
        self.assertEqual([[row[column] for column in columns] for row in listed], expected)
        self.assertIn("nightly", host.run(f"lease list {book}").stdout)
        self.assertEqual(len(host.ask(f"config show {book}")), 1)
        host.run(f"audit {book}")
        host.run(f"fsck {book}")

    def expect_whole(self, host):
        book = host.book
        self.expect_as_stored(host.start(), 2000)
        self.assertEqual(host.run(f"statement {book} bob --csv").stdout.count("pi_"), 400)
        host.run(f"resize {book} --accounts 3000")
        self.expect_as_stored(host.reboot(), 2000)
        refund = f"refund {book} sale --id rest --amount"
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
        host.run(f"restore {self.unpack('backup', host)} --dir {host.journal}")
        self.expect_whole(host)

    def test_arena_before_and_after_its_adoption(self):
        host = Host(self, book="mem")
        host.configure_table("journal", archive=True)  # keeps the records from before the adoption
        (host.shm / "casbook.mem").write_bytes(lzma.decompress((STORED / "casbook.mem.xz").read_bytes()))
        self.expect_as_stored(host, 20)
        self.expect_as_stored(host.start().reboot(), 20)


main()
