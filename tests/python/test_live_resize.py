"""`casbook resize` on a single host whose daemon keeps running."""
import signal
import timeit
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from scene import BUILD, LARGE_PAYMENT, Host, Process, Scene, find_obstacle, flip_bit, main, payment, run, until

from casbook import Declined, Transfer, Unresolved
from harness.wire import Refusal, Wire
from steady_payer import SteadyPayer


def cent(id: str) -> Transfer:
    return Transfer(id, "EUR").debit("bank", 1).credit("alice", 1)


class LiveResize(Scene):
    def limit(self, host: Host) -> int:
        return int(host.ask("status till")[0]["accounts_max"])

    def expect_balance(self, host: Host, account: str, cents: int) -> None:
        self.assertEqual(host.ask(f"balance till {account}")[0]["available"], f"{cents // 100}.{cents % 100:02}")

    def restart_with_fault(self, host: Host, fault: str) -> None:
        host.daemon.stop()
        host.start_with_fault(fault)

    def pause_in_resize(self, host: Host) -> Process:
        """Returns the command, whose daemon has stopped itself with the book sealed."""
        self.restart_with_fault(host, "resize_after_checkpoint:1:stop")
        resize = host.spawn("resize till --accounts 3000")
        until(lambda: ") T " in Path(f"/proc/{host.daemon.pid}/stat").read_text())
        return resize

    def test_payers_see_no_error_and_a_reboot_keeps_every_payment(self) -> None:
        host = self.served_host()
        records = host.ask("status till")[0]["records_max"]
        payers = SteadyPayer(host), SteadyPayer(host, "bob", "memory")
        for accounts in 3000, 50, 4000, 5000, 6000:
            self.assertEqual(host.ask(f"resize till --accounts {accounts}")[0]["accounts"], accounts)
            host.run(payment(accounts, to="bob"))
            for payer in payers:
                payer.await_payments()
        alice, bob = (payer.stop() for payer in payers)
        self.assertEqual([payer.errors for payer in payers], [{}, {}])
        self.assertEqual(payers[0].client.read_account("alice").available, alice)
        self.assertTrue(payers[1].client.pay(payers[1].payment(0)).replayed)
        host.run(payment("last", to="bob"))
        host.daemon.expect("event=book_resized", 5)
        host.daemon.end()
        host.clear_shm()
        host.start()
        self.assertEqual((self.limit(host), host.ask("status till")[0]["records_max"]), (6000, records))
        self.expect_balance(host, "alice", alice)
        self.expect_balance(host, "bob", bob + 600)
        self.assertEqual(host.ask("payment show till 0-alice-0")[0]["id"], "0-alice-0")
        host.run("fsck till")

    def test_a_refused_resize_leaves_the_book_served(self) -> None:
        host = self.served_host()
        payer = SteadyPayer(host)
        self.assertIn("accounts: expected at least 3", host.run("resize till --accounts 2", 2).stderr)
        payer.await_payments()
        host.run("checkpoint till")
        self.assertEqual(self.limit(host), 2000)
        self.assertEqual(list(host.journal.glob("incoming*")), [])
        host.run("resize till --accounts 3")
        payer.await_payments()
        self.expect_balance(host, "alice", payer.stop())
        self.assertEqual(payer.errors, {})

    def test_a_quarantine_is_never_lifted(self) -> None:
        host = self.served_host()
        resize = self.pause_in_resize(host)
        host.run("quarantine till on")
        host.daemon.send_signal(signal.SIGCONT)
        self.assertNotEqual(resize.wait(60), 0)
        for line in payment("p"), "resize till --accounts 3000":
            self.assertIn("quarantined", host.run(line, None).stderr)
        host.run("quarantine till off")
        host.run(payment("p"))
        self.assertEqual(self.limit(host), 2000)

    def test_a_flipped_bit_is_not_copied(self) -> None:
        host = self.served_host()
        host.run(LARGE_PAYMENT)
        flip_bit(host, "balance till alice")
        self.assertIn("A diverged book", host.run("resize till --accounts 3000", None).stderr)
        self.assertEqual(self.limit(host), 2000)

    def test_a_call_waits_no_longer_than_its_timeout_and_reads_do_not_wait(self) -> None:
        host = self.served_host()
        with host.open_client() as client, host.open_client("memory") as reader, ThreadPoolExecutor() as pool:
            client.pay(cent("before"))
            resize = self.pause_in_resize(host)

            def pay_and_read() -> None:
                with self.assertRaises(Unresolved) as refused:
                    client.pay(cent("impatient"), timeout=0.05)
                self.assertEqual(find_obstacle(refused.exception), "book_closed")
                self.assertEqual(reader.read_account("alice").available, 1)

            until(lambda: timeit.timeit(pay_and_read, number=1) < 5, "a call that ends before the longest wait of 10 s")
            patient = pool.submit(client.pay, cent("patient"), timeout=60)
            until(lambda: patient.running() or patient.done())
            self.assertFalse(wait([patient], timeout=0.1).done)
            host.daemon.send_signal(signal.SIGCONT)
            self.assertFalse(patient.result().replayed)
            self.assertEqual(resize.wait(60), 0)
            self.assertEqual(client.read_account("alice").available, 2)

    def test_the_daemon_dies_in_each_window_and_clients_go_on_with_the_next(self) -> None:
        host = self.served_host()
        payer = SteadyPayer(host)
        windows = (("create_before_rename", False), ("checkpoint_before_rename", False),
                   ("checkpoint_before_rename:2", False), ("resize_after_checkpoint", False),
                   ("resize_after_retire", False), ("copy_marked", True), ("copy_after_remove", True),
                   ("copy_after_move", True), ("copy_before_unmark", True), ("replace_before_rename", True),
                   ("serve_after_open:2", True))
        for number, (fault, is_resized) in enumerate(windows):
            with self.subTest(fault):
                before, wanted = self.limit(host), 3000 + number
                self.restart_with_fault(host, fault)
                payer.await_payments()
                host.run(f"resize till --accounts {wanted}", None)
                self.assertEqual(host.daemon.wait(60), -signal.SIGKILL)
                host.start()
                payer.await_payments()
                self.assertEqual(self.limit(host), wanted if is_resized else before)
        self.expect_balance(host, "alice", payer.stop())
        self.assertEqual(payer.errors, {})
        host.run("fsck till")

    def test_an_idle_client_does_not_take_its_handles_into_a_restored_book(self) -> None:
        host = self.served_host()
        host.run(f"backup till {host.folder}/backup")
        host.run("account open till carol --ledger EUR")
        with host.open_client() as client:
            to_carol = Transfer("p", "EUR").debit("bank", 1).credit("carol", 1)
            client.pay(Transfer("dropped", "EUR").debit("bank", 1).credit("carol", 1))
            host.run("resize till --accounts 3000")
            host.daemon.stop()
            host.run("destroy till")
            host.journal.rename(host.folder / "old")
            host.run(f"restore {host.folder}/backup --dir {host.journal}")
            host.start()
            for name in "mallory", "a", "b", "c", "d", "e", "f", "g":  # the first one gets carol's handle
                host.run(f"account open till {name} --ledger EUR")
            with self.assertRaises(Declined) as refused:
                client.pay(to_carol)
            self.assertEqual(refused.exception.code, "account_missing")
        self.expect_balance(host, "mallory", 0)

    def test_a_lease_and_its_waiter_go_on(self) -> None:
        host = self.served_host()
        with host.open_client() as client, host.open_client() as other, ThreadPoolExecutor() as pool:
            def wait_for_lease() -> int:
                with other.lease("job", ttl=60, wait=60) as next_lease:
                    return next_lease.fence.token

            with client.lease("job", ttl=60) as lease:
                token = lease.fence.token
                waiter = pool.submit(wait_for_lease)
                host.run("resize till --accounts 3000 --leases 999")
                client.pay(cent("guarded").guard(lease))
                self.assertEqual((lease.held, lease.fence.token, waiter.done()), (True, token, False))
            self.assertGreater(waiter.result(), token)

    def test_a_cpp_program_keeps_its_handles(self) -> None:
        host = self.served_host()
        self.assertIn("ok", run(BUILD / "tests/python/resized_holder", host.shm, env=host.env).stdout)

    def test_the_gateway_the_feed_and_the_log_go_on(self) -> None:
        host = self.served_host()
        readers = host.spawn("feed till --to -"), host.spawn("log till --follow --json")
        host.run(payment("first"))
        for reader in readers:
            reader.await_words('"first"')
        client = Wire(host.start_gateway("--listen", host.gateway_endpoint, "--timeout", "30s").address)
        self.addCleanup(client.socket.close)
        count = 0
        for accounts in 3000, 4000, 5000:
            resize = host.spawn(f"resize till --accounts {accounts}")
            while resize.poll() is None:
                count += 1
                self.assertNotIsInstance(client(f"CASBOOK.PAY g{count} EUR DEBIT bank 1 CREDIT alice 1"), Refusal)
            self.assertEqual(resize.returncode, 0, resize.said())
            host.run(payment(f"after-{accounts}", to="bob"))
            for reader in readers:
                reader.await_words(f'"after-{accounts}"')
        self.expect_balance(host, "alice", 100 * (count + 1))
        for reader in readers:
            said = reader.said()
            self.assertEqual({said.count(f'"g{number}"') for number in range(1, count + 1)}, {said.count('"first"')})


main()
