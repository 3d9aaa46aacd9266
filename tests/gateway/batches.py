"""CASBOOK.PAYBATCH, and pipelines that the gateway reads ahead."""
import signal
from typing import Any

from cases import BookCase, Case, GroupCase, Host, ask_once, payment
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from harness.wire import Refusal, encode, fields
from many_requests import import_accounts
from scene import until


def batch(*payments: str) -> str:
    return f"CASBOOK.PAYBATCH EUR {len(payments)} {' '.join(payments)}"


def outcomes(reply: Any) -> list[str]:
    """Returns "paid", "replayed" or the error's code for each payment."""
    assert isinstance(reply, list), reply
    return [result.split()[1 if isinstance(result, Refusal) else 0] for result in reply]


def read_balances(host: Host) -> dict[str, str]:
    return {account["account"]: account["available"] for account in host.ask("account list b")}


class ManyAccounts(Case):
    def test_more_accounts_than_the_gateway_remembers_get_their_own_amounts(self) -> None:
        host = Host(self)
        host.casbook("create b --accounts 140000 --payments 200000 --sessions 8")
        host.open_accounts()
        wire = host.start_gateway().connect()
        numbers = range(1, 132_001)  # more than the slots of its cache
        import_accounts(host, (f"a{n}" for n in numbers))
        for turn, payees in ("x", numbers), ("y", numbers[::100]):
            for first in range(0, len(payees), 250):
                reply = wire(batch(*(f"{turn}{n} bank a{n} {n}" for n in payees[first:first + 250])))
                self.assertEqual(set(outcomes(reply)), {"paid"})
        balances = read_balances(host)
        for n in numbers:
            self.assertEqual(balances[f"a{n}"], f"{2 * n if n % 100 == 1 else n}.00")


class Results(BookCase):
    has_accounts = True

    def test_each_payment_succeeds_or_fails_separately_and_in_order(self) -> None:
        first = fields(self.redis(payment("old", "5")))
        reply = self.redis(batch("a alice shop 6", "b bank alice 1.50", "c alice shop 6", "old bank alice 5",
                                 "old bank alice 6", "d bank carol 1", "b bank alice 1.5"))
        self.assertEqual(outcomes(reply), ["insufficient_available", "paid", "paid", "replayed", "payment_conflict",
                                           "account_missing", "replayed"])
        self.assertRegex(reply[0], r'retry=never position=\d+ posting=0 .*debit account "alice"')
        self.assertEqual(reply[3], "replayed " + first["position"])
        again = fields(self.redis(payment("b", "1.50")))
        self.assertEqual((again["replayed"], reply[1]), (1, "paid " + again["position"]))
        self.assertEqual((self.available("alice"), self.available("shop")), ("0.50", "6.00"))
        self.host.casbook("account open b carol --ledger EUR")
        self.assertEqual(outcomes(self.redis(batch("d bank carol 1"))), ["paid"])

    def test_every_account_of_the_largest_batch_gets_its_own_amount(self) -> None:
        import_accounts(self.host, (f"account-{n}" for n in range(1, 1001)))
        for turn in "ab":  # the second turn finds most accounts in the gateway's cache
            for first in range(1, 1001, 255):
                numbers = range(first, min(first + 255, 1001))
                reply = self.redis(batch(*(f"{turn}{n} bank account-{n} {n}" for n in numbers)))
                self.assertEqual(outcomes(reply), ["paid"] * len(numbers))
        balances = read_balances(self.host)
        self.assertEqual([balances[f"account-{n}"] for n in range(1, 1001)], [f"{2 * n}.00" for n in range(1, 1001)])

    def test_a_malformed_batch_pays_nothing(self) -> None:
        good = [f"{n} bank alice 1" for n in range(70)]
        for bad in ("p bank alice 1.001", "p bank alice 0", f"{'p' * 200} bank alice 1", f"p bank {'a' * 200} 1"):
            self.assert_refused(self.redis(batch(*good, bad)), "^CASBOOK bad_argument.*payment 70 of the batch")
        for count in ("0", "-1", "1", "3", "x"):
            request = f"CASBOOK.PAYBATCH EUR {count} p bank alice 1 q bank alice 1"
            self.assert_refused(self.redis(request), "^CASBOOK bad_argument")
        self.assert_refused(self.redis(batch(*good) + " GUARD job 1"), "^CASBOOK bad_argument.*GUARD")
        self.assert_refused(self.redis(batch(*good) + " LEVEL durable"), "^CASBOOK level_unavailable")
        self.assert_refused(self.redis(batch(*good).replace("EUR", "USD")), "^CASBOOK ledger_missing")
        self.assertEqual(self.available("alice"), "0.00")

    def test_a_transaction_or_script_cannot_contain_it(self) -> None:
        request = batch("p bank alice 1")
        self.assertIsInstance(self.redis("EVAL", "return redis.call(unpack(ARGV))", 0, *request.split()), Refusal)
        self.redis("MULTI")
        self.assert_refused(self.redis(request), "casbook.paybatch")
        self.assert_refused(self.redis("EXEC"), "^EXECABORT")
        self.assertEqual(self.available("alice"), "0.00")

    def test_the_user_needs_permission_for_every_debit(self) -> None:
        self.host.casbook("ledger open b USD --scale 2")
        self.host.casbook("account open b bank-usd --ledger USD --min-available none")
        users = self.folder / "users"
        users.write_text("default nopass pay:EUR:ba pay:USD")
        wire = self.another_gateway("--users", users).connect()
        self.assertEqual(outcomes(wire(batch("p bank shop 1", "q bank-usd shop 1"))), ["paid", "ledger_mismatch"])
        self.assert_refused(wire(batch("r bank alice 1", "s shop alice 1")), "^NOPERM.*payment 1 of the batch")
        self.assertEqual(outcomes(wire("CASBOOK.PAYBATCH USD 1 t shop alice 1")), ["ledger_mismatch"])
        self.assertEqual(self.available("alice"), "0.00")

    def test_a_quarantine_refuses_the_batch_as_a_whole(self) -> None:
        self.host.casbook("quarantine b on")
        self.assert_refused(self.redis(batch("p bank alice 1", "q bank alice 1") + " TIMEOUT 20"), "quarantined")

    def test_a_pipeline_is_run_up_to_its_malformed_request(self) -> None:
        inline = [f'CASBOOK.PAY "i {n}" EUR DEBIT "bank" 1 CREDIT "alice" 1\n'.encode() for n in range(20)]
        requests = [*inline, encode(payment("p", payee="carol")), encode(payment("x" * 200)), b"\n", encode("PING")]
        self.redis.send_bytes(b"".join(requests) + b"*1\r\n:1\r\n" + encode(payment("late")))
        self.assertEqual([fields(self.redis.read())["replayed"] for _ in inline], [0] * 20)
        for expected in ("account_missing", "bad_argument", "PONG", "Protocol error"):
            self.assertIn(expected, self.redis.read())
        self.assert_closed(self.redis)
        self.redis = self.gateway.connect()
        self.assertEqual(self.available("alice"), "20.00")


class PausedDaemon(BookCase):
    is_served = has_accounts = True

    def test_receipts_and_refusals_wait_for_the_disk(self) -> None:
        request = batch("p bank alice 1", "q alice shop 9")
        self.host.daemon.pause()
        self.assert_refused(self.redis(request + " TIMEOUT 30"), "^CASBOOK outcome_unknown retry=now")
        self.assert_refused(self.redis(batch("q alice shop 9") + " TIMEOUT 30"), "^CASBOOK outcome_unknown")
        self.assertEqual(outcomes(self.redis(request + " LEVEL memory")), ["replayed", "insufficient_available"])
        self.assertTrue(self.redis.send(request).is_silent())
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(outcomes(self.redis.read()), ["replayed", "insufficient_available"])


class KilledLeader(GroupCase):
    def test_acknowledged_payments_survive_and_a_retry_pays_the_rest_once(self) -> None:
        requests = [batch(*(f"{turn}-{n} bank alice 1" for n in range(100))) for turn in range(12)]
        reported = self.ask_leader(requests[0])
        leader = self.leader()
        until(lambda: outcomes(reply) == ["replayed"] * 100
              if isinstance(reply := ask_once(self.hosts.follower(), requests[0]), list) else False)
        wire = leader.gateway.connect()
        wire("CLUSTER SLOTS")  # The requests of other clients would wait for the daemon's return.
        wire.send_bytes(b"".join(map(encode, requests[1:8])))
        leader.daemon.pause()
        wire.send_bytes(b"".join(map(encode, requests[8:])))
        until(lambda: leader.ask_one("balance b alice --memory").get("available") == "1200.00")
        leader.daemon.end(signal.SIGKILL)
        first = [reported, *(wire.read() for _ in requests[1:])]
        self.assertIsInstance(first[-1], Refusal)
        for request, before in zip(requests, first):
            after = until(lambda: set(outcomes(reply := self.ask_leader(request))) <= {"paid", "replayed"} and reply)
            if isinstance(before, Refusal):
                self.assertRegex(before, "retry=now|^MOVED")
            else:
                for old, new in zip(before, after):
                    self.assertTrue("retry=now" in old or new == "replayed " + old.split()[1], (old, new))
        self.assertEqual(fields(self.ask_leader("CASBOOK.BALANCE alice"))["available"], "1200.00")


class Sharded(ClusterCase):
    def test_a_batch_pays_within_the_group_of_its_first_debit(self) -> None:
        self.found()
        request = batch(f"a {SHOP} {ALICE} 2", f"b {SHOP} {BOB} 1", f"c {BANK} {BOB} 1", f"d {ALICE} {SHOP} 1")
        self.assertEqual(self.two.gateway.connect()(request), f"MOVED 3808 {self.one.gateway.endpoint}")
        reply = self.ask(request)
        self.assertEqual(outcomes(reply), ["paid", "slot_moved", "slot_moved", "paid"])
        self.assertRegex(reply[1], "retry=after_change .*CASBOOK.PAY")
        self.assertEqual(fields(self.ask(payment("a", "2", SHOP, ALICE)))["replayed"], 1)
        self.assertEqual(fields(self.ask(payment("b", "1", SHOP, BOB)))["replayed"], 0)
        self.assertEqual(outcomes(self.ask(request)), ["replayed", "slot_moved", "slot_moved", "replayed"])
        self.assertEqual((self.funds(ALICE), self.funds(BOB)), ("1.00/0.00", "1.00/0.00"))
