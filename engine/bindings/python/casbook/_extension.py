"""Loads the native extensions of the clients: the one that is installed with libcasbook, and the one in a wheel."""
from __future__ import annotations

import os
from functools import cache
from importlib.machinery import ExtensionFileLoader, ModuleSpec
from types import ModuleType
from typing import Any, NewType, Protocol, Sequence, cast

from . import _bridge, _library
from .errors import Error

ClientHandle = NewType("ClientHandle", object)  # Its last reference closes the client.
LeaseHandle = NewType("LeaseHandle", object)  # Its last reference releases the lease.

_INTERFACE = 3  # kInterface in native/module.cc
_NAME = "casbook._native"


class Extension(Protocol):
    """The module that is built from native/. Answers are returned, and other outcomes are raised.

    A handle is valid only for the extension that has returned it. In a forked child, call(), submit() and
    descriptor() first replace the client by one without the parent's leases and requests.
    """

    def open(self, bridge: ModuleType, opening: Sequence[object], main_thread: int, /) -> ClientHandle: ...

    def close(self, client: ClientHandle, /) -> None: ...

    def descriptor(self, client: ClientHandle, /) -> int: ...

    def call(self, client: ClientHandle, request: Sequence[object], timeout: object, /) -> Any:
        """Waits without the GIL. An exception of a signal handler cancels the request."""

    def submit(self, client: ClientHandle, request: Sequence[object] | LeaseHandle, timeout: object, tag: int,
               /) -> Any:
        """Returns Ellipsis if the request has not ended at once. Then take() or abandon() must follow.

        A lease in place of a request waits for its loss.
        """

    def list_ended(self, client: ClientHandle, /) -> list[int]:
        """Clears the descriptor, and returns the tags of all outcomes that have not been taken yet."""

    def take(self, client: ClientHandle, tag: int, /) -> Any: ...

    def abandon(self, client: ClientHandle, tag: int, /) -> None:
        """Cancels the request if it is open. Its outcome is dropped by the next list_ended() at the latest."""

    def read_lease(self, lease: LeaseHandle, /) -> tuple[str, float]:
        """Returns the name of the state, and the remaining seconds."""

    def release_soon(self, lease: LeaseHandle, /) -> None:
        """Has the client release the lease in the background. It never blocks, so a finalizer can call it."""

    def count_forks(self) -> int:
        """Returns a number that is higher in a forked child than in its parent."""

    def wait_for_loss(self, lease: LeaseHandle, wait_ms: int, /) -> bool:
        """Waits without the GIL, and runs no signal handlers."""


def open_client(book: object, options: Sequence[object]) -> tuple[Extension, ClientHandle]:
    """Opens the book with the first extension that loads and knows its format. Raises ImportError if none loads.

    A URL prefers the wheel's own extension, which no change of the host affects. A name prefers the installed one,
    which is upgraded together with the daemon.
    """
    candidates = [_load_installed] if _library.CHOSEN else [_load_installed, _load_bundled]
    if isinstance(book, str) and "://" in book:
        candidates.reverse()
    problems: list[str] = []
    misfit: Error | None = None
    for load in candidates:
        try:
            native = load()
            return native, native.open(_bridge, (book, *options), _bridge.find_main_thread())
        except ImportError as error:
            problems.append(str(error))
        except Error as error:
            if error.code not in ("format_older", "format_newer"):
                raise
            misfit = misfit or error
    raise misfit or ImportError("; ".join(problems))


@cache
def _load_bundled() -> Extension:
    return _import(_library.find_bundled_extension())


@cache
def _load_installed() -> Extension:
    return _import(_library.find_installed_extension())


def _import(path: str) -> Extension:
    import sysconfig

    if sysconfig.get_config_var("Py_GIL_DISABLED"):
        raise ImportError("casbook.Client does not support the free-threaded build of Python")
    if not os.path.exists(path):
        raise ImportError(f"casbook.Client needs {path}: install casbook from its packages, or build it again with "
                          "Python's headers installed (libpython3-dev)")
    loader = ExtensionFileLoader(_NAME, path)
    module = loader.create_module(ModuleSpec(_NAME, loader, origin=path))
    if module.INTERFACE != _INTERFACE:
        raise ImportError(f"{path} does not match this Python package: install the same release of both")
    return cast(Extension, module)
