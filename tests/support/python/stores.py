"""A PostgreSQL and a Redis of the test's own."""
import json
import os
from typing import Any

from scene import REDIS_PORT, Process, Scene, need, own_address, run, until
from harness.postgres import PostgresServer, find_initdb


class Postgres(PostgresServer):
    def __init__(self, scene: Scene) -> None:
        super().__init__(scene, find_initdb() or need("initdb"))

    def await_payments(self, count: int, feed: Process) -> None:
        """Waits until the schema casbook has that many payments, each of them once."""
        until(lambda: self.sql("SELECT count(*), count(DISTINCT id) FROM payments", None) == [f"{count} {count}"],
              feed.said)


class Redis:
    PASSWORD = "p@ss/word"

    def __init__(self, scene: Scene, *options: object) -> None:
        self._scene, self.address = scene, own_address()
        self._options = options
        self.url = f"redis://:p%40ss%2Fword@{self.address}:{REDIS_PORT}/3"
        self.start()

    def start(self) -> None:
        self.server = Process(self._scene, need("redis-server"), "--bind", self.address, "--port", REDIS_PORT,
                              "--save", "", "--dir", self._scene.folder, "--requirepass", self.PASSWORD,
                              *self._options)
        self.server.await_words("Ready to accept")

    def call(self, *words: object) -> Any:
        return json.loads(run("redis-cli", "-h", self.address, "-p", REDIS_PORT, "-n", 3, "--json", *words,
                              env={**os.environ, "REDISCLI_AUTH": self.PASSWORD}).stdout)

    def await_balance(self, account: str, available: str, held: str = "0.00") -> None:
        key = f"casbook:till:balance:{account}"
        until(lambda: self.call("HMGET", key, "available", "held") == [available, held],
              lambda: self.call("HGETALL", key))
