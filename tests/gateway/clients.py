"""Lock libraries as their manuals use them."""
import importlib.util
import sys
import unittest

from cases import CLIENTS, HERE, WITH_CLIENTS, BookCase, needs, needs_new_redis_py, needs_node
from scene import run


@needs("redis-cli")
class RedisCli(BookCase):
    def test_the_lock_of_the_redis_manual(self) -> None:
        script = self.folder / "unlock.lua"
        script.write_text('if redis.call("get",KEYS[1]) == ARGV[1] then\n    return redis.call("del",KEYS[1])\n'
                          'else\n    return 0\nend\n')
        for protocol in ("-2", "-3"):
            for line, printed in (("SET resource_name my_random_value NX PX 300000", "OK"),
                                  ("SET resource_name another NX PX 300000", ""),
                                  (f"--eval {script} resource_name , another", "0"),
                                  (f"--eval {script} resource_name , my_random_value", "1")):
                self.assertEqual(run("redis-cli", protocol, "-p", self.gateway.address[1], *line.split()).stdout.strip(),
                                 printed)


@unittest.skipUnless(importlib.util.find_spec("redis"), "python3-redis is missing")
class DebianRedisPy(BookCase):
    def test_lock(self) -> None:
        run(sys.executable, HERE / "redis_py_lock.py", f"redis://{self.gateway.endpoint}")


@needs_new_redis_py
class NewRedisPy(BookCase):
    is_served = True

    def test_lock_by_resp3(self) -> None:
        run(sys.executable, HERE / "redis_py_lock.py", f"redis://{self.gateway.endpoint}?protocol=3", env=WITH_CLIENTS)


@needs_node
class Redlock(BookCase):
    is_served = True

    def test_lock_by_ioredis(self) -> None:
        run("node", HERE / "redlock_lock.js", self.gateway.endpoint, env=WITH_CLIENTS)


@needs(CLIENTS / "hiredis_lock")
class Hiredis(BookCase):
    def test_lock(self) -> None:
        run(CLIENTS / "hiredis_lock", self.host.shm / "casbook-gateway.b.sock")
