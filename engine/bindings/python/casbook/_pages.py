"""Iterators over the pages of a list. Unlike generators, they continue at the same cursor after an exception."""
from typing import Any, AsyncIterator, Callable, Iterator

from .answers import Page


class _Cursor:
    def __init__(self, fetch: Callable[[str], Any], cursor: str) -> None:
        self._fetch = fetch
        self._cursor = cursor
        self._has_ended = False

    def _advance(self, cursor: str, page: Page[Any]) -> Page[Any]:
        if self._has_ended or self._cursor != cursor:
            raise RuntimeError("another thread or task has taken this page. Give each its own iterator")
        self._cursor = page.next
        self._has_ended = not page.next
        return page


class Pages(_Cursor, Iterator[Page[Any]]):
    def __next__(self) -> Page[Any]:
        if self._has_ended:
            raise StopIteration
        return self._advance(self._cursor, self._fetch(self._cursor))


class AsyncPages(_Cursor, AsyncIterator[Page[Any]]):
    async def __anext__(self) -> Page[Any]:
        if self._has_ended:
            raise StopAsyncIteration
        return self._advance(self._cursor, await self._fetch(self._cursor))
