"""Starting, stopping and checking a book by its name, and the answers to a new user's mistakes."""
import json
import os
import pty
import re
import signal
import subprocess

from machine import Machine
from scene import BUILD, Host, Process, Scene, main, open_accounts, payment, until

OPEN_ACCOUNTS = "casbook ledger open shop EUR --scale 2; casbook account open shop bank alice --ledger EUR --min-available none"
PAY = "pay shop --id 1 --debit bank --credit alice --amount 1 --durable"


class ByName(Scene):
    def setUp(self):
        super().setUp()
        self.machine = Machine(self)
        self.ask("init shop")

    def type(self, script, code=0):
        return self.machine.type(script, user="ann", code=code)

    def ask(self, line, code=0):
        return self.machine.ask(line, user="ann", code=code)

    def is_running(self, pid):
        return self.type(f"grep -q '^State:.[^Z]' /proc/{pid}/status", code=None).returncode == 0

    def test_one_command_starts_both_programs_and_one_stops_them(self):
        started = self.ask("serve shop --background --gateway")
        daemon, gateway = started["pid"], started["gateway_pid"]
        status = self.ask("status shop")
        self.assertEqual((status["daemon_pid"], status["gateways"]),
                         (daemon, [{"address": "127.0.0.1:7379", "pid": gateway}]))
        self.type(OPEN_ACCOUNTS)
        self.assertFalse(self.ask(PAY)["replayed"])

        self.assertEqual(self.ask("stop shop"), {"stopped": "shop", "daemon": daemon, "gateways": [gateway]})
        self.assertEqual([pid for pid in (daemon, gateway) if self.is_running(pid)], [])
        status = self.ask("status shop")
        self.assertEqual((status["daemon_pid"], status["gateways"], status["journal"]["state"]), (None, [], "stopped"))
        self.assertEqual(self.ask("stop shop"), {"stopped": "shop", "daemon": None, "gateways": []})
        self.assertEqual(self.ask("stop shpo", 3)["outcome"], "book_missing")

        self.ask("serve shop --background")
        self.assertTrue(self.is_running(self.ask("gateway shop --background")["pid"]))
        self.assertTrue(self.ask(PAY.replace("shop", "shop.toml"))["replayed"])

    def test_a_gateway_that_has_outlasted_its_daemon_is_kept(self):
        started = self.ask("serve shop --background --gateway")
        self.type(f"kill -KILL {started['pid']}")
        until(lambda: not self.is_running(started["pid"]))
        self.assertNotIn("gateway_pid", self.ask("serve shop --background --gateway"))
        self.assertEqual(self.ask("stop shop")["gateways"], [started["gateway_pid"]])

    def test_a_gateway_that_cannot_start_leaves_no_daemon(self):
        for key, words in ('timeout = "1y"', "timeout"), ('socket = "/none/socket"', "/none/socket"):
            self.type(f"cp shop.toml wrong.toml; echo '{key}' >>wrong.toml")
            refused = self.type("casbook serve wrong --background --gateway", code=None)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(words, refused.stderr)
            self.assertIsNone(self.ask("stop wrong.toml")["daemon"])

    def test_stop_signals_no_unrelated_process_or_other_users_daemon(self):
        daemon = self.ask("serve shop --background")["pid"]
        stranger = int(self.type("sleep 600 </dev/null >/dev/null 2>&1 & echo $!").stdout)
        self.type(f"printf {stranger} >shop.journal/lock")  # as a daemon in another container would
        self.assertIn("cannot see the daemon", self.ask("stop shop", 3)["detail"])
        self.assertTrue(self.is_running(stranger) and self.is_running(daemon))

        self.machine.type("casbook init till; systemctl start casbook@till")
        self.assertEqual(self.ask("stop till", 3)["outcome"], "no_permission")
        self.assertIsNotNone(self.machine.ask("stop till")["daemon"])

    def test_stop_reports_a_daemon_that_does_not_end(self):
        daemon = self.ask("serve shop --background")["pid"]
        self.type(f"kill -STOP {daemon}")
        self.assertEqual(self.ask("stop shop --timeout 100ms", 1)["outcome"], "wait_timeout")

    def test_a_name_must_stand_for_one_file(self):
        self.assertIn("casbook init other", self.type("casbook serve other", code=3).stderr)
        self.machine.type("mkdir /etc/casbook; cp /home/ann/shop.toml /etc/casbook")
        self.assertIn("both shop.toml and /etc/casbook/shop.toml", self.type("casbook serve shop", code=2).stderr)

    def test_the_check_covers_the_gateway(self):
        self.assertEqual(self.type("casbook serve --check shop").stderr, "")
        for edit, code, words in [("echo 'lisen = 1' >>", 2, r"edited.toml:\d+: gateway.lisen: unknown key"),
                                  ("echo 'max_clients = 0' >>", 2, "the gateway cannot start: max_clients"),
                                  ("sed -i s/shop.users/none.users/", 3, "none.users"),
                                  ("printf 'tls_key = \"k\"\\ntls_certificate = \"none.pem\"' >>", 2, "none.pem")]:
            with self.subTest(edit):
                self.type(f"cp shop.toml edited.toml; {edit} edited.toml")
                self.assertRegex(self.type("casbook serve --check edited", code=code).stderr, words)

    def test_an_edited_key_without_effect_is_reported(self):
        self.assertEqual(self.type("casbook serve shop --background --gateway; casbook serve --check shop").stderr, "")
        self.type("""sed -i -e 's/^sessions = .*/sessions = 7/' -e 's/^accounts = .*/accounts = 10/' shop.toml""")
        for line in "casbook serve --check shop", "casbook stop shop; casbook serve shop --background":
            warnings = self.type(line).stderr
            self.assertEqual(re.findall(r"warning: (\S+ = \S+) has no effect", warnings), ["arena.sessions = 7"])
        self.assertIn("casbook resize shop --sessions 7", warnings)
        self.assertEqual(self.type("grep -c event=limit_kept shop.journal.log").stdout, "1\n")

    def test_only_the_admin_opens_accounts_and_only_the_default_user_pays(self):
        self.ask("serve shop --background --gateway")
        admin = "REDISCLI_AUTH=$(<shop.admin-password) casbook {} redis://admin@127.0.0.1 {}"
        default = "REDISCLI_AUTH=$(<shop.password) casbook {} redis://127.0.0.1 {}"
        self.type(admin.format("ledger open", "EUR --scale 2"))
        for command, options, allowed, refused in [
                ("account open", "bank alice --ledger EUR --min-available none", admin, default),
                ("pay", "--id 1 --debit bank --credit alice --amount 1", default, admin)]:
            self.assertIn("no_permission", self.type(refused.format(command, options), code=3).stderr)
            self.type(allowed.format(command, options))
        self.assertEqual(self.type("stat -c %a shop.admin-password").stdout, "600\n")

    def test_status_shows_the_limits_that_bind(self):
        self.ask("serve shop --background")
        self.machine.type("mount -o remount,size=3g /dev/shm")
        status = self.ask("status shop")
        in_memory, on_disk = map(int, self.type("df -B1 --output=avail /dev/shm . | tail -n 2").stdout.split())
        self.assertAlmostEqual(status["memory_free_bytes"], in_memory, delta=1 << 20)
        self.assertAlmostEqual(status["disk_free_bytes"], on_disk, delta=on_disk / 4)  # other tests use that disk
        self.assertIsNone(status["backup_age_seconds"])
        until(lambda: re.search(r"accounts +0 of \d+ \(grows by itself\)", self.type("casbook status shop").stdout))
        self.assertNotIn("payment entries", self.type("casbook status shop").stdout)
        self.ask("backup shop backup")
        self.assertLess(self.ask("status shop")["backup_age_seconds"], 600)

    def test_the_changes_that_a_restore_has_dropped_are_listed_with_their_accounts(self):
        self.type(f"casbook serve shop --background; {OPEN_ACCOUNTS}; casbook backup shop backup")
        self.type(f"casbook {PAY}; casbook account freeze shop alice --debits; casbook stop shop")
        self.assertIn("--replace", self.type("casbook restore backup --dir shop.journal", code=3).stderr)
        restored = self.ask("restore backup --replace shop --drop-after 0")
        self.assertRegex(restored["as_of"], r"^20\d\d-.*Z$")
        self.assertNotIn("as_of", self.ask("restore shop.journal --dir copy"), "its checkpoint is younger than its state")
        dump = f"casbook journal dump {restored['old_journal']} --from {restored['position']}"
        self.assertRegex(self.type(f"{dump} --names").stdout, r"payment +1 +bank -> alice .*\n.* change_account +alice +now ledger=EUR .* frozen=debits ")
        self.type(f"casbook serve shop --background; casbook journal carry-over shop {restored['old_journal']}")
        self.assertEqual(self.ask("balance shop alice")["available"], "1.00")


class Cluster(Scene):
    def test_edited_members_are_reported(self):
        host = self.served_group().leader()
        self.assertEqual(host.run(f"serve --check {host.config}").stderr, "")
        other = 1 + host.node % 3
        host.config.write_text(re.sub(rf"\bid = {other}\b", "id = 9", host.config.read_text()))
        self.assertIn("cluster.nodes differs from the members", host.run(f"serve --check {host.config}").stderr)

    def test_the_gateway_waits_for_the_book_of_a_rebooted_host(self):
        host = self.served_group().follower()
        host.configure("[gateway]")
        host.run(f"stop {host.config}")
        host.run("destroy till --yes")
        self.addCleanup(host.run, f"stop {host.config}")
        started, = host.ask(f"serve {host.config} --background --gateway")
        self.assertEqual([gateway["pid"] for gateway in host.ask("status till")[0]["gateways"]],
                         [started["gateway_pid"]])

    def test_the_status_of_a_dead_leader_says_that_it_is_out_of_date(self):
        host = self.served_group().leader()
        self.assertEqual(host.run("cluster status till").stderr, "")
        host.daemon.end()
        self.assertIn("daemon is not running (dead)", host.run("cluster status till").stderr)
        self.assertIn("start it", host.run("health till", 1).stdout)

    def test_a_named_dump_reaches_across_a_resize(self):
        group = self.served_group()
        group.run(payment("before"))
        group.run("resize till --accounts 9000")
        group.run(payment("after", to="bob"))
        host = group.leader()
        position = host.ask("payment show till after")[0]["position"]
        dump = f"journal dump {host.journal} --names --json --from"
        listed = until(lambda: host.run(f"{dump} {position}").stdout)
        self.assertEqual([posting["account"] for posting in json.loads(listed.splitlines()[0])["payment"]["postings"]],
                         ["bank", "bob"])
        records = map(json.loads, host.run(f"{dump} 1").stdout.splitlines())
        self.assertEqual([record["payment"]["postings"][1]["account"] for record in records if "payment" in record],
                         ["alice", "bob"])


class Mistakes(Scene):
    def test_an_option_is_not_taken_for_a_missing_value(self):
        host = self.served_host()
        accounts = "--debit bank --credit alice --amount 1"
        for line, option in [(f"pay till {accounts} --id --durable", "--id"),
                             (f"pay till --id {accounts}", "--id"),
                             (f"pay till --id 1 {accounts} --reference --timeout=1s", "--reference"),
                             (f"payment link till --step 'pay {accounts} --id --balancing'", "--id")]:
            with self.subTest(line):
                self.assertIn(f"{option}: expected a value, got the option", host.run(line, 2).stderr)
        self.assertEqual(host.ask("balance till alice")[0]["available"], "0.00")
        receipt, = host.ask(f"pay till {accounts} --id=--durable --reference --thanks")
        self.assertEqual((receipt["id"], receipt["reference"]), ("--durable", "--thanks"))

    def test_the_words_of_other_programs_lead_to_the_right_ones(self):
        host = Host(self)
        for line, meant in [("account create till a", "casbook account open?"), ("start till", "casbook serve?"),
                            ("hold create till", "casbook hold place?"), ("restart till", "casbook stop"),
                            ("pay till --id 1 --from a --credit b", "--debit?"),
                            ("pay till --id 1 --debit a --to b", "--credit?")]:
            with self.subTest(line):
                self.assertIn(meant, host.run(line, 2).stderr)


class Progress(Scene):
    def test_a_long_command_shows_progress_on_a_terminal_only(self):
        open_accounts(host := Host(self).start())
        host.daemon.pause()
        self.addCleanup(host.daemon.send_signal, signal.SIGCONT)
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        piped = Process(self, BUILD / "casbook", "backup", "till", self.folder / "piped", env=host.env)
        with subprocess.Popen([BUILD / "casbook", "backup", "till", self.folder / "shown"], env=host.env,
                              stdout=terminal, stderr=terminal) as shown:
            os.close(terminal)
            text = b""
            while b"casbook backup: 2 s" not in text:
                text += os.read(screen, 4096)
            host.daemon.send_signal(signal.SIGCONT)
            while b"copied bytes" not in text:
                text += os.read(screen, 4096)
        self.assertEqual((shown.returncode, piped.wait()), (0, 0))
        self.assertRegex(text, rb" s[^\r]*\r\x1b\[Kcheckpoint ", "the line is cleared before the output")
        self.assertNotIn("casbook backup:", piped.said())


main()
