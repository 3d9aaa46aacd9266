"""Programs page through an account's history and refund old payments, whatever happened to the book."""
import os
import re
import signal
import socket
import socketserver
import stat
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from scene import Host, Scene, find_obstacle, main, until

import casbook
from casbook import Transfer
from harness.wire import Wire, fields

NOBODY = 65534


def pay(client, id, to="alice"):
    return client.pay(Transfer(id, "EUR").debit("bank", 100).credit(to, 100))


def refund(id, of, amount=None):
    return Transfer.refund(id, "EUR", of, amount=amount)


def empty_ring(host, name, count=9000):
    with host.open_client("memory") as client:
        first = pay(client, f"{name}0", "bob").position
        for n in range(1, count - 1):
            pay(client, f"{name}{n}", "bob")
    with host.open_client() as client:
        pay(client, f"{name}{count - 1}", "bob")
    assert "overrun" in host.run(f"log till --csv --from {first}", 1).stderr


def pay_sales(client, first, count):
    for n in range(first, first + count):
        pay(client, f"sale{n}")


def read_page(client, account="alice", **options):
    return next(client.statement(account, **options))


def list_pages(client, **options):
    return [[each.id for each in page.items] for page in client.statement("alice", **options)]


def list_ids(client, **options):
    return sum(list_pages(client, **options), [])


def sales(first, end):
    return [f"sale{n}" for n in range(first, end)]


def reboot(host):
    host.daemon.end(signal.SIGTERM)
    host.clear_shm()
    host.start()


class TimedOutSearch(socketserver.BaseRequestHandler):
    """Answers every request on the history socket with wait_timeout."""

    def handle(self) -> None:
        self.request.recv(4096)
        self.request.sendall(struct.pack("<4Q", 122, 0, 0, 0))


class History(Scene):
    def open_client(self, host, level="durable"):
        return self.enterContext(host.open_client(level))

    def assert_code(self, code, call, *arguments, **options):
        with self.assertRaises(casbook.Error) as caught:
            call(*arguments, **options)
        self.assertEqual(find_obstacle(caught.exception), code, caught.exception)
        return caught.exception

    def test_pages_cover_index_archive_journal_and_ring_in_both_directions(self):
        host = self.served_host()
        client = self.open_client(host)
        pay_sales(client, 0, 7)
        client.pay_linked([Transfer(f"sale{n}", "EUR").debit("bank", 1).credit("alice", 1) for n in (7, 8, 9)])
        empty_ring(host, "a", 17000)
        until(lambda: list((host.journal / "archive/index").glob("run-*")))
        cursor = read_page(client, count=2).next
        host.daemon.end(signal.SIGTERM)
        host.run("resize till --accounts 3000")
        client = self.open_client(host.start())
        time.sleep(0.01)  # no other payment has the time of the next one
        middle = pay(client, "sale10").time_ms
        empty_ring(host, "b")
        pay_sales(client, 11, 3)
        self.assertEqual(list_pages(client, count=4), [sales(0, 4), sales(4, 10), sales(10, 14), []])
        self.assertEqual(list_ids(client, count=3, newest_first=True), sales(0, 14)[::-1])
        self.assertEqual(list_ids(client, from_ms=middle, count=1), sales(10, 14))
        self.assertEqual(list_ids(client, to_ms=middle, newest_first=True), sales(0, 10)[::-1])
        self.assertEqual(read_page(client, cursor=cursor, count=1).items[0].id, "sale2")
        self.assertEqual(host.call_session("history", "alice", 0).split(), sales(0, 14))
        self.assertEqual(len(host.call_session("history", "bob", 0).split()), 26000)
        self.assert_code("bad_argument", read_page, client, cursor=str(int(cursor) + (1 << 48)))
        self.assert_code("bad_argument", read_page, client, from_ms=5, to_ms=5)

    def test_the_gateway_pages_too(self):
        host = self.served_host()
        pay_sales(self.open_client(host), 0, 3)
        reboot(host)
        users = self.folder / "users"
        users.write_text("default nopass read:EUR:al\n")
        wire = Wire(host.start_gateway("--listen", "127.0.0.1:0", "--users", users).address)
        self.addCleanup(wire.close)
        self.assertRegex(wire("CASBOOK.STATEMENT bank"), "^NOPERM")
        first = fields(wire("CASBOOK.STATEMENT alice NEWEST COUNT 2 FROM 1 TO 0"))
        rest = fields(wire(f"CASBOOK.STATEMENT alice NEWEST CURSOR {first['next']}"))
        lines = [fields(line) for line in first["payments"] + rest["payments"]]
        self.assertEqual([(line["id"], line["available"]) for line in lines],
                         [("sale2", "3.00"), ("sale1", "2.00"), ("sale0", "1.00")])
        self.assertEqual(int(rest["next"]), 0)
        self.assertEqual(fields(wire("CASBOOK.STATEMENT alice TO 1"))["payments"], [])

    def test_a_payment_is_refunded_by_its_id_after_a_reboot_and_a_restore(self):
        host = self.served_host()
        position = pay(self.open_client(host), "sale" + "s" * 100).position
        reboot(host)
        client = self.open_client(host)
        client.pay(refund("r1", "sale" + "s" * 100, 30))
        backup = self.make_folder("/var/tmp") / "backup"
        host.run(f"backup till {backup}")
        copy = Host(self)
        copy.run(f"restore {backup} --dir {copy.journal}")
        client = self.open_client(copy.start())
        found = client.find_payment("sale" + "s" * 100)
        self.assertEqual((found.position, [each.account for each in found.postings]), (position, ["bank", "alice"]))
        self.assert_code("refund_exceeded", client.pay, refund("r2", found.id, 71))
        client.pay(refund("r3", found.id))
        self.assertEqual(client.read_account("alice").available, 0)
        self.assert_code("payment_missing", client.pay, refund("r4", "never"))
        self.assertEqual(copy.ask(f"payment show till r1 --position {position}", 1)[0]["outcome"], "payment_missing")

    def test_a_new_leader_refunds_and_continues_a_statement(self):
        group = self.served_group()
        leader = group.leader()
        client = self.open_client(leader)
        pay_sales(client, 0, 3)
        empty_ring(leader, "a")
        cursor = read_page(client, count=1).next
        leader.daemon.end(signal.SIGKILL)
        client = self.open_client(group.leader())
        client.pay(refund("back", "sale0"))
        self.assertEqual([each.id for each in read_page(client, cursor=cursor).items],
                         ["sale1", "sale2", "back"])

    def test_a_gap_is_never_skipped(self):
        host = self.served_host()
        pay_sales(self.open_client(host), 0, 1)
        host.lose_history()
        client = self.open_client(host.start())
        pay_sales(client, 1, 2)
        page = read_page(client, newest_first=True)
        self.assertEqual([each.id for each in page.items], ["sale2", "sale1"])
        self.assert_code("past_missing", read_page, client, newest_first=True, cursor=page.next)
        message = str(self.assert_code("past_missing", read_page, client))
        complete_after = int(re.search(r"complete after the time (\d+)", message)[1])
        self.assertEqual(read_page(client, from_ms=complete_after + 1).next, "")
        self.assert_code("past_missing", client.find_payment, "unknown")
        start = re.match(r"position=(\d+) overrun", host.call_session("history", "alice", 0, code=1))[1]
        self.assertEqual(host.call_session("history", "alice", start).split(), sales(1, 3))
        self.assert_code("overrun", client.pay, refund("back", "sale0"))
        host.run("account open till late --ledger EUR")
        pay(client, "own", "late")
        self.assertEqual([each.id for each in read_page(client, "late").items], ["own"])

    def test_a_daemon_that_is_paused_or_dead_causes_an_error_and_no_refund(self):
        host = self.served_host()
        client = self.open_client(host)
        pay_sales(client, 0, 1)
        empty_ring(host, "a")

        def refund_in_vain(of):
            with host.open_client("memory", timeout=3) as own:  # It gives up its first search after 2 s.
                self.assert_code("wait_timeout", own.pay, refund("back", of))

        host.daemon.pause()
        self.assert_code("wait_timeout", read_page, client, timeout=0.1)
        with ThreadPoolExecutor() as pool:
            list(pool.map(refund_in_vain, ["sale0", "unknown"]))
        host.daemon.end(signal.SIGKILL)
        hasty = self.enterContext(host.open_client("memory", timeout=0.5))
        self.assert_code("not_served", hasty.find_payment, "sale0")
        error = self.assert_code("not_served", hasty.pay, refund("back", "sale0"))
        self.assertTrue(error.must_retry)
        self.assertIn("overrun", host.call_session("history", "alice", 0, code=1))
        host.start()
        client.pay(refund("back", "sale0"))
        self.assertEqual(client.read_account("alice").available, 0)

    def test_the_command_and_the_gateway_report_a_search_that_has_timed_out(self) -> None:
        host = self.served_host()
        client = self.open_client(host)
        pay_sales(client, 0, 1)
        empty_ring(host, "a")
        users = self.folder / "users"
        users.write_text("default nopass pay read\n")
        wire = Wire(host.start_gateway("--listen", "127.0.0.1:0", "--users", users).address)
        self.addCleanup(wire.close)
        host.daemon.pause()
        host.journal.rename(host.folder / "hidden")  # Otherwise both would read the files themselves.
        path = host.shm / ".casbook-history.till"
        path.unlink()
        server = self.enterContext(socketserver.UnixStreamServer(str(path), TimedOutSearch))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        answers = wire("CASBOOK.REFUND back EUR OF sale0"), host.run("refund till sale0 --id back", None).stderr
        self.assertEqual(["wait_timeout" in answer for answer in answers], [True, True], answers)

    def test_the_socket_is_recreated_with_book_permissions_and_survives_junk(self):
        host = self.served_host()
        client = self.open_client(host)
        pay_sales(client, 0, 1)
        path = host.shm / ".casbook-history.till"
        path.unlink()
        (host.shm / "casbook.till").chmod(0o640)
        until(lambda: path.exists() and stat.S_IMODE(path.stat().st_mode) == 0o660)
        for request in b"\xff" * 224, struct.pack("<QQ", 1, 9).ljust(224, b"\xff"):
            with socket.socket(socket.AF_UNIX) as raw:
                raw.connect(str(path))
                raw.sendall(request)
                self.assertNotEqual(raw.recv(8), bytes(8))
        self.assertEqual(list_ids(client), ["sale0"])

    def test_the_library_does_not_ask_a_user_who_may_not_write_the_book(self):
        if os.geteuid() != 0:
            self.skipTest("needs root")
        host = self.served_host()
        client = self.open_client(host)
        host.daemon.end(signal.SIGTERM)
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(str(host.shm / ".casbook-history.till"))
            os.setegid(NOBODY)
            os.seteuid(NOBODY)
            try:
                listener.listen()  # clients see the user who made this call
            finally:
                os.seteuid(0)
                os.setegid(0)
            self.assert_code("foreign_file", client.find_payment, "sale")


main()
