#!/usr/bin/env python3
"""Runs a command, and meanwhile keeps the stack pages of some processes mapped.

When the kernel copies a stack for perf, it stops at the first page that was never touched. A large buffer that is
only partly used therefore hides all callers. Reading such a page maps it without changing it.
"""
import argparse
import contextlib
import os
import re
import subprocess
import sys
import time
from pathlib import Path

TOUCHED_BYTES = 256 << 10
PAUSE_SECONDS = 0.05  # The daemon starts a new thread for each background job.
# These are the main stack, and each anonymous mapping that directly follows a guard.
STACK = re.compile(r"^(\w+)-(\w+) .*\[stack\]$|-(\w+) ---p 0+ 00:00 .*\n\3-(\w+) rw-p 0+ 00:00", re.MULTILINE)


def touch_stacks(pid: int) -> None:
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for groups in STACK.findall(Path(f"/proc/{pid}/maps").read_text(errors="replace")):
            start, end = (int(group, 16) for group in groups if group)
            size = min(TOUCHED_BYTES, end - start)
            os.pread(memory.fileno(), size, end - size)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pids", help="separated by commas")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    with subprocess.Popen(options.command, close_fds=False) as command:
        while command.poll() is None:
            for pid in options.pids.split(","):
                with contextlib.suppress(OSError):  # The process has ended, or this user may not read it.
                    touch_stacks(int(pid))
            time.sleep(PAUSE_SECONDS)
    return command.returncode


if __name__ == "__main__":
    sys.exit(main())
