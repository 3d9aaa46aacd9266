"""Runs one scenario of the matrix, which tests/README.md describes.

  matrix.py DEPLOYMENT.OPERATION[.OPERATION...]
  matrix.py DEPLOYMENT.random

scenarios.txt lists those that CTest runs.
"""
import os
import random
import sys
import unittest
from typing import Iterator

from scene import Scene

from deployments import Cluster, Deployment, GrowingCluster, GrowingGroups, GrowingHost, Sharded
from operations import OPERATIONS, Operation
from records import History, JsonFeed, PostgresFeed
from states import (Balances, Holds, Ids, Incarnation, Leases, LongIds, LongKeys, Refunds, Refusals, Settings, Stays,
                    Users)
from stored import Killed01, Shared01, Shared02, SharedBackup02, SharedKilled02, Stopped01
from trial import Trial

STATES = [Balances, Ids, LongIds, Users, Refusals, Holds, Stays, Refunds, Leases, LongKeys, Settings, Incarnation,
          History, JsonFeed, PostgresFeed]

DEPLOYMENTS = {
    "host": Deployment, "cluster": Cluster, "groups": Sharded,
    "growing-host": GrowingHost, "growing-cluster": GrowingCluster, "growing-groups": GrowingGroups,
    "stopped-0_1": Stopped01, "killed-0_1": Killed01, "shared-0_1": Shared01,
    "shared-0_2": Shared02, "shared-killed-0_2": SharedKilled02, "shared-backup-0_2": SharedBackup02,
}
RANDOM_CHAIN_LENGTH = 4


class Scenario(Scene):
    def __init__(self, name: str) -> None:
        super().__init__()
        self.name = name

    def __str__(self) -> str:
        return self.name

    def runTest(self) -> None:
        place, *operations = self.name.split(".")
        deployment = DEPLOYMENTS[place](self)
        trial = Trial(self, deployment, STATES)
        trial.run(draw_operations(trial) if operations == ["random"] else [OPERATIONS[name] for name in operations])


def draw_operations(trial: Trial) -> Iterator[Operation]:
    seed = int(os.environ.get("CASBOOK_SEED") or os.environ.get("CASBOOK_FIRST_SEED") or 1)
    print(f"CASBOOK_SEED={seed} repeats this chain", flush=True)
    chance = random.Random(seed)
    previous = None
    for _ in range(RANDOM_CHAIN_LENGTH):
        previous = chance.choice([operation for operation in OPERATIONS.values()
                                  if operation.is_drawn and operation is not previous and operation.applies_to(trial)])
        yield previous


if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
    sys.exit(__doc__)
result = unittest.TextTestRunner(verbosity=2).run(Scenario(sys.argv[1]))
sys.exit(1 if not result.wasSuccessful() else 77 if result.skipped else 0)
