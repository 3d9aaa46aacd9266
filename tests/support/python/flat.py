"""The flat requests of CASBOOK.BATCH, written independently of the engine from engine/client/PROTOCOL.md."""
import re
from pathlib import Path

from harness.wire import Refusal, encode

PROTOCOL = 2
CLIENT, LINK, COMMAND = range(3)
CLIENT_REQUESTS = ("Transfer", "Linked", "OpenLedger", "OpenAccount", "ChangeAccount", "CloseAccount", "ReopenAccount",
                   "ReadAccount", "ReadHold", "FindPayment", "ListHolds", "ReadStatement", "FollowPayments")
BEST, MEMORY, DURABLE = range(3)
RESULT_HEADER = Path(__file__).resolve().parents[3] / "include/casbook/result.h"
CODES = {name: int(code) for name, code in re.findall(r"^ +\w+\((\w+), +(\d+),", RESULT_HEADER.read_text(), re.M)}


def numbers(*values):
    written = bytearray()
    for value in values:
        while value >= 0x80:
            written.append(value & 0x7F | 0x80)
            value >>= 7
        written.append(value)
    return bytes(written)


def signed(value):
    return numbers(2 * value if value >= 0 else -2 * value - 1)


def text(value):
    data = value.encode() if isinstance(value, str) else value
    return numbers(len(data)) + data


class Reader:
    def __init__(self, data):
        self.rest = data

    def number(self):
        size = 1 + next(i for i, byte in enumerate(self.rest) if byte < 0x80)
        digits, self.rest = self.rest[:size], self.rest[size:]
        return sum((byte & 0x7F) << 7 * i for i, byte in enumerate(digits))

    def skip_numbers(self, count):
        for _ in range(count):
            self.number()

    def signed(self):
        value = self.number()
        return value >> 1 ^ -(value & 1)

    def text(self):
        size = self.number()
        data, self.rest = self.rest[:size], self.rest[size:]
        return data

    def optional(self, read):
        return read() if self.number() else None


def payment(id, payer="bank", payee="alice", units=100, ledger="EUR", ttl_ms=0):
    legs = b"".join(numbers(side) + text(name) + numbers(0) + signed(units) + text("")
                    for side, name in enumerate([payer, payee]))
    return numbers(CLIENT, 0, 0) + text(id) + text(ledger) + text("") + signed(ttl_ms) + numbers(0, 2) + legs + bytes(11)


def read_account(name):
    return numbers(CLIENT, 7) + text(name)


def find_payment(id):
    return numbers(CLIENT, 9) + text(id) + text("")


def identify():
    return numbers(LINK, 0, 0)


def end_attempts(id, payer=""):
    return numbers(LINK, 3) + text(id) + text(payer)


def cancel_wait(tag):
    return numbers(LINK, 4, tag)


def lock(key, owner, ttl_ms, wait_ms):
    return numbers(LINK, 5, 0) + text(key) + text(owner) + text("") + signed(ttl_ms) + signed(wait_ms) + numbers(1, 0, 0, 0)


def frame(tag, request, level=BEST, timeout_ms=5000, stamp=0, is_detached=False):
    return b"!" + text(numbers(tag, level) + signed(timeout_ms) + numbers(stamp, 0, is_detached) + request)


def batch(*frames, protocol=PROTOCOL):
    return encode("CASBOOK.BATCH", protocol, b"".join(frames).decode("latin-1"))


def list_requests(data):
    """Returns the tag and the request of each frame in the whole batches that a client has sent."""
    found = []
    for head in re.finditer(rb"CASBOOK\.BATCH\r\n\$\d+\r\n\d+\r\n\$(\d+)\r\n", data):
        frames = Reader(data[head.end():head.end() + int(head[1])])
        while frames.rest and head.end() + int(head[1]) <= len(data):
            frames.number()
            content = Reader(frames.text())
            tag, _level, _timeout, _stamp = (content.number() for _ in range(4))
            content.optional(content.number)
            content.number()
            found.append((tag, content.rest))
    return found


def failure(code, must_retry):
    return numbers(0, CODES[code], 0, 0, 0) + text("x") + bytes(7) + numbers(must_retry, 0)


def reply(tag, outcome):
    outcomes = numbers(tag) + text(outcome)
    return b"$%d\r\n%b\r\n" % (len(outcomes), outcomes)


def read_outcome(data):
    """Returns a Reader of the answer, or a Refusal with the code, the amount and the detail."""
    outcome = Reader(data)
    if outcome.number():
        outcome.number()
        return outcome
    code, _replayed, _position, _time = (outcome.number() for _ in range(4))
    detail = outcome.text().decode("latin-1")
    outcome.skip_numbers(1)  # whether it is recorded
    _posting, account, _payment = (outcome.optional(outcome.number) for _ in range(3))
    assert account is None, "a gateway sends no handle"
    outcome.skip_numbers(2)  # errno and the reason
    amount = outcome.optional(outcome.signed)
    name = next(name for name, number in CODES.items() if number == code)
    return Refusal(f"{name} amount={amount} retry={outcome.number()} {detail}")


def read_outcomes(wire, count=1):
    """Returns at least that many outcomes by their tags, in the order of their arrival."""
    outcomes = {}
    while len(outcomes) < count:
        received = wire.read()
        assert not isinstance(received, Refusal), received
        rest = Reader(received.encode("latin-1"))
        while rest.rest:
            tag = rest.number()
            outcomes[tag] = read_outcome(rest.text())
    return outcomes


def ask(wire, request, **head):
    return read_outcomes(wire.send_bytes(batch(frame(1000, request, **head))))[1000]


def read_stamp(wire):
    """Logs in as a client does, and returns the gateway's last position."""
    identity = ask(wire, identify())
    identity.skip_numbers(2)  # the book, and for how long it has been served
    identity.skip_numbers(identity.number())
    return str(identity.number())
