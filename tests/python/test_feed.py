"""casbook feed, with real servers."""
import contextlib
import json
import math
import os
import random
import signal
import time
from pathlib import Path
from typing import Any

from manual import EXAMPLE_BOOK, is_shown_by, read_blocks
from scene import Host, Process, Scene, main, need, open_accounts, payment, run, until
from stores import Postgres, Redis

from casbook import Declined, Transfer
from harness.wire import Wire

# Accounts whose balance is not the sum of their postings, or whose holds are not what is held.
UNEXPLAINED = """SELECT account FROM balances b WHERE
  available + held <> (SELECT coalesce(sum(amount), 0) FROM postings WHERE account = b.account) OR
  held <> (SELECT coalesce(sum(amount), 0) FROM holds WHERE account = b.account AND state = 'open')"""


def pay_cents(host: Host, ids: range, level: str = "memory") -> None:
    with host.open_client(level) as client:
        for id in ids:
            client.pay(Transfer(str(id), "EUR").debit("bank", 1).credit("alice", 1))
    if hasattr(host, "daemon"):
        with host.open_client() as client:
            client.read_account("alice")  # It waits until the payments are durable.


def unserved_host(scene: Scene) -> Host:
    (host := Host(scene)).run("create till --records 64 --sessions 4 --accounts 2000")
    open_accounts(host)
    return host


class ToPostgres(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.postgres = Postgres(self)
        self.sql, self.feed = self.postgres.sql, f"feed till --to {self.postgres.url}"

    def await_payments(self, count: int, feed: Process) -> None:
        self.postgres.await_payments(count, feed)
        self.assertEqual(self.sql(UNEXPLAINED) + self.sql("TABLE gaps"), [])

    def test_the_manual_runs_as_printed(self) -> None:
        need("psql")
        set_up, *blocks = read_blocks("engine/docs/history-and-feed.md")
        commands, shown = (block.text for block in blocks if block.test == "tests/python/test_feed.py")
        host = Host(self, book="shop").start()  # in place of the page's own daemon
        payments = EXAMPLE_BOOK.partition("--gateway\n")[2] + set_up.text
        run("bash", "-ec", payments, env=host.env)
        printed = run("bash", "-ec", commands, env={**host.env, "DATABASE": self.postgres.url}).stdout
        self.assertTrue(is_shown_by(printed, shown), printed)

    def test_the_users_of_the_gateway_are_in_their_columns(self) -> None:
        host = unserved_host(self)
        with contextlib.closing(Wire(host.start_gateway("--listen", "127.0.0.1:0").address)) as wire:
            for request in ("PAY remote EUR DEBIT bank 1 CREDIT bob 1", "HOLD h EUR DEBIT bank 1 TTL forever", "VOID h"):
                self.assertIsInstance(wire("CASBOOK." + request), list)
        host.run("pay till --id local --debit bank --credit bob --amount 1")
        host.run(self.feed + " --once")
        self.assertEqual(self.sql("SELECT DISTINCT id, made_by FROM statements WHERE made_by IS NOT NULL"), ["remote default"])
        self.assertEqual(self.sql("SELECT id, made_by, ended_by FROM holds"), ["h default default"])

    def test_an_invisible_character_arrives_in_a_database_without_an_encoding(self) -> None:
        self.sql("CREATE DATABASE bytes ENCODING SQL_ASCII TEMPLATE template0")
        self.postgres.url = self.postgres.url.replace("/postgres?", "/bytes?")
        host = unserved_host(self)
        with host.open_client("memory") as client:
            client.pay(Transfer("pasted", "EUR").describe("Invoice \u200e42").debit("bank", 1).credit("bob", 1))
        host.run(f"feed till --to {self.postgres.url} --once")
        self.assertEqual(self.sql("SELECT reference FROM payments WHERE id = 'pasted'"), ["Invoice \u200e42"])

    def test_each_kind_of_record_is_in_its_table(self) -> None:
        host, hold = unserved_host(self), "0a1b2c3d-0000-4000-8000-00000000abcd"
        client = self.enterContext(host.open_client("memory"))
        host.run("account open till \udce4 --ledger EUR")  # A client takes only IDs that are valid Unicode.
        for odd in "\\xe4", "ä'; --":
            client.open_account(odd, "EUR")
        large = Transfer("in", "EUR").debit("bank", 2**62).credit("alice", 2**62)
        client.pay(large.describe('"a"\t\\', user_data=2**64))
        for id, ttl in (hold, 3600), ("voided", 3600), ("open", math.inf), ("due", 0.001):
            client.pay(Transfer.hold(id, "EUR", ttl).debit("alice", 500))
        host.run(self.feed + " --once")
        client.pay(Transfer.capture("sale", "EUR", hold.replace("-", "")).credit("bob", 300).debit("alice", 300))
        client.pay(Transfer.void_hold("voided"))
        until(lambda: host.run("hold expire till") and client.read_hold("due").state == "expired")
        client.pay(Transfer.refund("back", "EUR", "sale", amount=100))
        host.run("payment link till --pay l1,bob,\udce4,0.01 --pay l2,bob,\udce4,0.01")
        self.assertRaises(Declined, client.pay, Transfer("refused", "EUR").debit("bob", 999).credit("bank", 999))
        client.change_account("bob", frozen="debits")
        self.sql("""DROP VIEW statements; ALTER TABLE feed DROP incarnation;
                    ALTER TABLE payments DROP made_by, DROP counterparty; ALTER TABLE postings DROP remote;
                    ALTER TABLE holds DROP made_by, DROP ended_by; UPDATE feed SET version = 1""")
        host.run(self.feed + " --once")
        self.assertEqual(self.sql("SELECT id, kind, amount FROM statements WHERE account = 'bob' ORDER BY position, item"),
                         ["sale capture 3.00", "back refund -1.00", "l1 payment -0.01", "l2 payment -0.01"])
        self.assertEqual(self.sql("SELECT id, state, captured FROM holds ORDER BY position"),
                         [f"{hold} captured 3.00", "voided voided 0.00", "open open 0.00", "due expired 0.00"])
        self.assertEqual(self.sql("SELECT reference, user_data FROM payments WHERE id = 'in'"), [f'"a"\t\\ {2**64:032x}'])
        self.assertEqual(self.sql("SELECT id, available, frozen FROM accounts JOIN balances ON id = account ORDER BY 1"),
                         ["\\x5cxe4 0.00 no", "\\xe4 0.02 no", "alice 46116860184273872.04 no",
                          "bank -46116860184273879.04 no", "bob 1.98 debits", "ä'; -- 0.00 no"])
        self.assertEqual(self.sql(UNEXPLAINED), [])

        another = unserved_host(self)
        self.assertIn("another book", another.run(self.feed, 3).stderr)
        another.run(self.feed + " --schema second --once")
        self.sql("UPDATE feed SET version = 99")
        self.assertIn("later release", host.run(self.feed, 3).stderr)

    def test_added_columns_keep_their_defaults(self) -> None:
        host = unserved_host(self)
        host.run(self.feed + " --once")
        tables = "accounts", "balances", "payments", "postings", "holds", "gaps"
        self.sql("CREATE DOMAIN mark AS int NOT NULL DEFAULT 7;" +
                 "".join(f"ALTER TABLE {table} ADD mine mark, ADD postings int DEFAULT 8;" for table in tables) +
                 "ALTER TABLE gaps ADD state text")
        pay_cents(host, range(2000))  # more than the ring holds, so there is a gap
        for line in ["account open till carol --ledger EUR", "hold place till --id h --debit bank --amount 1 --ttl 1h",
                     self.feed + " --once --accept-gaps", "hold void till h", self.feed + " --once"]:
            host.run(line)
        for table in tables:
            self.assertEqual(self.sql(f"SELECT DISTINCT mine, postings FROM {table}"), ["7 8"], table)
        self.assertEqual(self.sql("SELECT state FROM holds"), ["voided"])

    def test_each_payment_arrives_once_if_feed_daemon_or_postgres_is_killed(self) -> None:
        def start_feed() -> Process:
            feed = host.spawn(self.feed)  # it would end if it did not find the book at first
            until(lambda: feed.said() or "casbook.till" in Path(f"/proc/{feed.pid}/maps").read_text())
            return feed

        host = self.served_host()
        feeds = [start_feed(), start_feed()]
        self.await_payments(0, feeds[0])
        for turn in range(6):
            pay_cents(host, range(500 * turn, 500 * turn + 500))
            time.sleep(random.Random(turn).random() / 50)
            if turn % 3 == 0:
                feeds.pop(0).end()
                feeds.append(start_feed())
            elif turn % 3 == 1:
                self.postgres.crash()
                self.postgres.start()
            else:
                host.daemon.end()
                (host.shm / "casbook.till").unlink()
                host.start()
            self.assertEqual(self.sql(UNEXPLAINED, None), [])
        self.await_payments(3000, feeds[0])
        self.assertEqual([feed.poll() for feed in feeds], [None, None], [feed.said() for feed in feeds])

        self.postgres.crash()  # for longer than the ring lasts
        pay_cents(host, range(3000, 6000))
        self.postgres.start()
        self.await_payments(6000, feeds[0])

    def test_a_batch_that_fails_at_its_end_leaves_nothing_and_a_restored_book_is_refused(self) -> None:
        host, restored = self.served_host(), Host(self)
        host.run(f"backup till {host.folder}/backup")
        host.run(self.feed + " --once")
        host.run(payment(1))
        self.sql(f"ALTER TABLE feed ADD CONSTRAINT stay CHECK (position = {self.sql('SELECT position FROM feed')[0]})")
        host.run(self.feed + " --once", 3)
        self.assertEqual(self.sql("TABLE payments"), [])
        self.sql("ALTER TABLE feed DROP CONSTRAINT stay")
        host.run(self.feed + " --once")
        restored.run(f"restore {host.folder}/backup --dir {restored.journal}")
        pay_cents(restored.start(), range(50))
        self.assertIn("after a restore", restored.run(self.feed + " --once", 1).stderr)

    def test_records_lost_from_the_journal_stop_it_until_the_gap_is_accepted(self) -> None:
        host = self.served_host()
        client = self.enterContext(host.open_client(timeout=60))
        for id in "stays" * 25, "ends in the gap", "ends later":  # a long ID takes cells that are not holds
            client.pay(Transfer.hold(id, "EUR", 3600).debit("bank", 5))
        host.run(self.feed + " --once")
        client.pay(Transfer.void_hold("ends in the gap"))
        for n in range(1100):
            client.open_account(str(n), "EUR")
        pay_cents(host, range(15000))
        host.lose_history()
        pay_cents(host.start(), range(15000, 15020))
        client.pay(Transfer.void_hold("ends later"))
        until(lambda: "past_missing" in host.run("statement till bob --from 2001-01-01", None).stderr)
        (strict := host.spawn(self.feed)).await_words("past_missing")
        strict.end()
        self.assertEqual(self.sql("TABLE gaps") + self.sql("TABLE payments"), [])
        self.sql("INSERT INTO holds VALUES (1, 'forgotten', 'forgotten', 'bank', 1, 0, now(), 'open', 0)")
        self.assertIn("gap", host.run(self.feed + " --once --accept-gaps").stderr)
        self.assertEqual(self.sql("SELECT count(*), sum(available + held), max(available), sum(held) FROM balances"),
                         ["1103 0.00 150.20 0.05"])
        self.assertEqual(self.sql("SELECT state FROM holds ORDER BY position"), ["ended", "open", "voided", "voided"])
        self.assertEqual(self.sql("SELECT min(id::int) + count(*), min(position & (2^48 - 1)::bigint) > "
                                  "(SELECT last_lsn FROM gaps) FROM payments"), ["15020 t"])

    def test_it_runs_on_a_follower_over_a_resize_and_the_death_of_the_leader(self) -> None:
        group = self.served_group()
        feed = (host := group.follower()).spawn(self.feed)
        group.run(payment(1))
        self.await_payments(1, feed)
        group.run("resize till --accounts 3000")
        group.run(payment(2))
        if group.leader() is host:
            host.run("cluster transfer till", None)
        group.leader()
        max((each for each in group if each is not host), key=Host.leads).daemon.end()
        group.run(payment(3))
        self.await_payments(3, feed)


class ToRedis(Scene):
    def test_balances_come_back_after_a_flush_an_older_dump_and_an_overrun(self) -> None:
        redis, host = Redis(self), unserved_host(self)
        feed = host.spawn(f"feed till --to {redis.url}")
        host.run(payment(1, ""))
        host.run("hold place till --id h --debit alice --amount 0.25 --ttl 1h")
        redis.await_balance("alice", "0.75", "0.25")
        self.assertNotIn("redis:", Path(f"/proc/{feed.pid}/cmdline").read_text())
        redis.call("SAVE")
        redis.call("FLUSHDB")
        host.run(payment(2, "", "bob"))
        redis.await_balance("alice", "0.75", "0.25")
        redis.await_balance("bob", "1.00")
        redis.server.end()
        redis.start()
        redis.await_balance("bob", "1.00")
        feed.send_signal(signal.SIGSTOP)
        pay_cents(host, range(10, 1010))
        feed.send_signal(signal.SIGCONT)
        redis.await_balance("alice", "10.75", "0.25")

    def test_an_older_balance_never_replaces_a_newer(self) -> None:
        redis, host = Redis(self), unserved_host(self)
        host.run(once := f"feed till --to {redis.url} --once")
        redis.call("HSET", "casbook:till:balance:alice", "available", "7.00", "position", 10**18)
        host.run(payment(1, ""))
        host.run(once)
        self.assertEqual([redis.call("HGET", f"casbook:till:balance:{id}", "available") for id in ("alice", "bank")],
                         ["7.00", "-1.00"])
        self.assertIn("another book", unserved_host(self).run(once, 3).stderr)
        self.assertIn("WRONGPASS", host.run(once.replace("%40", "a"), 3).stderr)


class ToLines(Scene):
    def test_only_durable_records_are_sent_and_resume_after_a_commit_line(self) -> None:
        def paid(lines: list[Any]) -> list[str]:
            return [line["id"] for line in lines if line["type"] == "payment"]

        host = self.served_host()
        host.run(payment("durable"))
        host.daemon.end()
        host.run(payment("undone", "--memory"))
        lines = host.ask("feed till --to - --once")
        self.assertEqual((paid(lines), lines[-1]["type"]), (["durable"], "commit"))
        os.unlink(host.shm / "casbook.till")
        host.start().run(payment("next"))
        feed = host.spawn(f"feed till --to - --after {lines[-1]['position']}")
        feed.await_words('"commit"')
        host.daemon.end(signal.SIGTERM)
        host.run("resize till --accounts 3000")
        host.start().run(payment("resized"))
        feed.await_words('"resized"')
        feed.await_words('"account":"alice","ledger":"EUR","available":"3.00","held":"0.00"')
        lines = [json.loads(line) for line in feed.said().split("\n")[:-1] if line.startswith("{")]
        self.assertEqual(paid(lines), ["next", "resized"])
        self.assertNotIn("gap:", feed.said())

    def test_it_stops_at_a_gap_unless_gaps_are_accepted(self) -> None:
        host = self.served_host()
        host.run(payment("sent"))
        resumed = f"feed till --to - --after {host.ask('feed till --to - --once')[-1]['position']}"
        host.run(payment("in-the-gap"))
        host.lose_history()
        host.start().run(payment("kept"))
        for feed in resumed, "feed till --to -":
            (waiting := host.spawn(feed)).await_words("--accept-gaps")
            self.assertRegex(waiting.said(), r"past_missing.*records from LSN \d+ to \d+")
            self.assertNotIn('"commit"', waiting.said())
            waiting.end()
            accepting = host.spawn(feed + " --accept-gaps")
            accepting.await_words('"kept"')
            self.assertIn('"type":"gap"', accepting.said())

    def test_dropped_history_is_a_gap_only_after_a_cursor(self) -> None:
        host = self.served_host()
        resumed = f"feed till --to - --after {host.ask('feed till --to - --once')[-1]['position']}"
        host.run(payment("dropped"))
        host.run(f"backup till {host.folder}/backup --without-archive")
        host = self.served_group(host.folder / "backup").follower()
        (waiting := host.spawn(resumed)).await_words("--accept-gaps")
        self.assertNotIn('"commit"', waiting.said())
        for line in resumed + " --accept-gaps", "feed till --to -":
            host.spawn(line).await_words('"type":"gap"')

    def test_a_journal_that_cannot_be_read_is_an_error_and_no_gap(self) -> None:
        host = self.served_host()
        pay_cents(host, range(3000))
        host.daemon.end()
        host.journal.rename(host.folder / "elsewhere")
        self.assertEqual(host.run("feed till --to - --once", 3).stdout, "")

    def test_wrong_arguments_are_named_without_the_password(self) -> None:
        host = Host(self)  # without a book, so that nothing is connected to
        for words, named in [("mysql://u:secret@/x", "--to"), ("redis://:secret@:99999", "--to"),
                             ("postgresql://u:secret@/x?y", "--to"), ("postgresql:///x --schema 'a;b'", "--schema"),
                             ("postgresql:///x --after 5", "--after")]:
            said = host.run(f"feed till --to {words}", 2).stderr
            self.assertTrue(named in said and "secret" not in said, said)
        self.assertIn("book_missing", host.run("feed till --to -", 3).stderr)


main()
