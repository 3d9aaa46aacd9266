#!/usr/bin/env python3
"""Prints "process PID NAME" for each process that has mapped a book's arena."""
import argparse
import contextlib
import os
import sys
from pathlib import Path


def has_mapped(process: Path, arena: os.stat_result) -> bool:
    """Compares device and inode, because the daemon maps an arena before it has its name."""
    file = [f"{os.major(arena.st_dev):02x}:{os.minor(arena.st_dev):02x}", str(arena.st_ino)]
    return any(line.split()[3:5] == file for line in (process / "maps").read_text(errors="replace").splitlines())


def name_process(process: Path) -> str:
    program = (process / "comm").read_text(errors="replace").strip()
    if program == "casbook-gateway":
        return "gateway"
    if program.startswith("casbook") and b"serve" in (process / "cmdline").read_bytes().split(b"\0"):
        return "daemon"
    return program


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("arena", type=Path)
    arena = parser.parse_args().arena
    if not os.path.isfile(arena):
        sys.exit(f"perf/flamegraph: there is no book at {arena}")
    status = arena.stat()
    lines = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # The process has ended, or belongs to another user.
            if has_mapped(process, status):
                lines.append(f"process {process.name} {name_process(process)}")
    if not lines:
        sys.exit(f"perf/flamegraph: this user can see no process that uses {arena}")
    print("\n".join(lines))


if __name__ == "__main__":
    main()
