"""The ratios that casbook's speed is judged by, and the aim for each."""
import dataclasses

from bench.speed.results import Figure


@dataclasses.dataclass(frozen=True)
class Aim:
    title: str
    figure: Figure
    limit: float
    is_upper_limit: bool = False

    def is_met_by(self, value: float) -> bool:
        return value <= self.limit if self.is_upper_limit else value >= self.limit


def make_own_ratio(part: str, subject: str, name: str, base_name: str) -> Figure:
    """Returns the ratio of two figures of one subject."""
    return Figure(part, subject, name, (subject, base_name))


def make_rate_ratio(part: str, subject: str, base_subject: str) -> Figure:
    return Figure(part, subject, "rate", (base_subject, "rate"))


def make_tigerbeetle_ratio(subject: str, name: str) -> Figure:
    """Returns the ratio of a figure to TigerBeetle's rate on as many hosts."""
    return Figure("tigerbeetle", subject, name, (subject.partition(",")[0] + ", TigerBeetle", "rate"))


SUSTAINED = ("sustained", "without the archive")
AIMS = [
    Aim("One host for a minute, to `pay_batch` in memory", make_own_ratio(*SUSTAINED, "rate", "memory_rate"), 0.7),
    Aim("Disk bytes for each payment in that run", Figure(*SUSTAINED, "disk_bytes"), 128, True),
    Aim("p99.9 to p50 in that run", make_own_ratio(*SUSTAINED, "p999_us", "p50_us"), 4, True),
    *(Aim(f"Cost of a payment with {title}, to the plain one", make_rate_ratio("shapes", "plain", shape), 1.5, True)
      for title, shape in (("a `pi_` ID", "pi_ ID"), ("a reference", "reference"), ("a fee", "fee"))),
    *(Aim(f"Three hosts to one, {mode}", make_rate_ratio("hosts", f"three hosts, {mode}", "one host"), 0.33)
      for mode in ("multicast", "unicast")),
    *(Aim(f"One caller's p50 to one synced block, {subject}",
          make_own_ratio("one-caller", subject, "p50_us", "block_p50_us"), limit, True)
      for subject, limit in (("without spinning", 1.6), ("with spinning", 1.1))),
    *(Aim(f"Gateway to a Redis script, {clients}", make_own_ratio("redis", clients, "rate", "redis_rate"), limit)
      for clients, limit in (("1 client", 1.0), ("50 clients", 1.25))),
    Aim("`pay_batch` in memory to the robust mutex", make_rate_ratio("mutex", "pay_batch", "robust mutex"), 1.65),
    *(Aim(f"Settled rate to TigerBeetle's, {subject}", make_tigerbeetle_ratio(subject, "settled_rate"), limit)
      for subject, limit in (("one host, gateway", 3), ("three hosts, gateway", 1.5))),
    Aim("A follower's catch-up to the cluster's writes",
        make_own_ratio("catch-up", "restarted follower", "apply_rate", "write_rate"), 1),
    *(Aim(f"`{command}` with 100 times the history", Figure("history", "old book", name, ("young book", name)), 2, True)
      for command, name in (("payment show", "show_ms"), ("refund", "refund_ms"), ("statement", "statement_ms"))),
    Aim("A refund's processor time after five years of hourly checkpoints",
        Figure("old-refunds", "old book", "cpu_us", ("young book", "cpu_us")), 2, True),
    Aim("The rate with 100 million old random IDs to an empty book's",
        make_own_ratio("old-ids", "random IDs", "last_rate", "first_rate"), 0.6),
    Aim("The last fifth of 300 million UUIDv7 payments to the first",
        make_own_ratio("old-ids", "UUIDv7", "last_rate", "first_rate"), 0.8),
]
