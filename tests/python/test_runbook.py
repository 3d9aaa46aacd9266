"""Runs the blocks of engine/docs/runbook.md as they stand there, each in the state that it is for."""
import contextlib
import itertools
import re
import shutil
from pathlib import Path
from typing import Iterator

from manual import RUNBOOK
from runbook_scene import RunbookScene
from scene import (BUILD, LARGE_PAYMENT, Group, Host, find_obstacle, flip_bit, main, open_accounts,
                   pay_from_flipped_balance, payment, run, until)

from casbook import Transfer, Unresolved


class Runbook(RunbookScene):
    def expect_paid(self, group: Group, count: int) -> None:
        """Makes the payment of that number, and finds it with those before it on each host."""
        group.run(payment(count))
        for host in group:
            until(lambda: host.ask("balance till alice", None)[0].get("available") == f"{count}.00", host.daemon.said)

    def test_each_section_is_followed_here(self) -> None:
        tests = Path(__file__).read_text() + Path(__file__).with_name("test_operating_page.py").read_text()
        followed = set(re.findall(r'follow(?:_runbook)?\("(.*?)"', tests)) & set(RUNBOOK)
        followed.add("Before you begin")  # test_first_hour.py types it before each other block
        self.assertEqual(followed, {heading for heading, blocks in RUNBOOK.items() if blocks})

    def test_a_cluster_is_sized_upgraded_and_restored(self) -> None:
        group, backup = self.served_group(), self.make_folder("/dev/shm")
        places = {"each host": group, "the leader": group, "any host": group[:1]}
        self.follow("First look", places)
        self.follow("Size", places, PAYMENTS=70000)
        self.follow("Upgrade", places)
        self.expect_paid(group, 1)
        self.assertEqual({host.ask("status till")[0]["payments_max"] for host in group}, {70000})
        self.follow("Back up", places, BACKUP=backup)
        group.run(payment("after-the-backup"))
        self.follow("Restore", places, BACKUP=backup)
        self.expect_paid(group, 2)
        renumbered = self.folder / "renumbered"
        self.follow("Running out of terms", {"each host": group, "the chosen host": group[-1:]}, BACKUP=renumbered)
        self.follow("Restore", places, BACKUP=renumbered)
        self.expect_paid(group, 3)

    def test_a_cluster_changes_its_hosts_and_loses_disks(self) -> None:
        def add(host: Host, to: list[Host]) -> None:
            self.follow("Add a host", {"the new host": [host], "the leader": to},
                        NODE=host.node, ADDRESS=f"{host.address}:17400")

        group, fourth = self.served_group(), Host(self, 4)
        fourth.configure_group([*group, fourth])
        add(fourth, group)
        self.expect_paid(four := Group([*group, fourth]), 1)
        self.follow("Remove a host", {"the leader": four, "that host": [fourth]}, NODE=4)

        (broken := group.follower()).daemon.end()
        shutil.rmtree(broken.journal)
        self.follow("Loss of a disk", {"that host": [broken]})
        former, broken.node = broken.node, 5
        for host in group:
            host.config.write_text(re.sub(rf"\b(id|node) = {former}\b", r"\1 = 5", host.config.read_text()))
        add(broken, [])
        self.follow("Replace a host", {"the leader": group}, OLD=former, NODE=5, ADDRESS=f"{broken.address}:17400")
        self.expect_paid(group, 2)

        for host in (lost := [host for host in group if host is not broken]):
            host.daemon.end()
            shutil.rmtree(host.journal)
            (host.shm / "casbook.till").unlink()
        self.follow("Loss of a majority", {"the host that is left": [broken]})
        for host in lost:
            add(host, [])
        self.expect_paid(group, 3)

    def test_a_diverged_book_and_a_diverged_journal(self) -> None:
        def expect_balance(amount: str) -> None:
            for host in group:
                until(lambda: host.ask("balance till alice", None)[0].get("available") == amount, host.daemon.said)

        group, backup = self.served_group(cluster_keys="rebuild_diverged = false"), self.folder / "backup"
        group.run(LARGE_PAYMENT)
        flip_bit(odd := group.follower(), "balance till alice")
        odd.daemon.await_words("A diverged book")
        self.follow("A diverged book", {"that host": [odd]})
        expect_balance("76543219.87")

        leader = pay_from_flipped_balance(group)
        self.follow("A diverged journal", {"each host": group, "the chosen host": [leader]}, BACKUP=backup)
        self.follow("Restore", {"each host": group, "the leader": group}, BACKUP=backup)
        expect_balance("76543219.87")
        old_journal, = leader.folder.glob("journal.before-*")
        self.follow("Carry over lost work", {"the leader": group}, SOURCE=old_journal, FROM=0)
        expect_balance("76543220.87")

    def test_a_single_host_loses_its_checkpoints(self) -> None:
        host, backup = self.served_host(), self.folder / "backup"
        self.follow("Back up", {"any host": [host]}, BACKUP=backup)
        host.run(payment(1))
        host.daemon.end()
        host.clear_shm()
        for checkpoint in host.journal.glob("checkpoint-*"):
            checkpoint.write_bytes(b"")
        self.follow("Recover a single host", {"that host": [host]}, BACKUP=backup)
        self.assertTrue(host.ask(payment(1))[0]["replayed"])

    def test_a_full_disk(self) -> None:
        if self.ran_in_namespaces():
            return
        host = Host(self)
        config = host.config.read_text()
        run("mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", host.folder)
        self.addCleanup(run, "umount", "--lazy", host.folder)
        host.configure(config)
        open_accounts(host.start())
        self.follow("A full disk", {"each host, beforehand": [host], "that host": []}, RESERVE="32M")
        with contextlib.suppress(OSError):
            (host.folder / "other").write_bytes(bytes(16 << 20))
        ids = itertools.count()
        until(lambda: fill_the_ring(host, ids) and "no_next_segment" in host.daemon.said(), host.daemon.said)
        self.follow("A full disk", {"each host, beforehand": [], "that host": [host]})
        until(lambda: host.run("health till", None).returncode == 0, host.daemon.said)
        host.run(payment("after"))

    def test_a_wrong_clock_and_a_stuck_subscriber(self) -> None:
        host = self.served_host()
        host.run(payment("first"))
        host.daemon.end()
        host.program, host.env["CASBOOK_CLOCK_AHEAD"] = BUILD / "tests/casbook-instrumented", "3600000"
        host.start().daemon.await_words("clock_disagrees")
        self.follow("A wrong clock", {"that host": [host]})
        self.assertTrue(host.ask(payment("first"))[0]["replayed"])

        run(BUILD / "tests/python/stuck_subscriber", host.shm)
        ids = iter(range(50000))
        until(lambda: fill_the_ring(host, ids) and "auditor" in host.run("health till", None).stdout)
        self.follow("A stuck subscriber", {"that host": [host]}, SUBSCRIBER="auditor")
        until(lambda: host.run(payment("after"), None).returncode == 0)


def fill_the_ring(host: Host, ids: Iterator[int]) -> bool:
    """Pays until a payment is refused, and returns whether for backpressure."""
    with host.open_client("memory", timeout=0.2) as client:
        try:
            for id in ids:
                client.pay(Transfer(str(id), "EUR").describe("x" * 140).debit("bank", 1).credit("bob", 1))
        except Unresolved as refusal:
            return find_obstacle(refusal) == "backpressure"
    return False


main()
