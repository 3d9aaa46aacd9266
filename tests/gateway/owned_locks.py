"""CASBOOK.LOCK and its relatives: waiting in line, re-entry, shares and the list of locks."""
import time

from access import hashed
from cases import BookCase, payment
from forwarding import ForwardingCase
from harness.wire import encode, fields
from scene import until

FOREVER = "TTL forever WAIT forever"


def list_locks(redis, *options):
    return [fields(holder) for holder in redis("CASBOOK.LOCKS", *options, "COUNT", 100)]


def join_line(gateway, request):
    """Returns a connection whose request waits for a lock that is held."""
    watcher = gateway.connect()

    def count_waiters():
        return list_locks(watcher, "PREFIX", request.split()[0])[0]["waiters"]

    before = count_waiters()
    waiter = gateway.connect().send("CASBOOK.LOCK " + request)
    until(lambda: count_waiters() > before)
    return waiter


class Line(BookCase):
    is_served = has_accounts = True

    def test_waiters_get_rising_tokens_in_the_order_of_their_arrival(self):
        token = self.redis("CASBOOK.LOCK k 0 TTL forever")
        waiters = [join_line(self.gateway, f"k {n} {FOREVER}") for n in range(1, 6)]
        for holder, waiter in enumerate(waiters):
            self.redis.send_bytes(encode(f"CASBOOK.UNLOCK k {holder}") + encode("CASBOOK.LOCK k newcomer TTL forever"))
            self.assertEqual([self.redis.read(), self.redis.read()], [0, None])
            stale, token = token, waiter.read()
            self.assertGreater(int(token), int(stale))
            self.assert_refused(self.redis(f"{payment(holder)} GUARD k {stale}"), "lease_superseded")
            waiter("PING")  # This reply shows that the next request was sent after that decline.
            self.assertEqual(fields(waiter(f"{payment(holder)} GUARD k {token}"))["replayed"], 0)

    def test_the_owner_reenters_ahead_of_waiters_and_keeps_its_token(self):
        token = self.redis("CASBOOK.LOCK k me TTL 900000")
        waiter = join_line(self.gateway, f"k other {FOREVER}")
        self.assertEqual([self.redis(f"CASBOOK.LOCK k me TTL {ttl}") for ttl in (9000000, 1)], [token, token])
        self.assertGreater(self.redis("PTTL k"), 900000)
        self.assertEqual([self.redis(f"CASBOOK.RENEW k {owner} TTL 500000") for owner in ("me", "other")], [1, 0])
        self.assertLessEqual(self.redis("PTTL k"), 500000)
        self.assertEqual([self.redis(f"CASBOOK.UNLOCK k {owner}") for owner in ("me", "other", "me")], [2, None, 1])
        self.assertEqual(self.redis("CASBOOK.TOKEN k me"), token)
        self.assertEqual(self.redis("CASBOOK.UNLOCK k me"), 0)
        self.assertGreater(int(waiter.read()), int(token))

    def test_the_next_holder_does_not_inherit_the_count_of_one_that_expired(self):
        for _ in range(3):
            self.redis("CASBOOK.LOCK k me TTL forever")
        waiter = join_line(self.gateway, f"k other {FOREVER}")
        self.redis("CASBOOK.RENEW k me TTL 20")
        self.assertTrue(waiter.read().isdigit())
        self.assertEqual([waiter("CASBOOK.UNLOCK k other"), waiter("EXISTS k")], [0, 0])

    def test_a_wait_ends_by_its_time_by_a_cancellation_and_with_its_connection(self):
        self.redis("CASBOOK.LOCK k me TTL forever")
        self.assertIsNone(self.redis("CASBOOK.LOCK k first TTL forever WAIT 30"))
        gone, cancelled, last = (join_line(self.gateway, f"k {owner} {FOREVER}") for owner in ("a", "b", "c"))
        self.assertIsNone(self.redis("CASBOOK.LOCK k late TTL forever WAIT 30"))
        self.assertEqual([self.redis("CASBOOK.CANCEL k b") for _ in range(2)], [1, 0])
        self.assert_refused(cancelled.read(), "wait_cancelled")
        gone.close()
        until(lambda: list_locks(self.redis)[0]["waiters"] == 1)
        self.redis("CASBOOK.UNLOCK k me")
        self.assertEqual(last.read(), last("CASBOOK.TOKEN k c"))

    def test_a_wait_outlasts_the_timeout_a_resize_and_a_holder_on_the_host(self):
        token = self.host.ask_one("lease acquire b k --ttl 1h")["token"]
        waiter = join_line(self.gateway, f"k me {FOREVER}")
        impatient = self.gateway.connect()
        impatient("CASBOOK.LEVEL memory TIMEOUT 1")
        began = time.monotonic()
        self.assertIsNone(impatient("CASBOOK.LOCK k other TTL forever WAIT 200"))
        self.assertGreater(time.monotonic() - began, 0.15)
        self.host.casbook("resize b --leases 9000")
        self.assertTrue(waiter.is_silent())
        self.host.casbook(f"lease release b k --token {token}")
        self.assertGreater(int(waiter.read()), int(token))

    def test_bad_requests(self):
        for options, error in (("", "TTL is required"), ("TTL 1 WAIT -1", "WAIT: expected"),
                               ("TTL 1 PERMITS 0", "PERMITS: expected"), ("TTL 1 SHARED PERMITS 2", "either")):
            self.assert_refused(self.redis(f"CASBOOK.LOCK k me {options}"), error)
        self.assert_refused(self.redis("CASBOOK.LOCK", "k", "", "TTL", 1), "owner: expected")
        self.assertEqual(list_locks(self.redis), [])


class Shares(BookCase):
    has_accounts = True

    def test_permits_limit_the_number_of_owners(self):
        key = "permits/" + "k" * 100
        tokens = [self.redis(f"CASBOOK.LOCK {key} {owner} TTL forever PERMITS 2") for owner in "abca"]
        self.assertEqual((len(set(tokens[:2])), tokens[2:]), (2, [None, tokens[0]]))
        self.assertEqual(fields(self.redis(f"{payment(1)} GUARD {key} {tokens[1]}"))["replayed"], 0)
        waiter = self.gateway.connect().send(f"CASBOOK.LOCK {key} c {FOREVER} PERMITS 2")
        self.assertEqual([self.redis(f"CASBOOK.RENEW {key} {owner} TTL 900000") for owner in "bd"], [1, 0])
        self.assertEqual([self.redis(f"CASBOOK.UNLOCK {key} {owner}") for owner in "adb"], [1, None, 0])
        self.assertGreater(int(waiter.read()), int(tokens[1]))
        self.assert_refused(self.redis(f"{payment(2)} GUARD {key} {tokens[1]}"), "lease_")

    def test_readers_do_not_pass_a_writer_that_waits(self):
        self.redis("CASBOOK.LOCK k reader TTL forever SHARED")
        writer = join_line(self.gateway, f"k writer {FOREVER}")
        readers = [join_line(self.gateway, f"k {owner} {FOREVER} SHARED") for owner in "ab"]
        self.assertEqual(self.redis("CASBOOK.UNLOCK k reader"), 0)
        token = writer.read()
        self.assertTrue(readers[0].is_silent())
        writer("CASBOOK.UNLOCK k writer")
        self.assertTrue(all(int(reader.read()) > int(token) for reader in readers))
        self.assertEqual([holder["value"] for holder in list_locks(self.redis)], ["a", "b"])


class Entries(BookCase):
    is_served = True

    def test_resent_requests_count_once_also_after_a_resize_and_a_reboot(self):
        keys = {"k": "", "k" * 256: "", "shared": "SHARED"}
        locks = [f"CASBOOK.LOCK {key} me ENTRY {entry} TTL forever {kind}" for key, kind in keys.items() for entry in "ab"]
        tokens = [self.redis(request) for request in locks]
        self.assertEqual([token.isdigit() for token in tokens], [True] * 6)
        self.host.casbook("resize b --leases 9000")
        self.gateway.stop()
        self.host.reboot()
        redis = self.host.start_gateway().connect()
        self.assertEqual([redis(request) for request in locks], tokens)
        for key in keys:
            self.assertEqual([redis(f"CASBOOK.UNLOCK {key} me ENTRY b") for _ in range(2)], [1, 1])
            self.assertIsNone(redis(f"CASBOOK.LOCK {key} other ENTRY a TTL forever"))
            self.assertIsNone(redis(f"CASBOOK.UNLOCK {key} other ENTRY a"))
            self.assertEqual([redis(f"CASBOOK.RENEW {key} me ENTRY {entry} TTL 900000") for entry in "ab"], [1, 0])
            self.assertEqual([redis(f"CASBOOK.UNLOCK {key} me ENTRY a") for _ in range(2)], [0, None])
        self.assertEqual(self.host.ask("lease list b --all"), [])

    def test_late_requests_leave_the_owners_next_entry_alone(self):
        self.redis("CASBOOK.LOCK k me ENTRY old TTL 1")
        self.redis(f"CASBOOK.LOCK k other {FOREVER}")
        waiter = join_line(self.gateway, f"k me ENTRY new {FOREVER}")
        self.assertEqual(self.redis("CASBOOK.CANCEL k me ENTRY old"), 0)
        self.redis("CASBOOK.UNLOCK k other")
        token = waiter.read()
        self.assertEqual([self.redis("CASBOOK.UNLOCK k me ENTRY old"), waiter("CASBOOK.TOKEN k me")], [1, token])

    def test_a_reader_enters_again_past_a_writer_that_waits(self):
        self.redis("CASBOOK.LOCK k me ENTRY a TTL forever SHARED")
        writer = join_line(self.gateway, f"k writer ENTRY w {FOREVER}")
        self.assertTrue(self.redis("CASBOOK.LOCK k me ENTRY b TTL forever SHARED").isdigit())
        self.assertEqual(self.redis("CASBOOK.CANCEL k writer ENTRY w"), 1)
        self.assert_refused(writer.read(), "wait_cancelled")

    def test_ids_are_limited_and_mix_with_entries_that_have_none(self):
        tokens = {self.redis(f"CASBOOK.LOCK k me ENTRY {n % 12} TTL forever") for n in range(24)}
        self.assertEqual(tokens, {self.redis("CASBOOK.LOCK k me TTL forever")})
        self.assert_refused(self.redis("CASBOOK.LOCK k me ENTRY 12 TTL forever"), "at most 12 entries")
        self.assert_refused(self.redis("CASBOOK.UNLOCK", "k", "me", "ENTRY", ""), "ENTRY: expected")
        self.assertEqual((list_locks(self.redis)[0]["count"], len(self.host.ask("lease list b --all"))), (13, 2))
        self.assertEqual([self.redis("CASBOOK.UNLOCK k me " + entry) for entry in ("", "ENTRY 11", "", "ENTRY 10")],
                         [12, 11, 10, 10])


class Listing(BookCase):
    def test_locks_of_the_database_are_listed_in_pages_with_full_keys(self):
        long_key, long_owner = "b" + "\xff" * 255, "o" * 256
        token = [self.redis("CASBOOK.LOCK", long_key, long_owner, "TTL", "forever") for _ in range(2)][0]
        self.redis("SET c v EX 9000")
        self.redis("SET a v")
        self.assertEqual(list_locks(self.redis, "PREFIX", "b"), [
            {"key": long_key, "value": long_owner, "token": token, "ttl_ms": -1, "count": 2, "permits": 1,
             "waiters": 0}])
        self.assertEqual([holder[1] for holder in self.redis("CASBOOK.LOCKS COUNT 2")], ["a", long_key])
        (last,) = list_locks(self.redis, "CURSOR", long_key)
        self.assertEqual((last["key"], 8_000_000 < last["ttl_ms"] <= 9_000_000), ("c", True))
        self.redis("SELECT 1")
        self.redis("SET d v")
        self.assertEqual([holder["key"] for holder in list_locks(self.redis)], ["d"])

    def test_a_user_sees_and_cancels_only_what_it_may(self):
        users = self.folder / "users"
        users.write_text(f"till {hashed('pw')} lease:till/\n")
        self.redis("MSET", "till/1", "v", "other", "v", "other" * 50, "v")
        till = self.another_gateway("--users", users).connect()
        till("AUTH till pw")
        self.assertEqual([holder["key"] for holder in list_locks(till)], ["till/1"])
        for request in "CANCEL other v", "UNLOCK other v", "LOCK other v TTL 1 SHARED":
            self.assert_refused(till("CASBOOK." + request), "^NOPERM")


class OnFollowers(ForwardingCase):
    def test_a_wait_outlasts_the_leader(self):
        first, second = self.followers()
        holder = first.gateway.connect()
        token = holder("CASBOOK.LOCK k a TTL forever")
        self.assertEqual(holder("CASBOOK.LOCK k a TTL forever"), token)
        waiter = join_line(second.gateway, f"k b {FOREVER}")
        self.leader().kill()
        self.assertEqual([holder("CASBOOK.UNLOCK k a") for _ in range(2)], [1, 0])
        self.assertGreater(int(waiter.read()), int(token))

    def test_entries_are_resent_to_another_host_after_a_failover(self):
        here, there = (host.gateway.connect() for host in self.followers())
        requests = [f"CASBOOK.LOCK {key} me ENTRY {entry} TTL forever {kind}"
                    for key, kind in (("k", ""), ("s", "SHARED")) for entry in "ab"]
        requests += [f"CASBOOK.UNLOCK {key} me ENTRY b" for key in "ks"]
        replies = {request: here(request) for request in requests}
        self.leader().kill()
        for request in requests[0], requests[2], *requests[4:]:
            self.assertEqual(there(request), replies[request], request)
        self.assertEqual([there(f"CASBOOK.UNLOCK {key} me ENTRY a") for key in "ks"], [0, 0])

    def test_a_share_is_entered_again_on_every_host(self):
        hosts = [*self.followers(), self.leader()]
        tokens = {host.gateway.connect()("CASBOOK.LOCK k me TTL forever PERMITS 2") for host in hosts}
        self.assertEqual(len(tokens), 1)
        self.assertEqual([host.gateway.connect()("CASBOOK.UNLOCK k me") for host in hosts], [2, 1, 0])

    def test_shares_are_taken_on_one_host_and_given_back_on_another(self):
        first, second = (host.gateway for host in self.followers())
        here, there = first.connect(), second.connect()
        tokens = [here(f"CASBOOK.LOCK k {owner} TTL forever PERMITS 2") for owner in "abca"]
        self.assertEqual((len(set(tokens[:2])), tokens[2:]), (2, [None, tokens[0]]))
        waiter = join_line(first, f"k c {FOREVER} PERMITS 2")
        self.assertEqual([there(f"CASBOOK.RENEW k {owner} TTL 900000") for owner in "bd"], [1, 0])
        self.assertEqual([there(f"CASBOOK.UNLOCK k {owner}") for owner in "adb"], [1, None, 0])
        self.assertGreater(int(waiter.read()), int(tokens[1]))
