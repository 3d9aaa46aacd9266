"""A served book with a gateway, for the tests of casbook.Client."""
import contextlib
import signal
from typing import Any, Iterator

from scene import Host, Scene

from casbook import Client, Declined, Error, Transfer, Unresolved


def top_up(id: Any, amount: Any = 100, to: Any = "alice") -> Transfer:
    return Transfer(id, "EUR").debit("bank", amount).credit(to, amount)


def top_up_major(id, amount):
    return Transfer(id, "EUR").debit_major("bank", amount).credit_major("alice", amount)


class ClientScene(Scene):
    """`client` opens the book as `by_url` says, and `other` opens it the other way."""

    by_url = False

    def setUp(self) -> None:
        super().setUp()
        self.host = Host(self).start()
        users = self.folder / "users"
        users.write_text("default nopass read pay manage lease settings\n")
        url = "redis://" + self.host.start_gateway("--listen", self.host.gateway_endpoint, "--users", users).endpoint
        self.book = url if self.by_url else "till"
        self.client = self.open(self.book)
        self.other = self.open("till" if self.by_url else url)
        self.client.open_ledger("EUR", 2)
        self.client.open_account("bank", "EUR", min_available=None)
        self.client.open_account("alice", "EUR")
        self.client.open_account("bob", "EUR")

    def open(self, book: str, **options: Any) -> Client:
        client = Client(book, directory=self.host.shm, **options)
        self.addCleanup(client.close)
        return client

    def available(self, account: str = "alice") -> int:
        return self.other.read_account(account).available

    def is_free(self, lease: str) -> bool:
        with contextlib.suppress(Declined), self.other.lease(lease):
            return True
        return False

    @contextlib.contextmanager
    def raises(self, kind: type[Error], code: str) -> Iterator[Any]:
        with self.assertRaises(kind) as caught:
            yield caught
        self.assertEqual(caught.exception.code, code, caught.exception)
        self.assertNotEqual(isinstance(caught.exception, Declined), isinstance(caught.exception, Unresolved))

    @contextlib.contextmanager
    def stalled_daemon(self) -> Iterator[None]:
        self.host.daemon.pause()
        try:
            yield
        finally:
            self.host.daemon.send_signal(signal.SIGCONT)
