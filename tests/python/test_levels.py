"""Every command waits for the book's best level, for reads too, or exits with status 4."""
import itertools
import json
import signal
import subprocess

from payment_files import HEADER
from scene import BUILD, Host, Scene, main, need, open_accounts, run, until


class Levels(Scene):
    def setUp(self):
        super().setUp()
        self.numbers = itertools.count()

    def commands(self):
        """Returns a line for each paying command. Together they give alice 10.00."""
        n = next(self.numbers)
        (self.folder / f"{n}.csv").write_text(
            f"{HEADER},reference\nf{n},bank,alice,1,EUR,{n}\ng{n},bank,alice,2,EUR,{n}\n")
        return [f"pay till --id p{n} --debit bank=5 --credit alice=5",
                f"refund till p{n} --id r{n} --amount 1",
                f"payment link till --pay a{n},bank,bob,1,EUR --pay b{n},bob,alice,1,EUR",
                f"hold place till --id h{n} --debit bank --amount 2 --ttl 1h",
                f"hold capture till h{n} --id c{n} --credit alice",
                f"hold place till --id v{n} --debit bank --amount 2 --ttl 1h",
                f"hold void till v{n}",
                "hold expire till",
                f"apply till {self.folder}/{n}.csv"]

    def expect_level(self, host, options, level):
        for line in self.commands():
            done = host.run(f"{line} {options} --json")
            self.assertEqual({json.loads(each)["level"] for each in done.stdout.splitlines()}, {level}, line)
            self.assertEqual(done.stderr, "", line)

    def reboot(self, host):
        host.daemon.end()
        for path in host.shm.iterdir():
            path.unlink()
        host.start()

    def test_answers_are_durable_by_default(self):
        host = self.served_host()
        self.expect_level(host, "--timeout 60s", "durable")
        self.expect_level(host, "--durable --timeout 60s", "durable")
        refusal = host.ask("pay till --id x --debit bob=1 --credit alice=1 --timeout 60s", 1)[0]
        self.assertEqual((refusal["outcome"], refusal["level"]), ("insufficient_available", "durable"))
        self.reboot(host)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "20.00")

    def test_the_command_waits_while_the_daemon_lives(self):
        host = self.served_host()
        host.daemon.send_signal(signal.SIGSTOP)
        self.expect_level(host, "--memory --timeout 10m", "memory")
        for line in self.commands():
            host.run(line + " --timeout 100ms", 4)
        required = host.ask(self.commands()[-1] + " --timeout 100ms", 4)[0]
        self.assertEqual((required["executed"], required["unanswered"], required["level"]), (0, 2, "none"))

        def balance():
            return float(host.ask("balance till alice --memory")[0]["available"])

        # The file that waits comes last, because it keeps its turn.
        lines, before = self.commands(), balance()
        waiting = [host.spawn(f"{line} --timeout 10m --json") for line in (lines[0], lines[-1])]
        until(lambda: balance() == before + 8)
        waiting.append(host.spawn("hold expire till --timeout 10m --json"))
        reading = host.spawn("balance till alice --timeout 10m --json")
        for line in self.commands()[:-1]:
            host.run(line + " --timeout 100ms", 4)
        self.assertEqual([each.poll() for each in (*waiting, reading)], [None] * 4)
        host.daemon.send_signal(signal.SIGCONT)
        for each in waiting:
            self.assertEqual((each.wait(), json.loads(each.said())["level"]), (0, "durable"))
        self.assertEqual(reading.wait(), 0)

    def test_a_caller_spins_only_if_the_daemon_says_so_and_then_sleeps(self):
        host = self.served_host()
        text = host.config.read_text()
        self.assertFalse(self.spins(host))
        host.daemon.end()
        host.config.write_text(text + "journal.spin_us = 10001\n")
        self.assertIn("journal.spin_us: expected 0 to 10000", host.run(f"serve {host.config} --check", 2).stderr)
        host.config.write_text(text + "journal.spin_us = 10000\n")
        host.start()
        self.assertTrue(self.spins(host))
        self.expect_level(host, "--durable --timeout 60s", "durable")
        self.reboot(host)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "12.00")

    def spins(self, host):
        """Pays 1.00 while the daemon is paused. Returns whether the caller polled before it slept."""
        trace = self.folder / "calls"
        host.daemon.pause()
        done = run(need("strace"), "-o", trace, "-e", "trace=sched_yield,futex", BUILD / "casbook", "pay", "till",
                   "--dir", host.shm, "--id", f"s{next(self.numbers)}", "--debit", "bank=1", "--credit", "alice=1",
                   "--timeout", "1s", "--json", code=4)
        host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(json.loads(done.stdout)["outcome"], "outcome_unknown")
        before_sleep, sleep, _ = trace.read_text().partition("FUTEX_WAIT_BITSET,")
        self.assertTrue(sleep)
        return "sched_yield" in before_sleep

    def test_without_the_daemon_nothing_changes_unless_memory_is_named(self):
        for end in signal.SIGKILL, signal.SIGTERM:
            host = self.served_host()
            paid = self.commands()[0]
            host.run(paid + " --timeout 60s")
            host.daemon.end(end)
            position = host.ask("status till")[0]["position"]
            for line in paid, *self.commands(), "account freeze till bob", "ledger open till CZK --scale 2":
                self.assertEqual(host.ask(line, 4)[0]["outcome"], "level_unavailable", line)
            self.assertEqual(host.ask("status till")[0]["position"], position)
            self.assertEqual(host.ask("balance till alice")[0]["available"], "5.00")
            if end == signal.SIGKILL:
                self.expect_level(host, "--memory", "memory")

    def test_a_read_never_shows_what_a_reboot_can_undo(self):
        host = self.served_host()
        users = self.folder / "users"
        users.write_text("default nopass read pay manage lease settings\n")
        users.chmod(0o600)
        url = "redis://" + host.start_gateway("--listen", host.gateway_endpoint, "--users", users).endpoint
        host.run("config set till app.x=1")
        host.daemon.end()
        for line in self.commands():
            host.run(line + " --memory")
        for book in "till", url:
            for line in ("balance {} alice", "account show {} alice", "account list {}", "payment show {} p0",
                         "hold show {} h0", "hold list {}", "history {} alice", "statement {} alice", "lease list {}",
                         "payment search {}", "ledger list {}", "config get {} app.x", "file list {}",
                         f"apply {{}} {self.folder}/0.csv --check"):
                with self.subTest(line.format(book)):
                    host.run(line.format(book) + " --timeout 200ms", 4)
                    host.run(line.format(book) + " --memory --timeout 60s")
        host.run("log till --csv", 4)
        host.run("log till", 4)
        host.run("status till")
        host.run(f"journal verify {host.journal}")

    def test_no_lease_counts_as_ended_while_a_reboot_would_bring_it_back(self):
        host = self.served_host()
        token = host.ask("lease acquire till night --ttl 1h")[0]["token"]
        host.daemon.end()
        lines = [f"lease {verb} till night --token {token}" for verb in ("release", "revoke --grace 0s", "renew --ttl 1h")]
        for line in lines[0], *lines, f"lease watch till night --token {token}", "lease watch till night":
            host.run(line, 4)
        host.reboot().run(lines[0])
        for line in lines:
            host.run(line, 1)

    def test_a_stale_follower_does_not_call_a_lease_free(self):
        group = self.served_group()
        stale = group.follower()
        stale.daemon.stop()
        group.run("lease acquire till night --ttl 1h")
        stale.run("lease watch till night --timeout 200ms", 4)
        stale.run("lease watch till night --memory", 1)

    def test_a_book_without_a_journal_has_memory_as_its_best_level(self):
        host = Host(self)
        host.run("create till --accounts 16 --payments 2000 --records 64")
        open_accounts(host)
        self.expect_level(host, "", "memory")
        self.assertIn("--quorum", host.run(self.commands()[-1] + " --quorum", 2).stderr)
        host.run(self.commands()[0] + " --memory --durable", 2)
        for line in self.commands()[0], "balance till alice":
            self.assertEqual(host.ask(line + " --durable", 4)[0]["outcome"], "level_unavailable")

    def test_a_script_destroys_payments_that_no_journal_has_only_with_consent(self):
        bare = Host(self)
        bare.run("create till --accounts 16 --payments 2000 --records 64")
        open_accounts(bare)
        served = self.served_host()
        served.daemon.end()
        for host in bare, served:
            host.run(self.commands()[0] + " --memory")
            self.assertIn("--yes", host.run("destroy till", 2, stdin=subprocess.DEVNULL).stderr)
            self.assertEqual(host.ask("balance till alice --memory")[0]["available"], "5.00")
            host.run("destroy till --yes")

    def test_a_host_without_a_majority_reads_only_with_memory(self):
        group = self.served_group()
        for number, host in enumerate(group, 1):
            group.run(f"pay till --id {number} --debit bank=1 --credit alice=1 --timeout 30s")
            self.assertEqual(until(lambda: host.ask("balance till alice", None)[0].get("available")), f"{number}.00")
        leader = group.leader()
        for host in group:
            if host is not leader:
                host.daemon.end()
        self.assertIn("--memory", leader.run("balance till alice --timeout 200ms", 4).stderr)
        until(lambda: leader.ask("balance till alice --memory", None)[0].get("available") == "3.00")

    def test_a_cluster_has_both_levels(self):
        group = self.served_group()
        for option, level in ("", "durable"), ("--memory", "memory"):
            lines = self.commands()
            for line in lines[0], lines[-1]:
                ask = lambda: group.leader().ask(f"{line} {option} --timeout 30s", None)[0]
                until(lambda: ask().get("level") == level, ask)


if __name__ == "__main__":
    main()
