"""Decorators that give a shared method one type in Client and another in AsyncClient. They do nothing at run time."""


def request(method: object) -> object:
    return method


listing = scope = request
