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


class StoredGroups:
    def install(self):
        need("etcd")
        self.answers = unpack(self, f"groups-{self.release}")
        self.etcd = Etcd(self)
        pair = {"key": "/casbook/layout", "value": json.dumps(self.answers["layout"])}
        body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in pair.items()})
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{self.etcd.url}/v3/kv/put", body.encode()).close()
        self.one, self.two = self.hosts = Host(self), Host(self)
        for number, host in enumerate(self.hosts, 1):
            take_stored_address(host, number)
            (self.folder / f"journal-{number}").rename(host.journal)

    def start(self):
        for host in self.hosts:
            host.start().start_gateway("--listen", host.gateway_endpoint, "--etcd", self.etcd.url, "--timeout", "50s")

    def groups(self, line):
        return self.two.ask(f"groups {line} --etcd {self.etcd.url}", None)[0]

    def ask(self, request):
        """Follows a redirect, and waits until the groups have met."""
        answers = []

        def attempt():
            for host in self.hosts:
                with contextlib.closing(Wire(host.gateway.address)) as wire:
                    answers.append(wire(request))
                if not str(answers[-1]).startswith(("MOVED", "ASK")):
                    break
            return not any(code in str(answers[-1]) for code in ("group_unavailable", "CLUSTERDOWN"))

        until(attempt, lambda: answers[-1])
        return fields(answers[-1])

    def funds(self):
        return ["{available}/{held}".format(**self.ask(f"CASBOOK.BALANCE {account}")) for account in ACCOUNTS]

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
