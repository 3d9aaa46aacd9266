"""A PostgreSQL and a Redis of the test's own."""
import glob
import json
import os
import signal
from typing import Any

from scene import REDIS_PORT, Process, Scene, need, own_address, run, until


class Postgres:
    def __init__(self, scene: Scene) -> None:
        initdb = need("initdb", *sorted(glob.glob("/usr/lib/postgresql/*/bin/initdb")))
        self._programs, self._scene = os.path.dirname(os.path.realpath(initdb)), scene
        self._data = scene.make_folder("/dev/shm")
        self._as: dict[str, Any] = {"cwd": "/"}
        if os.geteuid() == 0:  # as which it does not run
            os.chown(self._data, 65534, 65534)
            self._as.update(user=65534, group=65534)
        run(initdb, "--no-sync", "--no-locale", "-EUTF8", "-Atrust", "-Ufeed", self._data, **self._as)
        self.socket_folder = self._data
        self.url = f"postgresql://feed@/postgres?host={self._data}&port=5432"
        self.start()

    def start(self) -> None:
        """It answers before it has written, and so loses its last commits in a crash."""
        self.server = Process(self._scene, f"{self._programs}/postgres", "-D", self._data, "-k", self._data,
                              "--listen_addresses=", "--port=5432", "--synchronous_commit=off",
                              "--shared_buffers=16MB", "--lc_messages=C", **self._as)
        self._scene.addCleanup(self.crash)
        self.server.await_words("ready to accept")

    def crash(self) -> None:
        """All its processes end without writing. After SIGKILL they would leave shared memory behind."""
        self.server.end(signal.SIGQUIT)

    def await_payments(self, count: int, feed: Process) -> None:
        """Waits until the schema casbook has that many payments, each of them once."""
        until(lambda: self.sql("SELECT count(*), count(DISTINCT id) FROM payments", None) == [f"{count} {count}"],
              feed.said)

    def sql(self, text: str, code: int | None = 0) -> list[str]:
        return run(f"{self._programs}/psql", "-XAtq", "-F ", self.url, "-c", text, code=code,
                   env={"PGOPTIONS": "-csearch_path=casbook"}).stdout.splitlines()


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
