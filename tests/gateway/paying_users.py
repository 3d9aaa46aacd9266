"""Each payment records the user who made it."""
import csv
import json

from cases import BookCase, payment
from forwarding import ForwardingCase
from groups import ALICE, BANK, BOB, ClusterCase
from harness.wire import fields
from holding_quotas import log_in
from scene import until

LONGEST = "u" * 64
# Each record of the account alice, as (kind, ID).
RECORDS = [("payment", "plain"), ("payment", "b1"), ("payment", "b2"), ("payment", "l1"), ("payment", "l2"),
           ("hold", "h1"), ("capture", "c"), ("hold", "h2"), ("hold_void", "h2"), ("refund", "r")]


def write_users(case):
    users = case.folder / "users"
    users.write_text("".join(f"{name} nopass pay read cluster\n" for name in ("till", "default", LONGEST)))
    return users


def send_each_kind(wire):
    for request in (payment("plain", "9"), "CASBOOK.PAYBATCH EUR 2 b1 bank alice 1 b2 bank alice 1",
                    "CASBOOK.PAYLINKED EUR PAYMENT l1 DEBIT bank 1 CREDIT alice 1 PAYMENT l2 DEBIT alice 1 CREDIT shop 1",
                    "CASBOOK.HOLD h1 EUR DEBIT alice 1 TTL forever", "CASBOOK.CAPTURE c EUR OF h1 DEBIT alice 1 CREDIT shop 1",
                    "CASBOOK.HOLD h2 EUR DEBIT alice 1 TTL forever", "CASBOOK.VOID h2", "CASBOOK.REFUND r EUR OF b1"):
        reply = wire(request)
        assert isinstance(reply, list), reply


def users_of(lines):
    return [(line["kind"], line["id"], line["user"]) for line in map(fields, lines)]


def made_by(user):
    return [(kind, id, user) for kind, id in RECORDS]


class OneHost(BookCase):
    has_accounts = is_served = True

    def setUp(self):
        super().setUp()
        self.named = self.another_gateway("--users", write_users(self))
        self.till = log_in(self.named)

    def test_every_reader_of_the_history_shows_the_user(self):
        send_each_kind(self.till)
        self.host.casbook("resize b --accounts 5000")
        self.host.casbook("pay b --id local --debit bank --credit shop --amount 1")
        self.assertEqual(users_of(fields(self.till("CASBOOK.STATEMENT alice"))["payments"]), made_by("till"))
        self.assertEqual(users_of(fields(self.till("CASBOOK.FOLLOW 0"))["payments"])[-1], ("payment", "local", ""))
        self.assertEqual(fields(self.till("CASBOOK.PAYMENT plain"))["user"], "till")
        self.assertEqual(self.host.ask_one("payment show b c")["user"], "till")
        self.assertNotIn("user", self.host.ask_one("payment show b local"))
        self.assertEqual([line["user"] for line in self.host.ask("statement b alice")[1:-1]], ["till"] * len(RECORDS))
        exported = csv.DictReader(self.host.casbook("payment search b --csv").splitlines())
        self.assertEqual([(row["payment_kind"], row["payment_id"], row["user"]) for row in exported],
                         [*made_by("till"), ("payment", "local", "")])
        with self.host.open_client() as client:
            self.assertEqual([client.find_payment(id).user for id in ("l2", "local")], ["till", ""])
        lines = [json.loads(line) for line in self.host.casbook("feed b --to - --once").splitlines()]
        self.assertEqual({line["made_by"] for line in lines if "made_by" in line and line["id"] != "local"}, {"till"})
        self.assertEqual([line["ended_by"] for line in lines if "ended_by" in line], ["till", "till"])

    def test_a_retry_by_another_user_keeps_the_first(self):
        request = payment("p") + " USERDATA 1 18446744073709551615"
        first = fields(self.till(request))
        self.assertEqual(fields(log_in(self.named, LONGEST)(request)), {**first, "replayed": 1})
        record = fields(self.till("CASBOOK.PAYMENT p"))
        self.assertEqual((record["user"], record["user_data"]), ("till", ["1", "18446744073709551615"]))
        self.assert_refused(self.till(payment("p")), "payment_conflict")
        self.assert_refused(self.till(payment("q") + " USERDATA 1 -1"), "USERDATA: expected")

    def test_a_refusal_names_its_user_and_a_full_list_still_fits(self):
        wire = log_in(self.named, LONGEST)
        self.assert_refused(wire(payment("poor", payer="alice", payee="shop")), "insufficient_available")
        members = " ".join(f"PAYMENT {f'member-{n}':x>40} DEBIT bank 1 CREDIT shop 1" for n in range(32))
        self.assertEqual(len(wire("CASBOOK.PAYLINKED EUR " + members)), 32)
        self.assertEqual([fields(wire("CASBOOK.PAYMENT", id))["user"] for id in ("poor", f"{'member-31':x>40}")],
                         [LONGEST] * 2)


class InCluster(ForwardingCase):
    def test_a_forwarded_payment_has_its_user_on_every_host(self):
        send_each_kind(log_in(self.followers()[0].start_gateway("--socket", "none", "--users", write_users(self))))
        for host in self.hosts:
            self.assertEqual(users_of(host.gateway.connect()("CASBOOK.HISTORY alice")), made_by("till"))


class InGroups(ClusterCase):
    def test_both_groups_record_the_user_of_a_payment_across_groups(self):
        self.found("--users", write_users(self))
        fields(log_in(self.two.gateway, LONGEST)(f"{payment('p', payer=BANK, payee=ALICE)} REFERENCE {'r' * 140}"))
        self.assert_refused(log_in(self.one.gateway)(payment("q", payer=ALICE, payee=f"{{{BOB}}}none")), "payee_missing")
        until(lambda: self.funds(BANK) == "-1.00/0.00")
        self.assertEqual(users_of(self.ask(f"CASBOOK.HISTORY {BANK}")), [("payment", "p", LONGEST)])
        self.assertEqual(users_of(self.ask(f"CASBOOK.HISTORY {ALICE}")), [("payment", "p", LONGEST)])
        self.assertEqual(fields(self.ask(f"CASBOOK.HISTORY {ALICE}")[0])["reference"], "r" * 140)
