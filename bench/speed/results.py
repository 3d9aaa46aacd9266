"""Holds the samples of one run."""
import dataclasses
from typing import NamedTuple

CASBOOK = "casbook"
BASELINE = "baseline"  # another build of casbook
TIGERBEETLE = "TigerBeetle"

Sample = dict[str, float]  # It is empty if the turn failed.
# These begin the names of a stage's figures: the microseconds of its busiest thread, and those of all its threads.
SERIAL_PREFIX = "serial_us "
THREADS_PREFIX = "threads_us "


class Subject(NamedTuple):
    row: str
    system: str


@dataclasses.dataclass
class Results:
    conditions: str = ""
    samples: dict[str, dict[str, list[Sample]]] = dataclasses.field(default_factory=dict)  # by row, system and turn

    def add(self, subject: Subject, sample: Sample) -> None:
        self.samples.setdefault(subject.row, {}).setdefault(subject.system, []).append(sample)

    def list_subjects(self) -> list[Subject]:
        return [Subject(row, system) for row, systems in self.samples.items() for system in systems]

    def list_turns(self, subject: Subject) -> list[Sample]:
        return self.samples.get(subject.row, {}).get(subject.system, [])

    def list_failures(self) -> list[Subject]:
        return [subject for subject in self.list_subjects() if not all(self.list_turns(subject))]

    def list_values(self, subject: Subject, figure: str) -> list[float]:
        return [sample[figure] for sample in self.list_turns(subject) if figure in sample]

    def list_ratios(self, subject: Subject, other: Subject, figure: str, other_figure: str = "") -> list[float]:
        """Returns one ratio for each turn in which both have the figure."""
        divisor = other_figure or figure
        pairs = zip(self.list_turns(subject), self.list_turns(other))
        return [above[figure] / below[divisor] for above, below in pairs if figure in above and below.get(divisor)]
