"""Knows the files of release 0.1, which the checks of style leave alone."""
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parent.parent
RELEASE = "185c9c6"
MOVES = ("--find-renames", "-l0", "--diff-filter=R", "--name-status")


def git(*words: str) -> str:
    """Returns what git prints, nothing where it fails."""
    done = subprocess.run(["git", "-c", "core.quotepath=off", *words], cwd=ROOT, capture_output=True, text=True,
                          errors="replace")
    return done.stdout.strip() if done.returncode == 0 else ""


def list_released_files() -> set[str]:
    """Returns the present paths of the files that the release had. Follows each move by itself, because a file
    may since have changed too much for git to recognise it."""
    files = set(git("ls-tree", "-r", "--name-only", RELEASE).splitlines())
    moves = git("log", "--reverse", "--topo-order", "--format=", *MOVES, f"{RELEASE}..").splitlines()
    for move in filter(None, moves + git("diff", *MOVES, "HEAD").splitlines()):
        _, old, new = move.split("\t")
        if old in files:
            files.remove(old)
            files.add(new)
    return files
