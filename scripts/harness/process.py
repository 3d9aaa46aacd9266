"""Runs a command to its end, or starts a process that ends with its owner."""
import os
import re
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from .polling import PATIENCE, Failure, until
from .workspace import Owner


def run(*words: object, code: int | None = 0, timeout: float | None = 3 * PATIENCE,
        **options: Any) -> "subprocess.CompletedProcess[str]":
    """Runs a command, which must exit with `code` unless that is None. `options` are those of subprocess.run."""
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, errors="replace",
                          timeout=timeout, **options)
    if code not in (None, done.returncode):
        raise Failure(f"{words}: {done.returncode}\n{done.stdout}{done.stderr}")
    return done


class Process(subprocess.Popen[bytes]):
    """Leads a process group and writes to a file. The kernel kills it if the thread that started it ends."""

    def __init__(self, owner: Owner, *words: object, **options: Any) -> None:
        with tempfile.NamedTemporaryFile(dir=owner.folder, suffix=".log", delete=False) as log:
            self._log = Path(log.name)
            options = {"stdout": log, "stderr": log, **options}
            super().__init__(["setpriv", "--pdeathsig=KILL", *map(str, words)], start_new_session=True, **options)
        owner.addCleanup(self.end)

    def said(self) -> str:
        """Returns its output so far."""
        return self._log.read_text(errors="replace")

    def count(self, pattern: str) -> int:
        return len(re.findall(pattern, self.said()))

    def expect(self, pattern: str, times: int = 1) -> Any:
        """Waits until its output has that many matches, and returns the last one as re.findall does."""
        def describe() -> str:
            return f"no {pattern} in: {self.said()}"

        until(lambda: self.poll() is not None or self.count(pattern) >= times, describe)
        if self.count(pattern) < times:
            raise Failure(f"the process has ended with {self.returncode}; {describe()}")
        return re.findall(pattern, self.said())[-1]

    def await_words(self, words: str) -> None:
        self.expect(re.escape(words))

    def pause(self) -> None:
        """Sends SIGSTOP, and waits until the process has stopped."""
        self.send_signal(signal.SIGSTOP)
        os.waitpid(self.pid, os.WUNTRACED)

    def end(self, by: int = signal.SIGKILL) -> int:
        """Signals the process group if the process still runs, and returns the exit status."""
        if self.poll() is None:
            os.killpg(self.pid, by)
        return self.wait(PATIENCE)

    def stop(self) -> int:
        """Asks it to shut down, and returns the exit status."""
        return self.end(signal.SIGTERM)
