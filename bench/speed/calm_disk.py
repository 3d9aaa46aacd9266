"""Waits until the disk has recovered from the previous measurement.

A virtual machine may return freed memory to its host in steps, which are about two seconds apart and stall its disk.
After the gigabytes of a TigerBeetle this lasts up to half a minute, and the next system would be blamed for it.
"""
import os
import sys
import tempfile
import time
from pathlib import Path

STALL_SECONDS = 0.02
CALM_SECONDS = 2.5
LIMIT_SECONDS = 60
PAUSE_SECONDS = 0.002


def await_calm_disk(folder: Path) -> None:
    """Returns when no small sync has stalled for a while. It warns and returns if that does not happen."""
    assert folder.is_dir()
    start = calm_since = time.monotonic()
    with tempfile.TemporaryFile(dir=folder) as file:
        while (before := time.monotonic()) < calm_since + CALM_SECONDS:
            if before > start + LIMIT_SECONDS:
                print("scripts/bench: the idle disk keeps stalling, which will show in the latencies", file=sys.stderr)
                return
            os.pwrite(file.fileno(), b"probe", 0)
            os.fdatasync(file.fileno())
            if (after := time.monotonic()) > before + STALL_SECONDS:
                calm_since = after
            time.sleep(PAUSE_SECONDS)
