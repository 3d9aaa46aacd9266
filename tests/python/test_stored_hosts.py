"""A single host converts each stored journal whole, also through crashes, and no retry of a known ID pays again."""
import os
import re
import shutil
import signal

from scene import BUILD, Scene, main, run, until
from stored_samples import STEPS, StoredHost, ask_patiently, crash_at, expect_first_answer, own_scene

RELEASES = "0.2", "0.3", "0.4", "0.5"
WITHOUT_BEGINNING = "forgotten-0.2", "forgotten-0.5", "lengthened-0.5", "unarchived-0.5", "dropped-0.5"
# Each row has a sample, and those of its parts that the host has.
SAMPLES = (
    *((book, f"journal-{book}", *arena) for book in ("stopped", "killed") for arena in ([], [f"casbook.{book}"])),
    *((release, *parts) for release in RELEASES for parts in (["stopped"], ["killed"], ["killed", "killed.shm"])),
    *((f"{kind}-{release}", "journal", "shm") for kind in ("stopped", "unjournaled") for release in RELEASES),
    *((f"evicted-{release}", "journal") for release in RELEASES),
    *((sample, "journal") for sample in WITHOUT_BEGINNING))
LONG_ID = "an-id-of-more-than-forty-bytes-needs-a-later-format"


class Conversion(Scene):
    def expect_sound_journal(self, host, sample):
        self.assertEqual(host.daemon.stop(), 0)
        verified, = host.ask(f"journal verify {host.journal}")
        self.assertEqual((verified["gaps"], "dropped_lsn" in verified["archive"]), ([], sample in WITHOUT_BEGINNING))

    def test_each_sample_opens_whole_and_is_converted_once(self):
        for sample, *parts in SAMPLES:
            with own_scene(self, sample, *parts):
                host = StoredHost(self, sample, *parts).start().expect_whole()
                self.assertEqual([host.daemon.count(event) for event in ("book_upgraded", "arena_rejected")], [1, 0])
                self.assertFalse(host.pay_anew(LONG_ID)["replayed"])
                self.assertEqual(host.reboot().expect_whole_in_brief().daemon.count("book_upgraded"), 0)
                self.assertTrue(host.pay_anew(LONG_ID)["replayed"])
                self.expect_sound_journal(host, sample)

    def expect_whole_after(self, points, sample, *parts):
        with own_scene(self, points[-1], sample, *parts):
            host = StoredHost(self, sample, *parts)
            crash_at(host, *(point for point in points if point != "convert_after_tail" or len(parts) == 2))
            self.expect_sound_journal(host.start().expect_whole_in_brief(), sample)

    def test_each_sample_survives_a_crash_at_every_step_in_turn(self):
        for row in SAMPLES:
            self.expect_whole_after(("convert_after_tail", *STEPS), *row)

    def test_the_next_start_completes_the_conversion_from_any_step(self):
        """The first sample has unjournaled payments, and the second has runs of IDs that are rewritten."""
        self.expect_whole_after(["convert_after_tail"], "killed", "journal-killed", "casbook.killed")
        for point in *STEPS, "convert_after_install", "recover_before_rename":
            self.expect_whole_after([point], "killed", "journal-killed", "casbook.killed")
            self.expect_whole_after([point], "lengthened-0.5", "journal")

    def test_an_id_that_is_lost_with_its_history_is_not_called_unused(self):
        """A lost ID may still lie in a cell that its release regarded as free. It is then recalled."""
        for sample in "forgotten-0.2", "forgotten-0.5", "lengthened-0.5":
            with own_scene(self, sample):
                host = StoredHost(self, sample, "journal").start()
                lost = host.list_payments(are_lost=True)
                self.assertTrue(lost)
                asked = [(each, f"payment show till '{each['id']}'", "past_missing") for each in lost[:12]]
                asked += [(each, each["line"], "payment_too_old") for each in lost if each["stage"].endswith("dated")]
                for each, line, refusal in asked:
                    if (answer := ask_patiently(host, line))["outcome"] != refusal:
                        expect_first_answer(host, answer, each)
                host.expect_whole_in_brief()

    def test_a_payment_wins_over_its_refused_retry_also_after_its_run_is_rebuilt(self):
        host = StoredHost(self, "refused-0.5", "journal").start().expect_whole()
        host.daemon.stop()
        for folder in host.journal / "ids", host.journal / "archive/ids":
            shutil.rmtree(folder, ignore_errors=True)
        host.reboot().expect_whole()

    def test_a_damaged_run_is_rebuilt_by_the_conversion(self):
        host = StoredHost(self, "0.5", "stopped")
        damaged, = (host.journal / "ids").glob("*.ids")
        damaged.write_bytes(damaged.read_bytes()[:4200] + b"x" * 3992)
        host.start().expect_whole()

    def test_a_damaged_run_that_nothing_replaces_is_named_and_left_in_place(self):
        host = StoredHost(self, "unarchived-0.5", "journal")
        damaged = min((host.journal / "ids").glob("*.ids"))
        sound = damaged.read_bytes()
        damaged.write_bytes(sound[:4200] + b"x" + sound[4201:])
        host.launch()
        until(lambda: host.daemon.poll() is not None)
        self.assertRegex(host.daemon.said(), f"{damaged.name}.*from a backup")
        self.assertTrue(damaged.exists())
        damaged.write_bytes(sound)
        host.start().expect_whole()

    def test_the_former_runs_are_removed(self):
        host = StoredHost(self, "0.5", "stopped")
        former, = (host.journal / "ids").iterdir()
        host.start()
        until(lambda: not any(former.parent.glob(f"{former.name}*")))
        self.assertEqual([host.daemon.count(event) for event in ("ids_set_aside", "ids_unreadable")], [0, 0])

    def test_a_run_from_before_the_conversion_is_replaced_if_it_comes_back(self):
        """It has long IDs as texts, under which the converted book would not find them."""
        host = StoredHost(self, "0.5", "stopped")
        shutil.copytree(host.journal / "ids", self.folder / "former")
        host.start().daemon.stop()
        shutil.rmtree(host.journal / "ids")
        (self.folder / "former").rename(host.journal / "ids")
        host.reboot().expect_whole()

    def test_holds_and_refunds_continue_after_a_resize(self):
        for release in RELEASES:
            with own_scene(self, release):
                host = StoredHost(self, release, "killed").start()
                host.run("resize till --accounts 64")
                host.reboot().expect_whole_in_brief().expect_holds_and_refunds_to_continue()

    def test_the_stored_configuration_loads_and_its_deleted_keys_are_listed(self):
        for sample, journal in ("0.5", "stopped"), ("evicted-0.5", "journal"):
            with own_scene(self, sample):
                host = StoredHost(self, sample, journal)
                text = re.sub('"/dev/shm/.*"', f'"{host.shm}"', (host.journal / "config.toml").read_text())
                host.config.write_text(re.sub('"/var/tmp/.*"', f'"{host.journal}"\nin_memory = true', text))
                warnings = host.run(f"serve {host.config} --check").stderr
                self.assertEqual(re.findall(r"(\S+) has no effect", warnings), ["arena.window", "journal.archive"])
                host.start().expect_whole_in_brief()


class Command(Scene):
    """The command runs in the folder of the configuration, where it finds that file by the book's name."""

    def test_it_converts_a_stopped_host_with_or_without_its_arena(self):
        """Without an arena it reports the format of the checkpoint, which is the oldest that can hold the book."""
        for former_format, *row in (7, "killed", "journal-killed", "casbook.killed"), (8, "evicted-0.5", "journal"):
            with own_scene(self, *row):
                host = StoredHost(self, *row)
                self.assertIn(f'"former_format":{former_format}',
                              host.run(f"upgrade {host.book} --json", cwd=host.folder).stdout)
                self.assertNotIn("former_format", host.ask(f"upgrade {host.book}")[0])
                self.assertEqual(host.start().expect_whole().daemon.count("book_upgraded"), 0)

    def test_it_takes_the_path_of_a_configuration(self):
        host = StoredHost(self, "0.5", "killed", "killed.shm")
        self.assertEqual(host.ask(f"upgrade {host.config}")[0]["former_format"], 10)

    def test_it_can_be_repeated_after_a_crash(self):
        for point in "convert_after_remove", "copy_marked", "convert_after_install":
            with own_scene(self, point):
                host = StoredHost(self, "unjournaled-0.5", "journal", "shm")
                run(BUILD / "tests/casbook-instrumented", "upgrade", "till", code=-signal.SIGKILL, cwd=host.folder,
                    env={**host.env, "CASBOOK_FAULT": point})
                host.run("upgrade till", cwd=host.folder)
                host.start().expect_whole()

    def test_root_leaves_the_journal_to_its_user(self):
        host = StoredHost(self, "forgotten-0.5", "journal")
        if os.geteuid() != 0 or run("chown", "-R", 1, host.journal, code=None).returncode != 0:
            self.skipTest("only root gives a file away")
        host.run("upgrade till", cwd=host.folder)
        self.assertEqual([file for file in host.journal.rglob("*") if file.stat().st_uid != 1], [])


class Room(Scene):
    def shrink(self, folder):
        """Moves the folder's files to a file system that has only 1 MiB more."""
        kept = self.make_folder("/dev/shm")
        shutil.copytree(folder, kept, dirs_exist_ok=True)
        size = sum(file.stat().st_size for file in kept.rglob("*")) + (1 << 20)
        run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", folder)
        self.addCleanup(run, "umount", "--lazy", folder)
        shutil.copytree(kept, folder, dirs_exist_ok=True)

    def test_too_little_memory_or_disk_changes_no_file_and_the_message_has_the_amount(self):
        if self.ran_in_namespaces():
            return
        journaled = ("unjournaled-0.5", "journal", "shm"), ("0.5", "killed", "killed.shm")
        for place, code, row in (*(("journal", "no_space", row) for row in journaled),
                                 *(("shm", "no_memory", row) for row in (*journaled, ("0.5", "unserved.arena")))):
            with own_scene(self, place, *row):
                host = StoredHost(self, *row)
                host.format_once()
                self.shrink(getattr(host, place))
                before = host.read_files()
                for line in f"serve {host.config}", "upgrade till":
                    self.assertRegex(host.run(line, 3, cwd=host.folder).stderr, rf"{code}.* needs \d+ (MiB|bytes)")
                    after = host.read_files()
                    self.assertEqual([file for file in before if after.get(file) != before[file]], [], line)
                run("mount", "-o", "remount,size=1g", getattr(host, place))
                host.start().expect_whole_in_brief()


main()
