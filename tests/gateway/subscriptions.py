"""CASBOOK.FOLLOW delivers each durable payment once, from any position and on any host."""
import shutil
import signal

from access import hashed
from cases import BookCase, Case, GroupCase, Host, payment
from harness.wire import encode, fields
from scene import until

from casbook import Transfer


def read_page(reply):
    page = fields(reply)
    return page["next"], [fields(each)["id"] for each in page["payments"]]


def follow(redis, cursor, count, options=""):
    """Returns the next cursor and the IDs, once there are at least so many."""
    ids = []
    while len(ids) < count:
        cursor, more = read_page(redis(f"CASBOOK.FOLLOW {cursor} WAIT forever {options}"))
        ids += more
    return cursor, ids


def pay_many(redis, ids):
    redis.send_bytes(b"".join(encode(payment(id)) for id in ids))
    for _ in ids:
        fields(redis.read())


class OneHost(BookCase):
    is_served = has_accounts = True

    def test_follow_delivers_executed_payments_and_never_splits_a_list(self):
        self.redis(payment("paid"))
        self.redis(payment("refused", "9", "alice", "bank"))
        with self.host.open_client() as client:
            client.pay_linked([Transfer(id, "EUR").debit("bank", 1).credit("shop", 1) for id in ("one", "two")])
        self.redis("CASBOOK.HOLD held EUR DEBIT bank 5 TTL forever")
        self.redis("CASBOOK.CAPTURE taken EUR OF held DEBIT bank 5 CREDIT alice 5")
        self.redis("CASBOOK.REFUND back EUR OF taken")
        cursor, ids = follow(self.redis, 0, 2, "COUNT 2")
        self.assertEqual(ids, ["paid", "one", "two"])
        self.assertEqual(follow(self.redis, cursor, 3)[1], ["held", "taken", "back"])
        (first,) = fields(self.redis("CASBOOK.FOLLOW 0 COUNT 1"))["payments"]
        self.assertEqual(first[:first.index("item")], self.redis("CASBOOK.PAYMENT paid"))
        self.assertEqual(follow(self.redis, fields(first)["position"], 2, "ACCOUNT shop")[1], ["one", "two"])
        self.assert_refused(self.redis("CASBOOK.FOLLOW 0 ACCOUNT shop ACCOUNT x"), "account_missing")

    def test_events_under_one_id_or_position_can_be_told_apart(self):
        self.redis("CASBOOK.PAYLINKED EUR PAYMENT other DEBIT bank 9 CREDIT shop 9 PAYMENT own DEBIT bank 7 CREDIT alice 7 "
                   "HOLD stay DEBIT alice 5 TTL forever")
        self.redis("CASBOOK.VOID stay")
        events = [fields(event) for event in fields(self.redis("CASBOOK.FOLLOW 0 ACCOUNT alice"))["payments"]]
        first = int(events[0]["position"])
        self.assertEqual([(event["id"], int(event["position"]) > first, event["item"]) for event in events],
                         [("own", False, 1), ("stay", False, 2), ("stay", True, 0)])
        self.assertEqual([fields(event["accounts"]).keys() for event in events], 3 * [{"alice"}])
        funds = [fields(fields(event["accounts"])["alice"]) for event in events]
        self.assertEqual([(each["amount"], each["available"], each["held"]) for each in funds],
                         [("7.00", "7.00", "0.00"), ("0.00", "2.00", "5.00"), ("0.00", "7.00", "0.00")])

    def test_follow_waits_for_a_payment_that_is_durable_and_readable(self):
        users = self.folder / "users"
        users.write_text(f"till {hashed('pw')} read:EUR:shop\n")
        till = self.another_gateway("--users", users).connect()
        till("AUTH till pw")
        cursor, ids = read_page(till("CASBOOK.FOLLOW now WAIT 1"))
        self.redis(payment("foreign"))
        self.assert_refused(till(f"CASBOOK.FOLLOW {cursor} ACCOUNT alice WAIT 30"), "NOPERM")
        later, ids = read_page(till(f"CASBOOK.FOLLOW {cursor} WAIT 30"))
        self.assertEqual((ids, later != cursor), ([], True))
        self.host.daemon.pause()
        till.send(f"CASBOOK.FOLLOW {cursor} WAIT forever")
        fields(self.redis(payment("own", payee="shop") + " LEVEL memory"))
        self.assertTrue(all(till.is_silent() for _ in range(5)))
        self.host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(read_page(till.read())[1], ["own"])

    def test_bad_cursors(self):
        for cursor in "x", "-1", "1:2":
            self.assert_refused(self.redis(f"CASBOOK.FOLLOW {cursor}"), "cursor: expected")
        position = fields(self.redis(payment(1)))["position"]
        for cursor in int(position) + 10**6, f"{position}:{'f' * 16}":
            self.assert_refused(self.redis(f"CASBOOK.FOLLOW {cursor}"), "undone")


class OldRecords(Case):
    def serve(self):
        host = Host(self)
        host.start().open_accounts()
        return host, host.start_gateway().connect()

    def test_a_cursor_outlasts_the_ring_a_resize_and_a_reboot_but_not_a_restore(self):
        host, redis = self.serve()
        ids = [f"p{n}" for n in range(12000)]
        pay_many(redis, ids[:10])
        early, _ = follow(redis, 0, 10)
        host.casbook("resize b --payments 30000")
        pay_many(redis, ids[10:])
        host.casbook(f"backup b {self.folder}/backup")
        host.kill()
        host.clear_shm()
        redis = host.start().start_gateway().connect()
        pay_many(redis, ["dropped"])
        late, delivered = follow(redis, early, len(ids) - 9, "COUNT 1000")
        self.assertEqual(delivered, [*ids[10:], "dropped"])

        host.kill()
        host.clear_shm()
        shutil.rmtree(host.journal)
        host.run(f"restore {self.folder}/backup --dir {host.journal}")
        redis = host.start().start_gateway().connect()
        pay_many(redis, [f"other{n}" for n in range(20)])
        self.assert_refused(redis(f"CASBOOK.FOLLOW {late}"), "undone")
        self.assertEqual(follow(redis, early, 1, "COUNT 1")[1], ["p10"])

    def test_a_gap_is_an_error(self):
        host, redis = self.serve()
        pay_many(redis, ["lost"])
        host.lose_history()
        host.start()
        until(lambda: isinstance(redis(payment("kept")), list))
        self.assert_refused(redis("CASBOOK.FOLLOW 0"), "past_missing")


class Cluster(GroupCase):
    def test_a_cursor_continues_on_each_host_after_a_failover(self):
        self.ask_leader(payment("first"))
        leader = self.leader()
        cursor, _ = follow(leader.gateway.connect(), 0, 1)
        self.ask_leader(payment("second"))
        leader.kill()
        waiters = [host.gateway.connect() for host in self.hosts if host is not leader]
        self.ask_leader(payment("third"))
        for redis in waiters:
            self.assertEqual(follow(redis, cursor, 2)[1], ["second", "third"])
