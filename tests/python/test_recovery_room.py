"""Recovery needs no room that the failure has taken."""
import os

from mishaps import fill_disk, mount_disk, note_time
from scene import BUILD, Host, Scene, main, open_accounts, payment, run, until
from small_table import TABLE, SmallHost, pay_sales


def count_bytes(files):
    return sum(file.stat().st_size for file in files)


class RecoveryRoom(Scene):
    def setUp(self):
        super().setUp()
        self.backup = self.folder / "backup"

    def expect_available(self, host, amount):
        self.assertEqual(host.ask("balance till alice")[0]["available"], amount)

    def test_a_full_disk_is_backed_up_and_freed_by_a_drop(self):
        if self.ran_in_namespaces():
            return
        host = SmallHost(self)
        mount_disk(self, host.folder, "48m")
        open_accounts(host.start())
        pay_sales(host, range(3 * TABLE))
        host.run("checkpoint till")
        cut = note_time()
        pay_sales(host, range(3 * TABLE, 3 * TABLE + 100))
        archived = list(host.journal.glob("archive/records-*"))
        filler = fill_disk(host.folder)
        host.run(f"backup till {self.backup}")
        host.run(f"journal drop-history till --before {cut} --yes")
        self.assertFalse(min(archived).exists())
        filler.unlink()
        host.run(payment("after"))
        self.expect_available(host.reboot(), "32.00")
        copy = SmallHost(self)
        copy.run(f"restore {self.backup} --dir {copy.journal}")
        self.expect_available(copy.start(), "31.00")

    def test_a_drop_frees_the_files_that_a_statement_has_read(self):
        host = SmallHost(self)
        open_accounts(host.start())
        pay_sales(host, range(3 * TABLE))
        host.run("checkpoint till")
        cut = note_time()
        pay_sales(host, range(3 * TABLE, 3 * TABLE + 100))
        host.run("checkpoint till")
        archived = min(host.journal.glob("archive/records-*"))
        with host.reboot().open_client() as client:
            pages = client.statement("alice", newest_first=True)
            self.assertEqual(sum(len(page.items) for page in pages), 3 * TABLE + 100)
        host.run(f"journal drop-history till --before {cut} --yes")
        self.assertFalse(archived.exists())
        self.assertNotIn(archived.name, run("ls", "-l", f"/proc/{host.daemon.pid}/fd", code=None).stdout)

    def test_a_restore_puts_old_history_on_the_cold_disk(self):
        host, cold = SmallHost(self), self.make_folder("/dev/shm")
        host.configure_table("journal", cold_directory=str(cold), cold_after="1ms")
        open_accounts(host.start())
        pay_sales(host, range(100))
        host.run(f"backup till {self.backup}")
        host.daemon.stop()
        before = set(cold.glob("*/records-*"))
        host.run(f"restore {self.backup} --replace {host.config} --drop-after 0")
        self.assertEqual(list(host.journal.glob("archive/records-*")), [])
        self.assertEqual(count_bytes(set(cold.glob("*/records-*")) - before), count_bytes(self.backup.glob("archive/*")))
        self.assertEqual(len(host.start().ask("payment search till")), 100)

    def test_a_restore_keeps_an_archive_that_is_a_link_on_its_disk(self):
        host, disk = SmallHost(self), self.make_folder("/dev/shm")
        host.journal.mkdir(mode=0o700)
        (host.journal / "archive").symlink_to(disk)
        open_accounts(host.start())
        pay_sales(host, range(100))
        host.run(f"backup till {self.backup}")
        host.daemon.stop()
        answer, = host.ask(f"restore {self.backup} --replace {host.config}")
        self.assertEqual((host.journal / "archive").resolve().parent, disk)
        self.assertEqual(len(host.start().ask("payment search till")), 100)
        host.run(f"journal verify {answer['old_journal']}")

    def test_growth_warns_ahead_and_a_restore_then_works_on_the_disk(self):
        if self.ran_in_namespaces():
            return
        host = Host(self)
        host.configure_table("arena", memory_max="1GiB")
        mount_disk(self, host.shm, "64m")
        open_accounts(host.start())
        host.run(f"backup till {self.backup}")
        book_bytes = (host.shm / "casbook.till").stat().st_blocks * 512
        room = os.statvfs(host.shm)
        run("fallocate", "-l", room.f_bavail * room.f_frsize - book_bytes - (128 << 10), host.shm / "other")
        self.assertNotIn("room_for_one_book", host.daemon.said())
        with host.open_client("memory") as client:
            for n in range(1100):
                client.open_account(f"a{n}", "EUR")
        host.daemon.await_words("once its tables have grown")
        self.assertNotIn("table_growing", host.daemon.said())
        host.run(payment("last"))
        host.daemon.stop()
        filler = fill_disk(host.shm)
        done = host.run(f"restore {self.backup} --journal {host.journal} --replace {host.config} --until {note_time()}")
        self.assertIn("on the disk", done.stderr)
        filler.unlink()
        self.expect_available(host.start(), "1.00")

    def test_init_fits_two_books_into_the_shared_memory_of_a_container(self):
        if self.ran_in_namespaces():
            return
        host = Host(self)
        mount_disk(self, host.shm, "64m")
        host.config = self.make_folder(BUILD) / "till.toml"
        host.run(f"init till --dir {host.config.parent}")
        self.assertIn('memory_max = "32MiB"', host.config.read_text())
        open_accounts(host.start())
        host.run("resize till --ledgers 100")
        until(lambda: host.run(payment("first"), None).returncode == 0)


main()
