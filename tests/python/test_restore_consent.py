"""A restore drops no record without being told, and two restores share no fencing token."""
import re
import shutil

from mishaps import cut_power, note_time
from scene import Host, Scene, main, open_accounts, payment, run, until
from terms import skip_to_term


class RestoreScene(Scene):
    def setUp(self):
        super().setUp()
        self.backup = self.folder / "the backup"
        self.host = Host(self)
        open_accounts(self.host.start())
        self.host.run(f"backup till '{self.backup}'")

    def restore(self, options="", code=0, host=None, source=None):
        host = host or self.host
        return host.run(f"restore '{source or self.backup}' --replace {host.config} {options}", code)

    def available(self):
        return self.host.ask("balance till alice")[0]["available"]

    def paste_offer(self, refusal, host):
        command, = re.findall(r"run: (casbook restore .*)", refusal.stderr)
        return run("sh", "-c", command, env=host.env)


class OwnRecords(RestoreScene):
    def test_the_journal_is_kept(self):
        self.host.run(payment("later"))
        cut_power(self.host)
        self.assertEqual(self.restore().stderr, "")
        self.assertTrue(self.host.start().ask(payment("later"))[0]["replayed"])

    def test_the_memory_is_kept_if_the_journal_is_gone(self):
        self.host.run(payment("later"))
        self.host.daemon.end()
        shutil.rmtree(self.host.journal)
        self.restore()
        self.assertTrue(self.host.start().ask(payment("later"))[0]["replayed"])

    def test_the_witness_tells_of_records_that_are_left_nowhere(self):
        self.host.daemon.stop()
        older = shutil.copytree(self.host.journal, self.folder / "older")
        self.host.start().run(payment("later"))
        self.host.daemon.stop()
        self.host.clear_shm()
        shutil.rmtree(self.host.journal)
        self.assertIn("--accept-gaps", self.restore(code=3).stderr)
        shutil.rmtree(self.host.journal, ignore_errors=True)
        older.rename(self.host.journal)
        self.assertIn("was durable up to", self.restore(code=3).stderr)
        self.restore("--accept-gaps")

    def test_a_journal_that_has_lost_its_end_is_no_whole_source(self):
        segment = max(self.host.journal.glob("segment-*"))
        earlier = segment.read_bytes()
        position = int(self.host.ask(payment("later"))[0]["position"])
        until(lambda: position.to_bytes(8, "little") in (self.host.journal / "witness").read_bytes())
        cut_power(self.host)
        segment.write_bytes(earlier)
        journal = self.host.journal
        for line in f"restore {journal} --dir {self.folder}/new", f"backup till {self.folder}/next --journal {journal}":
            self.assertIn("was durable up to", self.host.run(line, 3).stderr)

    def test_a_position_or_a_time_says_what_to_drop(self):
        first = self.host.ask(payment(1))[0]["position"]
        self.host.run(payment(2))
        moment = note_time()
        self.host.run(payment(3))
        for option, left in (f"--until {moment}", "2.00"), (f"--drop-after {first}", "1.00"), ("--drop-after 0", "0.00"):
            self.host.daemon.stop()
            self.assertIn("left out", self.restore(option).stdout)
            self.host.start()
            self.assertEqual(self.available(), left)

    def test_a_position_within_the_backup_is_refused(self):
        first = self.host.ask(payment(1))[0]["position"]
        self.host.run(payment(2))
        self.host.run(f"backup till '{self.backup}'")
        self.host.daemon.stop()
        self.assertIn("use --until", self.restore(f"--drop-after {first}", 2).stderr)

    def test_the_work_of_another_history_needs_the_offered_command(self):
        self.host.run(payment("old"))
        self.host.run(f"backup till {self.folder}/later")
        self.host.daemon.stop()
        self.restore("--drop-after 0")
        self.host.start().run(payment("new", to="bob"))
        self.host.daemon.stop()
        before = sorted(self.host.folder.iterdir())
        for options in "--until 2099-01-01", "--accept-gaps", "":
            refusal = self.restore(options, 2, source=self.folder / "later")
            self.assertEqual(sorted(self.host.folder.iterdir()), before)
        self.paste_offer(refusal, self.host)
        self.assertTrue(self.host.start().ask(payment("old"))[0]["replayed"])

    def test_another_book_is_not_replaced_in_passing(self):
        other = self.served_host()
        other.daemon.stop()
        self.assertIn("--drop-after 0", self.restore(code=2, host=other).stderr)

    def test_the_hosts_of_a_cluster_are_offered_one_position_and_agree(self):
        group, self.backup = self.served_group(), self.folder / "of the cluster"
        position = group.leader().ask(f"backup till '{self.backup}'")[0]["position"]
        group.run(payment("later"))
        for host in group:
            until(lambda: host.run("payment show till later --memory", None).returncode == 0)
        for host in group:
            host.daemon.stop()
        for host in group:
            refusal = self.restore(code=2, host=host)
            self.assertIn(f"--drop-after {position}", refusal.stderr)
            self.paste_offer(refusal, host)
        for host in group:
            host.start()
        group.run(payment("again"))
        self.assertEqual(group.leader().ask("balance till alice")[0]["available"], "1.00")


class Terms(RestoreScene):
    def serve_elsewhere(self, source=None, options=""):
        """Restores on a new host, and returns the book's term there."""
        self.restore(options, host=(host := Host(self)), source=source)
        term = int(host.start().ask("status till")[0]["term"])
        host.daemon.end()
        return term

    def test_restores_on_other_hosts_learn_of_each_other(self):
        first = self.serve_elsewhere()
        self.host.run(f"backup till {self.folder}/sibling")
        second = self.serve_elsewhere(self.folder / "sibling")
        moved = self.backup.rename(self.make_folder("/dev/shm") / "moved")
        self.assertGreaterEqual(second, first + 64)
        self.assertGreaterEqual(self.serve_elsewhere(moved), first + 64)

    def test_concurrent_and_many_restores_get_terms_of_their_own(self):
        targets = [self.make_folder("/dev/shm") / "journal" for _ in range(20)]
        for some in targets[:2], targets[2:4], *([target] for target in targets[4:]):
            for process in [self.host.spawn(f"restore '{self.backup}' --dir {target}") for target in some]:
                self.assertEqual(process.wait(), 0, process.said())
        self.assertGreater(self.serve_elsewhere(), 21 * 64)

    def test_a_copy_needs_the_term_of_the_other_restores(self):
        copy = shutil.copytree(self.backup, self.make_folder("/dev/shm") / "copy")
        first = self.serve_elsewhere()
        self.assertIn("--after-term 0", self.restore(code=2, host=(host := Host(self)), source=copy).stderr)
        self.assertFalse(host.journal.exists())
        self.assertGreaterEqual(self.serve_elsewhere(copy, f"--after-term {first}"), first + 64)

    def test_so_does_a_copy_of_a_journal(self):
        self.host.daemon.stop()
        copy = shutil.copytree(self.host.journal, self.folder / "copy")
        self.assertIn("may be a copy", self.restore(code=2, host=Host(self), source=copy).stderr)

    def test_the_witness_outlasts_the_notes_and_the_journal(self):
        self.host.run(f"backup till {(other := self.make_folder('/dev/shm') / 'other')}")
        terms = []
        for source in self.backup, other:
            cut_power(self.host)
            shutil.rmtree(self.host.journal)
            for note in self.host.folder.glob(".casbook-restores-*"):
                note.unlink()
            self.restore("--drop-after 0", source=source)
            terms.append(int(self.host.start().ask("status till")[0]["term"]))
        self.assertGreater(terms[1], terms[0])

    def test_a_read_only_backup_needs_it_too(self):
        if self.ran_in_namespaces():
            return
        run("mount", "--bind", "-o", "ro", self.backup, self.backup)
        self.addCleanup(run, "umount", self.backup)
        self.assertIn("read-only", self.restore(code=2, host=Host(self)).stderr)
        self.assertGreater(self.serve_elsewhere(options="--after-term 500"), 500)

    def test_the_terms_of_the_replaced_journal_are_skipped(self):
        skip_to_term(self.host, 300)
        self.restore("--drop-after 0")
        self.assertGreater(int(self.host.start().ask("status till")[0]["term"]), 300)

    def test_a_note_that_would_cost_most_terms_is_neither_followed_nor_ignored(self):
        self.serve_elsewhere(options="--after-term 20000")
        noted, = re.findall(r"continue after them, add --after-term (\d+)", self.restore(code=2, host=Host(self)).stderr)
        self.assertGreater(int(noted), 20000)
        self.assertLess(self.serve_elsewhere(options="--after-term 0"), 200)

    def test_a_drill_uses_no_term_of_the_book_and_may_read_a_copy(self):
        copy = shutil.copytree(self.backup, self.folder / "copy")
        for source in self.backup, self.backup, copy:
            self.host.run(f"restore '{source}' --dir {self.folder}/drill --book drill")
            shutil.rmtree(self.folder / "drill")
        self.assertLess(self.serve_elsewhere(), 128)


if __name__ == "__main__":
    main()
