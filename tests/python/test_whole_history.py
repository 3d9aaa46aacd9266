"""A host fetches the history that it lacks, and the commands that change the members protect it."""
import os
import shutil
import signal

from scene import Group, Host, Scene, flip_bit_at, main, open_accounts, payment, until

BLOCK = 4096


def is_warned(host: Host) -> bool:
    return "history_incomplete" in host.run("health till", None).stdout


def count_lines(host: Host) -> int:
    return sum("payment" in line for line in host.ask("statement till alice", None))


class WholeHistory(Scene):
    def make_host(self, node: int) -> Host:
        host = Host(self, node)
        host.configure_table("scrub", every="0s")
        return host

    def serve(self, payments: int = 5, cluster_keys: str = "") -> Group:
        """Returns a cluster in which only the archives have the payments."""
        group = Group(self.make_host(node) for node in (1, 2, 3))
        group.configure()
        for host in group:
            host.configure(cluster_keys)
            host.start()
        open_accounts(group)
        rows = "".join(f"{os.urandom(16).hex()},bank,alice,1,EUR\n" for _ in range(payments))
        (self.folder / "old.csv").write_text("payment_id,debit_account,credit_account,amount,ledger\n" + rows)
        group.run(f"apply till {self.folder}/old.csv")
        for host in group:
            until(lambda: count_lines(host) == payments)
            host.daemon.end(signal.SIGTERM)
            host.start()

        def is_compacted() -> bool:
            group.run(payment(os.urandom(8).hex(), to="bob"))
            for host in group:
                host.run("checkpoint till", None)
            return not any((host.journal / f"segment-{1:020}").exists() for host in group)

        until(is_compacted)
        return group

    def make_newcomer(self, group: Group) -> Host:
        host = self.make_host(4)
        host.configure_group([*group, host])
        host.configure("join = true")
        return host

    def empty_archives(self, *hosts: Host) -> None:
        for host in hosts:
            host.daemon.end()
            host.clear_shm()
            shutil.rmtree(host.journal / "archive")
        for host in hosts:
            host.start()

    def expect_refusal(self, group: Group, line: str, words: str) -> None:
        done = until(lambda: "not_leader" not in (done := group.leader().run(line, None)).stderr and done)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(words, done.stderr)

    def test_a_replacement_resumes_and_ends_when_the_host_has_everything(self) -> None:
        group = self.serve(8000, 'catch_up_bytes_per_second = "400KiB"')
        old, new = group.follower(), self.make_newcomer(group)
        replace = f"cluster replace till {old.node} 4 {new.address}:17400"
        self.expect_refusal(group, f"{replace} --timeout 1s", "node 4 is not ready")
        self.assertEqual(sum(host.daemon.count(f"event=members .*{new.address}") for host in group), 0)

        new.start()
        interrupted = group.leader().spawn(replace)
        until(lambda: list((new.journal / "archive").glob("records-*")), new.daemon.said)
        new.daemon.pause()
        self.assertTrue(is_warned(new))
        interrupted.end()
        new.reboot()
        done = until(lambda: (done := group.leader().run(replace, None)).returncode == 0 and done)
        self.assertIn("node 4 has 100 % of the history", done.stderr)
        self.assertNotIn(f"{old.address}:", done.stdout)
        self.assertEqual(count_lines(new), 8000)
        self.assertGreater(int(new.daemon.expect(r"event=history_fetched first_lsn=(\d+)")), 1)
        until(lambda: not is_warned(new))
        Group([*group, new]).run(replace)

    def test_a_dead_host_with_the_last_copy_is_removed_only_by_force(self) -> None:
        dead, *living = self.serve()
        dead.daemon.end()
        self.empty_archives(*living)
        group = Group(living)
        for host in group:
            host.daemon.await_words("is down: node 1")
            until(lambda: is_warned(host))
        self.expect_refusal(group, "cluster remove till 1", "node 1 may have the last copy of the records 1 to")
        group.run("cluster remove till 1 --force")
        until(lambda: not any(map(is_warned, group)))

    def test_records_that_no_member_has_cause_no_warning_and_no_refusal(self) -> None:
        dead, *living = group = self.serve()
        self.empty_archives(*group)
        for host in group:
            host.daemon.await_words("event=history_absent")
            host.daemon.await_words("event=trouble_over trouble=history_incomplete")
        dead.daemon.end()
        Group(host.reboot() for host in living).run("cluster remove till 1")
        self.assertEqual([host.daemon.count("history_incomplete") for host in living], [0, 0])

        (living[0].journal / "archive/dropped-3").touch()
        until((living[1].reboot().journal / "archive/dropped-3").exists, living[1].daemon.said)

    def test_files_that_are_damaged_in_different_places_make_a_whole_history(self) -> None:
        group = self.serve(8000)
        for host in group:
            host.daemon.end()
            host.clear_shm()
        for host, share in zip(group, (0.2, 0.7)):
            file = max((host.journal / "archive").glob("records-*"), key=lambda path: path.stat().st_size)
            flip_bit_at(file, int(share * file.stat().st_size) // BLOCK * BLOCK + 40)
            host.start()
        self.empty_archives(group[2])
        for host in group[:2]:
            host.daemon.await_words("event=archive_repaired")
        for host in group:
            until(lambda: count_lines(host) == 8000, host.daemon.said)

    def test_a_lookup_that_meets_damage_has_the_file_repaired(self) -> None:
        host = self.serve()[0]
        host.reboot()
        until(lambda: count_lines(host) == 5)
        for file in host.journal.glob("archive/records-*"):
            flip_bit_at(file, BLOCK + 100)
        until(lambda: count_lines(host) == 5, host.daemon.said)
        host.daemon.await_words("event=archive_repaired")

    def test_a_replacement_with_wrong_arguments_changes_nothing(self) -> None:
        group = self.serve()
        new = self.make_newcomer(group).start()
        address = f"{new.address}:17400"
        for arguments, words in ((f"3 3 {address}", "two different node IDs"), (f"3 2 {address}", "an unused ID"),
                                 ("3 4 no-port", "ADDRESS: expected")):
            self.expect_refusal(group, f"cluster replace till {arguments}", words)
        self.assertEqual(sum(host.daemon.count(f"event=members .*{new.address}") for host in group), 0)


main()
