from typing import (Any, AsyncContextManager, AsyncIterator, Callable, Concatenate, ContextManager, Coroutine, Generic,
                    Iterator, ParamSpec, TypeVar, overload)

from .client import AsyncClient, Client

_P = ParamSpec("_P")
_T = TypeVar("_T")
_Blocking = TypeVar("_Blocking")
_Async = TypeVar("_Async")

class _Method(Generic[_P, _Blocking, _Async]):
    @overload
    def __get__(self, client: Client, owner: object) -> Callable[_P, _Blocking]: ...
    @overload
    def __get__(self, client: AsyncClient, owner: object) -> Callable[_P, _Async]: ...
    @overload
    def __get__(self, client: None, owner: object) -> Callable[..., Any]: ...

def request(method: Callable[Concatenate[Any, _P], _T]) -> _Method[_P, _T, Coroutine[Any, Any, _T]]: ...
def listing(method: Callable[Concatenate[Any, _P], Iterator[_T]]) -> _Method[_P, Iterator[_T], AsyncIterator[_T]]: ...
def scope(method: Callable[Concatenate[Any, _P], ContextManager[_T]]
          ) -> _Method[_P, ContextManager[_T], AsyncContextManager[_T]]: ...
