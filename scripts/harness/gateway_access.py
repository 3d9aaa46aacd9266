"""Gives a gateway the users and the file modes that it demands, where a run is not about them."""
import contextlib
import re
from pathlib import Path
from typing import Sequence

from .workspace import Owner

OPEN_USERS = "default nopass read lease pay operate cluster\n"
SECRET_OPTIONS = ("--users", "--peer-password-file", "--etcd-password-file")


def write_secret(path: Path, text: str) -> Path:
    """Writes a file that only its owner can open."""
    path.touch(0o600)
    path.write_text(text)
    return path


def complete_access(owner: Owner, arguments: Sequence[object]) -> list[str]:
    """Makes the secret files in these arguments private, and adds a user without a password if none is named."""
    words = list(map(str, arguments))
    for option, path in zip(words, words[1:]):
        if option in SECRET_OPTIONS:
            with contextlib.suppress(FileNotFoundError):
                Path(path).chmod(0o600)
    config = Path(words[0]).read_text() if words[0].endswith(".toml") else ""
    if "--users" in words or re.search(r"(?m)^(gateway\.)?users *=", config):
        return words
    users = owner.folder / "open.users"
    if not users.exists():
        write_secret(users, OPEN_USERS)
    return [*words, "--users", str(users)]
