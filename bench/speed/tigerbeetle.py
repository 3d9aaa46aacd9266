"""Runs TigerBeetle's own benchmark against replicas on the loopback interface."""
import re
import socket
import time
from pathlib import Path

from harness.polling import Failure
from harness.process import Process, run
from harness.workspace import Workspace

PROGRAM = "tigerbeetle"
TIMEOUT_SECONDS = 300
BATCH_LINE = r"batch \d+: (\d+) tx in \d+ ms"


def read_version() -> str:
    return run(PROGRAM, "version").stdout.strip()


def find_free_addresses(count: int) -> str:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    addresses = ",".join(f"127.0.0.1:{each.getsockname()[1]}" for each in sockets)
    for each in sockets:
        each.close()
    return addresses


def make_benchmark_command(account_count: int, batch: int) -> list[str]:
    """Returns its best case, with IDs in sequence and no history of balances. It runs until it is killed."""
    return [PROGRAM, "benchmark", f"--account-count={account_count}", f"--transfer-batch-count={batch}", "--clients=1",
            "--id-order=sequential", "--no-history", "--transfer-count=1000000000", "--print-batch-timings"]


def count_transfers(client: Process) -> int:
    return sum(map(int, re.findall(BATCH_LINE, client.said())))


def measure_rate(parent: Path, replica_count: int, command: list[str], seconds: float) -> float:
    """Returns the transfers a second of new replicas. Their data files are made under `parent`, and removed.

    The benchmark has no option for a duration, so this counts the batches that it reports. The time starts when
    it reports the first one, which is counted in its favour.
    """
    assert replica_count in (1, 3) and seconds > 0
    with Workspace(parent) as workspace:
        files = [workspace.folder / f"{replica}.tigerbeetle" for replica in range(replica_count)]
        for replica, file in enumerate(files):
            run(PROGRAM, "format", "--cluster=0", f"--replica={replica}", f"--replica-count={replica_count}", file,
                timeout=TIMEOUT_SECONDS)
        addresses = find_free_addresses(replica_count)
        replicas = [Process(workspace, PROGRAM, "start", f"--addresses={addresses}", file) for file in files]
        for process in replicas:
            process.await_words("listening on")
        client = Process(workspace, *command, f"--addresses={addresses}")
        client.expect(BATCH_LINE)
        time.sleep(seconds)
        transfer_count = count_transfers(client)
        for process in (*replicas, client):
            if process.poll() is not None:
                raise Failure(f"a process of TigerBeetle has ended: {process.said()}")
    return transfer_count / seconds
