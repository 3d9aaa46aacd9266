"""A duplicate is judged by its money and refuses the file. A confirmation covers that file, and no later one."""
import datetime
import os
import random

from payment_files import HEADER, FileScene, Transfer, batch, has_stopped_child, message, proposed_words
from scene import BUILD, Group, Process, main, until
from small_table import SmallHost

SAME = "moves the same money"
PAYOUT = "--debit", "bank", "--ledger", "EUR"
WAGES = Transfer("alice", 1), Transfer("bob", 2)


def pain(name, *transfers, **options):
    return message(name, batch(list(transfers or WAGES), **options))


def table(prefix, rows="alice,1 bob,2"):
    return "ID,Payee,Amount\n" + "".join(f"{prefix}-{n},{row}\n" for n, row in enumerate(rows.split()))


class Served(FileScene):
    def start_book(self):
        self.host = SmallHost(self).start()

    def propose(self, content, *words):
        """Returns the option and its value that the refusal adds."""
        refused = self.apply(content, *words)
        self.assertEqual(refused.code, 2, refused)
        added = proposed_words(refused.errors)
        return added[added.index("--json") + len(words) + 1:]

    def serve_user(self, rights):
        (users := self.folder / "users").write_text(f"default nopass {rights}\n")
        return f"redis://{self.host.start_gateway('--users', users, '--listen', '127.0.0.1:0').endpoint}"


class EqualOrders(Served):
    def test_cells_that_a_generator_changes_do_not_hide_a_duplicate(self):
        self.apply(pain("M", Transfer("alice", 1, "E1")))
        for own in "E1", "E2", "NOTPROVIDED", None:
            for day in "2020-01-06", "2020-01-07", "2019-12-31", "2020-01-12":
                self.assertEqual(self.propose(pain("N", Transfer("alice", 1, own), day=day)), ["--repeats", "M"])
        self.expect_refused(pain("N", Transfer("alice", "1.00", text="INVOICE")), SAME)
        self.expect_refused("ID,Payee,Amount,Reference\nx,alice,1,Invoice\n", SAME, *PAYOUT)
        self.expect_refused("Payee,Amount,Reference\nalice,1,Invoice\n", SAME, *PAYOUT, "--batch", "b")
        self.assertEqual(self.received(), {"alice": 1})

    def test_a_message_that_was_paid_late_is_not_paid_again_with_the_day_of_its_run(self):
        self.apply(pain("M"))
        self.expect_refused(pain("N", day=str(datetime.date.today())), SAME)

    def test_a_repeated_id_stays_the_same_doubt_when_its_file_is_applied_again(self):
        content = "ID,Payee,Amount\nx,alice,1\nx,alice,1\n"
        confirmation = self.propose(content, *PAYOUT)
        self.assertEqual(self.apply(content, *PAYOUT, *confirmation).counts(), (1, 1))
        self.assertEqual(self.propose(content, *PAYOUT), confirmation)
        self.assertEqual([order["state"] for order in self.host.ask("file show till orders")], ["paid", "paid_elsewhere"])

    def test_other_money_is_no_duplicate(self):
        self.open("firm")
        for number, (transfer, options) in enumerate((
                (Transfer("alice", 1), {}), (Transfer("alice", 2), {}), (Transfer("bob", 1), {}),
                (Transfer("alice", 1, text="Rent"), {}), (Transfer("alice", 1), {"payer": "firm"}),
                (Transfer("alice", 1), {"day": "2020-01-13"}), (Transfer("alice", 1), {"day": "2019-12-30"}))):
            applied = self.apply(pain(f"M{number}", transfer, **options))
            self.assertEqual(applied.counts(), (1, 0), applied)

    def test_an_end_to_end_id_counts_at_any_date_and_with_any_text(self):
        self.apply(pain("M", Transfer("alice", 1, "E1")))
        self.expect_refused(pain("N", Transfer("alice", 1, "E1", "Reminder"), day="2020-06-06"), SAME)
        self.assertEqual(self.apply(pain("N", Transfer("alice", 2, "E1"), Transfer("bob", 1, "E1"))).counts(), (2, 0))

    def test_an_order_that_was_not_paid_may_be_ordered_again_but_is_then_not_paid_itself(self):
        self.apply(first := pain("M", Transfer("late", 1)))
        rejects = self.rejects.read_text()
        self.assertEqual(self.apply(pain("N", Transfer("late", 1)), "--open-accounts").counts(), (1, 0))
        for content in first, rejects:
            self.expect_refused(content, '"N/B/1"', "--retry-refused")

    def test_two_files_that_were_not_due_do_not_both_pay_later(self):
        for name in "MN":
            self.assertEqual(self.apply(pain(name, day="2999-01-01")).code, 1)
        rejects = self.rejects.read_text()
        self.program = BUILD / "tests/casbook-instrumented"
        self.host.env["CASBOOK_CLOCK_AHEAD"] = str(1000 * 366 * 86_400_000)
        self.assertEqual([self.apply(pain(name, day="2999-01-01")).code for name in "MN"], [0, 2])
        self.assertEqual((self.apply(rejects).code, self.received()), (2, {"alice": 1, "bob": 2}))

    def test_any_order_of_a_large_file_is_found(self):
        rows = [f"bob,{amount}" for amount in range(1, 5201)]
        self.assertEqual(self.apply(table("a", " ".join(rows)), *PAYOUT, "--wait", "60s").counts(), (5200, 0))
        self.file = self.folder / "later"
        for row in rows[0], rows[-1], *random.Random(1).sample(rows, 10):
            self.assertEqual(self.propose(table("b", "alice,1 " + row), *PAYOUT), ["--repeats", "orders"])
        self.assertIn("5200 doubts", self.apply(table("b", " ".join(rows)), *PAYOUT).errors)
        self.assertEqual(self.apply(table("b", "bob,5201"), *PAYOUT).counts(), (1, 0))

    def test_a_large_file_finds_the_order_of_a_small_one_behind_many_others(self):
        for amount in range(1, 41):
            self.assertEqual(self.apply(pain(f"M{amount}", Transfer("alice", amount, text=""))).counts(), (1, 0))
        rows = " ".join(f"bob,{amount}" for amount in range(1, 1001))
        self.assertEqual(self.propose(table("a", rows + " alice,1"), *PAYOUT), ["--repeats", "M1"])

    def test_a_duplicate_is_found_after_a_reboot_and_a_resize(self):
        self.apply(pain("M"))
        for change in self.host.reboot, lambda: self.host.run("resize till --accounts 3000"):
            change()
            self.assertEqual(self.propose(pain("N")), ["--repeats", "M"])
            self.assertEqual(self.apply(pain("M")).counts(), (0, 2))

    def test_nothing_switches_the_comparison_off(self):
        self.apply(pain("M"))
        (template := self.folder / "template").write_text('{"strict": false}')
        self.file.write_text(pain("N"))
        for words in (["--strict"], ["--strict=false"], ["--skip-message-check"], ["--template", template], ["--new-message"],
                      ["--retry-refused"], ["--ids-as-written"], ["--memory"], ["--accept", ""]):
            self.assertEqual(self.command("apply", "till", self.file, *words).returncode, 2, words)
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})
        self.assertFalse(self.apply(pain("M")).errors)


class Repeats(Served):
    def test_next_months_payroll_needs_the_name_of_the_last_one(self):
        payroll, options = "Payee,Amount\nalice,1\nbob,2\n", (*PAYOUT, "--batch")
        self.apply(payroll, *options, "jan")
        for last, month in ("jan", "feb"), ("feb", "mar"):
            self.assertEqual(self.propose(payroll, *options, month), ["--repeats", last])
            self.assertEqual(self.apply(payroll, *options, month, "--repeats", last).counts(), (2, 0))
            self.assertEqual(self.apply(payroll, *options, month).counts(), (0, 2))
            self.expect_refused(payroll, f"--repeats {month}", *options, "regenerated", "--repeats", last)
        self.assertEqual(self.received(), {"alice": 3, "bob": 6})

    def test_the_name_of_a_table_stands_for_one_version(self):
        self.apply(table("jan"), *PAYOUT)
        for last, month in ("orders", "feb"), ("orders@2", "mar"):
            self.assertEqual(self.propose(table(month), *PAYOUT), ["--repeats", last])
            for counts in (2, 0), (0, 2):
                self.assertEqual(self.apply(table(month), *PAYOUT, "--repeats", last).counts(), counts)
            self.expect_refused(table("regenerated"), SAME, *PAYOUT, "--repeats", last)

    def test_the_rejects_of_a_confirmed_file_need_no_confirmation(self):
        self.apply(table("jan"), *PAYOUT)
        self.host.run("account freeze till bob")
        self.file = self.folder / "february"
        self.assertEqual(self.apply(table("feb"), *PAYOUT, "--repeats", "orders").counts("executed refused"), (1, 1))
        self.host.run("account unfreeze till bob")
        self.assertEqual(self.apply_path(f"{self.file}.rejects.csv", "--retry-refused").counts(), (1, 0))
        self.file = self.folder / "march"
        self.assertEqual(self.propose(table("mar"), *PAYOUT, "--repeats", "orders"), ["--repeats", "february"])

    def test_it_confirms_no_other_file_and_no_other_doubt(self):
        self.apply(pain("M", WAGES[0]))
        self.apply(pain("N", WAGES[1]))
        self.assertEqual(self.propose(pain("O"), "--repeats", "M"), ["--repeats", "N"])
        self.apply(table("a", "alice,5"), *PAYOUT)
        self.file = self.folder / "other"
        self.expect_refused(table("a", "alice,5"), "has paid an order", *PAYOUT, "--repeats", "orders")

    def test_a_template_does_not_keep_a_confirmation(self):
        self.apply(table("jan"), *PAYOUT)
        self.apply(table("feb"), *PAYOUT, "--repeats", "orders", "--accept", "0" * 16, "--save-template", "saved")
        self.assertNotRegex((self.folder / "saved").read_text(), "repeats|accept")


class Digests(Served):
    TWICE = f"{HEADER}\na,bank,alice,1,EUR\na,bank,alice,1,EUR\nb,bank,bob,2,EUR\n"

    def test_a_digest_accepts_only_its_file(self):
        accept = self.propose(self.TWICE)
        self.assertEqual((accept[0], self.propose(self.TWICE, "--check")), ("--accept", accept))
        for change in ("bob,2", "bob,3"), ("bank,bob", "bank,alice"), ("\nb,", "\nc,"), ("2,EUR\n", "2,EUR\nc,bank,bob,4,EUR\n"):
            self.expect_refused(self.TWICE.replace(*change), "1 doubt", *accept)
        self.assertEqual(self.apply(self.TWICE, *accept).counts(), (2, 1))

    def test_a_digest_does_not_accept_another_reading_of_its_file(self):
        self.open("firm")
        content = "ID,Payee,Amount\na,alice,100\na,alice,100\n"
        accept = self.propose(content, *PAYOUT)
        self.expect_refused(content, "1 doubt", *PAYOUT, "--units", "minor", *accept)
        self.expect_refused(content, "1 doubt", "--debit", "firm", "--ledger", "EUR", *accept)

    def test_a_digest_accepts_only_its_doubts(self):
        accept = self.propose(self.TWICE)
        self.apply("Payee,Amount\nbob,2\n", *PAYOUT, "--batch", "meanwhile")
        self.expect_refused(self.TWICE, "2 doubts", *accept)
        accept = self.propose(self.TWICE)
        self.apply("Payee,Amount\nbob,2\n", *PAYOUT, "--batch", "later", "--repeats", "meanwhile")
        self.expect_refused(self.TWICE, "2 doubts", *accept)

    def test_a_digest_that_was_used_accepts_no_later_duplicate(self):
        content = self.TWICE + "c,bank,late,4,EUR\n"
        accept = self.propose(content)
        self.assertEqual(self.apply(content, *accept).counts("executed refused"), (2, 1))
        self.apply("Payee,Amount\nlate,4\n", *PAYOUT, "--batch", "instead", "--open-accounts")
        self.expect_refused(content, SAME, *accept)

    def test_the_same_command_finishes_an_interrupted_run(self):
        self.apply(table("jan", "alice,1 bob,2 bob,4"), *PAYOUT)
        for month, more, option in ("feb", "", "--repeats"), ("mar", "x,bob,8\nx,bob,8\n", "--accept"):
            self.file = self.folder / month
            words = self.propose(table(month, "alice,1 bob,2 bob,4") + more, *PAYOUT)
            self.assertEqual(words[0], option)
            before = self.received()
            run = Process(self, BUILD / "tests/casbook-instrumented", "apply", "till", self.file, *PAYOUT, *words,
                          env={**self.host.env, "CASBOOK_FAULT": "payment_committed:1:stop"})
            until(lambda: has_stopped_child(run.pid), run.said)
            run.end()
            self.host.run("lease revoke till casbook.apply.pain.001 --grace 0s", None)
            self.assertEqual(self.received(), before | {"alice": before["alice"] + 1})
            for _ in range(2):
                applied = self.apply_path(self.file, *PAYOUT, *words)
                self.assertEqual(applied.code, 0, applied)
        self.assertEqual(self.received(), {"alice": 3, "bob": 26})


class Users(Served):
    def apply_as(self, url, content, *words):
        self.file.write_text(content)
        os.utime(self.file, (0, 0))  # apply waits for a file that may still be written
        return self.command("apply", url, self.file, *words)

    def test_a_gateway_compares_as_the_host_does(self):
        self.apply(pain("M"))
        url = self.serve_user("read pay lease")
        self.assertIn("--repeats M", self.apply_as(url, pain("N")).stderr)
        self.assertEqual(self.apply_as(url, pain("N"), "--repeats", "M").returncode, 0)
        self.expect_refused(pain("O"), "--repeats N")

    def test_a_reader_who_cannot_take_the_turn_confirms_each_table(self):
        refused = self.apply_as(self.serve_user("read pay"), table("a"), *PAYOUT)
        self.assertEqual((refused.returncode, self.received()), (2, {}), refused.stderr)
        self.assertEqual(self.command(*proposed_words(refused.stderr)[1:]).returncode, 0)
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})

    def test_a_check_does_not_wait_for_the_turn(self):
        self.host.run("lease acquire till casbook.apply.pain.001 --ttl 1h")
        self.assertEqual(self.apply(table("a"), *PAYOUT, "--check").counts("would_execute"), (2,))


class Failover(Served):
    def start_book(self):
        self.group = Group(SmallHost(self, node) for node in (1, 2, 3))
        self.group.configure(election_timeout="2s")  # A busy machine must not change the leader.
        for host in self.group:
            host.start()
        self.host = self.group.leader()

    def test_a_new_leader_finds_a_duplicate_and_replays_the_first_file(self):
        self.assertEqual(self.apply(pain("M")).counts(), (2, 0))
        self.host.daemon.end()
        self.group.remove(self.host)
        self.host = self.group.leader()
        self.assertEqual(self.propose(pain("N")), ["--repeats", "M"])
        self.assertEqual(self.apply(pain("M")).counts(), (0, 2))
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})


class WithoutJournal(FileScene):
    def test_messages_and_batches_are_compared_with_the_history(self):
        self.apply(pain("M"))
        self.expect_refused(pain("N", day="2020-01-07"), SAME)
        self.expect_refused("Payee,Amount,Reference\nbob,2,Invoice\n", SAME, *PAYOUT, "--batch", "b")
        self.assertEqual(self.confirm(pain("N")).counts(), (2, 0))
        self.assertEqual(self.apply(pain("N")).counts(), (0, 2))
        self.expect_refused(pain("O"), SAME, "--repeats", "M")


class IgnoredColumns(Served):
    def test_only_the_rejects_file_of_the_run_has_their_cells(self):
        content = "ID,Payee,Amount,Date of birth\na,alice,1,12-Mar-85\nb,late,2,13-Apr-86\n"
        for options in (), ("--column", "payment_id=", "--batch", "b", "--repeats", "orders"):
            name = "b" if options else "orders"
            self.assertEqual(self.apply(content, *PAYOUT, "--ignore-column", "Date of birth", *options).code, 1)
            self.assertIn("13-Apr-86", self.rejects.read_text())
            self.host.run(f"file report till {name} --rejects {self.folder}/{name}.again")
            again = (self.folder / f"{name}.again").read_text()
            self.assertNotIn("Apr", again + self.host.run(f"file show till {name} --json").stdout)
        self.assertEqual(self.apply(again, "--open-accounts").counts(), (1, 0))

    def test_they_take_no_room_in_the_book(self):
        """The record is compressed, so a search would not find them."""
        chance = random.Random(1)

        def count_records(name, size):
            before = int(self.host.ask("status till")[0]["position"])
            self.file = self.folder / name
            rows = "".join(f"{name}{n},{payee},1,{name}{n},{chance.randbytes(size).hex()}\n"
                           for n, payee in enumerate(["bob", "late"] * 10))
            applied = self.apply("ID,Payee,Amount,Reference,Notes\n" + rows, *PAYOUT, "--ignore-column", "Notes")
            self.assertEqual(applied.counts(), (10, 0), applied)
            return int(self.host.ask("status till")[0]["position"]) - before

        self.assertLess(count_records("long", 400), count_records("short", 1) + 10)


if __name__ == "__main__":
    main()
