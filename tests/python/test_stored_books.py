"""The books that releases 0.2 and later stored open whole. tests/stored/README.md describes them."""
import json
import time

from scene import Host, Scene, main, until
from stored_samples import ask_patiently, restrict, unpack


class StoredBooks:
    def setUp(self):
        super().setUp()
        self.host = Host(self)
        self.host.configure_table("journal", archive=True)
        unpack(self, self.release)
        self.answers = json.loads((self.folder / "served.json").read_text())

    def knows_its_ids(self):
        return time.strftime("%F") < self.answers["window_end"]

    def expect_as_stored(self):
        if self.knows_its_ids():
            for line, (recorded,) in self.answers["retries"].items():
                first = {key: recorded[key] for key in ("id", "outcome", "position", "time")} | {"replayed": True}
                self.assertEqual(restrict(ask_patiently(self.host, line), first), first, line)
        for line, recorded in self.answers["reads"].items():
            recorded[0].pop("behind_gap", None)  # A statement across a gap fails instead.
            self.assertEqual(restrict(self.host.ask(line), recorded), recorded, line)
        self.host.run("audit till")
        self.host.run("fsck till")

    def expect_whole(self):
        host = self.host.start()
        self.expect_as_stored()
        host.run("upgrade till")
        host.run("resize till --accounts 64")
        host.reboot()
        self.expect_as_stored()
        host.run("hold capture till stay --id night-2 --credit shop --amount 100")
        if self.knows_its_ids():
            refund = "refund till sale --id rest --amount"
            self.assertEqual(host.ask(f"{refund} 0.26", None)[0]["outcome"], "refund_exceeded")
            until(lambda: host.run(f"{refund} 0.25", None).returncode == 0, host.daemon.said)

    def test_the_journal_of_a_stopped_daemon(self):
        (self.folder / "stopped").rename(self.host.journal)
        self.host.run(f"journal verify {self.host.journal}")
        self.expect_whole()

    def test_the_journal_of_a_killed_daemon(self):
        (self.folder / "killed").rename(self.host.journal)
        self.expect_whole()

    def test_the_journal_and_the_arena_of_a_killed_daemon(self):
        (self.folder / "killed").rename(self.host.journal)
        (self.folder / "killed.shm").rename(self.host.shm)
        self.expect_whole()

    def test_the_backup(self):
        self.host.run(f"restore {self.folder}/backup --dir {self.host.journal} --after-term 0")
        self.expect_whole()

    def test_an_arena_before_and_after_its_adoption(self):
        self.answers = json.loads((self.folder / "unserved.json").read_text())
        (self.folder / "unserved.arena").rename(self.host.shm / "casbook.till")
        self.expect_as_stored()
        self.expect_whole()


class Release02(StoredBooks, Scene):
    release = "0.2"


class Release03(StoredBooks, Scene):
    release = "0.3"


class Release04(StoredBooks, Scene):
    release = "0.4"

    def test_an_applied_file_pays_nothing_again(self):
        (self.folder / "killed").rename(self.host.journal)
        self.host.start().run("apply till orders.csv", 1, cwd=self.folder)
        self.expect_as_stored()


class Release05(Release04, StoredBooks):
    release = "0.5"


class JoinedBackup(Scene):
    """Release 0.4 continued a backup after the book's disk had been rolled back."""

    def test_it_is_detected(self):
        unpack(self, "joined-backup-0.4")
        host = Host(self)
        self.assertEqual(host.run(f"backup --verify {self.folder}/sound").stderr, "")
        for line in "backup --verify {}", f"restore {{}} --dir {self.folder}/new --after-term 0":
            self.assertIn("joins two histories", host.run(line.format(self.folder / "joined"), 3).stderr)
        (self.folder / "journal").rename(host.journal)
        host.configure_table("journal", archive=True)
        self.assertIn("joins two histories", host.start().run(f"backup till {self.folder}/joined", 3).stderr)


main()
