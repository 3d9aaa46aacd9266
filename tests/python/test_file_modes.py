"""What casbook writes about payments is no more readable than the file or the book that they come from."""
import os
import stat

from payment_files import Transfer, batch, message
from scene import Host, Scene, main, open_accounts


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


class Modes(Scene):
    def setUp(self):
        super().setUp()
        self.addCleanup(os.umask, os.umask(0o022))

    def apply(self, host, name, mode, group=-1):
        """Returns the rejects and the status report of a message."""
        file, rejects, report = (self.folder / f"{name}.{suffix}" for suffix in ("xml", "csv", "002"))
        file.write_text(message(name, batch([Transfer("alice", 500, "INV-1")], payer="bob")))
        file.chmod(mode)
        os.chown(file, -1, group)
        host.run(f"apply till {file} --rejects {rejects} --status-report {report}", 1)
        return rejects, report

    def test_reports_have_the_mode_of_their_input_or_are_private(self):
        host = self.served_host()
        for mode, expected in (0o600, 0o600), (0o440, 0o640), (0o666, 0o644):
            self.assertEqual([mode_of(file) for file in self.apply(host, f"M{mode}", mode)], [expected] * 2)
        host.run(f"file report till M{0o666} --status-report {self.folder}/again")
        self.assertEqual(mode_of(self.folder / "again"), 0o600)

    def test_reports_have_the_group_of_their_input(self):
        if os.geteuid() != 0:
            self.skipTest("only root has every group")
        for file in self.apply(self.served_host(), "M", 0o640, 12345):
            self.assertEqual((mode_of(file), file.stat().st_gid), (0o640, 12345))

    def make_copies(self, **arena):
        """Returns the directories that have a book's records."""
        host, cold = Host(self), self.make_folder("/dev/shm")
        backup = self.make_folder("/dev/shm")
        host.configure_table("arena", **arena)
        host.configure_table("journal", cold_directory=str(cold))
        host.journal.mkdir()
        for directory in host.journal, backup, cold:
            directory.chmod(0o755)
        open_accounts(host.start())
        host.run(f"backup till {backup}")
        host.daemon.stop()
        host.run(f"restore {backup} --dir {host.folder}/restored")
        host.run(f"journal renumber {host.journal} {host.folder}/renumbered")
        old_journal = host.ask(f"restore {backup} --replace {host.config}")[0]["old_journal"]
        self.assertEqual(len(on_cold_disk := list(cold.iterdir())), 2)
        return [host.journal, host.folder / old_journal, backup, *on_cold_disk,
                host.folder / "restored", host.folder / "renumbered"]

    def test_the_copies_of_a_private_book_are_private(self):
        for directory in self.make_copies(mode="0600"):
            self.assertEqual(mode_of(directory), 0o700, directory)
            self.assertEqual({mode_of(file) for file in directory.glob("checkpoint-*")} - {0o600}, set(), directory)

    def test_the_group_of_the_book_keeps_its_access(self):
        for directory in self.make_copies(mode="0660"):
            self.assertEqual(mode_of(directory), 0o750, directory)

    def test_another_group_loses_it(self):
        if os.geteuid() != 0:
            self.skipTest("only root has every group")
        for directory in self.make_copies(mode="0660", group="12345"):
            self.assertEqual(mode_of(directory), 0o700, directory)

    def test_each_host_of_a_cluster_tightens_its_directory(self):
        group = self.served_group()
        for host in group:
            host.daemon.stop()
            host.journal.chmod(0o755)
            host.start().daemon.await_words("event=serving")
            self.assertEqual(mode_of(host.journal), 0o700)


if __name__ == "__main__":
    main()
