"""The daemon's catalog answers for the archive, whose files are merged, moved, dropped and damaged."""
import json
import re
import shutil
import signal

from scene import Scene, flip_bit_at, main, mark_time, need, open_accounts, run, until
from small_table import TABLE, SmallHost, name_id, pay_sales, sale

from casbook import Error, Transfer
from harness.wire import Wire, fields


class Archive(Scene):
    def setUp(self):
        super().setUp()
        self.host = SmallHost(self)
        self.archive = self.host.journal / "archive"
        self.positions = []
        open_accounts(self.host.start())

    def archive_sales(self, count):
        first = len(self.positions)
        self.positions += [receipt.position for receipt in pay_sales(self.host, range(first, first + count))]
        self.host.run("checkpoint till")

    def leave_only_the_archive(self):
        """Each start begins a segment, and two checkpoints then remove the earlier ones."""
        for _ in range(2):
            self.host.reboot().run("checkpoint till")

    def list_files(self):
        return sorted(self.archive.glob("records-*"))

    def list_history(self, options=""):
        return [line["payment"] for line in self.host.ask(f"history till alice --limit 99999 {options}")]

    def name_sales(self, first=0):
        return [name_id(n) for n in range(first, len(self.positions))]

    def refund(self, n, code=0):
        return self.host.run(f"refund till {name_id(n)} --id back-{n}", code)

    def connect(self):
        wire = Wire(self.host.start_gateway("--listen", "127.0.0.1:0").address)
        self.addCleanup(wire.close)
        return wire

    def test_a_container_and_a_stopped_book_give_the_answers_of_the_host(self):
        container = [need("unshare"), "--map-root-user", "--mount", "sh", "-c"]
        if run(*container, "true", code=None).returncode != 0:
            self.skipTest("no user namespaces")
        self.archive_sales(9000)
        middle = mark_time()
        self.host.run("resize till --accounts 3000")
        self.archive_sales(9000)
        until(lambda: list(self.archive.glob("index/run-*")))
        self.host.reboot()
        questions = [f"statement till alice --from {middle} --csv", f"balance till alice --at {middle}",
                     "history till alice --limit 300", "payment search till --id s2", "payment show till s6"]

        def ask_in_container(question, code=0):
            return run(*container, f"mount -t tmpfs none {self.host.journal} && casbook {question}",
                       env=self.host.env, code=code).stdout

        # A merge of ID runs can interrupt the audit.
        audit = json.loads(until(lambda: ask_in_container("audit till --ids --json | grep in_book", None)))
        self.assertEqual((audit["ok"], audit["ids"]), (True, {"in_book": 18000, "in_history": 18000}))
        answers = [ask_in_container(question) for question in questions]
        self.assertEqual(answers[0].count("Z,payment,"), 9000)
        self.assertIn("available  90.00", answers[1])
        self.host.daemon.end(signal.SIGTERM)
        self.assertTrue(answers == [self.host.run(question).stdout for question in questions])

    def test_small_files_are_merged_and_history_lists_them_after_a_reboot(self):
        for _ in range(30):
            self.archive_sales(2)
        self.leave_only_the_archive()
        until(lambda: len(self.list_files()) <= 10, self.list_files)
        self.assertEqual(self.list_history(), self.name_sales())
        self.assertEqual(self.list_history(f"--from {self.positions[50]}"), self.name_sales(50))
        page = self.connect()(f"CASBOOK.HISTORY alice SINCE {self.positions[9]}")
        self.assertEqual([fields(line)["id"] for line in page], self.name_sales(10))

    def test_a_damaged_header_fails_only_the_questions_that_need_its_file(self):
        for _ in range(2):
            self.archive_sales(2)
        later = mark_time()
        self.archive_sales(2)
        self.leave_only_the_archive()
        damaged = self.list_files()[0]
        flip_bit_at(damaged, 100)
        self.host.reboot()
        for _ in range(10):
            self.archive_sales(1)
        until(lambda: len(self.list_files()) < 10, self.list_files)
        lines = self.host.ask(f"statement till alice --from {later}")
        self.assertEqual([line["payment"] for line in lines[1:-1]], self.name_sales(4))
        self.refund(2)
        self.host.run("resize till --accounts 3000")
        for question in "statement till alice", "history till alice", "balance till alice --at 2020-01-01":
            self.assertIn(damaged.name, self.host.run(question, 3).stderr)
        flip_bit_at(damaged, 100)
        self.refund(0)

    def test_a_damaged_checkpoint_does_not_give_records_the_layout_from_before_a_resize(self):
        self.archive_sales(2)
        self.host.run("resize till --ledgers 50")
        with self.host.open_client() as client:
            client.pay(sale(2))
        self.host.reboot().daemon.end()
        for checkpoint in self.host.journal.glob("checkpoint-*"):
            flip_bit_at(checkpoint, 100)
        self.assertEqual(self.list_history(), [name_id(n) for n in range(3)])

    def test_a_damaged_merge_keeps_its_inputs_and_is_repaired_from_a_backup(self):
        self.archive_sales(1)
        first = self.list_files()[0]
        content = first.read_bytes()
        for _ in range(3):
            self.archive_sales(200)
        self.host.run(f"backup till {self.folder}/backup")
        for _ in range(4):
            self.archive_sales(200)
        until(lambda: not first.exists(), self.list_files)
        self.leave_only_the_archive()
        merged = self.list_files()[0]
        flip_bit_at(merged, 5000)
        first.write_bytes(content)
        for _ in range(8):
            self.archive_sales(3)
        until(lambda: len(self.list_files()) < 8, self.list_files)
        self.refund(0)
        self.assertIn(merged.name, self.host.run("history till alice", 3).stderr)
        for file in self.folder.glob("backup/archive/records-*"):
            shutil.copy(file, self.archive)
        self.host.run("checkpoint till")
        until(lambda: not first.exists())
        self.host.run(f"journal verify {self.host.journal}")
        self.assertTrue(self.list_history() == [*self.name_sales(), "back-0"])

    def test_old_files_move_to_the_cold_directory_which_may_be_away(self):
        cold, away = self.folder / "cold", self.folder / "away"
        cold.mkdir()
        self.archive_sales(5)
        oldest = self.list_files()[0]
        self.host.configure_table("journal", cold_directory=str(cold), cold_after="1ms")
        self.leave_only_the_archive()
        until(lambda: not oldest.exists())
        self.assertEqual(self.list_history(), self.name_sales())
        self.host.run(f"backup till {self.folder}/backup")
        cold.rename(away)
        self.archive_sales(1)
        self.host.reboot().await_trouble("archive_not_tidied")
        self.refund(5)
        for question in "statement till alice", f"journal verify {self.host.journal}":
            self.assertIn("the cold directory", self.host.run(question, 3).stderr)
        self.host.run(f"backup till {self.folder}/partial", 3)
        copy = SmallHost(self)
        self.assertIn("--accept-gaps", copy.run(f"restore {self.folder}/partial --dir {copy.journal}", 3).stderr)
        copy.run(f"restore {self.folder}/backup --dir {copy.journal}")
        self.assertEqual(len(copy.start().ask("history till alice")), 5)
        self.host.config.write_text(self.host.config.read_text().replace(str(cold), str(away)))
        self.host.reboot()
        until(lambda: self.refund(0, None).returncode == 0)

    def test_a_lookup_that_meets_damage_wakes_the_scrub(self):
        self.archive_sales(5)
        self.leave_only_the_archive()
        self.host.configure_table("scrub", every="0s")
        self.host.reboot()
        flip_bit_at(self.list_files()[0], 4200)
        self.host.run("statement till alice", 3)
        self.host.await_trouble("archive_damaged")

    def test_the_scrub_reads_cold_files_and_repairs_a_resize_file(self):
        cold = self.make_folder("/var/tmp")
        self.archive_sales(5)
        oldest = self.list_files()[0]
        self.host.run("resize till --accounts 3000")
        self.host.configure_table("journal", cold_directory=str(cold), cold_after="1ms")
        self.host.configure_table("scrub", every="200ms")
        self.host.reboot()
        until(lambda: not oldest.exists())
        note = min(self.host.journal.glob("resize-*"))
        content = note.read_bytes()
        flip_bit_at(note, 100)
        flip_bit_at(min(cold.glob("*/records-*")), 4200)
        self.host.await_trouble("archive_damaged")
        until(lambda: note.read_bytes() == content)

    def test_an_unfit_cold_directory_is_refused(self):
        journal = self.make_folder("/var/tmp")
        config = self.folder / "other.toml"
        for cold, words in (self.folder, "on a disk"), (journal, "outside"), ("cold", "absolute"), ("/no/such", "writable"):
            config.write_text(f'book = "other"\narena.directory = "{self.host.shm}"\n[journal]\n'
                              f'directory = "{journal}"\ncold_directory = "{cold}"\n')
            self.host.run(f"format --book other --dir {journal}")
            for option in ["--check"] + [""] * (words != "writable"):
                done = self.host.run(f"serve {option} {config}", None)
                self.assertNotEqual(done.returncode, 0)
                self.assertRegex(done.stdout + done.stderr, f"journal.cold_directory: expected .*{words}")

    def test_a_backup_from_before_a_drop_brings_the_history_back(self):
        self.archive_sales(3)
        backup = f"backup till {self.folder}/backup"
        self.host.run(backup)
        self.host.run(f"journal drop-history till --before {mark_time()} --yes")
        self.archive_sales(3)
        self.host.run(backup)
        self.host.daemon.stop()
        self.host.run(f"restore {self.folder}/backup --replace {self.host.config}")
        self.host.start()
        self.assertEqual(self.list_history(), self.name_sales())

    def test_a_drop_is_refused_or_only_described_unless_it_is_safe_and_confirmed(self):
        self.archive_sales(3)
        early = mark_time()
        with self.host.open_client() as client:
            client.pay(Transfer.hold("stay", "EUR", 3600).debit("bank", 5))
        drop = "journal drop-history till --before"
        self.assertIn("stay", self.host.run(f"{drop} {mark_time()} --yes", 2).stderr)
        self.assertIn("in the past", self.host.run(f"{drop} 2100-01-01 --yes", 2).stderr)
        described = self.host.ask(f"{drop} {early}")[0]
        self.assertEqual((described["dropped"], described["records"]), (False, self.positions[-1] % 2**48))
        self.assertEqual(list(self.archive.glob("dropped-*")), [])

    def test_dropped_ids_stay_protected_and_are_repaired(self):
        self.archive_sales(2 * TABLE)
        with self.host.open_client() as client:
            client.pay(Transfer.hold("stay", "EUR", 3600).debit("bank", 5))
            client.pay(Transfer.refund("back", "EUR", name_id(0)))
            before = mark_time()
            self.archive_sales(TABLE)
            client.pay(Transfer.capture("night", "EUR", "stay").debit("bank", 5).credit("bob", 5))
        self.archive_sales(TABLE)
        drop = f"journal drop-history till --before {before} --yes"
        last_lsn = self.host.ask(drop)[0]["last_lsn"]
        self.assertEqual(int(self.list_files()[0].name.split("-")[1]) % 2**48, last_lsn + 1)
        self.leave_only_the_archive()
        self.assertEqual(self.host.ask(drop)[0]["records"], 0)
        self.assertEqual(self.host.ask(f"journal verify {self.host.journal}")[0]["gaps"], [])
        self.assertIn("drop-history", self.host.run("statement till alice --from 2020-01-01", 1).stderr)
        self.assertIn(f"to {last_lsn}, which may include", self.host.run("history till alice", 1).stderr)
        self.assertEqual(self.list_history(f"--from {last_lsn + 1}"), self.name_sales(2 * TABLE))
        wire = self.connect()
        cursor = re.search(r"overrun.*(SINCE \d+)", str(wire("CASBOOK.HISTORY alice")))[1]
        self.assertEqual(fields(wire(f"CASBOOK.HISTORY alice {cursor}")[0])["id"], name_id(2 * TABLE))

        flip_bit_at(next(self.archive.glob("ids/*.ids")), 5000)
        self.host.run(f"journal verify {self.host.journal}", 3)
        self.host.configure_table("scrub", every="200ms")
        self.host.reboot().daemon.await_words("spare_run_removed")
        self.host.run("checkpoint till")
        until(lambda: list(self.archive.glob("ids/*.ids")))
        self.host.run("resize till --holds 2000")
        self.host.daemon.end(signal.SIGTERM)
        shutil.rmtree(self.host.runs)
        self.host.reboot().daemon.await_words("ids_repaired")
        with self.host.open_client() as client:
            again = [client.pay(sale(n)).position for n in range(len(self.positions))]
            self.assertTrue(again == self.positions)
            self.assertEqual(client.read_hold("stay").captured, 5)
            self.assertRaises(Error, client.pay, Transfer.refund("back-again", "EUR", name_id(0)))
        self.host.run("audit till")


main()
