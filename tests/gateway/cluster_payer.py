"""Pays by RedisCluster, which finds the payer's group by itself, and prints each payment that it can look up."""
import sys
import time

from redis.cluster import RedisCluster

cluster = RedisCluster.from_url(f"redis://{sys.argv[1]}")
for number in range(3000):
    cluster.execute_command("CASBOOK.PAY", f"python-{number}", "EUR", "DEBIT", "bank", 1, "CREDIT", "alice", 1)
    assert b"executed" in cluster.execute_command("CASBOOK.PAYMENT", f"python-{number}", "ACCOUNT", "bank")
    print("paid", number, flush=True)
    time.sleep(0.02)
