"""A payer on casbook's gateway that also follows a failover with redis-py before 4.5.5.

    GATEWAYS="10.0.0.1:7379 10.0.0.2:7379 10.0.0.3:7379" python3 pay.py order-17 EUR bank alice 2.50
"""
import logging
import os
import sys
import time
from typing import Any, Optional

from redis import Redis
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import AuthenticationError, NoPermissionError, RedisError

logging.getLogger("redis").addHandler(logging.NullHandler())  # redis-py 4 would print every error


class Refused(Exception):
    """The book has refused the payment, and a retry would get the same reply."""


class Unresolved(Exception):
    """The payment may have been made. Send it again later with the same ID."""


class MustLookUp(Unresolved):
    """A retry will not tell whether this ID moved money. Look it up before you use another ID."""


class Payments:
    def __init__(self, gateways: list[str], password: Optional[str]) -> None:
        self.gateways = [gateway.rsplit(":", 1) for gateway in gateways]
        self.password = password
        self.client: Any = None

    def send(self, *request: str) -> Any:
        if self.client is None:
            nodes = [ClusterNode(host, int(port)) for host, port in self.gateways]
            # The socket's timeout must be longer than the gateway's, which is 5 seconds.
            self.client = RedisCluster(startup_nodes=nodes, password=self.password, decode_responses=True,
                                       socket_connect_timeout=2, socket_timeout=10)
        return self.client.execute_command(*request)

    def check_login(self) -> None:
        """Stops at WRONGPASS and NOAUTH, which RedisCluster can report as an unreachable cluster."""
        for host, port in self.gateways:
            try:
                Redis(host, int(port), password=self.password, socket_timeout=2).ping()
            except RedisError as error:
                if isinstance(error, AuthenticationError) or "WRONGPASS" in str(error):
                    raise Unresolved(f"cannot log in: {error}") from error

    def pay(self, payment_id: str, ledger: str, payer: str, payee: str, amount: str) -> dict[str, Any]:
        deadline = time.monotonic() + 60
        pause = 0.05
        while True:
            try:
                reply = self.send("CASBOOK.PAY", payment_id, ledger, "DEBIT", payer, amount, "CREDIT", payee, amount)
                return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2]))
            except Exception as error:  # during a failover, redis-py raises more than RedisError
                words = str(error).split()
                retry = words[2] if words[:1] == ["CASBOOK"] else None
                if retry and words[1] in ("payment_conflict", "payment_too_old", "bad_argument"):
                    raise MustLookUp(words[1]) from error
                if retry == "retry=never":
                    raise Refused(words[1]) from error
                needs_change = retry == "retry=after_change" or isinstance(error, NoPermissionError)
                if needs_change or time.monotonic() > deadline:
                    raise Unresolved(str(error)) from error
            if self.client is None:
                self.check_login()
            self.client = None  # reconnect, and look the leader up again
            time.sleep(pause)
            pause = min(2 * pause, 1)


if __name__ == "__main__":
    payments = Payments(os.environ["GATEWAYS"].split(), os.environ.get("REDISCLI_AUTH"))
    try:
        print("paid, replayed =", payments.pay(*sys.argv[1:])["replayed"])
    except Refused as refusal:
        print("refused:", refusal)
    except MustLookUp as problem:
        print("look the ID up:", problem)
    except Unresolved as problem:
        print("unresolved:", problem)
