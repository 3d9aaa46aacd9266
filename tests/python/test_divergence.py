"""A bit flips in a host's memory. No checkpoint, rebuild or restore makes it the balance."""
import signal

from scene import LARGE_PAYMENT, Host, Scene, flip_bit, main, pay_from_flipped_balance, payment, until


class Divergence(Scene):
    def refused(self, host: Host, line: str) -> None:
        done = host.run(line, None)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("A diverged book", done.stderr)

    def balance(self, host: Host) -> str:
        return host.ask("balance till alice")[0]["available"]

    def rebuild(self, host: Host) -> None:
        host.daemon.end(signal.SIGTERM)
        host.run("destroy till")
        host.start()

    def test_an_unused_flipped_balance_is_not_backed_up_and_loses_nothing(self) -> None:
        for earlier in ("nothing", "checkpoint", "restart"):
            host = self.served_host()
            host.run(LARGE_PAYMENT)
            if earlier == "checkpoint":
                host.run("checkpoint till")
            elif earlier == "restart":
                self.rebuild(host)
            flip_bit(host, "balance till alice")
            self.refused(host, f"backup till {host.folder}/backup")
            self.assertEqual(list(host.folder.glob("backup/*")), [])
            for line in ("balance till alice", "quarantine till off"):
                self.refused(host, line)
            self.assertIn("quarantined", host.run(payment("next"), None).stderr)
            self.assertEqual(host.run(f"journal divergence {host.journal}").stdout, "")
            self.assertIn("has none", host.run(f"restore {host.journal} --dir {host.folder}/new --before-divergence", 2).stderr)
            self.rebuild(host)
            self.assertEqual(self.balance(host), "76543219.87")

    def test_a_single_host_is_restored_to_before_the_divergence(self) -> None:
        host = self.served_host()
        host.run(LARGE_PAYMENT)
        host.run("checkpoint till")
        flip_bit(host, "balance till alice")
        host.run(payment("first"))
        host.run("account open till carol --ledger EUR")
        host.run(payment("second", to="carol"))
        host.daemon.end(signal.SIGTERM)  # its last checkpoint would hide the record
        host.run("destroy till")
        self.refused(host, f"serve {host.config}")
        self.refused(host, f"restore {host.journal} --dir {host.folder}/until --until 2099-01-01T00:00:00Z")
        lost = [each for each in host.ask(f"journal divergence {host.journal}") if "payment" in each or "account" in each]
        self.assertEqual([each.get("account") or each["payment"]["id"] for each in lost], ["first", "carol", "second"])
        (host.folder / "resend.csv").write_text(host.run(f"journal divergence {host.journal} --csv").stdout)
        old = host.journal.rename(host.folder / "old")
        host.run(f"restore {old} --dir {host.journal} --before-divergence")
        host.start()
        self.assertEqual(self.balance(host), "76543219.87")
        host.run("account open till carol --ledger EUR")
        host.run(f"apply till {host.folder}/resend.csv")
        self.assertTrue(host.ask(payment("first"))[0]["replayed"])
        self.assertEqual(self.balance(host), "76543220.87")
        host.run("audit till")

    def test_a_resize_does_not_copy_a_flipped_limit(self) -> None:
        host = self.served_host()
        host.run("account open till carol --ledger EUR --max-available 76543219.87")
        self.rebuild(host)  # fsck finds the bit by itself while the ring has the record
        host.daemon.end(signal.SIGTERM)
        flip_bit(host, "account show till carol")
        self.refused(host, "resize till --accounts 5000")

    def test_no_host_rebuilds_or_recovers_past_a_divergent_record(self) -> None:
        group = self.served_group(cluster_keys="rebuild_diverged = false")
        group.run(LARGE_PAYMENT)
        leader = pay_from_flipped_balance(group)
        for host in group:
            host.daemon.end(signal.SIGTERM)
            host.run("destroy till")
        self.refused(leader, f"cluster recover {leader.config} --yes")
        for host in group:
            host.start()
        until(lambda: sum("A diverged book" in host.daemon.said() for host in group) >= 2, leader.daemon.said)
        for host in group:
            self.assertNotEqual(host.run(payment("next", "--durable --timeout 1s"), None).returncode, 0)


main()
