"""The cells of the matrix that do not apply, each with its reason.

A cell is an operation, a kind of state and an interface. After each operation, Trial fails if a
cell was not checked and is not listed here.

Some cells are checked in a narrower form, because casbook documents these limits:
  * After a move, only a gateway can refund a payment. tests/gateway/group_sales.py does, and retries are checked here.
  * History and settings stay in their group, and are checked there.
  * apply and the session name no token, so they retry a guarded payment without it.
  * No scenario restores one group of a sharded deployment: tests/gateway/group_admission.py does.
"""
from typing import Any, Callable, NamedTuple

from stored import Killed01, Shared, Stored


class Exemption(NamedTuple):
    states: str  # names, separated by blanks
    interfaces: str  # the same; empty for all
    reason: str
    applies_to: Callable[[Any], bool] = lambda trial: True


def is_as_stored(trial: Any) -> bool:
    """Returns whether the book has only what an earlier release stored."""
    return isinstance(trial.deployment, Stored) and trial.round == 0


EXEMPTIONS = [
    Exemption("balances history settings", "apply", "apply only sends payments"),
    Exemption("balances holds history settings", "batch", "a batch only sends plain payments"),
    Exemption("settings", "gateway", "the default user may not read settings"),
    Exemption("long-keys", "command apply session batch", "only the gateway has long keys"),
    Exemption("json-feed postgres-feed", "apply session batch gateway", "only the command runs a feed"),
    Exemption("incarnation", "apply session batch gateway", "only the command shows the incarnation"),
    Exemption("holds", "", "release 0.1 had no holds", lambda trial: is_as_stored(trial) and trial.deployment.release == "0.1"),
    Exemption("leases", "apply batch", "the stored book has no guarded payment to retry", is_as_stored),
    Exemption("leases", "", "this host has been up for longer than the lease in the stored file lasts",
              lambda trial: isinstance(trial.deployment, Killed01) and not trial.model.leases),
    Exemption("long-ids users stays", "", "the stored book has none, and has no free space for them",
              lambda trial: isinstance(trial.deployment, Stored)
              and all(entry.state != "long-ids" for entry in trial.model.log)),
    Exemption("refusals", "", "the request that was refused is not stored with the book",
              lambda trial: is_as_stored(trial) and isinstance(trial.deployment, Shared)),
]


def find_exemption(state: str, interface: str, trial: Any) -> Exemption | None:
    return next((each for each in EXEMPTIONS if state in each.states.split()
                 and interface in (each.interfaces.split() or [interface]) and each.applies_to(trial)), None)
