"""The payment services of tests/examples, across a failover."""
import contextlib
import http.client
import json
import sys
from typing import Any

from cases import HERE, WITH_CLIENTS, GroupCase, needs_new_redis_py, needs_node
from harness.wire import fields
from scene import PATIENCE, Process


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
    case.assertEqual(put(port, "a", amount="3"), (422, {"error": "payment_conflict"}))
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
