"""The hosts that serve one book, and their leader."""
from typing import Any

from .host import H
from .polling import until


class Group(list[H]):
    """Asks for the leader anew each time, because a busy machine can cause an election at any moment."""

    def configure(self, name: str = "", election_timeout: str = "600ms") -> None:
        """Makes the hosts one cluster."""
        for host in self:
            host.configure_group(self, name, election_timeout)

    def leader(self) -> H:
        return until(lambda: next((host for host in self if host.leads()), None),
                     lambda: "no leader:\n" + "\n".join(host.daemon.said() for host in self))

    def follower(self) -> H:
        leader = self.leader()
        return next(host for host in self if host is not leader and host.daemon.poll() is None)

    def run(self, line: str, **options: Any) -> None:
        """Repeats a command on the leader until it succeeds."""
        until(lambda: self.leader().run(line, None, **options).returncode == 0,
              lambda: self.leader().run(line, None, **options))
