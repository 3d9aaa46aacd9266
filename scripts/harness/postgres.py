"""Runs a PostgreSQL server that listens only on a socket in its own folder."""
import glob
import os
import shutil
import signal
from pathlib import Path
from typing import Any

from .process import Process, run
from .workspace import Owner, make_folder


def find_initdb() -> str | None:
    return next(filter(None, map(shutil.which, ["initdb", *sorted(glob.glob("/usr/lib/postgresql/*/bin/initdb"))])), None)


class PostgresServer:
    def __init__(self, owner: Owner, initdb: str, parent: Path | str = "/dev/shm", buffers: str = "16MB") -> None:
        """Keeps the data below `parent`, which every user must be able to reach."""
        self._programs, self._owner, self._buffers = os.path.dirname(os.path.realpath(initdb)), owner, buffers
        self._data = make_folder(owner, parent)
        self._as: dict[str, Any] = {"cwd": "/"}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            os.chown(self._data, 65534, 65534)
            self._as.update(user=65534, group=65534)
        run(initdb, "--no-sync", "--no-locale", "-EUTF8", "-Atrust", "-Ufeed", self._data, **self._as)
        self.socket_folder = self._data
        self.url = f"postgresql://feed@/postgres?host={self._data}&port=5432"
        self.start()

    def start(self) -> None:
        """It answers before it has written, and so loses its last commits in a crash."""
        self.server = Process(self._owner, f"{self._programs}/postgres", "-D", self._data, "-k", self._data,
                              "--listen_addresses=", "--port=5432", "--synchronous_commit=off",
                              f"--shared_buffers={self._buffers}", "--lc_messages=C", **self._as)
        self._owner.addCleanup(self.crash)
        self.server.await_words("ready to accept")

    def crash(self) -> None:
        """All its processes end without writing. After SIGKILL they would leave shared memory behind."""
        self.server.end(signal.SIGQUIT)

    def sql(self, text: str, code: int | None = 0, **options: Any) -> list[str]:
        """Runs the text in the schema casbook, and returns the rows."""
        return run(f"{self._programs}/psql", "-XAtq", "-F ", self.url, "-c", text, code=code,
                   env={"PGOPTIONS": "-csearch_path=casbook"}, **options).stdout.splitlines()
