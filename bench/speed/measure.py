#!/usr/bin/env python3
"""Compares a book from `casbook init` with TigerBeetle. Run it on an otherwise idle machine.

It builds what it needs, and rewrites speed.md, speed.json and speed.svg after each measurement. A measurement that
fails does not stop the others, but makes the exit status 1. bench/README.md describes the method.
`scripts/bench --designs --help` describes the comparison with other lock designs.
"""
import argparse
import dataclasses
import datetime
import json
import os
import platform
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.builds import find_obstacle
from bench.speed.calm_disk import await_calm_disk
from bench.speed.draw import draw_chart
from bench.speed.init_book import InitBook
from bench.speed.report import format_report
from bench.speed.results import BASELINE, CASBOOK, TIGERBEETLE, Results, Sample, Subject
from bench.speed.rows import ROWS, TINY, Row, Scale, find_tigerbeetle_row
from bench.speed.tigerbeetle import TigerBeetle
from bench.speed.turn import measure_turn
from harness.polling import Failure
from harness.process import run
from harness.workspace import Workspace


def existing_path(text: str) -> Path:
    if not Path(text).exists():
        raise argparse.ArgumentTypeError(f"{text} does not exist")
    return Path(text).resolve()


def parse_options() -> argparse.Namespace:
    rows = "rows:\n" + "\n".join(f"  {name:22}{row.title}{'' if row.is_default else ' (only if named)'}"
                                 for name, row in ROWS.items())
    parser = argparse.ArgumentParser("scripts/bench", description=__doc__, epilog=rows, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--rows", nargs="+", choices=[*ROWS, "all"], default=[name for name, row in ROWS.items() if row.is_default],
        metavar="ROW", help="measures these rows, or all")
    add("--seconds", type=float, default=Scale.seconds, help="the duration of each load (default: %(default)s)")
    add("--turns", type=int, default=3, help="the measurements of each row (default: %(default)s)")
    add("--refund-age", type=int, default=Scale.refund_age, metavar="CAPTURES",
        help="how long a capture waits for its refund; fewer shorten the card flow's warm-up (default: %(default)s)")
    add("--tigerbeetle", type=existing_path, metavar="PROGRAM", help="lets this TigerBeetle take turns with casbook")
    add("--tigerbeetle-client", type=existing_path, nargs=2, metavar=("HEADER", "LIBRARY"),
        help="its tb_client.h, and its libtb_client.a or .so")
    add("--casbook", type=existing_path, metavar="PROGRAM", help="measures this casbook instead of the one built here")
    add("--baseline", type=existing_path, metavar="PROGRAM", help="lets a second casbook take turns with the first")
    add("--built", type=existing_path, metavar="DIR", help="builds nothing, and uses the programs of this build")
    add("--out", type=Path, default=ROOT / "build/bench-results", metavar="DIR",
        help="the folder for the results (default: build/bench-results)")
    add("--tiny", action="store_true", help="uses a tiny input, only to show that everything works")
    options = parser.parse_args()
    if not options.seconds > 0 or options.turns < 1 or options.refund_age < 0:
        parser.error("--seconds and --turns must be positive, and --refund-age must not be negative")
    if options.tigerbeetle and not (options.tigerbeetle_client or options.built):
        parser.error("--tigerbeetle needs --tigerbeetle-client")
    return options


def build_programs(tigerbeetle_client: list[Path] | None) -> Path:
    """Returns the build folder."""
    header, library = map(str, tigerbeetle_client or ("", ""))
    for command in (["scripts/setup", "build", "bench"],
                    ["cmake", "--preset", "bench", "--log-level=WARNING", f"-DCASBOOK_TIGERBEETLE_HEADER={header}",
                     f"-DCASBOOK_TIGERBEETLE_LIBRARY={library}"],
                    ["cmake", "--build", "build/release", "--target", "bench_speed"]):
        if subprocess.run(command, cwd=ROOT, stdout=sys.stderr).returncode != 0:
            sys.exit(f"scripts/bench: {' '.join(command)} failed")
    return ROOT / "build/release"


def describe_conditions(programs: dict[str, Path], scale: Scale) -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    sentences = [f"This run began on {datetime.date.today()}, on {os.cpu_count()} cores of "
                 f"{model[1] if model else platform.machine()} with Linux {platform.release()}.",
                 f"Each load lasted {scale.seconds:g} s, among {scale.accounts:,} accounts. "
                 f"The servers then had to be idle for {scale.quiet_seconds:g} s. "
                 f"A refund came {scale.refund_age:,} captures after its own."]
    for system, program in programs.items():
        version = run(program, "version" if system == TIGERBEETLE else "--version").stdout.partition("\n")[0]
        sentences.append(f"The {system} program was `{program}`, which reports `{version}`.")
    return " ".join(sentences)


def choose_scale(options: argparse.Namespace) -> Scale:
    if options.tiny:
        return TINY
    quiet_seconds = Scale.quiet_seconds if options.seconds >= Scale.seconds else Scale.quiet_seconds / 2
    return Scale(seconds=options.seconds, quiet_seconds=quiet_seconds, refund_age=options.refund_age)


def list_subjects(rows: list[str], programs: dict[str, Path], driver: Path) -> list[Subject]:
    """Returns what each turn measures. The systems of a row are neighbours."""
    subjects = []
    wanted = {*rows, *(ROWS[name].capacity_row for name in rows if name != "all")}
    for name in (name for name in ROWS if name in wanted or "all" in wanted):
        for system, program in programs.items():
            if system == TIGERBEETLE:
                subjects += [Subject(find_tigerbeetle_row(name), system)] if ROWS[name].has_tigerbeetle else []
            elif obstacle := find_obstacle(ROWS[name], program, driver):
                print(f"scripts/bench: {system} skips the row {name}: {obstacle}", file=sys.stderr)
            else:
                subjects.append(Subject(name, system))
    return list(dict.fromkeys(subjects))


def set_offered_rate(row: Row, results: Results) -> Row | None:
    """The capacity is TigerBeetle's in its first turn, or casbook's in a run without it. Returns None without one."""
    if not row.capacity_row:
        return row
    is_compared = bool(results.list_turns(Subject(row.capacity_row, TIGERBEETLE)))
    capacities = results.list_values(Subject(row.capacity_row, TIGERBEETLE if is_compared else CASBOOK), "settled_rate")
    return dataclasses.replace(row, load={**row.load, "rate": round(capacities[0] / 2)}) if capacities else None


def measure_subject(subject: Subject, program: Path, build: Path, scale: Scale, results: Results) -> Sample:
    """Starts new servers for one turn. Returns an empty sample if the turn fails."""
    row = set_offered_rate(ROWS[subject.row], results)
    if not row:
        return {}
    if scale is not TINY:
        os.sync()  # Otherwise the disk would still be deleting the files of the last turn.
    try:
        with Workspace(os.environ.get("CASBOOK_BENCH_DIR") or build / "bench") as workspace:
            arguments = (workspace, program, build / "bench/bench_load", row, scale)
            ledger = TigerBeetle(*arguments) if subject.system == TIGERBEETLE else InitBook(*arguments)
            if scale is TINY:
                return measure_turn(ledger, row, scale)
            return measure_turn(ledger, row, scale, on_start=lambda: await_calm_disk(workspace.folder))
    except (Failure, subprocess.TimeoutExpired) as failure:
        print(f"scripts/bench: {failure}", file=sys.stderr)
        return {}


def write_files(results: Results, folder: Path) -> None:
    (folder / "speed.json").write_text(json.dumps(dataclasses.asdict(results), indent=1) + "\n")
    (folder / "speed.md").write_text(format_report(results), encoding="utf-8")
    (folder / "speed.svg").write_text(draw_chart(results), encoding="utf-8")


def main() -> int:
    options = parse_options()
    build = options.built or build_programs(options.tigerbeetle_client)
    chosen = {CASBOOK: options.casbook or build / "casbook", BASELINE: options.baseline,
              TIGERBEETLE: options.tigerbeetle}
    programs = {system: program for system, program in chosen.items() if program}
    for program in (*programs.values(), build / "bench/bench_load"):
        if not program.is_file() or not os.access(program, os.X_OK):
            sys.exit(f"scripts/bench: there is no program at {program}")
    scale = choose_scale(options)
    subjects = list_subjects(options.rows, programs, build / "bench/bench_load")
    if not subjects:
        sys.exit("scripts/bench: there is nothing to measure")
    results = Results(describe_conditions(programs, scale))
    options.out.mkdir(parents=True, exist_ok=True)
    for turn in range(1, options.turns + 1):
        for subject in subjects:
            print(f"scripts/bench: {time.strftime('%X')} turn {turn} of {options.turns}: {subject.row}, {subject.system}",
                  file=sys.stderr)
            results.add(subject, measure_subject(subject, programs[subject.system], build, scale, results))
            write_files(results, options.out)
        subjects.reverse()  # A drift of the machine then favours no system.
    print(format_report(results))
    print(f"scripts/bench: wrote speed.md, speed.json and speed.svg to {options.out}", file=sys.stderr)
    return 1 if results.list_failures() else 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # An orderly exit removes the servers' files.
    sys.exit(main())
