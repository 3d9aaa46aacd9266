"""CASBOOK.PAY and the other commands on money."""
from cases import BookCase, payment
from harness.wire import fields


class Payments(BookCase):
    is_served = has_accounts = True

    def test_an_id_pays_once_through_the_gateway_and_the_command(self) -> None:
        first = fields(self.redis(payment("p", "12.5")))
        self.assertEqual((first["replayed"], first["level"]), (0, "durable"))
        self.assertEqual(fields(self.redis(payment("p", "12.50"))), {**first, "replayed": 1})
        by_command = self.host.ask_one("pay b --id p --debit bank --credit alice --amount 12.50 --ledger EUR")
        self.assertEqual(by_command["position"], first["position"])
        self.assert_refused(self.redis(payment("p", "13")), "^CASBOOK payment_conflict retry=never")
        self.assertEqual(self.available("alice"), "12.50")

    def test_refusals_name_their_code_and_when_to_send_again(self) -> None:
        for request, error in (
                (payment("p", "1", "alice", "shop"), r"insufficient_available retry=never position=\d+ posting=0 - "),
                (payment("p", "1", "alice", "shop"), r"insufficient_available retry=never position=\d+ replayed=1"),
                (payment("q", payee="nobody"), "account_missing retry=after_change posting=1"),
                (payment("q").replace("EUR", "USD"), "ledger_missing"),
                (payment("q") + " LEVEL quorum", "bad_argument.*memory, durable or best"),
                (payment("q", "0.001"), "bad_argument retry=never.*0.001"),
                (payment("q", "-1"), "bad_argument"),
                (payment("q" * 129), "bad_argument.*payment id"),
                (payment("q") + " DEBIT bank 1", "bad_argument.*debits must equal"),
                (payment("q") + " DEBIT bank 1" * 7, "bad_argument.*at most 8"),
                (payment("q") + " GUARD k", "bad_argument.*GUARD"),
                (payment("q") + " TTL 5", "bad_argument.*TTL"),
                (payment("q") + " CODE 1 CODE 2", "bad_argument.*once"),
                (payment("q") + " REFERENCE " + "r" * 141, "bad_argument.*140"),
                ("CASBOOK.HOLD q EUR DEBIT bank 1", "bad_argument.*ttl"),
                ("CASBOOK.PAYMENT q", 'payment_missing.*"q"'),
        ):
            self.assert_refused(self.redis(request), "^CASBOOK " + error)
        self.assertEqual(fields(self.redis("CASBOOK.PAYMENT p"))["outcome"], "insufficient_available")
        self.assertEqual(self.available("bank"), "0.00")

    def test_refusals_name_the_account(self) -> None:
        self.host.casbook("ledger open b JPY --scale 0")
        for request, cause in ((payment("p", "1", "alice", "shop"), 'debit account "alice"'),
                               (payment("p", "1", "alice", "shop"), 'replayed=1.*debit account "alice"'),
                               (payment("q", payee="nobody"), 'credit account "nobody"'),
                               (payment("q").replace("EUR", "JPY"), 'account "bank" is not in ledger "JPY"')):
            self.assert_refused(self.redis(request), cause)

    def test_each_amount_has_the_decimals_of_its_ledger(self) -> None:
        for line in ("ledger open b JPY --scale 0", "account open b x --ledger JPY --min-available none", "account open b y --ledger JPY"):
            self.host.casbook(line)
        self.redis(payment("fx") + " LEDGER JPY DEBIT x 160 CREDIT y 160 CODE 7 REFERENCE rent")
        shown = fields(self.redis("CASBOOK.PAYMENT fx"))
        self.assertEqual((shown["code"], shown["reference"], shown["postings"][1:3]),
                         (7, "rent", [["credit", "alice", "1.00", "EUR"], ["debit", "x", "160", "JPY"]]))
        self.assert_refused(self.redis(payment("p", "1", "x", "y")), "ledger_mismatch")
        self.redis("CASBOOK.PAY yen JPY DEBIT x 500 CREDIT y 500")
        self.assert_refused(self.redis("CASBOOK.REFUND r EUR OF yen AMOUNT 1"), "ledger_mismatch")

    def test_a_stale_holder_cannot_pay_but_gets_its_first_answer(self) -> None:
        self.redis("SET job me NX")
        guard = " GUARD job " + self.redis("CASBOOK.TOKEN job me")
        self.assertEqual(fields(self.redis(payment(1) + guard))["replayed"], 0)
        for change in ("SET job other", "DEL job"):
            self.redis(change)
            self.assert_refused(self.redis(payment(2) + guard), "^CASBOOK lease_(superseded|missing)")
            self.assertEqual(fields(self.redis(payment(1) + guard))["replayed"], 1)

    def test_holds_are_captured_voided_and_refunded_once(self) -> None:
        self.redis(payment("in", "100"))
        for request, balance in (("HOLD h EUR DEBIT alice 30 TTL 3600000", ("70.00", "30.00")),
                                 ("HOLD g EUR DEBIT alice 5 TTL forever", ("65.00", "35.00")),
                                 ("CAPTURE c EUR OF h DEBIT alice 20 CREDIT shop 20", ("75.00", "5.00")),
                                 ("VOID g", ("80.00", "0.00")),
                                 ("REFUND r EUR OF c AMOUNT 1.50", ("81.50", "0.00")),
                                 ("REFUND s EUR OF c DEBIT shop 1 CREDIT alice 1", ("82.50", "0.00")),
                                 ("REFUND t EUR OF c", ("100.00", "0.00"))):
            self.assertEqual([fields(self.redis("CASBOOK." + request))["replayed"] for _ in range(2)], [0, 1])
            now = fields(self.redis("CASBOOK.BALANCE alice"))
            self.assertEqual((now["available"], now["held"]), balance)
        self.assert_refused(self.redis("CASBOOK.VOID h"), "hold_ended")
        self.assert_refused(self.redis("CASBOOK.REFUND u EUR OF c AMOUNT 1"), "refund_exceeded")
        self.assert_refused(self.redis("CASBOOK.REFUND u EUR OF nothing"), "payment_missing")
        self.assertEqual([fields(line)["kind"] for line in self.redis("CASBOOK.HISTORY alice COUNT 6")],
                         ["payment", "hold", "hold", "capture", "hold_void", "refund"])

    def test_records_evicted_from_the_ring_are_read_from_the_journal(self) -> None:
        first, *_ = [fields(self.redis(payment(n)))["position"] for n in (1, 2, 3)]
        page = [fields(line) for line in self.redis(f"CASBOOK.HISTORY alice SINCE {first}")]
        self.assertEqual([(line["id"], line["change"], line["available"]) for line in page],
                         [("2", "1.00", "2.00"), ("3", "1.00", "3.00")])
        for _ in range(40):
            self.redis.send_bytes(b"SET k v\nDEL k\n" * 250)
            self.assertEqual([self.redis.read() for _ in range(500)][-1], 1)
        self.assertEqual([fields(line) for line in self.redis(f"CASBOOK.HISTORY alice SINCE {first}")], page)
        self.assertEqual(fields(self.redis("CASBOOK.PAYMENT 1"))["postings"][0], ["debit", "bank", "1.00", "EUR"])
        self.assertEqual([fields(self.redis("CASBOOK.REFUND r EUR OF 1"))["replayed"] for _ in range(2)], [0, 1])
        self.assertEqual(self.available("alice"), "2.00")
