#!/usr/bin/env python3
"""Measures what callers see during growth, changes of leader, restarts and overload.

  bench/events/measure.py build/release/casbook [OTHER/casbook]...
"""
import argparse
import dataclasses
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT), str(ROOT / "scripts")]
from bench.events.report import SCENE_HEAD, Samples, format_aims, format_scene
from bench.events.scenes import Plan, measure_build
from bench.speed.rows import TINY
from harness.polling import Failure

TINY_PLAN = Plan(TINY, payments=2000, rate=300, impatient_callers=4)


def resolve_path(text: str) -> Path:
    return Path(text).resolve()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", type=resolve_path, help="the casbook command of each build")
    parser.add_argument("--driver", type=resolve_path, help="default: bench/bench_load beside the first command")
    parser.add_argument("--dir", type=resolve_path, help="for the journals; default: beside the first command")
    parser.add_argument("--payments", type=int, help="in the full book")
    parser.add_argument("--accounts", type=int, help="before the growth")
    parser.add_argument("--rate", type=int, help="requests a second during the events")
    parser.add_argument("--seconds", type=float, help="of each scene")
    parser.add_argument("--tiny", action="store_true", help="only shows that the benchmark works")
    return parser.parse_args()


def make_plan(options: argparse.Namespace) -> Plan:
    plan = TINY_PLAN if options.tiny else Plan()
    scale = dataclasses.replace(plan.scale, seconds=options.seconds or plan.scale.seconds,
                                accounts=options.accounts or plan.scale.accounts)
    return Plan(scale, options.payments or plan.payments, options.rate or plan.rate, plan.impatient_callers)


def report_build(program: Path, options: argparse.Namespace) -> Samples | None:
    build = options.programs[0].parent
    driver = options.driver or build / "bench/bench_load"
    print(f"\n{program}\n\n{SCENE_HEAD}", flush=True)
    samples = {}
    try:
        for name, sample in measure_build(program, driver, options.dir or build, make_plan(options)):
            samples[name] = sample
            print(format_scene(name, sample), flush=True)
    except Failure as failure:
        print(failure, file=sys.stderr)
        return None
    return samples


def main() -> int:
    options = parse_options()
    builds = {str(program): report_build(program, options) for program in options.programs}
    print(f"\n{format_aims(builds)}")
    return 1 if None in builds.values() else 0


if __name__ == "__main__":
    sys.exit(main())
