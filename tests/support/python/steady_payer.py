"""A thread that pays through one client while a test changes the book under it."""
import collections
import threading

from casbook import Error, Transfer
from scene import Host, until


class SteadyPayer(threading.Thread):
    """Pays 0.01 from bank to `to`. `errors` counts the errors that the client's own retries have not hidden."""

    def __init__(self, host: Host, to: str = "alice", level: str = "durable") -> None:
        super().__init__(daemon=True)
        self.client = host.open_client(level)
        self.prefix = f"{host.node}-{to}"
        self.to = to
        self.paid = 0
        self.errors: collections.Counter[str] = collections.Counter()
        self.must_stop = threading.Event()
        host.scene.addCleanup(self.close)
        self.start()

    def payment(self, number: int) -> Transfer:
        return Transfer(f"{self.prefix}-{number}", "EUR").debit("bank", 1).credit(self.to, 1)

    def run(self) -> None:
        while not self.must_stop.wait(0.002):
            try:
                self.client.pay(self.payment(self.paid))
                self.paid += 1
            except Error as error:
                self.errors[error.code] += 1

    def await_payments(self, count: int = 5) -> None:
        wanted = self.paid + count
        until(lambda: self.paid >= wanted, lambda: f"the payer is stuck: {self.errors}")

    def stop(self) -> int:
        """Returns the number of receipts."""
        self.must_stop.set()
        self.join()
        return self.paid

    def close(self) -> None:
        self.stop()
        self.client.close()
