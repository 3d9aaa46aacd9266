"""A resize makes a stopped book's arena the only source of the book, so it trusts only a sound and current one."""
import os

from scene import LARGE_PAYMENT, Scene, flip_bit, main, payment, run


class StoppedResize(Scene):
    def setUp(self):
        super().setUp()
        self.host = self.served_host()
        self.host.run(LARGE_PAYMENT)
        self.host.daemon.stop()
        self.arena, self.copy = self.host.shm / "casbook.till", self.folder / "copy"
        run("cp", "--sparse=always", "--preserve", self.arena, self.copy)

    def resize(self, code=0):
        return self.host.run("resize till --accounts 5000", code).stderr

    def test_it_refuses_an_older_copy_of_the_arena(self):
        self.host.start().run(payment("durable"))
        self.host.daemon.end()
        self.copy.rename(self.arena)
        self.assertIn("older copy", self.resize(3))
        self.assertTrue(self.host.start().ask(payment("durable"))[0]["replayed"])

    def test_it_is_not_undone_by_a_copy_from_before_it(self):
        self.resize()
        self.resize()  # No daemon is needed in between.
        self.copy.rename(self.arena)
        self.assertEqual(self.host.start().ask("status till")[0]["accounts_max"], 5000)
        self.assertTrue(self.host.ask(LARGE_PAYMENT)[0]["replayed"])

    def test_it_refuses_a_damaged_arena(self):
        flip_bit(self.host, "balance till alice")
        self.assertIn("damaged", self.resize(3))
        self.assertIn("76543219.87", self.host.start().run("balance till alice").stdout)

    def test_root_leaves_the_journal_to_its_user(self):
        if os.geteuid() != 0 or run("chown", "-R", 1, self.host.journal, code=None).returncode != 0:
            self.skipTest("only root gives a file away")
        self.resize()
        self.assertEqual([file for file in self.host.journal.rglob("*") if file.stat().st_uid != 1], [])


main()
