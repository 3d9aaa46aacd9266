"""Pays by RedisCluster, which finds the payer's group by itself, and prints each payment that it can look up."""
import sys
import time
from typing import Any

from redis.cluster import RedisCluster

cluster = RedisCluster.from_url(f"redis://{sys.argv[1]}")


def ask(*words: object) -> Any:
    try:
        return cluster.execute_command(*words)
    except AttributeError:  # redis-py's answer to an ASK for a group that had no slot when it last looked
        cluster.nodes_manager.initialize()
        return cluster.execute_command(*words)


for number in range(3000):
    ask("CASBOOK.PAY", f"python-{number}", "EUR", "DEBIT", "bank", 1, "CREDIT", "alice", 1)
    assert b"executed" in ask("CASBOOK.PAYMENT", f"python-{number}", "ACCOUNT", "bank")
    print("paid", number, flush=True)
    time.sleep(0.02)
