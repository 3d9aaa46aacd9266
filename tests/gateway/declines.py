"""A decline is final for plain Redis clients too: no attempt that was sent before it pays afterwards."""
import itertools
import signal
import socket
import uuid

import flat
from cases import CASBOOK, BookCase, payment
from forwarding import ForwardingCase
from harness.wire import Refusal, encode, fields
from scene import Process

REQUESTS = {
    "pay": payment("{id}", payee="{id}"),
    "list": "CASBOOK.PAYLINKED EUR PAYMENT {id} DEBIT bank 1 CREDIT {id} 1",
    "batch": "CASBOOK.PAYBATCH EUR 1 {id} bank {id} 1",
    "refund": "CASBOOK.REFUND {id} EUR OF {id}-sale",
}
LATE = "wait_cancelled retry=now.*before its ID was declined"


def only_result(request, reply):
    return reply[0] if request.startswith("CASBOOK.PAYBATCH") else reply


def decline_and_remove_cause(case, wire, name, request):
    case.assert_refused(only_result(request, wire(request)), "account_missing|payment_missing")
    case.host.casbook(f"account open b {name} --ledger EUR")
    if request.startswith("CASBOOK.REFUND"):
        fields(wire(payment(f"{name}-sale", payee=name)))


def check_delayed_requests(case, connect_slow, prompt):
    """The gateway cannot tell bytes that the network has held back from bytes that are written late."""
    for kind, form in REQUESTS.items():
        name = f"{kind}-{uuid.uuid4().hex[:8]}"
        request, slow = form.format(id=name), connect_slow()
        case.assertEqual(slow("PING"), "PONG")
        decline_and_remove_cause(case, prompt, name, request)
        case.assert_refused(only_result(request, slow(request)), LATE)
        case.assert_refused(prompt("CASBOOK.PAYMENT", name), "payment_missing")
        slow(request)
        case.assertEqual(fields(prompt("CASBOOK.PAYMENT", name))["outcome"], "executed")


def check_missing_ledger(case, slow, prompt):
    request = "CASBOOK.PAY p USD DEBIT mint 1 CREDIT saver 1"
    case.assertEqual(slow("PING"), "PONG")
    case.assert_refused(prompt(request), "ledger_missing")
    for command in ("ledger open b USD --scale 2", "account open b mint --ledger USD --min-available none",
                    "account open b saver --ledger USD"):
        case.host.casbook(command)
    case.assert_refused(slow(request), LATE)
    case.assertEqual(fields(slow(request))["replayed"], 0)


def check_order_through_resize(case, host, wire):
    """A resize makes every stamp stale. Each payment of alice needs the one before it."""
    resize = Process(case, CASBOOK, *"resize b --leases 9000 --dir".split(), host.shm)
    for turn in itertools.count():
        has_ended = resize.poll() is not None
        requests = []
        for name in (f"{turn}-{n}" for n in range(100)):
            requests += [payment(f"in-{name}"), f"CASBOOK.PAYBATCH EUR 2 a-{name} alice shop 1 b-{name} shop alice 1",
                         payment(f"out-{name}", payer="alice", payee="shop")]
        wire.send_bytes(b"".join(map(encode, requests)))
        replies = [wire.read() for _ in requests]
        results = [each for reply in replies for each in (reply if isinstance(reply, list) else [reply])]
        case.assertEqual([result for result in results if isinstance(result, Refusal)], [])
        if has_ended:
            return case.assertEqual(resize.returncode, 0)


class OneHost(BookCase):
    is_served = has_accounts = True

    def test_a_request_that_the_network_has_delayed_must_be_sent_again(self):
        check_delayed_requests(self, self.another_gateway().connect, self.redis)

    def test_a_missing_ledger_ends_the_attempts_too(self):
        check_missing_ledger(self, self.gateway.connect(), self.redis)

    def test_the_declined_connection_pays_once_the_cause_is_gone(self):
        request = payment("p", payee="carol")
        decline_and_remove_cause(self, self.redis, "carol", request)
        self.assertEqual(fields(self.redis(request))["replayed"], 0)

    def test_a_paused_gateway_does_not_pay_a_request_of_a_new_connection(self):
        paused = self.another_gateway()
        paused.pause()
        self.addCleanup(paused.send_signal, signal.SIGCONT)
        request = payment("p", payee="carol")
        left, waiting = (paused.connect().send(request) for _ in range(2))
        left.socket.shutdown(socket.SHUT_WR)
        decline_and_remove_cause(self, self.redis, "carol", request)
        paused.send_signal(signal.SIGCONT)
        for wire in left, waiting:
            self.assert_refused(wire.read(), LATE)
        self.assertEqual(self.available("carol"), "0.00")

    def test_a_closed_connection_pays_nothing_after_a_resize(self):
        paused = self.another_gateway()
        left, request = paused.connect(), payment("p", payee="carol")
        self.assertEqual(left("PING"), "PONG")
        paused.pause()
        self.addCleanup(paused.send_signal, signal.SIGCONT)
        left.send(request).socket.shutdown(socket.SHUT_WR)
        decline_and_remove_cause(self, self.redis, "carol", request)
        self.host.casbook("resize b --payments 30000")
        paused.send_signal(signal.SIGCONT)
        self.assert_refused(left.read(), "retry=")
        self.assertEqual(self.available("carol"), "0.00")

    def test_a_pipeline_keeps_its_order_through_a_resize(self):
        check_order_through_resize(self, self.host, self.redis)

    def test_a_client_may_close_its_side_after_its_requests(self):
        wire = self.gateway.connect().send_bytes(b"".join(encode(payment(n)) for n in range(500)))
        wire.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([fields(wire.read())["replayed"] for _ in range(500)], [0] * 500)

    def test_a_decline_of_another_id_delays_no_payment(self):
        idle = self.gateway.connect()
        self.assertEqual(idle("PING"), "PONG")
        for n in range(20):
            self.assert_refused(self.redis(payment(f"lost-{n}", payee="nobody")), "account_missing")
        idle.send_bytes(b"".join(encode(payment(n)) for n in range(1000)))
        self.assertEqual([fields(idle.read())["replayed"] for _ in range(1000)], [0] * 1000)

    def test_many_declines_of_other_ids_cancel_no_payment_within_a_pipeline(self):
        """The declines write nearly every bucket, and the ring keeps all of their records."""
        idle = [self.gateway.connect() for _ in range(30)]
        self.assertEqual([wire("PING") for wire in idle], ["PONG"] * 30)
        self.redis.send_bytes(b"".join(encode(payment(f"lost-{n}", payee="nobody")) for n in range(4500)))
        for _ in range(4500):
            self.assert_refused(self.redis.read(), "account_missing")
        for number, wire in enumerate(idle):
            wire.send_bytes(encode("PING") + b"".join(encode(payment(f"{number}-{n}")) for n in range(100)))
            self.assertEqual(wire.read(), "PONG")
            self.assertEqual([fields(wire.read())["replayed"] for _ in range(100)], [0] * 100)

    def test_a_late_request_within_a_pipeline_must_be_sent_again(self):
        slow, late = self.another_gateway().connect(), [payment(f"late-{n}", payee="carol") for n in range(10)]
        self.assertEqual(slow("PING"), "PONG")
        for request in late:
            self.assert_refused(self.redis(request), "account_missing")
        self.host.casbook("account open b carol --ledger EUR")
        slow.send_bytes(b"".join(map(encode, ["PING", *late])))
        self.assertEqual(slow.read(), "PONG")
        for _ in late:
            self.assert_refused(slow.read(), LATE)

    def test_a_decline_waits_until_the_end_of_attempts_is_durable(self):
        self.assertEqual(self.available("bank"), "0.00")
        self.host.daemon.pause()
        self.addCleanup(self.host.daemon.send_signal, signal.SIGCONT)
        self.assert_refused(self.redis(payment("p", payee="nobody") + " TIMEOUT 50"), "outcome_unknown")


class Forwarded(ForwardingCase):
    def test_a_decline_on_any_host_ends_the_attempts_on_the_others(self):
        self.host = self.leader()
        leader, (one, other) = self.host.gateway, (host.gateway for host in self.followers())
        for slow, prompt in (one, other), (one, leader), (leader, other):
            check_delayed_requests(self, slow.connect, prompt.connect())
        check_missing_ledger(self, one.connect(), other.connect())

    def test_the_row_of_a_run_that_has_ended_does_not_pay_after_a_decline(self):
        self.host, paused = self.leader(), self.followers()[0].gateway
        run, request = paused.connect(), payment("row", payee="carol")
        flat.read_stamp(run)  # `apply` begins with this.
        paused.pause()
        self.addCleanup(paused.send_signal, signal.SIGCONT)
        run.send(request).socket.shutdown(socket.SHUT_WR)
        leader = self.host.gateway.connect()
        decline_and_remove_cause(self, leader, "carol", request)
        paused.send_signal(signal.SIGCONT)
        self.assert_refused(run.read(), LATE)
        self.assert_refused(leader("CASBOOK.PAYMENT row"), "payment_missing")

    def test_a_pipeline_keeps_its_order_through_a_resize(self):
        check_order_through_resize(self, self.leader(), self.followers()[0].gateway.connect())
