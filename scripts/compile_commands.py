"""How the preset `clang` compiles each source; scripts/check-clang and scripts/check-tidy look with it."""
import json
import pathlib
import shlex
import subprocess

Commands = dict[pathlib.Path, tuple[str, list[str]]]


def configure(root: pathlib.Path) -> bool:
    """Returns whether the preset could be configured; CMake has said why not."""
    return subprocess.run(["cmake", "--preset", "clang"], cwd=root, stdout=subprocess.DEVNULL).returncode == 0


def compile_commands(root: pathlib.Path) -> Commands:
    """{source: (folder, words)}, one for each source: variants of the engine differ in definitions alone."""
    database = root / "build/clang/compile_commands.json"
    by_source: Commands = {}
    for entry in json.loads(database.read_text()) if database.exists() else []:
        words = shlex.split(entry["command"])
        if "-o" in words:
            at = words.index("-o")
            del words[at:at + 2]
        by_source[pathlib.Path(entry["file"]).resolve()] = (entry["directory"], words)
    return by_source
