"""Pairs casbook's figures with TigerBeetle's, for the first tables of the report and for the chart."""
from typing import NamedTuple

from bench.speed.results import CASBOOK, TIGERBEETLE, Results, Subject
from bench.speed.rows import ROWS, Measure, find_tigerbeetle_row


class Pair(NamedTuple):
    title: str
    row: str
    figure: str

    def find_subject(self, system: str) -> Subject:
        return Subject(find_tigerbeetle_row(self.row) if system == TIGERBEETLE else self.row, system)

    def list_values(self, results: Results, system: str) -> list[float]:
        return results.list_values(self.find_subject(system), self.figure)

    def list_ratios(self, results: Results) -> list[float]:
        return results.list_ratios(self.find_subject(CASBOOK), self.find_subject(TIGERBEETLE), self.figure)


RATES = [Pair(row.title, name, "settled_rate") for name, row in ROWS.items()
         if row.measure is Measure.WRITES and not row.is_paced]
CLIENT_RATES = [pair for pair in RATES if ROWS[pair.row].way.uses_client]
BATCH_RATES = [pair for pair in RATES if pair not in CLIENT_RATES]
LATENCIES = [
    Pair("One blocking caller, median", "single", "p50_ms"),
    Pair("One blocking caller, p99", "single", "p99_ms"),
    Pair("10,000 card requests a second, median", "card-paced", "p50_ms"),
    Pair("10,000 card requests a second, p99", "card-paced", "p99_ms"),
    Pair("Payments at half of TigerBeetle's rate, p99", "payments-half", "p99_ms"),
    Pair("Card flow at half of its rate, p99", "card-half", "p99_ms"),
    Pair("Three hosts at half of its rate, p99", "leader-half", "p99_ms"),
    Pair("Card flow at full load, median", "card", "p50_ms"),
    Pair("Card flow at full load, p99", "card", "p99_ms"),
    Pair("A statement of 100 lines, median", "reads", "idle statement p50_ms"),
]
