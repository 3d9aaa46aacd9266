"""Finds the scripts that the linters cover: those that release 0.1 did not have."""
import re
import shutil
import sys

from released_files import RELEASE, ROOT, git, list_released_files

SKIPPED = 77


def require_tools(check: str, *programs: str) -> None:
    """Exits with the status of a skipped test if a program or the release's commit is missing."""
    for program in ("git", *programs):
        if not shutil.which(program):
            print(f"{check}: {program} is missing: scripts/setup test check installs it", file=sys.stderr)
            sys.exit(SKIPPED)
    if not git("rev-parse", "--verify", "--quiet", RELEASE + "^{commit}"):
        print(f"{check}: the history lacks commit {RELEASE}, which tells what is new", file=sys.stderr)
        sys.exit(SKIPPED)


def list_new_scripts(suffixes: tuple[str, ...], interpreter: bytes) -> list[str]:
    """Returns the new files that have one of the suffixes, or whose shebang matches the pattern `interpreter`."""
    def is_script(file: str) -> bool:
        path = ROOT / file
        if not path.is_file():
            return False
        with path.open("rb") as content:
            return path.suffix in suffixes or re.match(rb"#!.*\b" + interpreter, content.readline(200)) is not None

    files = set(git("ls-files", "--cached", "--others", "--exclude-standard").splitlines())
    return sorted(filter(is_script, files - list_released_files()))
