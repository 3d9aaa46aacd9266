"""What only a session of <casbook/c.h> offers: batches, levels of single calls, handles, saved lookups and leases."""
import csv
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from any_host import AnyHostScene
from scene import PATIENCE, Host, Scene, open_accounts, payment, until

from drivers import BEST, DURABLE, FLAGS, FOREVER, KINDS, MEMORY, NO_WAIT, Failed, Session
from model import Posting, Request, transfer

PATIENCE_MS = 1000 * PATIENCE
HOUR_MS = 3_600_000
HELD, ENDED = 0, 3
CHANGES = [("ledger", "USD"), ("open", "carol"), ("open-all", 2, "dave", "erin"), ("freeze", "alice", 3),
           ("limit", "bank", -5), ("reopen", "bank"), ("close", "bob")]


def sale(id, amount=10, payer="bank", payee="alice", **terms):
    return Request("payment", str(id), transfer(payer, payee, amount), **terms)


def code_of(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except Failed as error:
        return error.code
    return "done"


def set_options(session, level=BEST, timeout_ms=PATIENCE_MS, unchanged_since=0):
    session.ask("options", level, timeout_ms, unchanged_since)


def change_everything(session, **options):
    set_options(session, **options)
    return {code_of(session.ask, *words) for words in CHANGES}


def pay_batch(session, payments, **options):
    set_options(session, **options)
    return ["replayed" if row["outcome"] == "executed" and row["replayed"] else row["outcome"]
            for row in session.pay_batch(payments)]


def read(session, *words):
    (row,) = session.ask(*words)
    return row


def index_of(handle):
    return handle.split()[0]


class Sessions(Scene):
    def setUp(self):
        super().setUp()
        self.host = self.served_host()
        self.session = self.attach()

    def attach(self, *options):
        session = self.enterContext(Session(self.host, *options))
        session.ask("position")
        return session

    def available(self, account):
        return read(self.session, "funds", account)["available"]

    def list_accounts(self):
        return [row["id"] for row in self.attach().ask("accounts")]

    def count_waiters(self):
        return self.host.ask("lease list till --memory")[0]["waiters"]

    def test_an_observed_or_destroyed_book_takes_no_payments(self):
        observer = self.attach("observe")
        self.session.send(sale(1))
        self.assertEqual((read(observer, "funds", "alice")["available"], code_of(observer.ask, "session")), (10, "read_only"))
        self.assertEqual(code_of(self.session.ask, "destroy"), "already_served")
        self.host.daemon.stop()
        self.session.ask("destroy")
        set_options(self.session, MEMORY)
        self.assertEqual(code_of(self.session.send, sale(2)), "book_moved")

    def test_a_payment_and_a_wait_end_only_when_the_disk_has_it(self):
        self.host.daemon.pause()
        set_options(self.session, MEMORY)
        position = self.session.send(sale(1))[0]["position"]
        set_options(self.session, timeout_ms=10)
        self.assertEqual([code_of(self.session.ask, "wait", position), code_of(self.session.send, sale(2))],
                         ["outcome_unknown"] * 2)
        self.host.daemon.send_signal(signal.SIGCONT)
        set_options(self.session)
        self.session.ask("wait", position)
        self.assertEqual((self.session.send(sale(2))[0]["replayed"], self.available("alice")), (1, 20))

    def test_a_batch_pays_nothing_if_its_level_is_unavailable(self):
        self.session.send(sale("old"))
        self.host.daemon.end(signal.SIGKILL)
        until(lambda: pay_batch(self.session, [sale("old", 11)], timeout_ms=10) == ["level_unavailable"])
        for level in BEST, DURABLE:
            self.assertEqual(pay_batch(self.session, [sale(1), sale(2)], level=level), ["level_unavailable"] * 2)
        self.assertEqual(self.available("alice"), 10)

    def test_with_a_paused_daemon_a_batch_reports_only_what_was_durable(self):
        self.session.send(sale("old"))
        self.host.daemon.pause()
        batch = [sale("new"), sale("old"), sale("big", 1000, "bob"), sale("new", 11), *map(sale, range(200))]

        def shares_one_timeout():
            start = time.monotonic()
            self.assertEqual(pay_batch(self.session, batch, timeout_ms=100),
                             ["outcome_unknown", "replayed"] + ["outcome_unknown"] * 202)
            return time.monotonic() - start < 10

        until(shares_one_timeout)
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(pay_batch(self.session, batch),
                         ["replayed", "replayed", "insufficient_available", "payment_conflict"] + ["replayed"] * 200)

    def test_a_batch_reports_a_replay_from_a_term_long_ago(self):
        (old,) = self.session.send(sale("old"))
        for _ in range(66):
            self.host.run("quarantine till on")
            # The book opens only when the daemon has recorded the next term.
            until(lambda: self.host.run("quarantine till off", None).returncode == 0)
        self.session.send(sale("new"))
        set_options(self.session, timeout_ms=100)
        self.assertEqual(code_of(self.session.ask, "wait", old["position"]), "outcome_unknown")
        self.assertEqual(pay_batch(self.session, [sale("old"), sale("new")]), ["replayed"] * 2)

    def test_a_change_is_acknowledged_only_once_it_is_durable(self):
        self.host.daemon.pause()
        for _ in "first attempt", "repetition, which finds the change in force":
            self.assertEqual(change_everything(self.session, timeout_ms=10), {"outcome_unknown"})
        self.assertEqual(change_everything(self.session, level=MEMORY), {"done"})
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(change_everything(self.session), {"done"})
        self.host.reboot()
        rows = csv.DictReader(self.host.run("account list till --csv").stdout.splitlines())
        self.assertEqual([(row["account"], row["state"], row["min_available"]) for row in rows],
                         [("bank", "open", "-0.05"), ("alice", "frozen", "0.00"), ("bob", "closed", "0.00"),
                          *((account, "open", "0.00") for account in ("carol", "dave", "erin"))])

    def test_without_the_daemon_nothing_is_changed(self):
        self.host.daemon.end(signal.SIGKILL)
        position = read(self.session, "position")["position"]
        self.assertEqual(change_everything(self.session), {"level_unavailable"})
        self.assertEqual(read(self.session, "position")["position"], position)

    def test_a_list_of_openings_is_committed_before_its_one_wait(self):
        self.host.daemon.pause()
        set_options(self.session, timeout_ms=10)
        self.assertEqual(code_of(self.session.ask, "open-all", 100, *range(100)), "outcome_unknown")
        self.assertEqual(len(self.list_accounts()), 103)
        self.host.daemon.send_signal(signal.SIGCONT)
        set_options(self.session)
        self.assertEqual(code_of(self.session.ask, "open-all", 2, "carol", "x" * 65), "bad_argument")
        longer_than_the_ring = ["bank", *range(1400)]
        self.assertEqual(code_of(self.session.ask, "open-all", 1401, *longer_than_the_ring), "account_exists")
        self.host.reboot()
        self.assertEqual(self.list_accounts(), ["bank", "alice", "bob", *map(str, range(1400))])

    def test_a_repeated_change_does_not_lift_a_later_freeze(self):
        set_options(self.session, unchanged_since=read(self.session, "position")["position"])
        self.host.run("account freeze till alice")
        self.assertEqual(code_of(self.session.ask, "freeze", "alice", 0), "account_changed")
        self.assertEqual(code_of(self.session.send, sale(1)), "account_frozen")
        set_options(self.session)
        self.session.ask("freeze", "alice", 0)
        self.session.send(sale(2))

    def test_a_handle_does_not_name_another_account_after_a_restore(self):
        self.host.run(f"backup till {self.folder}/backup")
        carol, alice = read(self.session, "open", "carol")["handle"], read(self.session, "account", "alice")["handle"]
        self.host.daemon.stop()
        self.host.run("destroy till")
        shutil.rmtree(self.host.journal)
        self.host.run(f"restore {self.folder}/backup --dir {self.host.journal}")
        self.host.start()
        self.session.ask("reattach")  # A handle is valid only in its own process.
        self.assertEqual(index_of(read(self.session, "open", "dave")["handle"]), index_of(carol))
        self.assertEqual([code_of(self.session.send, sale("wage", 7, payee=each)) for each in (carol, alice)],
                         ["account_missing", "done"])
        self.assertEqual([self.available("alice"), self.available("dave")], [7, 0])

    def pay_with_terms(self):
        """Moves 100 from alice to bob, and returns the IDs and the flags of the payments that have done so."""
        for request in (sale("funds", 100), Request("hold", "order", (Posting("alice", -60),)),
                        Request("hold_change", "change", related="order", amount=70),
                        Request("capture", "part", transfer("alice", "bob", 20), "order", options="partial"),
                        Request("hold_void", "rest", related="order"), sale("some", 30, "alice", "bob", options="balancing"),
                        sale("sweep", 500, "alice", "bob", options="balancing close")):
            self.session.send(request)
        self.session.ask("reopen", "alice")
        return {"part": FLAGS["partial"], "some": FLAGS["balancing"], "sweep": FLAGS["balancing"] + FLAGS["close"]}

    def test_records_have_their_terms_in_the_ring_and_in_the_history(self):
        flags = self.pay_with_terms()
        expected = {"order": ("hold", 0, 0, FOREVER), "change": ("hold_change", 0, 70, 0),
                    "part": ("capture", flags["part"], 0, 0), "some": ("payment", flags["some"], 30, 0),
                    "sweep": ("payment", flags["sweep"], 500, 0)}

        def expect_terms():
            found = [read(self.session, "find", id, 0) for id in expected]
            for rows in found, self.session.ask("history", "alice"), self.session.ask("statement", "alice", 0):
                self.assertEqual({row["id"]: (KINDS[row["kind"]], row["flags"], row["asked"], row["ttl_ms"])
                                  for row in rows if row["id"] in expected}, expected)

        expect_terms()
        self.session.ask("open", "other")
        for first in range(0, 2000, 100):
            self.session.pay_batch([sale(first + n, payee="other") for n in range(100)])
        self.assertIsNone(read(self.session, "lookup", "sweep")["amount"])
        expect_terms()
        self.session.ask("audit")

    def test_a_saved_lookup_refunds_a_payment_that_has_left_the_ring(self):
        self.host = Host(self)
        self.host.run("create till --payments 20000 --sessions 16 --records 256")
        open_accounts(self.host)
        self.session = self.attach()
        saved = [read(self.session, "save", id) for id in self.pay_with_terms()]
        self.session.ask("open", "other")
        self.session.pay_batch([sale(n, payee="other") for n in range(1000)])
        for original in saved:
            refund = Request("refund", f"{original['id']}-back", related=original["id"])
            self.assertEqual(code_of(self.session.send, refund), "overrun")
            self.session.ask("original", original["bytes"], *original.all["account"])
            self.session.send(refund)
        self.assertEqual([self.available("alice"), self.available("bob")], [100, 0])

    def test_open_holds_are_listed_oldest_first(self):
        for id, account in ("x" * 128, "bank"), ("b", "alice"), ("ended", "bank"), ("a", "bank"):
            self.session.send(sale(f"for-{id[:5]}"), Request("hold", id, (Posting(account, -10),)))
        self.session.ask("void", "ended")
        self.assertEqual([(row["id"], row["held"]) for row in self.session.ask("holds", "")],
                         [("x" * 128, 10), ("b", 10), ("a", 10)])
        self.assertEqual([row["id"] for row in self.session.ask("holds", "bank")], ["x" * 128, "a"])

    def test_a_lease_takes_its_defaults_from_the_settings_and_has_its_permits(self):
        self.host.run("config set till lease.ttl=1h lease.wait=10ms")
        self.assertTrue(HOUR_MS / 2 < read(self.session, "acquire", "nightly", 0, 0, 1)["remaining_ms"] <= HOUR_MS)
        self.assertEqual([code_of(self.session.ask, "acquire", "nightly", 0, wait_ms, 1) for wait_ms in (NO_WAIT, 0)],
                         ["lease_held", "wait_timeout"])
        self.assertEqual([code_of(self.session.ask, "acquire", "pool", FOREVER, NO_WAIT, 2) for _ in range(3)],
                         ["done", "done", "lease_held"])

    def test_a_grant_waits_for_the_disk_and_ends_with_the_file(self):
        grant = read(self.session, "acquire", "nightly", HOUR_MS, NO_WAIT, 1)
        self.host.daemon.end()
        self.assertEqual(code_of(self.session.ask, "acquire", "undurable", HOUR_MS, NO_WAIT, 1), "outcome_unknown")
        self.assertEqual([each["name"] for each in self.host.ask("lease list till --memory")], ["nightly"])
        (self.host.shm / "casbook.till").unlink()
        until(lambda: read(self.session, "grant", grant["lease"])["state"] != HELD)

    def test_a_lease_is_renewed_beyond_its_ttl(self):
        def outlasts_its_ttl():
            try:
                grant = read(self.session, "acquire", "nightly", 200, NO_WAIT, 1)
                time.sleep(0.3)
                state = read(self.session, "grant", grant["lease"])["state"]
                self.session.ask("release", grant["lease"])
                return state < ENDED
            except Failed:  # The machine was too busy.
                return False

        until(outlasts_its_ttl)

    def test_a_revoked_holder_cannot_pay_and_is_told(self):
        grant = read(self.session, "acquire", "nightly", HOUR_MS, NO_WAIT, 1)
        guard = grant["place"], grant["token"]
        self.session.send(sale(1), guard=guard)
        self.host.run("lease revoke till nightly --grace 0s")
        self.assertIn(code_of(self.session.send, sale(2), guard=guard), ("lease_missing", "lease_superseded"))
        self.assertGreaterEqual(read(self.session, "grant", grant["lease"])["state"], ENDED)

    def test_sessions_wait_in_one_line_with_clients_and_a_kill_frees_the_lease(self):
        def take_turn_by_session():
            with Session(self.host) as session:
                return read(session, "acquire", "job", HOUR_MS, PATIENCE_MS, 1)["token"]

        def take_turn_by_client():
            with self.host.open_client() as client, client.lease("job", ttl=3600, wait=PATIENCE) as lease:
                return lease.fence.token

        self.session.ask("acquire", "job", HOUR_MS, NO_WAIT, 1)
        turns = []
        with ThreadPoolExecutor(4) as pool:
            for take_turn in [take_turn_by_session, take_turn_by_client] * 2:
                turns.append(pool.submit(take_turn))
                until(lambda: self.count_waiters() == len(turns))
            self.session.process.kill()
        tokens = [turn.result() for turn in turns]
        self.assertEqual(tokens, sorted(set(tokens)))


class ClusterSessions(AnyHostScene):
    def attach(self, host):
        session = self.enterContext(Session(host))
        session.ask("position")
        return session

    def test_a_batch_sends_the_unreplicated_payments_of_a_killed_leader_again(self):
        self.hosts.run(payment("old"))
        leader = self.hosts.leader()
        session, observer = self.attach(leader), self.attach(leader)
        batch = [sale(id, 100) for id in ("new-1", "old", "new-2")]
        with ThreadPoolExecutor() as pool:
            until(lambda: pay_batch(session, batch[1:2]) == ["replayed"])
            leader.daemon.pause()
            paying = pool.submit(pay_batch, session, batch)
            until(lambda: read(observer, "funds", "alice")["available"] == 300)
            leader.daemon.end(signal.SIGKILL)
            self.hosts.run(payment("later"))
            leader.start()
            self.assertEqual(paying.result(), ["executed", "replayed", "executed"])
        self.expect_balance_everywhere("alice", "4.00")

    def test_changes_and_lists_of_any_host_outlast_the_leader(self):
        leader = self.hosts.leader()
        here, there = self.attach(leader), self.attach(self.hosts.follower())
        there.ask("open-all", 1400, *range(1400))
        self.assertEqual(change_everything(here), {"done"})
        leader.daemon.end(signal.SIGKILL)
        set_options(here, timeout_ms=50)
        self.assertNotEqual(code_of(here.ask, "freeze", "carol", 3), "done")
        self.assertEqual([code_of(there.send, sale(to, 9, payee=to)) for to in ("alice", "bob", "1399")],
                         ["account_frozen", "account_closed", "insufficient_available"])

    def open_and_lose(self, leader, session):
        """Returns the handle of an opening that no daemon has seen, or None if the host had lost the lead."""
        leader.daemon.pause()
        set_options(session, MEMORY, 1)
        try:
            handle = read(session, "open", "carol")["handle"]
        except Failed:
            handle = None
        set_options(session)
        leader.daemon.end(signal.SIGKILL)
        self.await_current(leader.start())
        return handle

    def test_the_handle_of_a_lost_opening_pays_no_other_account(self):
        for _ in range(5):
            host = self.hosts.leader()
            session = self.attach(host)
            if carol := self.open_and_lose(host, session):
                break
        self.assertEqual(index_of(read(session, "open", "dave")["handle"]), index_of(carol))
        for leader in self.hosts:
            self.transfer_lead(leader)
            self.await_current(host)
            self.assertEqual(code_of(session.send, sale("wage", 7, payee=carol)), "account_missing")
        self.expect_balance_everywhere("dave", "0.00")
