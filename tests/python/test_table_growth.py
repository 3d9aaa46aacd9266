"""Tables that grow by themselves, within arena.memory_max."""
import contextlib
import os
import signal
import time
from typing import Any

from many_requests import import_accounts
from payment_files import HEADER
from scene import BUILD, Group, Host, Scene, main, open_accounts, payment, run, until

from casbook import Error, Transfer
from steady_payer import SteadyPayer

ACCOUNTS_IN_PLACE = 16 << 10


class SmallHost(Host):
    arena_limits = {**Host.arena_limits, "accounts": 16, "leases": 8, "holds": 1000}


def status(host: Host) -> Any:
    return host.ask("status till")[0]


def open_many(host, count):
    with host.open_client() as client:
        for number in range(count):
            client.open_account(f"a{number}", "EUR")


def open_nearly_too_many(host):
    """Grows the table of accounts to the end of its reserved addresses, and fills it to just below the next growth."""
    import_accounts(host, (f"early{number}" for number in range(ACCOUNTS_IN_PLACE * 3 // 4 - 50)))
    until(lambda: status(host)["accounts_max"] == ACCOUNTS_IN_PLACE)


def take_memory(host):
    """Leaves too little for any growth of the table of holds, as another program would."""
    room = os.statvfs(host.shm)
    run("fallocate", "-l", room.f_bavail * room.f_frsize - (128 << 10), host.shm / "other")


def hold(id):
    return Transfer.hold(id, "EUR", 600).debit("bank", 1)


def hold_many(host, count):
    with host.open_client("memory") as fast, host.open_client() as durable:
        for number in range(count):
            (fast if number % 50 else durable).pay(hold(f"h{number}"))


class TableGrowth(Scene):
    def growing_host(self, memory_max: str | int = "1GiB") -> Host:
        host = SmallHost(self)
        host.configure_table("arena", memory_max=memory_max)
        open_accounts(host.start())
        return host

    def host_near_the_end_of_its_addresses(self):
        open_nearly_too_many(host := self.growing_host())
        return host

    def growing_cluster(self, has_own_memory=False):
        group = Group(SmallHost(self, node) for node in (1, 2, 3))
        for host in group:
            host.configure_table("arena", memory_max="1GiB")
            if has_own_memory:
                run("mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", host.shm)
                self.addCleanup(run, "umount", "--lazy", host.shm)
        group.configure()
        for host in group:
            host.start()
        open_accounts(group)
        for host in group:
            until(lambda: host.run("balance till bob", None).returncode == 0)
        return group

    def set_memory_max(self, host: Host, before: str, after: str | int) -> None:
        host.daemon.stop()
        host.config.write_text(host.config.read_text().replace(before, str(after)))
        host.start()

    def test_accounts_and_ledgers_never_fill_while_a_payer_pays(self) -> None:
        host = self.growing_host()
        payer = SteadyPayer(host)
        with host.open_client() as client:
            for number in range(300):
                client.open_account(f"a{number}", "EUR")
            for name in "CZK", "USD", "JPY":
                client.open_ledger(name, 2)
        until(lambda: status(host)["ledgers_max"] == 8)
        payer.await_payments()
        paid = payer.stop()
        self.assertEqual((payer.errors, payer.client.read_account("alice").available), ({}, paid))
        self.assertEqual((status(host)["term"], host.daemon.count("book_resized")), ("1", 0))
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
        with host.open_client() as client, contextlib.ExitStack() as held:
            leases = [held.enter_context(client.lease(f"l{number}", ttl=60)) for number in range(5)]
            for number in range(749):
                client.pay(hold(f"h{number}"))
            time.sleep(0.5)
            self.assertEqual(host.daemon.count("table_growing"), 0)
            client.pay(hold("last"))
            until(lambda: status(host)["holds_max"] == 2000)
            leases.append(held.enter_context(client.lease("last", ttl=60)))
            until(lambda: status(host)["leases_max"] == 16)
            client.pay(Transfer.capture("c", "EUR", "h0").debit("bank", 1).credit("bob", 1).guard(leases[0]))
            self.assertTrue(all(lease.held for lease in leases))
        self.assertEqual(status(host)["holds_open"], 749)

    def test_a_stored_zero_loads_as_the_default(self) -> None:
        host = self.growing_host(0)
        open_many(host, 20)
        self.assertGreater(status(host)["accounts_max"], 16)

    def test_growth_stops_at_the_memory_limit_and_reports_it_once(self) -> None:
        host = self.growing_host()
        limit = status(host)["bytes"] + (1 << 20)
        self.set_memory_max(host, '"1GiB"', limit)
        with host.open_client() as client, self.assertRaises(Error) as refused:
            for number in range(100_000):
                client.open_account(f"a{number}", "EUR")
        self.assertEqual(refused.exception.code, "book_full")
        full = status(host)
        self.assertTrue(limit - 400 * full["accounts_max"] < full["bytes"] <= limit, full)
        host.daemon.expect("event=table_not_growing.*subject=accounts")
        time.sleep(2.5)  # The daemon plans again every second.
        host.run(payment("p"))
        self.assertEqual(status(host)["term"], full["term"])
        self.assertEqual(host.daemon.count("event=table_not_growing.*subject=accounts.*arena.memory_max"), 1)
        self.assertIn("table_not_growing", host.run("status till").stdout)
        self.set_memory_max(host, str(limit), 4 * limit)
        until(lambda: status(host)["accounts_max"] == 2 * full["accounts_max"])

    def test_a_failed_resize_is_not_repeated_at_once(self) -> None:
        host = self.host_near_the_end_of_its_addresses()
        kept = (host.journal / "archive").rename(host.folder / "kept")
        (host.journal / "archive").write_text("not a directory")
        open_many(host, 100)
        host.daemon.expect("event=table_not_growing.*subject=accounts.*not a directory")
        time.sleep(2.5)  # The daemon plans again every second.
        host.run(payment("p"))
        self.assertEqual([host.daemon.count(f"event={name}") for name in ("resize_failed", "table_not_growing")], [1, 1])
        (host.journal / "archive").unlink()
        kept.rename(host.journal / "archive")
        host.run(f"resize till --accounts {2 * ACCOUNTS_IN_PLACE}")
        host.daemon.expect("event=trouble_over trouble=table_not_growing")

    def test_a_resize_waits_for_a_subscriber_that_would_miss_records(self) -> None:
        host = self.host_near_the_end_of_its_addresses()
        term = status(host)["term"]
        run(BUILD / "tests/python/stuck_subscriber", host.shm)
        open_many(host, 100)
        host.daemon.expect("event=table_not_growing.*subscriber")
        self.assertIn("auditor", host.run("resize till --ledgers 9", None).stderr)
        self.assertEqual(status(host)["term"], term)
        host.run("unfollow till auditor")
        until(lambda: status(host)["accounts_max"] == 2 * ACCOUNTS_IN_PLACE)

    def test_a_subscriber_and_the_owner_of_a_lease_notice_no_growth(self):
        host = self.growing_host()
        run(BUILD / "tests/python/stuck_subscriber", host.shm)
        before = status(host)
        with host.open_client() as client, client.lease("first", ttl=600):
            owned, = host.ask("lease list till")
            for number in range(50):
                host.run(f"lease acquire till l{number} --ttl 10m")
            leases = {lease["name"]: lease for lease in host.ask("lease list till")}
        self.assertEqual((len(leases), leases["first"]["pid"], leases["first"]["token"]), (51, os.getpid(), owned["token"]))
        self.assertLess(leases["first"]["remaining_seconds"], owned["remaining_seconds"])
        after = status(host)
        self.assertEqual(after["term"], before["term"])
        self.assertGreater(int(next(each for each in after["followers"] if each["name"] == "auditor")["lag"]), 50)

    def test_a_table_grows_beyond_its_addresses_by_a_resize(self):
        host = self.growing_host()
        import_accounts(host, (f"a{number}" for number in range(40_000)))
        self.assertEqual((status(host)["accounts"], host.daemon.count("book_resized")), (40_003, 1))
        host.run("fsck till")

    def test_growth_completes_after_the_daemon_dies_in_any_crash_window(self):
        for fault in "growth_after_allocation", "growth_before_approval", "growth_after_approval":
            with self.subTest(fault):
                host = self.growing_host()
                host.daemon.stop()
                host.start_with_fault(fault)
                host.run("ledger open till CZK --scale 2", None)
                self.assertEqual(host.daemon.wait(60), -signal.SIGKILL)
                self.assertEqual(status(host)["ledgers_max"], 2)
                host.start()
                until(lambda: status(host)["ledgers_max"] == 4)
                host.run("ledger open till USD --scale 2")
                host.run("fsck till")

    def test_bursts_on_a_follower_get_no_error_and_cause_no_election(self):
        group = self.growing_cluster()
        follower = group.follower()
        term = status(follower)["term"]
        open_many(follower, 100)
        hold_many(group.leader(), 6000)
        for number in range(50):
            follower.run(f"lease acquire till l{number} --ttl 10m")
        for host in group:
            until(lambda: status(host)["holds_open"] == 6000)
            host.run("fsck till")
            now = status(host)
            self.assertEqual((now["term"], host.daemon.count("table_not_growing|book_diverged")), (term, 0))
            # No scan has touched a hole.
            until(lambda: (host.shm / "casbook.till").stat().st_blocks * 512 == status(host)["bytes"])

    def test_a_cluster_grows_beyond_its_addresses_by_one_resize(self):
        group = self.growing_cluster()
        group.run(payment("before"))
        open_nearly_too_many(group.leader())
        open_many(group.follower(), 200)
        for host in group:
            until(lambda: status(host)["accounts_max"] == 2 * ACCOUNTS_IN_PLACE)
            self.assertEqual(host.daemon.count("book_resized"), 1)
            self.assertIn("before", host.run("history till alice").stdout)

    def test_a_table_grows_although_one_follower_lacks_memory(self):
        if self.ran_in_namespaces():
            return
        group = self.growing_cluster(has_own_memory=True)
        leader, follower = group.leader(), group.follower()
        take_memory(follower)
        self.assertIn(f"node {follower.node} lacks memory", leader.run("resize till --accounts 99", None).stderr)
        hold_many(leader, 2000)
        follower.daemon.await_words("event=no_room_for_book")
        (follower.shm / "other").unlink()
        until(lambda: follower.ask("balance till bank", None)[0].get("held") == "20.00", follower.daemon.said)

    def test_the_book_keeps_its_size_while_a_majority_lacks_memory(self):
        if self.ran_in_namespaces():
            return
        group = self.growing_cluster(has_own_memory=True)
        leader = group.leader()
        followers = [host for host in group if host is not leader]
        for follower in followers:
            take_memory(follower)
        with self.assertRaises(Error) as refused:
            hold_many(leader, 2000)
        self.assertEqual(refused.exception.code, "book_full")
        until(lambda: "lacks memory" in leader.run("health till", None).stdout)
        followers[0].run(payment("p"))
        self.assertEqual([status(host)["holds_max"] for host in group], [1000] * 3)
        (followers[0].shm / "other").unlink()
        until(lambda: status(followers[0])["holds_max"] == 2000)

    def test_a_host_that_has_missed_a_growth_or_a_resize_waits_for_memory(self):
        if self.ran_in_namespaces():
            return
        group = self.growing_cluster(has_own_memory=True)
        steps = {2000: lambda: hold_many(group.leader(), 900), 5000: lambda: group.run("resize till --holds 5000")}
        for holds_max, enlarge in steps.items():
            absent = group.follower()
            absent.daemon.stop()
            take_memory(absent)
            enlarge()
            until(lambda: status(group.leader())["holds_max"] == holds_max)
            absent.start().daemon.await_words("event=no_room_for_book")
            # It still votes and keeps the log, and it leaves the leadership to the other host.
            former = group.leader()
            former.daemon.end()
            group.run(payment(holds_max))
            (absent.shm / "other").unlink()
            until(lambda: status(absent)["holds_max"] == holds_max)
            absent.run(payment(f"again-{holds_max}"))
            former.start().daemon.await_words("event=serving")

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
        paid = sum(payer.stop() for payer in payers)
        for payer in payers:
            self.assertEqual((payer.errors, payer.client.read_account("alice").available), ({}, paid))
        for host in group:
            self.assertEqual(host.daemon.count("table_not_growing|book_diverged|config_differs"), 0)


main()
