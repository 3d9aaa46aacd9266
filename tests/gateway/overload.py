"""An overloaded gateway refuses what it cannot start in time, and serves the rest."""
import math
import signal
import socket
import time

from access import hashed
from cases import BookCase, payment
from harness.wire import Refusal, encode, fields

SLOW_SCRIPT = "for i = 1, 200000 do end return redis.call('incr', 'runs')"


class Overload(BookCase):
    is_served = has_accounts = True

    def test_twice_the_work_that_fits_in_a_timeout_is_partly_refused_and_then_not_run(self):
        timeout_ms = 400
        self.redis("CASBOOK.LEVEL memory")
        seconds = []
        for _ in range(20):
            began = time.monotonic()
            self.assertIsInstance(self.redis("EVAL", SLOW_SCRIPT, 0), int)
            seconds.append(time.monotonic() - began)
        self.redis("DEL runs")
        wires = [self.gateway.connect() for _ in range(200)]
        depth = math.ceil(2 * timeout_ms / 1000 / min(seconds) / len(wires))
        for wire in wires:
            wire(f"CASBOOK.LEVEL memory TIMEOUT {timeout_ms}")
        self.gateway.pause()  # All requests then arrive together.
        for number, wire in enumerate(wires):
            wire.send_bytes(encode(payment(number)) + encode("EVAL", SLOW_SCRIPT, 0) * depth)
        self.gateway.send_signal(signal.SIGCONT)
        answers = [wire.read() for wire in wires for _ in range(1 + depth)]
        receipts, runs, refusals = ([each for each in answers if type(each) is kind] for kind in (list, int, Refusal))
        self.assertTrue(receipts and runs and refusals)
        for refusal in refusals:
            self.assertRegex(refusal, "^CASBOOK backpressure retry=now - the gateway is overloaded")
        self.assertEqual((self.available("alice"), self.redis("GET runs")), (f"{len(receipts)}.00", str(len(runs))))
        self.assertEqual(self.redis.info("casbook_shed_requests"), len(refusals))
        self.assertEqual(fields(wires[-1](payment("later")))["replayed"], 0)

    def test_slow_work_for_clients_that_have_left_yields_to_that_of_others(self):
        (users := self.folder / "users").write_text(f"default {hashed('right')} read")
        gateway = self.another_gateway("--users", users)
        wires = [gateway.connect() for _ in range(200)]
        for wire in wires:
            wire.send("AUTH wrong").socket.shutdown(socket.SHUT_WR)
        wire = gateway.connect().send("AUTH right").send("INFO")
        self.assertEqual(wire.read(), "OK")
        self.assertNotIn(f"acl_access_denied_auth:{len(wires)}", wire.read())
