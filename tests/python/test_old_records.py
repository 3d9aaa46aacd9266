"""What a book has once shown stays true: a due hold stays due, and a sale stays refundable."""
import signal
import time

from scene import BUILD, Host, Scene, main, open_accounts, payment, until
from small_table import TABLE, SmallHost, pay_sales

from casbook import Unresolved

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
    def test_a_late_copy_is_replayed_and_leaves_the_sale_refundable(self):
        open_accounts(host := SmallHost(self).start())
        host.run(payment("funds", to="bob"))
        sale = "pay till --id sale --debit bob --credit alice --amount 1 --ledger EUR --durable"
        position, original = host.ask(sale)[0]["position"], self.folder / "sale"
        host.call_session("save", "sale", original)
        pay_sales(host, range(2 * TABLE))
        host.run("resize till --accounts 3000")  # It leaves out what has moved to disk.
        again, = host.ask(sale)
        self.assertEqual((again["replayed"], again["position"]), (True, position))
        host.call_session("refund", "r1", original)
        host.run("refund till sale --id r2")
        self.assertEqual(host.ask("balance till bob")[0]["available"], "1.00")
        self.assertEqual(host.ask("refund till sale --id r3", 1)[0]["outcome"], "refund_exceeded")


main()
