"""An export through a gateway equals the one that is made on the book's host."""
import csv

from cases import CASBOOK, BookCase, payment, run_for_text
from harness.wire import fields


class Exports(BookCase):
    is_served = has_accounts = True

    def test_a_retry_names_the_refused_id(self):
        self.assert_refused(self.redis(payment("rent", payer="alice", payee="shop")), "insufficient_available")
        for request in payment("funds"), payment("rent~retry", payer="alice", payee="shop"):
            fields(self.redis(request))
        export = run_for_text(CASBOOK, "payment", "search", f"redis://{self.gateway.endpoint}", "--csv")
        rows = [(row["payment_id"], row["retry_of"]) for row in csv.DictReader(export.splitlines())]
        self.assertEqual(rows, [("funds", ""), ("rent~retry", "rent")])
        self.assertEqual(export, self.host.casbook("payment search b --csv"))
