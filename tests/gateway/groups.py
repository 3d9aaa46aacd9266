"""Two groups of one host each with etcd: `casbook groups`, redirects, and payments across."""
import base64
import itertools
import json
import shutil
import signal
import ssl
import sys
import urllib.request
import uuid
from typing import Any, Optional

from access import hashed
from cases import (CASBOOK, HERE, WITH_CLIENTS, Case, Gateway, Host, needs, needs_new_redis_py, needs_node, payment,
                   run_for_text)
from harness.wire import Refusal, encode, fields
from scene import Etcd, Process, run, until

# With the upper half of the slots in group 2: 749, 3808; 8955, 11529.
ALICE, SHOP, BOB, BANK = "alice", "shop", "bob", "bank"


@needs("etcd")
class ClusterCase(Case):
    options: tuple[Any, ...] = ()  # of gateways and command
    host_class = Host

    def setUp(self) -> None:
        super().setUp()
        self.etcd = Etcd(self)
        self.one, self.two = self.hosts = [self.host_class(self), self.host_class(self)]
        for host in self.hosts:
            host.start()

    def start_gateway(self, host: Host, *more: Any) -> Gateway:
        return host.start_gateway("--etcd", self.etcd.url, "--move-pause", "5s", *self.options, *more,
                                  listen=host.gateway_endpoint)

    def groups(self, line: str, status: Optional[int] = 0) -> str:
        return run_for_text(CASBOOK, "groups", *line.split(), "--etcd", self.etcd.url, *self.options, status=status)

    def rows(self, line: str) -> list[Any]:
        return [json.loads(row) for row in self.groups(line + " --json").splitlines()]

    def call_etcd(self, verb: str, **texts: str) -> Any:
        body = {name: base64.b64encode(text.encode()).decode() for name, text in {"key": "/casbook/layout", **texts}.items()}
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"{self.etcd.url}/v3/kv/{verb}", json.dumps(body).encode()) as answer:
            return json.load(answer)

    def read_layout(self) -> Any:
        return json.loads(base64.b64decode(self.call_etcd("range")["kvs"][0]["value"]))

    def write_layout(self, layout: Any) -> None:
        self.call_etcd("put", value=json.dumps(layout))

    def want_slots(self, *runs: tuple[int, int, int]) -> None:
        """Writes a map to etcd without the command: (first slot, last slot, group)."""
        layout = self.read_layout()
        self.write_layout({**layout, "revision": layout["revision"] + 1, "slots": runs})

    def resize(self, host: Host, options: str) -> None:
        host.daemon.stop()
        host.casbook(f"resize b {options}")
        host.start()

    def lose_disk(self, host: Host) -> None:
        host.daemon.end(signal.SIGKILL)
        shutil.rmtree(host.journal)
        host.clear_shm()
        host.format("--forget-lost-book")

    def found(self, *more: Any) -> None:
        for group, host in enumerate(self.hosts, 1):
            self.groups(f"add {group} {self.start_gateway(host, *more).endpoint}")
        self.groups("apply")
        for host, accounts in ((self.one, (ALICE, SHOP)), (self.two, (BOB, BANK))):
            host.casbook("ledger open b EUR --scale 2")
            for account in accounts:
                host.casbook(f"account open b {account} --ledger EUR --min-available {0 if account == ALICE else 'none'}")

    def ask(self, request: str) -> Any:
        """Follows a redirect, and waits for a group that was down a moment ago."""
        def attempt() -> list[Any]:
            answer = self.one.gateway.connect()(request)
            answer = self.two.gateway.connect()(request) if str(answer).startswith(("MOVED", "ASK")) else answer
            return [] if str(answer).startswith("CASBOOK group_unavailable") else [answer]

        return until(attempt)[0]

    def hold_back(self, payer: Host, payee: Host, *requests: str) -> None:
        """Leaves the payments held, and kills the gateway of the payee's group before it hears of them."""
        wire = payer.gateway.connect()
        until(lambda: "casbook_groups_unavailable:0" in wire("INFO"))
        payer.daemon.pause()
        for request in requests:
            self.assert_refused(wire(request + " TIMEOUT 1"), "outcome_unknown")
        payee.gateway.end(signal.SIGKILL)
        payer.daemon.send_signal(signal.SIGCONT)

    def funds(self, account: str) -> str:
        return "{available}/{held}".format(**fields(self.ask(f"CASBOOK.BALANCE {account}")))


class Routing(ClusterCase):
    def test_each_key_is_sent_to_its_group_and_both_show_one_map(self) -> None:
        self.found()
        wire, other = self.one.gateway.connect(), self.two.gateway.endpoint
        for request in (f"GET {BOB}", f"EVAL return 1 {BOB}", f"CASBOOK.BALANCE {BOB}", payment("p", payer=BOB)):
            self.assertEqual(wire(request), f"MOVED 8955 {other}")
        # The word that clients go by is in group 1: an id, and a UUID in another form.
        self.assertEqual(wire(f"CASBOOK.VOID {ALICE} ACCOUNT {BOB}"), f"ASK 749 {other}")
        forms = (str(uuid.uuid4()).upper() for _ in range(999))
        upper = next(form for form in forms if wire("CLUSTER KEYSLOT " + form) < 8192 <= wire("CLUSTER KEYSLOT " + form.lower()))
        self.assert_refused(wire(f"CASBOOK.BALANCE {upper}"), f"^ASK \\d+ {other}")
        self.assert_refused(wire(f"MSET {ALICE} 1 {BOB} 2"), "^CROSSSLOT")
        self.assertEqual(wire(f"MGET {ALICE} {SHOP}"), [None, None])
        self.assert_refused(wire("CASBOOK.PAYMENT p"), "ACCOUNT is required")
        self.assertIn("slot 8955 is in group 2", self.one.casbook(f"account open b {BOB} --ledger EUR --min-available none", 1))
        for host in self.hosts:
            asked = host.gateway.connect()
            self.assertEqual([(*run_[:2], *run_[2][:2]) for run_ in asked("CLUSTER SLOTS")],
                             [(0, 8191, *self.one.gateway.address), (8192, 16383, *self.two.gateway.address)])
            self.assertEqual([fields(shard)["slots"] for shard in asked("CLUSTER SHARDS")], [[0, 8191], [8192, 16383]])
            self.assertRegex(asked("CLUSTER NODES"), f"{other}@0 (myself,)?master .* 8192-16383\n")
        self.assertEqual(self.rows(f"where {{{BOB}}}x"), [{"account": "{bob}x", "slot": 8955, "group": 2, "leader": other}])

    def test_a_position_counts_in_its_group_only(self) -> None:
        self.found()
        receipt = fields(self.ask(payment("p")))
        self.assertEqual((receipt["group"], receipt["level"], receipt["replayed"]), (2, "durable", 0))
        self.assert_refused(self.ask(f"CASBOOK.WAIT {receipt['position']}"), "GROUP is required")
        self.assertEqual(self.ask(f"CASBOOK.WAIT {receipt['position']} GROUP 2"), "OK")
        far = int(receipt["position"]) + 10**6
        self.assertEqual(fields(self.ask(f"CASBOOK.BALANCE {ALICE} AFTER {far} GROUP 2"))["available"], "1.00")
        self.assert_refused(self.ask(f"CASBOOK.HISTORY {ALICE} SINCE {far} GROUP 2"), "SINCE: expected")
        self.assertEqual(fields(self.ask(f"CASBOOK.PAYMENT p ACCOUNT {BANK}"))["outcome"], "executed")

    def test_equal_ids_of_different_payers_stay_distinct_after_a_move(self) -> None:
        self.found()
        for request in (payment("p", payer=SHOP), payment("q", "70", SHOP), f"CASBOOK.HOLD h EUR DEBIT {SHOP} 9 TTL forever",
                        payment("q", "3", payee=BOB), f"CASBOOK.HOLD h EUR DEBIT {BANK} 1 TTL forever",
                        f"CASBOOK.VOID h ACCOUNT {BANK}"):
            fields(self.ask(request))
        self.two.casbook(f"account freeze b {BOB} --debits")
        self.assert_refused(self.ask(payment("p", payer=BOB, payee=BANK)), "account_frozen")
        self.groups("apply --drain 2")
        self.one.casbook(f"account unfreeze b {BOB}")
        fields(self.ask(f"CASBOOK.REFUND r EUR OF q ACCOUNT {BOB}"))
        self.assertEqual((self.funds(BOB), self.funds(ALICE)), ("0.00/0.00", "71.00/0.00"))
        self.assertEqual(fields(self.ask(f"CASBOOK.VOID h ACCOUNT {BANK}"))["replayed"], 1)
        self.assertEqual([fields(self.ask(f"CASBOOK.PAYMENT p ACCOUNT {payer}"))["outcome"] for payer in (BOB, SHOP)],
                         ["account_frozen", "executed"])
        self.assertEqual(self.funds(SHOP), "-80.00/9.00")

    def test_a_lock_moves_with_its_slot_and_its_former_token_pays_nothing(self) -> None:
        self.found()
        self.assertEqual(self.ask("SET {shop}job 0123456789abcdef NX EX 600"), "OK")
        former = self.ask("CASBOOK.TOKEN {shop}job 0123456789abcdef")
        self.assert_refused(self.ask(f"{payment(0)} GUARD {{shop}}job {former}"), "GUARD: expected a key in the slot")
        fields(self.ask(f"{payment(1, payer=SHOP, payee=BOB)} GUARD {{shop}}job {former}"))
        self.groups("apply --drain 1")
        self.assertIsNone(self.ask("SET {shop}job other NX"))
        token = self.ask("CASBOOK.TOKEN {shop}job 0123456789abcdef")
        epoch, position = token.split(":")
        self.assertEqual(int(epoch), self.rows("show")[0]["revision"])
        for stale in (former, position):
            self.assert_refused(self.ask(f"{payment(2, payer=SHOP)} GUARD {{shop}}job {stale}"), "lease_superseded")
        fields(self.ask(f"{payment(2, payer=SHOP)} GUARD {{shop}}job {token}"))


class Across(ClusterCase):
    def test_pipelined_payments_are_answered_in_order_and_refusals_free_the_money(self) -> None:
        self.found()
        self.one.casbook(f"account set b {ALICE} --max-available 300")
        wire = self.two.gateway.connect()
        wire.send_bytes(b"".join(encode(payment(n)) + encode("ECHO", n) for n in range(400)))
        for n in range(400):
            answer = wire.read()
            if n < 300:
                self.assertEqual(fields(answer)["replayed"], 0)
            else:
                self.assert_refused(answer, "ceiling_exceeded retry=never")
            self.assertEqual(wire.read(), str(n))
        self.assertEqual(fields(wire(payment(1)))["replayed"], 1)
        self.assert_refused(wire(payment(1, "2")), "payment_conflict")
        self.assert_refused(wire(payment("x", payee="{alice}?")), 'payee_missing retry=never.*credit account "{alice}')
        self.assert_refused(wire(f"{payment('y')} DEBIT {BANK} 1 CREDIT {SHOP} 1"), "more than one credit")
        self.assertEqual((self.funds(ALICE), self.funds(BANK)), ("300.00/0.00", "-300.00/0.00"))
        self.assertEqual([line["transit"] for line in self.rows("audit")[0]["ledgers"]], ["-300.00", "300.00", "0.00"])
        for host, account, closing in ((self.one, ALICE, "300.00"), (self.two, BANK, "-300.00")):
            self.assertIn(closing, host.casbook(f"statement b {account}").splitlines()[-1])

    def test_a_split_payment_replays_after_its_accounts_have_moved_apart(self) -> None:
        self.found()
        self.groups("apply --drain 2")
        request = f"CASBOOK.PAY p EUR DEBIT {BANK} 2 CREDIT {ALICE} 1 CREDIT {BOB} 1 REFERENCE split"
        first = fields(self.ask(request))
        self.groups("apply")
        self.assertEqual(len({row["group"] for row in self.rows(f"where {BANK} {ALICE} {BOB}")}), 2)
        again = fields(self.ask(request))
        self.assertEqual((again["replayed"], again["time_ms"]), (1, first["time_ms"]))

    def test_a_payment_waits_for_the_payees_group_and_survives_a_restart(self) -> None:
        self.found()
        self.hold_back(self.two, self.one, payment("p", "5"))
        wire = self.two.gateway.connect()
        self.assert_refused(wire(payment("p", "5") + " TIMEOUT 200"), "outcome_unknown retry=now")
        self.assertEqual(fields(wire(f"CASBOOK.PAYMENT p ACCOUNT {BANK}"))["outcome"], "outcome_unknown")
        fields(wire(payment("within", payee=BOB)))
        self.two.gateway.expect("event=crossings_wait group=1")
        for process in (self.two.gateway, self.two.daemon):
            process.end(signal.SIGKILL)
        self.two.start()
        for host in self.hosts:
            self.start_gateway(host)
        until(lambda: self.funds(BANK) == "-6.00/0.00")
        self.assertEqual(self.funds(ALICE), "5.00/0.00")

    def test_nothing_is_credited_before_the_hold_is_durable(self) -> None:
        self.found()
        wire = self.two.gateway.connect()
        self.two.daemon.pause()
        self.assert_refused(wire(payment("p") + " LEVEL memory TIMEOUT 500"), "outcome_unknown")
        self.assertEqual(self.one.ask_one(f"balance b {ALICE} --memory")["available"], "0.00")
        self.assertEqual(self.two.ask_one(f"balance b {BANK} --memory")["held"], "1.00")
        self.two.daemon.send_signal(signal.SIGCONT)
        fields(wire(payment("p")))

    def test_nothing_is_answered_before_the_credit_is_durable(self) -> None:
        self.found()
        wire = self.two.gateway.connect()
        numbers = itertools.count(1)

        def credit_while_paused() -> bool:
            number = next(numbers)
            self.one.daemon.pause()
            self.assert_refused(wire(payment(number) + " LEVEL memory"), "outcome_unknown.*group 1 is available again")
            was_credited = self.one.ask_one(f"balance b {ALICE} --memory")["available"] == f"{number}.00"
            self.assertEqual(self.two.ask_one(f"balance b {BANK} --memory")["held"], "1.00")
            self.one.daemon.send_signal(signal.SIGCONT)
            until(lambda: self.funds(BANK) == f"-{number}.00/0.00")
            fields(wire(payment(number)))
            return was_credited

        # If the pause keeps an earlier commit from the disk, the group falls silent before it gets the credit.
        until(credit_while_paused)


class Placement(ClusterCase):
    def test_payments_and_restarts_need_no_etcd_and_a_lost_etcd_is_refilled(self) -> None:
        self.found()
        self.etcd.server.end(signal.SIGKILL)
        for host in self.hosts:
            host.gateway.end(signal.SIGKILL)
            self.start_gateway(host)
        fields(self.ask(payment("p")))
        self.one.gateway.expect("event=etcd_unreachable")
        self.assertIn(f"etcd at {self.etcd.url}", self.groups("apply", 3))
        self.etcd.start_empty()
        self.assertIn("casbook groups add", self.groups("show", 1))
        self.groups(f"add 2 {self.two.gateway.endpoint}")
        self.assertEqual([row["ranges"] for row in self.rows("show")], [["0-8191"], ["8192-16383"]])
        self.groups("apply --drain 2")
        self.assertEqual([(row["slots"], row["accounts"]) for row in self.rows("show")], [(16384, 4), (0, 0)])
        self.assertRegex(self.two.casbook("account list b"), f"{BANK} .* moved")
        self.assertEqual(fields(self.ask(payment("p")))["replayed"], 1)

    def test_a_plan_changes_nothing_and_balances_by_traffic(self) -> None:
        self.found()
        for n in range(50):
            fields(self.ask(payment(n, payer=(BANK, BOB)[n % 2], payee=SHOP)))
        before = self.rows("show")
        self.assertEqual([(row["payments"], row["load_percent"]) for row in before], [(0, 27.5), (50, 72.5)])
        self.assertTrue(all(abs(row["planned_load_percent"] - 50) < 12 for row in self.rows("plan")))
        self.assertEqual(self.rows("show"), before)

    def test_invalid_layout_changes_are_refused_with_a_reason(self) -> None:
        first, second = (self.start_gateway(host).endpoint for host in self.hosts)
        self.assertIn("must be group 1", self.groups(f"add 2 {second}", 2))
        self.groups(f"add 1 {first}")
        self.two.open_accounts()
        for line, reason in {f"add 2 {first}": "joined as group 1", f"add 2 {second}": "has accounts",
                             f"add 1 {second}": "has a different book", "add 33 a:1": "expected 1 to 32",
                             "add 2 nowhere": "HOST:PORT", "plan --drain 2": "an existing group",
                             "apply --drain 1": "one group must remain", "audit --timeout soon": "--timeout"}.items():
            self.assertIn(reason, self.groups(line, 2))
        self.assertEqual(len(self.rows("show")), 1)

    def test_a_blocked_move_reports_why_and_resumes_when_unblocked(self) -> None:
        self.found()
        fields(self.ask(f"CASBOOK.HOLD h EUR DEBIT {BOB} 1 TTL forever"))
        token = self.two.ask_one(f"lease acquire b {{{BOB}}}job --ttl 1h")["token"]
        until(lambda: 'job" is held' in self.groups("apply --drain 2 --timeout 2s", 4))
        fields(self.ask(payment("p", payer=BOB)))
        self.two.casbook(f"lease release b {{{BOB}}}job --token {token}")
        until(lambda: self.rows("show")[1]["slots"] == 0)
        self.assertTrue(self.rows("audit")[0]["ok"])
        self.assertEqual(self.funds(BOB), "-2.00/1.00")


@needs("openssl")
class Guarded(ClusterCase):
    def test_groups_authenticate_over_tls_and_cannot_be_impersonated(self) -> None:
        for name, more in (("ca", ""), ("host", f"-CA ca.pem -CAkey ca.key -addext subjectAltName=DNS:localhost,"
                                                f"IP:{self.one.address},IP:{self.two.address}")):
            run(*f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem "
                f"-addext keyUsage=keyCertSign,cRLSign,digitalSignature {more}".split(), cwd=self.folder)
        (self.folder / "password").write_text("secret\r\n")
        (self.folder / "users").write_text(f"peer {hashed('secret')} cluster\ndefault nopass pay read operate\n")
        tls = ("--tls-certificate", self.folder / "host.pem", "--tls-key", self.folder / "host.key")
        trusting = (*tls, "--peer-ca", self.folder / "ca.pem")
        self.options = (*trusting, "--peer-user", "peer", "--peer-password-file", self.folder / "password")
        self.found("--users", self.folder / "users")
        wire = self.two.gateway.connect(ssl.create_default_context(cafile=self.folder / "ca.pem"))
        fields(wire(payment("p")))
        self.assertIsInstance(wire("CASBOOK.GROUP x"), Refusal)
        for self.options, reason in ((trusting, "does not have the permission cluster"),
                                     (tls, "unable to get local issuer|unable to verify")):
            self.assertRegex(self.groups("plan", 3), reason)
        (self.folder / "index").touch()
        (self.folder / "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=default\n")
        for step in "-revoke host.pem", "-gencrl -crldays 1 -out crl.pem":
            run(*f"openssl ca -config ca.cnf -cert ca.pem -keyfile ca.key {step}".split(), cwd=self.folder)
        authority, revoked, both = (self.folder / f"{name}.pem" for name in ("ca", "crl", "both"))
        both.write_text(authority.read_text() + revoked.read_text())
        self.two.gateway.stop()
        self.options = trusting
        self.start_gateway(self.two, "--socket", self.two.shm / "s", "--tls-client-ca", authority,
                           "--tls-client-crl", revoked)
        self.connect(str(self.two.shm / "s"))(payment("q") + " TIMEOUT 100")
        self.options = (*tls, "--peer-ca", both)
        self.assertRegex(self.groups("plan", 3), "certificate revoked")
        self.two.gateway.expect("group=1 error=.*certificate revoked")


@needs_node
@needs_new_redis_py
class ClusterClients(ClusterCase):
    def test_cluster_clients_follow_redirects_while_slots_move(self) -> None:
        self.found()
        first = self.one.gateway.endpoint
        clients = {"python": Process(self, sys.executable, HERE / "contender.py", first, env=WITH_CLIENTS),
                   "node": Process(self, "node", HERE / "contender.js", first, env=WITH_CLIENTS)}
        payers = [Process(self, sys.executable, HERE / "cluster_payer.py", first, env=WITH_CLIENTS),
                  Process(self, "node", HERE / "cluster_payer.js", first, env=WITH_CLIENTS)]
        everyone, progress = [*clients.values(), *payers], r"(?m)^(won|lost|paid) \d"
        for line in ("show", "apply --drain 1", "apply", "apply --drain 2", "apply"):
            self.groups(line)
            for client in everyone:
                client.expect(progress, client.count(progress) + 5)
        for client in everyone:
            client.stop()
        for name, client in clients.items():
            for line in client.said().splitlines():
                if line.startswith("won "):
                    self.assertEqual(self.ask(f"GET lock:{line[4:]}"), name)
        until(lambda: self.funds(BANK).endswith("/0.00"))
        unanswered = float(self.funds(ALICE).split("/")[0]) - sum(payer.count(progress) for payer in payers)
        self.assertIn(unanswered, (0, 1, 2))
