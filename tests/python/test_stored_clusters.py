"""The clusters that earlier releases stored start with this release on all hosts, and have every payment."""
from scene import Group, Host, Scene, main, payment, until
from stored_samples import expect_reads, expect_replays, take_stored_address, unpack


class StoredCluster:
    def start(self, has_memory):
        self.answers = unpack(self, f"cluster-{self.release}")
        self.group = Group(Host(self, node) for node in (1, 2, 3))
        for host in self.group:
            take_stored_address(host, host.node)
            host.configure_table("journal", archive=True)
            (self.folder / f"journal-{host.node}").rename(host.journal)
            if has_memory:
                (self.folder / f"shm-{host.node}").rename(host.shm)
        self.group.configure(election_timeout="2s")
        for host in self.group:
            host.start()

    def expect_as_stored(self):
        """The first request waits for a leader, and for the host that lagged."""
        self.group.run(self.answers["payments"][0]["line"])
        expect_replays(self.group.leader(), self.answers["payments"])
        (alice,) = self.answers["reads"]["account show till alice"]
        for host in self.group:
            until(lambda: alice["available"] in host.run("balance till alice", None).stdout, host.daemon.said)
            expect_reads(host, self.answers["reads"])

    def test_the_journals_after_a_power_cut(self):
        if self.ran_in_namespaces():
            return
        self.start(has_memory=False)
        self.expect_as_stored()
        self.group.run(payment("new"))

    def test_the_journals_and_arenas_before_and_after_their_conversion(self):
        if self.ran_in_namespaces():
            return
        self.start(has_memory=True)
        self.expect_as_stored()
        self.group.run("upgrade till")
        self.expect_as_stored()
        self.group.run(payment("an-id-of-more-than-forty-bytes-needs-a-later-format"))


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


main()
