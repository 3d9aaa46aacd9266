"""Openings, limits, freezes and closures follow the rules of a payment, and a handle stays with its account."""
import json
import signal

from any_host import TIMEOUT, AnyHostScene, sale
from scene import Scene, main
from test_restores import replace_by_restore

import casbook
from casbook import Book, Level, _c

COMMANDS = ["ledger open till USD --scale 2", "account open till carol dave --ledger EUR",
            "account set till bank --min-available -5", "account freeze till alice",
            "account unfreeze till alice --credits", "account close till bob", "account reopen till bob"]


def code_of(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except casbook.Error as error:
        return error.code
    return "done"


def change_everything(book, **how):
    return {code_of(book.open_ledger, "USD", 2, **how), code_of(book.open_account, "carol", "EUR", **how),
            code_of(book.open_accounts, ["dave", "erin"], "EUR", **how), code_of(book.freeze, "alice", **how),
            code_of(book.set_limits, "bank", min_available=-5, max_available=None, **how),
            code_of(book.reopen_account, "bank", **how), code_of(book.close_account, "bob", **how)}


def pay_by_handle(book, payee):
    """Pays as a C program does that has kept the payee's handle."""
    attachment = book._attached()
    postings = (_c.Posting * 2)((attachment.find("bank"), _c.DEBIT, 7), (payee, _c.CREDIT, 7))
    payment = _c.Payment(id=b"wage", postings=postings, posting_count=2, timeout_ms=1000 * TIMEOUT)
    return code_of(attachment.commit, _c.pay, payment, None)


class OneHost(Scene):
    def setUp(self):
        super().setUp()
        self.host = self.served_host()
        self.book = self.attach()

    def attach(self):
        return self.enterContext(Book.attach("till", self.host.shm))

    def test_a_change_is_acknowledged_only_once_it_is_durable(self):
        self.host.daemon.pause()
        for _ in "first attempt", "repetition, which finds the change in force":
            self.assertEqual(change_everything(self.book, timeout=0.01), {"outcome_unknown"})
        self.assertEqual(change_everything(self.book, level=Level.MEMORY), {"done"})
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(change_everything(self.book, timeout=TIMEOUT), {"done"})
        accounts = self.book.accounts()
        self.host.reboot()
        self.assertEqual(self.attach().accounts(), accounts)

    def test_without_the_daemon_nothing_is_changed(self):
        self.host.daemon.end(signal.SIGKILL)
        accounts = self.book.accounts()
        self.assertEqual(change_everything(self.book), {"level_unavailable"})
        for line in COMMANDS:
            self.assertEqual(self.host.ask(line, 4)[0]["outcome"], "level_unavailable", line)
        self.assertEqual(self.book.accounts(), accounts)

    def test_the_command_reports_its_level(self):
        for line in COMMANDS:
            self.assertEqual({each["level"] for each in self.host.ask(line + " --timeout 50s")}, {"durable"}, line)
        self.host.daemon.end(signal.SIGKILL)
        self.host.run("account freeze till bob --memory")
        for line in COMMANDS:
            done = self.host.run(line + " --memory --json")
            self.assertEqual(json.loads(done.stdout.splitlines()[0])["level"], "memory", line)

    def test_a_list_of_openings_is_committed_before_its_one_wait(self):
        self.host.daemon.pause()
        self.assertEqual(code_of(self.book.open_accounts, range(100), "EUR", timeout=0.01), "outcome_unknown")
        self.assertEqual(len(self.book.accounts()), 103)
        self.host.daemon.send_signal(signal.SIGCONT)
        for bad in "carol", 7, ["carol", "x" * 65]:
            self.assertEqual(code_of(self.book.open_accounts, bad, "EUR"), "bad_argument")
        longer_than_the_ring = ["alice", *range(1400)]
        self.assertEqual(code_of(self.book.open_accounts, longer_than_the_ring, "EUR", timeout=TIMEOUT), "account_exists")
        self.host.reboot()
        self.assertEqual(len(self.attach().accounts()), 1403)

    def test_retrying_does_not_lift_a_later_freeze(self):
        codes = []

        def unfreeze():
            codes.append(code_of(self.book.freeze, "alice", debits=False, credits=False, timeout=TIMEOUT))
            if len(codes) == 2:
                self.host.run("account freeze till alice")
            if len(codes) < 3:
                raise _c.make_own_error(152, "a later step of the call has timed out")

        casbook.retrying(unfreeze, TIMEOUT)
        self.assertEqual(codes, ["done", "done", "account_changed"])
        self.assertEqual(code_of(self.book.pay, sale(1)), "account_frozen")
        casbook.retrying(unfreeze, TIMEOUT)
        self.assertEqual(code_of(self.book.pay, sale(2)), "done")

    def test_a_handle_of_c_does_not_name_another_account_after_a_restore(self):
        self.host.run(f"backup till {self.folder}/backup")
        self.book.open_account("carol", "EUR")
        alice, carol = map(self.book._attached().find, ["alice", "carol"])
        self.book.close()
        replace_by_restore(self.host, self.folder / "backup")
        book = self.attach()
        book.open_account("dave", "EUR")
        self.assertEqual(book._attached().find("dave").index, carol.index)
        self.assertEqual([pay_by_handle(book, carol), pay_by_handle(book, alice)], ["account_missing", "done"])
        book.pay(sale("other", 1, "dave"))
        self.assertEqual([each.available for each in book.balances("alice", "dave")], [7, 1])


class Cluster(AnyHostScene):
    def test_changes_and_lists_of_any_host_outlast_the_leader(self):
        leader, follower = self.hosts.leader(), self.hosts.follower()
        here, there = self.attach(leader), self.attach(follower)
        there.open_accounts(range(1400), "EUR", timeout=TIMEOUT)
        self.assertEqual(change_everything(here, timeout=TIMEOUT), {"done"})
        leader.daemon.end(signal.SIGKILL)
        self.assertNotEqual(code_of(here.freeze, "carol", timeout=0.05), "done")
        self.assertEqual([code_of(there.pay, sale(to, 9, to), timeout=TIMEOUT) for to in ("alice", "bob", "1399")],
                         ["account_frozen", "account_closed", "insufficient_available"])

    def open_and_lose(self, leader, book):
        """Returns the handle of an opening that no daemon has seen, or None if the host no longer led."""
        leader.daemon.pause()
        code = code_of(book._attached().change, _c.ChangeOptions(Level.MEMORY, 1), _c.open_account, b"carol", b"EUR",
                       None, handle := _c.Account())
        leader.daemon.end(signal.SIGKILL)
        self.await_current(leader.start())
        return handle if code == "done" else None

    def test_the_handle_of_a_lost_opening_pays_no_other_account(self):
        for _ in range(5):
            host = self.hosts.leader()
            book = self.attach(host)
            if carol := self.open_and_lose(host, book):
                break
        book.open_account("dave", "EUR", timeout=TIMEOUT)
        self.assertEqual(book._attached().find("dave").index, carol.index)
        for leader in self.hosts:
            self.transfer_lead(leader)
            self.await_current(host)
            self.assertEqual(pay_by_handle(book, carol), "account_missing")
        self.expect_balance_everywhere("dave", "0.00")


if __name__ == "__main__":
    main()
