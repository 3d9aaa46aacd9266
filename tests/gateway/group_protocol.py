"""A peer with another group protocol is refused, and the payments to it wait."""
import socketserver
import threading

from cases import payment
from groups import ALICE, BANK, ClusterCase
from harness.wire import fields

ADVICE = "Upgrade all groups and the casbook command in the same stop"


def cbor(**items):
    """Encodes a map of null, numbers below 24 and texts of less than 24 bytes, as Latin-1."""
    def item(value):
        return "\xf6" if value is None else chr(value) if isinstance(value, int) else chr(0x60 + len(value)) + value

    return chr(0xa0 + len(items)) + "".join(item(name) + item(value) for name, value in items.items())


class UnnumberedGateway(socketserver.StreamRequestHandler):
    """Answers as a gateway of protocol 1 does to a request without the key "format"."""

    def handle(self):
        refusal = cbor(detail="malformed message", error=10).encode("latin-1")
        while head := self.rfile.readline():
            for _ in range(int(head[1:])):
                self.rfile.read(int(self.rfile.readline()[1:]) + 2)
            self.wfile.write(b"$%d\r\n%s\r\n" % (len(refusal), refusal))


class OtherProtocol(ClusterCase):
    def start_unnumbered_gateway(self):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), UnnumberedGateway)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}"

    def list_gateways(self, group, *endpoints):
        layout = self.read_layout()
        layout["revision"] += 1
        layout["groups"][group - 1].update(hosts=",".join(endpoints), revision=layout["revision"])
        self.write_layout(layout)

    def test_a_request_with_another_number_or_none_is_refused_with_the_step(self):
        self.found()
        wire = self.one.gateway.connect()
        measure_slots = {"cluster": 0, "to": 1, "type": 5, "body": None}
        for number in {"format": 1}, {"protocol": 23}:
            answer = wire("CASBOOK.GROUP", cbor(**number, **measure_slots))
            self.assertIn("\x65error\x18\x1a", answer)  # group_unavailable is 26
            self.assertIn(ADVICE, answer)

    def test_a_payment_waits_until_one_gateway_of_the_payees_group_has_the_protocol(self):
        self.found()
        self.hold_back(self.two, self.one, payment("p", "5"))
        stale = self.start_unnumbered_gateway()
        self.list_gateways(1, stale)
        self.two.gateway.expect(f"event=group_unreachable group=1 .*{ADVICE}")
        self.assertRegex(self.groups("audit", 1), f"group_unavailable.*{ADVICE}")
        wire = self.two.gateway.connect()
        self.assert_refused(wire(payment("q")), "group_unavailable retry=now")
        self.assert_refused(wire(payment("p", "5")), "outcome_unknown")
        funds = fields(wire(f"CASBOOK.BALANCE {BANK}"))
        self.assertEqual((funds["available"], funds["held"]), ("-5.00", "5.00"))
        # One of the two orders begins with the stale host.
        endpoints = [stale, self.start_gateway(self.one).endpoint]
        for name in "q", "r":
            self.list_gateways(1, *endpoints)
            fields(self.ask(payment(name)))
            endpoints.reverse()
        self.assertEqual(fields(self.ask(payment("p", "5")))["replayed"], 1)
        self.assertEqual((self.funds(ALICE), self.funds(BANK)), ("7.00/0.00", "-7.00/0.00"))
