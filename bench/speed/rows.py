"""Defines the rows of the comparison and the size of their input."""
import dataclasses

from bench.speed.ledger import Load


@dataclasses.dataclass(frozen=True)
class Scale:
    seconds: float = 60
    quiet_seconds: float = 4  # longer than the rests between two background jobs
    accounts: int = 10_000
    batch: int = 8189
    open_holds: int = 50_000
    refund_age: int = 200_000
    bare_ids: int = 8_000_000  # the table of a book whose IDs expire

    @property
    def card_warm_up(self) -> int:
        """Returns enough requests to open the holds and to reach the first old refund, despite the refusals."""
        return round(1.07 * (self.open_holds + 2 * self.refund_age))

    @property
    def old_payments(self) -> int:
        """Returns the payments before the first read. Each account gets about 200 lines or more."""
        return max(100 * self.accounts, round(50_000 * self.seconds))


TINY = Scale(seconds=0.1, quiet_seconds=0, accounts=120, batch=300, open_holds=50, refund_age=400, bare_ids=1_000_000)
OPEN_LOOP = {"rate": 20_000, "random_ids": 1}


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    load: Load = dataclasses.field(default_factory=dict)
    host_count: int = 1
    uses_library: bool = False
    is_bare: bool = False  # IDs expire after a second, and there is no archive.
    arena: Load = dataclasses.field(default_factory=dict)  # replaces init's limits
    has_tigerbeetle: bool = True
    times_single_payments: bool = False
    times_reads: bool = False


ROWS = {
    "gateway": Row("Payments with UUIDv7s", times_single_payments=True),
    "library": Row("The same through the library", uses_library=True, has_tigerbeetle=False,
                   times_single_payments=True),
    "bare": Row("Payments without archive and old IDs", is_bare=True, has_tigerbeetle=False),
    "card": Row("Card flow", {"flow": "card"}),
    "card-immediate": Row("Card flow with immediate refunds", {"flow": "card", "refund_age": 0}, has_tigerbeetle=False),
    "random": Row("Payments with random IDs", {"random_ids": 1}),
    "cluster": Row("Payments on three hosts", host_count=3, times_single_payments=True),
    "unbatched": Row("64 callers without batches", {"callers": 64, "batch": 1}),
    "open-loop": Row("20,000 payments a second", OPEN_LOOP),
    "reads": Row("Lookups and statements beside payments", times_reads=True),
}
