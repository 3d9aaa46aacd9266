"""The clusters that earlier releases stored convert their book with this release on all hosts, and have every payment."""
import signal

from scene import Group, Host, Scene, main, payment, until
from stored_samples import (StoredHost, expect_reads, expect_replays, launch_with_fault, own_scene, respell,
                            take_stored_address, unpack)


class StoredCluster:
    def install(self, has_memory):
        self.answers = unpack(self, f"cluster-{self.release}")
        self.group = Group(Host(self, node) for node in (1, 2, 3))
        for host in self.group:
            take_stored_address(host, host.node)
            (self.folder / f"journal-{host.node}").rename(host.journal)
            if has_memory:
                (self.folder / f"shm-{host.node}").rename(host.shm)
        self.group.configure(election_timeout="1s")

    def expect_as_stored(self, hosts, payments):
        """The first request waits for a leader and its conversion."""
        hosts.run(payments[0]["line"])
        expect_replays(hosts.leader(), payments)
        (alice,) = self.answers["reads"]["account show till alice"]
        for host in hosts:
            until(lambda: alice["available"] in host.run("balance till alice", None).stdout, host.daemon.said)
            expect_reads(host, self.answers["reads"])
            host.run("audit till --ids")

    def expect_to_go_on(self):
        self.group.run(payment("an-id-of-more-than-forty-bytes-needs-a-later-format"))
        for host in self.group:
            host.daemon.stop()
            host.run(f"journal verify {host.journal}")

    def test_two_journals_are_converted_and_the_host_that_lagged_follows_later(self):
        if self.ran_in_namespaces():
            return
        self.install(has_memory=False)
        late = self.group[self.answers["lagging"] - 1]
        self.expect_as_stored(Group(host.start() for host in self.group if host is not late), self.answers["payments"])
        late.start()
        self.expect_as_stored(self.group, [respell(each) for each in self.answers["payments"]])
        self.group.run("upgrade till")
        self.expect_to_go_on()

    def test_the_journals_and_arenas_survive_a_crash_of_all_hosts_at_every_step(self):
        if self.ran_in_namespaces():
            return
        self.install(has_memory=True)
        for point in "convert_after_runs", "checkpoint_before_rename", "resize_after_checkpoint":
            for host in self.group:
                launch_with_fault(host, point)
            ended = until(lambda: [host for host in self.group if host.daemon.poll() is not None],
                          lambda: [point, *(host.daemon.said() for host in self.group)])
            self.assertEqual(ended[0].daemon.returncode, -signal.SIGKILL, ended[0].daemon.said())
            for host in self.group:
                host.daemon.end()
        self.expect_as_stored(Group(host.start() for host in self.group), self.answers["payments"])
        first = self.group.leader()
        first.daemon.end()  # Each host has written its own runs of IDs.
        self.expect_as_stored(Group(host for host in self.group if host is not first), self.answers["payments"])
        self.expect_to_go_on()


class Release01(StoredCluster, Scene):
    release = "0.1"


class Release02(StoredCluster, Scene):
    release = "0.2"


class Release03(StoredCluster, Scene):
    release = "0.3"


class Release04(StoredCluster, Scene):
    release = "0.4"


class Release05(StoredCluster, Scene):
    release = "0.5"


class Mistakes(Scene):
    def test_a_node_leaves_an_arena_alone_that_is_not_its_own(self):
        for row in ("unjournaled-0.5", "journal", "shm"), ("0.5", "unserved.arena"):
            with own_scene(self, *row):
                host = StoredHost(self, *row)
                host.node = 1
                host.configure_group([host, Host(self, 2), Host(self, 3)])
                before = host.arena.read_bytes()
                host.launch()
                until(lambda: host.daemon.poll() is not None or not host.arena.exists(), host.daemon.said)
                self.assertTrue(host.arena.exists() and host.arena.read_bytes() == before, host.daemon.said())


main()
