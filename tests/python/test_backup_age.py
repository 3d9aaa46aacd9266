"""The age of the last backup is that of what could be restored. Also the service that follows a book."""
import re
import shutil
import signal
import time

from recorded_metrics import scrape
from scene import BUILD, PATIENCE, ROOT, Host, Process, Scene, main, need, open_accounts, payment, run, until
from small_table import SmallHost

UNIT = ROOT / "scripts/package/casbook-backup@.service.in"


def read_age(host):
    """Returns None if the host reports no backup."""
    ages = [float(value) for name, value in scrape(host).items() if name.startswith("casbook_backup_age_seconds")]
    return ages[0] if ages else None


class BackupAge(Scene):
    def setUp(self):
        super().setUp()
        self.backup = self.folder / "backup"

    def await_backed_up(self, host, backup):
        position = int(host.ask("status till")[0]["position"])
        until(lambda: int(host.ask(f"backup --verify {backup}", None)[0].get("position", 0)) >= position)

    def expect_restored(self, backup, available):
        copy = Host(self)
        copy.run(f"restore {backup} --dir {copy.journal} --after-term 0")
        self.assertEqual(copy.start().ask("balance till alice")[0]["available"], available)

    def test_a_host_that_is_cut_off_warns_and_its_age_grows(self):
        group = self.served_group()
        alone = group.follower()
        following = alone.spawn(f"backup till {self.backup} --follow --interval 50ms")
        following.await_words("position")
        others = [host for host in group if host is not alone]
        for host in others:
            host.daemon.pause()
        cut_off = time.monotonic()
        following.await_words("cut off")
        until(lambda: read_age(alone) > 4)
        self.assertIn("cut off", alone.run(f"backup till {self.folder}/once").stderr)
        self.assertGreater(read_age(alone), min(time.monotonic() - cut_off - 2, 3))
        for host in others:
            host.daemon.send_signal(signal.SIGCONT)
        following.await_words("current again")
        until(lambda: read_age(alone) < 2)

    def test_a_backup_that_has_lost_a_file_has_no_age_until_the_file_is_copied_again(self):
        host = self.served_host()
        host.run(f"backup till {self.backup}")
        until(lambda: read_age(host) is not None)
        max(self.backup.glob("checkpoint-*")).write_bytes(b"")
        until(lambda: read_age(host) is None)
        host.spawn(f"backup till {self.backup} --follow").await_words("position")
        max(self.backup.glob("checkpoint-*")).unlink()
        self.await_backed_up(host, self.backup)
        until(lambda: read_age(host) is not None)

    def test_a_following_backup_ends_if_its_directory_is_replaced(self):
        host = self.served_host()
        following = host.spawn(f"backup till {self.backup} --follow --interval 50ms")
        following.await_words("position")
        self.backup.rename(self.folder / "hidden")
        self.backup.mkdir()
        host.run(payment("late"))
        self.assertNotEqual(following.wait(PATIENCE), 0)

    def test_a_target_in_memory_or_in_the_journal_is_refused(self):
        memory, self.folder = self.folder, self.make_folder(BUILD)
        if run("stat", "-f", "-c", "%T", self.folder).stdout.strip() == "tmpfs":
            self.skipTest("the build directory is in memory")
        host = self.served_host()
        for target, words in (memory / "backup", "lost at a reboot"), (host.journal / "backup", "inside the journal"):
            self.assertIn(words, host.run(f"backup till {target}", 2).stderr)
            self.assertFalse(target.exists())
            self.assertIsNone(read_age(host))
        (self.folder / "disk/lost+found").mkdir(parents=True)
        host.run(f"backup till {self.folder}/disk")
        until(lambda: read_age(host) is not None)

    def test_a_mount_point_without_its_disk_is_refused(self):
        if self.ran_in_namespaces():
            return
        host = self.served_host()
        (self.folder / "fstab").write_text(f"/dev/sdz1 {self.backup} ext4 nofail 0 0\n")
        if run("mount", "--bind", self.folder / "fstab", "/etc/fstab", code=None).returncode != 0:
            self.skipTest("this machine has no /etc/fstab")
        self.assertIn("not mounted", host.run(f"backup till {self.backup}/till", 2).stderr)
        self.assertIsNone(read_age(host))

    def test_a_slow_copy_of_a_following_backup_restores(self):
        host = SmallHost(self).start()
        open_accounts(host)
        host.run(payment("first"))
        host.spawn(f"backup till {self.backup} --follow --interval 5ms").await_words("position")
        listed = until(lambda: list(self.backup.glob("manifest-*")) and list(self.backup.rglob("*")))
        for n in range(40):
            host.run(payment(n))
        self.await_backed_up(host, self.backup)
        copy = self.folder / "copy"
        for path in listed:
            target = copy / path.relative_to(self.backup)
            target.parent.mkdir(parents=True, exist_ok=True)
            if not path.is_dir() and not path.name.startswith("unfinished"):
                shutil.copy(path, target)
        self.assertIn("earlier", host.run(f"backup --verify {copy}").stderr)
        self.expect_restored(copy, "1.00")

    def test_a_backup_has_the_configuration_without_its_comments(self):
        host = Host(self)
        host.configure("# The password is swordfish.")
        host.start().run(f"backup till {self.backup}")
        saved = self.backup / host.ask(f"backup --verify {self.backup}")[0]["config"]
        self.assertNotIn("swordfish", saved.read_text())
        host.daemon.stop()
        host.run(f"restore {self.backup} --replace {saved}")
        host.config.write_text(saved.read_text())
        self.assertEqual(host.start().ask("status till")[0]["accounts_max"], 2000)

    def test_the_unit_follows_the_book_until_it_is_stopped(self):
        host = self.served_host()
        unit = UNIT.read_text().replace("%i", "till").replace("@command_path@", str(BUILD / "casbook"))
        command = re.search("^ExecStart=(.*)", unit, re.M)[1]
        service = Process(self, "sh", "-c", f"exec {command}", env={**host.env, "CASBOOK_BACKUP_TO": str(self.backup)})
        service.await_words("position")
        host.run(payment("last"))
        host.daemon.stop()
        self.assertEqual(service.stop(), 0, service.said())
        self.expect_restored(self.backup, "1.00")

    def test_the_unit_delays_no_start_of_the_daemon_but_awaits_its_stop(self):
        unit = UNIT.read_text().replace("%i", "till")
        self.assertNotRegex(unit, re.compile("^(Before|RestartPreventExitStatus)=", re.M))
        jobs, systemctl = self.folder / "jobs", self.make_folder("/var/tmp") / "systemctl"
        systemctl.write_text(f'#!/bin/sh\necho "asked $*" >&2\ncat {jobs}\n')
        systemctl.chmod(0o755)
        jobs.write_text("JOB UNIT TYPE STATE\n71 casbook@till.service stop waiting\n")
        stop = Process(self, "sh", "-c", re.search(r"^ExecStop=[-+]*(.*)", unit, re.M)[1],
                       env={"PATH": f"{systemctl.parent}:/usr/bin:/bin"})
        stop.expect("asked list-jobs casbook@till.service", 2)
        jobs.write_text("JOB UNIT TYPE STATE\n71 casbook@till.service start running\n")
        self.assertEqual(stop.wait(), 0)

    def test_systemd_accepts_the_unit(self):
        need("systemd-analyze")
        run(ROOT / "tests/install/unit", UNIT, BUILD / "casbook")


main()
