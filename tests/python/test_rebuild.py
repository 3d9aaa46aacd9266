"""A host replaces its diverged book by itself, but only if the fault is its own."""
import itertools
import os
import shutil
import signal

from recorded_metrics import read_metric
from scene import (LARGE_PAYMENT, Group, Scene, find_amount, flip_bit, flip_bit_at, main, pay_from_flipped_balance,
                   payment, run, until)

from casbook import Transfer

RIGHT = "76543219.87"
NO_DIGESTS = "digest_bytes_per_second = 0"


def list_evidence(host):
    return sorted(host.journal.glob("diverged/*"))


class RebuildScene(Scene):
    def serve(self, keys=""):
        self.group = self.served_group(cluster_keys=keys)
        self.group.run(LARGE_PAYMENT)
        return self.group

    def await_balance(self, host, account, amount):
        until(lambda: f'"{amount}"' in host.run(f"balance till {account} --json", None).stdout, host.daemon.said)

    def pay_until_rebuilt(self, host, paid=0):
        """Pays bob, who has `paid` so far, during the rebuild. Requires that the host then has each payment once."""
        numbers = itertools.count(paid + 1)

        def pay_and_look():
            self.group.run(payment(f"meanwhile{next(numbers)}", to="bob"))
            return host.daemon.count("event=quarantine_ended")

        until(pay_and_look, host.daemon.said)
        self.await_balance(host, "bob", f"{next(numbers) - 1}.00")

    def expect_sound(self, host, balance=RIGHT):
        """Requires that the host has the right balance, can lead, and pays from that balance."""
        self.await_balance(host, "alice", balance)
        transfer = f"cluster transfer till {host.node}"
        until(lambda: self.group.leader().run(transfer, None) and host.leads(), host.daemon.said)
        self.group.run(f"pay till --id all --debit alice --credit bank --amount {balance} --ledger EUR --durable")
        for each in self.group:
            self.await_balance(each, "alice", "0.00")
            each.run("audit till")

    def expect_still_quarantined(self, host):
        """Requires that the host stays quarantined while it acknowledges further payments."""
        for number in range(20):
            self.group.run(payment(f"later{number}", to="bob"))
        self.assertTrue(host.ask("status till")[0]["quarantined"], host.daemon.said())
        self.assertIsNone(host.daemon.poll())


class OwnFault(RebuildScene):
    def test_a_follower_keeps_the_evidence_and_rebuilds(self):
        victim = self.serve().follower()
        at = find_amount(victim, "balance till alice")
        flip_bit_at(victim.shm / "casbook.till", at)
        self.pay_until_rebuilt(victim)
        evidence, = list_evidence(victim)
        self.assertRegex((evidence / "report.txt").read_text(), "another value at account 1, .*\nsource: journal\n")
        with (evidence / "casbook.till").open("rb") as file:
            saved = os.pread(file.fileno(), 8, at)
        self.assertEqual(int.from_bytes(saved, "little"), 7654321987 ^ 256)
        self.assertEqual(evidence.stat().st_mode & 0o077, 0)
        victim.run(f"fsck till --dir {evidence}")
        self.expect_sound(victim)

        victim.daemon.stop()
        victim.start()
        until(lambda: "divergence_evidence" in str((victim.ask("health till", None) or [{}])[0].get("warnings")))
        shutil.rmtree(evidence.parent)
        until(lambda: (done := victim.run("health till", None)).returncode == 0 and "evidence" not in done.stdout)

    def test_a_leader_hands_over_and_rebuilds(self):
        victim = self.serve().leader()
        flip_bit(victim, "balance till alice")
        self.pay_until_rebuilt(victim)
        self.expect_sound(victim)

    def test_a_follower_that_refuses_a_sound_record_rebuilds(self):
        victim = self.serve(NO_DIGESTS).follower()
        flip_bit(victim, "balance till alice")
        self.group.run(payment("next"))
        victim.daemon.await_words("event=book_quarantined")
        victim.daemon.await_words("event=quarantine_ended")
        self.expect_sound(victim, "76543220.87")

    def test_a_flip_that_a_checkpoint_finds_is_rebuilt(self):
        victim = self.serve(NO_DIGESTS).follower()
        flip_bit(victim, "balance till alice")
        victim.run("checkpoint till --timeout 2s", None)
        victim.daemon.await_words("event=quarantine_ended")
        self.expect_sound(victim)

    def test_a_checkpoint_with_the_wrong_value_is_replaced_by_a_copy(self):
        victim = self.serve().follower()
        self.await_balance(victim, "alice", RIGHT)
        victim.run("checkpoint till")
        self.group.run(payment("next", to="bob"))
        self.await_balance(victim, "bob", "1.00")
        for host in victim, *self.group:
            host.daemon.stop()
        # A checkpoint is written without a comparison if the one before it is unreadable.
        victim.start().daemon.await_words("event=started")
        flip_bit_at(max(victim.journal.glob("checkpoint-*")), 4096 + 100)
        flip_bit(victim, "balance till alice")
        victim.run("checkpoint till")
        victim.daemon.await_words("event=book_not_compared")
        wrong = max(victim.journal.glob("checkpoint-*"))
        image = wrong.read_bytes()
        for host in self.group:
            if host is not victim:
                host.start()
        self.pay_until_rebuilt(victim, paid=1)
        self.assertEqual(victim.daemon.count("event=copy_installed"), 1)
        evidence, = list_evidence(victim)
        self.assertEqual((evidence / wrong.name).read_bytes(), image)
        victim.daemon.end()
        victim.clear_shm()
        self.expect_sound(victim.start())

    def test_a_third_divergence_waits_for_an_operator(self):
        victim = self.serve().follower()
        for count in 1, 2:
            flip_bit(victim, "balance till alice")
            victim.daemon.expect("event=quarantine_ended", count)
        victim.daemon.stop()
        victim.start().daemon.await_words("event=serving")
        flip_bit(victim, "balance till alice")
        victim.daemon.expect("event=book_not_rebuilt .*too often")
        self.expect_still_quarantined(victim)
        self.assertEqual(len(list_evidence(victim)), 2)

    def test_a_nearly_full_disk_gets_only_the_report(self):
        if self.ran_in_namespaces():
            return
        victim = self.serve().follower()
        small = victim.journal / "diverged"
        small.mkdir()
        book_bytes = (victim.shm / "casbook.till").stat().st_blocks * 512
        run("mount", "-t", "tmpfs", "-o", f"size={book_bytes + (1 << 20)}", "tmpfs", small)
        self.addCleanup(run, "umount", "--lazy", small)
        flip_bit(victim, "balance till alice")
        victim.daemon.await_words("event=quarantine_ended")
        report, = small.glob("*/*")
        self.assertIn("book not copied", report.read_text())


class NoProof(RebuildScene):
    def test_the_quarantine_of_an_operator_stays(self):
        victim = self.serve().follower()
        self.await_balance(victim, "alice", RIGHT)
        victim.run("quarantine till on")
        self.expect_still_quarantined(victim)
        self.assertEqual(list_evidence(victim), [])

    def test_nothing_is_rebuilt_if_the_key_is_false(self):
        victim = self.serve("rebuild_diverged = false").follower()
        flip_bit(victim, "balance till alice")
        victim.daemon.await_words("majority=yes")
        self.expect_still_quarantined(victim)
        self.assertEqual(list_evidence(victim), [])

    def test_nothing_is_rebuilt_if_no_majority_agrees(self):
        self.serve().follower().daemon.end()
        odd = self.group.follower()
        flip_bit(odd, "balance till alice")
        odd.daemon.await_words("majority=no")
        self.expect_still_quarantined(odd)
        self.assertEqual(list_evidence(odd), [])

    def test_a_wrong_leader_does_not_overrule_the_only_other_host(self):
        self.serve().follower().daemon.end()
        sound, odd = self.group.follower(), self.group.leader()
        self.await_balance(sound, "alice", RIGHT)
        flip_bit(odd, "balance till alice")
        odd.daemon.await_words("event=quarantine_ended")
        self.assertEqual(sound.daemon.count("event=book_diverged"), 0)
        self.group.run(payment("after"))
        for host in sound, odd:
            self.await_balance(host, "alice", "76543220.87")

    def test_a_follower_does_not_take_over_the_wrong_record_of_a_leader_that_carries_on(self):
        self.serve(NO_DIGESTS).follower().daemon.end()
        leader, sound = self.group.leader(), self.group.follower()
        flip_bit(leader, "balance till alice")
        with leader.open_client("memory") as client:
            client.pay(Transfer("wrong", "EUR").debit("bank", 100).credit("alice", 100))
        sound.daemon.expect("event=book_not_rebuilt .*does not continue")
        self.expect_still_quarantined(sound)
        self.assertEqual(sound.daemon.count("event=(rebuild_begun|copy_)"), 1)

    def test_a_wrong_record_stops_a_cluster_in_which_a_host_is_down(self):
        down = self.serve().follower()
        down.daemon.end()
        running = Group(host for host in self.group if host is not down)
        pay_from_flipped_balance(running)
        for host in running:
            self.assertNotEqual(host.run(payment("next", "--durable --timeout 1s"), None).returncode, 0)

    def test_a_wrong_record_still_stops_the_cluster(self):
        leader = pay_from_flipped_balance(self.serve())
        until(lambda: read_metric(leader, "casbook_cluster_diverged"))
        for host in self.group:
            self.assertNotEqual(host.run(payment("next", "--durable --timeout 1s"), None).returncode, 0)
        for host in self.group:
            self.assertEqual(host.daemon.count("event=quarantine_ended"), 0)
            host.daemon.end(signal.SIGTERM)
        self.assertIn("wrong", leader.run(f"journal divergence {leader.journal} --csv").stdout)


main()
