"""The sharded deployments that earlier releases stored go on, although their records may show half of a payment."""
import base64
import contextlib
import json
import shutil
import urllib.request

from scene import Etcd, Host, Scene, main, need, until
from stored_samples import STEPS, crash_at, take_stored_address, unpack

from harness.wire import Wire, fields

ACCOUNTS = "alice", "shop", "bob", "bank"


class Deployment:
    def install(self, kind="groups"):
        need("etcd")
        self.answers = unpack(self, f"{kind}-{self.release}")
        self.etcd = Etcd(self)
        pair = {"key": "/casbook/layout", "value": json.dumps(self.answers["layout"])}
        body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in pair.items()})
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{self.etcd.url}/v3/kv/put", body.encode()).close()
        self.one, self.two = self.hosts = Host(self), Host(self)
        for group, host in zip(self.answers["layout"]["groups"], self.hosts, strict=True):
            number = group["group"]
            take_stored_address(host, number)
            (self.folder / f"journal-{number}").rename(host.journal)

    def start(self, *hosts):
        for host in hosts or self.hosts:
            host.start().start_gateway("--listen", host.gateway_endpoint, "--etcd", self.etcd.url, "--timeout", "50s")

    def groups(self, line):
        return self.two.ask(f"groups {line} --etcd {self.etcd.url}", None)[0]

    def send(self, request):
        """Follows a redirect, and waits until the groups have met."""
        answers = []

        def attempt():
            for host in (each for each in self.hosts if hasattr(each, "gateway")):
                with contextlib.closing(Wire(host.gateway.address)) as wire:
                    answers.append(wire(request))
                if not str(answers[-1]).startswith(("MOVED", "ASK")):
                    break
            return not any(code in str(answers[-1]) for code in ("group_unavailable", "CLUSTERDOWN"))

        until(attempt, lambda: answers[-1])
        return answers[-1]

    def ask(self, request):
        return fields(self.send(request))

    def funds(self):
        return ["{available}/{held}".format(**self.ask(f"CASBOOK.BALANCE {account}")) for account in ACCOUNTS]


class StoredGroups(Deployment):
    def test_the_payment_in_transit_arrives_and_no_retry_pays_again(self):
        if self.ran_in_namespaces():
            return
        self.install()
        crash_at(self.one, *STEPS)
        self.start()
        stored = {account: float(balance["available"]) for account, balance in self.answers["balances"].items()}
        settled = [f"{stored[account] + 8 * (account == 'bob'):.2f}/0.00" for account in ACCOUNTS]
        until(lambda: self.funds() == settled, self.funds)
        self.assertEqual(self.ask(self.answers["in_transit"])["replayed"], 1)
        for sent in self.answers["requests"]:
            answer = self.ask(sent["request"])
            self.assertEqual(answer["replayed"], 1, sent)
            if sent["stage"] != "moved":
                self.assertEqual(answer["position"], sent["answer"]["position"], sent)
        self.assertEqual(self.funds(), settled)
        self.expect_old_records_to_work()
        self.ask("CASBOOK.PAY new EUR DEBIT bank 1 CREDIT shop 1")
        self.assertEqual(self.groups("audit")["problems"], [])

    def expect_old_records_to_work(self):
        gift = self.ask("CASBOOK.PAYMENT gift ACCOUNT alice")
        self.assertEqual((gift["kind"], [posting[1] for posting in gift["postings"]]), ("payment", ["alice", "bob"]))
        self.ask("CASBOOK.REFUND rest EUR OF sale ACCOUNT bob")
        self.assertEqual(self.ask("CASBOOK.PAYMENT sale ACCOUNT alice REFUNDED")["refunded"], ["50.00", "47.00", "3.00"])


class WithBackup(StoredGroups):
    repairs = ["fee", "back", "plain", "turned"]

    def test_a_reconciliation_books_only_what_the_other_group_has_recorded_completely(self):
        if self.ran_in_namespaces():
            return
        self.install()
        shutil.rmtree(self.one.journal)
        self.one.run(f"restore {self.folder}/backup-1 --dir {self.one.journal} --after-term 0")
        self.start()
        lost = {sent["request"].split()[1]: sent["request"] for sent in self.answers["requests"]
                if sent["stage"] == "after the backup"}
        line = f"reconcile 1 {self.one.gateway_endpoint}"
        report = self.groups(line)
        unbooked = [id for id in lost if id not in self.repairs]
        self.assertEqual([[each["payment"] for each in report.get(key, [])] for key in ("repairs", "unbooked")],
                         [self.repairs, unbooked])
        self.assertEqual(report["admitted"], not unbooked)
        if unbooked:
            self.assertTrue(self.groups(f"{line} --accept-differences")["admitted"])
        self.assertEqual([self.ask(lost[id])["replayed"] for id in self.repairs], [1] * len(self.repairs))
        self.assertEqual(self.funds()[0], "940.00/0.00" if unbooked else "790.00/0.00")


class LeftIds(Deployment, Scene):
    """The IDs of bank and bob expired in group 1 and in the removed group 2, before their slots came to group 3."""
    release = "0.5"

    def expect_first_answers(self):
        sent = {stage: [each["request"] for each in self.answers["requests"] if each["stage"] == stage]
                for stage in ("before the join", "in group 1", "in group 2", "refused", "refund in group 2", "second use",
                              "refused by the payee")}
        for request in (*sent["before the join"], *sent["in group 1"], *sent["in group 2"]):
            self.assertEqual(self.ask(request)["replayed"], 1, request)
        self.assertRegex(self.send(*sent["refused"]), "insufficient_available.*replayed")
        for request in (*sent["refund in group 2"], *sent["second use"], *sent["refused by the payee"]):
            self.assertIn("payment_conflict", self.send(request))
        self.assertEqual(self.funds(), ["{available}/{held}".format(**self.answers["balances"][each]) for each in ACCOUNTS])

    def test_their_owner_takes_no_new_id_until_it_has_fetched_them(self):
        if self.ran_in_namespaces():
            return
        self.install("left")
        self.start(self.two)
        self.two.run("resize till --accounts 200")  # The wait has to outlast it.
        early = self.answers["requests"][0]["request"]
        with contextlib.closing(Wire(self.two.gateway.address)) as wire:
            self.assertRegex(wire(f"{early} TIMEOUT 300"), "slot_moving.*All groups have to be running")
            # Group 1 has paid this ID, and this group has refused its late retry.
            self.assertIn("slot_moving", wire(f"{self.answers['requests'][-1]['request']} TIMEOUT 300"))
        self.assertEqual(self.two.ask("payment show till order", None)[0]["outcome"], "slot_moving")
        refused, = self.two.ask("pay till --id early --debit bank --credit bob --amount 5 --timeout 300ms", 4)
        self.assertEqual(refused["outcome"], "slot_moving")
        self.assertEqual(self.two.ask("payment show till early", None)[0]["outcome"], "slot_moving")
        self.assertIn("fetching the payment IDs", self.two.run("health till", 1).stdout)
        until(lambda: self.two.gateway.count("event=move_failed.*group 1.*groups skip"), self.two.gateway.said)
        self.start(self.one)
        self.one.run("account open till {alice}late --ledger EUR")
        self.expect_first_answers()
        for host in self.hosts:
            host.gateway.end()
            host.daemon.end()
            host.run("destroy till --yes")
        self.start()
        self.expect_first_answers()
        self.assertEqual(self.ask("CASBOOK.PAY new EUR DEBIT bank 1 CREDIT shop 1")["replayed"], 0)
        self.assertEqual(self.groups("audit")["problems"], [])
        for host in self.hosts:
            host.run("audit till --ids")
        self.two.run("health till")

    def test_they_outlast_a_history_that_is_dropped_before_the_fetch(self):
        if self.ran_in_namespaces():
            return
        self.install("left")
        self.one.start()
        self.one.run("pay till --id tick --debit alice --credit shop --amount 1")
        self.one.run("checkpoint till")
        dropped = self.one.ask("payment show till tick")[0]["time"]
        self.one.run(f"journal drop-history till --before {dropped} --yes")
        self.one.daemon.stop()
        self.start()
        early, order = (each["request"] for each in self.answers["requests"][:2])
        self.assertEqual(self.ask(order)["replayed"], 1)
        self.assertIn("payment_conflict", self.send(early))  # Only its record had its slot.

    def test_their_owner_goes_on_without_a_lost_group_when_it_is_told_to(self):
        if self.ran_in_namespaces():
            return
        self.install("left")
        self.start(self.two)
        skip = f"groups skip --etcd {self.etcd.url}"
        self.assertIn("is not lost", self.two.run(f"{skip} 3", 2).stderr)
        self.assertIn("existing group", self.two.run(f"{skip} 2", 2).stderr)
        self.assertEqual(self.two.ask(f"{skip} 1")[0]["told"], [3])
        self.assertEqual(self.ask("CASBOOK.PAY new EUR DEBIT bank 1 CREDIT bob 1")["replayed"], 0)
        self.two.run("fsck till")


class LeftIdsOfALengthenedWindow(Deployment, Scene):
    release = "0.3"

    def test_they_are_fetched_although_no_cell_shows_the_former_window(self):
        if self.ran_in_namespaces():
            return
        self.install("left-lengthened")
        self.start()
        self.assertEqual(self.ask(self.answers["requests"][0]["request"])["replayed"], 1)


class Release02(StoredGroups, Scene):
    release = "0.2"

    def expect_old_records_to_work(self):
        """Its payments across groups name no counterparty."""
        self.assertEqual(self.ask("CASBOOK.PAYMENT gift ACCOUNT alice")["outcome"], "executed")
        self.ask("CASBOOK.REFUND back EUR OF near ACCOUNT shop")
        self.assertEqual(self.funds()[1], "0.00/0.00")


class Release03(WithBackup, Scene):
    release = "0.3"
    repairs = ["plain", "turned"]


class Release04(WithBackup, Scene):
    release = "0.4"


class Release05(WithBackup, Scene):
    release = "0.5"


main()
