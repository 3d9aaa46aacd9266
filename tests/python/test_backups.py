"""Backups are incremental and prove themselves, and a restore reaches any moment of them."""
import fcntl
import itertools
import shutil
import struct
from pathlib import Path

from mishaps import note_time
from scene import BUILD, Group, Host, Scene, flip_bit_at, main, need, open_accounts, payment, run, until
from small_table import TABLE, SmallHost, pay_sales, sale


def stamp_files(directory: Path) -> dict[Path, int]:
    return {path: path.stat().st_mtime_ns for path in directory.glob("*/*")}


class Backups(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.backup = self.folder / "backup"
        self.paid = 0

    def serve(self) -> Host:
        host: Host = SmallHost(self).start()
        open_accounts(host)
        return host

    def pay(self, host: Host, count: int) -> None:
        pay_sales(host, range(self.paid, self.paid + count))
        self.paid += count

    def note_moment(self) -> tuple[str, int]:
        """Returns the option that restores the present, and the number of payments so far."""
        return f"--until {note_time()}", self.paid

    def expect_payments(self, host: Host, count: int) -> None:
        """The book must remember the IDs of exactly the first `count` payments."""
        with host.open_client("memory") as client:
            self.assertEqual(client.read_account("alice").available, count)
            for n in *range(0, count, 7), *range(count - 10, count + 10):
                self.assertEqual(client.pay(sale(n)).replayed, n < count, n)

    def expect_restored(self, source: Path, options: str = "", count: int | None = None) -> str:
        """Returns the warnings."""
        copy = SmallHost(self)
        warnings: str = copy.run(f"restore {source} --dir {copy.journal} {options}").stderr
        copy.run(f"journal verify {copy.journal}", None if warnings else 0)
        self.expect_payments(copy.start(), self.paid if count is None else count)
        copy.daemon.end()
        return warnings

    def test_a_later_backup_copies_only_what_is_new_although_runs_were_merged(self) -> None:
        host = self.serve()
        self.pay(host, 3 * TABLE)
        host.run(f"backup till {self.backup}")
        before, first_run = stamp_files(self.backup), min(host.journal.glob("ids/*.ids"))
        while first_run.exists():
            self.pay(host, TABLE // 2)
        host.run(f"backup till {self.backup}")
        self.assertLess(before.items(), stamp_files(self.backup).items())
        ranges = [path.stem.split("-") for path in sorted(self.backup.glob("ids/*"))]
        self.assertEqual([after for after, _ in ranges[1:]], [last for _, last in ranges[:-1]])
        self.assertEqual(self.expect_restored(self.backup), "")

    def test_a_missing_short_or_damaged_file_is_noticed(self) -> None:
        host = self.serve()
        self.pay(host, 2 * TABLE)
        host.run("resize till --accounts 3000")
        self.pay(host, 5)
        host.run(f"backup till {self.backup}")
        files = [path for path in self.backup.rglob("[!.]*") if path.is_file() and path.stat().st_size]
        self.assertEqual({path.name[:4] for path in files} - {"0001"}, {"chec", "conf", "mani", "reco", "resi", "0000"})
        for path in files:
            content = path.read_bytes()
            for harm in path.unlink, lambda: path.write_bytes(content[:-4096]), lambda: flip_bit_at(path, 4000):
                harm()
                self.assertIn(path.name, host.run(f"backup --verify {self.backup}", 3).stderr)
                # A note holds its content twice, and a restore does not read the configuration.
                if not path.name.startswith(("resize", "config")):
                    done = host.run(f"restore {self.backup} --dir {self.folder}/new", None)
                    self.assertIn(path.name, done.stderr)
                    self.assertTrue(done.returncode == 3 or path.name[:4] not in ("mani", "reco"), path)
                    shutil.rmtree(self.folder / "new", ignore_errors=True)
                path.write_bytes(content)
        min(self.backup.glob("archive/*")).unlink()
        self.assertIn("has gaps", self.expect_restored(self.backup, "--accept-gaps"))
        min(self.backup.glob("ids/*")).unlink()
        self.assertIn("copied again", host.run(f"backup till {self.backup}").stderr)
        self.assertTrue(host.ask(f"backup --verify {self.backup}")[0]["ok"])
        self.assertEqual(self.expect_restored(self.backup), "")
        (self.backup / "manifest").unlink()
        host.run(f"backup till {self.backup}", 2)
        self.assertIn("no valid manifest", self.expect_restored(self.backup, "--accept-gaps"))

    def test_a_damaged_archive_gives_no_good_backup_and_no_served_restore(self) -> None:
        host = self.serve()
        self.pay(host, 50)
        host.run("checkpoint till")
        host.daemon.stop()
        flip_bit_at(damaged := min(host.journal.glob("archive/records-*")), 4200)
        self.assertIn(str(damaged), host.run(f"backup till {self.backup}", 3).stderr)
        host.run(f"backup --verify {self.backup}", 3)
        self.assertIn("has gaps", self.expect_restored(self.backup, "--accept-gaps"))
        copy = SmallHost(self)
        copy.run(f"restore {host.journal} --dir {copy.journal}", 3)
        for line in f"serve {copy.config}", f"restore {copy.journal} --dir {self.folder}/new":
            self.assertIn("has not finished", copy.run(line, 3).stderr)
        flip_bit_at(damaged, 4200)
        host.run(f"backup till {self.backup}")
        host.run(f"backup --verify {self.backup}")
        copy.run(f"restore {self.backup} --dir {copy.journal}")
        # A journal that was never served is a backup without a manifest, as release 0.3 wrote them.
        self.assertEqual(self.expect_restored(copy.journal), "")
        min(copy.journal.glob("archive/records-*")).unlink()
        self.assertIn("from LSN 1 ", self.expect_restored(copy.journal))

    def test_every_moment_is_reached_across_resizes(self) -> None:
        host = self.serve()
        self.pay(host, 2 * TABLE)
        host.run(f"backup till {self.backup} --without-archive")
        moments = []
        for limits in ["--accounts 3000"], [f"--payments {2 * TABLE}", "--sessions 20"]:
            if len(limits) > 1:
                host.daemon.stop()
            for limit in limits:
                host.run(f"resize till {limit}")
            self.pay(host.start() if len(limits) > 1 else host, 2 * TABLE)
            moments.append(self.note_moment())
        for _ in range(2):
            self.pay(host, 30)
            host.run("checkpoint till")
        self.assertEqual(list(host.journal.glob("saved.*")), [])
        host.run(f"backup till {self.backup} --without-archive")
        for moment in moments:
            self.assertEqual(self.expect_restored(self.backup, *moment), "")
        self.assertEqual(self.expect_restored(host.journal, *moments[-1]), "")
        for note in host.journal.glob("resize-*"):
            note.unlink()
        refusal = host.run(f"restore {host.journal} --dir {self.folder}/new {moments[0][0]}", 2)
        self.assertIn("before the resize", refusal.stderr)

    def test_a_journal_restores_to_times_across_resizes(self) -> None:
        host = self.serve()
        host.run("resize till --accounts 2500")
        for _ in range(2):
            self.pay(host, TABLE)
            host.run("checkpoint till")
        moments = []
        for accounts in 3000, 4000:
            self.pay(host, 30)
            moments.append(self.note_moment())
            self.pay(host, 30)
            host.run(f"resize till --accounts {accounts}")
        self.pay(host, 30)
        for moment in *moments, ("", self.paid):
            self.expect_restored(host.journal, *moment)

    def test_a_follower_of_a_cluster_is_backed_up_across_a_resize(self) -> None:
        group = Group(SmallHost(self, node) for node in (1, 2, 3))
        group.configure(election_timeout="2s")
        for host in group:
            host.start()
        open_accounts(group)
        self.pay(group.leader(), TABLE)
        follower = group.follower()
        follower.run(f"backup till {self.backup}")
        group.run("resize till --accounts 3000")
        self.pay(group.leader(), TABLE)
        moment = self.note_moment()
        for _ in range(2):
            self.pay(group.leader(), 30)
            until(lambda: follower.ask("balance till alice", None)[0].get("available") == f"{self.paid / 100:.2f}")
            follower.run("checkpoint till")
        group.run(f"backup till {self.backup}")
        for source in self.backup, follower.journal:
            self.expect_restored(source, *moment)

    def test_following_outlasts_a_resize_and_a_reboot_and_keeps_few_files(self) -> None:
        def pay_and_await(count: int) -> None:
            self.pay(host, count)
            position = int(host.ask("status till")[0]["position"])
            until(lambda: int(host.ask(f"backup --verify {self.backup}")[0]["position"]) >= position, following.said)

        host = self.serve()
        following = host.spawn(f"backup till {self.backup} --follow --interval 5ms")
        following.await_words("position")
        self.assertIn("another backup", host.run(f"backup till {self.backup}", 2).stderr)
        host.run("resize till --accounts 3000")
        pay_and_await(1)
        host.reboot()
        with (self.backup / "backup.lock").open() as lock:  # as a restore does
            fcntl.fcntl(lock, fcntl.F_OFD_SETLK, struct.pack("hhqqi", fcntl.F_RDLCK, 0, 1, 1, 0))
            for _ in range(25):
                pay_and_await(1)
            self.assertGreater(len(list(self.backup.glob("archive/*"))), 25)
        self.pay(host, 2 * TABLE)
        self.assertEqual(following.stop(), 0, following.said())
        self.assertLess((self.backup / "manifest").read_bytes().count(b"archive/"), 25)
        shutil.copytree(self.backup, self.folder / "continued")
        host.run(f"backup till {self.folder}/continued")  # This removes the replaced files at once.
        self.assertLess(len(list(self.folder.glob("continued/archive/*"))), 25)
        host.daemon.end()
        shutil.rmtree(host.journal)
        self.assertIsNone(host.ask(f"restore {self.backup} --replace {host.config}")[0]["old_journal"])
        self.expect_payments(host.start(), self.paid)

    def test_backups_succeed_while_the_book_is_resized(self) -> None:
        host = self.serve()
        for accounts in range(3000, 3004):
            self.pay(host, 10)
            resize = host.spawn(f"resize till --accounts {accounts}")
            while True:
                self.assertEqual(host.run(f"backup till {self.backup}").stderr, "")
                if resize.poll() is not None:
                    break
            self.assertEqual(resize.returncode, 0, resize.said())
        self.expect_restored(self.backup)

    def test_a_stopped_book_is_backed_up_with_or_without_its_memory(self) -> None:
        host = self.serve()
        self.pay(host, 2 * TABLE)
        host.run(f"backup till {self.backup} --journal {host.journal}", 3)
        host.daemon.end()
        host.run(f"backup till {self.backup}")
        self.expect_restored(self.backup)
        host.start().run("checkpoint till")
        self.pay(host, 30)
        host.daemon.end()
        host.clear_shm()
        self.assertIn("--journal", host.run(f"backup till {self.backup}", 3).stderr)
        host.run(f"backup other {self.backup} --journal {host.journal}", 2)
        for target in self.backup, self.folder / "first":
            host.run(f"backup till {target} --journal {host.journal}")
            self.expect_restored(target)
        host.start().daemon.stop()
        for accounts in 3000, 4000:  # Both resizes have the same position.
            host.run(f"resize till --accounts {accounts}")
            host.run(f"backup till {self.backup}")
        host.run(f"restore {self.backup} --replace {host.config}")
        self.assertEqual(host.start().ask("status till")[0]["accounts_max"], 4000)

    def test_one_command_replaces_a_book_whose_backup_then_no_longer_fits(self) -> None:
        host = self.serve()
        self.pay(host, 30)
        moment, count = self.note_moment()
        self.pay(host, 30)
        host.run(f"backup till {self.backup}")
        self.assertIn("stop the daemon", host.run(f"restore {self.backup} --replace {host.config}", 3).stderr)
        host.daemon.stop()
        before = sorted(host.folder.iterdir())
        for wrong in "--until 2001-01-01", "--book other":
            host.run(f"restore {self.backup} --replace {host.config} {wrong}", 2)
        self.assertEqual(sorted(host.folder.iterdir()), before)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "0.60")
        answer = host.ask(f"restore {host.journal} --replace {host.config} {moment}")[0]
        self.assertIn("systemctl start casbook@till", answer["next"])
        self.expect_payments(host.start(), count)
        self.expect_restored(Path(answer["old_journal"]))
        self.pay(host, 100)
        self.assertIn("a restore", host.run(f"backup till {self.backup}", 2).stderr)
        self.assertIn("another book", self.serve().run(f"backup till {self.backup}", 2).stderr)
        host.run(f"restore {self.backup} --dir {self.backup}", 3)
        host.run(f"backup --verify {self.backup}")

    def test_a_replacement_that_is_killed_at_any_rename_leaves_the_old_book(self) -> None:
        host = self.serve()
        self.pay(host, 30)
        host.run(f"backup till {self.backup}")

        def is_killed_at(call: str, number: int) -> bool:
            self.pay(host, 1)
            host.daemon.stop()
            done = run(need("strace"), "-o", "/dev/null", "-e", f"inject={call}:signal=KILL:when={number}",
                       BUILD / "casbook", "restore", self.backup, "--replace", host.config, "--drop-after", "0",
                       env=host.env, code=None)
            self.assertIn(done.returncode, (0, -9), done.stderr)
            with host.start().open_client() as client:
                self.assertEqual(client.read_account("alice").available, self.paid if done.returncode else 30)
            return bool(done.returncode)

        self.assertTrue(is_killed_at("renameat2", 1))
        self.assertGreater(next(n for n in itertools.count(1) if not is_killed_at("/^rename(at)?$", n)), 4)
        self.expect_payments(host, 30)

    def test_a_restore_to_an_old_time_skips_the_terms_of_the_whole_backup(self) -> None:
        host = self.serve()
        moment, _ = self.note_moment()
        self.pay(host.reboot(), 1)
        host.run(f"backup till {self.backup}")
        copy = SmallHost(self)
        copy.run(f"restore {self.backup} --dir {copy.journal} {moment}")
        self.assertGreater(int(copy.start().ask("status till")[0]["term"]), int(host.ask("status till")[0]["term"]) + 64)

    def test_dropped_history_is_no_gap_and_stays_dropped(self) -> None:
        host = self.serve()
        self.pay(host, 30)
        lsn = int(host.ask("checkpoint till")[0]["position"]) % 2**48
        self.pay(host, 30)
        host.daemon.stop()
        min(host.journal.glob("archive/records-*")).unlink()
        (host.journal / f"archive/dropped-{lsn}").touch()
        self.assertEqual(host.run(f"backup till {self.backup}").stderr, "")
        for source in self.backup, host.journal:
            target = self.folder / f"from-{source.name}"
            self.assertEqual(host.run(f"restore {source} --dir {target}").stderr, "")
            self.assertTrue((target / f"archive/dropped-{lsn}").exists())

    def test_checkpoints_are_thinned_and_the_age_is_a_metric(self) -> None:
        host = self.served_host()
        self.assertNotIn("casbook_backup_age_seconds", host.get("/metrics"))
        names = []
        for n in range(32):
            host.run(payment(n))
            names.append(host.ask(f"backup till {self.backup}")[0]["checkpoint"])
        kept = {path.name for path in self.backup.glob("checkpoint-*")}
        self.assertLess({names[0], *names[-2:]}, kept)
        self.assertLess(len(kept), 12)
        self.assertRegex(host.reboot().get("/metrics"), r"\ncasbook_backup_age_seconds\S* \d\d?\b")


if __name__ == "__main__":
    main()
