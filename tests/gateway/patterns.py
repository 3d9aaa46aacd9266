"""Subscriptions to patterns of channels."""
import random

from access import hashed
from cases import BookCase, needs
from scene import until
from waking_libraries import GIVE_WITH_MESSAGE


def drain(listener):
    """Returns what has arrived, each with the byte of its type. Redis has no fixed order of patterns."""
    listener.send("PING")
    replies = []
    while True:
        kind = listener.input.peek(1)[:1]
        reply = listener.read()
        if reply in ("PONG", ["pong", ""]):
            return sorted(replies), reply
        replies.append((kind, reply))


@needs("redis-server")
class AsRedis(BookCase):
    def setUp(self):
        super().setUp()
        addresses = self.gateway.address, self.start_real_redis()
        self.publishers = [self.connect(address) for address in addresses]
        self.listeners = [self.connect(address) for address in addresses]

    def compare(self, *words):
        if words[0] == "PUBLISH":
            self.assertEqual(*(publisher(*words) for publisher in self.publishers), words)
        else:
            for listener in self.listeners:
                listener.send(*words)
        self.assertEqual(*map(drain, self.listeners), words)

    def test_confirmations_and_counts(self):
        requests = ["SUBSCRIBE a*", "PSUBSCRIBE a*", "PSUBSCRIBE a* a*", "UNSUBSCRIBE", "PUNSUBSCRIBE",
                    "UNSUBSCRIBE a*", "PUNSUBSCRIBE a* b", "PUBLISH a* m", "PUBLISH ab m"]
        for protocol in 2, 3:
            for listener in self.listeners:
                listener("HELLO", protocol)
            for request in *random.Random(1).choices(requests, k=300), "UNSUBSCRIBE", "PUNSUBSCRIBE":
                self.compare(*request.split())

    def test_random_patterns(self):
        draw = random.Random(1)
        for _ in range(1000):
            self.compare("PSUBSCRIBE", "".join(draw.choices("ac**?[[]]^-\\", k=draw.randrange(8))))
        for _ in range(500):
            self.compare("PUBLISH", "".join(draw.choices("aabcc*[]^-\\\xff", k=draw.randrange(5))), "m")


class Patterns(BookCase):
    def test_a_restricted_subscriber_receives_only_its_permitted_channels(self):
        users = self.folder / "users"
        users.write_text(f"default nopass lease\njob {hashed('pw')} lease:jobs lease:?\n")
        gateway = self.another_gateway("--users", users)
        holder, waiter = gateway.connect(), gateway.connect()
        waiter("AUTH job pw")
        self.assert_refused(waiter("PSUBSCRIBE jobs* *"), "^NOPERM")
        self.assertEqual(waiter("PSUBSCRIBE jobs-channel:*"), ["psubscribe", "jobs-channel:*", 1])
        waiter("PSUBSCRIBE ?ther")
        self.assertEqual(holder("PUBLISH other secret"), 0)
        holder("SET jobs:1 me")
        holder("EVAL", GIVE_WITH_MESSAGE, 1, "jobs:1", "me", "jobs-channel:jobs:1")
        self.assertEqual(waiter.read(), ["pmessage", "jobs-channel:*", "jobs-channel:jobs:1", "jobs:1"])
        waiter.close()
        until(lambda: holder("PUBLISH jobs-channel:jobs:1 m") == 0)

    def test_matching_works_at_the_limits_of_pattern_count_and_length(self):
        listener = self.gateway.connect()
        self.assert_refused(listener("PSUBSCRIBE", "*" * 513), "at most 512 bytes")
        listener("SUBSCRIBE c")
        for number in range(1023):
            listener("PSUBSCRIBE", "*a" * 254 + f"{number:04}")
        for command in "SUBSCRIBE", "PSUBSCRIBE":
            self.assert_refused(listener(command, "more"), "at most 1024")
        self.assertEqual([self.redis("PUBLISH", "a" * 508 + end, "m") for end in ("aaaa", "0017")], [0, 1])
