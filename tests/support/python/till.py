"""A small book without a daemon, for the tests of the Python package."""
import contextlib
import pickle
from typing import Any, Iterator

from scene import Host, Scene

import casbook
from casbook import Book, Payment


def transfer(id: Any, amount: Any = 10, payer: Any = "alice", payee: Any = "bob", **more: Any) -> Payment:
    return Payment(id, **more).debit(payer, amount).credit(payee, amount)


class Till(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.host = Host(self)
        self.book = Book.create("till", self.host.shm, payments=20000, sessions=16, records=256)
        self.addCleanup(self.book.close)
        self.book.open_ledger("EUR", 2)
        self.book.open_account("bank", "EUR")
        self.book.open_account("alice", "EUR", min_available=0)
        self.book.open_account("bob", "EUR", min_available=0, max_available=5000, code=7)
        self.book.pay(transfer("funds", 100, "bank", "alice"))

    @contextlib.contextmanager
    def refused(self, code: str, words: str = "", **fields: object) -> Iterator[None]:
        with self.assertRaises(casbook.Error) as raised:
            yield
        error = pickle.loads(pickle.dumps(raised.exception))  # as a pool of processes passes it on
        self.assertEqual(error.code, code, error)
        self.assertIn(words, str(error))
        self.assertEqual({name: getattr(error, name) for name in fields}, fields)

    def funds(self, account: str) -> tuple[int, int]:
        return self.book.balance(account)[:2]
