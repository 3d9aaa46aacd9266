"""A restored book of a sharded deployment is mute until `casbook groups admit` puts it into service."""
import json
import shutil
import signal
from typing import Any

from cases import CASBOOK, Host, payment
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from harness.wire import fields
from scene import run, until


class RestoreCase(ClusterCase):
    """bank, in group 2, has paid 100 to alice in group 1."""

    def setUp(self) -> None:
        super().setUp()
        self.found()
        fields(self.ask(payment("funds", "100")))

    def back_up(self, host: Host) -> Any:
        host.casbook(f"backup b {(path := host.folder / 'backup')}")
        return path

    def restore(self, backup: Any, *options: str) -> Host:
        copy = Host(self)
        run(CASBOOK, "restore", backup, "--dir", copy.journal, *options)
        copy.start()
        self.start_gateway(copy)
        return copy

    def stop(self, host: Host) -> None:
        host.gateway.stop()
        host.daemon.stop()

    def admit(self, line: str, status: int = 0) -> Any:
        """Returns the report."""
        report = json.loads(self.groups(f"admit {line} --json", None))
        self.assertEqual(report["admitted"], status == 0 and "--check" not in line, report)
        if status:
            self.assertIn("not_admitted", self.groups(f"admit {line}", status))
        return report

    def assert_mute(self, host: Host) -> None:
        wire = host.gateway.connect()
        for request in (payment("drill", "5", SHOP, BOB), payment("drill", "5", SHOP), payment("drill", "5", BANK, BOB),
                        "SET {shop}job drill NX", f"CASBOOK.BALANCE {BOB}", "CLUSTER SLOTS"):
            self.assert_refused(wire(request), "^CLUSTERDOWN not_admitted retry=after_change")
        health = host.ask_one("health b")
        self.assertFalse(health["healthy"])
        self.assertIn("not_admitted", health["problems"][0])


class Drill(RestoreCase):
    def test_the_copy_can_be_read_and_does_not_disturb_the_live_groups(self) -> None:
        layout = self.read_layout()
        copy = self.restore(self.back_up(self.one))
        copy.gateway.expect("event=not_admitted")
        self.assert_mute(copy)
        self.assertEqual(fields(copy.gateway.connect()(f"CASBOOK.BALANCE {ALICE}"))["available"], "100.00")
        copy.casbook("audit b")
        self.assertIn("not_admitted", copy.casbook(f"pay b --id trial --debit {ALICE} --credit {SHOP} --amount 1", 4))
        self.assertIn("not_admitted", self.groups(f"add 1 {copy.gateway.endpoint}", 1))
        self.assertIn("group 1 is still served at", self.admit(f"1 {copy.gateway.endpoint} --accept-differences", 1)["obstacles"][0])
        self.assertEqual(self.read_layout(), layout)
        fields(self.ask(payment("live", "10", ALICE, BOB)))
        self.assertEqual((self.funds(ALICE), self.funds(BOB)), ("90.00/0.00", "10.00/0.00"))
        self.assertTrue(self.rows("audit")[0]["ok"])

    def test_bad_operands_are_refused(self) -> None:
        first, second = self.one.gateway.endpoint, self.two.gateway.endpoint
        for line, reason in {"1": "HOST:PORT", f"{first}": "group", f"7 {first}": "not in the layout",
                             f"1 {first} 1 {first}": "is named twice", f"1 {second}": "restored from group 1"}.items():
            self.assertIn(reason, self.groups(f"admit {line}", 2))


class Admission(RestoreCase):
    def test_a_copy_at_the_groups_address_takes_payments_only_once_it_is_admitted(self) -> None:
        self.one.gateway.stop()
        backup = self.back_up(self.one).rename(self.folder / "backup")
        self.lose_disk(self.one)
        run(CASBOOK, "restore", backup, "--dir", self.one.journal)
        self.one.start()
        endpoint = self.start_gateway(self.one).endpoint
        self.two.gateway.expect("event=group_unreachable.*not_admitted")
        self.assert_refused(self.two.gateway.connect()(payment("waits")), "group_unavailable retry=now")
        self.assertEqual([row["admitted"] for row in self.rows("show")], [False, True])
        self.assertIn("not_admitted: the book of group 1", self.groups("audit", None))
        self.assertIn("not_admitted", self.groups("apply --drain 1", 1))
        self.admit(f"1 {endpoint} --check")
        self.assert_mute(self.one)
        self.assertEqual(self.admit(f"1 {endpoint}")["differences"], [])
        self.assertEqual(self.admit(f"1 {endpoint}")["groups"], [])
        for request in (payment("waits"), payment("back", "10", ALICE, BOB), payment("funds", "100")):
            fields(self.ask(request))
        self.assertEqual((self.funds(ALICE), self.funds(BANK)), ("91.00/0.00", "-101.00/0.00"))
        self.one.gateway.stop()
        self.resize(self.one, "--accounts 5000")
        self.start_gateway(self.one)
        self.assertTrue(self.one.ask_one("health b")["healthy"])
        self.groups("apply --drain 1")
        self.assertTrue(self.rows("audit")[0]["ok"])

    def test_the_replaced_book_is_refused_when_it_comes_back(self) -> None:
        # The original has a payment that no other group has heard of, and that the backup lacks.
        backup, original = self.back_up(self.one), self.one
        self.hold_back(original, self.two, payment("late", "7", ALICE, BOB))
        self.stop(original)
        self.start_gateway(self.two)
        self.one = self.restore(backup)
        self.admit(f"1 {self.one.gateway.endpoint}")
        original.start()
        self.start_gateway(original).expect("event=not_admitted")
        self.assert_mute(original)
        self.assertIn("not_admitted", original.casbook(f"pay b --id x --debit {ALICE} --credit {SHOP} --amount 1 --ledger EUR", 4))
        self.assertIn("not_admitted", self.groups(f"add 1 {original.gateway.endpoint}", 1))
        fields(self.ask(payment("late", "7", ALICE, BOB)))
        fields(self.ask(payment("more")))
        self.assertEqual((self.funds(ALICE), self.funds(BOB)), ("94.00/0.00", "7.00/0.00"))
        self.assertTrue(self.rows("audit")[0]["ok"])

    def test_all_groups_are_admitted_together_at_new_addresses_and_with_a_new_etcd(self) -> None:
        for host in self.hosts:
            host.gateway.stop()
        backups = [self.back_up(host) for host in self.hosts]
        self.etcd.server.end(signal.SIGKILL)
        self.etcd.start_empty()
        self.one, self.two = map(self.restore, backups)
        self.admit(f"1 {self.one.gateway.endpoint} 2 {self.two.gateway.endpoint}")
        self.assertEqual(fields(self.ask(payment("funds", "100")))["replayed"], 1)
        fields(self.ask(payment("back", "10", ALICE, BOB)))
        self.assertTrue(self.rows("audit")[0]["ok"])


class AdmissionConflicts(RestoreCase):
    def test_a_backup_that_lacks_inherited_history_is_not_admitted_silently(self) -> None:
        self.groups("apply --drain 2")
        backup = self.back_up(self.one)
        self.groups("remove 2")
        for host in self.one, self.two:
            self.stop(host)
        copy = self.restore(backup)
        endpoint = copy.gateway.endpoint
        self.assertIn("history of the removed group 2", self.admit(f"1 {endpoint}", 1)["differences"][0])
        self.groups(f"reconcile 1 {endpoint}", 1)
        self.groups(f"admit 1 {endpoint} --accept-differences")
        self.assert_refused(copy.gateway.connect()(f"CASBOOK.STATEMENT {BANK}"), "past_missing")

    def test_slots_that_have_moved_since_the_backup_are_an_obstacle(self) -> None:
        backup = self.back_up(self.one)
        self.want_slots((0, 999, 2), (1000, 8191, 1), (8192, 16383, 2))
        until(lambda: [(row["slots"], row["move"]) for row in self.rows("show")] == [(7192, "none"), (9192, "none")])
        self.want_slots((0, 499, 2), (500, 8191, 1), (8192, 16383, 2))
        until(lambda: [(row["slots"], row["move"]) for row in self.rows("show")] == [(7692, "none"), (8692, "none")])
        until(lambda: "500-8191" in self.two.gateway.connect()("CLUSTER NODES"))
        self.stop(self.one)
        copy = self.restore(backup)
        self.assertEqual(self.admit(f"1 {copy.gateway.endpoint} --accept-differences", 1)["obstacles"],
                         ["slots 0 to 499 have no owner or more than one owner",
                          "slots 0 to 999 have moved since the backup of group 1"])
        self.assert_mute(copy)

    def test_lost_payments_are_reported_and_a_stuck_one_blocks_no_other(self) -> None:
        self.hold_back(self.one, self.two, payment("open", "7", ALICE, BOB))
        backup = self.back_up(self.one)
        self.start_gateway(self.two)
        fields(self.ask(payment("open", "7", ALICE, BOB)))
        fields(self.ask(payment("lost", "2", ALICE, BOB)))
        self.stop(self.one)
        self.one = self.restore(backup)
        report = self.admit(f"1 {self.one.gateway.endpoint}", 1)
        self.assertEqual(report["obstacles"], [])
        self.assertRegex("\n".join(report["differences"]), 'ledger EUR does not sum to zero .* 9.00\n'
                         'payment "open" stays held in group 1.*\n'
                         'group 2 has received messages from group 1 up to position')
        self.admit(f"1 {self.one.gateway.endpoint} --accept-differences")
        fields(self.ask(payment("next", "1", ALICE, BOB)))
        self.assertEqual((self.funds(ALICE), self.funds(BOB)), ("92.00/7.00", "10.00/0.00"))
        self.assertIn('payment \\"open\\" stays held', self.groups("audit --json", None))

    def test_a_second_restore_of_one_backup_may_not_reuse_the_first_ones_attempts(self) -> None:
        self.one.gateway.stop()
        backup = self.back_up(self.one)
        copy = shutil.copytree(backup, self.folder / "copy")
        self.one = self.restore(backup)
        self.admit(f"1 {self.one.gateway.endpoint}")
        for n in range(20):
            fields(self.ask(payment(n, "1", ALICE, BOB)))
        self.stop(self.one)
        self.one = self.restore(copy, "--after-term", "0")  # The operator does not know of the first restore.
        line = f"1 {self.one.gateway.endpoint} --accept-differences"
        self.assertIn("Restart the book's daemon", self.admit(line, 1)["obstacles"][0])
        self.one.daemon.stop()
        self.one.start()
        self.admit(line)
        fields(self.ask(payment("new", "5", ALICE, BOB)))
        self.assertEqual(self.funds(BOB), "25.00/0.00")
