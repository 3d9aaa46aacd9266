"""The options on which the client's leases are built: TICKET, STAMP, STAMPED and TOKEN."""
import flat
from cases import BookCase
from forwarding import ForwardingCase
from owned_locks import FOREVER, join_line


def expect_ended_attempt(case, wire, other):
    for key, kind in ("k", ""), ("s", "SHARED"):
        request = f"CASBOOK.LOCK {key} me TTL forever {kind} STAMP "
        stamp = flat.read_stamp(wire)
        case.assertEqual(other(f"CASBOOK.CANCEL {key} me STAMPED"), 0)
        refusal = wire(request + stamp)
        case.assert_refused(refusal, "wait_cancelled.* is the stamp for the next attempt")
        case.assertIsNone(wire(f"CASBOOK.TOKEN {key} me"))
        case.assertTrue(wire(request + flat.read_stamp(other)).isdigit())


def expect_turn_without_grant(case, holder, gateway):
    token = holder("CASBOOK.LOCK k a TTL forever")
    first = join_line(gateway, f"k b {FOREVER} TICKET 0")
    second = join_line(gateway, f"k c {FOREVER}")
    holder("CASBOOK.UNLOCK k a")
    ticket = first.read()
    case.assertIsInstance(ticket, int)
    case.assertGreater(int(second.read()), int(token))
    later = join_line(gateway, f"k d {FOREVER}")
    first = join_line(gateway, f"k b {FOREVER} TICKET {ticket}")
    second("CASBOOK.UNLOCK k c")
    while isinstance(reply := first.read(), int):
        first.send(f"CASBOOK.LOCK k b {FOREVER} TICKET {reply}")
    first("CASBOOK.UNLOCK k b")
    case.assertGreater(int(later.read()), int(reply))


class Turns(BookCase):
    is_served = True

    def test_a_client_that_misses_its_turn_gets_nothing_and_keeps_its_place(self):
        expect_turn_without_grant(self, self.redis, self.gateway)

    def test_an_ended_attempt_is_never_granted(self):
        expect_ended_attempt(self, self.redis, self.another_gateway().connect())

    def test_a_turn_ends_when_it_is_given_back_or_its_request_fails(self):
        for ending in "CASBOOK.CANCEL k b", "CASBOOK.LOCK k b TTL forever STAMP 1":
            self.assertTrue(self.redis("CASBOOK.LOCK k a TTL forever").isdigit())
            waiter = join_line(self.gateway, f"k b {FOREVER} TICKET 0")
            self.redis("CASBOOK.UNLOCK k a")
            waiter(f"{ending} TICKET {waiter.read()}")
            self.assertEqual([self.redis("SET k c NX"), self.redis("DEL k")], ["OK", 1])

    def test_a_renewal_is_for_one_grant(self):
        for key, kind in ("k", ""), ("s", "SHARED"):
            earlier = self.redis(f"CASBOOK.LOCK {key} me TTL forever {kind}")
            self.redis(f"CASBOOK.UNLOCK {key} me")
            later = self.redis(f"CASBOOK.LOCK {key} me TTL forever {kind}")
            renewals = [self.redis(f"CASBOOK.RENEW {key} me TTL 900000 TOKEN {token}") for token in (earlier, later)]
            self.assertEqual(renewals, [0, 1])

    def test_bad_options_are_named(self):
        for ticket in "-1", "soon", 2**60:
            self.assert_refused(self.redis(f"CASBOOK.LOCK k me TTL 10 TICKET {ticket}"), "TICKET: expected")
        self.assert_refused(self.redis("CASBOOK.LOCK k me TTL 10 STAMP soon"), "STAMP: expected")
        self.assert_refused(self.redis("CASBOOK.RENEW", "k", "me", "TTL", "10", "TOKEN", ""), "TOKEN: expected")
        self.assertEqual(self.redis("EXISTS k"), 0)


class TurnsOnFollowers(ForwardingCase):
    def test_a_client_that_misses_its_turn_gets_nothing_and_keeps_its_place(self):
        first, second = (host.gateway for host in self.followers())
        expect_turn_without_grant(self, first.connect(), second)

    def test_an_ended_attempt_is_never_granted(self):
        expect_ended_attempt(self, *(host.gateway.connect() for host in self.followers()))
