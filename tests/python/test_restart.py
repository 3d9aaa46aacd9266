"""A member that restarts reads only the end of its journal, and is not healthy before it takes part."""
from held_files import holding
from scene import Group, Host, Scene, flip_bit_at, main, open_accounts, payment, until

from casbook import Transfer


def list_segments(host):
    return sorted(host.journal.glob("segment-*"))


class Restart(Scene):
    def setUp(self):
        super().setUp()
        self.group = Group(Host(self, node) for node in (1, 2, 3))
        for host in self.group:
            host.configure_table("scrub", every="0s")
        self.group.configure(election_timeout="1s")
        for host in self.group:
            host.configure('lag_soft_bytes = "64KiB"')
            host.start()
        open_accounts(self.group)
        self.paid = 0

    def pay(self, count):
        with self.group.leader().open_client(timeout=60) as client:
            for self.paid in range(self.paid + 1, self.paid + count + 1):
                client.pay(Transfer(f"p{self.paid}", "EUR").debit("bank", 100).credit("alice", 100))

    def fill_segments(self):
        while min(len(list_segments(host)) for host in self.group) < 4:
            self.pay(200)

    def expect_current(self, host):
        self.pay(1)
        until(lambda: f'"{self.paid}.00"' in host.run("balance till alice --json", None).stdout, host.daemon.said)
        host.run("audit till")

    def test_health_fails_until_the_daemon_takes_part(self):
        host = self.group.follower()
        until(lambda: host.run("health till", None).returncode == 0)
        host.daemon.stop()
        with holding(host.journal / "runs") as is_awaited:
            host.start()
            until(is_awaited)
            self.assertIn("is not following a leader", host.run("health till", 1).stdout)
        until(lambda: host.run("health till", None).returncode == 0)

    def test_old_segments_are_read_only_for_a_rebuild(self):
        self.fill_segments()
        host = self.group.follower()
        host.daemon.stop()
        flip_bit_at(list_segments(host)[0], 20 * 4096 + 16)
        self.expect_current(host.start())
        self.assertEqual(host.daemon.count("repair_begun"), 0, host.daemon.said())
        until(lambda: self.group.leader().run(f"cluster transfer till {host.node}", None) and host.leads())
        host.daemon.end()
        self.expect_current(host.start())

    def test_a_host_that_needs_skipped_entries_gets_a_copy(self):
        absent = self.group.follower()
        absent.daemon.stop()
        self.group.remove(absent)
        self.fill_segments()
        for host in self.group:
            host.daemon.stop()
            host.start()
        self.group.run(payment("after", to="bob"))
        self.expect_current(absent.start())
        self.assertEqual(absent.daemon.count("event=copy_installed"), 1)

    def test_a_rebuild_finds_a_skipped_resize_whose_checkpoint_is_damaged(self):
        self.group.run("resize till --accounts 3000")
        self.fill_segments()
        self.pay(2200)
        host = self.group.leader()
        # A start skips only entries that this file calls committed, and it is written once a second.
        saved = (host.journal / "runs").read_bytes()
        self.pay(1)
        until(lambda: (host.journal / "runs").read_bytes() != saved)
        host.daemon.end()
        flip_bit_at(max(host.journal.glob("checkpoint-*")), 4096 + 100)
        self.expect_current(host.start())
        self.assertEqual(host.ask("status till")[0]["accounts_max"], 3000)
        self.assertEqual(host.daemon.count("event=started"), 2, host.daemon.said())


main()
