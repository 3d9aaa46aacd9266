"""The pytest fixture `casbook_book`, which gives each test an empty book. It needs the command casbook on the PATH.

    pytest_plugins = ["casbook.testing"]  # in conftest.py

    def test_top_up(casbook_book):
        casbook_book.client.open_ledger("EUR", 2)

A fixture with a wider scope can use `with temporary_book() as book`.
"""
import os
import subprocess
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator

import pytest

from .client import Client

__all__ = ["TemporaryBook", "casbook_book", "temporary_book"]


@dataclass(frozen=True)
class TemporaryBook:
    """A small book with a real daemon and a gateway."""

    name: str
    url: str  # of the gateway, whose only user may do everything
    client: Client


@contextmanager
def temporary_book() -> Iterator[TemporaryBook]:
    """Serves a book during the block, and then removes it."""
    script = Path(__file__).with_name("temporary_book.sh")
    directory = os.path.abspath(os.environ.get("CASBOOK_DIR") or "/dev/shm")
    with subprocess.Popen(["sh", script, directory], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as server:
        assert server.stdout is not None
        first = server.stdout.readline()
        if not first.startswith("serving "):
            raise RuntimeError(first + server.stdout.read())
        try:
            _, name, url = first.split()
            with Client(url) as client:
                yield TemporaryBook(name, url, client)
        finally:
            server.communicate("\n")  # A forked child may keep the pipe open, so closing it would not be enough.


@pytest.fixture
def casbook_book() -> Iterator[TemporaryBook]:
    """An empty book with a real daemon, which is removed after the test."""
    with temporary_book() as book:
        yield book
