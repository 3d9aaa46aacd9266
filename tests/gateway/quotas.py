"""Quotas keep one user from harming the others."""
import time

from access import reload
from cases import BookCase, payment
from harness.wire import Refusal, Wire, encode, fields
from scene import until

UUID = "abcdef01-2345-4678-9abc-def012345678"
ULID = "01JABCDEFGHJKMNPQRSTVWXYZ0"


def batch(*ids: str) -> str:
    return f"CASBOOK.PAYBATCH EUR {len(ids)} " + " ".join(f"{name} bank alice 1" for name in ids)


class Quotas(BookCase):
    has_accounts = True

    def limit(self, users: str) -> None:
        self.users = self.folder / "users"
        self.users.write_text(users + "\nfree nopass pay read lease")
        self.limited = self.another_gateway("--users", self.users)

    def log_in(self, name: str) -> Wire:
        wire = self.limited.connect()
        self.assertEqual(wire("AUTH", name, "any"), "OK")
        return wire

    def test_the_connections_of_a_user_share_a_rate_that_counts_refusals(self) -> None:
        self.limit("till nopass pay rate=100")
        wires = [self.log_in("till") for _ in range(2)]
        began = time.monotonic()
        for number, wire in enumerate(wires):
            wire.send_bytes(b"".join(encode(payment(f"p{number}-{n}", payer="alice", payee="shop"))
                                     for n in range(100)))
        for wire in wires * 100:
            self.assert_refused(wire.read(), "insufficient_available")
        self.assertGreater(time.monotonic() - began, 0.9)  # the first hundred were saved up

    def test_each_payment_of_a_batch_counts_and_only_its_user_waits(self) -> None:
        self.limit("till nopass pay rate=1")
        till, free = self.log_in("till"), self.log_in("free")
        self.assertEqual(len(till(batch(*(f"b{n}" for n in range(250))))), 250)
        till.send(payment("late") + " TIMEOUT 600000")
        until(lambda: free.info("casbook_delayed_requests") == 1)
        self.assertNotIsInstance(free(payment("other")), Refusal)
        reload(self.limited)
        second = self.log_in("till").send("PING")
        until(lambda: free.info("casbook_delayed_requests") == 2)
        self.assertTrue(till.is_silent() and second.is_silent())
        self.assertEqual(self.available("alice"), "251.00")
        self.users.write_text("till nopass pay rate=1000")
        reload(self.limited)
        self.assertEqual((fields(till.read())["replayed"], second.read()), (0, "PONG"))

    def test_a_request_that_cannot_start_in_time_is_refused_at_no_charge(self) -> None:
        self.limit("till nopass pay lease rate=1")
        till, free = self.log_in("till"), self.log_in("free")
        till(batch(*(f"b{n}" for n in range(250))))
        for request in [payment("refused") + " TIMEOUT 100000", "SET k v"] * 200:
            self.assert_refused(till(request), "^CASBOOK backpressure retry=now - the user's rate")
        till.send(batch(*(f"c{n}" for n in range(250))) + " TIMEOUT 300000")
        until(lambda: free.info("casbook_delayed_requests") == 1)
        self.assert_refused(self.log_in("till")(payment("behind") + " TIMEOUT 300000"), "backpressure")
        self.assertEqual((free.info("casbook_shed_requests"), self.available("alice")), (401, "250.00"))

    def test_a_client_that_leaves_gives_up_its_turn_and_pays_nothing(self) -> None:
        self.limit("till nopass pay rate=1")
        till, gone, free = self.log_in("till"), self.log_in("till"), self.log_in("free")
        till(batch(*(f"b{n}" for n in range(6))))
        gone.send(batch(*(f"c{n}" for n in range(250))))
        until(lambda: free.info("casbook_delayed_requests") == 1)
        till.send(payment("next") + " TIMEOUT 600000")
        gone.close()
        self.assertEqual((fields(till.read())["replayed"], self.available("alice")), (0, "7.00"))

    def test_each_linked_payment_needs_the_prefix_and_counts(self) -> None:
        def linked(*ids: str) -> str:
            return "CASBOOK.PAYLINKED EUR " + " ".join(f"PAYMENT {id} DEBIT bank 1 CREDIT alice 1" for id in ids)

        self.limit("till nopass pay ids=till-\nslow nopass pay rate=1")
        self.assert_refused(self.log_in("till")(linked("till-1", "other-1")), "^NOPERM")
        self.assertEqual(self.available("alice"), "0.00")
        slow, free = self.log_in("slow"), self.log_in("free")
        self.assertEqual(len(slow(linked(*(f"s{n}" for n in range(32))))), 32)
        slow.send("PING")
        until(lambda: free.info("casbook_delayed_requests") == 1)
        time.sleep(1.2)  # If the list counted as one payment, the delay would be one second.
        self.assertTrue(slow.is_silent())

    def test_a_request_that_waits_for_a_lock_counts_once(self) -> None:
        self.limit("jobs nopass lease rate=2")
        self.redis("SET k v")
        self.assertIsNone(self.log_in("jobs")("CASBOOK.LOCK k me TTL 1000 WAIT 300"))
        self.assertEqual(self.log_in("free").info("casbook_delayed_requests"), 0)

    def test_a_users_connections_are_limited(self) -> None:
        self.limit("default nopass lease connections=1\ntill nopass lease connections=2")
        implicit = self.limited.connect()
        self.assertEqual(implicit("PING"), "PONG")
        first, second = self.log_in("till"), self.log_in("till")
        self.assertEqual(second("AUTH till again"), "OK")
        for request in ("AUTH till any", "HELLO 3 AUTH till any", "PING", "HELLO 3"):
            wire = self.limited.connect()
            self.assert_refused(wire(request), "^ERR max number of clients reached for this user")
            self.assert_closed(wire)
            wire.close()
        self.assertEqual(implicit.info("rejected_connections"), 4)
        first.close()
        until(lambda: implicit.info("connected_clients") == 2)
        self.assertEqual(self.log_in("till")("PING"), "PONG")

    def test_a_confined_user_spends_no_id_outside_its_prefix(self) -> None:
        self.limit("till nopass pay ids=till-")
        till = self.log_in("till")
        for request in (payment("x"), "CASBOOK.HOLD x EUR DEBIT bank 1 TTL forever", "CASBOOK.VOID x",
                        "CASBOOK.CAPTURE x EUR OF till-h DEBIT bank 1 CREDIT shop 1", "CASBOOK.REFUND x EUR OF till-1",
                        batch("till-1", "x"), payment("x" * 60)):
            self.assert_refused(till(request), '^NOPERM.*begin with "till-"')
        self.assertEqual(self.available("alice"), "0.00")
        self.assertEqual(fields(self.redis(payment("x")))["replayed"], 0)
        for name in ("till-1", "till-" + "x" * 100):
            self.assertEqual(fields(till(payment(name)))["replayed"], 0)
        self.assertRegex(till(batch("till-2"))[0], "^paid")

    def test_no_other_spelling_reaches_a_foreign_id(self) -> None:
        spellings = {"ABC": UUID.upper(), "{": "{" + UUID + "}", "urn:": "urn:uuid:" + UUID,
                     "abcdef012": UUID.replace("-", ""), "01ja": ULID.lower(), "lo": "long:" + "a" * 35}
        self.limit("\n".join(f"user{n} nopass pay ids={prefix}" for n, prefix in enumerate(spellings)))
        for n, (prefix, spelling) in enumerate(spellings.items()):
            wire = self.log_in(f"user{n}")
            self.assert_refused(wire(payment(spelling)), "^NOPERM")
            self.assertEqual(fields(wire(payment(prefix + "-own")))["replayed"], 0)

    def test_a_wrong_quota_is_named(self) -> None:
        users = self.folder / "users"
        users.touch(0o600)
        for words in ("rate=0", "rate=", "rate=1k", "connections=-1", "rate=1 rate=2", "ids=", "ids=a*", "ids=a ids=b",
                      "locks=0", "holds=1 holds=1"):
            users.write_text(f"till nopass {words}")
            self.assertRegex(self.host.casbook(f"gateway b --listen 127.0.0.1:0 --socket none --users {users}", 2),
                             "line 1: user till, word [23]: expected (each of rate|a single ids)")
