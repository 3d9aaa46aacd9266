"""A served book moves old IDs, holds and refunds to disk, and answers for them whatever happens."""
import contextlib
import itertools
import json
import os
import shutil
import signal
import struct

from scene import Group, Scene, main, need, open_accounts, payment, run, until
from small_table import TABLE, SmallHost, patiently, sale

import casbook
from casbook import Book, Level, Payment, Request


def flip_byte(path, at):
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at)[0] ^ 1]), at)


def erase_filter(host):
    """Clears all of its blocks, which follow the catalog."""
    with (host.shm / ".casbook-ids.till").open("r+b") as file:
        start = 49152
        os.pwrite(file.fileno(), bytes(file.seek(0, os.SEEK_END) - start), start)


class Spill(Scene):
    def setUp(self):
        super().setUp()
        self.positions = {}

    def serve(self, **options):
        open_accounts(host := SmallHost(self, **options).start())
        return host

    def serve_group(self):
        group = Group(SmallHost(self, node, archive=False) for node in (1, 2, 3))
        group.configure(election_timeout="2s")
        for host in group:
            host.start()
        open_accounts(group)
        return group

    def attach(self, host):
        book = Book.attach("till", host.shm)
        self.addCleanup(book.close)
        return book

    def pay_more(self, host, count=5 * TABLE, durable_every=200):
        """Returns when all of them are durable."""
        with Book.attach("till", host.shm) as book:
            end = len(self.positions) + count
            for n in range(len(self.positions), end):
                level = Level.BEST if n % durable_every == 0 or n == end - 1 else Level.MEMORY
                self.positions[n] = patiently(lambda: book.pay(sale(n), level=level, timeout=30)).position

    def expect_all_remembered(self, host):
        with Book.attach("till", host.shm) as book:
            for n, position in self.positions.items():
                again = patiently(lambda: book.pay(sale(n), level=Level.MEMORY))
                self.assertEqual((again.replayed, again.position), (True, position), n)
            self.assert_code("payment_conflict", book.pay, sale(1, 2))
            self.assertEqual(book.balance("alice").available, len(self.positions))

    def assert_code(self, code, call, *arguments, **options):
        with self.assertRaises(casbook.Error) as caught:
            call(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)

    def fill_table(self, book):
        """Pays until the book refuses, and returns the refusal."""
        for n in itertools.count(len(self.positions)):
            try:
                self.positions[n] = book.pay(sale(n), level=Level.MEMORY).position
            except casbook.Error as error:
                return error

    def test_ids_outlast_reboots_a_resize_and_a_restore(self):
        self.folder = self.make_folder("/var/tmp")  # a real disk, which has direct I/O
        host = self.serve()
        self.pay_more(host)
        backup = self.folder / "backup"
        host.run(f"backup till {backup}")
        at_backup = dict(self.positions)
        self.pay_more(host)
        self.expect_all_remembered(host.reboot())
        self.assertEqual(host.ask("status till")[0]["window"], "forever")
        self.assertRegex(host.get("/metrics"), r"casbook_id_run_ids\S* \d{4}")
        host.run(f"resize till --payments {2 * TABLE}")
        self.pay_more(host)
        self.assertGreater(host.ask(f"journal verify {host.journal}")[0]["id_runs"]["ids"], 9 * TABLE)
        self.expect_all_remembered(host)
        copy = SmallHost(self)
        copy.run(f"restore {backup} --dir {copy.journal}")
        self.positions = at_backup
        self.pay_more(copy.start())
        self.expect_all_remembered(copy)

    def test_the_runs_of_earlier_incarnations_are_merged(self):
        host = self.serve()
        last_spills = []

        def list_ranges():
            return [[int(end, 16) for end in run.stem.split("-")] for run in host.list_runs()]

        for n in range(9):
            self.pay_more(host, 2 * TABLE)
            host.run(f"backup till {self.folder}/backup{n}")
            host.daemon.stop()
            host = SmallHost(self)
            host.run(f"restore {self.folder}/backup{n} --dir {host.journal}")
            last_spills.append(list_ranges()[-1][1])
            host.start()
        until(lambda: any(after < spill < end for after, end in list_ranges() for spill in last_spills))
        self.expect_all_remembered(host.reboot())
        self.assertEqual(list(host.runs.glob("*.foreign")), [])

    def test_the_daemon_is_killed_while_it_publishes_a_run(self):
        """These steps change only shared memory. machine/random_lives.cc kills the daemon at file operations."""
        host = self.serve()
        host.daemon.stop()
        points = "spill_before_publish", "spill_after_publish"
        for point, loses_memory in itertools.product(points, (False, True)):
            host.start_with_fault(f"{point}:5:kill")
            with Book.attach("till", host.shm) as book:
                until(lambda: self.fill_table(book) and host.daemon.poll() is not None, host.daemon.said)
            self.assertEqual(host.daemon.returncode, -signal.SIGKILL, host.daemon.said())
            if loses_memory:
                host.clear_shm()
            host.start()
            paid = self.attach(host).balance("alice").available
            self.positions = dict(itertools.islice(self.positions.items(), paid))
            self.pay_more(host, 1)
            host.daemon.stop()
        self.expect_all_remembered(host.start())

    def test_a_stopped_daemon_holds_up_neither_retries_nor_a_table_with_room(self):
        host = self.serve()
        self.pay_more(host)
        host.daemon.pause()
        paid = len(self.positions)
        self.assertEqual(self.fill_table(self.attach(host)).code, "backpressure")
        self.assertGreater(len(self.positions), paid)
        self.expect_all_remembered(host)
        host.daemon.send_signal(signal.SIGCONT)
        self.pay_more(host)

    def test_spilling_continues_while_payers_hold_all_sessions(self):
        host = self.serve()
        with self.assertRaises(casbook.Error) as caught:
            books = []
            while True:
                books.append(self.attach(host))
                patiently(lambda: books[-1].pay(Payment("each").debit("bank", 1).credit("bob", 1)))
        self.assertEqual(caught.exception.code, "sessions_full")
        for n in range(5 * TABLE):
            self.positions[n] = patiently(lambda: books[0].pay(sale(n), level=Level.MEMORY)).position
        for book in books:
            book.close()
        self.expect_all_remembered(host)

    def test_card_sales_and_refunds_never_fill_the_table_of_holds(self):
        host = self.serve()
        book = self.attach(host)
        count = 10 * host.ask("status till")[0]["holds_max"]
        for n in range(count):
            patiently(lambda: book.hold(Payment(f"hold{n}").debit("bank", 10), 3600, level=Level.MEMORY))
            patiently(lambda: book.capture(f"hold{n}", Payment(f"sale{n}").debit("bank", 10).credit("bob", 10)))
            patiently(lambda: book.refund(f"sale{n}", Payment(f"back{n}"), 3))
            patiently(lambda: book.refund(f"sale{n}", Payment(f"more{n}"), 1))
        for has_lost_runs in False, True:
            if has_lost_runs:
                host.daemon.stop()
                shutil.rmtree(host.runs)
                book = self.attach(host.reboot())
                host.daemon.await_words("event=ids_repaired")
            self.assert_code("hold_ended", book.void, "hold0")
            self.assert_code("refund_exceeded", book.refund, "sale0", Payment("excess"), 7)
        book.refund("sale0", Payment("rest"))
        self.assertEqual(book.balance("bob").available, 6 * count - 6)

    def test_a_damaged_run_is_rebuilt_from_the_archive(self):
        host = self.serve()
        self.pay_more(host)
        host.daemon.stop()
        host.run("resize till --accounts 3000")
        flip_byte(host.list_runs()[0], 5000)
        self.assertIn("page 1 is damaged", host.run(f"journal verify {host.journal}", 3).stderr)
        self.expect_all_remembered(host.start())
        host.daemon.await_words("event=ids_repaired")
        host.run("health till")

    def test_a_run_is_rebuilt_whole_after_the_tables_have_shrunk(self):
        host = self.serve()
        host.run(f"resize till --payments {10 * TABLE} --holds 20000")
        book = self.attach(host)
        lists = [range(first, first + 8) for first in range(0, 1600, 8)]
        for numbers in lists:
            patiently(lambda: book.pay_linked([Payment(f"sold{n}").debit("bank", 1).credit("bob", 1) for n in numbers]))
            patiently(lambda: book.pay_linked([Request.refund(f"sold{n}", Payment(f"back{n}")) for n in numbers]))
        while host.run(f"resize till --payments {TABLE} --holds 1000", None).returncode:
            self.pay_more(host, TABLE // 2)
        self.pay_more(host, 3 * TABLE)
        host.daemon.stop()
        shutil.rmtree(host.runs)
        host.reboot().daemon.await_words("event=ids_repaired")
        book = self.attach(host)
        for n in itertools.chain(*lists):
            self.assertTrue(book.pay(Payment(f"sold{n}").debit("bank", 1).credit("bob", 1)).replayed, n)
        self.assert_code("refund_exceeded", book.refund, "sold0", Payment("again"), 1)
        entries, ids = struct.unpack_from("<2Q", host.list_runs()[0].read_bytes(), 48)
        self.assertEqual(entries - ids, 1600, "the refunded sums in the rebuilt run")
        count = 2 * 1600 + len(self.positions)
        self.assertEqual(host.ask("audit till --ids")[0]["ids"], {"in_book": count, "in_history": count})

    def test_a_full_table_of_ids_does_not_prevent_a_resize_of_another(self):
        host = self.serve()
        host.runs.symlink_to("missing/ids")  # No run can be written.
        with Book.attach("till", host.shm) as book:
            for first in range(0, 5 * TABLE, 100):
                for n, result in enumerate(book.pay_batch([sale(first + n) for n in range(100)]), first):
                    if not isinstance(result, casbook.Error):
                        self.positions[n] = result.position
        self.assertLess(len(self.positions), 4 * TABLE)
        host.run("resize till --accounts 3000")
        host.run("fsck till")
        self.expect_all_remembered(host)
        host.runs.unlink()
        self.expect_all_remembered(host.reboot())

    def test_full_tables_of_holds_and_leases_do_not_prevent_a_resize_of_another(self):
        host = SmallHost(self)
        with Book.create("till", host.shm, accounts=10, payments=20 * TABLE, holds=1000, leases=256) as book:
            open_accounts(host)
            holds, leases = [], {}
            for n in range(4000):
                with contextlib.suppress(casbook.Error):
                    book.hold(Payment(n + 1).debit("bank", 1), 3600)
                    holds.append(n + 1)
                with contextlib.suppress(casbook.Error):
                    leases[f"lease{n}"] = book.lease(f"lease{n}", ttl=3600).__enter__()
            self.assertLess(max(len(holds), len(leases)), 4000)
            host.run("resize till --accounts 3000")
            host.run("fsck till")
            resized = self.attach(host)
            for name in leases:
                self.assert_code("lease_held", resized.lease(name).__enter__)
            for hold in holds:
                resized.void(hold)
            self.assertEqual(resized.balance("bank").held, 0)

    def test_the_audit_names_an_id_that_was_executed_twice(self):
        host = self.serve()
        self.pay_more(host)
        self.assertEqual(host.ask("audit till --ids")[0]["ids"], {"in_book": 5 * TABLE, "in_history": 5 * TABLE})
        book = self.attach(host)
        for n in range(2, 5 * TABLE, 4):
            erase_filter(host)
            again = patiently(lambda: book.pay(sale(n)))
            if not again.replayed:
                break
        expected = f'payment ID "s{n}" was executed twice, at positions {self.positions[n]} and {again.position}'
        for _ in "in the table", "on disk":
            self.assertEqual(json.loads(host.run("audit till --ids --json", 1).stdout)["problems"], [expected])
            self.pay_more(host)

    def test_an_erased_filter_is_restored_after_a_start(self):
        host = self.serve()
        self.pay_more(host)
        host.daemon.stop()
        erase_filter(host)
        self.expect_filter_restored(host.start())

    def test_an_erased_filter_is_restored_by_the_scrub(self):
        host = SmallHost(self)
        host.configure_table("scrub", every="200ms")
        open_accounts(host.start())
        self.pay_more(host)
        erase_filter(host)
        self.expect_filter_restored(host)

    def expect_filter_restored(self, host):
        host.daemon.await_words("event=id_filter_repaired")
        self.expect_all_remembered(host)

    def test_without_the_history_payments_are_refused_until_the_run_is_back(self):
        host = self.serve(archive=False)
        self.pay_more(host)
        host.daemon.stop()
        host.run("resize till --accounts 3000 --drop-history")
        lost = host.list_runs()[0]
        kept = lost.rename(self.folder / "kept")
        host.reboot().await_trouble("ids_unreadable")
        book = self.attach(host)
        for n in 1, len(self.positions):
            self.assert_code("backpressure", book.pay, sale(n))
        self.assertIn(lost.name, host.run("health till", 1).stdout)
        self.assertIn("incomplete", host.run(f"backup till {self.folder}/backup", None).stderr)
        kept.rename(lost)
        host.await_trouble("ids_unreadable", False)
        self.expect_all_remembered(host)

    def test_runs_of_a_restored_copy_are_set_aside(self):
        host = self.serve()
        self.pay_more(host, 2 * TABLE)
        host.run(f"backup till {self.folder}/early")
        early = dict(self.positions)
        self.pay_more(host)
        own, self.positions = self.positions, early
        drill = SmallHost(self)
        drill.run(f"restore {self.folder}/early --dir {drill.journal}")
        self.pay_more(drill.start(), 2 * TABLE)
        drill.daemon.stop()
        self.positions = own
        for loses_memory in False, True:
            host.daemon.stop()
            shutil.copytree(drill.runs, host.runs, dirs_exist_ok=True)
            if loses_memory:
                host.clear_shm()
            daemon = host.start().daemon
            if not loses_memory:  # A rebuilt book drops the runs after its own last spill instead.
                daemon.await_words("event=ids_set_aside")
            self.expect_all_remembered(host)

    def test_a_backup_without_its_runs_is_restored_only_if_the_archive_has_them(self):
        for archive in False, True:
            self.positions = {}
            host = self.serve(archive=archive)
            self.pay_more(host)
            backup = self.folder / f"backup-{archive}"
            host.run(f"backup till {backup}")
            shutil.rmtree(backup / "ids")
            copy = SmallHost(self)
            restored = copy.run(f"restore {backup} --dir {copy.journal}", 0 if archive else 3)
            self.assertIn(".ids is missing", restored.stderr)
        self.assertIn(".ids is missing", copy.run(f"journal verify {copy.journal}", 3).stderr)
        self.expect_all_remembered(copy.start())

    def test_a_full_disk_means_backpressure_and_an_alert(self):
        if self.ran_in_namespaces():
            return
        host = self.serve()
        host.runs.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=8k", "none", host.runs)
        self.addCleanup(run, "umount", "--lazy", host.runs)
        book = self.attach(host)
        until(lambda: "to disk" in str(self.fill_table(book)))
        host.await_trouble("ids_not_spilled")
        self.assertEqual(self.fill_table(book).code, "backpressure")
        run("mount", "-o", "remount,size=16m", host.runs)
        self.pay_more(host)
        host.await_trouble("ids_not_spilled", False)
        self.expect_all_remembered(host)

    def test_a_process_that_cannot_see_the_runs_asks_the_daemon(self):
        if self.ran_in_namespaces():
            return
        host = self.serve()
        old_ids = [f"old{n}" for n in range(8)]
        for old_id in old_ids:
            host.run(payment(old_id, to="bob"))
        self.pay_more(host, 10 * TABLE)

        def retry_without_runs(old_id):
            line = f"mount -t tmpfs none {host.journal} && casbook {payment(old_id, '--memory', to='bob')} --json"
            answer = json.loads(run(need("unshare"), "--mount", "sh", "-c", line, env=host.env, code=None).stdout)
            return "replayed" if answer.get("replayed") else answer["outcome"]

        self.assertEqual(set(map(retry_without_runs, old_ids)), {"replayed"})
        host.daemon.end()
        # A payer evicts any spilled entry of a bucket, so one in a thousand such IDs is still in the table.
        self.assertEqual(set(map(retry_without_runs, old_ids)) - {"replayed"}, {"backpressure"})
        self.assertEqual(self.attach(host).balance("bob").available, 100 * len(old_ids))

    def hand_over(self, group, host):
        until(lambda: host.leads() or not group.leader().run(f"cluster transfer till {host.node}", None))

    def test_a_host_far_behind_gets_the_runs_with_its_copy(self):
        group = self.serve_group()
        self.pay_more(group.leader())
        late = group.follower()
        late.daemon.end()
        for _ in range(3):
            self.pay_more(group.leader(), 1200, durable_every=1)  # each takes a block of a segment
            group.leader().run("checkpoint till")
        late.reboot().daemon.await_words("event=copy_installed")
        self.hand_over(group, late)
        self.expect_all_remembered(late)
        self.assertNotIn("ids_unreadable", late.daemon.said())

    def test_lost_runs_are_fetched_from_another_host(self):
        group = self.serve_group()
        self.pay_more(group.leader())
        victim = group.follower()
        until(lambda: victim.ask("balance till alice")[0]["available"] == "50.00")
        victim.run("checkpoint till")
        victim.daemon.end()
        shutil.rmtree(victim.runs)
        victim.reboot().daemon.await_words("event=ids_repaired")
        self.assertIn("event=ids_fetched", victim.daemon.said())
        self.hand_over(group, victim)
        self.expect_all_remembered(victim)


main()
