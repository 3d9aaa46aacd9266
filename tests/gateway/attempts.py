"""Batches, stamps, the end of attempts and detached requests, on which the client is built."""
import random
import signal

import flat
from cases import BookCase, payment
from harness.wire import Refusal, fields


class Stamps(BookCase):
    is_served = has_accounts = True

    def test_an_ended_attempt_is_refused_with_the_stamp_for_a_new_one(self):
        stamp = flat.read_stamp(self.redis)
        self.assertEqual(flat.ask(self.redis, flat.end_attempts("p")).number(), 0)
        latest = flat.read_stamp(self.redis)
        for request in payment("p"), "CASBOOK.HOLD p EUR DEBIT bank 1 TTL forever":
            refusal = self.redis(f"{request} STAMP {stamp}")
            self.assert_refused(refusal, f"wait_cancelled.*{latest} is the stamp for the next attempt")
        self.assert_refused(flat.ask(self.redis, flat.payment("p"), stamp=int(stamp)), f"^wait_cancelled amount={latest} ")
        self.assertEqual(self.available("bank"), "0.00")
        self.assertEqual(fields(self.redis(f"{payment('p')} STAMP {latest}"))["replayed"], 0)
        self.assertEqual(flat.ask(self.redis, flat.end_attempts("p")).number(), 1)
        self.assertEqual(fields(self.redis(f"{payment('p')} STAMP {stamp}"))["replayed"], 1)

    def test_the_end_of_attempts_waits_for_its_level(self):
        self.host.daemon.pause()
        self.addCleanup(self.host.daemon.send_signal, signal.SIGCONT)
        self.assert_refused(flat.ask(self.redis, flat.end_attempts("p"), timeout_ms=50), "^outcome_unknown")

    def test_a_user_ends_only_the_attempts_that_it_may_make(self):
        (self.folder / "users").write_text("default nopass read\ntill nopass pay ids=till-\n")
        wire = self.another_gateway("--users", self.folder / "users").connect()
        self.assert_refused(flat.ask(wire, flat.end_attempts("till-1")), "^no_permission")
        wire("AUTH till any")
        self.assert_refused(flat.ask(wire, flat.end_attempts("shop-1")), "^no_permission")
        self.assertEqual(flat.ask(wire, flat.end_attempts("till-1")).number(), 0)


class DetachedRequests(BookCase):
    is_served = has_accounts = True

    def detach(self, tag, request):
        return self.redis.send_bytes(flat.batch(flat.frame(tag, request, is_detached=True)))

    def test_a_waiting_request_delays_no_other_and_can_be_cancelled(self):
        self.redis("CASBOOK.LOCK job first TTL 600000")
        for tag in 1, 2:
            self.detach(tag, flat.lock("job", f"waiter-{tag}", 600_000, 600_000))
        self.assertEqual(fields(self.redis(payment("p")))["replayed"], 0)
        self.assert_refused(flat.read_outcomes(self.detach(1, flat.read_account("bank")))[1], "tag: expected")
        self.redis.send_bytes(flat.batch(flat.frame(3, flat.cancel_wait(1))))
        self.assert_refused(flat.read_outcomes(self.redis, 2)[1], "^wait_cancelled")
        self.gateway.connect()("CASBOOK.UNLOCK job first")
        self.assertEqual(list(flat.read_outcomes(self.redis)), [2])
        self.assertEqual(self.redis("GET job"), "waiter-2")

    def test_an_answer_waits_for_its_level(self):
        self.host.daemon.pause()
        self.detach(7, flat.payment("p"))
        self.assertEqual(self.redis("PING"), "PONG")
        self.assertTrue(self.redis.is_silent())
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(str(flat.read_outcomes(self.redis)[7].number()), fields(self.redis(payment("p")))["position"])


class Batches(BookCase):
    is_served = has_accounts = True

    def test_each_request_has_its_own_permission_and_outcome(self):
        (self.folder / "users").write_text("default nopass pay:EUR:bank ids=till-\n")
        wire = self.another_gateway("--users", self.folder / "users").connect()
        requests = [flat.payment("till-1"), flat.payment("shop-1"), flat.payment("till-2", "alice", "bank"),
                    flat.read_account("bank"), flat.payment("till-3", units=-1), flat.payment("till-4")]
        wire.send_bytes(flat.batch(*(flat.frame(tag, request) for tag, request in enumerate(requests, 11))))
        outcomes = flat.read_outcomes(wire, len(requests))
        self.assertEqual([(tag, one.split()[0] if isinstance(one, Refusal) else "paid") for tag, one in outcomes.items()],
                         list(enumerate(["paid", *["no_permission"] * 3, "bad_argument", "paid"], 11)))
        self.assertEqual(self.available("alice"), "2.00")

    def test_a_malformed_batch_runs_none_of_its_requests(self):
        sound, last = flat.frame(1, flat.payment("p")), flat.payment("q")
        for broken in (flat.frame(2, last[:-1]), flat.frame(2, last + b"\0"), flat.frame(2, last)[:-1], b"PING\r\n",
                       flat.frame(2, flat.numbers(9, 0)), flat.frame(2, last, level=3), b"!" + b"\xff" * 11):
            wire = self.gateway.connect().send_bytes(flat.batch(sound, broken))
            self.assert_refused(wire.read(), "request 1 of the batch is malformed")
            self.assert_closed(wire)
        self.assert_refused(self.redis.send_bytes(flat.batch(sound, protocol=1)).read(), "^NOPROTO .*gateways first")
        self.assert_closed(self.redis)
        self.redis = self.gateway.connect()
        self.assertEqual(self.available("alice"), "0.00")

    def test_each_request_counts_against_the_rate(self):
        (self.folder / "users").write_text("default nopass pay rate=5\n")
        wire = self.another_gateway("--users", self.folder / "users").connect()
        wire.send_bytes(flat.batch(*(flat.frame(i, flat.payment(f"p{i}"), timeout_ms=100) for i in range(1, 31))))
        refused = [one for one in flat.read_outcomes(wire, 30).values() if isinstance(one, Refusal)]
        self.assertGreater(len(refused), 15)
        self.assertRegex(refused[0], "^backpressure .*retry=1 the user's rate")
        self.assertEqual(self.available("alice"), f"{30 - len(refused)}.00")

    def test_damaged_requests_are_answered_or_refused(self):
        chance = random.Random(1)
        samples = [flat.payment("p"), flat.read_account("bank"), flat.end_attempts("e"), flat.lock("k", "me", 5, 0),
                   *(flat.numbers(family, kind) + bytes(size) for family in range(3) for kind in range(20) for size in range(9))]
        wire, answered = self.redis, 0
        for sample in samples[:4] * 150 + samples:
            damaged = bytearray(sample)
            if len(sample) > 10:
                damaged[chance.randrange(len(damaged))] = chance.choice([0, 1, 2, 0x7F, 0xFF, chance.randrange(256)])
            received = wire.send_bytes(flat.batch(flat.frame(5, bytes(damaged), flat.MEMORY, 200))).read()
            if isinstance(received, Refusal):
                self.assertIn("is malformed", received)
                wire.close()
                wire = self.gateway.connect()
            else:
                self.assertEqual(received[0], "\5")
                answered += 1
        self.assertGreater(answered, 150)
        self.assertEqual(wire("PING"), "PONG")
