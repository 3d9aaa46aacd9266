"""Tries for the locks 0, 1, 2, ... by RedisCluster, keeps what it gets, and prints each outcome."""
import sys
import time

from redis.backoff import ConstantBackoff
from redis.cluster import RedisCluster
from redis.retry import Retry

cluster = RedisCluster.from_url(f"redis://{sys.argv[1]}", retry=Retry(ConstantBackoff(0.1), 600))
for number in range(3000):
    lock = cluster.lock(f"lock:{number}", timeout=3600)
    won = lock.acquire(blocking=False, token="python") and lock.reacquire()
    print("won" if won else "lost", number, flush=True)
    time.sleep(0.03)
