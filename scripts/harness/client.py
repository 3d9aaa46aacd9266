"""A client of the gateways of a sharded deployment."""
import time
from typing import Any

from .polling import PATIENCE, Failure
from .wire import Wire, fields


class Client:
    """Follows redirects, and sends a request again until its answer is not to be retried."""

    def __init__(self, gateways: list[str]) -> None:
        self.gateways, self.turn = gateways, 0
        self.wires: dict[str, Wire] = {}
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

    def close(self) -> None:
        for wire in self.wires.values():
            wire.close()

    def try_once(self, gateway: str, request: str, asking: bool) -> Any:
        try:
            if gateway not in self.wires:
                ip, port = gateway.split(":")
                self.wires[gateway] = Wire((ip, int(port)), timeout=10)
            if asking:
                self.wires[gateway]("ASKING")
            answer = self.wires[gateway](request)
        except OSError as error:
            if gateway in self.wires:
                self.wires.pop(gateway).close()
            return str(error)
        return fields(answer) if isinstance(answer, list) else answer
