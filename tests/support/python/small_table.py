"""A host whose table of payment IDs is so small that they soon move to disk, and payments for it."""
import hashlib
import uuid

from scene import Host, until

from casbook import Transfer

# The table has spare room, and the daemon spills in the background. A test that needs an ID run must wait for one, or
# pay at least 2 * TABLE sales, which cannot all succeed before a spill has finished.
TABLE = 1000


class SmallHost(Host):
    arena_limits = {**Host.arena_limits, "payments": TABLE}

    def __init__(self, scene, node=0, book="till"):
        super().__init__(scene, node, book)
        self.runs = self.journal / "ids"

    def list_runs(self):
        return sorted(self.runs.glob("*.ids"))

    def await_trouble(self, name, is_raised=True):
        until(lambda: (f'name="{name}"' in self.get("/metrics")) == is_raised, self.daemon.said)


def name_id(n):
    """Takes turns between a running number, a hashed UUID, and a short and a long text."""
    hashed = uuid.UUID(bytes=hashlib.md5(str(n).encode()).digest())
    return [str(n), str(hashed), f"s{n}", f"a-text-that-is-hashed-{n}"][n % 4]


def sale(n, amount=1):
    return Transfer(name_id(n), "EUR").debit("bank", amount).credit("alice", amount)


def pay_sales(host, numbers):
    """Pays these sales in order, and returns their receipts once the last one is durable."""
    *first, last = numbers
    with host.open_client("memory") as client:
        receipts = [client.pay(sale(n)) for n in first]
    with host.open_client() as client:
        return [*receipts, client.pay(sale(last))]
