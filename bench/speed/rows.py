"""Defines the rows of the comparison and the size of their input."""
import dataclasses
import enum

from bench.speed.ledger import Load


@dataclasses.dataclass(frozen=True)
class Scale:
    seconds: float = 20
    quiet_seconds: float = 4  # longer than the rests between two background jobs
    accounts: int = 10_000
    batch: int = 8189
    window: int = 16_000  # the open requests of all processes together
    open_holds: int = 50_000
    refund_age: int = 200_000
    counted_requests: int = 1024  # under callgrind

    @property
    def card_warm_up(self) -> int:
        """Returns enough requests to open the holds and to reach the first old refund, despite the refusals."""
        return round(1.07 * (self.open_holds + 2 * self.refund_age))

    @property
    def old_payments(self) -> int:
        """Returns the payments before the first read. Each account gets about 200 lines or more."""
        return max(100 * self.accounts, round(50_000 * self.seconds))


TINY = Scale(seconds=0.1, quiet_seconds=0, accounts=120, batch=300, window=320, open_holds=64, refund_age=400,
             counted_requests=16)
OPEN_LOOP = {"rate": 20_000}
PURCHASES = {"flow": "purchase"}
CARD = {"flow": "card"}


class Way(enum.Enum):
    """Says how the callers reach casbook. With the first three, they send single requests with text IDs and references."""

    NAME = "the C++ Client, by the book's name"
    URL = "the C++ Client, by a gateway's URL"
    JAVA = "the Java Client, by the book's name"
    GATEWAY = "batches through the gateway"
    LIBRARY = "batches through a session"

    @property
    def uses_client(self) -> bool:
        return self in (Way.NAME, Way.URL, Way.JAVA)


class Measure(enum.Enum):
    WRITES = enum.auto()
    LONE_CALLER = enum.auto()  # the same for a shorter time, and then a bare sync
    READS = enum.auto()
    INSTRUCTIONS = enum.auto()


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    load: Load = dataclasses.field(default_factory=dict)
    way: Way = Way.NAME
    measure: Measure = Measure.WRITES
    thread_count: int = 0  # of blocking callers; 0 means one thread with tags or with batches
    process_count: int = 1
    host_count: int = 1
    is_on_follower: bool = False
    arena: Load = dataclasses.field(default_factory=dict)  # replaces init's limits
    has_tigerbeetle: bool = True
    tigerbeetle_row: str = ""  # the row that measures TigerBeetle instead, because its work is the same
    capacity_row: str = ""  # Both systems are offered half of TigerBeetle's rate in that earlier row.
    is_default: bool = True

    @property
    def is_paced(self) -> bool:
        return "rate" in self.load or bool(self.capacity_row)


ROWS = {
    "payments": Row("Payments with tags", PURCHASES),
    "payments-url": Row("Payments by URL", PURCHASES, Way.URL, tigerbeetle_row="payments"),
    "fee": Row("Payments with a fee", {"flow": "fee"}),
    "card": Row("Card flow", CARD),
    "card-url": Row("Card flow by URL", CARD, Way.URL, tigerbeetle_row="card"),
    "card-java": Row("Card flow from Java", CARD, Way.JAVA, has_tigerbeetle=False),
    "threads": Row("Payments of 64 blocking threads", PURCHASES, thread_count=64),
    "card-threads": Row("Card flow of 64 blocking threads", CARD, thread_count=64),
    "processes": Row("Payments of eight processes", PURCHASES, process_count=8),
    "card-processes": Row("Card flow of eight processes", CARD, process_count=8),
    "leader": Row("Payments on the leader of three", PURCHASES, host_count=3),
    "follower": Row("Payments on a follower", PURCHASES, host_count=3, is_on_follower=True, tigerbeetle_row="leader"),
    "card-follower": Row("Card flow on a follower", CARD, host_count=3, is_on_follower=True, is_default=False),
    "payments-half": Row("Payments at half of TigerBeetle's rate", PURCHASES, capacity_row="payments"),
    "card-half": Row("Card flow at half of TigerBeetle's rate", CARD, capacity_row="card"),
    "leader-half": Row("Three hosts at half of TigerBeetle's rate", PURCHASES, host_count=3, capacity_row="leader"),
    "card-paced": Row("10,000 card requests a second", {**CARD, "rate": 10_000}),
    "single": Row("One blocking caller", PURCHASES, measure=Measure.LONE_CALLER, thread_count=1),
    "reads": Row("Statements and lookups", measure=Measure.READS),
    "instructions": Row("Instructions of the library", measure=Measure.INSTRUCTIONS, has_tigerbeetle=False),
    "gateway": Row("Batches through the gateway", way=Way.GATEWAY),
    "library": Row("Batches through a session", way=Way.LIBRARY, tigerbeetle_row="gateway", is_default=False),
    "random": Row("Batches with random IDs", {"random_ids": 1}, Way.GATEWAY, is_default=False),
    "cluster": Row("Batches on three hosts", way=Way.GATEWAY, host_count=3, is_default=False),
}


def find_tigerbeetle_row(name: str) -> str:
    """Returns the row in which TigerBeetle does the work of this one."""
    return ROWS[name].tigerbeetle_row or name
