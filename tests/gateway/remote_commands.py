"""The commands of `casbook` with a gateway's URL, compared with the same commands on the book's host."""
import json
import os
import re
import shlex
import signal
import socket
import socketserver
import threading
from typing import Any

from access import hashed
from casbook import Client, Error
import command_requests as requests
import flat
from cases import CASBOOK, BookCase, Case, Gateway, GroupCase, Host, needs
from forwarding import ForwardingCase
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from payment_files import HEADER
from scene import run

USERS = """\
default nopass read pay manage settings lease
till nopass pay:EUR:sh read:EUR:sh
blind nopass pay:EUR
"""
TIME_OR_POSITION = r"\d{4}-\d\d-\d\dT[\d:.]{12}Z|\d{15}"

CHANGES = """\
ledger open B EUR --scale 2
ledger open B ETH --scale 9
ledger open B EUR --scale 3
account open B bank fees --ledger EUR --min-available none
account open B alice shop --ledger EUR --min-available 0 --code 7
account open B alice --ledger EUR --min-available none
account open B mine wallet --ledger ETH --min-available none --max-available 50
account open B lost --ledger eur
pay B --id 1 --debit bank --credit alice --amount 100.50 --code 4 --time 2026-03-01 --reference 'Invoice 17'
pay B --id 1 --debit bank --credit alice --amount 100.50 --code 4 --time 2026-03-01 --reference 'Invoice 17'
pay B --id 1 --debit bank --credit alice --amount 100.50 --code 4 --time 2026-03-02 --reference 'Invoice 17'
pay B --id 1 --debit bank --credit alice --amount 1
pay B --id 2 --debit alice=10 --debit mine=1.5 --credit shop=9 --credit fees=1 --credit wallet=1.5 --durable
pay B --id 3 --debit alice --credit shop --amount 999
pay B --id 3 --debit alice --credit shop --amount 999
pay B --id 4 --debit alice --credit nobody --amount 1
pay B --id 4 --debit alice --credit wallet --amount 1
pay B --id 4 --debit alice --credit shop --amount 1.001
pay B --id 4 --debit alice --credit shop --amount 1 --lease job --token 281474976710657
payment link B --pay l1,bank,shop,5 --pay l2,shop,fees,1,EUR,Fee
payment link B --pay l3,bank,shop,5 --pay l4,shop,fees,100
payment link B --pay l5,bank,shop,5
hold place B --id h1 --debit alice --amount 20 --ttl forever --reference Hotel
hold place B --id h2 --debit alice --amount 5 --ttl forever
hold place B --id h3 --debit bank --amount 6 --ttl forever --code 3
hold capture B h1 --id c1 --credit shop --amount 21
hold capture B h1 --id c1 --credit shop=12 --credit fees=0.50
hold capture B h1 --id c1 --credit shop=12 --credit fees=0.50
hold void B h1
hold void B h2
hold void B none
refund B 1 --id r1 --amount 0.50
refund B 1 --id r1 --amount 0.50
refund B 1 --id r2 --amount 500
refund B c1 --id r3
refund B 2 --id r4 --debit wallet=1 --credit mine=1
refund B none --id r5
account set B alice --max-available 1000 --code 8
account freeze B shop --credits
pay B --id 5 --debit alice --credit shop --amount 1
account unfreeze B fees
account close B alice
account close B nobody
account open B spare --ledger EUR
account close B spare
account reopen B spare
account reopen B nobody
account unfreeze B shop
hold place B --id stay --debit alice --amount 10 --ttl forever
hold change B stay --id up --amount 30
hold change B stay --id up --amount 31
hold change B stay --id much --amount 5000
hold change B stay --id longer --ttl forever
hold change B none --id lost --amount 1
hold capture B stay --id part --credit shop=2 --credit shop=3 --partial
hold change B stay --id down --amount 5
hold change B stay --id down --amount 25 --user-data 7_8
hold capture B stay --id fx --debit alice=1 --credit shop=1 --debit mine=2 --credit wallet=2 --partial
pay B --id self --debit bank=1 --credit bank=1
pay B --id fill --debit bank --credit spare --amount 8
pay B --id some --debit spare --credit fees --balancing --amount 3
pay B --id sweep --debit spare --credit fees --balancing --close --amount 1
pay B --id sweep --debit spare --credit fees --balancing --close
pay B --id settle --debit wallet --credit mine --balancing-credit
payment link B --step 'hold change stay --id l6 --amount 40' --step 'hold capture stay --id l7 --credit shop'
payment link B --step 'hold change stay --id l6 --amount 40' --step 'hold capture stay --id l7 --credit shop --amount 33'
payment link B --step 'hold place --id l8 --debit mine --amount 1 --ttl forever' --step 'refund l7 --id l9 --amount 2'
payment link B --step 'hold void l8 --id l10' --pay l11,alice,shop,5000
payment link B --step 'hold void l8 --id l12' --step 'pay --id l13 --debit alice --credit shop --balancing --amount 4'
hold void B l8 --id late""".splitlines()

READS = """\
ledger list B
balance B alice
balance B nobody
balance B alice --linearizable
account show B shop
account list B
account list B --ledger EUR --prefix a
account list B --sum
hold show B h1
hold show B none
hold list B
hold list B --account alice
hold list B --sum
payment show B 1
payment show B 3 --recent
payment show B l2
payment show B h1
payment show B stay
payment show B up
payment show B part
payment show B sweep
payment show B l12
payment show B guarded
payment show B none
payment search B
payment search B --account shop --reference fee
payment search B --id 1
payment search B --to 2020-01-01
statement B alice
history B alice
history B shop --limit 2
history B nobody
balance B alice --at 281474976710670
balance B alice --at 562949953421320
balance B alice --at 8
balance B alice --at 2020-01-01
balance B shop --at 2200-01-01
account list B --at 281474976710660
account list B --at 2200-01-01
statement B shop --from 2020-01-01
statement B alice --from 2021-01-01 --to 2020-01-01
config show B
config get B rate.X
config get B rate.none
config history B rate.X
lease list B""".splitlines()


def url_of(*gateways: Gateway, user: str = "", scheme: str = "redis") -> str:
    return f"{scheme}://{user and user + '@'}" + ",".join(gateway.endpoint for gateway in gateways)


def casbook(line: str, book: Any, status: Any = None, **variables: Any) -> Any:
    """Runs the line with B replaced by a URL, or by the book of a Host."""
    names = ["b", "--dir", book.shm] if isinstance(book, Host) else [book]
    words = [each for word in shlex.split(line) for each in (names if word == "B" else [word])]
    environment = {**os.environ, **{name: str(value) for name, value in variables.items()}}
    return run(CASBOOK, *words, code=status, env=environment)


def ask(line: str, book: Any, status: Any = 0, **variables: Any) -> Any:
    return json.loads(casbook(line + " --json", book, status, **variables).stdout)


def start_with_users(host: Host, users: str = USERS, *options: Any, ip: str = "") -> Gateway:
    """Listens on the host's own address, where no other test takes over the port of a killed gateway."""
    (host.folder / "users").write_text(users)
    return host.start_gateway("--users", host.folder / "users", *options, listen=f"{ip or host.address}:0")


class SameResults(Case):
    def outcome(self, line: str, book: Any, varying: str = "^$") -> Any:
        """Leaves out what matches `varying`, and what a gateway does not tell of a refusal that is not recorded."""
        done = casbook(line, book)
        text = done.stdout
        if '"recorded":false' in text and "payment_conflict" not in text:
            text = re.sub(r'"level":"durable",|,"recorded":false[^}]*', "", text)
        return done.returncode, re.sub(varying, "", text), re.sub(varying, "", done.stderr)

    def test_a_position_of_another_history_is_undone(self) -> None:
        host = Host(self).start()
        casbook("ledger open B EUR --scale 2", host, 0)
        casbook("account open B alice bob --ledger EUR --min-available none", host, 0)
        url = url_of(start_with_users(host.reboot()))
        position = int(ask("pay B --id late --debit alice --credit bob --amount 1", host)["position"])
        in_first_term = 1 << 48 | position % (1 << 48)
        for book in host, url:
            self.assertIn("undone", casbook(f"balance B alice --at {in_first_term}", book, 1).stderr)

    def test_changes_and_reads_print_the_same_by_name_and_by_url(self) -> None:
        local, remote = Host(self).start(), Host(self).start()
        url = url_of(start_with_users(remote))
        for line in CHANGES:
            with self.subTest(line):
                self.assertEqual(*(self.outcome(line + " --json", book, TIME_OR_POSITION) for book in (local, url)))
        token = ask("lease acquire B job --ttl forever", remote)["token"]
        casbook(f"pay B --id guarded --debit bank --credit fees --amount 1 --lease job --token {token}", url, 0)
        for value in 1, 2:
            casbook(f"config set B rate.X={value} gateway.user.x=nopass", remote, 0)
        casbook("config unset B gateway.user.x", remote, 0)
        for line in READS + [line + " --json" for line in READS] + ["payment search B --csv", "statement B shop --csv",
                                                                    "history B alice --csv"]:
            with self.subTest(line):
                self.assertEqual(self.outcome(line, remote), self.outcome(line, url))
        for line in CHANGES:
            if line.startswith(("pay", "hold place", "hold capture", "hold change", "refund")) and casbook(line, url).returncode == 0:
                with self.subTest("a retry on the host replays " + line):
                    self.assertIn('"replayed":true', casbook(line + " --json", remote, 0).stdout)

    def test_lists_are_whole_across_pages(self) -> None:
        host = Host(self)
        host.configure_table("arena", accounts=4000, holds=4000)
        host.start().open_accounts()
        url = url_of(start_with_users(host))
        rows = "".join(f"p{n},bank,a{n},1,EUR,payment,\nh{n},bank,,1,EUR,hold,forever\n" for n in range(2100))
        (self.folder / "rows").write_text(HEADER + ",payment_kind,hold_ttl\n" + rows)
        self.assertEqual(ask(f"apply B {self.folder / 'rows'} --open-accounts", url)["accounts_opened"], 2100)
        for line in ("account list B", "hold list B", "payment search B --csv", "statement B bank",
                     "history B bank --limit 5000", "account list B --from 2020-01-01"):
            self.assertEqual(casbook(line, url, 0).stdout, casbook(line, host, 0).stdout, line)
        for line, count in ("payment search B", 4200), ("statement B bank", 4202), ("history B bank --limit 5000", 4200):
            self.assertEqual(len(casbook(line + " --json", url, 0).stdout.splitlines()), count, line)


class Rights(BookCase):
    is_served = has_accounts = True

    def test_a_narrow_user_pays_and_sees_only_its_own_accounts(self) -> None:
        gateway = start_with_users(self.host, USERS, "--socket", "none")
        till, blind = url_of(gateway, user="till"), url_of(gateway, user="blind")
        casbook("pay B --id secret --debit bank --credit alice --amount 7777", self.host, 0)
        casbook("hold place B --id held --debit alice --amount 4444 --ttl 1h", self.host, 0)
        receipt = ask("pay B --id sale --debit shop --credit alice --amount 1", till)
        for shown in receipt, ask("payment show B sale", till):
            self.assertEqual([posting.get("available") for posting in shown["postings"]], ["-1.00", None])
        for line in ("payment show B sale", "payment search B", "statement B shop", "account list B", "hold list B"):
            self.assertNotRegex(casbook(line, till, 0).stdout, r"7777|4444|3334\.|bank|secret", line)
        for line in ("balance B alice", "payment show B secret", "hold show B held", "statement B alice",
                     "lease list B", "config show B", "account open B new --ledger EUR",
                     "pay B --id x --debit bank --credit shop --amount 1"):
            self.assertEqual(ask(line, till, 3)["outcome"], "no_permission", line)
        line = "pay B --id unseen --debit bank --credit shop --amount 2"
        self.assertIn("--ledger", casbook(line, blind, 3).stderr)
        self.assertEqual(len(ask(line + " --ledger EUR", blind)["postings"]), 2)
        self.assertEqual(ask("refund B unseen --id back --amount 1", blind)["outcome"], "executed")
        wire = gateway.connect()
        wire("AUTH till any")
        self.assertEqual(requests.find_answers(wire, "secret", "unused"), [[0, 0, 0, 0, 0, None], None])
        is_executed, *_, content, _slot = requests.find_answers(wire, "sale")[0]
        self.assertEqual((is_executed, content), (1, 0))
        for kind, fields in ((requests.SCAN_IDS, b"\1\7\1\1\0"), (requests.READ_TAGGED, bytes(2)),
                             (requests.SEARCH_PAYMENTS, bytes(3) + flat.text("alice") + bytes(4))):
            self.assert_refused(requests.ask(wire, kind, fields), "^no_permission")
        listed = casbook("account list B --from 2020-01-01 --json", till, 0).stdout
        self.assertEqual(re.findall(r'"account":"(\w+)"', listed), ["shop"])

    def test_the_requests_of_the_command_are_checked(self) -> None:
        wire = self.gateway.connect()
        no_filter, far = bytes(3), b"\1" + flat.signed(-2 ** 63)
        for kind, fields in (
                (requests.INSPECT_PAYMENT, flat.text("x" * 200) + bytes(4)),
                (requests.INSPECT_PAYMENT, flat.text("p") + flat.numbers(0, 1, 1 << 48 | 1, 1, 0)),  # recent, at a position
                (requests.SEARCH_PAYMENTS, b"\1" + flat.signed(2) + b"\1" + flat.signed(1) + bytes(6)),
                (requests.SEARCH_PAYMENTS, far + bytes(7)),
                (requests.SEARCH_PAYMENTS, bytes(7) + flat.numbers(1, 5, 5, 0, 0)),
                (requests.SUM_TURNOVER, no_filter + bytes(3) + flat.numbers(1, 0, 2 ** 64 - 1, 0, 0)),
                (requests.LIST_ACCOUNTS, no_filter + flat.numbers(0, 0, 1, 1) + flat.text("") + bytes(1)),
                (requests.READ_MOVEMENTS, flat.text("x" * 200) + bytes(3)),
                (requests.FIND_ANSWERS, flat.numbers(8193) + flat.text("p") * 8193),
                (requests.READ_FILE_BLOCKS, flat.numbers(1, 0, 513))):
            self.assert_refused(requests.ask(wire, kind, fields), "^bad_argument")

    def test_a_password_comes_from_the_environment_and_is_never_printed(self) -> None:
        gateway = start_with_users(self.host, f"ops {hashed('s3cret')} read\n", "--socket", self.folder / "socket")
        for url in url_of(gateway, user="ops"), f"unix://ops@{self.folder}/socket":
            casbook("balance B alice", url, 0, REDISCLI_AUTH="s3cret")
        casbook("balance B alice", url_of(gateway, user="ops:s3cret"), 0)
        self.assertIn("REDISCLI_AUTH", casbook("balance B alice", url_of(gateway), 3).stderr)
        wrong = url_of(gateway, user="ops:s3cret-not")
        for line, status, words in (("balance B alice", 3, "WRONGPASS"), ("status B", 2, "status does not work"),
                                    ("config history B --all", 2, "--all"),
                                    ("balance B alice --dir /x", 2, "--dir"),
                                    ("config set B app.x=1", 2, "config set"), ("ledger list B B", 2, "URL"),
                                    ("hold expire B", 2, "hold expire"), ("lease run B job -- true", 125, "lease run")):
            done = casbook(line.replace(" B", " B --json", 1), wrong, status)
            self.assertIn(words, done.stderr)
            self.assertNotIn("s3cret", done.stdout + done.stderr)
        for url in wrong + "x", wrong + "," + wrong, wrong.replace("redis", "http"), wrong + "/3":
            self.assertNotIn("s3cret", casbook("balance B alice", url, 2).stderr)


@needs("openssl")
class Tls(BookCase):
    has_accounts = True

    def issue(self, name: str, names: str = "") -> None:
        signer = f"-CA ca.pem -CAkey ca.key -addext subjectAltName={names}" if names else ""
        run(*f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem "
            f"{signer}".split(), cwd=self.folder)

    def test_both_certificates_and_the_host_name_are_verified(self) -> None:
        for names in ("ca",), ("other",), ("server", "DNS:localhost"), ("ops", "DNS:ops"):
            self.issue(*names)
        at = self.folder
        gateway = start_with_users(self.host, "ops certificate read pay lease\n", "--socket", "none",
                                   "--tls-client-ca", at / "ca.pem",
                                   "--tls-certificate", at / "server.pem", "--tls-key", at / "server.key",
                                   ip="127.0.0.1")
        url = f"rediss://localhost:{gateway.address[1]}"
        files = {"CASBOOK_TLS_CA": at / "ca.pem", "CASBOOK_TLS_CERT": at / "ops.pem", "CASBOOK_TLS_KEY": at / "ops.key"}
        (at / "rows").write_text(HEADER + "\n" + "".join(f"p{n},bank,alice,1,EUR\n" for n in range(3000)))
        self.assertEqual(ask(f"apply B {at / 'rows'}", url, **files)["executed"], 3000)
        self.assertEqual(ask("payment show B p1", url, **files)["user"], "ops")
        for book, changes, status, words in (
                (url_of(gateway, scheme="rediss"), {}, 3, "IP address mismatch"),
                (url, {"CASBOOK_TLS_CA": at / "other.pem"}, 3, "certificate is refused"),
                (url, {"CASBOOK_TLS_CERT": "", "CASBOOK_TLS_KEY": ""}, 3, "TLS"),
                (url, {"CASBOOK_TLS_KEY": at / "other.key"}, 2, "CASBOOK_TLS_KEY")):
            self.assertIn(words, casbook("balance B alice", book, status, **{**files, **changes}).stderr)


class Doubts(BookCase):
    is_served = has_accounts = True
    PAY = "pay B --id p --debit bank --credit alice --amount 1 --timeout 500ms"
    PAYMENT = rb"^\x00\x00|CASBOOK\.PAY"

    def start_proxy(self, *replies: Any, request: bytes = PAYMENT, meanwhile: Any = lambda: None) -> str:
        """Passes requests to the gateway, but replaces the replies to those that match `request` in turn.

        A reply is RESP, or a list with an outcome. b"" closes the connection.
        """
        left, gateway = list(replies), self.gateway

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                with socket.create_connection(gateway.address) as onward:
                    while sent := self.request.recv(65536):
                        onward.sendall(sent)
                        reply = onward.recv(65536)
                        tags = [tag for tag, body in flat.list_requests(sent) if re.search(request, body, re.S)]
                        if tags and left and not (reply := left.pop(0)):
                            meanwhile()
                            return
                        self.request.sendall(flat.reply(tags[0], *reply) if isinstance(reply, list) else reply)

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"redis://127.0.0.1:{server.server_address[1]}"

    def test_a_payment_without_a_definite_reply_is_sent_again_and_is_never_refused(self) -> None:
        transient = (b"", *([flat.failure(code, True)] for code in ("io_error", "not_leader", "backpressure")))
        self.assertTrue(ask(self.PAY.replace("500ms", "30s"), self.start_proxy(*transient))["replayed"])
        for replies in ([transient[1]] * 999, [b"", [flat.failure("no_permission", False)]],
                        [b"", [flat.failure("quarantined", False)]], [[flat.numbers(1, 0, 1)]],
                        [b"*1\r\n" * 99] * 999, [b"$99999999999\r\n"] * 999):
            self.assertEqual(ask(self.PAY, self.start_proxy(*replies), 4)["outcome"], "outcome_unknown", replies[:2])
        self.assertEqual(self.available("alice"), "1.00")

    def test_a_resent_change_of_an_account_does_not_overwrite_a_later_one(self) -> None:
        self.gateway = start_with_users(self.host, USERS, "--socket", "none")
        direct = url_of(self.gateway)
        for verb, request, opposite, field in (("unfreeze", rb"^\x00\x04", "freeze", "frozen"),
                                               ("reopen", rb"^\x00\x06", "close", "closed")):
            line, undo = (f"account {each} B alice --timeout 30s" for each in (verb, opposite))
            casbook(undo, direct, 0)
            proxy = self.start_proxy(b"", request=request, meanwhile=lambda: casbook(undo, direct, 0))
            self.assertEqual(ask(line, proxy, 1)["outcome"], "account_changed")
            self.assertTrue(ask("account show B alice", direct)[field])
            self.assertEqual(ask(line, self.start_proxy(b"", request=request))["level"], "durable")
            self.assertFalse(ask("account show B alice", direct)[field])

    def test_a_gateway_with_another_protocol_is_refused_at_once(self) -> None:
        wire = self.gateway.connect()
        for request in "CASBOOK.IDENTITY", "CASBOOK.IDENTITY PIN":  # as from release 0.5
            self.assert_refused(wire(request), "^CASBOOK bad_argument retry=never reason=other_protocol .*gateways first")
        numbered = f"-{wire.send_bytes(flat.batch(protocol=3)).read()}\r\n".encode()
        unnumbered = b"-ERR unknown command 'CASBOOK.BATCH'\r\n"
        login = re.escape(flat.identify()[:2])
        for refusal, cause in (numbered, "has another protocol"), (unnumbered, "is older than this program"):
            # A second attempt would reach the real gateway, and succeed.
            refused = casbook(self.PAY, self.start_proxy(refusal, request=login), 4)
            self.assertRegex(refused.stderr, f"{cause}.*gateways first")
            with self.assertRaisesRegex(Error, f"{cause}.*gateways first"):
                Client(self.start_proxy(refusal, request=login))
        self.assertEqual(self.available("alice"), "0.00")

    def test_the_reason_and_the_amount_of_a_refusal_are_fields(self) -> None:
        self.redis("CASBOOK.PAY p EUR DEBIT bank 1 CREDIT alice 1")
        self.assert_refused(self.redis("CASBOOK.REFUND r EUR OF p AMOUNT 2"), " reason=rest_of_payment amount=100 - ")
        gateway = start_with_users(self.host, USERS, "--socket", "none")
        blind = gateway.connect()
        blind("AUTH blind any")
        refusal = blind("CASBOOK.REFUND s EUR OF p AMOUNT 2")
        self.assert_refused(refusal, "refund_exceeded")
        self.assertNotRegex(refusal, "reason=|amount=")

    def test_a_gateway_that_is_dead_or_hangs_is_skipped(self) -> None:
        dead, hung = (self.another_gateway(listen=f"{self.host.address}:0") for _ in range(2))
        dead.end()
        self.assertIn("refused", casbook(self.PAY, url_of(dead), 4).stderr)
        hung.pause()
        self.addCleanup(hung.send_signal, signal.SIGCONT)
        casbook(self.PAY.replace("500ms", "4s"), url_of(dead, hung, self.gateway), 0)


def check_any_host(case: GroupCase) -> None:
    for n, host in enumerate(case.hosts):
        url = url_of(host.gateway)
        casbook(f"hold place B --id h{n} --debit bank --amount 5 --ttl 1h --timeout 30s", url, 0)
        casbook(f"hold capture B h{n} --id c{n} --credit alice --timeout 30s", url, 0)
        casbook(f"refund B c{n} --id r{n} --amount 1 --timeout 30s", url, 0)
        case.assertEqual(ask("balance B alice", url)["available"], f"{4 * n + 4}.00")
    leader = case.leader()
    leader.gateway.end()
    leader.kill()
    url = url_of(leader.gateway, *(host.gateway for host in case.hosts))
    receipt = ask("pay B --id late --debit bank --credit alice --amount 1 --timeout 30s", url)
    case.assertEqual(receipt["level"], "durable")


class Redirects(GroupCase):
    def test_each_host_serves_and_a_failover_is_waited_out(self) -> None:
        check_any_host(self)


class Forwarded(ForwardingCase):
    def test_each_host_serves_and_a_failover_is_waited_out(self) -> None:
        check_any_host(self)


class Shards(ClusterCase):
    def test_requests_find_the_group_of_their_account(self) -> None:
        self.found()
        url = url_of(self.one.gateway)
        for line in (f"pay B --id across --debit {BANK} --credit {ALICE} --amount 9",
                     f"pay B --id within --debit {BANK} --credit {BOB} --amount 9",
                     "refund B within --id back --amount 2",
                     f"hold place B --id h1 --debit {BOB} --amount 3 --ttl 1h",
                     f"hold capture B h1 --id c --credit {BANK}",
                     f"hold place B --id h2 --debit {BOB} --amount 3 --ttl 1h", "hold void B h2",
                     "payment show B within", "payment show B across", f"statement B {BOB}"):
            casbook(line, url, 0)
        local = ask("payment show B across", self.two)
        self.assertEqual(local.pop("refunded"), "unknown")  # The payee's group counts the refunds.
        self.assertEqual(ask("payment show B across", url), local)
        self.assertEqual(ask("refund B across --id back-2", url)["related"], "across")
        rows = "".join(f"a{n},{BANK},{SHOP},2,EUR\nb{n},{SHOP},{BOB},1,EUR\n" for n in range(20))
        (self.folder / "rows").write_text(HEADER + "\n" + rows)
        self.assertEqual(ask(f"apply B {self.folder / 'rows'}", url)["executed"], 40)
        self.assertEqual([ask(f"balance B {name}", url)["available"] for name in (ALICE, BOB)], ["0.00", "24.00"])
        for line in "account list B", "hold list B", f"apply B {self.folder / 'rows'} --check":
            self.assertIn("sharded deployment", casbook(line, url, 2).stderr)

    def test_a_drained_group_still_answers_for_its_payments(self) -> None:
        self.found()
        url = url_of(self.one.gateway)
        lines = (f"hold place B --id h --debit {BANK} --amount 9 --ttl 1h", f"hold capture B h --id c --credit {BOB}",
                 "refund B c --id r --amount 2")
        for line in lines:
            casbook(line, url, 0)
        self.groups("apply --drain 2")
        self.assertEqual([ask(line, url)["replayed"] for line in lines], [True] * 3)
        casbook("refund B c --id r2 --amount 3", url, 0)
        self.assertEqual(ask(f"balance B {BOB}", url)["available"], "4.00")

    def test_a_dead_group_stops_only_a_payment_file(self) -> None:
        self.found()
        url = url_of(self.two.gateway)
        self.one.gateway.end()
        for line in (f"hold place B --id h --debit {BANK} --amount 9 --ttl 1h", f"hold capture B h --id c --credit {BOB}",
                     "refund B c --id r --amount 2", "payment show B c", "hold show B h"):
            casbook(line, url, 0)
        casbook(f"hold capture B unknown --id x --credit {BOB} --timeout 300ms", url, 4)
        (self.folder / "rows").write_text(f"{HEADER}\na,{BANK},{BOB},2,EUR\n")
        casbook(f"apply B {self.folder / 'rows'} --timeout 300ms", url, 4)
        self.assertEqual(ask(f"balance B {BOB}", url)["available"], "7.00")
        self.assertEqual(self.rows(f"where {BOB}")[0]["group"], 2)
