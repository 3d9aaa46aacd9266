"""Tables that grow by themselves, within arena.memory_max."""
import contextlib
import re
import time
from typing import Any

from payment_files import HEADER
from scene import BUILD, Group, Host, Scene, main, open_accounts, payment, run, until

from casbook import Book, Error, Level, Payment
from steady_payer import SteadyPayer


class SmallHost(Host):
    arena_limits = {**Host.arena_limits, "accounts": 16, "leases": 8, "holds": 1000}


def status(host: Host) -> Any:
    return host.ask("status till")[0]


class TableGrowth(Scene):
    def growing_host(self, memory_max: str | int = "1GiB") -> Host:
        host = SmallHost(self)
        host.configure_table("arena", memory_max=memory_max)
        open_accounts(host.start())
        return host

    def set_memory_max(self, host: Host, before: str, after: str | int) -> None:
        host.daemon.stop()
        host.config.write_text(host.config.read_text().replace(before, str(after)))
        host.start()

    def test_accounts_and_ledgers_never_fill_while_a_payer_pays(self) -> None:
        host = self.growing_host()
        payer = SteadyPayer(host)
        with Book.attach("till", host.shm) as book:
            for number in range(300):
                book.open_account(f"a{number}", "EUR")
            for name in "CZK", "USD", "JPY":
                book.open_ledger(name, 2)
        until(lambda: status(host)["ledgers_max"] == 8)
        payer.await_payments()
        paid = payer.stop()
        self.assertEqual((payer.errors, payer.book.balance("alice").available), ({}, paid))
        host.daemon.end()
        host.clear_shm()
        host.start()
        now = status(host)
        self.assertEqual([now[key] for key in ("accounts", "accounts_max", "leases_max", "payments_max")],
                         [303, 512, 8, 50000])
        self.assertEqual(host.daemon.count("limit_kept|table_growing"), 0)
        host.run("audit till")

    def test_apply_opens_more_accounts_than_the_book_began_with(self) -> None:
        host = self.growing_host()
        rows = [f"p{number},bank,a{number},1,EUR" for number in range(3000)]
        (file := host.folder / "payments.csv").write_text("\n".join([HEADER, *rows, ""]))
        self.assertEqual(host.ask(f"apply till {file} --open-accounts --check")[0]["would_execute"], 3000)
        self.assertEqual(host.ask(f"apply till {file} --open-accounts")[0]["executed"], 3000)
        self.assertEqual(host.ask("balance till bank")[0]["available"], "-3000.00")

    def test_holds_and_leases_grow_before_they_are_full(self) -> None:
        host = self.growing_host()
        with Book.attach("till", host.shm) as book, contextlib.ExitStack() as held:
            leases = [held.enter_context(book.lease(f"l{number}", ttl=60)) for number in range(5)]
            for number in range(749):
                book.hold(Payment(f"h{number}").debit("bank", 1), 600, level=Level.MEMORY)
            time.sleep(0.5)
            self.assertEqual(host.daemon.count("table_growing"), 0)
            book.hold(Payment("last").debit("bank", 1), 600)
            until(lambda: status(host)["holds_max"] == 2000)
            leases.append(held.enter_context(book.lease("last", ttl=60)))
            until(lambda: status(host)["leases_max"] == 16)
            book.capture("h0", Payment("c").debit("bank", 1).credit("bob", 1).guard(leases[0]))
            self.assertTrue(all(lease.held for lease in leases))
        self.assertEqual(status(host)["holds_open"], 749)

    def test_without_the_key_nothing_grows(self) -> None:
        host = self.growing_host(0)
        with Book.attach("till", host.shm) as book, self.assertRaises(Error) as refused:
            for number in range(14):
                book.open_account(f"a{number}", "EUR")
        self.assertEqual((refused.exception.code, status(host)["accounts_max"]), ("book_full", 16))
        self.assertEqual(host.daemon.count("table_"), 0)

    def test_growth_ends_at_the_limit_with_one_trouble(self) -> None:
        host = self.growing_host()
        limit = 2 * status(host)["bytes"] + (2 << 20)
        self.set_memory_max(host, '"1GiB"', limit)
        with Book.attach("till", host.shm) as book, self.assertRaises(Error) as refused:
            for number in range(100_000):
                book.open_account(f"a{number}", "EUR")
        self.assertEqual(refused.exception.code, "book_full")
        last_two = [int(size) for size in re.findall(r"event=book_resized .*bytes=(\d+)", host.daemon.said())[-2:]]
        self.assertTrue(limit - (1 << 20) < sum(last_two) <= limit, last_two)
        full = status(host)
        host.daemon.expect("event=table_not_growing.*subject=accounts")
        time.sleep(2.5)  # The daemon plans again every second.
        host.run(payment("p"))
        self.assertEqual(status(host)["term"], full["term"])
        self.assertEqual(host.daemon.count("event=table_not_growing.*subject=accounts.*arena.memory_max"), 1)
        self.assertIn("table_not_growing", host.run("status till").stdout)
        self.set_memory_max(host, str(limit), 4 * limit)
        until(lambda: status(host)["accounts_max"] == 2 * full["accounts_max"])

    def test_a_failed_resize_is_not_repeated_at_once(self) -> None:
        host = self.growing_host()
        (host.journal / "archive").write_text("not a directory")
        host.run("ledger open till CZK --scale 2")
        host.daemon.expect("event=table_not_growing.*subject=ledgers.*not a directory")
        time.sleep(2.5)  # The daemon plans again every second.
        host.run(payment("p"))
        self.assertEqual([host.daemon.count(f"event={name}") for name in ("resize_failed", "table_not_growing")], [1, 1])
        (host.journal / "archive").unlink()
        host.run("resize till --ledgers 9")
        host.daemon.expect("event=trouble_over trouble=table_not_growing")

    def test_growth_waits_for_a_subscriber_that_would_miss_records(self) -> None:
        host = self.growing_host()
        run(BUILD / "tests/python/stuck_subscriber", host.shm)
        host.run("ledger open till CZK --scale 2")
        host.daemon.expect("event=table_not_growing.*subscriber")
        self.assertIn("auditor", host.run("resize till --ledgers 9", None).stderr)
        self.assertEqual(status(host)["term"], "1")
        host.run("unfollow till auditor")
        until(lambda: status(host)["ledgers_max"] == 4)

    def test_bad_values_name_the_key(self) -> None:
        for value, expected in ("much", "a size like"), (-1, "a size like"), (4, "1MiB to"), ("100000GiB", "1MiB to"):
            host = Host(self)
            host.configure_table("arena", memory_max=value)
            self.assertIn(f"arena.memory_max: expected {expected}", host.run(f"serve {host.config}", 2).stderr)

    def test_a_cluster_grows_also_when_its_leader_dies_meanwhile(self) -> None:
        group = Group(SmallHost(self, node) for node in (1, 2, 3))
        for host in group:
            host.configure_table("arena", memory_max="1GiB")
        group.configure()
        for host in group:
            host.start()
        open_accounts(group)
        for host in group:
            until(lambda: host.run("balance till bob", None).returncode == 0)
        payers = [SteadyPayer(host) for host in group]

        def open_up_to(count: int) -> None:
            for number in range(3, count):
                group.run(f"account open till a{number} --ledger EUR")

        open_up_to(12)
        for host in group:
            until(lambda: status(host)["accounts_max"] == 32)
        open_up_to(23)
        leader = group.leader()
        leader.run("account open till trigger --ledger EUR", None)
        leader.daemon.end()
        group.run("account open till trigger --ledger EUR")
        until(lambda: status(group.leader())["accounts_max"] == 64)
        leader.start()
        for host in group:
            until(lambda: status(host)["accounts_max"] == 64)
        before = sum(payer.paid for payer in payers)
        until(lambda: sum(payer.paid for payer in payers) > before + 5)
        for payer in payers:
            payer.stop()
        # The last attempt of each payer may have been paid without a receipt.
        for payer in payers:
            group.run(f"pay till --id {payer.prefix}-{payer.paid} --debit bank --credit alice --amount 0.01 "
                      "--ledger EUR --durable")
        for payer in payers:
            until(lambda: payer.book.balance("alice").available == sum(each.paid + 1 for each in payers))
            self.assertNotIn("book_moved", payer.errors)
        for host in group:
            self.assertEqual(host.daemon.count("table_not_growing|book_diverged|config_differs"), 0)


main()
