"""Every paying command waits for the book's best level, and prints the level reached."""
import itertools
import json
import signal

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

    def expect_level(self, host, options, level, warning=None):
        for line in self.commands():
            done = host.run(f"{line} {options} --json")
            self.assertEqual({json.loads(each)["level"] for each in done.stdout.splitlines()}, {level}, line)
            if warning:
                self.assertIn(f"warning: the level reached is {level}, not durable ({warning}", done.stderr, line)
            else:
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
        lines = self.commands()
        waiting = [host.spawn(f"{line} --timeout 10m --json") for line in (lines[0], lines[-1])]
        until(lambda: host.ask("balance till alice")[0]["available"] == "8.00")
        self.expect_level(host, "--memory --timeout 10m", "memory")
        self.expect_level(host, "--timeout 100ms", "memory", "no confirmation within 100ms")
        required = host.ask(self.commands()[-1] + " --durable --timeout 100ms", 4)[0]
        self.assertEqual((required["executed"], required["unanswered"], required["level"]), (0, 2, "none"))
        self.assertEqual([each.poll() for each in waiting], [None, None])
        host.daemon.send_signal(signal.SIGCONT)
        for each in waiting:
            self.assertEqual((each.wait(), json.loads(each.said())["level"]), (0, "durable"))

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
                   "--timeout", "1s", "--json")
        host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(json.loads(done.stdout)["level"], "memory")
        before_sleep, sleep, _ = trace.read_text().partition("FUTEX_WAIT_BITSET,")
        self.assertTrue(sleep)
        return "sched_yield" in before_sleep

    def test_without_the_daemon_a_lower_level_is_a_warning(self):
        host = self.served_host()
        durable = self.commands()[-1]
        host.run(durable + " --timeout 60s")
        host.daemon.end()
        self.expect_level(host, "--timeout 10m", "memory", "the daemon has died")
        self.assertEqual(host.ask(durable)[0]["level"], "durable")
        for line in self.commands()[0], *self.commands()[-2:]:
            self.assertEqual(host.ask(line + " --durable", 1)[0]["outcome"], "level_unavailable")
        self.assertEqual(host.ask("balance till alice")[0]["available"], "13.00")

    def test_a_book_without_a_journal_has_memory_as_its_best_level(self):
        host = Host(self)
        host.run("create till --accounts 16 --payments 2000 --records 64")
        open_accounts(host)
        self.expect_level(host, "", "memory")
        self.assertEqual(host.ask(self.commands()[-1] + " --quorum", 1)[0]["outcome"], "level_unavailable")
        host.run(self.commands()[0] + " --memory --durable", 2)

    def test_a_cluster_has_all_three_levels(self):
        group = self.served_group()
        for option, level in ("", "durable"), ("--quorum", "quorum"), ("--memory", "memory"):
            lines = self.commands()
            for line in lines[0], lines[-1]:
                ask = lambda: group.leader().ask(f"{line} {option} --timeout 30s", None)[0]
                until(lambda: ask().get("level") == level, ask)


if __name__ == "__main__":
    main()
