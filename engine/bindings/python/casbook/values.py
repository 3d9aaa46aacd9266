"""The enumerations and constants."""
import enum
from typing import Final, Literal

Side = Literal["debit", "credit"]

UNLIMITED: Final = 2**63 - 1  # the maximum of a balancing payment that is to move everything


class Level(enum.IntEnum):
    """The level that a result must reach before the call returns.

    MEMORY: committed in shared memory. It is lost if the host fails, and in a cluster it can be
        lost if the leader's daemon ends.
    DURABLE: synced to disk. In a cluster, synced on a majority.
    """

    MEMORY = 1
    DURABLE = 3


class LeaseState(enum.IntEnum):
    HELD = 0
    REVOKING = 1  # still held, but the holder was asked to release it
    IN_DOUBT = 2  # no renewal has succeeded for half the TTL
    EXPIRED = 3  # this state and all later ones are final
    REVOKED = 4
    SUPERSEDED = 5
    RELEASED = 6
