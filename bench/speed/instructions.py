"""Counts the instructions of a Client's request in the calling process, by layer. A real daemon makes it durable."""
import functools
import os
import re
import shutil
from pathlib import Path
from typing import NamedTuple

from bench.speed.callgrind import Costs, Source, attribute_costs, parse_profile
from bench.speed.ledger import Ledger, Load
from harness.polling import Failure
from harness.workspace import make_folder

ACCOUNTS = 120  # The warm-up brings so few into the client's cache.
PROGRAM = "program"
QUEUE = "queue and backend"
RESOLVER = "validation and resolver"
PLAN = "plan"
COMMIT = "commit and record"
LAYERS = (PROGRAM, QUEUE, RESOLVER, PLAN, COMMIT)

# The first pattern that matches the start of a path in the project decides. A path that matches none, such as
# engine/core/base or include, counts for the layer that uses it.
LAYER_RULES = (
    (r"bench/|tests/", PROGRAM),
    (r"engine/service/|engine/client/.*(validation|resolver|cache|file_view|plain_payer)", RESOLVER),
    (r"engine/client/|engine/core/api/(forward/|.*wait|.*level)", QUEUE),
    (r"engine/core/commit/(cell|read|descriptor|write_set|id_bucket|store|table_parts|retention)\.", None),
    (r"engine/core/(commit|log)/", COMMIT),
    (r"engine/core/(api|book|lease)/", PLAN),
)


class Scenario(NamedTuple):
    load: Load
    earlier_steps: int = 0  # how often the orders have been gone through before
    is_blocking: bool = False


SCENARIOS = {
    "payment": Scenario({"flow": "purchase"}),
    "fee": Scenario({"flow": "fee"}),
    "hold": Scenario({"flow": "steps"}),
    "capture": Scenario({"flow": "steps"}, earlier_steps=1),
    "refund": Scenario({"flow": "steps"}, earlier_steps=2),
    "blocking": Scenario({"flow": "purchase"}, is_blocking=True),
}


@functools.cache
def find_source(path: str) -> Source | None:
    """Works for a build from any folder, and so takes the last part of the path that a rule knows."""
    parts = os.path.normpath(path).split("/")
    for file in ("/".join(parts[first:]) for first in reversed(range(len(parts)))):
        for pattern, layer in LAYER_RULES:
            if re.match(pattern, file):
                return Source(layer, file) if layer else None
        if file.startswith(("engine/", "include/")):
            return None
    return None


def count_instructions(book: Ledger, name: str, count: int, kept: Path | None = None) -> Costs:
    """Returns the costs of one request. `count` requests warm up, and as many are counted."""
    scenario = SCENARIOS[name]
    profile = make_folder(book.workspace, book.workspace.folder) / "callgrind"
    order_count = 2 * count
    load: Load = {
        **scenario.load, "accounts": ACCOUNTS, "open_holds": order_count, "count": count, "batch": 1,
        "warm_up": scenario.earlier_steps * order_count + count, "window": 0 if scenario.is_blocking else count}
    (caller,) = book.prepare_all([load], wrapper=[
        "valgrind", "-q", "--tool=callgrind", f"--callgrind-out-file={profile}", "--compress-strings=no",
        "--dump-before=*read_process_cpu_seconds*"])
    book.start(caller)
    book.finish(caller)
    counted = profile.with_suffix(".2")
    if caller.wait() != 0 or not counted.exists():
        raise Failure(f"callgrind has written no profile: {caller.said()}")
    if kept:
        shutil.copyfile(counted, kept / f"callgrind.{name}")
    costs = attribute_costs(parse_profile(counted.read_text(errors="replace")), find_source)
    if not sum_layer(costs, QUEUE):
        raise Failure("the library has no line numbers; build it with -g1")
    return {source: cost / count for source, cost in costs.items()}


def sum_layer(costs: Costs, layer: str) -> float:
    return sum(cost for source, cost in costs.items() if source.layer == layer)


def sum_library(costs: Costs) -> float:
    return sum(costs.values()) - sum_layer(costs, PROGRAM)
