"""redis-py's Lock and transactions, against the server at the URL given."""
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis

client = redis.Redis.from_url(sys.argv[1])

with client.lock("forever") as lock:
    assert lock.owned() and client.ttl("forever") == -1
    assert not client.lock("forever").acquire(blocking_timeout=0.05, sleep=0.01)
assert not lock.locked()

lock = client.lock("timed", timeout=1000)
assert lock.acquire(blocking=False)
assert lock.extend(100000) and client.ttl("timed") > 100000
assert lock.extend(500, replace_ttl=True) and client.ttl("timed") <= 500
assert lock.reacquire() and client.ttl("timed") > 500
client.set("timed", "another")
try:
    lock.release()
    sys.exit("released another's lock")
except redis.exceptions.LockNotOwnedError:
    pass

with client.pipeline() as pipe:
    pipe.watch("timed")
    assert pipe.get("timed") == b"another"
    pipe.multi()
    assert pipe.delete("timed").exists("timed").execute() == [1, 0]

count = 0


def increment(_: int) -> None:
    global count
    with client.lock("count", sleep=0.001):
        seen = count
        time.sleep(0.001)
        count = seen + 1


with ThreadPoolExecutor(4) as pool:
    list(pool.map(increment, range(60)))
assert count == 60
