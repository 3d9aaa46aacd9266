"""Collects the differences that a test finds, so that one does not hide the others."""
from collections import defaultdict
from typing import Any


class Differences:
    def __init__(self) -> None:
        self.compared = 0
        self._found: dict[str, list[str]] = defaultdict(list)

    def compare(self, case: str, fact: str, actual: Any, expected: Any, context: object = "") -> bool:
        """Returns whether the two values are equal, and notes a difference."""
        self.compared += 1
        if actual == expected:
            return True
        line = f"{case}: {fact} is {actual!r}, expected {expected!r}"
        self._found[f"{case}: {fact}"].append(f"{line}\n    {context}")
        return False

    def report(self) -> None:
        """Fails if there is a difference."""
        print(f"\n{self.compared} facts were compared.")
        assert not self._found, "".join(f"\n({len(lines)}) {lines[0]}" for lines in self._found.values())
