"""A client of the gateways of a sharded deployment."""
import socket
import time
from typing import IO, Any

from .polling import PATIENCE, Failure


class Client:
    """Follows redirects, and sends a request again until its answer is not to be retried."""

    def __init__(self, gateways: list[str]) -> None:
        self.gateways, self.turn = gateways, 0
        self.links: dict[str, IO[bytes]] = {}
        self.homes: dict[str, str] = {}

    def ask(self, key: str, request: str) -> Any:
        """Returns a map as a dict, a refusal as its text."""
        deadline, asking = time.monotonic() + 2 * PATIENCE, False
        while time.monotonic() < deadline:
            gateway = self.homes.setdefault(key, self.gateways[self.turn % len(self.gateways)])
            answer = self.try_once(gateway, request, asking)
            if not isinstance(answer, str) or "retry=" in answer and "retry=now" not in answer:
                return answer
            asking = answer.startswith("ASK ")
            if asking or answer.startswith("MOVED "):
                self.homes[key] = answer.split()[2]
                continue
            del self.homes[key]
            self.turn += 1
            time.sleep(0.01)
        raise Failure(f"{request}: {answer}")

    def try_once(self, gateway: str, request: str, asking: bool) -> Any:
        try:
            if gateway not in self.links:
                host, port = gateway.split(":")
                with socket.create_connection((host, int(port)), timeout=10) as connection:
                    self.links[gateway] = connection.makefile("rwb")  # type: ignore[assignment]
            link = self.links[gateway]
            link.write(b"ASKING\r\n" * asking + request.encode() + b"\r\n")
            link.flush()
            return [read_answer(link) for _ in range(1 + asking)][-1]
        except OSError as error:
            self.links.pop(gateway, None)
            return str(error)


def read_answer(link: IO[bytes]) -> Any:
    line = link.readline().decode().rstrip()
    if not line:
        raise ConnectionError("closed")
    if line[0] == "*":
        return {read_answer(link): read_answer(link) for _ in range(int(line[1:]) // 2)}
    return link.readline().decode().rstrip() if line[0] == "$" else line[1:]
