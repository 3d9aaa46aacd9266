"""Decorators that give a shared method one type in Client and another in AsyncClient. They do nothing at run time."""
from __future__ import annotations

from typing import (TYPE_CHECKING, Any, AsyncContextManager, AsyncIterator, Callable, Concatenate, ContextManager,
                    Coroutine, Generic, Iterator, ParamSpec, TypeVar, overload)

if TYPE_CHECKING:
    from .client import AsyncClient, Client

P = ParamSpec("P")
T = TypeVar("T")
Blocking = TypeVar("Blocking")
Async = TypeVar("Async")


class Method(Generic[P, Blocking, Async]):
    """Exists only for type checkers."""

    @overload
    def __get__(self, client: Client, owner: object) -> Callable[P, Blocking]: ...

    @overload
    def __get__(self, client: AsyncClient, owner: object) -> Callable[P, Async]: ...

    @overload
    def __get__(self, client: None, owner: object) -> Callable[..., Any]: ...

    def __get__(self, client: object, owner: object) -> Any:
        raise NotImplementedError


def request(method: Callable[Concatenate[Any, P], T]) -> Method[P, T, Coroutine[Any, Any, T]]:
    return method  # type: ignore[return-value]


def listing(method: Callable[Concatenate[Any, P], Iterator[T]]) -> Method[P, Iterator[T], AsyncIterator[T]]:
    return method  # type: ignore[return-value]


def scope(method: Callable[Concatenate[Any, P], ContextManager[T]]
          ) -> Method[P, ContextManager[T], AsyncContextManager[T]]:
    return method  # type: ignore[return-value]
