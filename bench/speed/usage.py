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


def parse_stat(text: str) -> tuple[str, float]:
    """Returns the name and the CPU seconds in the file `stat` of a process or a thread."""
    head, _, rest = text.rpartition(")")
    return head.partition("(")[2], sum(map(int, rest.split()[11:13])) / os.sysconf("SC_CLK_TCK")


def read_usage(pid: int) -> Usage:
    _, seconds = parse_stat(Path(f"/proc/{pid}/stat").read_text())
    return Usage(seconds, read_field(pid, "io", "write_bytes"))


def read_private_bytes(pid: int) -> int:
    return read_field(pid, "status", "RssAnon") * 1024


def count_allocated_bytes(folder: Path, pattern: str = "**/*") -> int:
    """Counts a file with several links once, and skips files that a server deletes meanwhile."""
    sizes = {}
    for file in folder.glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            status = file.stat()
            sizes[status.st_ino] = status.st_blocks * 512
    return sum(sizes.values())
