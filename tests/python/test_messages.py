"""Messages that keep a user from losing money, or that name the next step."""
import shutil
from pathlib import Path

from payment_files import HEADER, FileScene
from scene import Etcd, Host, Scene, main, payment, until


def rows(*amounts, separator=";"):
    lines = [HEADER.split(","), *([f"p{i}", "bank", "alice", f'"{each}"', "EUR"] for i, each in enumerate(amounts))]
    return "".join(separator.join(line) + "\n" for line in lines)


def list_sockets(folder, names):
    return [name for name in names if Path(folder, name).is_socket()]


class Files(FileScene):
    def test_an_amount_that_contradicts_the_option_refuses_the_file(self):
        for option, other, contrary in [("point", "1,000", "1,50"), ("point", "1.000", "1.250.000"), ("point", "2.50", "1,50"),
                                        ("comma", "1.000", "1.25"), ("comma", "1,000", "1,480.25")]:
            for amounts, line in ((other, contrary), 3), ((contrary, other), 2):
                with self.subTest(option=option, amounts=amounts):
                    reason = f'line {line}: amount: expected a number such as 1480.25, got "{contrary}"'
                    self.expect_refused(rows(*amounts), reason, "--decimal", option)

    def test_two_amounts_of_different_formats_are_both_named(self):
        self.expect_refused(rows("1.000", "2.50", "1,50", separator=","), '"2.50" in line 3 and "1,50" in line 4')

    def test_a_file_that_agrees_with_the_option_is_paid(self):
        self.assertEqual(self.apply(rows("1,000", "2.00", "1,000,000", "3"), "--decimal", "point").counts(), (4, 0))
        self.assertEqual(self.received(), {"alice": 1001005})

    def test_rows_that_are_not_shown_are_counted(self):
        self.assertIn("casbook: and 4 more\n", self.apply(rows(*[1] * 9).replace("alice", "nobody")).errors)
        self.assertNotRegex(self.apply(rows(*[1] * 5).replace("alice", "nobody")).errors, r"and \d+ more")

    def test_a_missing_id_is_named_once(self):
        self.expect_refused(f"{HEADER}\n,bank,alice,1,EUR\n", 'line 2: payment id "": expected')


class Commands(FileScene):
    def expect(self, line, code, *parts):
        errors = self.host.run(line, code).stderr
        for part in parts:
            self.assertIn(part, errors)
        return errors

    def test_errors_name_the_next_step(self):
        self.host.run("account open till carol --ledger EUR --min-available 0")
        self.expect("stop", 2, "BOOK is required", "casbook stop --help")
        self.expect("balance other alice", 3, "book_missing", "start its daemon", "casbook list")
        self.expect("account open till dave --ledger eur", 1, "ledger_missing", 'the book has "EUR"')
        self.expect("account open till carol --ledger EUR --min-available none", 1, "account_exists", "casbook account set")
        self.expect("pay till --id 1 --debit bank --credit alice", 2, "--amount is required")
        self.expect("pay till --id 1 --debit carol --credit alice --amount 1", 1, "is recorded", "new payment ID")

    def test_accounts_that_were_not_opened_or_closed_are_named(self):
        self.expect("account open till dave alice --ledger EUR --code 7", 1, "no account was opened")
        self.host.run("balance till dave", 1)
        self.host.run(payment(1, level=""))
        self.expect("account close till alice", 1, "account_not_empty", "account alice")

    def test_a_conflict_names_the_posting_in_words_and_advises_no_new_id(self):
        self.host.run(payment(1, level=""))
        errors = self.expect(payment(1, level="", to="bob"), 4, "account of the second posting")
        self.assertNotIn("new payment ID", errors)

    def test_refunds_are_explained_in_the_terms_of_the_command(self):
        self.host.run("pay till --id 1 --debit bank --credit alice --amount 200")
        self.expect("refund till 1 --id r1 --amount 500", 1, "200.00 EUR is left")
        later, = self.host.ask(payment(2, level=""))
        self.host.run(f"payment forget-refunds till --before {later['position']}")
        self.expect("refund till 1 --id r2", 4, "payment_too_old", "forget-refunds")

    def test_an_exceeded_hold_has_its_amount_in_decimals(self):
        self.host.run("hold place till --id h --debit bank --amount 80 --ttl 1h")
        self.expect("hold capture till h --id c --credit alice --amount 90", 1, "80.00 EUR is held")


class Daemons(Scene):
    def test_restoring_a_checkpoint_of_a_journal_warns_of_the_dropped_records(self):
        host = self.served_host()
        host.run(f"backup till {self.folder}/backup")
        host.run(payment("later"))
        host.daemon.pause()
        shutil.copytree(host.journal, self.folder / "copy", ignore=list_sockets)
        host.daemon.end()
        checkpoint = max(self.folder.glob("copy/checkpoint-*"))
        self.assertRegex(host.run(f"restore {checkpoint} --dir {self.folder}/a --after-term 0").stderr, "has records.*the directory")
        self.assertEqual(host.run(f"restore {self.folder}/backup --dir {self.folder}/b").stderr, "")

    def test_a_second_daemon_leads_with_the_cause(self):
        host = self.served_host()
        self.assertRegex(host.run(f"serve {host.config} --background", 3).stderr, "^casbook: already_served: ")
        self.assertEqual(host.ask(f"serve {host.config} --background", 3)[0]["outcome"], "io_error")

    def test_a_resize_reminds_of_the_configuration(self):
        host = self.served_host()
        host.daemon.stop()
        self.assertIn("configuration file", host.run("resize till --accounts 3000").stderr)

    def test_an_unknown_key_of_the_gateway_has_its_file_and_line(self):
        host = self.served_host()
        host.configure('[gateway]\nlisen = ["127.0.0.1:0"]')
        line = len(host.config.read_text().splitlines())
        for command in "gateway", "serve --check":
            self.assertIn(f"{host.config}:{line}: gateway.lisen: unknown key, expected one of listen",
                          host.run(f"{command} {host.config}", 2).stderr)

    def test_a_follower_says_what_only_the_leader_knows_and_does(self):
        group = self.served_group()
        follower = group.follower()
        status = follower.run("cluster status till").stdout
        self.assertIn("only the leader knows", status)
        self.assertRegex(status, r"\ndropped .*datagrams, not payments")
        self.assertNotIn("only the leader knows", group.leader().run("cluster status till").stdout)
        until(lambda: "Run the command on that host" in follower.run("resize till --accounts 3000", 1).stderr)

    def test_slots_that_lack_the_records_from_before_the_join_say_so(self):
        etcd, used, empty = Etcd(self), self.served_host(), Host(self).start()
        used.run(payment(1))
        used.lose_history()
        used.start()
        for group, host in enumerate((used, empty), 1):
            gateway = host.start_gateway("--etcd", etcd.url, "--listen", host.gateway_endpoint)
            host.run(f"groups add {group} {gateway.endpoint} --etcd {etcd.url}")
        for command in "plan", "apply --timeout 1s":
            refused = used.run(f"groups {command} --etcd {etcd.url}", None)
            self.assertIn("group 1 cannot give up slots: the book has payment IDs from before it joined", refused.stderr)
        self.assertNotEqual(refused.returncode, 0)


main()
