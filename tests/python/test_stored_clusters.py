"""The clusters that earlier releases stored convert their book with this release on all hosts, and have every payment."""
import signal

from scene import Group, Host, Scene, main, payment, until
from stored_samples import (StoredHost, expect_reads, expect_replays, launch_with_fault, own_scene, respell,
                            take_stored_address, unpack)


class StoredCluster:
    def install(self, sample, has_memory):
        self.answers = unpack(self, sample)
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


class EachRelease(StoredCluster):
    def test_two_journals_are_converted_and_the_host_that_lagged_follows_later(self):
        if self.ran_in_namespaces():
            return
        self.install(f"cluster-{self.release}", has_memory=False)
        late = self.group[self.answers["lagging"] - 1]
        self.expect_as_stored(Group(host.start() for host in self.group if host is not late), self.answers["payments"])
        late.start()
        self.expect_as_stored(self.group, [respell(each) for each in self.answers["payments"]])
        self.group.run("upgrade till")
        self.expect_to_go_on()

    def test_the_journals_and_arenas_survive_a_crash_of_all_hosts_at_every_step(self):
        if self.ran_in_namespaces():
            return
        self.install(f"cluster-{self.release}", has_memory=True)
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


class Release01(EachRelease, Scene):
    release = "0.1"


class Release02(EachRelease, Scene):
    release = "0.2"


class Release03(EachRelease, Scene):
    release = "0.3"


class Release04(EachRelease, Scene):
    release = "0.4"


class Release05(EachRelease, Scene):
    release = "0.5"


class UnevenHistories(StoredCluster, Scene):
    """Only host 1 has the records of the IDs that the book has evicted."""

    def setUp(self):
        super().setUp()
        self.install("uneven-0.5", has_memory=False)

    def start_without_archivist(self):
        archivist, *others = self.group
        others = Group(host.start() for host in others)
        until(lambda: any(host.daemon.count("book_not_upgraded.*host that is down: node 1") for host in others))
        return archivist, others

    def test_the_other_hosts_convert_without_it_once_it_is_removed(self):
        if self.ran_in_namespaces():
            return
        _, others = self.start_without_archivist()
        others[0].daemon.stop()
        self.assertFalse((others[0].shm / "casbook.till").exists(), "the earlier release cannot start beside it")
        others[0].start()
        until(lambda: any(host.run("cluster remove till 1 --force", None).returncode == 0 for host in others),
              lambda: [host.run("cluster remove till 1 --force", None) for host in others])
        self.expect_as_stored(others, self.answers["payments"][-1:])

    def test_the_other_hosts_wait_for_it_and_recall_the_ids_too(self):
        if self.ran_in_namespaces():
            return
        archivist, others = self.start_without_archivist()
        archivist.start()
        self.expect_as_stored(self.group, self.answers["payments"])
        archivist.daemon.end()
        self.expect_as_stored(others, self.answers["payments"])

    def test_each_use_of_an_id_that_was_paid_twice_is_shown_and_refunded_by_its_position(self):
        if self.ran_in_namespaces():
            return
        self.expect_as_stored(Group(host.start() for host in self.group), self.answers["payments"])
        leader = self.group.leader()
        first, second = (each["answer"]["position"] for each in (self.answers["first_use"], self.answers["payments"][-1]))
        leader.run("refund till twice --id r2")
        self.assertEqual(leader.ask(f"refund till twice --id r2 --position {first}", 4)[0]["outcome"], "payment_conflict")
        leader.run(f"refund till twice --position {first} --amount 1 --id r1")
        for position, refunded in (first, "1.00"), (second, "1.25"):
            self.assertEqual(leader.ask(f"payment show till twice --position {position}")[0]["postings"][1]["refunded"],
                             refunded)
        excess, = leader.ask(f"refund till twice --position {first} --amount 0.26 --id r3", 1)
        self.assertEqual(excess["outcome"], "refund_exceeded")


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
