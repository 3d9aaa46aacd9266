"""Positions that are kept outside the book across restores, and history across resizes and upgrades."""
import gzip
import itertools
import shutil
import signal
from collections import namedtuple

from scene import Host, Scene, main, open_accounts, payment, until
from small_table import TABLE, SmallHost, pay_sales
from stored_samples import STORED, StoredHost

Saved = namedtuple("Saved", "position incarnation file")


def replace_by_restore(host, backup, forget_earlier_restores=False):
    host.daemon.end(signal.SIGTERM)
    host.run("destroy till")
    shutil.rmtree(host.journal)
    if forget_earlier_restores:  # as on another host, from a copy, and by an operator who does not know
        for folder in host.folder, backup, backup.parent:
            for note in folder.glob(".casbook-restores-*"):
                note.unlink()
    host.run(f"restore {backup} --dir {host.journal}" + " --after-term 0" * forget_earlier_restores)
    host.start()


def restart(host):
    host.daemon.end(signal.SIGTERM)
    host.start()


def pay_and_look_up(host, id):
    position, file = int(host.ask(payment(id))[0]["position"]), host.folder / f"lookup-{id}"
    return Saved(position, host.call_session("save", id, file).strip(), file)


def commit_line(host):
    return host.ask("feed till --to - --once")[-1]


class Incarnations(Scene):
    def setUp(self):
        super().setUp()
        self.host = SmallHost(self)
        open_accounts(self.host.start())
        self.backup = self.folder / "backup"
        self.fillers = itertools.count()

    def refund(self, original, id, call="refund"):
        """Returns the text of the refusal, or None."""
        return self.host.call_session(call, id, original.file, code=None) or None

    def test_only_a_payment_of_this_history_is_refunded_by_a_saved_lookup(self):
        host = self.host
        kept = pay_and_look_up(host, "kept")
        restart(host)
        host.run(f"backup till {self.backup}")
        lost = pay_and_look_up(host, "lost")
        replace_by_restore(host, self.backup)
        of_sibling = pay_and_look_up(host, "sibling")
        replace_by_restore(host, self.backup, forget_earlier_restores=True)
        own = pay_and_look_up(host, "own")
        self.assertEqual(own.position >> 48, of_sibling.position >> 48)  # the same term
        for _ in range(3):
            restart(host)
        pay_sales(host, range(2 * TABLE))
        host.run("resize till --accounts 3000")  # It leaves out the IDs that have moved to disk.
        foreign = (lost, "refund"), (lost, "refund-bare"), (of_sibling, "refund")
        for original, call in foreign:
            self.assertIn("that this book has made", self.refund(original, "never", call))
        self.assertIsNone(self.refund(kept, "first", "refund-bare"))

        for _ in range(65):  # each of them ends a term
            host.run("quarantine till on")
            until(lambda: host.run("quarantine till off", None).returncode == 0)
        for original, call in foreign:
            self.assertIsNotNone(self.refund(original, "never", call))
        self.assertIsNone(self.refund(kept, "second", "refund-bare"))
        self.assertIsNone(self.refund(own, "third"))
        self.assertEqual(host.ask("balance till alice")[0]["available"], "21.70")

    def test_wait_tells_kept_positions_from_those_of_the_parent_and_of_an_earlier_restore(self):
        host = self.host
        early = pay_and_look_up(host, "early")
        restart(host)
        late = pay_and_look_up(host, "late")
        host.run(f"backup till {self.backup}")
        lost = pay_and_look_up(host, "lost")
        replace_by_restore(host, self.backup)
        of_sibling = pay_and_look_up(host, "sibling")
        replace_by_restore(host, self.backup)
        self.assertGreater(pay_and_look_up(host, "own").position, of_sibling.position)
        for _ in range(3):
            restart(host)
        for info in early, late:
            host.call_session("wait", info.position)
        for info in lost, of_sibling:
            self.assertIn("undone", host.call_session("wait", info.position, code=1))
        status = host.ask("status till")[0]
        self.assertEqual([each["incarnation"] for each in status["ancestors"]], [early.incarnation])
        self.assertNotIn(status["incarnation"], ("0" * 16, early.incarnation, of_sibling.incarnation))

    def test_a_cursor_and_an_archive_of_another_restore_are_refused_at_equal_positions(self):
        host = self.host
        host.run(f"backup till {self.backup}")
        replace_by_restore(host, self.backup)
        paid, cursor = pay_and_look_up(host, "sibling"), commit_line(host)
        host.run("checkpoint till")
        shutil.copytree(host.journal / "archive", self.folder / "archive")
        replace_by_restore(host, self.backup, forget_earlier_restores=True)
        self.assertEqual(pay_and_look_up(host, "own").position >> 48, paid.position >> 48)
        until(lambda: pay_and_look_up(host, f"f{next(self.fillers)}").position > int(cursor["position"]))
        resume = f"feed till --to - --once --after {cursor['position']}"
        self.assertIn("undone", host.run(f"{resume} --incarnation {cursor['incarnation']}", 1).stderr)
        self.assertIn("position has no incarnation", host.run(resume).stderr)
        self.assertIn("16 hexadecimal digits", host.run(f"{resume} --incarnation 12", 2).stderr)
        host.run("statement till alice")
        shutil.copytree(self.folder / "archive", host.journal / "archive", dirs_exist_ok=True)
        self.assertIn("Move it out of the archive", host.run("statement till alice", 3).stderr)

    def test_a_cursor_is_refused_if_a_restore_dropped_the_snapshot_that_came_with_it(self):
        host = self.host
        host.run(f"backup till {self.folder}/without-history --without-archive")
        replace_by_restore(host, self.folder / "without-history")
        host.run(payment("kept"))
        host.run(f"backup till {self.backup}")
        host.run(payment("lost", to="bob"))
        lines = host.ask("feed till --to - --once")
        first = next(line for line in lines if line["type"] == "commit")
        self.assertEqual([line["available"] for line in lines[:lines.index(first)]
                          if line["type"] == "balance" and line["account"] == "bob"], ["1.00"])
        resume = f"feed till --to - --once --after {first['position']} --incarnation {first['incarnation']}"
        host.run(resume)
        replace_by_restore(host, self.backup)
        self.assertIn("undone", host.run(resume, 1).stderr)


class History(Scene):
    def test_an_archive_that_is_moved_is_made_again(self):
        host = self.served_host()
        host.run("checkpoint till")
        (host.journal / "archive").rename(host.folder / "cold")
        position = int(host.ask(payment("after"))[0]["position"])
        host.run("checkpoint till")
        self.assertIn("event=archive_recreated", host.daemon.said())
        ranges = [file.name.split("-")[1:] for file in (host.journal / "archive").glob("records-*")]
        self.assertTrue(any(int(first) <= position <= int(last) for first, last in ranges), ranges)

    def expect_statement_after_reboot(self, host):
        before = host.ask(f"statement {host.book} bank")
        host.daemon.end(signal.SIGTERM)
        (host.shm / f"casbook.{host.book}").unlink()
        after = host.start().ask(f"statement {host.book} bank")
        self.assertGreater(len(before), 3)
        self.assertEqual(after[1:-1], before[1:-1])

    def test_the_ring_of_a_book_without_a_journal_outlives_the_upgrade_at_its_first_start(self):
        host = StoredHost(self, "0.5", "unserved.arena")
        self.assertIn("format_older", host.run("statement till bank", 3).stderr)
        self.assertIn("event=book_upgraded", host.start().daemon.said())
        self.expect_statement_after_reboot(host)

    def test_the_ring_of_a_book_without_a_journal_outlives_an_upgrade_with_a_rename(self):
        host = Host(self, book="older")
        (host.shm / "casbook.older").write_bytes(gzip.decompress((STORED / "casbook.older.gz").read_bytes()))
        refusal = host.run(f"serve {host.config}", 1).stderr
        self.assertIn("one ID in two spellings", refusal)
        self.assertNotIn("account set", refusal)
        host.run("upgrade older --rename 5B0E7C1A94D24F3E8A67C20F9BE1D354=second")
        self.expect_statement_after_reboot(host.start())


if __name__ == "__main__":
    main()
