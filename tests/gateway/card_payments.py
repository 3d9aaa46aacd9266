"""Changes of holds, partial captures, mixed linked lists, balancing payments and reopening."""
from pathlib import Path
from typing import Any, Callable

from cases import BookCase, Case, Host
from forwarding import ForwardingCase
from groups import ALICE, BANK, SHOP, ClusterCase
from harness.wire import encode, fields
from remote_commands import ask as run_command
from remote_commands import url_of

USERS = """\
default nopass read pay manage lease cluster
till nopass pay:EUR:shop read:EUR:shop
careful nopass pay holds=2
"""


def write_users(case: Case) -> Any:
    path = case.folder / "users"
    path.write_text(USERS)
    return path


def check_stay(case: Case, ask: Callable[[str], Any], bank: str, tag: str = "") -> None:
    """A guest checks in, extends the stay, dines, checks out and closes the account."""
    guest, hotel = tag + "guest", tag + "hotel"
    route = f"ACCOUNT {guest}" * bool(tag)

    def pick(request: str, *names: str) -> list[Any]:
        reply = fields(ask(request))
        return [reply[name] for name in names]

    for account in guest, hotel:
        case.assertEqual(ask(f"CASBOOK.OPENACCOUNT {account} EUR MIN 0"), "OK")
    ask(f"CASBOOK.PAY funds EUR DEBIT {bank} 100 CREDIT {guest} 100")
    ask(f"CASBOOK.HOLD stay EUR DEBIT {guest} 40 TTL 60000")
    for replayed in 0, 1:
        for request in (f"CHANGEHOLD longer EUR OF stay AMOUNT 70 TTL forever {route}",
                        f"CAPTURE dinner EUR OF stay DEBIT {guest} 15 CREDIT {hotel} 15 PARTIAL"):
            case.assertEqual(pick("CASBOOK." + request, "replayed"), [replayed])
    case.assertEqual(pick(f"CASBOOK.HOLDINFO stay {route}", "state", "amount", "captured", "ttl_ms"),
                     ["open", "70.00", "15.00", -1])
    case.assert_refused(ask(f"CASBOOK.CHANGEHOLD much EUR OF stay AMOUNT 101 {route}"), "insufficient_available")
    case.assert_refused(ask(f"CASBOOK.CHANGEHOLD lost EUR OF none AMOUNT 1 {route}"), 'hold_missing.*"none"')
    sweep = f"DEBIT {guest} ALL CREDIT {hotel} ALL BALANCING DEBIT CLOSE"
    case.assert_refused(ask(f"CASBOOK.PAY early EUR {sweep}"), "account_not_empty")
    checkout = (f"CASBOOK.PAYLINKED EUR CAPTURE room OF stay DEBIT {guest} 50 CREDIT {hotel} 50 PARTIAL "
                f"VOID rest OF stay REFUND corked OF dinner AMOUNT 5 HOLD deposit DEBIT {hotel} 1 TTL forever "
                f"PAYMENT leave {sweep}")
    for replayed in 0, 1:
        case.assertEqual([(fields(each)["replayed"], fields(each).get("amount")) for each in ask(checkout)],
                         [(replayed, None)] * 4 + [(replayed, "40.00")])
    case.assertEqual(pick(f"CASBOOK.HOLDINFO stay {route}", "state", "captured"), ["voided", "65.00"])
    case.assert_refused(ask(f"CASBOOK.VOID again OF stay {route}"), "hold_ended")
    case.assertEqual(pick(f"CASBOOK.ACCOUNT {guest}", "closed", "available", "held"), [1, "0.00", "0.00"])
    case.assertEqual(ask(f"CASBOOK.REOPENACCOUNT {guest}"), "OK")
    case.assertEqual(pick(f"CASBOOK.PAY back EUR DEBIT {hotel} 500 CREDIT {guest} 500 BALANCING DEBIT", "amount"),
                     ["99.00"])


class OneHost(BookCase):
    is_served = has_accounts = True

    def setUp(self) -> None:
        super().setUp()
        self.guarded = self.another_gateway("--users", write_users(self))

    def log_in(self, name: str) -> Any:
        wire = self.guarded.connect()
        self.assertEqual(wire("AUTH", name, "any"), "OK")
        return wire

    def test_a_card_flow_runs_from_the_first_hold_to_account_closure(self) -> None:
        check_stay(self, self.guarded.connect(), "bank")

    def test_a_user_needs_its_rights_over_the_accounts_that_a_request_does_not_name(self) -> None:
        till = self.log_in("till")
        self.redis("CASBOOK.PAY sale EUR DEBIT bank 9 CREDIT alice 9")
        self.redis("CASBOOK.HOLD h EUR DEBIT alice 5 TTL forever")
        own = "PAYMENT p DEBIT shop 1 CREDIT bank 1"
        for request in ("CHANGEHOLD c EUR OF h AMOUNT 1", "CHANGEHOLD c EUR OF h TTL 1", "VOID v OF h",
                        f"PAYLINKED EUR {own} VOID v OF h", f"PAYLINKED EUR {own} CHANGEHOLD c OF h AMOUNT 9",
                        f"PAYLINKED EUR {own} REFUND r OF sale", "REOPENACCOUNT shop",
                        "PAY s EUR DEBIT shop ALL CREDIT bank ALL BALANCING DEBIT CLOSE",
                        "PAY s EUR DEBIT shop ALL CREDIT bank ALL BALANCING CREDIT"):
            with self.subTest(request):
                self.assert_refused(till("CASBOOK." + request), "NOPERM|no_permission")
        self.assertEqual(fields(self.redis("CASBOOK.BALANCE alice"))["held"], "5.00")
        self.assertEqual(fields(till("CASBOOK.PAY s EUR DEBIT shop 1 CREDIT bank 1 BALANCING DEBIT"))["amount"], "0.00")

    def test_the_holds_of_a_list_count_towards_the_quota(self) -> None:
        wire = self.log_in("careful")
        holds = [f"HOLD h{n} DEBIT bank 1 TTL forever" for n in range(3)]
        self.assert_refused(wire("CASBOOK.PAYLINKED EUR " + " ".join(holds)), "quota_exceeded")
        for _ in range(2):
            self.assertEqual(len(wire("CASBOOK.PAYLINKED EUR " + " ".join(holds[:2]))), 2)
        self.assert_refused(wire("CASBOOK." + holds[2].replace("h2", "h2 EUR")), "quota_exceeded")

    def test_options_of_another_kind_are_refused_by_name(self) -> None:
        pay = "DEBIT bank 1 CREDIT alice 1"
        for request, words in ((f"PAYLINKED EUR PAYMENT p {pay} TTL 5", "ttl: expected none in a payment"),
                               (f"PAYLINKED EUR PAYMENT p {pay} AMOUNT 5", "amount: expected none"),
                               (f"PAY p EUR {pay} CLOSE", "only a balancing payment"),
                               (f"PAY p EUR {pay} BALANCING both", "DEBIT or CREDIT"),
                               ("PAY p EUR DEBIT bank ALL CREDIT alice ALL", "amount"),
                               ("CHANGEHOLD c EUR AMOUNT 1", "the ID of the hold is missing"),
                               ("VOID h CODE 1", "without OF")):
            with self.subTest(request):
                self.assert_refused(self.redis("CASBOOK." + request), "bad_argument.*" + words)
        self.assertEqual(self.available("alice"), "0.00")


class OldRecords(Case):
    def test_amounts_and_originals_come_from_the_journal_once_the_ring_has_lost_them(self) -> None:
        host = Host(self).start()
        host.open_accounts()
        wire = host.start_gateway().connect()
        for name, amount in ("a", 3), ("b", 4):
            wire(f"CASBOOK.PAY {name} EUR DEBIT bank {amount} CREDIT alice {amount}")
        sweep = "DEBIT alice ALL CREDIT shop ALL BALANCING DEBIT"
        wire(f"CASBOOK.PAY s EUR {sweep}")
        wire("CASBOOK.PAY more EUR DEBIT bank 50 CREDIT alice 50")
        host.reboot()
        gateway = host.start_gateway("--socket", "none")
        wire = gateway.connect()
        self.assertEqual(fields(wire(f"CASBOOK.PAY s EUR {sweep}"))["amount"], "7.00")
        for book in host, url_of(gateway):
            self.assertEqual(run_command("pay B --id s --debit alice --credit shop --balancing", book)["amount"], "7.00")
        receipts = wire("CASBOOK.PAYLINKED EUR REFUND ra OF a REFUND rb OF b REFUND rs OF s AMOUNT 1 BALANCES")
        self.assertEqual([fields(fields(each)["balances"])["alice"] for each in receipts], ["47.00", "43.00", "44.00"])

    def test_a_long_pipeline_gets_its_originals_in_few_reads_and_its_answers_in_order(self) -> None:
        host = Host(self)
        host.configure_table("arena", holds=4000)  # Otherwise, the refunds would have to wait for a spill.
        host.start()
        host.open_accounts()
        wire = host.start_gateway().connect()

        def pipeline(lines: list[str]) -> list[Any]:
            wire.send_bytes(b"".join(encode(*line.split()) for line in lines))
            return [wire.read() for _ in lines]

        def count_reads() -> int:
            return int(Path(f"/proc/{host.daemon.pid}/io").read_text().split("syscr:")[1].split()[0])

        sales = range(1, 1001)
        pipeline([f"CASBOOK.PAY s{n} EUR DEBIT bank {n} CREDIT alice {n}" for n in sales])
        host.reboot()
        wire = host.start_gateway("--socket", "none", "--users", write_users(self)).connect()
        reads = count_reads()
        answers = pipeline([line for n in reversed(sales) for line in (
            f"CASBOOK.REFUND r{n} EUR OF s{n} BALANCES", f"CASBOOK.REFUND again{n} EUR OF s{n}")])
        self.assertLess(count_reads() - reads, len(sales))
        for n, refund, again in zip(reversed(sales), answers[::2], answers[1::2]):
            self.assertEqual(fields(fields(refund)["balances"])["alice"], f"{n * (n - 1) // 2}.00")
            self.assert_refused(again, "refund_exceeded")

        found, missing, _, foreign = pipeline(["CASBOOK.PAYMENT s7", "CASBOOK.REFUND x EUR OF none", "AUTH till any",
                                               "CASBOOK.PAYMENT s8"])
        self.assertEqual(found, host.gateway.connect()("CASBOOK.PAYMENT s7"))
        self.assert_refused(missing, "payment_missing")
        self.assert_refused(foreign, "NOPERM")


class Cluster(ForwardingCase):
    def test_a_follower_forwards_the_whole_card_flow(self) -> None:
        gateway = self.followers()[0].start_gateway("--socket", "none", "--users", write_users(self))
        check_stay(self, gateway.connect(), "bank")


class Sharded(ClusterCase):
    def test_a_card_flow_works_in_one_slot_but_a_cross_group_sweep_fails(self) -> None:
        self.found("--users", write_users(self))
        check_stay(self, self.ask, BANK, f"{{{ALICE}}}")
        self.assert_refused(self.ask(f"CASBOOK.PAY far EUR DEBIT {BANK} 1 CREDIT {ALICE} 1 BALANCING DEBIT"),
                            "balancing payment cannot cross groups")
        self.assert_refused(self.ask(f"CASBOOK.PAYLINKED EUR HOLD h1 DEBIT {BANK} 1 TTL 5 HOLD h2 DEBIT {SHOP} 1 TTL 5"),
                            "^CROSSSLOT")
