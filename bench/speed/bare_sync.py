"""Times what no durable ledger can avoid: one block that is written past the page cache and synced."""
import mmap
import os
import time
from pathlib import Path
from statistics import median

BLOCK_BYTES = 4096
BLOCK_COUNT = 4096


def time_bare_sync_ms(folder: Path, seconds: float) -> float:
    """Returns the median. Like a segment of the journal, the file has been written once before."""
    assert seconds > 0
    times_ns: list[int] = []
    file = os.open(folder / "bare-sync", os.O_CREAT | os.O_EXCL | os.O_WRONLY | os.O_DIRECT, 0o600)
    try:
        with mmap.mmap(-1, BLOCK_COUNT * BLOCK_BYTES) as zeros, mmap.mmap(-1, BLOCK_BYTES) as block:
            os.write(file, zeros)
            os.fsync(file)
            block.write(os.urandom(BLOCK_BYTES))
            end = time.monotonic() + seconds
            while not times_ns or time.monotonic() < end:
                start_ns = time.monotonic_ns()
                os.pwrite(file, block, len(times_ns) % BLOCK_COUNT * BLOCK_BYTES)
                os.fdatasync(file)
                times_ns.append(time.monotonic_ns() - start_ns)
    finally:
        os.close(file)
    return median(times_ns) / 1e6
