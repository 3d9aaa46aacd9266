"""Lists the ratios that casbook aims for. They are reported, and no test depends on them."""
from typing import NamedTuple

from bench.speed.results import TIGERBEETLE, Results, Subject


class Aim(NamedTuple):
    title: str
    figure: str
    bound: float
    row: str
    other_row: str
    other_system: str | None = None  # By default, both rows come from the same build.

    @property
    def is_minimum(self) -> bool:
        return self.figure == "settled_rate"

    def list_ratios(self, results: Results, system: str) -> list[float]:
        other = Subject(self.other_row, self.other_system or system)
        return results.list_ratios(Subject(self.row, system), other, self.figure)

    def is_met(self, ratio: float) -> bool:
        return ratio >= self.bound if self.is_minimum else ratio <= self.bound


def compare(title: str, figure: str, bound: float, row: str) -> Aim:
    return Aim(f"{title}, to TigerBeetle's", figure, bound, row, row, TIGERBEETLE)


AIMS = [
    compare("Rate of the gateway with UUIDv7s", "settled_rate", 3, "gateway"),
    compare("Rate of the gateway with random IDs", "settled_rate", 6, "random"),
    compare("Rate of the library with UUIDv7s", "settled_rate", 5, "library")._replace(other_row="gateway"),
    compare("Rate of the gateway on three hosts", "settled_rate", 2, "cluster"),
    compare("Rate of the card flow", "settled_rate", 2, "card"),
    compare("Rate of 64 callers without batches", "settled_rate", 3, "unbatched"),
    Aim("CPU of a payment, to that without archive and old IDs", "server_cpu_us", 1.75, "gateway", "bare"),
    Aim("Rate of the card flow, to that with immediate refunds", "settled_rate", 0.5, "card", "card-immediate"),
    Aim("CPU of a card request with immediate refunds, to a payment's", "server_cpu_us", 3,
        "card-immediate", "gateway"),
    Aim("Bytes written for such a request, to a payment's", "written_bytes", 3, "card-immediate", "gateway"),
    compare("Median time of a statement beside 20,000 payments a second", "paced statement p50_ms", 2, "reads"),
    compare("Median time of a statement at full load", "full statement p50_ms", 2, "reads"),
    compare("p99 at 20,000 payments a second", "p99_ms", 0.25, "open-loop"),
    compare("Memory", "memory_mb", 0.1, "gateway"),
    compare("Bytes stored for a payment", "stored_bytes", 0.1, "gateway"),
]
