"""What a book has once shown stays true: a due hold stays due, and a sale stays refundable."""
import itertools
import signal
import time

from scene import BUILD, Host, Scene, main, open_accounts, payment, until

from casbook import Transfer, Unresolved

DAY_MS = 86_400_000
HOLD = "hold place till --debit bank --amount 1 --durable --timeout 30s"


def is_due(host):
    hold, = host.ask("hold show till short")
    return hold["state"] == "expired" or hold["remaining_seconds"] <= 0


def rebuild(host, clock_ahead_ms=0):
    host.daemon.end(signal.SIGKILL)
    (host.shm / "casbook.till").unlink()
    host.program, host.env["CASBOOK_CLOCK_AHEAD"] = BUILD / "tests/casbook-instrumented", str(clock_ahead_ms)
    host.start()


def is_refunded_in_part(host, original):
    refusal = host.call_session("refund", "r1", original, code=None)
    assert not refusal or "payment_window_full" in refusal, refusal
    return not refusal


class DueHolds(Scene):
    def place_holds(self, place):
        place.run(HOLD + " --id short --ttl 2s")
        place.run(HOLD + " --id long --ttl 1h")

    def assert_stays_due(self, host):
        self.assertTrue(is_due(host))
        self.assertEqual(host.ask("hold capture till short --id c --credit bob", 1)[0]["outcome"], "hold_ended")

    def test_a_due_hold_stays_due_after_a_rebuild_with_the_clock_set_back(self):
        host = self.served_host()
        self.place_holds(host)
        until(lambda: is_due(host))
        rebuild(host, -DAY_MS)
        self.assert_stays_due(host)
        host.run("hold capture till long --id d --credit bob")

    def test_a_hold_becomes_due_during_downtime(self):
        host = self.served_host()
        self.place_holds(host)
        host.daemon.end(signal.SIGKILL)
        time.sleep(2.2)  # the TTL itself has to pass
        rebuild(host)
        self.assert_stays_due(host)

    def test_a_due_hold_stays_due_after_an_earlier_backup_is_restored(self):
        host, copy = self.served_host(), Host(self)
        self.place_holds(host)
        backup = self.make_folder("/var/tmp") / "backup"
        host.run(f"backup till {backup}")
        until(lambda: is_due(host))
        copy.run(f"restore {backup} --dir {copy.journal}")
        self.assert_stays_due(copy.start())

    def test_a_due_hold_stays_due_after_a_failover(self):
        group = self.served_group()
        self.place_holds(group)
        leader = group.leader()
        until(lambda: is_due(leader))
        leader.daemon.end(signal.SIGKILL)
        until(lambda: "hold_ended" in group.leader().run("hold capture till short --id c --credit bob --json",
                                                         1).stdout)
        group.run("hold capture till long --id d --credit bob")


class Readers(Scene):
    def test_a_reader_leaves_the_old_file_of_a_rebuilt_book(self):
        host = self.served_host()
        with host.open_client("memory") as client:
            self.assertEqual(client.read_account("alice").available, 0)
            rebuild(host)
            host.run(payment("after"))
            self.assertEqual(client.read_account("alice").available, 100)

    def test_a_reader_of_a_replaced_cluster_book_gets_book_moved(self):
        host = self.served_group().leader()
        with host.open_client("memory") as client:
            self.assertEqual(client.read_account("alice").available, 0)
            host.daemon.end(signal.SIGKILL)
            (host.shm / "casbook.till").unlink()
            host.run("create till --accounts 4 --payments 100 --sessions 4 --records 256")
            with self.assertRaises(Unresolved) as caught:
                client.read_account("alice")
            self.assertEqual(caught.exception.code, "book_moved")


class LateDuplicates(Scene):
    def test_a_refused_copy_leaves_the_sale_shown_and_refundable(self):
        host = Host(self)
        host.config.write_text(host.config.read_text().replace("50000", "200"))
        host.configure('arena.window = "1s"\narena.holds = 100\njournal.archive = true')
        open_accounts(host.start())
        host.run(payment("funds"))
        sale = "pay till --id sale --debit alice --credit bob --amount 1 --ledger EUR --durable"
        with host.open_client("memory") as client:
            position = host.ask(sale)[0]["position"]
            original, numbers = self.folder / "sale", itertools.count()
            host.call_session("save", "sale", original)

            def is_evicted():
                for _ in range(50):
                    client.pay(Transfer(f"n{next(numbers)}", "EUR").debit("bank", 1).credit("bob", 1))
                return host.run("payment show till sale --recent", None).returncode == 1

            until(is_evicted)
            until(lambda: host.ask(sale, 1)[0]["outcome"] == "insufficient_available")
            shown = host.ask("payment show till sale")[0]
            self.assertEqual((shown["outcome"], shown["position"]), ("executed", position))
            self.assertEqual(shown["refused_later"]["outcome"], "insufficient_available")
            self.assertEqual(host.ask("payment show till sale --recent")[0]["outcome"], "insufficient_available")
            until(lambda: is_refunded_in_part(host, original))
            until(lambda: host.run("refund till sale --id r2", None).returncode == 0)
            self.assertEqual(client.read_account("alice").available, 100)
            self.assertEqual(host.ask("refund till sale --id r3", 1)[0]["outcome"], "refund_exceeded")


main()
