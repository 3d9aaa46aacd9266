"""A client that hides nothing of the protocol: no retries, and errors are values."""
import select
import socket
import ssl
from typing import Any, Optional, Union

from .polling import PATIENCE

Address = Union[str, tuple[str, int]]
Word = Union[str, int]


class Refusal(str):
    """An error reply."""


def encode(*words: Word) -> bytes:
    """One text alone is split at its blanks. Texts are Latin-1, so each byte is a character."""
    texts = str(words[0]).split() if len(words) == 1 else [str(word) for word in words]
    return (f"*{len(texts)}\r\n" + "".join(f"${len(text)}\r\n{text}\r\n" for text in texts)).encode("latin-1")


def fields(answer: Any) -> dict[str, Any]:
    assert isinstance(answer, list), answer
    return dict(zip(answer[::2], answer[1::2]))


class Wire:
    def __init__(self, address: Address, tls: Optional[ssl.SSLContext] = None, timeout: float = PATIENCE) -> None:
        if isinstance(address, str):
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(address)
        else:
            self.socket = socket.create_connection(address)
        self.socket.settimeout(timeout)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")
        self.input = self.socket.makefile("rb")

    def __call__(self, *words: Word) -> Any:
        return self.send(*words).read()

    def send(self, *words: Word) -> "Wire":
        return self.send_bytes(encode(*words))

    def send_bytes(self, data: bytes) -> "Wire":
        self.socket.sendall(data)
        return self

    def read(self) -> Any:
        line = self.input.readline().decode("latin-1")
        if not line:
            raise ConnectionError("closed by the server")
        kind, head = line[0], line[1:-2]
        if kind in "+-":
            return head if kind == "+" else Refusal(head)
        if kind == ":":
            return int(head)
        if kind == "_" or head == "-1":
            return None
        if kind == "$":
            return self.input.read(int(head) + 2)[:-2].decode("latin-1")
        if kind == "%":
            return {self.read(): self.read() for _ in range(int(head))}
        assert kind in "*>", line
        return [self.read() for _ in range(int(head))]

    def is_silent(self) -> bool:
        return not select.select([self.socket], [], [], 0.02)[0]

    def info(self, key: str) -> int:
        return int(self("INFO").split(f"\n{key}:")[1].split()[0])

    def close(self) -> None:
        self.input.close()
        self.socket.close()
