"""A sharded deployment of the book "shop", for scripts/demo-groups and bench/groups."""
import re
import shlex
import subprocess
from pathlib import Path

from .etcd import Etcd
from .group import Group
from .host import Gateway, Host
from .polling import PATIENCE, Failure, until
from .process import run
from .workspace import Owner


class GroupHost(Host):
    """Keeps the output of its earlier gateways too."""

    def __init__(self, owner: Owner, program: Path, group: int, node: int) -> None:
        super().__init__(owner, program, "shop", node)
        self.name = f"{group}.{node or 1}"
        self._gateways: list[Gateway] = []

    def start_with_gateway(self) -> None:
        self.start()
        until((self.shm / f"casbook.{self.book}").exists, self.daemon.said)  # a recovery creates it late
        self._gateways.append(self.start_gateway())

    def read_gateway_log(self) -> str:
        return "".join(gateway.said() for gateway in self._gateways)

    def leads(self) -> bool:
        return not self.node or super().leads()


class ShardedDeployment:
    def __init__(self, owner: Owner, program: Path, host_count: int, **arena: int) -> None:
        """Starts nothing. Each group will have `host_count` hosts, and `arena` sets keys of their table [arena]."""
        self.owner = owner
        self.hosts: list[GroupHost] = []
        self._program = program
        self._nodes = range(1, host_count + 1) if host_count > 1 else [0]
        self._arena = arena
        self._groups: dict[int, Group[GroupHost]] = {}

    def start_etcd(self) -> None:
        self.etcd = Etcd(self.owner)

    def start_group(self, number: int, has_etcd: bool = True) -> None:
        group = Group(GroupHost(self.owner, self._program, number, node) for node in self._nodes)
        self._groups[number] = group
        self.hosts += group
        for host in group:
            host.configure_table("arena", sessions=16, **self._arena)
            host.configure_table("journal", in_memory=True)
            host.configure_table("gateway", listen=host.gateway_endpoint, socket="none",
                                 backup_directory=str(host.folder / "backups"))
            if has_etcd:
                host.configure_table("gateway", etcd=self.etcd.url)
        if len(group) > 1:
            group.configure(f"group-{number}", election_timeout="500ms")
        for host in group:
            host.start_with_gateway()

    def gateways(self, group: int | None = None) -> list[str]:
        """Returns the endpoints of one group, or of all."""
        return [host.gateway_endpoint for host in (self._groups[group] if group else self.hosts)]

    def hosts_of(self, group: int) -> list[GroupHost]:
        return list(self._groups[group])

    def leader(self, group: int) -> GroupHost:
        return self._groups[group].leader()

    def on_leader(self, group: int, *words: object) -> None:
        """Runs a command that may be repeated, and may take any time."""
        self._groups[group].run(shlex.join(map(str, words)), timeout=None)

    def try_groups(self, *words: object) -> "subprocess.CompletedProcess[str]":
        """Runs `casbook groups` once."""
        return run(self._program, "groups", *words, "--etcd", self.etcd.url, code=None, timeout=None)

    def groups(self, *words: object) -> str:
        """Runs `casbook groups`, again while a group has no leader, and returns what it prints."""
        transient_codes = (3,) if words[0] == "audit" else (1, 3)
        attempts: list[subprocess.CompletedProcess[str]] = []

        def attempt() -> bool:
            attempts.append(self.try_groups(*words))
            return attempts[-1].returncode not in transient_codes

        def describe() -> str:
            return f"casbook groups {words[0]}: {attempts[-1].stdout}{attempts[-1].stderr}"

        until(attempt, describe, 2 * PATIENCE)
        if attempts[-1].returncode != 0:
            raise Failure(describe())
        return attempts[-1].stdout

    def read_pauses_ms(self) -> list[float]:
        """Returns, for each move so far, how long its slots took no payment."""
        logs = "".join(host.read_gateway_log() for host in self.hosts)
        return [int(us) / 1000 for us in re.findall(r"event=slots_moved .*pause_us=(\d+)", logs)]
