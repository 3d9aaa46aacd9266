"""Three hosts, each with a daemon and a gateway, on loopback addresses that no other test has."""
import contextlib
import os
import signal
from typing import Any

from harness import CASBOOK, Case, Host, eventually, run
from wire import Wire


def ask_once(host: Host, request: str) -> Any:
    with contextlib.suppress(ConnectionError), contextlib.closing(Wire(host.gateway.address)) as wire:
        return wire(request)


class GroupCase(Case):
    """A busy machine may cause an election at any time: no test counts on who leads."""
    election_timeout = "500ms"

    def setUp(self) -> None:
        super().setUp()
        pid = os.getpid()
        ips = {node: f"127.{pid % 250 + 1}.{pid // 250 % 256}.{node}" for node in (1, 2, 3)}
        nodes = ", ".join(f'{{id = {node}, address = "{ip}:17480"}}' for node, ip in ips.items())
        run(CASBOOK, "cluster", "keygen", self.folder / "key")
        self.hosts = [Host(self, f"host{node}", f"""[cluster]
            id = "group"
            node = {node}
            nodes = [{nodes}]
            key_file = "{self.folder}/key"
            mode = "unicast"
            election_timeout = "{self.election_timeout}" """) for node in ips]
        for host in self.hosts:
            host.serve()
        for host, ip in zip(self.hosts, ips.values()):
            host.start_gateway(listen=f"{ip}:17479")
        self.endpoints = [host.gateway.endpoint for host in self.hosts]
        eventually(self.try_open_accounts)

    def try_open_accounts(self) -> bool:
        leader = self.leader()
        with contextlib.suppress(AssertionError):
            leader.open_accounts()
        return isinstance(ask_once(leader, "CASBOOK.BALANCE shop"), list)

    def leader(self) -> Host:
        return eventually(lambda: next((host for host in self.hosts if ask_once(host, "EXISTS probe") == 0), None))

    def ask_leader(self, request: str) -> Any:
        """Repeats it until the answer is a list."""
        return eventually(lambda: isinstance(answer := ask_once(self.leader(), request), list) and answer)

    def kill(self, host: Host) -> None:
        host.daemon.end(signal.SIGKILL)
        host.gateway.end(signal.SIGKILL)
