"""Decorators that give a shared method one type in Client and another in AsyncClient."""
from __future__ import annotations

import asyncio.coroutines
import inspect
from functools import update_wrapper
from types import FunctionType
from typing import (Any, AsyncContextManager, AsyncIterator, Callable, Concatenate, ContextManager, Coroutine, Generic,
                    Iterator, ParamSpec, TypeVar, overload)

P = ParamSpec("P")
T = TypeVar("T")
Blocking = TypeVar("Blocking")
Async = TypeVar("Async")

_REQUESTS: list[Any] = []


class BlockingCalls:
    """Tells type checkers that the shared methods of a subclass return their results."""


class AsyncCalls:
    """Tells type checkers that the shared methods of a subclass are asynchronous."""


class Method(Generic[P, Blocking, Async]):
    """Exists only for type checkers."""

    @overload
    def __get__(self, client: BlockingCalls, owner: object) -> Callable[P, Blocking]: ...

    @overload
    def __get__(self, client: AsyncCalls, owner: object) -> Callable[P, Async]: ...

    @overload
    def __get__(self, client: None, owner: object) -> Callable[..., Any]: ...

    def __get__(self, client: object, owner: object) -> Any:
        raise NotImplementedError


def request(method: Callable[Concatenate[Any, P], T]) -> Method[P, T, Coroutine[Any, Any, T]]:
    _REQUESTS.append(method)
    return method  # type: ignore[return-value]


def listing(method: Callable[Concatenate[Any, P], Iterator[T]]) -> Method[P, Iterator[T], AsyncIterator[T]]:
    return method  # type: ignore[return-value]


def scope(method: Callable[Concatenate[Any, P], ContextManager[T]]
          ) -> Method[P, ContextManager[T], AsyncContextManager[T]]:
    return method  # type: ignore[return-value]


def mark_requests_as_coroutines(owner: type) -> None:
    """Gives the class copies of the requests that AsyncMock and frameworks recognise as coroutine functions.

    An `async def` around each would read its transfer only when it is awaited, and so after any later change.
    """
    for method in _REQUESTS:
        copy: Any = FunctionType(method.__code__, method.__globals__, None, method.__defaults__, method.__closure__)
        copy.__kwdefaults__ = method.__kwdefaults__
        update_wrapper(copy, method)
        del copy.__wrapped__  # The mocks of Python 3.13 would look at the original.
        if hasattr(inspect, "markcoroutinefunction"):  # from Python 3.12
            getattr(inspect, "markcoroutinefunction")(copy)
        else:
            copy._is_coroutine = getattr(asyncio.coroutines, "_is_coroutine")
        setattr(owner, method.__name__, copy)
