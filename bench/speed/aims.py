"""Lists the ratios and budgets that casbook aims for. They are reported, and no test depends on them."""
from typing import NamedTuple

from bench.speed.results import BASELINE, SERIAL_PREFIX, TIGERBEETLE, Results, Subject
from bench.speed.rows import ROWS, find_tigerbeetle_row


class Aim(NamedTuple):
    title: str
    figure: str
    bound: float
    row: str
    # The next three name the divisor. Without a row, the figure is not divided.
    other_row: str = ""
    other_system: str = ""  # By default, both rows come from the same build.
    other_figure: str = ""

    @property
    def is_minimum(self) -> bool:
        return self.figure == "settled_rate"

    def list_values(self, results: Results, system: str) -> list[float]:
        if not self.other_row:
            return results.list_values(Subject(self.row, system), self.figure)
        other = Subject(self.other_row, self.other_system or system)
        return results.list_ratios(Subject(self.row, system), other, self.figure, self.other_figure)

    def is_met(self, value: float) -> bool:
        return value >= self.bound if self.is_minimum else value <= self.bound


def compare(title: str, figure: str, bound: float, row: str) -> Aim:
    return Aim(f"{title}, to TigerBeetle's", figure, bound, row, find_tigerbeetle_row(row), TIGERBEETLE)


def compare_rate(row: str, bound: float) -> Aim:
    return compare(f"{ROWS[row].title}: rate", "settled_rate", bound, row)


def compare_p99(row: str, bound: float) -> Aim:
    return compare(f"{ROWS[row].title}: p99", "p99_ms", bound, row)


AIMS = [
    compare_rate("payments", 2.2),
    compare_rate("fee", 3),
    compare_rate("card", 2.2),
    compare_rate("card-url", 2),
    compare_rate("threads", 4),
    compare_rate("card-threads", 3),
    compare_rate("processes", 3),
    compare_rate("card-processes", 3),
    compare_rate("leader", 2),
    compare_rate("follower", 1.7),
    compare("Median time of a statement of 100 lines", "idle statement p50_ms", 0.5, "reads"),
    compare_p99("payments-half", 0.1),
    compare_p99("card-half", 0.1),
    compare_p99("leader-half", 0.2),
    *(compare_p99(row, 1) for row in ("payments", "card", "card-url", "card-processes", "leader", "follower")),
    compare("p99 of a statement at full load", "full statement p99_ms", 1, "reads"),
    Aim("The library's instructions for a durable payment", "payment library", 4000, "instructions"),
    Aim("The library's instructions for a hold", "hold library", 10_000, "instructions"),
    Aim("The library's instructions for a capture", "capture library", 10_000, "instructions"),
    # The baseline is meant to be release 0.4, which the driver reaches only by URL.
    Aim("CPU of the busiest serial stage for a card request, to the baseline's indexer", "busiest_stage_us", 0.4,
        "card", "card-url", BASELINE, f"{SERIAL_PREFIX}daemon: indexer"),
    Aim("CPU of a payment by URL, to one by name", "cpu_us", 1.6, "payments-url", "payments"),
    Aim("Card flow by URL: rate, to that by name", "settled_rate", 0.9, "card-url", "card"),
    Aim("Payments on a follower: rate, to that on the leader", "settled_rate", 0.9, "follower", "leader"),
    Aim("Card flow from Java: rate, to that from C++", "settled_rate", 0.7, "card-java", "card"),
    Aim("Card flow from Java: caller's CPU, to that in C++", "caller_cpu_us", 1.4, "card-java", "card"),
    compare_rate("gateway", 2.1),
    Aim("Median time of one caller's payment, to a bare sync", "p50_ms", 1.4, "single", "single", "", "bare_sync_ms"),
    compare("p99 at 10,000 card requests a second", "p99_ms", 0.1, "card-paced"),
    compare("Memory", "memory_mb", 0.2, "payments"),
]
