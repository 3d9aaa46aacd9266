"""Makes a daemon hang at a chosen step, by keeping it from opening a file."""
import contextlib
import fcntl
import os
import signal

from scene import until


def try_lease(descriptor):
    with contextlib.suppress(BlockingIOError):
        fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        return True


@contextlib.contextmanager
def holding(path):
    """Other processes wait in open(), for at most 45 s. Yields a function that tells whether one has come."""
    signal.signal(signal.SIGIO, lambda *_: None)
    descriptor = os.open(path, os.O_RDONLY)
    try:
        until(lambda: try_lease(descriptor))
        yield lambda: fcntl.fcntl(descriptor, fcntl.F_GETLEASE) != fcntl.F_WRLCK
    finally:
        os.close(descriptor)
