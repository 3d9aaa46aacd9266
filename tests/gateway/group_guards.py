"""What keeps groups from contradicting each other: equal settings, and one holder for each lock."""
import signal

from cases import CASBOOK, Host, payment
from groups import ALICE, BANK, ClusterCase
from harness.wire import fields
from scene import Process, run, until


class Settings(ClusterCase):
    def test_a_book_with_other_settings_is_not_added(self) -> None:
        self.one.open_accounts()
        self.groups(f"add 1 {self.start_gateway(self.one).endpoint}")
        self.two.casbook("ledger open b EUR --scale 3")
        refusal = self.groups(f"add 2 {self.start_gateway(self.two).endpoint}", 2)
        self.assertIn("the scale of ledger EUR is 2 in group 1 but 3 in group 2", refusal)
        bare = Host(self)
        bare.create()
        self.assertIn("the best level is durable in group 1 but memory (no journal) in group 2",
                      self.groups(f"add 2 {self.start_gateway(bare).endpoint}", 2))
        self.assertEqual(len(self.rows("show")), 1)

    def test_no_slot_moves_while_the_scales_of_a_ledger_differ(self) -> None:
        self.found()
        for host in self.hosts:
            host.gateway.pause()  # or it would copy the ledger to the other group
        for scale, host in enumerate(self.hosts):
            host.casbook(f"ledger open b JPY --scale {scale}")
        for host in self.hosts:
            host.gateway.send_signal(signal.SIGCONT)
        mismatch = "the scale of ledger JPY is 0 in group 1 but 1 in group 2"
        until(lambda: mismatch in self.groups("show", None))
        self.assertIn(mismatch, self.groups("apply --drain 1", 2))
        self.assertIn(mismatch, self.groups("audit", None))
        self.want_slots((0, 16383, 2))  # as if the ledger had come after the plan
        self.one.gateway.expect(f"event=move_failed.*{mismatch}")
        self.assertEqual(self.rows("show")[0]["slots"], 8192)

    def test_a_ledger_that_is_opened_later_gets_one_scale(self) -> None:
        self.found()
        self.one.casbook("ledger open b JPY --scale 0")
        until(lambda: "JPY" in self.two.casbook("ledger list b"))
        self.assertIn("has scale 0", self.two.casbook("ledger open b JPY --scale 2", 1))

    def test_a_ledger_that_got_two_scales_during_an_outage_is_named(self) -> None:
        self.found()
        for host in self.hosts:
            host.gateway.stop()
        for scale, host in enumerate(self.hosts):
            host.casbook(f"ledger open b JPY --scale {scale}")
        for host in self.hosts:
            self.start_gateway(host)
        mismatch = "the scale of ledger JPY is 0 in group 1 but 1 in group 2"
        self.assertIn(mismatch, self.groups("audit", None))
        self.want_slots((0, 16383, 2))
        self.one.gateway.expect(f"event=move_failed.*{mismatch}")
        fields(self.ask(payment("p")))

    def test_a_group_without_a_journal_takes_no_payment_that_is_called_durable(self) -> None:
        for host in self.hosts:
            self.lose_disk(host)
            host.create()
        self.found()
        self.two.start()
        self.assert_refused(self.ask(payment("p") + " TIMEOUT 300"), "outcome_unknown")
        self.two.gateway.expect("event=crossings_wait.*group has no journal")
        self.assertEqual(self.funds(ALICE), "0.00/0.00")
        self.one.start()
        self.assertEqual(fields(self.ask(payment("p")))["level"], "durable")
        self.assertEqual(self.funds(BANK), "-1.00/0.00")

    def test_a_number_that_only_etcd_has_forgotten_is_not_given_again(self) -> None:
        self.groups(f"add 1 {self.start_gateway(self.one).endpoint}")
        older = self.read_layout()
        self.groups(f"add 2 {self.start_gateway(self.two).endpoint}")
        self.groups("apply")
        self.write_layout(older)
        third = Host(self)
        third.start()
        self.assertIn("group 2 already has a different book",
                      self.groups(f"add 2 {self.start_gateway(third).endpoint}", 2))


class Unjoined(ClusterCase):
    def assert_down(self) -> None:
        wire = self.two.gateway.connect()
        for request in ("SET {shop}job second NX", "GET {shop}job", "EVAL return 1 {shop}job", payment("p"),
                        f"CASBOOK.BALANCE {BANK}", "CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"):
            self.assert_refused(wire(request), "^CLUSTERDOWN not_joined retry=after_change")
        self.assertIn("cluster_state:fail", wire("CLUSTER INFO"))
        self.assertEqual(wire("PING"), "PONG")

    def test_the_gateway_of_a_group_that_lost_its_disk_serves_nothing(self) -> None:
        self.found()
        self.assertEqual(self.ask("SET {shop}job first NX EX 600"), "OK")
        self.two.gateway.stop()
        self.lose_disk(self.two)
        self.two.start()
        self.start_gateway(self.two)
        self.assert_down()
        self.etcd.server.end(signal.SIGKILL)
        self.assert_down()
        self.two.gateway.stop()
        self.two.start_gateway("--etcd", self.etcd.url, listen="127.0.0.1:0")
        wire = self.two.gateway.connect()
        self.assertEqual(wire("CASBOOK.LEVEL durable TIMEOUT 50"), "OK")
        self.assert_refused(wire("SET {shop}job second NX"), "^CLUSTERDOWN not_joined.*could not read from etcd")

    def test_a_book_in_use_is_served_throughout_the_deployments_bootstrap(self) -> None:
        wire = self.start_gateway(self.one).connect()
        self.assertEqual(wire("SET job me NX"), "OK")
        adding = Process(self, CASBOOK, "groups", "add", "1", self.one.gateway.endpoint, "--etcd", self.etcd.url)
        while adding.poll() is None:
            self.assertEqual(wire("GET job"), "me")
        self.assertEqual((adding.returncode, wire("GET job")), (0, "me"))


class MovedLocks(ClusterCase):
    def test_a_job_that_waits_for_a_lock_does_not_start_when_the_lock_moves(self) -> None:
        self.found()
        self.assertEqual(self.ask("SET {shop}job client NX EX 600"), "OK")
        job = Process(self, CASBOOK, "lease", "run", "b", "{shop}job", "--wait", "10m", "--dir", self.one.shm,
                      "--", "touch", self.folder / "ran")
        until(lambda: self.one.ask_one("lease list b").get("waiters"))
        self.groups("apply --drain 1")
        job.expect("slot_moved")
        self.assertNotEqual(job.wait(), 0)
        self.assertFalse((self.folder / "ran").exists())
        self.assertEqual(self.ask("GET {shop}job"), "client")

    def test_a_job_guards_its_payments_by_url_after_its_slot_has_moved(self) -> None:
        self.found()
        self.groups("apply --drain 1")
        for lease, status in ("untagged", 2), ("{shop}job", 0):
            run(CASBOOK, "lease", "run", "b", lease, "--dir", self.two.shm, "--", CASBOOK, "pay",
                f"redis://{self.two.gateway.endpoint}", "--id", "p", "--debit", "shop=1", "--credit", "bob=1", code=status)
        self.assertEqual(self.two.ask_one("payment show b p")["leases"][0]["lease"], "{shop}job")

    def test_the_lease_of_a_local_process_holds_its_slot_back(self) -> None:
        self.found()
        token = self.one.ask_one("lease acquire b {shop}job --ttl 1h")["token"]
        until(lambda: 'the lease "{shop}job" is held' in self.groups("apply --drain 1 --timeout 2s", 4))
        self.assertEqual(self.rows("show")[0]["slots"], 1)
        self.assertIsNone(self.ask("SET {shop}job client NX"))
        self.one.casbook(f"lease release b {{shop}}job --token {token}")
        self.groups("apply --drain 1")
        self.assertEqual(self.ask("SET {shop}job client NX"), "OK")

    def test_a_local_process_gets_no_lease_of_another_group(self) -> None:
        self.found()
        self.assertEqual(self.ask("SET {shop}job client NX"), "OK")
        self.assertRegex(self.two.casbook("lease acquire b {shop}job --ttl 1h", 1), "slot_moved.*group 1.*tag")

    def test_a_revocation_moves_with_its_lock(self) -> None:
        self.found()
        self.assertEqual(self.ask("SET {shop}job client NX EX 3600"), "OK")
        revoking = Process(self, CASBOOK, "lease", "revoke", "b", "{shop}job", "--grace", "10m", "--dir", self.one.shm)
        until(lambda: self.ask("TTL {shop}job") <= 600)
        self.groups("apply --drain 1")
        revoking.expect("slot_moved")
        self.assert_refused(self.ask("EXPIRE {shop}job 3600"), "lease_expired")
        self.assertIn(self.ask("TTL {shop}job"), range(1, 601))


class FewLedgersHost(Host):
    arena_limits = {**Host.arena_limits, "ledgers": 4, "memory_max": "1GiB"}


class GrowingTables(ClusterCase):
    host_class = FewLedgersHost

    def test_a_group_grows_to_copy_the_ledgers_of_another(self):
        self.found()
        for number in range(20):
            self.one.casbook(f"ledger open b L{number} --scale 2")
        until(lambda: len(self.two.ask("ledger list b")) == len(self.one.ask("ledger list b")), seconds=60)
        self.assertEqual(self.two.ask_one("status b")["ledgers_max"], 64)
