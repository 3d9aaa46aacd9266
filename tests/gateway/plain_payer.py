"""Pays and locks through one address by redis-py in plain mode, and prints each round."""
import itertools
import sys
import time

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

client = redis.Redis.from_url(f"redis://{sys.argv[1]}", retry=Retry(ConstantBackoff(0.05), 500),
                              retry_on_error=[redis.ConnectionError])
for number in itertools.count():
    client.execute_command("CASBOOK.PAY", f"python-{number}", "EUR", "DEBIT", "bank", 1, "CREDIT", "alice", 1)
    assert b"executed" in client.execute_command("CASBOOK.PAYMENT", f"python-{number}")
    client.set(f"python-{number}", "mine", nx=True, px=60000)
    assert client.get(f"python-{number}") == b"mine"
    print("paid", number, flush=True)
    time.sleep(0.01)
