"""Runs clang-tidy on many files at once, because it spends most of its time in the headers that they share.

Some checks look only at the main file. A unit therefore contains the text of its sources instead of including them,
and the line numbers in its findings are translated back.
"""
import os
import re
import subprocess
import tempfile
from typing import NamedTuple

from compile_commands import Commands
from released_files import ROOT

CLANG_TIDY = "clang-tidy-22"
FILES_PER_UNIT_MAX = 160  # bounds the memory of one process, and the work that an interruption loses
FINDING = re.compile(r"^(\S+?):\d+:\d+: (warning|error): .*", re.MULTILINE)

Options = tuple[str, ...]


class Unit(NamedTuple):
    files: list[str]
    options: Options


class Finding(NamedTuple):
    file: str
    text: str
    is_error: bool
    is_advice: bool = False


def find_options(file: str, commands: Commands) -> Options | None:
    """Returns the compiler's options. A header takes those of its source, or of the nearest that may see probes."""
    source = ROOT / file
    if source.suffix == ".h":
        source = source.with_suffix(".cc")
        if source not in commands:
            probed = [other for other, (_, words) in commands.items()
                      if other.suffix == ".cc" and "-DCASBOOK_UNPROBED=1" not in words]
            source = max(probed, key=lambda other: len(os.path.commonprefix([other, ROOT / file])))
    if source in commands:
        return tuple(word for word in commands[source][1][1:] if word != str(source) and not word.startswith("-O"))
    # Tests compile some C programs themselves, against the public headers.
    return (f"-I{ROOT}/include",) if source.suffix == ".c" else None


def needs_own_unit(file: str) -> bool:
    """Returns whether the file is C, or may have an unused using-declaration that a neighbour's use would hide."""
    if not file.endswith(".cc"):
        return file.endswith(".c")
    code = re.sub(r"//.*|#include.*", "", (ROOT / file).read_text())
    names = re.findall(r"^using [\w:]+::(\w+);", code, re.MULTILINE)
    return any(not re.search(rf"(?<!::)\b{name}\b", code) for name in names)


def plan_units(files: list[str], commands: Commands) -> list[Unit]:
    """Groups the files by their options, and leaves out those that have none."""
    groups: dict[tuple[Options, str], list[str]] = {}
    for file in files:
        if options := find_options(file, commands):
            # The kinds of tests share their options, but are separate programs with clashing names.
            program = file.split("/")[1] if file.startswith("tests/") else ""
            groups.setdefault((options, file if needs_own_unit(file) else program), []).append(file)
    return [Unit(group[first:first + FILES_PER_UNIT_MAX], options)
            for (options, _), group in groups.items() for first in range(0, len(group), FILES_PER_UNIT_MAX)]


def join_files(files: list[str]) -> tuple[str, list[str]]:
    """Returns the text of a unit, and FILE:LINE for each of its lines."""
    lines: list[str] = []
    origins: list[str] = []
    for file in files:
        own = [f'#include "{ROOT / file}"'] if file.endswith(".h") else (ROOT / file).read_text().split("\n")
        lines += own
        origins += (f"{file}:{number + 1}" for number in range(len(own)))
    return "\n".join(lines), origins


def parse_findings(output: str) -> list[Finding]:
    heads = list(FINDING.finditer(output))
    findings = []
    for head, end in zip(heads, [head.start() for head in heads[1:]] + [len(output)]):
        is_advice = head[0].endswith("[readability-function-size]")
        text = head[0] if is_advice else output[head.start():end].rstrip()
        findings.append(Finding(os.path.normpath(head[1]), text, head[2] == "error", is_advice))
    return findings


def run_clang_tidy(unit: Unit) -> list[Finding]:
    text, origins = join_files(unit.files)
    folders = sorted({f"-idirafter{(ROOT / file).parent}" for file in unit.files})
    suffix = ".c" if unit.files[0].endswith(".c") else ".cc"
    with tempfile.NamedTemporaryFile("w", suffix=suffix, dir=ROOT / "build/clang") as source:
        source.write(text)
        source.flush()
        done = subprocess.run([CLANG_TIDY, "--quiet", "--header-filter=.*", f"--config-file={ROOT}/.clang-tidy",
                               source.name, "--", *unit.options, *folders, "-Wno-error", "-ferror-limit=0"],
                              capture_output=True, text=True, errors="replace")
    output = re.sub(re.escape(source.name) + r":(\d+)", lambda place: origins[int(place[1]) - 1], done.stdout)
    findings = parse_findings(output.replace(f"{ROOT}/", ""))
    if done.returncode != 0 and not any(finding.is_error for finding in findings):
        return [Finding("", f"clang-tidy ended with status {done.returncode}\n{output}{done.stderr}", is_error=True)]
    return findings


def read_unit(unit: Unit) -> tuple[set[str], list[Finding]]:
    """Returns the files that were read, and the findings. Splits the unit if its files do not compile together."""
    read: set[str] = set()
    findings: list[Finding] = []
    parts = [unit.files]
    while parts:  # ends because a part is only replaced by smaller ones
        files = parts.pop()
        found = run_clang_tidy(Unit(files, unit.options))
        errors = [finding for finding in found if finding.is_error]
        blamed = sorted({error.file for error in errors}.intersection(files))
        if not errors:
            read.update(files)
            findings += found
        elif blamed and len(files) > 1:
            apart = blamed[:len(files) - 1]
            parts += [apart, [file for file in files if file not in apart]]
        else:
            findings += errors
    return read, findings
