#!/usr/bin/env python3
"""Measures casbook's speed with programs that are already built. scripts/bench builds them and then runs this.

It writes speed.md, speed.json and speed.svg after each part. A part that fails does not stop the others, but makes
the exit status 1.
"""
import argparse
import datetime
import os
import platform
import re
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.speed.comparison import ROWS
from bench.speed.draw import draw_chart
from bench.speed.parts import PARTS, Setting, Unavailable
from bench.speed.report import CHART, format_report
from bench.speed.results import FAILED, PartResult, Results, load_results, save_results
from harness.polling import Failure


def describe_commit() -> str:
    command = ["git", "describe", "--always", "--exclude=*", "--dirty=-changed"]
    try:
        return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return "unknown"


def describe_machine() -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return f"{os.cpu_count()} cores of {model[1] if model else platform.machine()} with Linux {platform.release()}"


def measure_part(name: str, setting: Setting) -> PartResult:
    result = PartResult(describe_commit(), datetime.date.today().isoformat(), describe_machine())
    if setting.is_tiny:
        result.note("**This part ran with a tiny input, so its figures mean nothing.**")
    start = time.monotonic()
    try:
        PARTS[name](setting, result)
    except Unavailable as reason:
        result.absence = "unavailable"
        result.note(f"This machine could not run all of this part: `{reason}`.")
    except (Failure, subprocess.TimeoutExpired) as failure:
        print(f"scripts/bench: {name}: {failure}", file=sys.stderr)
        result.absence = FAILED
        result.samples.clear()  # too few turns would pass for a result
    result.seconds = time.monotonic() - start
    return result


def write_files(results: Results, folder: Path) -> None:
    save_results(results, folder / "speed.json")
    (folder / "speed.md").write_text(format_report(results), encoding="utf-8")
    (folder / CHART).write_text(draw_chart(results), encoding="utf-8")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="the build folder of the preset bench")
    parser.add_argument("--only", action="append", choices=PARTS, help="keeps the earlier results of other parts")
    parser.add_argument("--row", action="append", choices=ROWS, help="the same for a row of the part tigerbeetle")
    parser.add_argument("--out", type=Path, default=ROOT / "build/bench-results")
    parser.add_argument("--tiny", action="store_true", help="only shows that everything works")
    options = parser.parse_args()
    build = options.build.resolve()
    disk = Path(os.environ.get("CASBOOK_BENCH_DIR") or build / "bench")
    setting = Setting(build, disk, options.tiny, options.row or ROWS)
    options.out.mkdir(parents=True, exist_ok=True)
    earlier = options.out / "speed.json"
    chosen = options.only or []
    if options.row and "tigerbeetle" not in chosen:
        chosen.append("tigerbeetle")
    results = load_results(earlier) if chosen and earlier.exists() else {}
    names = chosen or list(PARTS)
    for name in names:
        print(f"scripts/bench: measuring {name}", file=sys.stderr)
        result = measure_part(name, setting)
        if options.row and name == "tigerbeetle" and name in results:
            result.keep_other_subjects(results[name])
        results[name] = result
        write_files(results, options.out)
    print(format_report(results))
    print(f"scripts/bench: wrote speed.md, speed.json and {CHART} to {options.out}", file=sys.stderr)
    return 1 if any(results[name].has_failed() for name in names) else 0


if __name__ == "__main__":
    sys.exit(main())
