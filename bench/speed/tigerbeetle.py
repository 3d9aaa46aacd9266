"""Runs replicas of a TigerBeetle program that the user supplies, with its default options, on 127.0.0.1."""
import os
from pathlib import Path

from bench.speed.ledger import Ledger
from bench.speed.rows import Row, Scale
from harness.process import Process, run
from harness.workspace import Workspace, make_folder


def list_addresses(count: int) -> str:
    """Derives the ports from this process's ID. They are below those that Linux gives to outgoing connections."""
    assert count <= 3
    first_port = 20_000 + os.getpid() % 4000 * 3
    return ",".join(f"127.0.0.1:{first_port + index}" for index in range(count))


class TigerBeetle(Ledger):
    def __init__(self, workspace: Workspace, program: Path, driver: Path, row: Row, scale: Scale) -> None:
        assert row.has_tigerbeetle and not row.tigerbeetle_row
        super().__init__(workspace, driver, scale.accounts)
        addresses = list_addresses(row.host_count)
        self.caller_arguments |= {"target": "tigerbeetle", "addresses": addresses,
                                  "references": int(row.way.uses_client)}
        folder = make_folder(workspace, workspace.folder)
        self.disk_folders.append(folder)
        for index in reversed(range(row.host_count)):
            file = folder / f"{index}.tigerbeetle"
            run(program, "format", "--cluster=0", f"--replica={index}", f"--replica-count={row.host_count}", file)
            replica = Process(workspace, program, "start", f"--addresses={addresses}", file)
            replica.await_words("listening on")
            self.servers[f"replica {index}"] = replica
        self.settle(scale.quiet_seconds / 4)
