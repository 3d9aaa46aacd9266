"""A served book moves old IDs, holds and refunds to disk, and answers for them whatever happens."""
import contextlib
import itertools
import json
import os
import shutil
import signal
import struct

from many_requests import pay_together
from scene import Group, Scene, find_obstacle, main, need, open_accounts, payment, run, until
from small_table import TABLE, SmallHost, name_id, pay_sales, sale

import casbook
from casbook import Transfer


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

    def serve(self):
        open_accounts(host := SmallHost(self).start())
        return host

    def serve_group(self):
        group = Group(SmallHost(self, node) for node in (1, 2, 3))
        group.configure(election_timeout="2s")
        for host in group:
            host.start()
        open_accounts(group)
        return group

    def open_client(self, host, level="durable"):
        return self.enterContext(host.open_client(level))

    def pay_more(self, host, count=5 * TABLE):
        """Returns when all of them are durable."""
        numbers = range(len(self.positions), len(self.positions) + count)
        self.positions.update(zip(numbers, (receipt.position for receipt in pay_sales(host, numbers))))

    def expect_all_remembered(self, host):
        with host.open_client("memory") as client:
            for n, position in self.positions.items():
                again = client.pay(sale(n))
                self.assertEqual((again.replayed, again.position), (True, position), n)
            self.assert_code("payment_conflict", client.pay, sale(1, 2))
            self.assertEqual(client.read_account("alice").available, len(self.positions))

    def assert_code(self, code, call, *arguments, **options):
        with self.assertRaises(casbook.Error) as caught:
            call(*arguments, **options)
        self.assertEqual(find_obstacle(caught.exception), code, caught.exception)

    def fill_table(self, host):
        """Pays until the book has refused a payment for a while, and returns the refusal."""
        with host.open_client("memory", timeout=0.3) as client:
            for n in itertools.count(len(self.positions)):
                try:
                    self.positions[n] = client.pay(sale(n)).position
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
            until(lambda: self.fill_table(host) and host.daemon.poll() is not None, host.daemon.said)
            self.assertEqual(host.daemon.returncode, -signal.SIGKILL, host.daemon.said())
            if loses_memory:
                host.clear_shm()
            host.start()
            paid = int(host.ask("balance till alice")[0]["available"].replace(".", ""))
            self.positions = dict(itertools.islice(self.positions.items(), paid))
            self.pay_more(host, 1)
            host.daemon.stop()
        self.expect_all_remembered(host.start())

    def test_a_stopped_daemon_holds_up_neither_retries_nor_a_table_with_room(self):
        host = self.serve()
        self.pay_more(host)
        host.daemon.pause()
        paid = len(self.positions)
        self.assertEqual(find_obstacle(self.fill_table(host)), "backpressure")
        self.assertGreater(len(self.positions), paid)
        self.expect_all_remembered(host)
        host.daemon.send_signal(signal.SIGCONT)
        self.pay_more(host)

    def test_spilling_continues_while_payers_hold_all_sessions(self):
        host = self.serve()
        with self.assertRaises(casbook.Error) as caught:
            clients = []
            while True:
                clients.append(self.open_client(host, "memory"))
                clients[-1].pay(Transfer("each", "EUR").debit("bank", 1).credit("bob", 1), timeout=0.5)
        self.assertEqual(find_obstacle(caught.exception), "sessions_full")
        for n in range(5 * TABLE):
            self.positions[n] = clients[0].pay(sale(n)).position
        for client in clients:
            client.close()
        self.expect_all_remembered(host)

    def test_card_sales_and_refunds_never_fill_the_table_of_holds(self):
        host = self.serve()
        client = self.open_client(host)
        count = 10 * host.ask("status till")[0]["holds_max"]
        for n in range(count):
            client.pay(Transfer.hold(f"hold{n}", "EUR", 3600).debit("bank", 10))
            client.pay(Transfer.capture(f"sale{n}", "EUR", f"hold{n}").debit("bank", 10).credit("bob", 10))
            client.pay(Transfer.refund(f"back{n}", "EUR", f"sale{n}", amount=3))
            client.pay(Transfer.refund(f"more{n}", "EUR", f"sale{n}", amount=1))
        for has_lost_runs in False, True:
            if has_lost_runs:
                host.daemon.stop()
                shutil.rmtree(host.runs)
                client = self.open_client(host.reboot())
                host.daemon.await_words("event=ids_repaired")
            self.assert_code("hold_ended", client.pay, Transfer.void_hold("hold0"))
            self.assert_code("refund_exceeded", client.pay, Transfer.refund("excess", "EUR", "sale0", amount=7))
        client.pay(Transfer.refund("rest", "EUR", "sale0"))
        self.assertEqual(client.read_account("bob").available, 6 * count - 6)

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
        client = self.open_client(host)
        lists = [range(first, first + 8) for first in range(0, 1600, 8)]
        for numbers in lists:
            client.pay_linked([Transfer(f"sold{n}", "EUR").debit("bank", 1).credit("bob", 1) for n in numbers])
            client.pay_linked([Transfer.refund(f"back{n}", "EUR", f"sold{n}") for n in numbers])
        while host.run(f"resize till --payments {TABLE} --holds 1000", None).returncode:
            self.pay_more(host, TABLE // 2)
        self.pay_more(host, 3 * TABLE)
        host.daemon.stop()
        shutil.rmtree(host.runs)
        host.reboot().daemon.await_words("event=ids_repaired")
        client = self.open_client(host)
        for n in itertools.chain(*lists):
            self.assertTrue(client.pay(Transfer(f"sold{n}", "EUR").debit("bank", 1).credit("bob", 1)).replayed, n)
        self.assert_code("refund_exceeded", client.pay, Transfer.refund("again", "EUR", "sold0", amount=1))
        entries, ids = struct.unpack_from("<2Q", host.list_runs()[0].read_bytes(), 48)
        self.assertEqual(entries - ids, 1600, "the refunded sums in the rebuilt run")
        count = 2 * 1600 + len(self.positions)
        self.assertEqual(host.ask("audit till --ids")[0]["ids"], {"in_book": count, "in_history": count})

    def test_a_full_table_of_ids_does_not_prevent_a_resize_of_another(self):
        host = self.serve()
        host.runs.symlink_to("missing/ids")  # No run can be written.
        for first in range(0, 5 * TABLE, 500):
            pay_together(host, map(sale, range(first, first + 500)), "memory", timeout=0.2)
        # An attempt that was under way at its timeout may have paid, so the statement says which have.
        with host.open_client() as client:
            client.read_account("alice")  # It waits until the payments are durable.
            paid = {line.id: line.position for page in client.statement("alice", count=1000) for line in page.items}
        self.positions = {n: paid[name_id(n)] for n in range(5 * TABLE) if name_id(n) in paid}
        self.assertGreater(len(self.positions), TABLE)
        self.assertLess(len(self.positions), 4 * TABLE)
        host.run("resize till --accounts 3000")
        host.run("fsck till")
        self.expect_all_remembered(host)
        host.runs.unlink()
        self.expect_all_remembered(host.reboot())

    def test_full_tables_of_holds_and_leases_do_not_prevent_a_resize_of_another(self):
        host = SmallHost(self)
        host.run(f"create till --accounts 10 --payments {20 * TABLE} --holds 1000 --leases 256")
        open_accounts(host)
        client = self.open_client(host, "memory")
        holds, leases = [], {}
        for n in range(4000):
            with contextlib.suppress(casbook.Error):
                client.pay(Transfer.hold(n + 1, "EUR", 3600).debit("bank", 1))
                holds.append(n + 1)
            with contextlib.suppress(casbook.Error):
                (lease := client.lease(f"lease{n}", ttl=3600)).__enter__()
                leases[f"lease{n}"] = lease
        self.assertLess(max(len(holds), len(leases)), 4000)
        self.assertGreater(min(len(holds), len(leases)), 100)
        host.run("resize till --accounts 3000")
        host.run("fsck till")
        resized = self.open_client(host, "memory")
        for name in leases:
            self.assert_code("lease_held", resized.lease(name).__enter__)
        for hold in holds:
            resized.pay(Transfer.void_hold(hold))
        self.assertEqual(resized.read_account("bank").held, 0)

    def test_the_audit_names_an_id_that_was_executed_twice(self):
        host = self.serve()
        self.pay_more(host)
        self.assertEqual(host.ask("audit till --ids")[0]["ids"], {"in_book": 5 * TABLE, "in_history": 5 * TABLE})
        client = self.open_client(host)
        for n in range(2, 5 * TABLE, 4):
            erase_filter(host)
            again = client.pay(sale(n))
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
        host = self.serve()
        self.pay_more(host)
        host.lose_history()
        lost = host.list_runs()[0]
        kept = lost.rename(self.folder / "kept")
        host.reboot().await_trouble("ids_unreadable")
        client = self.open_client(host)
        self.assert_code("backpressure", client.pay, sale(len(self.positions)), timeout=0.3)
        with self.assertRaises(casbook.Error) as refused:
            for n in range(20):  # The table may still have some of them.
                self.assertEqual(client.pay(sale(n), timeout=0.3).position, self.positions[n])
        self.assertEqual(find_obstacle(refused.exception), "backpressure")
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
        host = self.serve()
        self.pay_more(host)
        for code, option in (3, "--without-archive"), (0, ""):
            backup = self.folder / f"backup-{code}"
            host.run(f"backup till {backup} {option}")
            shutil.rmtree(backup / "ids")
            copy = SmallHost(self)
            self.assertIn(".ids is missing", copy.run(f"restore {backup} --dir {copy.journal}", code).stderr)
        self.assertIn(".ids is missing", copy.run(f"journal verify {copy.journal}", 3).stderr)
        self.expect_all_remembered(copy.start())

    def test_a_full_disk_means_backpressure_and_an_alert(self):
        if self.ran_in_namespaces():
            return
        host = self.serve()
        host.runs.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=8k", "none", host.runs)
        self.addCleanup(run, "umount", "--lazy", host.runs)
        until(lambda: "to disk" in str(self.fill_table(host)))
        host.await_trouble("ids_not_spilled")
        self.assertEqual(find_obstacle(self.fill_table(host)), "backpressure")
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
        self.assertEqual(self.open_client(host, "memory").read_account("bob").available, 100 * len(old_ids))

    def hand_over(self, group, host):
        until(lambda: host.leads() or not group.leader().run(f"cluster transfer till {host.node}", None))

    def test_a_host_far_behind_gets_the_runs_with_its_copy(self):
        group = self.serve_group()
        self.pay_more(group.leader())
        late = group.follower()
        late.daemon.end()
        for _ in range(3):
            with group.leader().open_client() as client:
                for n in range(len(self.positions), len(self.positions) + 1200):  # each takes a block of a segment
                    self.positions[n] = client.pay(sale(n)).position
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
