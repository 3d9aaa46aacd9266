"""Collects the differences that a test finds, and lists those that are known faults of casbook."""
import re
from collections import defaultdict
from typing import Any

# Each pattern is searched for in "INTERFACE: CASE: FACT is ACTUAL, expected EXPECTED".
KNOWN = {
    "A refund of another use of an ID is replayed": r"refund of the other.* use: outcome is 'executed'",
    "apply --check by URL guesses the content of a changed hold": r"^apply-url: check of .*changed hold.*: outcome",
    "A member of CASBOOK.PAYLINKED may repeat an option":
        r"^(resp.|follower): linked: (OF|AMOUNT|TTL|(\w+) (\S+ )*\3\b).* is '(ok|hold_missing)', expected 'bad_argument'",
    "payment link does not name a member that fails before the list is sent": r"^command(-url)?: list.*: member is None",
    "A later member whose hold or payment is missing hides the error of an earlier one":
        r"later member without its original: (member is|outcome is '(\w+_missing|overrun)', expected '(?!executed))",
    "The gateway reports a missing hold before a failed guard":
        r"^(gateway|command-url): .* outcome is 'hold_missing', expected 'lease_",
    "The gateway searches for the original of a malformed refund":
        r"^(gateway|\w+-url): malformed request: outcome is 'payment_missing'",
    "At a position in a gap, a library finds a payment without its record, and cannot refund it":
        r"^(c|cpp|python): (find by position: error is None|.*position in a gap.*: outcome is '\w+'), expected 'past_missing'",
    "payment link by URL does not name its only member if that is refused": r"^url: payment link .*--lease.*\.id is 'MISSING'",
    "By URL, a token without a term is a usage error": r"^url: each: --lease lock --token 5: .* is 'usage'",
    "By URL, --quorum without a cluster has an unknown outcome": r"^url: pay .* --quorum ",
    "A local refund of everything ignores a missing --ledger": r"^local: each: --ledger USD: reply\[7\] is 'ok'",
    "A statement lacks the changes and the balances in C and Python": r"^(c|python): statement: (change|held_change|available) is \[None",
    "A statement lacks the held balance": r"^(c|cpp|python|gateway): statement: held is \[None",
    "CASBOOK.STATEMENT lacks the other accounts": r"^gateway: statement: postings is \[None",
    "CASBOOK.FOLLOW lacks the changes and the balances": r"^gateway: follow: (change|held_change|available|held) is \[None",
    "CASBOOK.FOLLOW accepts a missing or forbidden account":
        r"follow: error is None, expected 'account_missing'|FOLLOW 0 ACCOUNT \w+: reply is .'next",
    "The gateway returns a reference that is not UTF-8": r": Latin-1 reference is",
    "An ID in modified UTF-8 is paid again": r"one ID in two encodings: paid is '2.00'",
}


class Differences:
    def __init__(self) -> None:
        self.compared = 0
        self._known: dict[str, list[str]] = defaultdict(list)
        self._unknown: dict[str, list[str]] = defaultdict(list)

    def compare(self, case: str, fact: str, actual: Any, expected: Any, context: object = "") -> bool:
        """Returns whether the two values are equal, and notes a difference."""
        self.compared += 1
        if actual == expected:
            return True
        line = f"{case}: {fact} is {actual!r}, expected {expected!r}"
        fault = next((fault for fault, pattern in KNOWN.items() if re.search(pattern, line)), None)
        if fault:
            self._known[fault].append(line)
        else:
            self._unknown[f"{case}: {fact}"].append(f"{line}\n    {context}")
        return False

    def report(self) -> None:
        """Fails if there is a difference that is not known."""
        print(f"\n{self.compared} facts were compared.")
        for fault, lines in self._known.items():
            print(f"known, {len(lines)} times: {fault}\n    {lines[0][:200]}")
        assert not self._unknown, "".join(f"\n({len(lines)}) {lines[0]}" for lines in self._unknown.values())
