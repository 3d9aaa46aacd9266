"""Runs TigerBeetle's own benchmark against replicas on the loopback interface."""
import re
import socket
from pathlib import Path

from harness.polling import Failure
from harness.process import Process, run
from harness.workspace import Workspace

PROGRAM = "tigerbeetle"
TIMEOUT_SECONDS = 300
# Its best case: IDs in sequence, no history of balances, and no queries.
WORKLOAD = ("--account-count=10000", "--transfer-batch-count=8189", "--clients=1", "--id-order=sequential",
            "--no-history", "--query-count=0")


def read_version() -> str:
    return run(PROGRAM, "version").stdout.strip()


def find_free_addresses(count: int) -> str:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    addresses = ",".join(f"127.0.0.1:{each.getsockname()[1]}" for each in sockets)
    for each in sockets:
        each.close()
    return addresses


def make_benchmark_command(transfer_count: int, addresses: str) -> list[str]:
    return [PROGRAM, "benchmark", *WORKLOAD, f"--transfer-count={transfer_count}", f"--addresses={addresses}"]


def measure_rate(parent: Path, replica_count: int, transfer_count: int) -> float:
    """Returns the transfers a second of new replicas. Their data files are made under `parent`, and removed."""
    assert replica_count in (1, 3) and transfer_count > 0
    with Workspace(parent) as workspace:
        files = [workspace.folder / f"{replica}.tigerbeetle" for replica in range(replica_count)]
        for replica, file in enumerate(files):
            run(PROGRAM, "format", "--cluster=0", f"--replica={replica}", f"--replica-count={replica_count}", file,
                timeout=TIMEOUT_SECONDS)
        addresses = find_free_addresses(replica_count)
        replicas = [Process(workspace, PROGRAM, "start", f"--addresses={addresses}", file) for file in files]
        for process in replicas:
            process.await_words("listening on")
        output = run(*make_benchmark_command(transfer_count, addresses), timeout=TIMEOUT_SECONDS).stdout
        for process in replicas:
            if process.poll() is not None:
                raise Failure(f"a replica of TigerBeetle has ended: {process.said()}")
    accepted = re.search(r"load accepted = (\d+) tx/s", output)
    if accepted is None:
        raise Failure(f"TigerBeetle printed no rate: {output}")
    return float(accepted[1])
