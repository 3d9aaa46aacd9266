"""A payment service on casbook's gateway, with redis-py 4.5.5 or later.

    python3 payment_service.py 8080 10.0.0.1:7379 10.0.0.2:7379 10.0.0.3:7379
    curl -X PUT localhost:8080/payments/order-17 -d '{"ledger":"EUR","from":"bank","to":"alice","amount":"2.50"}'
"""
import json
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

gateways = [ClusterNode(host, int(port)) for host, port in (word.rsplit(":", 1) for word in sys.argv[2:])]
book = RedisCluster(startup_nodes=gateways, decode_responses=True, socket_timeout=10)


def pay(payment_id: str, ledger: str, payer: str, payee: str, amount: str) -> tuple[int, dict[str, str]]:
    """Retries with the same payment ID, the idempotency key, until the result is final or 60 s have passed."""
    deadline, pause = time.monotonic() + 60, 0.05
    while time.monotonic() < deadline:
        try:
            receipt = book.execute_command("CASBOOK.PAY", payment_id, ledger,
                                           "DEBIT", payer, amount, "CREDIT", payee, amount)
            fields = receipt if isinstance(receipt, dict) else dict(zip(receipt[::2], receipt[1::2]))
            return 200, {"position": fields["position"]}
        except (RedisError, RedisClusterException) as error:
            words = str(error).split()
            if words[:1] == ["CASBOOK"] and words[2] != "retry=now":
                if words[1] in ("payment_conflict", "payment_too_old", "bad_argument"):
                    # None means that nothing was paid. The caller must look the ID up before it uses another one.
                    return 409, {"error": words[1]}
                # Only "never" is a refusal. Otherwise an earlier attempt, even a hidden one, may have paid.
                return (422 if words[2] == "retry=never" else 503), {"error": words[1]}
            print(error, file=sys.stderr)
        time.sleep(pause := min(2 * pause, 1))
    return 503, {"error": "outcome_unknown"}  # the caller must retry with the same ID


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        try:
            order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            words = [order[key] for key in ("ledger", "from", "to", "amount")]
        except (ValueError, KeyError, TypeError):
            words = [None]
        if all(isinstance(word, str) for word in words):  # money is never a float
            status, body = pay(self.path.removeprefix("/payments/"), *words)
        else:
            status, body = 400, {"error": "expected ledger, from, to and amount as strings"}
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
print("listening on", server.server_port, flush=True)
server.serve_forever()
