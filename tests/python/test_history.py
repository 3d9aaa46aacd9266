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

from scene import Host, Scene, main, open_accounts, until

import casbook
from casbook import Book, Level, Payment
from harness.wire import Wire, fields

NOBODY = 65534


def pay(book, id, to="alice", level=Level.BEST):
    return book.pay(Payment(id).debit("bank", 100).credit(to, 100), level=level, timeout=30)


def empty_ring(book, name, count=9000):
    for n in range(count):
        pay(book, f"{name}{n}", "bob", Level.BEST if n % 200 == 0 else Level.MEMORY)
    assert not book.lookup(f"{name}0").postings


def pay_sales(book, first, count):
    for n in range(first, first + count):
        pay(book, f"sale{n}")


def list_pages(book, **options):
    pages, cursor = [], None
    while not pages or cursor:
        page = book.statement("alice", cursor=cursor, **options)
        pages.append([each.id for each in page.payments])
        cursor = page.next
    return pages


def list_ids(book, **options):
    return sum(list_pages(book, **options), [])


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
    def serve(self, archive="true"):
        host = Host(self)
        host.configure(f"journal.archive = {archive}")
        open_accounts(host.start())
        return host

    def attach(self, host):
        book = Book.attach("till", host.shm)
        self.addCleanup(book.close)
        return book

    def assert_code(self, code, call, *arguments, **options):
        with self.assertRaises(casbook.Error) as caught:
            call(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        return caught.exception

    def test_pages_cover_index_archive_journal_and_ring_in_both_directions(self):
        host = self.serve()
        book = self.attach(host)
        pay_sales(book, 0, 7)
        book.pay_linked([Payment(f"sale{n}").debit("bank", 1).credit("alice", 1) for n in (7, 8, 9)])
        empty_ring(book, "a", 17000)
        until(lambda: list((host.journal / "archive/index").glob("run-*")))
        cursor = book.statement("alice", limit=2).next
        host.daemon.end(signal.SIGTERM)
        host.run("resize till --accounts 3000")
        book = self.attach(host.start())
        time.sleep(0.01)  # no other payment has the time of the next one
        middle = pay(book, "sale10").time_ms
        empty_ring(book, "b")
        pay_sales(book, 11, 3)
        self.assertEqual(list_pages(book, limit=4), [sales(0, 4), sales(4, 10), sales(10, 14), []])
        self.assertEqual(list_ids(book, limit=3, newest_first=True), sales(0, 14)[::-1])
        self.assertEqual(list_ids(book, from_ms=middle, limit=1), sales(10, 14))
        self.assertEqual(list_ids(book, to_ms=middle, newest_first=True), sales(0, 10)[::-1])
        self.assertEqual(book.statement("alice", cursor=cursor, limit=1).payments[0].id, "sale2")
        self.assertEqual([each.id for each in book.history("alice")], sales(0, 14))
        self.assertEqual(len(book.history("bob", limit=30000)), 26000)
        self.assert_code("bad_argument", book.statement, "alice", cursor=cursor + (1 << 48))
        self.assert_code("bad_argument", book.statement, "alice", from_ms=5, to_ms=5)

    def test_the_gateway_pages_too(self):
        host = self.serve()
        pay_sales(self.attach(host), 0, 3)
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
        host = self.serve()
        position = pay(self.attach(host), "sale" + "s" * 100).position
        reboot(host)
        book = self.attach(host)
        book.refund("sale" + "s" * 100, Payment("r1"), 30)
        backup = self.make_folder("/var/tmp") / "backup"
        host.run(f"backup till {backup}")
        copy = Host(self)
        copy.run(f"restore {backup} --dir {copy.journal}")
        book = self.attach(copy.start())
        found = book.find_payment("sale" + "s" * 100)
        self.assertEqual((found.position, [each.account for each in found.postings]), (position, ["bank", "alice"]))
        self.assert_code("refund_exceeded", book.refund, found.id, Payment("r2"), 71)
        book.refund(found.id, Payment("r3"))
        self.assertEqual(book.balance("alice").available, 0)
        self.assert_code("payment_missing", book.refund, "never", Payment("r4"))
        self.assert_code("payment_missing", book.find_payment, "r1", position=position)

    def test_a_new_leader_refunds_and_continues_a_statement(self):
        group = self.served_group()
        leader = group.leader()
        book = self.attach(leader)
        pay_sales(book, 0, 3)
        empty_ring(book, "a")
        cursor = book.statement("alice", limit=1).next
        leader.daemon.end(signal.SIGKILL)
        book = self.attach(group.leader())
        casbook.retrying(lambda: book.refund("sale0", Payment("back")))
        self.assertEqual([each.id for each in book.statement("alice", cursor=cursor).payments],
                         ["sale1", "sale2", "back"])

    def test_a_gap_is_never_skipped(self):
        host = self.serve("false")
        pay_sales(self.attach(host), 0, 1)
        for _ in range(2):
            reboot(host)
        book = self.attach(host)
        pay_sales(book, 1, 2)
        page = book.statement("alice", newest_first=True)
        self.assertEqual([each.id for each in page.payments], ["sale2", "sale1"])
        self.assert_code("past_missing", book.statement, "alice", newest_first=True, cursor=page.next)
        message = str(self.assert_code("past_missing", book.statement, "alice"))
        complete_after = int(re.search(r"complete after the time (\d+)", message)[1])
        self.assertEqual(book.statement("alice", from_ms=complete_after + 1).next, None)
        self.assert_code("past_missing", book.find_payment, "unknown")
        start = self.assert_code("overrun", book.history, "alice").position
        self.assertEqual([each.id for each in book.history("alice", start=start)], sales(1, 3))
        self.assert_code("overrun", book.refund, "sale0", Payment("back"))
        host.run("account open till late --ledger EUR")
        pay(book, "own", "late")
        self.assertEqual([each.id for each in book.statement("late").payments], ["own"])

    def test_a_daemon_that_is_paused_or_dead_causes_an_error_and_no_refund(self):
        host = self.serve()
        book = self.attach(host)
        pay_sales(book, 0, 1)
        empty_ring(book, "a")
        host.daemon.pause()
        self.assert_code("wait_timeout", book.statement, "alice", timeout=0.1)
        self.assert_code("wait_timeout", book.refund, "sale0", Payment("back"), level=Level.MEMORY, timeout=0.1)
        self.assert_code("wait_timeout", book.refund, "unknown", Payment("back"), level=Level.MEMORY, timeout=0.1)
        host.daemon.end(signal.SIGKILL)
        self.assert_code("not_served", book.find_payment, "sale0")
        error = self.assert_code("not_served", book.refund, "sale0", Payment("back"), level=Level.MEMORY)
        self.assertTrue(error.must_retry)
        self.assert_code("overrun", book.history, "alice")
        host.start()
        book.refund("sale0", Payment("back"))
        self.assertEqual(book.balance("alice").available, 0)

    def test_the_command_and_the_gateway_report_a_search_that_has_timed_out(self) -> None:
        host = self.serve()
        book = self.attach(host)
        pay_sales(book, 0, 1)
        empty_ring(book, "a")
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
        host = self.serve()
        book = self.attach(host)
        pay_sales(book, 0, 1)
        path = host.shm / ".casbook-history.till"
        path.unlink()
        (host.shm / "casbook.till").chmod(0o640)
        until(lambda: path.exists() and stat.S_IMODE(path.stat().st_mode) == 0o660)
        for request in b"\xff" * 224, struct.pack("<QQ", 1, 9).ljust(224, b"\xff"):
            with socket.socket(socket.AF_UNIX) as client:
                client.connect(str(path))
                client.sendall(request)
                self.assertNotEqual(client.recv(8), bytes(8))
        self.assertEqual(list_ids(book), ["sale0"])

    def test_the_library_does_not_ask_a_user_who_may_not_write_the_book(self):
        if os.geteuid() != 0:
            self.skipTest("needs root")
        host = self.serve()
        book = self.attach(host)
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
            self.assert_code("foreign_file", book.find_payment, "sale")


main()
