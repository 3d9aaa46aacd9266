"""Backups of all groups, reconciliation, stuck payments, obstacles to moves, removal, and etcd's users."""
import json
import shutil
import signal
import urllib.request

from access import hashed
from cases import Host, payment
from group_admission import RestoreCase
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from harness.wire import encode, fields
from scene import until


def list_other_warnings(host):
    """Leaves out the warning that these tests' gateways have no users."""
    return [each for each in host.ask_one("health b")["warnings"] if "without a login" not in each]


class Backups(RestoreCase):
    def start_gateway(self, host, *more):
        return super().start_gateway(host, "--backup-directory", self.folder / "backups", *more)

    def restore_all(self, *names):
        for host in self.one, self.two:
            self.stop(host)
        self.one, self.two = (self.restore(self.folder / f"backups/{name}/group-{n}") for n, name in enumerate(names, 1))
        return f"1 {self.one.gateway.endpoint} 2 {self.two.gateway.endpoint}"

    def test_payments_that_cross_during_the_backup_are_paid_once_after_its_restore(self):
        requests = [payment(n, "0.01", *((ALICE, BOB), (BANK, SHOP))[n % 2]) for n in range(2000)]
        wires = [host.gateway.connect() for host in self.hosts]
        for number, wire in enumerate(wires):
            wire.send_bytes(b"".join(map(encode, requests[number::2])))
        self.assertEqual([row["group"] for row in self.rows("backup first")], [1, 2])
        for number in range(2000):
            fields(wires[number % 2].read())
        self.groups("apply --drain 1")
        named = self.restore_all("first", "first")
        report, = self.rows(f"restore {self.folder}/backups/first/group-2 {named}")
        self.assertEqual((report["admitted"], report["differences"]), (True, []))
        for request in requests:
            fields(self.ask(request))
        self.assertEqual([self.funds(each) for each in (ALICE, BOB, SHOP)], ["90.00/0.00", "10.00/0.00", "10.00/0.00"])
        self.assertEqual([(row["slots"], row["leaving"]) for row in self.rows("show")], [(8192, 0)] * 2)
        self.assertTrue(self.rows("audit")[0]["ok"])

    def test_backups_that_do_not_belong_together_are_refused(self):
        self.groups("backup first")
        self.assertIn("already exists", self.groups("backup first", 3))
        self.assertIn("name: expected", self.groups("backup ../x", 2))
        fields(self.ask(payment("between", "1", BANK, BOB)))
        self.groups("backup second")
        named, cut = self.restore_all("first", "second"), self.folder / "backups/first/group-1/cut.json"
        self.assertIn("exactly the groups of the backup: 1, 2", self.groups(f"restore {cut} 1 {self.one.gateway.endpoint}", 2))
        self.assertIn("expected the file cut.json", self.groups(f"restore {self.one.config} {named}", 2))
        report = json.loads(self.groups(f"restore {cut} {named} --json", None))
        self.assertRegex(report["obstacles"][0], "group 2 was restored at position .* the backup first")
        self.assert_mute(self.one)


class Losses(RestoreCase):
    def lose_after_backup(self):
        """Group 1 is restored to when the payments "open" and "refused" were waiting for group 2."""
        requests = [payment("open", "7", ALICE, BOB), payment("refused", "5", ALICE, "{bob}none")]
        self.hold_back(self.one, self.two, *requests)
        backup = self.back_up(self.one)
        self.start_gateway(self.two)
        until(lambda: self.funds(ALICE) == "93.00/0.00")
        later = [payment("out", "2", ALICE, BOB), *(payment(f"in-{n}", "1") for n in range(150))]
        for request in later:
            fields(self.ask(request))
        self.stop(self.one)
        self.one = self.restore(backup)
        return [requests[0], *later]

    def test_a_reconciliation_books_each_lost_booking_once(self):
        requests = self.lose_after_backup()
        line = f"reconcile 1 {self.one.gateway.endpoint}"
        listed, = self.rows(line + " --check")
        self.assertEqual([(each["action"], each["payment"]) for each in listed["repairs"] if each["action"] != "credit"],
                         [("debit", "out"), ("capture", "open"), ("release", "refused")])
        self.assertEqual(self.one.ask_one(f"balance b {ALICE}")["available"], "88.00")
        report, = self.rows(line)
        self.assertEqual((report["admitted"], report["repairs"], len(report["repairs"])), (True, listed["repairs"], 153))
        self.assertEqual([fields(self.ask(request))["replayed"] for request in requests], [1] * len(requests))
        self.assertEqual((self.funds(ALICE), self.funds(BOB)), ("241.00/0.00", "9.00/0.00"))
        self.assertTrue(self.rows("audit")[0]["ok"])

    def test_a_reconciliation_that_lacks_an_account_goes_on_when_it_is_opened(self):
        backup = self.back_up(self.one)
        self.one.casbook("account open b {alice}new --ledger EUR")
        for request in payment("a", "3", ALICE, BOB), payment("b", "4"), payment("c", "5", payee="{alice}new"):
            fields(self.ask(request))
        self.stop(self.one)
        self.one = self.restore(backup)
        line = f"reconcile 1 {self.one.gateway.endpoint}"
        self.assertIn('account "{alice}new" of payment "c"', self.groups(line, 1))
        self.one.casbook("account open b {alice}new --ledger EUR")
        self.assertEqual([each["payment"] for each in self.rows(line)[0]["repairs"]], ["c"])
        self.assertEqual((self.funds(ALICE), self.funds("{alice}new")), ("101.00/0.00", "5.00/0.00"))
        self.assertTrue(self.rows("audit")[0]["ok"])

    def test_a_gap_in_one_group_hides_no_payment_of_another(self):
        fields(self.ask(payment("inside", "1", BANK, BOB)))
        self.one.gateway.stop()
        self.one.lose_history()
        self.start_gateway(self.one.start())
        self.assert_refused(self.ask(f"CASBOOK.REFUND back EUR OF funds ACCOUNT {ALICE}"), "past_missing")
        show = f"payment show redis://{self.two.gateway.endpoint}"
        self.assertEqual([self.two.ask_one(f"{show} {id}")["outcome"] for id in ("inside", "other")],
                         ["executed", "past_missing"])

    def test_accepted_differences_are_not_called_reconciled_and_need_not_prevent_a_removal(self):
        backup = self.back_up(self.one)
        fields(self.ask(payment("lost", "2", ALICE, BOB)))
        self.stop(self.one)
        self.one = self.restore(backup)
        named = f"1 {self.one.gateway.endpoint}"
        self.admit(f"{named} --accept-differences")
        self.assertIn("the differences remain", self.groups(f"reconcile {named}", 1))
        report, = self.rows(f"reconcile {named} --accept-differences")
        self.assertEqual((report["admitted"], report["repairs"]), (True, []))
        self.assertIn("does not sum to zero", report["differences"][0])
        self.groups("apply --drain 2")
        self.assertIn("--accept-differences", self.groups("remove 2", 3))
        self.assertEqual(self.rows("remove 2 --accept-differences")[0]["heir"], 1)
        self.assertIn("does not sum to zero", self.groups("audit --json", None))

    def test_a_stranded_payment_is_resolved_from_the_payees_history(self):
        self.lose_after_backup()
        self.admit(f"1 {self.one.gateway.endpoint} --accept-differences")
        self.assertEqual([self.rows(f"end {name}")[0]["outcome"] for name in ("open", "refused")], ["executed", "payee_missing"])
        self.assertEqual((self.funds(ALICE), self.funds(BOB)), ("93.00/0.00", "9.00/0.00"))
        self.assertIn("no group has an unfinished payment", self.groups("end open", 1))


class StrandedPayments(RestoreCase):
    def setUp(self):
        """Group 1 has the stranded payments "p" from alice and "c" from shop. Group 2 has credited only the first."""
        super().setUp()
        fields(self.ask(f"CASBOOK.HOLD h EUR DEBIT {SHOP} 5 TTL forever"))
        self.hold_back(self.one, self.two, payment("p", "7", ALICE, BOB),
                       f"CASBOOK.CAPTURE c EUR OF h DEBIT {SHOP} 5 CREDIT {{bob}}none 5")
        backup = self.back_up(self.one)
        self.start_gateway(self.two)
        until(lambda: self.rows("show")[0]["crossings_open"] == 0)
        fields(self.ask(payment("later", "2", ALICE, BOB)))
        self.stop(self.one)
        self.one = self.restore(backup)
        self.admit(f"1 {self.one.gateway.endpoint} --accept-differences")

    def test_a_payment_is_ended_only_for_its_own_payer(self):
        self.assertIn("--payer: expected", self.groups("end p --payer " + "x" * 300, 2))
        self.assertIn("no group has an unfinished payment", self.groups(f"end p --payer {SHOP}", 1))
        self.assertEqual(self.rows("show")[0]["crossings_open"], 2)
        self.assertEqual(self.rows(f"end c --payer {SHOP}")[0]["outcome"], "payee_missing")
        self.assertEqual(self.funds(ALICE), "93.00/7.00")
        self.assertEqual(self.rows("end p")[0]["outcome"], "executed")
        self.assertEqual([self.funds(each) for each in (ALICE, SHOP, BOB)], ["93.00/0.00", "-5.00/5.00", "9.00/0.00"])

    def test_an_outcome_in_a_gap_is_assumed_for_the_named_payer_only(self):
        self.two.gateway.stop()
        self.two.lose_history()
        self.start_gateway(self.two.start())
        self.assertIn("--assume paid", self.groups(f"end p --payer {ALICE}", 1))
        self.assertEqual(self.rows(f"end p --payer {ALICE} --assume paid")[0]["outcome"], "executed")
        self.assertEqual(self.rows("end c --assume refused")[0]["outcome"], "payee_missing")
        self.assertEqual([self.funds(each) for each in (ALICE, SHOP, BOB)], ["93.00/0.00", "-5.00/5.00", "9.00/0.00"])


class WholeLosses(RestoreCase):
    def test_a_reconciliation_restores_fees_payers_holds_and_refunded_sums(self):
        fields(self.ask(payment("sale", "10", BANK)))
        fields(self.ask(f"CASBOOK.HOLD auth EUR DEBIT {ALICE} 6 TTL forever"))
        other = "{alice}other"
        self.one.casbook(f"account open b {other} --ledger EUR --min-available none")
        backup = self.back_up(self.one)
        lost = [f"CASBOOK.REFUND back EUR OF sale ACCOUNT {ALICE}",
                f"CASBOOK.CAPTURE take EUR OF auth DEBIT {ALICE} 6 CREDIT {BOB} 6",
                f"CASBOOK.PAY split EUR DEBIT {ALICE} 4 DEBIT {other} 9 CREDIT {BOB} 13",
                f"CASBOOK.PAY fee EUR DEBIT {ALICE} 5 CREDIT {BOB} 4 CREDIT {other} 1",
                f"CASBOOK.REFUND whole EUR OF fee ACCOUNT {BOB}",
                f"CASBOOK.HOLD later EUR DEBIT {ALICE} 8 TTL 600000",
                f"CASBOOK.CAPTURE part EUR OF later DEBIT {ALICE} 3 CREDIT {BOB} 3 PARTIAL",
                payment("plain", "1", ALICE, BOB) + " CODE 7 REFERENCE rent USERDATA 1 2",
                f"CASBOOK.PAY turned EUR CREDIT {BOB} 2 DEBIT {ALICE} 2"]
        for request in lost:
            fields(self.ask(request))
        before = [self.funds(each) for each in (ALICE, other, BOB, BANK)]
        self.stop(self.one)
        self.one = self.restore(backup)
        for line in f"pay b --id early --debit {ALICE} --credit {other} --amount 1", "hold void b auth":
            self.assertIn("not_admitted", self.one.casbook(line + " --json", None))
        report, = self.rows(f"reconcile 1 {self.one.gateway.endpoint}")
        self.assertEqual((len(report["repairs"]), report["unbooked"]), (len(lost) - 1, []))
        self.assertEqual([fields(self.ask(request))["replayed"] for request in lost], [1] * len(lost))
        self.assertEqual([self.funds(each) for each in (ALICE, other, BOB, BANK)], before)
        for request in lost[0].replace("back", "again"), f"CASBOOK.REFUND again EUR OF fee DEBIT {other} 1 CREDIT {ALICE} 1":
            self.assert_refused(self.ask(request), "refund_exceeded")
        self.assert_refused(self.ask(lost[1].replace("take", "again")), "hold_ended")
        self.assertEqual(self.rows("audit")[0]["problems"], [])

    def test_the_audit_names_lost_payments_whose_amounts_cancel_out(self):
        backup = self.back_up(self.one)
        for request in payment("out", "5", ALICE, BOB), payment("in", "5"):
            fields(self.ask(request))
        self.stop(self.one)
        self.one = self.restore(backup)
        self.admit(f"1 {self.one.gateway.endpoint} --accept-differences")
        self.assertEqual(json.loads(self.groups("audit --json", None))["problems"],
                         [f'payment "{id}" is booked in group 2, but not in group 1' for id in ("out", "in")])


class TinyHost(Host):
    arena_limits = {**Host.arena_limits, "accounts": 4, "memory_max": "1MiB"}


class FewHoldsHost(Host):
    arena_limits = {**Host.arena_limits, "holds": 1000, "memory_max": "1MiB"}


class FullHoldTable(ClusterCase):
    host_class = FewHoldsHost

    def test_the_end_of_a_payment_names_the_resize_that_lets_it_finish(self):
        self.found()
        wire = self.two.gateway.connect()
        for number in range(4000):  # Most are refused, and those that are not find the last free cells.
            wire(f"CASBOOK.HOLD h{number} EUR DEBIT {BANK} 1 TTL forever LEVEL memory")
        self.assert_refused(self.ask(payment("p", "5", SHOP, BOB) + " TIMEOUT 300"), "outcome_unknown")
        self.assertIn("casbook resize --holds", self.groups("end p", 1))
        self.resize(self.two, "--holds 5000")
        until(lambda: self.funds(SHOP) == "-5.00/0.00")
        self.assertEqual(self.funds(BOB), "5.00/0.00")


class Obstacles(ClusterCase):
    host_class = TinyHost

    def fill(self, host, tag):
        for number in range(2):
            host.casbook(f"account open b {{{tag}}}{number} --ledger EUR")

    def test_a_payment_that_the_payees_group_cannot_take_is_ended_without_a_credit(self):
        self.found()
        self.fill(self.two, BOB)
        request = payment("p", "5", SHOP, BOB)
        self.assert_refused(self.ask(request + " TIMEOUT 300"), "outcome_unknown")
        self.assertEqual(self.rows("show")[0]["crossings_open"], 1)
        self.assertEqual(self.rows("end p")[0]["outcome"], "payee_missing")
        self.assert_refused(self.ask(request), "payee_missing retry=never")
        self.assertEqual((self.funds(SHOP), self.funds(BOB)), ("0.00/0.00", "0.00/0.00"))

    def test_a_lookup_does_not_confuse_an_unfinished_payment_with_another_payers(self):
        self.found()
        self.fill(self.two, BOB)
        self.assert_refused(self.ask(payment("p", "5", SHOP, BOB) + " TIMEOUT 300"), "outcome_unknown")
        show = f"payment show redis://{self.one.gateway.endpoint} p"
        self.assertEqual(self.one.ask_one(show)["outcome"], "outcome_unknown")
        self.assertEqual(self.one.ask_one(f"{show} --payer {ALICE}")["outcome"], "payment_missing")
        fields(self.ask(payment("p", "1", BANK, BOB)))
        self.assertIn("--payer", self.one.run(show, 2).stderr)
        self.assertEqual([self.one.ask_one(f"{show} --payer {payer}")["outcome"] for payer in (SHOP, BANK)],
                         ["outcome_unknown", "executed"])

    def test_the_plan_names_each_group_that_lacks_room_and_apply_changes_nothing(self):
        self.found()
        self.fill(self.one, ALICE)
        layout = self.read_layout()
        for command in "plan", "apply":
            said = self.groups(f"{command} --drain 1", 1)
            self.assertIn("group 1 needs room for 1 more accounts", said)
            self.assertIn("group 2 needs room for 5 more accounts", said)
        self.assertEqual(self.read_layout(), layout)


class Changes(ClusterCase):
    def test_a_move_that_cannot_end_is_cancelled(self):
        self.found()
        fields(self.ask(f"CASBOOK.HOLD h EUR DEBIT {BOB} 1 TTL forever"))
        self.two.casbook(f"lease acquire b {{{BOB}}}job --ttl 1h")
        self.groups("apply --drain 2 --timeout 1s", 4)
        until(lambda: "a move of slots is failing" in str(self.two.ask_one("health b")["warnings"]))
        self.assertGreater(self.rows("cancel")[0]["cancelled_slots"], 0)
        until(lambda: list_other_warnings(self.two) == [])
        # Slots that a group gives away before it has read the cancellation have to move back first.
        until(lambda: [(row["leaving"], row["move"]) for row in self.rows("show")] == [(0, "none")] * 2,
              lambda: self.rows("show"))
        self.assertEqual(self.two.ask_one(f"balance b {BOB}")["held"], "1.00")

    def test_a_drained_group_is_removed_and_its_number_is_retired(self):
        self.found()
        fields(self.ask(payment("p", "5")))
        self.assertIn("has slots", self.groups("remove 2", 2))
        self.groups("apply --drain 2")
        self.groups("remove 2")
        self.assert_refused(self.two.gateway.connect()(payment("q")), "not_admitted")
        self.two.gateway.stop()
        self.assertEqual(len(self.one.gateway.connect()("CLUSTER SHARDS")), 1)
        self.assertEqual((self.rows("audit")[0]["ok"], len(self.rows("show"))), (True, 1))
        self.assertEqual(fields(self.ask(payment("p", "5")))["replayed"], 1)
        self.two = Host(self).start()
        endpoint = self.start_gateway(self.two).endpoint
        self.assertIn("was removed", self.groups(f"add 2 {endpoint}", 2))
        self.groups(f"add 3 {endpoint}")
        self.groups("apply")
        self.assertEqual((self.funds(ALICE), list_other_warnings(self.one)), ("5.00/0.00", []))

    def test_a_new_address_reaches_the_groups_after_etcd_has_gone_back(self):
        self.found()
        snapshot = self.read_layout()
        for line in "apply --drain 1", "apply":
            self.groups(line)
        ranges = [row["ranges"] for row in self.rows("show")]
        for port in 7400, 7401:
            self.two.gateway.stop()
            self.two.gateway_endpoint = f"{self.two.address}:{port}"
            self.groups(f"add 2 {self.start_gateway(self.two).endpoint}")
            until(lambda: self.two.gateway_endpoint in self.one.gateway.connect()("CLUSTER NODES"))
            self.assertEqual([(row["ranges"], row["leaving"]) for row in self.rows("show")], [(each, 0) for each in ranges])
            self.write_layout(snapshot)


class Logins(ClusterCase):
    def post(self, path, **body):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        direct.open(f"{self.etcd.url}/v3/auth/{path}", json.dumps(body).encode()).close()

    def test_etcd_takes_a_password_also_after_its_restart_and_its_refusals_are_shown(self):
        self.post("user/add", name="root", password="secret")
        self.post("role/add", name="root")
        self.post("user/grant", user="root", role="root")
        self.post("enable")
        self.assertRegex(self.groups("show", 3), "etcdserver: user name is empty.*etcd_user")
        password = self.folder / "etcd.password"
        password.touch(0o600)
        password.write_text("wrong\n")
        self.options = ("--etcd-user", "root", "--etcd-password-file", password)
        self.assertIn("invalid user ID or password", self.groups("show", 3))
        password.write_text("secret\n")
        self.found()
        self.etcd.server.end(signal.SIGKILL)
        self.etcd.start()
        self.groups("apply --drain 2")

    def test_sighup_renews_the_password_between_groups(self):
        users, password = self.folder / "users", self.folder / "password"

        def issue(secret):
            users.write_text(f"peer {hashed(secret)} cluster\ndefault nopass pay read\n")
            password.write_text(secret + "\n")

        issue("first")
        self.options = ("--peer-user", "peer", "--peer-password-file", password)
        self.found("--users", users)
        issue("second")
        self.two.gateway.send_signal(signal.SIGHUP)
        self.two.gateway.expect("event=access_reloaded")
        self.one.gateway.stop()
        self.start_gateway(self.one, "--users", users)
        until(lambda: isinstance(self.ask(payment("p") + " TIMEOUT 1000"), list))
        shutil.move(password, self.folder / "gone")
        self.two.gateway.send_signal(signal.SIGHUP)
        self.two.gateway.expect("event=access_not_reloaded.*peer_password_file")
