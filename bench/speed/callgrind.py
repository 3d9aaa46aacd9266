"""Divides the instructions of a callgrind profile among layers, by their source files.

Some files belong to no layer, such as those of libc and the standard library. Their inlined code counts for the layer
that has most of the function. A function without any layer counts for its callers, in proportion to the costs of
their calls.
"""
import collections
import dataclasses
import re
from typing import Callable, NamedTuple

CALL_DEPTH_MAX = 64  # of functions without a layer


class Source(NamedTuple):
    layer: str
    file: str


Costs = dict[Source, float]
UNKNOWN = Source("", "")


@dataclasses.dataclass
class Function:
    own_costs: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)  # by file
    # The inclusive costs of the calls to it, by the calling function and the file of the call.
    calls: collections.Counter[tuple[str, str]] = dataclasses.field(default_factory=collections.Counter)


def parse_profile(text: str) -> dict[str, Function]:
    """Takes a profile that was written with --compress-strings=no."""
    functions: dict[str, Function] = collections.defaultdict(Function)
    name = callee = file = ""
    is_call = False
    for line in text.splitlines():
        key, _, value = line.partition("=")
        if key in ("fl", "fi", "fe"):
            file = value
        elif key == "fn":
            name = value
        elif key == "cfn":
            callee = value
        elif key == "calls":
            is_call = True
        elif cost := re.fullmatch(r"[-+*\d]+(?: (\d+))?\s*", line):
            if is_call:
                functions[callee].calls[name, file] += int(cost[1] or 0)
            else:
                functions[name].own_costs[file] += int(cost[1] or 0)
            is_call = False
    return functions


def attribute_costs(functions: dict[str, Function], find_source: Callable[[str], Source | None]) -> Costs:
    """The result adds up to the whole profile. What reaches no layer counts for UNKNOWN."""
    main_sources = {name: next(filter(None, (find_source(file) for file, _ in function.own_costs.most_common())), None)
                    for name, function in functions.items()}
    costs: Costs = collections.defaultdict(float)
    unplaced: dict[str, float] = collections.defaultdict(float)

    def charge(name: str, file: str, cost: float) -> None:
        if source := find_source(file) or main_sources.get(name):
            costs[source] += cost
        else:
            unplaced[name] += cost

    for name, function in functions.items():
        for file, own_cost in function.own_costs.items():
            charge(name, file, own_cost)
    for _ in range(CALL_DEPTH_MAX):
        passed_on = dict(unplaced)
        unplaced.clear()
        for name, cost in passed_on.items():
            calls = functions.get(name, Function()).calls
            if not (total := calls.total()):
                costs[UNKNOWN] += cost
                continue
            for (caller, file), call_cost in calls.items():
                charge(caller, file, cost * call_cost / total)
    costs[UNKNOWN] += sum(unplaced.values())
    return costs
