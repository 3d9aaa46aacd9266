"""Waiters and subscribers sleep until there is something for them, and miss nothing."""
import time
from concurrent.futures import ThreadPoolExecutor

from access import reload
from cases import BookCase, payment
from harness.wire import fields
from scene import until
from subscriptions import follow, pay_many, read_page


class Sleepers(BookCase):
    is_served = has_accounts = True

    def test_payments_run_no_request_that_waits_for_something_else(self):
        other = self.another_gateway().connect()
        count = 50
        for n in range(count):
            other(f"SET lock{n} theirs")
        subscribers = [self.gateway.connect().send("CASBOOK.FOLLOW 0 ACCOUNT shop WAIT forever") for _ in range(count)]
        lockers = [self.gateway.connect().send(f"CASBOOK.LOCK lock{n} me TTL 9999 WAIT forever") for n in range(count)]
        poppers = [self.gateway.connect().send(f"BLPOP list{n} 0") for n in range(count)]
        began = time.monotonic()
        for n in range(50):
            fields(self.redis(payment(n)))
            time.sleep(0.02)
        # Each needs a few attempts to fall asleep, and a waiter looks every two seconds.
        self.assertLess(self.redis.info("casbook_wait_attempts"), 3 * count * (10 + time.monotonic() - began))
        other(payment("wanted", payee="shop"))
        for n in range(count):
            other(f"DEL lock{n}")
            other(f"LPUSH list{n} x")
        for n in range(count):
            self.assertEqual(read_page(subscribers[n].read())[1], ["wanted"])
            self.assertRegex(lockers[n].read(), r"^\d+$")
            self.assertEqual(poppers[n].read(), [f"list{n}", "x"])

    def test_an_idle_subscriber_survives_a_ring_wrap_and_a_restart(self):
        self.host.casbook("account open b carol --ledger EUR")
        wire = self.gateway.connect().send("CASBOOK.FOLLOW 0 ACCOUNT carol WAIT forever")
        for part in range(30):
            pay_many(self.redis, range(500 * part, 500 * part + 500))
            time.sleep(0.02)
        self.host.daemon.stop()
        self.host.start()
        fields(self.redis(payment("wanted", payee="carol")))
        while not (page := read_page(wire.read()))[1]:
            wire.send(f"CASBOOK.FOLLOW {page[0]} ACCOUNT carol WAIT forever")
        self.assertEqual(page[1], ["wanted"])

    def test_subscribers_that_come_and_go_get_each_of_their_payments_once(self):
        accounts = [f"abcdef0{n}-2345-4678-9abc-def012345678" for n in range(8)]
        self.host.casbook(f"account open b {' '.join(accounts)} --ledger EUR --min-available none")
        count = 30
        with ThreadPoolExecutor(len(accounts)) as pool:
            results = [pool.submit(follow, self.gateway.connect(), 0, count, f"ACCOUNT {account.upper()}")
                       for account in accounts]
            for n in range(count * len(accounts)):
                fields(self.redis(payment(n, payee=accounts[n % len(accounts)])))
                time.sleep(n % 13 / 1000)
        for first, result in enumerate(results):
            self.assertEqual(result.result()[1], [str(first + n * len(accounts)) for n in range(count)])

    def test_a_subscriber_gets_what_a_new_permission_shows(self):
        users = self.folder / "users"
        users.write_text("default nopass read:EUR:shop")
        gateway = self.another_gateway("--users", users)
        wire = gateway.connect().send("CASBOOK.FOLLOW 0 WAIT forever")
        self.assertTrue(all(wire.is_silent() for _ in range(5)))
        users.write_text("default nopass read")
        reload(gateway)
        self.redis(payment("shown"))
        self.assertEqual(read_page(wire.read())[1], ["shown"])

    def test_a_waiter_has_its_whole_timeout_after_a_long_sleep(self):
        self.redis("SET k theirs")
        first = self.gateway.connect().send("CASBOOK.LOCK k first TTL 9999 WAIT forever")
        until(lambda: fields(self.redis("CASBOOK.LOCKS")[0])["waiters"] == 1)
        second = self.gateway.connect()
        second("CASBOOK.LEVEL durable TIMEOUT 2000")
        second.send("CASBOOK.LOCK k second TTL 9999 WAIT forever")
        time.sleep(2.1)
        self.redis.send_bytes(b"CASBOOK.CANCEL k first\r\nDEL k\r\n")
        self.assert_refused(first.read(), "wait_cancelled")
        self.assertRegex(second.read(), r"^\d+$")
