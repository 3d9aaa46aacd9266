"""Formats the scenes of a build, and the ratios of all builds, as Markdown."""
from typing import Callable, Mapping, NamedTuple

from bench.speed.init_book import ELECTION_TIMEOUT_MS
from bench.speed.results import Sample

ERROR_PREFIX = "retries after "
SCENE_HEAD = "| Scene | Answers a second | p50 ms | p99 ms | Longest ms | Errors |\n|---|---|---|---|---|---|"

Samples = Mapping[str, Sample]
Figure = Callable[[Samples], float]


class Aim(NamedTuple):
    title: str
    bound: str
    figure: Figure


def list_errors(sample: Sample) -> dict[str, float]:
    return {key.removeprefix(ERROR_PREFIX): count for key, count in sample.items() if key.startswith(ERROR_PREFIX)}


def count_errors(scene: str) -> Figure:
    return lambda samples: sum(list_errors(samples[scene]).values())


def divide(key: str, scene: str, other: str) -> Figure:
    return lambda samples: samples[scene][key] / samples[other][key] if samples[scene][key] else 0


AIMS = [
    Aim("p99 through a growth, to p99 without", "at most 5", divide("p99_ms", "growth", "no event")),
    Aim("Errors in a growth", "0", count_errors("growth")),
    *(Aim(f"Longest wait in a {event}, in the full book to an empty one", "at most 1.5",
          divide("max_ms", event, f"{event}, empty book")) for event in ("growth", "hand-over")),
    Aim("Longest wait after the leader's daemon is killed, in election timeouts", "at most 4",
        lambda samples: samples["killed leader"]["max_ms"] / ELECTION_TIMEOUT_MS),
    Aim("Errors in a rolling restart", "0", count_errors("rolling restart")),
    *(Aim(f"Receipts at twice {limit}, to those at {limit}", "at least 0.8",
          divide("requests", f"at twice {limit}", f"at {limit}")) for limit in ("the capacity", "the quota")),
]


def format_scene(name: str, sample: Sample) -> str:
    errors = ", ".join(f"{count:,.0f} {code}" for code, count in list_errors(sample).items())
    times = " | ".join(f"{sample[key]:,.1f}" for key in ("p50_ms", "p99_ms", "max_ms"))
    return f"| {name} | {sample['requests'] / sample['seconds']:,.0f} | {times} | {errors or 0} |"


def format_figure(aim: Aim, samples: Samples | None) -> str:
    try:
        return "failed" if samples is None else f"{aim.figure(samples):,.2f}".removesuffix(".00")
    except ZeroDivisionError:
        return "undefined"


def format_aims(builds: Mapping[str, Samples | None]) -> str:
    """A build that has failed has no samples."""
    rows = [["Within one run", *builds, "Aim"], ["---"] * (len(builds) + 2)]
    rows += [[aim.title, *(format_figure(aim, samples) for samples in builds.values()), aim.bound] for aim in AIMS]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
