"""A host that runs but cannot do its part says so in `casbook health` and /readyz, until the fault is gone."""
import os
import re
import shutil
import signal
import time
import urllib.error
from pathlib import Path

from recorded_metrics import read_metric
from scene import Group, Host, Process, Scene, issue_certificate, main, need, open_accounts, payment, run, until
from small_table import SmallHost

DAY = 86400


def read_readiness(host):
    try:
        return host.get("/readyz")
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.read().decode()


def read_tracer(process):
    return int(re.findall(r"TracerPid:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())[0])


class HealthScene(Scene):
    def await_trouble(self, host, name, kind):
        """Waits until `health` lists the trouble as that kind, and returns the exit status."""
        def look():
            done = host.run("health till --json", None)
            return re.search(rf'"{kind}": ?\[[^\]]*"{name}: ', done.stdout) and done

        return until(look, host.daemon.said).returncode

    def await_recovery(self, host, name):
        until(lambda: (done := host.run("health till", None)).returncode == 0 and name not in done.stdout
              and read_readiness(host).startswith("ready"), host.daemon.said)


class Certificate(HealthScene):
    def test_the_warning_follows_the_certificate_that_the_gateway_has_loaded(self):
        host = self.served_host()
        gateway = host.start_gateway("--listen", host.gateway_endpoint, *issue_certificate(host, 80, 10))
        self.assertEqual(self.await_trouble(host, "certificate_expiring", "warnings"), 0)
        self.assertRegex(read_readiness(host), rf"^ready\n(.*\n)*certificate_expiring: .*{gateway.endpoint}")
        self.assertAlmostEqual(read_metric(host, "casbook_gateway_certificate_left_seconds") / DAY, 10, delta=0.1)

        def reload(days_past, days_left):
            issue_certificate(host, days_past, days_left)
            gateway.send_signal(signal.SIGHUP)

        # A new certificate with a short lifetime, and an old one with more than 30 days left.
        for days in (0.1, 0.9), (3000, 40):
            reload(90, -1)
            self.assertEqual(self.await_trouble(host, "certificate_expired", "problems"), 1)
            reload(*days)
            self.await_recovery(host, "certificate")
        reload(80, 10)
        self.await_trouble(host, "certificate_expiring", "warnings")
        gateway.end()
        self.await_recovery(host, "certificate")

    def test_a_chain_ends_with_its_first_certificate_to_expire(self):
        host = self.served_host()
        issue_certificate(host, 360, 5)
        intermediate = (host.folder / "tls.pem").read_text()
        options = issue_certificate(host, 1, 89)
        with (host.folder / "tls.pem").open("a") as chain:
            chain.write(intermediate)
        host.start_gateway("--listen", host.gateway_endpoint, *options)
        self.await_trouble(host, "certificate_expiring", "warnings")
        self.assertAlmostEqual(read_metric(host, "casbook_gateway_certificate_left_seconds") / DAY, 5, delta=0.1)

    def test_a_revocation_list_is_watched(self):
        host = self.served_host()
        options = issue_certificate(host, 1, 89)

        def publish(days_past, days_left):
            last, next = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * DAY))
                          for days in (-days_past, days_left))
            return run(*"openssl ca -config ca.cnf -cert tls.pem -keyfile tls.key -gencrl".split(),
                       "-crl_lastupdate", last, "-crl_nextupdate", next, cwd=host.folder).stdout

        (lists := host.folder / "crl.pem").write_text(publish(6, 1))
        gateway = host.start_gateway("--listen", host.gateway_endpoint, *options,
                                     "--tls-client-ca", host.folder / "tls.pem", "--tls-client-crl", lists)
        self.assertEqual(self.await_trouble(host, "revocation_list_expiring", "warnings"), 0)
        lists.write_text(publish(8, -1))
        gateway.send_signal(signal.SIGHUP)
        self.assertEqual(self.await_trouble(host, "revocation_list_expired", "problems"), 1)
        lists.write_text(publish(8, -1) + publish(1, 6))
        gateway.send_signal(signal.SIGHUP)
        self.await_recovery(host, "revocation_list")

    def test_the_authorities_of_clients_and_of_other_groups_are_watched(self):
        host = self.served_host()
        for option, days_left, trouble, kind in (("--tls-client-ca", 5, "authority_expiring", "warnings"),
                                                 ("--peer-ca", -1, "authority_expired", "problems")):
            issue_certificate(host, 360, days_left)
            authority = shutil.copy(host.folder / "tls.pem", host.folder / "ca.pem")
            host.start_gateway("--listen", host.gateway_endpoint, *issue_certificate(host, 1, 89), option, authority)
            self.await_trouble(host, trouble, kind)
            host.gateway.end()
            self.await_recovery(host, "authority")


class Frozen(HealthScene):
    def test_an_idle_host_whose_daemon_is_paused(self):
        hosts = self.served_host(), self.served_group().follower()
        for host in hosts:
            host.run("checkpoint till")
            self.await_recovery(host, "paused")
            host.daemon.pause()
        for host in hosts:
            until(lambda: "is paused" in host.run("health till", None).stdout)
            host.run("health till", 1)
            host.daemon.send_signal(signal.SIGCONT)
            self.await_recovery(host, "paused")


class TableOfIds(HealthScene):
    def test_a_table_of_ids_that_a_spill_will_empty_is_no_trouble(self):
        open_accounts(host := SmallHost(self).start())
        host.daemon.end()
        rows = "".join(f"p{n},bank,bob,1,EUR\n" for n in range(950))
        (self.folder / "rows.csv").write_text("payment_id,debit_account,credit_account,amount,ledger\n" + rows)
        host.run(f"apply till {self.folder}/rows.csv --memory")
        self.assertNotIn("window", host.run("health till", 1).stdout)
        host.start()
        until(host.list_runs, host.daemon.said)
        until(lambda: host.run("health till", None).returncode == 0, host.daemon.said)


class Cluster(HealthScene):
    def make_group(self):
        group = Group(Host(self, node) for node in (1, 2, 3))
        group.configure()
        return group

    def test_a_stopped_archive(self):
        group = self.make_group()
        open_accounts(Group(host.start() for host in group))
        host = group.follower()
        archive = host.journal / "archive"
        unmounted = archive.rename(host.folder / "unmounted")
        archive.symlink_to(host.folder / "missing")
        until(lambda: host.run("balance till bob", None).returncode == 0)
        host.run("checkpoint till")
        self.assertEqual(self.await_trouble(host, "archive_failed", "problems"), 1)
        self.assertIn("archive_failed: ", read_readiness(host))
        archive.unlink()
        unmounted.rename(archive)
        host.run("checkpoint till")
        self.await_recovery(host, "archive_failed")

    def test_a_follower_whose_disk_hangs(self):
        strace = need("strace"), "-f", "-o", "/dev/null"
        *others, slow = self.make_group()
        running = Group(host.start() for host in others)
        open_accounts(running)
        # Without io_uring the daemon calls fdatasync, which strace can delay. With -D the daemon stays our child.
        slow.launch(*strace, "-D", "-I", "1", "-e", "inject=io_uring_setup:error=ENOSYS")
        slow.daemon.await_words("event=serving")
        os.kill(read_tracer(slow.daemon), signal.SIGTERM)
        until(lambda: read_tracer(slow.daemon) == 0)
        hang = Process(self, *strace, "-e", "inject=fdatasync:delay_enter=1000s", "-p", slow.daemon.pid)
        until(lambda: "attached" in hang.said() or hang.poll() is not None)
        if hang.poll() is not None:
            self.skipTest(hang.said())
        running.run(payment("unsynced"))
        self.assertEqual(self.await_trouble(slow, "disk_stalled", "problems"), 1)
        self.assertRegex(read_readiness(slow), r"^not ready: (.*\n)+disk_stalled: ")
        leader = running.leader()
        self.assertEqual(self.await_trouble(leader, "node_lagging", "warnings"), 0)
        self.assertIn(f"node_lagging: node {slow.node} ", read_readiness(leader))
        hang.end()
        self.await_recovery(slow, "disk_stalled")
        self.await_recovery(leader, "node_lagging")

    def test_a_host_that_cannot_fetch_its_copy(self):
        *others, late = self.make_group()
        running = Group(host.start() for host in others)
        open_accounts(running)
        # Each start begins a segment, and two checkpoints let the segments before them go.
        for number in range(3):
            for host in running:
                host.daemon.stop()
                host.start()
            running.run(payment(number))
            for host in running:
                until(lambda: f'"{number + 1}.00"' in host.run("balance till alice --json", None).stdout)
                host.run("checkpoint till")
        for host in running:
            until(lambda: not (host.journal / f"segment-{1:020}").exists(), host.daemon.said)
            host.daemon.pause()
        late.start().daemon.await_words("event=started")
        obstacle = late.journal / "received.obstacle/file"  # a copy first removes the remains of an earlier one
        obstacle.mkdir(parents=True)
        for host in running:
            host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(self.await_trouble(late, "catch_up_failing", "problems"), 1)
        self.assertRegex(read_readiness(late), r"^not ready: (.*\n)+catch_up_failing: ")
        shutil.rmtree(obstacle.parent)
        late.daemon.await_words("event=copy_installed")
        self.await_recovery(late, "catch_up_failing")


main()
