"""Managing accounts, linked payments, holds and settings, and what replies withhold from a narrow user."""
from typing import Any, Callable

from cases import BookCase, Case, payment
from forwarding import ForwardingCase
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from harness.wire import Refusal, Wire, encode, fields
from scene import until

USERS = """\
default nopass read pay manage settings lease
old nopass read pay lease operate
clerk nopass manage:EUR:customer- settings:rate.
till nopass pay:EUR:sh
viewer nopass pay:EUR read:EUR:sh
euro nopass read:EUR
"""


def write_users(case: Case) -> Any:
    path = case.folder / "users"
    path.write_text(USERS)
    return path


def member(name: str, amount: str, payer: str, payee: str) -> str:
    return f"PAYMENT {name} DEBIT {payer} {amount} CREDIT {payee} {amount}"


def linked(*members: str) -> str:
    return "CASBOOK.PAYLINKED EUR " + " ".join(members)


def balances(receipt: Any) -> Any:
    return fields(fields(receipt)["balances"])


def check_life_of_account(case: Case, ask: Callable[[str], Any]) -> None:
    def pick(*names: str) -> list[Any]:
        account = fields(ask("CASBOOK.ACCOUNT carol"))
        return [account[name] for name in names]

    for _ in range(2):
        case.assertEqual(ask("CASBOOK.OPENACCOUNT carol EUR MIN -1.50 CODE 7"), "OK")
    case.assert_refused(ask("CASBOOK.OPENACCOUNT carol EUR MIN 0"), "account_exists")
    case.assertEqual(pick("ledger", "min", "max", "code", "frozen", "closed"), ["EUR", "-1.50", "none", 7, "no", 0])
    case.assert_refused(ask(payment("a", "2", "carol", "shop")), "insufficient_available")
    case.assertEqual(ask("CASBOOK.CHANGEACCOUNT carol MIN -2 MAX 10 FROZEN debits"), "OK")
    case.assert_refused(ask(payment("b", "2", "carol", "shop")), "account_frozen")
    case.assertEqual(ask("CASBOOK.CHANGEACCOUNT carol FROZEN no CODE 8"), "OK")
    case.assertEqual(balances(ask(payment("c", "2", "carol", "shop") + " BALANCES"))["carol"], "-2.00")
    case.assert_refused(ask("CASBOOK.CLOSEACCOUNT carol"), "account_not_empty")
    ask(payment("d", "2", "shop", "carol"))
    case.assertEqual(ask("CASBOOK.CLOSEACCOUNT carol"), "OK")
    case.assertEqual(pick("min", "max", "code", "closed"), ["-2.00", "10.00", 8, 1])


def check_linked_payments(case: Case, wire: Wire) -> None:
    request = linked(member("l1", "5", "bank", "alice"), member("l2", "3", "alice", "shop"), "CODE 9 BALANCES")
    first, second = wire(request)
    case.assertEqual(fields(first)["position"], fields(second)["position"])
    case.assertEqual([balances(first)["alice"], balances(second)["alice"]], ["5.00", "2.00"])
    case.assertEqual([fields(again) for again in wire(request)],
                     [{**fields(receipt), "replayed": 1} for receipt in (first, second)])
    case.assertEqual([fields(wire("CASBOOK.PAYMENT", name))["code"] for name in ("l1", "l2")], [0, 9])
    case.assert_refused(wire(linked(member("l3", "1", "bank", "alice"), member("l4", "9", "alice", "shop"))),
                        'insufficient_available .* payment=1 posting=0 .*debit account "alice"')
    case.assert_refused(wire(linked(member("l5", "1", "bank", "alice"), member("l6", "1", "bank", "shop"),
                                    "GUARD job 281474976710657")), 'lease_missing.*lease "job"')
    case.assertEqual(fields(wire("CASBOOK.BALANCE alice"))["available"], "2.00")


def check_foreign_holds_and_refunds(case: Case, admin: Wire, till: Wire) -> None:
    admin(payment("big", "7777.77"))
    admin(payment("sale", "55.55", payee="shop"))
    for name, account in ("open", "bank"), ("voided", "bank"), ("own", "shop"):
        admin(f"CASBOOK.HOLD {name} EUR DEBIT {account} 44.44 TTL forever")
    admin("CASBOOK.VOID voided")
    replies = {till(f"CASBOOK.REFUND r EUR OF big CREDIT {payer} {amount} DEBIT shop {amount}")
               for payer in ("bank", "alice") for amount in (1, 9000)}
    replies |= {till(f"CASBOOK.CAPTURE x EUR OF {hold} DEBIT shop 1 CREDIT alice 1") for hold in ("open", "voided")}
    case.assertEqual([reply.split()[0] for reply in replies], ["NOPERM"], replies)
    for request, code, secret in (
            ("CASBOOK.REFUND r EUR OF sale AMOUNT 99", "refund_exceeded", "55.?55"),
            ("CASBOOK.CAPTURE x EUR OF own DEBIT shop 99 CREDIT alice 99", "hold_exceeded", "44.?44"),
            (payment("big", payer="shop"), "payment_conflict", "differs"),
            (linked(member("big", "1", "shop", "alice")), "payment_conflict", "differs"),
            ("CASBOOK.PAYBATCH EUR 1 big shop alice 1", "payment_conflict", "differs")):
        case.assertRegex(str(admin(request)), f"{code}.*{secret}")
        case.assertRegex(str(till(request)), f"{code}(?!.*{secret})")
    case.assertNotIsInstance(till("CASBOOK.REFUND r EUR OF sale DEBIT shop 1 CREDIT bank 1"), Refusal)


class OneHost(BookCase):
    has_accounts = True

    def setUp(self) -> None:
        super().setUp()
        self.guarded = self.another_gateway("--users", write_users(self))
        self.admin = self.guarded.connect()

    def log_in(self, name: str) -> Wire:
        wire = self.guarded.connect()
        self.assertEqual(wire("AUTH", name, "any"), "OK")
        return wire

    def test_an_account_is_opened_changed_and_closed(self) -> None:
        check_life_of_account(self, self.admin)

    def test_linked_payments_are_made_together_or_not_at_all(self) -> None:
        check_linked_payments(self, self.admin)
        self.assert_refused(self.log_in("till")(linked(member("x", "1", "shop", "alice"),
                                                       member("y", "1", "bank", "shop"))), "^NOPERM")

    def test_refusals_do_not_describe_what_the_user_may_not_read(self) -> None:
        check_foreign_holds_and_refunds(self, self.admin, self.log_in("till"))

    def test_foreign_accounts_and_ledgers_look_like_missing_ones(self) -> None:
        wires = {name: self.log_in(name) for name in ("euro", "viewer", "clerk", "till")}
        requests = [("euro", "CASBOOK.BALANCE customer-usd"), ("euro", "CASBOOK.LEDGERS"),
                    ("viewer", "CASBOOK.HOLDS customer-usd"), ("viewer", "CASBOOK.ACCOUNT customer-usd"),
                    ("clerk", "CASBOOK.CLOSEACCOUNT customer-usd"), ("clerk", "CASBOOK.OPENACCOUNT x USD MIN 0"),
                    ("till", "CASBOOK.PAY p USD CREDIT x 1.234"), ("till", "CASBOOK.REFUND r USD OF p")]
        before = [wires[name](request) for name, request in requests]
        self.assertEqual(self.admin("CASBOOK.OPENLEDGER USD 2"), "OK")
        self.assertEqual(self.admin("CASBOOK.OPENACCOUNT customer-usd USD MIN 0"), "OK")
        self.assertEqual([wires[name](request) for name, request in requests], before)
        self.assertEqual(fields(self.admin("CASBOOK.LEDGERS")), {"EUR": 2, "USD": 2})

    def test_managing_needs_its_own_right(self) -> None:
        clerk = self.log_in("clerk")
        for request in ("OPENACCOUNT customer-1 EUR MIN 0", "CHANGEACCOUNT customer-1 FROZEN both",
                        "CLOSEACCOUNT customer-1", "SETTINGS"):
            for wire in self.log_in("old"), self.redis:
                self.assert_refused(wire("CASBOOK." + request), "^NOPERM")
            self.assertNotIsInstance(clerk("CASBOOK." + request), Refusal)
        for request in "OPENACCOUNT x EUR MIN 0", "CHANGEACCOUNT alice CODE 1", "CLOSEACCOUNT shop", "OPENLEDGER EUR 2":
            self.assert_refused(clerk("CASBOOK." + request), "^NOPERM")

    def test_bad_input_is_named(self) -> None:
        many = " ".join(member(f"m{n}", "1", "bank", "shop") for n in range(33))
        for request, words in {
                "OPENACCOUNT x EUR MAX -1": "less than", "OPENACCOUNT x EUR MIN 0.001": "MIN: ",
                "OPENACCOUNT x EUR MIN 2 MAX 1": "less than", "OPENACCOUNT x GBP MIN 0": "ledger_missing",
                "CHANGEACCOUNT alice MAX 5": "both or neither", "CHANGEACCOUNT alice": "something to change",
                "CHANGEACCOUNT alice FROZEN yes": "FROZEN: ", "OPENLEDGER GBP 19": "scale: ",
                "OPENLEDGER EUR 3": "ledger_exists", "PAYLINKED EUR DEBIT bank 1": "expected PAYMENT",
                "PAYLINKED EUR PAYMENT a": "expected postings", f"PAYLINKED EUR {many}": "at most 32",
                f"PAYLINKED EUR {member('a', '1', 'bank', 'shop')} PAYMENT b": "2 to 8"}.items():
            self.assert_refused(self.admin("CASBOOK." + request), words)

    def test_a_receipt_has_the_readable_balances_on_request(self) -> None:
        viewer = self.log_in("viewer")
        self.assertEqual(viewer(payment("p", "9", payee="shop"))[::2], ["position", "replayed", "time_ms", "level"])
        self.assertEqual(balances(viewer("CASBOOK.REFUND r EUR OF p AMOUNT 2 BALANCES")), {"shop": "7.00"})
        self.assertEqual(balances(viewer(payment("p", "9", payee="shop") + " BALANCES")), {"shop": "9.00"})
        self.assertEqual(balances(viewer("CASBOOK.HOLD h EUR DEBIT shop 1 TTL forever BALANCES")), {"shop": "6.00"})
        self.assertEqual(balances(viewer(payment("q") + " BALANCES")), {})
        self.assertEqual(fields(viewer("CASBOOK.PAYMENT p REFUNDED"))["refunded"], ["2.00", "2.00"])

    def test_holds_are_listed_in_pages_and_show_their_state(self) -> None:
        for n in range(5):
            self.admin(f"CASBOOK.HOLD h{n} EUR DEBIT bank 3 TTL {600000 if n else 'forever'}")
        self.admin("CASBOOK.VOID h1")
        self.admin("CASBOOK.CAPTURE c EUR OF h2 DEBIT bank 2 CREDIT shop 2")
        holds = [fields(self.admin(f"CASBOOK.HOLDINFO h{n}")) for n in range(4)]
        self.assertEqual([(hold["state"], hold["captured"], min(hold["ttl_ms"], 1)) for hold in holds],
                         [("open", "0.00", -1), ("voided", "0.00", -1), ("captured", "2.00", -1), ("open", "0.00", 1)])
        first = fields(self.admin("CASBOOK.HOLDS bank COUNT 2"))
        last = fields(self.admin("CASBOOK.HOLDS bank COUNT 2 CURSOR " + first["next"]))
        self.assertEqual([[fields(hold)["id"] for hold in page["holds"]] for page in (first, last)],
                         [["h0", "h3"], ["h4"]])
        self.assertEqual(last["next"], "0")
        self.assert_refused(self.admin("CASBOOK.HOLDINFO none"), "hold_missing")
        self.assert_refused(self.log_in("viewer")("CASBOOK.HOLDINFO h0"), "^NOPERM")

    def test_settings_never_include_users(self) -> None:
        for setting in "rate.usd 1.08", "app.name shop", "gateway.user.ann nopass":
            self.host.casbook("config set b " + setting)
        self.assertEqual(fields(self.admin("CASBOOK.SETTINGS")), {"app.name": "shop", "rate.usd": "1.08"})
        self.assertEqual(fields(self.log_in("clerk")("CASBOOK.SETTINGS")), {"rate.usd": "1.08"})


class Cluster(ForwardingCase):
    def test_a_follower_and_the_leader_serve_the_whole_ledger(self) -> None:
        gateway, other = (host.start_gateway("--socket", "none", "--users", write_users(self))
                          for host in (self.followers()[0], self.leader()))
        wire, till = gateway.connect(), gateway.connect()
        till("AUTH till any")
        check_life_of_account(self, wire)
        check_linked_payments(self, wire)
        check_foreign_holds_and_refunds(self, wire, till)
        self.assertEqual(fields(wire("CASBOOK.HOLDINFO voided"))["state"], "voided")
        for name, each in ("A", wire), ("B", other.connect()):
            requests = [f"CASBOOK.OPENLEDGER {name} 0", f"CASBOOK.OPENACCOUNT {name}1 {name} MIN none",
                        f"CASBOOK.OPENACCOUNT {name}2 {name} MIN 0",
                        f"CASBOOK.PAY {name} {name} DEBIT {name}1 4 CREDIT {name}2 4 BALANCES"]
            each.send_bytes(b"".join(map(encode, requests)))
            *opened, receipt = [each.read() for _ in requests]
            self.assertEqual((opened, balances(receipt)), (["OK"] * 3, {f"{name}1": "-4", f"{name}2": "4"}))


class Sharded(ClusterCase):
    def test_each_request_reaches_its_group_or_is_refused_by_name(self) -> None:
        users = write_users(self)
        users.write_text(USERS.replace("settings lease", "settings lease cluster"))
        self.found("--users", users)
        check_life_of_account(self, self.ask)
        replies = [host.gateway.connect()("CASBOOK.OPENLEDGER USD 2").split()[0] for host in self.hosts]
        self.assertEqual(sorted(replies), ["MOVED", "OK"])
        for account in ALICE, BOB:
            until(lambda tag=account: self.ask(f"CASBOOK.OPENACCOUNT {{{tag}}}usd USD MIN 0") == "OK")
        self.assertEqual(balances(self.ask(payment("across", "5", BANK, ALICE) + " BALANCES"))[BANK], "-5.00")
        self.assertEqual(self.ask(f"CASBOOK.OPENACCOUNT {{{BANK}}}fees EUR MIN 0"), "OK")
        fee = member("fee", "1", BANK, f"{{{BANK}}}fees")
        self.assert_refused(self.ask(linked(fee, member("far", "1", BANK, SHOP))), "^CROSSSLOT CASBOOK.PAYLINKED")
        receipts = self.ask(linked(fee, member("near", "2", BANK, f"{{{BANK}}}fees")))
        self.assertEqual([fields(receipt)["group"] for receipt in receipts], [2, 2])
        self.ask(f"CASBOOK.HOLD h EUR DEBIT {BOB} 1 TTL forever")
        self.assertEqual(fields(self.ask(f"CASBOOK.HOLDINFO h ACCOUNT {BOB}"))["state"], "open")
        self.assert_refused(self.ask(f"CASBOOK.HOLDINFO h ACCOUNT {BANK}"), "hold_missing")
        self.assertEqual(len(fields(self.ask(f"CASBOOK.HOLDS {BOB}"))["holds"]), 1)
