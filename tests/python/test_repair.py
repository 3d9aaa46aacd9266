"""Damage on a disk is found by the scrub or at a start, and is repaired from memory or from the other hosts."""
import os
import signal
import struct
import urllib.error

from scene import (BUILD, LARGE_PAYMENT, Group, Host, Scene, flip_bit, flip_bit_at, main, open_accounts, payment, run,
                   until)
from torn_writes import kill_with_equal_logs, tear_next_entry

BLOCK = 4096


def list_entries(host):
    """Returns the file and the offset of each entry with records, by its index. Later segments win."""
    places = {}
    for segment in sorted(host.journal.glob("segment-*")):
        image = segment.read_bytes()
        for offset in range(BLOCK, len(image), BLOCK):
            magic, _, index, _, count = struct.unpack_from("<4sIQQI", image, offset)
            if magic == b"CJBE" and count:
                places[index] = segment, offset
    return [places[index] for index in sorted(places)]


def damage_entry(host, number, at=70):
    """Flips a bit of the nth entry with records. Returns a function that tells whether it is as before."""
    segment, offset = list_entries(host)[number]
    sound = segment.read_bytes()[offset:offset + BLOCK]
    flip_bit_at(segment, offset + at)
    return lambda: segment.read_bytes()[offset:offset + BLOCK] == sound


def wipe_entries(host, first, last):
    for segment, offset in list_entries(host)[first:last + 1]:
        with segment.open("r+b") as file:
            os.pwrite(file.fileno(), bytes(BLOCK), offset)


def has_all_records(host):
    try:
        return struct.unpack_from("<Q", min(host.journal.glob("segment-*")).read_bytes(), 56) == (1,)
    except FileNotFoundError:
        return has_all_records(host)


def list_checkpoints(host):
    return sorted(host.journal.glob("checkpoint-*"))


class Damage(Scene):
    def setUp(self):
        super().setUp()
        self.paid = 0

    def make_host(self, node=0, scrub="0s"):
        host = Host(self, node)
        host.configure_table("scrub", every=scrub, bytes_per_second="1GiB")
        return host

    def serve_alone(self, **options):
        open_accounts(host := self.make_host(**options).start())
        self.pay(host, 8)
        return host

    def serve_cluster(self, election_timeout="600ms", **options):
        group = Group(self.make_host(node, **options) for node in (1, 2, 3))
        group.configure(election_timeout=election_timeout)
        for host in group:
            host.start()
        open_accounts(group)
        self.pay(group, 12)
        self.await_all_paid(*group)
        return group

    def pay(self, place, count=1):
        for self.paid in range(self.paid + 1, self.paid + count + 1):
            place.run(payment(f"p{self.paid}"))

    def await_all_paid(self, *hosts):
        for host in hosts:
            until(lambda: f'"{self.paid}.00"' in host.run("balance till alice --json", None).stdout, host.daemon.said)

    def await_health(self, host, name, kind="problems"):
        until(lambda: name in str(host.ask("health till", None)[0].get(kind)), host.daemon.said)

    def expect_not_ready(self, host, reason):
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            host.get("/readyz")
        with refusal.exception as answer:
            self.assertIn(f"not ready: {reason}", answer.read().decode())

    def await_recovery(self, host, name):
        until(lambda: (done := host.run("health till", None)).returncode == 0 and name not in done.stdout,
              host.daemon.said)

    def expect_whole(self, group):
        """Pays once more, and requires that every host has each payment once."""
        group.run(payment("p1"))
        self.pay(group)
        self.await_all_paid(*group)
        for host in group:
            host.run("audit till")


class AtTheStart(Damage):
    def test_three_hosts_with_different_damage_repair_each_other(self):
        group = self.serve_cluster()
        checks = []
        for host in group:
            host.daemon.end()
        for host, (number, at) in zip(group, [(3, 70), (5, 8), (7, 57)]):
            host.clear_shm()
            checks.append(damage_entry(host, number, at))
            flip_bit_at(host.journal / "state", 24)
            flip_bit_at(host.journal / "runs", 40)
        for host in group:
            host.start()
        self.expect_whole(group)
        self.assertEqual([is_as_before() for is_as_before in checks], [True] * 3)
        self.assertEqual([host.daemon.count("event=entry_repaired") for host in group], [1] * 3)

    def test_an_unrepairable_journal_is_replaced_by_a_copy(self):
        group = self.serve_cluster()

        def damage_checkpoints(host):
            for checkpoint in list_checkpoints(host):
                flip_bit_at(checkpoint, BLOCK + 100)

        for damage in (lambda host: wipe_entries(host, 3, 5),
                       lambda host: [flip_bit_at(max(host.journal.glob("segment-*")), at) for at in (50, 51)],
                       damage_checkpoints):
            victim = group.follower()
            while damage is damage_checkpoints and has_all_records(victim):
                victim.daemon.end()
                victim.start()
                self.expect_whole(group)
                victim.run("checkpoint till")
            victim.daemon.end()
            victim.clear_shm()
            damage(victim)
            victim.start().daemon.await_words("event=copy_installed")
            self.expect_whole(group)
            self.assertNotIn("event=stopped", victim.daemon.said())
            self.assertNotIn("Loss of a disk", victim.daemon.said())

    def test_a_host_with_damaged_checkpoints_carries_out_earlier_resizes_again(self):
        group = self.serve_cluster()
        for accounts in 3000, 4000:
            group.run(f"resize till --accounts {accounts}")
            self.pay(group, 2)
            self.await_all_paid(*group)
        # A host that orders a resize begins a new segment, and deletes the first one soon after this checkpoint.
        victim = min(group, key=lambda host: host.daemon.count("event=resize_ordered"))
        victim.run("checkpoint till")
        victim.daemon.end()
        victim.clear_shm()
        self.assertTrue(has_all_records(victim))
        for checkpoint in list_checkpoints(victim):
            flip_bit_at(checkpoint, BLOCK + 100)
        victim.start()
        self.expect_whole(group)
        self.assertEqual(victim.ask("status till")[0]["accounts_max"], 4000)
        victim.daemon.end()
        victim.clear_shm()
        victim.start()
        self.expect_whole(group)

    def test_a_write_that_is_torn_on_all_hosts_is_cut(self):
        group = self.serve_cluster()
        kill_with_equal_logs(group)
        for host in group:
            host.clear_shm()
            tear_next_entry(host)
        for host in group:
            host.start()
        self.expect_whole(group)
        self.assertEqual([host.daemon.count("event=torn_tail_cut") for host in group], [1] * 3)

    def test_an_operator_cuts_a_torn_tail_if_a_host_cannot_return(self):
        torn, sound, _ = group = self.serve_cluster()
        kill_with_equal_logs(group)
        tear_next_entry(torn)
        sound.start()
        torn.start().daemon.await_words("event=repair_waiting")
        torn.daemon.stop()
        self.assertTrue(torn.ask(f"journal cut-tail {torn.journal} --yes")[0]["cut"])
        self.expect_whole(Group([torn.start(), sound]))

    def test_a_damaged_host_neither_votes_nor_takes_a_shorter_log(self):
        self.damage_one_of_two_copies(-4)

    def test_a_damaged_last_entry_is_not_taken_for_a_torn_write(self):
        self.damage_one_of_two_copies(-1)

    def damage_one_of_two_copies(self, number):
        group = self.serve_cluster()
        behind = group.follower()
        behind.daemon.end()
        self.pay(group, 6)
        victim, witness = (host for host in group if host is not behind)
        for host in victim, witness:
            host.daemon.end()
            host.clear_shm()
        is_as_before = damage_entry(victim, number)
        behind.start()
        victim.start()
        victim.daemon.await_words("event=repair_waiting")
        self.assertIn('name="repair_waiting"', victim.get("/metrics"))
        behind.daemon.expect("event=copy_begun", 3)
        self.assertFalse(behind.leads())
        self.assertEqual(victim.daemon.count("event=copy_installed"), 0)
        self.assertEqual(victim.daemon.stop(), 0)
        victim.start().daemon.await_words("event=repair_waiting")
        witness.start()
        self.expect_whole(group)
        self.assertTrue(is_as_before() or victim.daemon.count("event=copy_installed"))

    def test_a_damaged_checkpoint_of_the_leader_does_not_keep_a_host_out(self):
        group = self.serve_cluster()
        away = group.follower()
        away.daemon.end()
        others = [host for host in group if host is not away]
        for _ in range(3):
            for host in others:
                host.daemon.end(signal.SIGTERM)
                host.start()
            self.pay(group, 2)
            self.await_all_paid(*others)
            for host in others:
                host.run("checkpoint till")
        for host in others:
            until(lambda: not (host.journal / f"segment-{1:020}").exists(), host.daemon.said)
            flip_bit_at(list_checkpoints(host)[-1], BLOCK + 100)
        away.start().daemon.await_words("event=copy_installed")
        self.assertGreater(away.daemon.count("event=copy_failed"), 0)
        self.expect_whole(group)
        self.await_recovery(away, "catch_up_failing")


class Scrub(Damage):
    def test_a_running_host_repairs_entries_small_files_and_its_archive(self):
        group = self.serve_cluster(scrub="200ms")
        host = group.leader()
        host.run("checkpoint till")
        archived = min((host.journal / "archive").glob("records-*"))
        sound = {path: path.read_bytes() for path in (archived, host.journal / "peers")}
        is_as_before = damage_entry(host, 4)
        flip_bit_at(archived, 20)
        flip_bit_at(host.journal / "peers", BLOCK + 20)
        for event in "entry_repaired", "archive_repaired", "file_repaired":
            host.daemon.await_words(f"event={event}")
        self.assertTrue(is_as_before())
        self.assertEqual(sound[host.journal / "peers"], (host.journal / "peers").read_bytes())
        self.assertEqual(sound[archived][:48], archived.read_bytes()[:48])
        host.run(f"journal verify {host.journal}")
        self.assertEqual(sum("payment" in line for line in host.ask("statement till alice")), self.paid)

    def test_a_single_host_replaces_damage_by_a_checkpoint(self):
        host = self.serve_alone(scrub="200ms")
        damage_entry(host, 5)
        host.daemon.await_words("could not be rebuilt from this disk")
        self.await_health(host, "a checkpoint covers damage", "warnings")
        flip_bit_at(list_checkpoints(host)[-1], BLOCK + 100)
        host.daemon.await_words("event=checkpoint_damaged")
        until(lambda: "checkpoint_damaged" not in host.run("health till", None).stdout, host.daemon.said)
        self.await_health(host, "archive_failed")  # No sound copy of the damaged entry is left.
        self.pay(host, 2)
        host.daemon.end()
        host.clear_shm()
        self.await_all_paid(host.start())
        host.run("audit till")

    def test_a_corrected_segment_header_is_still_reported(self):
        host = self.serve_alone(scrub="200ms")
        segment = max(host.journal.glob("segment-*"))
        flip_bit_at(segment, 20)
        report = f"the header of {segment.name} has a flipped bit"
        host.daemon.await_words(report)
        self.assertIn(report, host.run(f"journal verify {host.journal}", 3).stderr)

    def test_a_damaged_older_checkpoint_is_removed(self):
        host = self.serve_alone(scrub="200ms")
        for _ in range(2):
            self.pay(host)
            host.run("checkpoint till")
        older, newer = list_checkpoints(host)
        flip_bit_at(older, BLOCK + 100)
        host.daemon.await_words("event=checkpoint_removed")
        self.assertEqual(list_checkpoints(host), [newer])

    def test_what_a_single_host_cannot_repair_fails_its_health_until_it_is_put_right(self):
        host = self.serve_alone(scrub="200ms")
        host.run("checkpoint till")
        archived = min((host.journal / "archive").glob("records-*"))
        for path, places, trouble in ((archived, [BLOCK + 40], "archive_damaged"),
                                      (host.journal / "state", [24, BLOCK + 24], "state_damaged")):
            sound = path.read_bytes()
            host.daemon.pause()
            for at in places:
                flip_bit_at(path, at)
            host.daemon.send_signal(signal.SIGCONT)
            self.await_health(host, trouble)
            with path.open("r+b") as file:
                file.write(sound)
            self.await_recovery(host, trouble)

    def test_it_runs_the_audit(self):
        host = self.serve_alone(scrub="200ms")
        host.run(LARGE_PAYMENT.replace("alice", "bob"))
        host.daemon.expect("event=scrubbed")
        self.assertEqual(host.daemon.count("level=error"), 0)
        flip_bit(host, "balance till bob")
        self.await_health(host, "audit_failed")
        self.expect_not_ready(host, "audit_failed")


class Runs(Damage):
    def test_a_running_host_persists_its_commit_index(self):
        group = self.serve_cluster()
        for host in group:
            until(lambda: struct.unpack_from("<Q", (host.journal / "runs").read_bytes(), 40)[0] > self.paid)


class Members(Damage):
    def test_a_removal_keeps_a_majority_and_the_removed_host_is_unhealthy(self):
        group = self.serve_cluster()
        dead = group.follower()
        dead.daemon.end()
        living = group.follower()
        until(lambda: "node_silent" in group.leader().run("health till", None).stdout)
        removal = f"cluster remove till {living.node}"
        refusal = until(lambda: (done := group.leader().run(removal, None)).returncode == 2 and done)
        self.assertIn(f"Not responding: node {dead.node}", refusal.stderr)
        self.pay(group)
        dead.start()
        self.await_all_paid(dead)
        removed = group.follower()
        group.run(f"cluster remove till {removed.node}")
        self.await_health(removed, "not_a_member")

    def test_a_removal_does_not_count_on_a_host_that_has_just_died(self):
        group = self.serve_cluster(election_timeout="2s")
        leader = group.leader()
        dead, living = (host for host in group if host is not leader)
        dead.daemon.end()
        removal = f"cluster remove till {living.node}"
        refusal = until(lambda: "not_leader" not in (done := leader.run(removal, None)).stderr and done)
        self.assertIn(f"Not responding: node {dead.node}", refusal.stderr)
        self.pay(group)

    def test_a_removed_leader_still_says_so_after_a_restart(self):
        group = self.serve_cluster()
        removed = group.leader()
        group.run(f"cluster remove till {removed.node}")
        self.await_health(removed, "not_a_member")
        removed.daemon.stop()
        self.await_health(removed.start(), "not_a_member")

    def test_a_forced_removal_is_made_without_a_living_majority(self):
        group = self.serve_cluster()
        dead = group.follower()
        dead.daemon.end()
        until(lambda: "node_silent" in group.leader().run("health till", None).stdout)
        leader, removed = group.leader(), group.follower()
        self.assertIn("outcome_unknown", leader.run(f"cluster remove till {removed.node} --force", 4).stderr)
        self.assertNotEqual(leader.run(payment("none", "--durable --timeout 1s"), None).returncode, 0)
        removed.daemon.end()  # or it could be elected, and overwrite the uncommitted change
        dead.start()
        remaining = Group([leader, dead])
        self.pay(remaining)
        self.await_all_paid(*remaining)
        self.assertNotIn(removed.address, leader.daemon.expect("event=members (.*)", 2))

    def test_a_host_that_cannot_apply_the_log_reports_its_lag(self):
        group = self.serve_cluster()
        slow = group.follower()
        run(BUILD / "tests/python/stuck_subscriber", slow.shm)
        rows = "".join(f"bulk{n},bank,bob,1,EUR,{'x' * 140}\n" for n in range(5000))
        (self.folder / "bulk.csv").write_text("payment_id,debit_account,credit_account,amount,ledger,reference\n" + rows)
        group.run(f"apply till {self.folder}/bulk.csv")
        self.await_health(slow, "host_lagging", "warnings")
        self.expect_not_ready(slow, "")  # a half applied entry also counts as a stalled journal
        slow.run("unfollow till auditor")
        self.await_recovery(slow, "host_lagging")


main()
