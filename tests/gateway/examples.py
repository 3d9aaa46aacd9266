"""The example services and the example payer, across failures."""
import contextlib
import http.client
import importlib.util
import json
import os
import shutil
import signal
import sys
import unittest
from typing import Any

from cases import HERE, WITH_CLIENTS, BookCase, GroupCase, needs_new_redis_py, needs_node
from harness.wire import fields
from scene import PATIENCE, Process, run

PAY_IN_A_LOOP = """
import itertools, pathlib, sys
from pay import Payments
payments = Payments(sys.argv[1:], None)
for number in itertools.count(1):
    payments.pay(f"order-{number}", "EUR", "bank", "alice", "1.00")
    print("paid", number, flush=True)
    if pathlib.Path("stop").exists():
        break
print("total", number, flush=True)
"""


def put(port: int, name: str, **order: Any) -> tuple[int, Any]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=2 * PATIENCE)) as web:
        web.request("PUT", f"/payments/{name}",
                    json.dumps({"ledger": "EUR", "from": "bank", "to": "alice", "amount": "2.50", **order}))
        response = web.getresponse()
        return response.status, json.load(response)


def check_service(case: GroupCase, *program: Any) -> None:
    port = int(Process(case, *program, 0, *case.endpoints, env=WITH_CLIENTS).expect(r"listening on (\d+)\n"))
    status, first = put(port, "a")
    case.assertEqual(status, 200, first)
    case.leader().kill()
    case.assertEqual(put(port, "b")[0], 200)
    case.assertEqual(put(port, "a"), (200, first))
    case.assertEqual(put(port, "a", amount="3"), (409, {"error": "payment_conflict"}))
    case.assertEqual(put(port, "a", amount="x"), (409, {"error": "bad_argument"}))
    case.assertEqual(put(port, "c", to="nobody"), (503, {"error": "account_missing"}))
    case.assertEqual(put(port, "c", amount=0.1)[0], 400)
    case.assertEqual(fields(case.ask_leader("CASBOOK.BALANCE alice"))["available"], "5.00")


@needs_new_redis_py
class PythonService(GroupCase):
    def test_pays_once(self) -> None:
        check_service(self, sys.executable, HERE / "../examples/payment_service.py")


@needs_node
class NodeService(GroupCase):
    def test_pays_once(self) -> None:
        check_service(self, "node", HERE / "../examples/payment_service.js")


@needs_node
class NodeCardService(BookCase):
    is_served = has_accounts = True

    def setUp(self) -> None:
        super().setUp()
        self.host.casbook("account open b fees --ledger EUR --min-available none")

    def start(self, scenario: str) -> Process:
        return Process(self, "node", HERE / "card_customers.js", scenario, self.host.gateway.endpoint,
                       env=WITH_CLIENTS, cwd=self.folder)

    def expect_success(self, customers: Process) -> None:
        self.assertEqual(customers.wait(PATIENCE), 0, customers.said())

    def restart_gateway(self) -> None:
        self.host.gateway.end()
        self.host.start_gateway(listen=self.host.gateway_endpoint)

    def restart_daemon(self) -> None:
        self.host.daemon.end()
        self.host.start()

    def reboot(self) -> None:
        self.host.kill()
        self.host.reboot()
        self.restart_gateway()

    def test_totals_are_exact_after_kills(self) -> None:
        self.restart_gateway()  # on the host's own address, where no other test can take the port
        customers = self.start("crowd")
        customers.expect("round done", 100)
        for fault in self.restart_gateway, self.restart_daemon, self.reboot:
            fault()
            customers.expect("round done", customers.count("round done") + 200)
        (self.folder / "stop").touch()
        self.expect_success(customers)
        rounds = customers.count("round done")
        for account, change in ("bank", -50), ("shop", 49), ("fees", 1), ("alice", 0):
            balance = self.host.ask_one(f"balance b {account}")
            self.assertEqual((balance["available"], balance["held"]), (f"{change * rounds}.00", "0.00"))

    def test_only_a_refusal_that_settles_the_id_is_a_decline(self) -> None:
        self.expect_success(self.start("refusals"))

    def test_a_call_without_a_reply_is_unresolved_at_its_deadline(self) -> None:
        self.host.daemon.pause()
        self.expect_success(self.start("deadline"))
        self.host.daemon.send_signal(signal.SIGCONT)
        self.gateway.end()
        self.expect_success(self.start("deadline"))


def check_payer(case: GroupCase, env: dict[str, str]) -> None:
    shutil.copy(HERE / "../examples/pay.py", case.folder)
    payer = Process(case, sys.executable, "-B", "-c", PAY_IN_A_LOOP, *case.endpoints, env=env, cwd=case.folder)
    payer.expect("paid", 20)
    case.leader().kill()
    payer.expect("paid", payer.count("paid") + 20)
    (case.folder / "stop").touch()
    total = payer.expect(r"total (\d+)\n")
    case.assertEqual(fields(case.ask_leader("CASBOOK.BALANCE alice"))["available"], f"{total}.00")
    env = {**env, "GATEWAYS": " ".join(case.endpoints)}
    for order, answer in (("order-1 EUR bank alice 1.00", "paid, replayed = 1"),
                          ("order-1 EUR bank alice 3.00", "look the ID up: payment_conflict"),
                          ("order-1 EUR bank alice x", "look the ID up: bad_argument"),
                          ("large EUR alice bank 9999999", "refused: insufficient_available"),
                          ("lost EUR bank nobody 1.00", "unresolved: CASBOOK account_missing")):
        case.assertIn(answer, run(sys.executable, case.folder / "pay.py", *order.split(), env=env).stdout)


@needs_new_redis_py
class Payer(GroupCase):
    def test_pays_once(self) -> None:
        check_payer(self, WITH_CLIENTS)


@unittest.skipUnless(importlib.util.find_spec("redis"), "python3-redis is missing")
class PayerOnDebian(GroupCase):
    def test_pays_once(self) -> None:
        check_payer(self, dict(os.environ))
