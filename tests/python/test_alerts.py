"""Causes the fault behind each alert, and evaluates the rules over the metrics that the daemons then report."""
import contextlib
import itertools
import re
import shutil
from pathlib import Path

from recorded_metrics import RULES, Recording, read_metric
from scene import (BUILD, LARGE_PAYMENT, Etcd, Group, Host, Scene, find_obstacle, flip_bit, issue_certificate, main,
                   need, open_accounts, pay_from_flipped_balance, payment, run, until)
from terms import skip_to_term

from casbook import Transfer, Unresolved


class AlertScene(Scene):
    def setUp(self):
        need("promtool")
        super().setUp()
        self.ids = itertools.count()

    def record_sound(self, *hosts):
        """Returns a recording whose first minute is from before the fault."""
        recording = Recording(self, *hosts)
        recording.record()
        return recording

    def pay_many(self, host, count):
        """Returns the code of the first refusal, or None."""
        with host.open_client("memory", timeout=0.2) as client:
            try:
                for id in itertools.islice(self.ids, count):
                    client.pay(Transfer(str(id), "EUR").describe("x" * 140).debit("bank", 1).credit("bob", 1))
            except Unresolved as refusal:
                return find_obstacle(refusal)
        return None


class Coverage(Scene):
    def test_each_alert_has_a_fault_in_this_file(self):
        self.assertEqual(set(re.findall(r'expect_alert\("(\w+)"', Path(__file__).read_text())), set(RULES))


class SingleHost(AlertScene):
    def test_a_daemon_that_keeps_dying(self):
        host = self.served_host()
        recording = self.record_sound(host)
        for id in range(5):
            host.daemon.end()
            host.clear_shm()
            host.start().run(payment(id))
            recording.record()
        recording.expect_alert("CasbookElections", book="till")
        host.daemon.end()
        recording.record(2)
        recording.expect_alert("CasbookDown", instance=host.address)

    def test_terms_that_run_low(self):
        host = self.served_host()
        recording = self.record_sound(host)
        skip_to_term(host, 24575)
        host.start().daemon.await_words("terms_low")
        recording.record()
        self.assertEqual(read_metric(host, "casbook_terms_left"), 8191)
        recording.expect_alert("CasbookTermsLow", book="till")

    def test_a_stuck_subscriber(self):
        host = self.served_host()
        recording = self.record_sound(host)
        run(BUILD / "tests/python/stuck_subscriber", host.shm)
        until(lambda: self.pay_many(host, 2000)
              and read_metric(host, 'casbook_follower_lag_records{follower="auditor"}') > 1024)
        until(lambda: read_metric(host, 'casbook_follower_lag_records{follower="journal"}') == 0)
        for _ in range(5):
            self.assertEqual(self.pay_many(host, 2000), "backpressure")
            recording.record()
        recording.expect_alert("CasbookBackpressure", reason="backpressure")
        recording.expect_alert("CasbookSubscriberLagging", follower="auditor")

    def test_a_full_table(self):
        host = Host(self)
        host.configure_table("arena", memory_max="1MiB")
        open_accounts(host.start())
        recording = self.record_sound(host)
        host.run("ledger open till USD --scale 2")
        recording.record(6)
        recording.expect_alert("CasbookTableFilling", table="ledgers")
        self.assertIn("book_full", host.run("ledger open till CHF --scale 2", None).stderr)
        recording.record()
        recording.expect_alert("CasbookFull", reason="book_full")

    def test_a_wrong_clock(self):
        host = self.served_host()
        host.run(payment("first"))
        recording = self.record_sound(host)
        host.daemon.end()
        host.program = BUILD / "tests/casbook-instrumented"
        host.env["CASBOOK_CLOCK_AHEAD"] = "3600000"
        host.start().daemon.await_words("clock_disagrees")
        recording.record(6)
        recording.expect_alert("CasbookClockWrong", instance=host.address)

    def test_a_certificate_near_its_end(self):
        host = self.served_host()
        gateway = host.start_gateway("--listen", host.gateway_endpoint, *issue_certificate(host, 1, 89))
        recording = Recording(self, host)
        recording.record(when=lambda: recording.read("casbook_gateway_certificate_left_seconds"))
        gateway.stop()
        gateway = host.start_gateway("--listen", host.gateway_endpoint, *issue_certificate(host, 87, 3))
        recording.record(6, when=lambda: recording.read('casbook_trouble{name="certificate_expiring"'))
        recording.expect_alert("CasbookCertificateExpiring", gateway=gateway.endpoint)
        recording.expect_nothing('ALERTS{name="certificate_expiring"}')

    def test_a_disk_that_fills(self):
        host = self.served_host()
        recording = self.record_sound(host)
        self.assertEqual(recording.read("casbook_disk_full_seconds"), 365 * 86400)
        # A forecast needs a day of history, so this lowers the daemon's own series.
        page = {series: str(29 * 86400) if series.startswith("casbook_disk_full_seconds") else value
                for series, value in recording.pages[host.address].items()}
        recording.add_minutes({host.address: page}, 16)
        recording.expect_alert("CasbookDiskFilling", book="till")

    def test_a_full_disk(self):
        if self.ran_in_namespaces():
            return
        host = Host(self)
        host.journal.mkdir(mode=0o700)
        run("mount", "-t", "tmpfs", "-o", "size=32m,mode=700", "tmpfs", host.journal)
        self.addCleanup(run, "umount", "--lazy", host.journal)
        open_accounts(host.start())
        recording = self.record_sound(host)
        with contextlib.suppress(OSError):
            (host.journal / "other").write_bytes(bytes(32 << 20))

        def pay_and_look():
            self.pay_many(host, 1000)
            return recording.read('casbook_journal_state{state="no_space"}')

        recording.record(when=pay_and_look)
        recording.expect_alert("CasbookDiskFull", instance=host.address)


class Groups(AlertScene):
    def test_a_move_that_cannot_end_and_a_group_that_stalls(self):
        need("etcd")
        etcd = Etcd(self)
        payer, payee = hosts = Host(self).start(), Host(self).start()
        gateways = [host.start_gateway("--listen", host.gateway_endpoint, "--etcd", etcd.url) for host in hosts]
        for number, gateway in enumerate(gateways, 1):
            payer.run(f"groups add {number} {gateway.endpoint} --etcd {etcd.url}")
        payer.run(f"groups apply --etcd {etcd.url}")
        for host, account in (payer, "alice"), (payee, "bob"):
            host.run("ledger open till EUR --scale 2")
            host.run(f"account open till {account} --ledger EUR --min-available none")
        payer.run("lease acquire till {alice}job --ttl 1h")
        recording = self.record_sound(payer)
        payer.run(f"groups apply --drain 1 --timeout 1s --etcd {etcd.url}", code=4)
        recording.record(6, when=lambda: recording.read("casbook_gateway_move_failing"))
        recording.expect_alert("CasbookMoveFailing")
        payer.run(f"groups cancel --etcd {etcd.url}")
        payee.daemon.pause()
        payer.run(f"pay redis://{gateways[0].endpoint} --id stuck --debit alice --credit bob --amount 1 --ledger EUR "
                  "--timeout 500ms", code=4)
        recording.record(3, when=lambda: recording.read("casbook_gateway_groups_unavailable")
                         and recording.read("casbook_gateway_oldest_crossing_seconds"))
        recording.expect_alert("CasbookGroupUnavailable")
        recording.expect_alert("CasbookPaymentStuck")


class Cluster(AlertScene):
    def start_majority(self, name=""):
        """Returns a cluster of three in which two hosts run, and the third host."""
        hosts = Group(Host(self, node) for node in (1, 2, 3))
        hosts.configure(name)
        running = Group(host.start() for host in hosts[:2])
        running.leader()
        return running, hosts[2]

    def record_loss_of_majority(self, sound, broken):
        recording = Recording(self, *sound, *broken)

        def count_leaders():
            return [recording.read("casbook_cluster_leads", *hosts) for hosts in (sound, broken)]

        recording.record(when=lambda: count_leaders() == [1, 1])
        broken.leader().daemon.end()
        recording.record(2, when=lambda: count_leaders() == [1, 0])
        return recording

    def test_one_of_two_clusters_loses_its_majority(self):
        east, _ = self.start_majority("east")
        west, _ = self.start_majority("west")
        recording = self.record_loss_of_majority(east, west)
        recording.expect_alert("CasbookNoLeader", cluster_id="west")
        recording.expect_nothing('ALERTS{alertname="CasbookNoLeader",cluster_id!="west"}')


    def test_one_of_two_groups_with_the_same_cluster_id_loses_its_majority(self):
        need("etcd")
        etcd = Etcd(self)
        groups = [self.start_majority()[0] for _ in range(2)]
        for number, group in enumerate(groups, 1):
            gateways = [host.start_gateway("--listen", host.gateway_endpoint, "--etcd", etcd.url) for host in group]
            group.run(f"groups add {number} {' '.join(each.endpoint for each in gateways)} --etcd {etcd.url}")
            for host in group:
                until(lambda: read_metric(host, f'casbook_group_info{{cluster_id="till",group_id="{number}"}}'))
        recording = self.record_loss_of_majority(*groups)
        recording.expect_alert("CasbookNoLeader", cluster_id="till", group_id="2")
        recording.expect_nothing('ALERTS{alertname="CasbookNoLeader",group_id!="2"}')

    def test_the_only_backup_of_a_cluster_is_deleted(self):
        running, _ = self.start_majority()
        open_accounts(running)
        running[0].run(f"backup till {self.folder}/backup")
        recording = Recording(self, *running)
        recording.record(62, when=lambda: recording.read("casbook_backup_age_seconds"))
        recording.expect_nothing('ALERTS{alertname="CasbookBackupOld"}')
        shutil.rmtree(self.folder / "backup")
        recording.record(62, when=lambda: not recording.read("casbook_backup_age_seconds"))
        recording.expect_alert("CasbookBackupOld", cluster_id="till")

    def test_a_follower_that_has_stopped(self):
        group = self.served_group()
        recording = Recording(self, *group)
        recording.record(when=lambda: not recording.read('casbook_trouble{name="node_silent"'))
        stopped = group.follower()
        stopped.daemon.end()
        group.run(payment("missed"))
        silence = f'casbook_trouble{{name="node_silent",subject="{stopped.node}"'
        recording.record(8, when=lambda: recording.read("casbook_cluster_leads") and recording.read(silence))
        recording.expect_alert("CasbookHostLagging", node=str(stopped.node))
        recording.expect_alert("CasbookWarning", name="node_silent")

    def test_a_host_with_another_key(self):
        running, stranger = self.start_majority()
        recording = self.record_sound(running[0])
        stranger.run(f"cluster keygen {self.folder}/other")
        stranger.config.write_text(stranger.config.read_text().replace(f"{self.folder}/key", f"{self.folder}/other"))
        stranger.start()
        recording.record(2, when=lambda: recording.read('casbook_trouble{name="other_key"'))
        recording.expect_alert("CasbookError", name="other_key")

    def test_a_follower_with_a_slow_disk(self):
        strace = need("strace")
        running, slow = self.start_majority()
        open_accounts(running)
        # Without io_uring the daemon calls fdatasync, which strace can delay. With -D the daemon stays our child.
        slow.launch(strace, "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=io_uring_setup,fdatasync",
                    "-e", "inject=io_uring_setup:error=ENOSYS", "-e", "inject=fdatasync:delay_exit=300ms")
        slow.daemon.await_words("event=serving")
        recording = self.record_sound(slow)
        for id in range(4):
            syncs = read_metric(slow, "casbook_journal_sync_seconds_count")
            running.run(payment(id))
            until(lambda: read_metric(slow, "casbook_journal_sync_seconds_count") > syncs, slow.daemon.said)
            recording.record(3)
        recording.expect_alert("CasbookSlowDisk", instance=slow.address)

    def test_a_bit_that_flips_in_the_memory_of_the_leader(self):
        group = self.served_group(cluster_keys="rebuild_diverged = false")
        group.run(LARGE_PAYMENT)
        recording = self.record_sound(*group)
        pay_from_flipped_balance(group)
        recording.record(when=lambda: recording.read("casbook_cluster_diverged"))
        recording.expect_alert("CasbookDiverged", book="till")

    def test_a_flipped_bit_that_is_repaired_between_two_scrapes(self):
        group = self.served_group()
        group.run(LARGE_PAYMENT)
        recording = self.record_sound(*group)
        victim = group.follower()
        flip_bit(victim, "balance till alice")
        victim.daemon.await_words("event=quarantine_ended")
        recording.record()
        self.assertEqual(recording.read("casbook_cluster_diverged"), 0)
        recording.expect_alert("CasbookDiverged", instance=victim.address)


main()
