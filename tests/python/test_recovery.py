"""A restore brings back what survives, and a backup holds one history."""
import shutil

from mishaps import cut_power, note_time, roll_back, ruin_checkpoints, take_snapshot
from payment_files import Transfer as Order
from payment_files import HEADER, batch, message
from scene import Scene, flip_bit_at, main, need, open_accounts, payment, run, until
from small_table import TABLE, SmallHost, pay_sales


class RecoveryScene(Scene):
    def setUp(self):
        super().setUp()
        self.backup = self.folder / "backup"
        self.host = SmallHost(self)

    def serve(self):
        open_accounts(self.host.start())
        self.host.run(f"backup till {self.backup}")
        return self.host

    def sell(self, numbers):
        """Returns how many of the sales were executed now."""
        return sum(not receipt.replayed for receipt in pay_sales(self.host, numbers))

    def restore(self, options="", code=0):
        return self.host.run(f"restore {self.backup} --replace {self.host.config} {options}", code)

    def available(self, account):
        return self.host.ask(f"balance till {account}")[0]["available"]

    def apply(self, name, *orders, options=""):
        file = self.folder / f"{name}.xml"
        if orders:
            file.write_text(message(name, batch(list(orders), payer="bob")))
        return self.host.run(f"apply till {file} --durable {options}", None)

    def do_some_work(self):
        """Pays an invoice that was rejected at first, and captures a hold from an account that is frozen later."""
        self.host.run("account open till supplier --ledger EUR")
        self.assertEqual(self.apply("A", Order("supplier", 500, "INV-7")).returncode, 1)
        self.host.run("pay till --id top-up --debit bank --credit bob --amount 2000")
        self.assertEqual(self.apply("B", Order("supplier", 500, "INV-7"), Order("alice", 1, "INV-8")).returncode, 0)
        self.host.run("account set till alice --min-available -100")
        self.host.run("hold place till --id auth --debit alice --amount 50 --ttl 1h")
        self.host.run("hold capture till auth --id sale --credit bank --amount 40")
        self.host.run("account freeze till alice")
        self.host.run("config set till app.fee=3")

    def describe_book(self):
        accounts = [{**each, "position": None, "opened": None} for each in self.host.ask("account list till")]
        files = [self.host.run(f"file show till {name}").stdout.count("rejected") for name in "AB"]
        return accounts, files, self.host.run("config get till app.fee").stdout

    def expect_work_as(self, before):
        self.assertEqual(self.describe_book(), before)
        self.assertEqual([self.apply(name).returncode for name in "AB"], [2, 0])  # B has paid A's invoice.
        self.assertEqual(self.available("supplier"), "500.00")
        self.assertTrue(self.host.ask("hold capture till auth --id sale --credit bank --amount 40")[0]["replayed"])


class WhatSurvives(RecoveryScene):
    def test_the_journal_continues_the_backup_although_it_has_no_checkpoint(self):
        host = self.serve()
        self.sell(range(2 * TABLE))
        host.run("resize till --accounts 3000")
        self.do_some_work()
        before, sale_before = self.describe_book(), host.ask("payment show till sale")
        cut_power(host)
        ruin_checkpoints(host)
        shutil.rmtree(host.runs)
        self.assertNotIn("lacks", self.restore(f"--journal {host.journal}").stderr)
        host.start()
        self.expect_work_as(before)
        self.assertEqual(host.ask("payment show till sale"), sale_before)
        self.assertEqual(self.sell(range(2 * TABLE)), 0)

    def test_the_memory_continues_the_backup_if_the_disk_is_gone(self):
        host = self.serve()
        self.sell(range(100))
        host.daemon.end()
        shutil.rmtree(host.journal)
        self.restore(f"--journal {host.journal}")
        host.start()
        self.assertEqual(self.sell(range(100)), 0)

    def test_a_restore_that_is_killed_and_repeated_keeps_what_only_the_memory_had(self):
        host = self.serve()
        segment = max(host.journal.glob("segment-*"))
        earlier = segment.read_bytes()
        self.sell(range(10))
        host.daemon.end()
        segment.write_bytes(earlier)
        run(need("strace"), "-o", "/dev/null", "-e", "inject=renameat2:signal=KILL", "casbook", "restore", self.backup,
            "--journal", host.journal, "--replace", host.config, env=host.env, code=-9)
        self.restore(f"--journal {host.journal}")
        host.start()
        self.assertEqual(self.sell(range(10)), 0)
        self.assertEqual(list(host.folder.glob("journal.memory*")), [])

    def test_a_gap_is_named_and_the_records_after_it_are_carried_over(self):
        host = self.serve()
        lsns = []
        for first in 0, 100, 200, 300:
            self.sell(range(first, first + 100))
            lsns.append(int(host.ask("checkpoint till")[0]["position"]) % 2**48)
        host.run("resize till --accounts 3000")  # The earlier segments go.
        host.run(f"backup till {self.folder}/later")
        self.sell(range(400, 500))
        cut_power(host)
        ruin_checkpoints(host)
        for file in *host.journal.glob("archive/records-*"), *host.journal.glob("saved.*"):
            file.unlink()
        self.assertRegex(self.restore(f"--journal {host.journal}", 3).stderr, r"LSN \d+ to \d+")
        self.assertEqual(list(host.folder.glob("journal.*")), [])

        whole = SmallHost(self)
        whole.run(f"restore {self.backup} --journal {self.folder}/later --journal {host.journal} --dir {whole.journal}")
        self.assertEqual(whole.start().ask("balance till alice")[0]["available"], "5.00")

        answer, = host.ask(f"restore {self.backup} --replace {host.config} --journal {host.journal} --accept-gaps")
        self.assertGreater(answer["left_out"]["last_lsn"], lsns[-1])
        *changes, totals = host.start().ask(f"journal carry-over till {answer['old_journal']}", 1)
        self.assertEqual([each["now"] for each in changes], ["unreadable"])
        self.assertEqual((totals["executed"], self.available("alice")), (100, "1.00"))
        self.assertEqual(self.sell(range(500)), 400)

    def test_a_damaged_entry_is_reported(self):
        host = self.serve()
        for n in range(20):
            host.run(payment(n))
        cut_power(host)
        segment = max(host.journal.glob("segment-*"))
        flip_bit_at(segment, len(segment.read_bytes().rstrip(b"\0")) // 4096 * 4096 - 10 * 4096 + 100)
        self.restore(f"--journal {host.journal}", 3)
        self.assertRegex(self.restore(f"--journal {host.journal} --accept-gaps").stderr, r"LSN \d+")
        host.start()
        self.assertLess(5, float(self.available("alice")))

    def test_a_journal_without_its_segments_is_neither_served_nor_taken_for_whole(self):
        host = self.serve()
        host.run(payment("lost"))
        cut_power(host)
        for segment in host.journal.glob("segment-*"):
            segment.unlink()
        self.assertIn("lost its segments", host.run(f"serve {host.config}", 3).stderr)
        self.assertIn("lost its segments", self.restore(f"--journal {host.journal}", 3).stderr)
        self.restore(f"--journal {host.journal} --accept-gaps")
        host.start().daemon.stop()
        host.run("resize till --accounts 3000")
        host.reboot()

    def test_a_second_restore_names_the_work_since_the_first(self):
        host = self.serve()
        self.sell(range(50))
        host.run(f"backup till {self.folder}/later")
        host.daemon.stop()
        self.restore("--drop-after 0")
        host.start().run(payment("new"))
        host.daemon.stop()
        self.assertIn("left_out", host.ask(f"restore {self.folder}/later --replace {host.config} --drop-after 0")[0])

    def test_the_journal_of_another_book_or_history_is_refused(self):
        host = self.serve()
        snapshot = take_snapshot(host)
        self.sell(range(10))
        host.run(f"backup till {self.backup}")
        roll_back(host, snapshot)
        self.sell(range(10, 30))
        host.daemon.stop()
        self.assertIn("carry-over", self.restore(f"--journal {host.journal}", 2).stderr)
        other = self.served_host()
        self.assertIn("another book", self.restore(f"--journal {other.journal}", 2).stderr)
        self.assertIn("another book", other.run(f"journal carry-over till {self.backup}", 2).stderr)

    def test_a_dump_reads_the_archive(self):
        host = self.serve()
        host.run(payment("early"))
        host.run("resize till --accounts 3000")
        host.run(payment("late"))
        records = host.ask(f"journal dump {host.journal} --from 1 --names")
        self.assertEqual([each["payment"]["id"] for each in records if each["kind"] == "payment"], ["early", "late"])
        self.assertEqual(sum(each.get("kind") == "payment" for each in host.ask(f"journal dump {host.journal}")), 2)


class CarryingOver(RecoveryScene):
    def go_back(self):
        """Returns the old journal."""
        self.host.daemon.stop()
        answer, = self.host.ask(f"restore {self.backup} --replace {self.host.config} --drop-after 0")
        self.assertIn("left_out", answer)
        self.host.start()
        return answer["old_journal"]

    def test_all_work_returns_and_a_second_run_changes_nothing(self):
        host = self.serve()
        self.do_some_work()
        before = self.describe_book()
        old_journal = self.go_back()
        for executed, refusals in (5, 1), (0, 0):
            totals, = host.ask(f"journal carry-over till {old_journal}")
            self.assertEqual((totals["executed"], totals["refusals"], totals["changed"]), (executed, refusals, 0))
            self.expect_work_as(before)

    def test_each_answer_that_depended_on_a_dropped_mistake_is_listed(self):
        host = self.serve()
        mistake, = host.ask("pay till --id mistake --debit bank --credit alice --amount 100")
        host.run("pay till --id spent --debit alice --credit bob --amount 60")
        host.run(payment("unrelated"))
        *changes, totals = host.ask(f"journal carry-over till {self.go_back()} --from {int(mistake['position']) + 1}", 1)
        self.assertEqual([(each["subject"], each["before"], each["now"]) for each in changes],
                         [("spent", "executed", "insufficient_available")])
        self.assertEqual((totals["executed"], self.available("alice"), self.available("bob")), (1, "1.00", "0.00"))

    def test_an_order_that_both_histories_have_paid_under_different_ids_is_paid_once(self):
        host = self.serve()
        top_up = "pay till --id top-up --debit bank --credit bob --amount 2000"
        self.assertEqual(self.apply("A", Order("alice", 500, "INV-7")).returncode, 1)
        host.run(top_up)
        self.assertEqual(self.apply("A", options="--retry-refused").returncode, 0)
        old_journal = self.go_back()
        host.run(top_up)
        self.assertEqual(self.apply("A").returncode, 0)
        self.assertIn("paid under its first ID", host.run(f"journal carry-over till {old_journal}", 1).stdout)
        self.apply("A", options="--retry-refused")
        self.assertEqual(self.available("alice"), "500.00")

    def test_a_retry_is_needless_although_its_refusal_is_left_out(self):
        host, table = self.serve(), self.folder / "orders.csv"
        table.write_text(f"{HEADER}\n{'x' * 60},bob,alice,500,EUR\n")
        top_up = "pay till --id top-up --debit bank --credit bob --amount 2000"
        host.run(f"apply till {table} --durable", 1)
        position = host.ask(top_up)[0]["position"]
        host.run(f"apply till {table} --durable --retry-refused")
        old_journal = self.go_back()
        host.run(top_up)
        host.run(f"apply till {table} --durable")
        self.assertIn("its first ID", host.run(f"journal carry-over till {old_journal} --from {position}", 1).stdout)
        self.assertEqual(self.available("alice"), "500.00")

    def test_an_order_that_the_book_has_paid_from_a_later_version_is_listed_and_not_sent(self):
        host = self.serve()
        host.run("pay till --id top-up --debit bank --credit bob --amount 2000")
        host.run(f"backup till {self.backup}")
        self.apply("M", Order("nobody", 7, "INV-6"), Order("alice", 500, "INV-7"))
        self.apply("M", Order("alice", 500, "INV-7"))
        host.run(f"journal carry-over till {self.go_back()}")
        self.apply("other", Order("alice", 1, "INV-8"))
        old_journal = self.go_back()
        self.apply("M")
        for _ in range(2):
            changes = host.ask(f"journal carry-over till {old_journal}", 1)
            self.assertEqual([each["subject"] for each in changes if each.get("kind") == "payment"], ["M/B/2"])
            self.assertEqual(self.available("alice"), "501.00")

    def test_a_payment_whose_file_is_left_out_waits_for_the_corrected_file(self):
        host = self.serve()
        host.run("pay till --id top-up --debit bank --credit bob --amount 2000")
        self.apply("earlier", Order("bank", 1, "INV-1"))
        host.run(f"backup till {self.backup}")
        self.apply("M", Order("bank", 9, "MISTAKE"), Order("alice", 500, "INV-7"))
        position = host.ask("payment show till M/B/2")[0]["position"]
        self.assertIn("M/B/2", host.run(f"journal carry-over till {self.go_back()} --from {position}", 1).stdout)
        self.assertEqual(self.apply("unrelated", Order("bank", 2, "INV-2")).returncode, 0)
        self.apply("M", Order("alice", 500, "INV-7"))
        self.assertEqual(self.available("alice"), "500.00")

    def test_a_row_that_one_history_has_paid_and_the_other_has_withdrawn_is_paid_once(self):
        host, table = self.serve(), self.folder / "orders.csv"

        def apply_table(row, code):
            table.unlink(missing_ok=True)
            table.write_text(f"{HEADER}\nkept,bank,bob,1,EUR\n{row}\n")
            host.run(f"apply till {table} --durable", code)

        apply_table("wrong,bank,carol,500,EUR", 1)
        shutil.copy(f"{table}.rejects.csv", self.folder / "rejects.csv")
        host.run(f"backup till {self.backup}")
        pay_rejects = f"apply till {self.folder}/rejects.csv --durable --open-accounts"
        host.run(pay_rejects)
        paying = self.go_back()
        apply_table("right,bank,alice,500,EUR", 0)
        self.assertRegex(host.run(f"journal carry-over till {paying}", 1).stdout, "wrong .* has withdrawn it")
        self.assertEqual(self.available("carol"), "0.00")
        correcting = self.go_back()
        host.run(pay_rejects)
        self.assertIn("Refund that payment", host.run(f"journal carry-over till {correcting}", 1).stderr)
        self.assertEqual(self.available("alice"), "0.00")
        host.run("refund till wrong --id back")
        self.assertEqual(host.ask(f"journal carry-over till {correcting}", 1)[-1]["executed"], 1)
        self.assertEqual([self.available("alice"), self.available("carol")], ["500.00", "0.00"])

    def test_a_second_run_keeps_what_was_decided_after_the_first(self):
        host = self.serve()
        host.run("account set till alice --min-available -1000")
        old_journal = self.go_back()
        host.run(f"journal carry-over till {old_journal}")
        host.run("account set till alice --min-available 0")
        self.assertEqual(host.ask(f"journal carry-over till {old_journal}", 1)[0]["subject"], "alice")
        self.assertEqual(host.ask("account show till alice")[0]["min_available"], "0.00")

    def test_a_hold_that_had_expired_keeps_no_money_from_a_later_payment(self):
        host = self.serve()
        host.run(payment("funds"))
        host.run("hold place till --id auth --debit alice --amount 1 --ttl 2s")
        until(lambda: host.ask("hold show till auth")[0]["state"] == "expired")
        host.run("pay till --id spent --debit alice --credit bob --amount 1")
        old_journal = self.go_back()
        host.run(payment("funds"))  # as an interrupted run leaves them
        host.run("hold place till --id auth --debit alice --amount 1 --ttl 2s")
        host.run(f"journal carry-over till {old_journal}")
        self.assertEqual(self.available("bob"), "1.00")

    def test_a_refusal_with_another_reason_is_listed(self):
        host, uncovered = self.serve(), "pay till --id no --debit bob --credit alice --amount 1"
        host.run(uncovered, 1)
        old_journal = self.go_back()
        host.run("account freeze till bob")
        host.run(uncovered, 1)
        self.assertEqual(host.ask(f"journal carry-over till {old_journal}", 1)[0]["now"], "account_frozen")


class OneHistory(RecoveryScene):
    def fork(self):
        """The backup has the sales 0 to 49, and the book 50 to 149."""
        snapshot = take_snapshot(self.serve())
        self.sell(range(50))
        self.host.run(f"backup till {self.backup}")
        roll_back(self.host, snapshot)
        self.sell(range(50, 150))

    def test_a_backup_refuses_a_disk_that_was_rolled_back_and_gives_it_the_lost_payments(self):
        self.fork()
        manifest = (self.backup / "manifest").read_bytes()
        for options in "", "--follow", "--without-archive":
            self.assertIn("rolled back", self.host.run(f"backup till {self.backup} {options}", 2).stderr)
        self.assertEqual((self.backup / "manifest").read_bytes(), manifest)
        self.assertEqual(self.host.ask(f"journal carry-over till {self.backup}")[0]["executed"], 50)
        self.assertEqual(self.sell(range(150)), 0)

    def test_a_drop_does_not_hide_that_a_disk_was_rolled_back(self):
        self.fork()
        cut = note_time()
        self.host.run("resize till --accounts 3000")
        self.host.run(f"journal drop-history till --before {cut} --yes")
        self.assertIn("rolled back", self.host.run(f"backup till {self.backup}", 2).stderr)
        self.host.daemon.stop()
        self.assertIn("rolled back", self.restore(f"--journal {self.host.journal}").stderr)


main()
