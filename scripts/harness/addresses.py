"""Gives each server an address of its own in 127.0.0.0/8, so that concurrent runs can use the same ports."""
import itertools
import os

# These ports are below the range from which Linux chooses the ports of outgoing connections.
REDIS_PORT = 16379
DAEMON_PORT = 17400
GATEWAY_PORT = 17479
ETCD_PORT = 17481
ETCD_PEER_PORT = 17482
METRICS_PORT = 19464

_last_bytes = itertools.cycle(range(2, 255))


def own_address() -> str:
    """Returns a loopback address that is derived from this process's id. It repeats after 253 calls."""
    pid = os.getpid()
    return f"127.{1 + pid // 256 % 254}.{pid % 256}.{next(_last_bytes)}"
