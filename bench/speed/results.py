"""The samples of all parts, as speed.json keeps them, and the medians that are computed from them."""
import dataclasses
import json
import statistics
from pathlib import Path

Sample = dict[str, float]
FAILED = "failed"


@dataclasses.dataclass
class PartResult:
    """Each subject has one sample for each turn. Samples with the same index were taken in the same turn."""

    commit: str
    date: str
    machine: str
    seconds: float = 0
    samples: dict[str, list[Sample]] = dataclasses.field(default_factory=dict)
    missing: dict[str, str] = dataclasses.field(default_factory=dict)  # why a subject has no samples
    absence: str = "not measured"  # the same, for the subjects that are not listed there
    notes: list[str] = dataclasses.field(default_factory=list)

    def add(self, subject: str, sample: Sample) -> None:
        self.samples.setdefault(subject, []).append(sample)

    def note(self, text: str) -> None:
        if text not in self.notes:
            self.notes.append(text)

    def has_failed(self) -> bool:
        return FAILED in (self.absence, *self.missing.values())

    def keep_other_subjects(self, earlier: "PartResult") -> None:
        """Takes over the samples of the subjects that were not tried again, with the earlier notes."""
        kept = earlier.samples.keys() - self.samples.keys() - self.missing.keys()
        if not kept:
            return
        self.samples |= {subject: earlier.samples[subject] for subject in sorted(kept)}
        for text in (*earlier.notes, f"Some rows are from a run on {earlier.date}, with commit {earlier.commit}."):
            self.note(text)


Results = dict[str, PartResult]


@dataclasses.dataclass(frozen=True)
class Figure:
    """Names a figure of a subject. With `base`, it names the ratio of that figure to another of the same turn."""

    part: str
    subject: str
    name: str
    base: tuple[str, str] | None = None  # a subject and the name of its figure

    def list_values(self, results: Results) -> list[float]:
        """Returns a value for each turn."""
        if self.part not in results:
            return []
        samples = results[self.part].samples
        values = [sample[self.name] for sample in samples.get(self.subject, []) if self.name in sample]
        if self.base is None:
            return values
        subject, name = self.base
        return [value / sample[name] for value, sample in zip(values, samples.get(subject, [])) if sample[name]]

    def find_median(self, results: Results) -> float | None:
        values = self.list_values(results)
        return statistics.median(values) if values else None

    def explain_absence(self, results: Results) -> str:
        if self.part not in results:
            return "not measured"
        part = results[self.part]
        subjects = [self.subject, self.base[0]] if self.base else [self.subject]
        return next((part.missing[subject] for subject in subjects if subject in part.missing), part.absence)


def load_results(path: Path) -> Results:
    return {name: PartResult(**fields) for name, fields in json.loads(path.read_text()).items()}


def save_results(results: Results, path: Path) -> None:
    path.write_text(json.dumps({name: dataclasses.asdict(part) for name, part in results.items()}, indent=1) + "\n")
