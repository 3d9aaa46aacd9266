"""The extension that is built from native/. Answers are returned, and other outcomes are raised."""
from types import ModuleType
from typing import Any, NewType, Sequence

ClientHandle = NewType("ClientHandle", object)  # Its last reference closes the client.
LeaseHandle = NewType("LeaseHandle", object)  # Its last reference releases the lease.

INTERFACE: int

def open(bridge: ModuleType, opening: Sequence[object], main_thread: int, /) -> ClientHandle: ...
def close(client: ClientHandle, /) -> None: ...
def descriptor(client: ClientHandle, /) -> int: ...

def call(client: ClientHandle, request: Sequence[object], timeout: object, /) -> Any:
    """Waits without the GIL. An exception of a signal handler cancels the request."""

def submit(client: ClientHandle, request: Sequence[object] | LeaseHandle, timeout: object, tag: int, /) -> Any:
    """Returns Ellipsis if the request has not ended at once. Then take() or abandon() must follow.

    A lease in place of a request waits for its loss.
    """

def list_ended(client: ClientHandle, /) -> list[int]:
    """Clears the descriptor, and returns the tags of all outcomes that have not been taken yet."""

def take(client: ClientHandle, tag: int, /) -> Any: ...

def abandon(client: ClientHandle, tag: int, /) -> None:
    """Cancels the request if it is open. Its outcome is dropped by the next list_ended() at the latest."""

def read_lease(lease: LeaseHandle, /) -> tuple[str, float]:
    """Returns the name of the state, and the remaining seconds."""

def wait_for_loss(lease: LeaseHandle, wait_ms: int, /) -> bool:
    """Waits without the GIL, and runs no signal handlers."""
