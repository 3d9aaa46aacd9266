"""Ties the lifetime of folders and processes to a test or to a `with` block."""
import contextlib
import shutil
import tempfile
from pathlib import Path
from typing import Any, Callable, Protocol


class Owner(Protocol):
    """A Workspace, or a unittest.TestCase that has a folder. It runs its cleanups in reverse order."""

    folder: Path

    def addCleanup(self, function: Callable[[], Any], /) -> None: ...


def make_folder(owner: Owner, parent: Path | str) -> Path:
    """Creates a folder that the owner removes at its end."""
    folder = tempfile.mkdtemp(prefix="casbook-run-", dir=parent)
    owner.addCleanup(lambda: shutil.rmtree(folder, ignore_errors=True))
    return Path(folder).absolute()


class Workspace:
    """The owner for scripts. Logs, journals and the data of etcd are kept under `parent`."""

    def __init__(self, parent: Path | str) -> None:
        self._cleanups = contextlib.ExitStack()
        self.folder = make_folder(self, parent)

    def addCleanup(self, function: Callable[[], Any], /) -> None:
        self._cleanups.callback(function)

    def __enter__(self) -> "Workspace":
        return self

    def __exit__(self, *_: object) -> None:
        self._cleanups.close()
