"""A small book without a daemon, for the tests of the Python package."""
import contextlib
import pickle
from typing import Any, Iterator

from scene import Host, Scene

import casbook
from casbook import Transfer


def transfer(id: Any, amount: Any = 10, payer: Any = "alice", payee: Any = "bob") -> Transfer:
    return Transfer(id, "EUR").debit(payer, amount).credit(payee, amount)


class Till(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.host = Host(self)
        self.host.run("create till --payments 20000 --sessions 16 --records 256")
        self.client = self.enterContext(self.host.open_client("memory"))
        self.client.open_ledger("EUR", 2)
        self.client.open_account("bank", "EUR", min_available=None)
        self.client.open_account("alice", "EUR")
        self.client.open_account("bob", "EUR", max_available=5000, code=7)
        self.client.pay(transfer("funds", 100, "bank", "alice"))

    @contextlib.contextmanager
    def refused(self, code: str, words: str = "", **fields: object) -> Iterator[None]:
        with self.assertRaises(casbook.Error) as raised:
            yield
        error = pickle.loads(pickle.dumps(raised.exception))  # as a pool of processes passes it on
        self.assertEqual(error.code, code, error)
        self.assertIn(words, str(error))
        self.assertEqual({name: getattr(error, name) for name in fields}, fields)

    def funds(self, account: str) -> tuple[int, int]:
        view = self.client.read_account(account)
        return view.available, view.held
