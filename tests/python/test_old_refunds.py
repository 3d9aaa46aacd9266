"""Refunds of payments that have left the ring use lasting connections and open runs, and stay right."""
import asyncio
import contextlib
import os
import signal
import socket
import stat
import struct
from pathlib import Path

from scene import Scene, main, open_accounts, until
from small_table import TABLE, SmallHost, name_id, sale

from casbook import AsyncClient, Declined, Transfer, Unresolved

NOBODY = 65534
OLD_SALES = 400


def list_open_files(pid="self"):
    files = {}
    for link in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(OSError):
            files[int(link.name)] = os.readlink(link)
    return files


def list_open_runs(pid="self"):
    return [path for path in list_open_files(pid).values() if "/ids/" in path and ".ids" in path]


def list_sockets():
    return {number: name for number, name in list_open_files().items() if name.startswith("socket:")}


def count_reads(pid):
    return int(Path(f"/proc/{pid}/io").read_text().split("syscr:")[1].split()[0])


def refund(n, attempt="back"):
    return Transfer.refund(f"{attempt}{n}", "EUR", name_id(n))


class OldRefunds(Scene):
    def setUp(self):
        super().setUp()
        self.host = SmallHost(self)
        self.host.configure_table("arena", holds=4000)
        open_accounts(self.host.start())
        self.paid = 0
        self.pay_more(3 * TABLE)
        self.host.reboot()
        self.other_sockets = list_sockets()

    def pay_more(self, count):
        *first, last = (sale(n, n + 1) for n in range(self.paid, self.paid + count))
        with self.host.open_client("memory") as client:
            for transfer in first:
                client.pay(transfer)
        with self.host.open_client() as client:
            client.pay(last)
        self.paid += count

    def connect(self):
        return self.enterContext(self.host.open_client())

    def list_own_sockets(self):
        return dict(list_sockets().items() - self.other_sockets.items())

    def assert_refunded(self, client, sales):
        for n in sales:
            self.assertEqual([each.amount for each in client.find_payment(f"back{n}").postings], [n + 1] * 2)

    def test_one_connection_serves_all_refunds_and_is_replaced_after_a_restart(self):
        client = self.connect()
        client.pay(refund(0))
        first = self.list_own_sockets()
        for n in range(1, 20):
            client.pay(refund(n))
        self.assertEqual((len(first), self.list_own_sockets()), (1, first))
        for n, end in (20, signal.SIGTERM), (21, signal.SIGKILL):
            self.host.daemon.end(end)
            self.host.start()
            client.pay(refund(n))
        self.assertEqual(len(self.list_own_sockets()), 1)
        self.assert_refunded(client, range(22))

    def test_waiting_refunds_are_fetched_together(self):
        async def refund_all(attempt):
            async with AsyncClient("till", directory=self.host.shm) as client:
                self.host.daemon.pause()
                tasks = [asyncio.create_task(client.pay(refund(n, attempt))) for n in reversed(range(OLD_SALES))]
                await asyncio.sleep(0)
                os.kill(self.host.daemon.pid, signal.SIGCONT)
                return await asyncio.gather(*tasks, return_exceptions=True)

        reads = count_reads(self.host.daemon.pid)
        asyncio.run(refund_all("back"))
        self.assertLess(count_reads(self.host.daemon.pid) - reads, OLD_SALES)
        self.assert_refunded(self.connect(), range(OLD_SALES))
        self.assertEqual({refusal.code for refusal in asyncio.run(refund_all("again"))}, {"refund_exceeded"})

    def test_a_late_reply_is_not_taken_for_that_of_the_next_question(self):
        client = self.connect()
        self.assertEqual(next(client.statement("alice", count=1)).items[0].id, name_id(0))
        self.host.daemon.pause()
        with self.assertRaises(Unresolved) as caught:
            next(client.statement("alice", count=1, timeout=2.5))  # The client gives up its first search after 2 s.
        self.assertEqual(caught.exception.code, "wait_timeout")
        os.kill(self.host.daemon.pid, signal.SIGCONT)
        self.assertEqual(next(client.statement("alice", count=1, newest_first=True)).items[0].id, name_id(self.paid - 1))

    def test_a_descriptor_that_the_program_has_reused_is_left_alone(self):
        for asks_again in True, False:
            with self.host.open_client() as client, (self.folder / "own").open("wb") as own:
                client.find_payment(name_id(0))
                (number,) = self.list_own_sockets()
                os.dup2(own.fileno(), number)
                if asks_again:
                    self.assertEqual(client.find_payment(name_id(1)).postings[0].amount, 2)
            self.assertTrue(stat.S_ISREG(os.fstat(number).st_mode))
            os.close(number)

    def test_idle_connections_keep_no_reader_out(self):
        self.host.run("resize till --sessions 128")
        clients = [self.connect() for _ in range(100)]
        for n, client in enumerate(2 * clients):
            self.assertEqual(client.find_payment(name_id(n), timeout=10).postings[0].amount, n + 1)

    def test_the_words_of_an_unknown_request_are_not_read_as_another_request(self):
        with socket.socket(socket.AF_UNIX) as raw:
            raw.connect(str(self.host.shm / ".casbook-history.till"))
            raw.sendall(2 * struct.pack("<QQ", 1, 99).ljust(224, b"\0"))
            _, body_bytes, _, _ = struct.unpack("<4Q", raw.recv(32, socket.MSG_WAITALL))
            raw.recv(body_bytes, socket.MSG_WAITALL)
            self.assertRaises(ConnectionResetError, raw.recv, 1)

    def test_runs_stay_open_until_they_are_merged_or_the_client_closes(self):
        client = self.connect()
        sales = iter(range(OLD_SALES))
        until(lambda: client.pay(refund(next(sales))) and list_open_runs())
        opened = list_open_runs()
        while all(map(os.path.exists, opened)):
            self.pay_more(TABLE)
        until(lambda: not any(path.endswith("(deleted)") for path in list_open_runs()))
        with self.assertRaises(Declined) as caught:
            client.pay(refund(0, "again"))
        self.assertEqual(caught.exception.code, "refund_exceeded")
        self.assertTrue(list_open_runs())
        client.close()
        self.assertEqual(list_open_runs(), [])

    def test_the_daemon_keeps_the_runs_open_for_a_client_that_cannot_read_them(self):
        if os.geteuid() != 0:
            self.skipTest("needs root")
        client = self.connect()
        client.pay(refund(0))
        self.pay_more(2 * TABLE)
        client.close()
        (self.host.shm / "casbook.till").chmod(0o666)
        for folder in self.host.shm, *self.host.shm.parents[:1]:
            folder.chmod(folder.stat().st_mode | 0o111)
        until(lambda: (self.host.shm / ".casbook-history.till").stat().st_mode & 0o006)
        (self.host.shm / ".casbook-ids.till").chmod(0o644)
        client = self.connect()
        os.seteuid(NOBODY)
        try:
            for n in range(1, 50):
                client.pay(refund(n))
            with self.assertRaises(Declined) as caught:
                client.pay(refund(0, "again"))
        finally:
            os.seteuid(0)
        self.assertEqual(caught.exception.code, "refund_exceeded")
        self.assertEqual(list_open_runs(), [])
        self.assertTrue(list_open_runs(self.host.daemon.pid))
        self.assert_refunded(client, range(50))


main()
