"""Leaves in a journal what a power failure leaves of a write."""
import os
import struct
from pathlib import Path

from scene import Group, Host, until

BLOCK = 4096


def find_end(host: Host) -> tuple[int, Path, int]:
    """Returns the index, the file and the offset of the next entry."""
    segment = max(host.journal.glob("segment-*"))
    image = segment.read_bytes()
    index, offset = struct.unpack_from("<Q", image, 48)[0], BLOCK
    while image[offset:offset + 4] == b"CJBE":
        offset += -(-struct.unpack_from("<I", image, offset + 4)[0] // BLOCK) * BLOCK
        index += 1
    return index, segment, offset


def kill_with_equal_logs(group: Group) -> None:
    def are_equal() -> bool:
        return len({find_end(host)[0] for host in group}) == 1

    # An entry can arrive between the comparison and the kill.
    while until(are_equal):
        for host in group:
            host.daemon.end()
        if are_equal():
            return
        for host in group:
            host.start()


def tear_next_entry(host: Host) -> None:
    """Writes the first bytes of an entry after the last one. The daemon must not be running."""
    index, segment, offset = find_end(host)
    with segment.open("r+b") as file:
        os.pwrite(file.fileno(), struct.pack("<4sIQ", b"CJBE", 2000, index), offset)
