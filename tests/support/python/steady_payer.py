"""A thread that pays through one attachment while a test changes the book under it."""
import collections
import threading

from casbook import Book, Error, Level, Payment
from scene import Host, until


class SteadyPayer(threading.Thread):
    """Pays 0.01 from bank to `to`, and repeats a payment until it has a receipt. It never attaches again."""

    def __init__(self, host: Host, to: str = "alice", level: Level = Level.DURABLE) -> None:
        super().__init__(daemon=True)
        self.book = Book.attach(host.book, host.shm)
        self.prefix = f"{host.node}-{to}"
        self.to = to
        self.level = level
        self.paid = 0
        self.errors: collections.Counter[str] = collections.Counter()
        self.must_stop = threading.Event()
        host.scene.addCleanup(self.close)
        self.start()

    def payment(self, number: int) -> Payment:
        return Payment(f"{self.prefix}-{number}").debit("bank", 1).credit(self.to, 1)

    def run(self) -> None:
        while not self.must_stop.wait(0.002):
            try:
                self.book.pay(self.payment(self.paid), level=self.level, timeout=30)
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
        self.book.close()
