"""Stamps, CASBOOK.ENDATTEMPTS and CASBOOK.ASYNC, on which the client is built."""
import signal

from cases import BookCase, payment
from harness.wire import fields


class Stamps(BookCase):
    is_served = has_accounts = True

    def read_stamp(self):
        return fields(self.redis("CASBOOK.IDENTITY 1"))["position"]

    def test_an_ended_attempt_is_refused_with_the_stamp_for_a_new_one(self):
        stamp = self.read_stamp()
        self.assertEqual(fields(self.redis("CASBOOK.ENDATTEMPTS p"))["used"], 0)
        for request in payment("p"), "CASBOOK.HOLD p EUR DEBIT bank 1 TTL forever":
            refusal = self.redis(f"{request} STAMP {stamp}")
            self.assert_refused(refusal, f"wait_cancelled.*{self.read_stamp()} is the stamp for the next attempt")
        self.assertEqual(self.available("bank"), "0.00")
        self.assertEqual(fields(self.redis(f"{payment('p')} STAMP {self.read_stamp()}"))["replayed"], 0)
        self.assertEqual(fields(self.redis("CASBOOK.ENDATTEMPTS p"))["used"], 1)
        self.assertEqual(fields(self.redis(f"{payment('p')} STAMP {stamp}"))["replayed"], 1)

    def test_the_end_of_attempts_waits_for_its_level(self):
        self.host.daemon.pause()
        self.addCleanup(self.host.daemon.send_signal, signal.SIGCONT)
        self.assert_refused(self.redis("CASBOOK.ENDATTEMPTS p TIMEOUT 50"), "outcome_unknown")

    def test_a_user_ends_only_the_attempts_that_it_may_make(self):
        (self.folder / "users").write_text("default nopass read\ntill nopass pay ids=till-\n")
        wire = self.another_gateway("--users", self.folder / "users").connect()
        self.assert_refused(wire("CASBOOK.ENDATTEMPTS till-1"), "NOPERM")
        wire("AUTH till any")
        self.assert_refused(wire("CASBOOK.ENDATTEMPTS shop-1"), "NOPERM")
        self.assertEqual(fields(wire("CASBOOK.ENDATTEMPTS till-1"))["used"], 0)


class TaggedRequests(BookCase):
    is_served = has_accounts = True

    def test_a_waiting_request_delays_no_other_and_can_be_cancelled(self):
        self.redis("CASBOOK.LOCK job first TTL 600000")
        for tag in 1, 2:
            self.redis.send(f"CASBOOK.ASYNC {tag} CASBOOK.LOCK job waiter-{tag} TTL 600000 WAIT 600000")
        self.assertEqual(fields(self.redis(payment("p")))["replayed"], 0)
        self.assert_refused(self.redis("CASBOOK.ASYNC 1 CASBOOK.BALANCE bank"), "tag: expected")
        self.assertEqual(self.redis("CASBOOK.ASYNC 1 CANCEL"), 1)
        self.assertRegex("{} {} {}".format(*self.redis.read()), "^async 1 CASBOOK wait_cancelled")
        self.assertEqual(self.redis("CASBOOK.ASYNC 1 CANCEL"), 0)
        self.gateway.connect()("CASBOOK.UNLOCK job first")
        self.assertEqual(self.redis.read()[:2], ["async", 2])
        self.assertEqual(self.redis("GET job"), "waiter-2")

    def test_a_reply_waits_for_its_level(self):
        self.host.daemon.pause()
        self.redis.send(f"CASBOOK.ASYNC 7 {payment('p')}")
        self.assertEqual(self.redis("PING"), "PONG")
        self.assertTrue(self.redis.is_silent())
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(fields(self.redis.read()[2])["level"], "durable")

    def test_only_the_commands_of_casbook_take_a_tag(self):
        for request in "1 MULTI", "x CASBOOK.BOOK", "-1 CASBOOK.BOOK":
            self.assert_refused(self.redis(f"CASBOOK.ASYNC {request}"), "expected")
        self.assert_refused(self.redis("CASBOOK.ASYNC 1 CASBOOK.ASYNC 2 CASBOOK.BOOK")[2], "expected")
