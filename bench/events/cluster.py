"""Three hosts with a gateway on each, and the routine events that happen to them."""
import re
import signal
import time
from pathlib import Path
from typing import Callable

from bench.speed.init_book import BOOK, InitBook
from bench.speed.ledger import WAIT_SECONDS_MAX
from bench.speed.rows import Row, Scale, Way
from harness.host import Host
from harness.polling import until
from harness.workspace import Workspace

HOLDS = 200_000  # enough for all scenes, so that no table grows unasked
LOOK_SECONDS = 0.25  # Each look starts a process, which competes with the load.


def wait_gently(condition: Callable[[], bool], what: str) -> None:
    def look() -> bool:
        time.sleep(LOOK_SECONDS)
        return condition()

    until(look, what, WAIT_SECONDS_MAX / 5)


def read_status(host: Host, field: str) -> int:
    """Returns 0 while the host has no book."""
    answers = host.ask(f"status {BOOK}", None)
    return int(answers[0].get(field, 0)) if answers else 0


class Cluster(InitBook):
    """Each event returns when the cluster is whole again."""

    def __init__(self, workspace: Workspace, program: Path, driver: Path, scale: Scale) -> None:
        row = Row("Routine events", way=Way.GATEWAY, host_count=3, arena={"accounts": 2 * scale.accounts, "holds": HOLDS})
        super().__init__(workspace, program, driver, row, scale)
        for host in self.hosts:
            if host.gateway_endpoint != self.caller_arguments["endpoint"]:
                self.servers[f"gateway {host.node}"] = host.start_gateway()
        self.caller_arguments |= {"endpoint": ",".join(host.gateway_endpoint for host in self.hosts), "failovers": 1}

    def grow(self) -> None:
        leader = self.find_leader()
        size = read_status(leader, "accounts_max")
        self.open_unlimited(range(read_status(leader, "accounts") + 1, size * 4 // 5))
        for host in self.hosts:
            wait_gently(lambda: read_status(host, "accounts_max") > size, "the growth")
        self._await_health()

    def hand_over(self) -> None:
        self.hosts.run(f"cluster transfer {BOOK} {self.hosts.follower().node}")
        self._await_health()

    def kill_leader(self) -> None:
        self._restart(self.find_leader(), signal.SIGKILL)

    def restart_in_turn(self) -> None:
        """Restarts the leader's daemon last, as the runbook says."""
        leader = self.find_leader()
        for host in sorted(self.hosts, key=lambda host: host is leader):
            self._restart(host, signal.SIGTERM)

    def limit_rate(self, rate: int) -> None:
        for host in self.hosts:
            users = Path(re.findall(r'(?m)^users = "(.*)"', host.config.read_text())[0])
            users.write_text(re.sub(r"(?m)^default .*", rf"\g<0> rate={rate}", users.read_text()))
            host.gateway.send_signal(signal.SIGHUP)
            host.gateway.expect("event=access_reloaded")

    def _restart(self, host: Host, ending: int) -> None:
        host.daemon.end(ending)
        self.servers[f"daemon {host.node}"] = host.start().daemon
        self._await_health()

    def _await_health(self) -> None:
        for host in self.hosts:
            wait_gently(lambda: host.run(f"health {BOOK}", None).returncode == 0, f"the health of node {host.node}")
