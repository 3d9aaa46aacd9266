"""Reads how much processor time, memory and disk a server has used."""
import contextlib
import os
import re
from pathlib import Path
from typing import NamedTuple


class Usage(NamedTuple):
    cpu_seconds: float
    written_bytes: int


def read_field(pid: int, file: str, key: str) -> int:
    (value,) = re.findall(rf"^{key}:\s*(\d+)", Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)
    return int(value)


def read_usage(pid: int) -> Usage:
    ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return Usage(sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), read_field(pid, "io", "write_bytes"))


def read_private_bytes(pid: int) -> int:
    return read_field(pid, "status", "RssAnon") * 1024


def count_allocated_bytes(folder: Path) -> int:
    """Counts a file with several links once, and skips files that a server deletes meanwhile."""
    sizes = {}
    for file in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            status = file.stat()
            sizes[status.st_ino] = status.st_blocks * 512
    return sum(sizes.values())
