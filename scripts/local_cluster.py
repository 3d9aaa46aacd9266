"""A cluster on this machine, for scripts/demo-groups and bench/groups: etcd, and a daemon and a gateway for each host.

A host is an address of 127.0.0.0/8 with folders of its own, so nothing takes root.
"""
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import time
from typing import IO, Any, Callable, Optional

PATIENCE = 120.0  # seconds
GATEWAY_PORT, DAEMON_PORT, ETCD_PORT, ETCD_PEER_PORT = range(17479, 17483)


def eventually(condition: Callable[[], Any], what: str) -> Any:
    """Returns its first true value."""
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        time.sleep(0.02)
    return value


class Client:
    """Follows redirects, and sends a request again until its answer is not to be retried."""

    def __init__(self, gateways: list[str]) -> None:
        self.gateways, self.turn = gateways, 0
        self.links: dict[str, IO[bytes]] = {}
        self.homes: dict[str, str] = {}

    def ask(self, key: str, request: str) -> Any:
        """Returns a map as a dict, a refusal as its text."""
        deadline, asking = time.monotonic() + PATIENCE, False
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
        raise TimeoutError(f"{request}: {answer}")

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


class Host:
    def __init__(self, cluster: "LocalCluster", group: int, node: int, has_etcd: bool = True) -> None:
        self.cluster, self.group, self.name = cluster, group, f"{group}.{node}"
        self.gateway = f"{cluster.address(group, node)}:{GATEWAY_PORT}"
        self.memory, self.config = cluster.memory / self.name, cluster.disk / f"{self.name}.toml"
        self.processes: list[subprocess.Popen[bytes]] = []
        self.memory.mkdir()
        nodes = ", ".join(f'{{id = {n}, address = "{cluster.address(group, n)}:{DAEMON_PORT}"}}'
                          for n in range(1, cluster.host_count + 1))
        etcd = f', etcd = "{cluster.etcd_url}"' if has_etcd else ""
        self.config.write_text(f"""book = "shop"
            arena = {{directory = "{self.memory}", sessions = 16, {cluster.limits}}}
            journal = {{directory = "{cluster.disk / self.name}", in_memory = true}}
            gateway = {{listen = "{self.gateway}", socket = "none"{etcd}}}
            """ + (f"""[cluster]
            id = "group-{group}"
            node = {node}
            nodes = [{nodes}]
            key_file = "{cluster.disk}/key"
            mode = "unicast"
            election_timeout = "500ms"
            """ if cluster.host_count > 1 else ""))

    def start(self) -> None:
        for job, ready in (("serve", "event=(serving|started)"), ("gateway", "event=gateway_ready")):
            self.processes.append(self.cluster.start(f"{self.name}.{job}", ready, self.cluster.casbook, job, self.config))

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
        while self.processes:
            self.processes.pop().wait()


class LocalCluster(contextlib.ExitStack):
    def __init__(self, casbook: pathlib.Path, host_count: int, limits: str, disk: Optional[str] = None) -> None:
        """`limits`: keys of [arena]. `disk`: the folder in which the journals' is made."""
        super().__init__()
        self.casbook, self.host_count, self.limits = casbook, host_count, limits
        self.memory, self.disk = (pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="groups-", dir=parent)))
                                  for parent in ("/dev/shm", disk or "/var/tmp"))
        self.etcd_url = f"http://{self.address(0, 9)}:{ETCD_PORT}"
        self.hosts: list[Host] = []

    @staticmethod
    def address(group: int, node: int) -> str:
        pid = os.getpid()
        return f"127.{pid % 250 + 1}.{pid // 250 % 256}.{7 * group + node + 10 * (group > 0)}"

    def start(self, name: str, ready: str, *words: object) -> "subprocess.Popen[bytes]":
        log = self.disk / f"{name}.log"
        with log.open("ab") as file:
            before = file.tell()
            process = self.enter_context(subprocess.Popen(list(map(str, words)), stdout=file, stderr=file))
        self.callback(process.kill)
        eventually(lambda: process.poll() is not None or re.search(ready.encode(), log.read_bytes()[before:]), name)
        if process.poll() is not None:
            raise RuntimeError(f"{name} has ended: {log.read_text()[-2000:]}")
        return process

    def start_etcd(self) -> "subprocess.Popen[bytes]":
        peer = f"http://{self.address(0, 9)}:{ETCD_PEER_PORT}"
        return self.start("etcd", "serving (insecure )?client", "etcd", "--data-dir", self.disk / "etcd",
                          "--listen-client-urls", self.etcd_url, "--advertise-client-urls", self.etcd_url,
                          "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                          "--initial-cluster", f"default={peer}")

    def start_group(self, group: int, has_etcd: bool = True) -> None:
        if not self.hosts:
            self.run("cluster", "keygen", self.disk / "key").check_returncode()
        for node in range(1, self.host_count + 1):
            self.hosts.append(Host(self, group, node, has_etcd))
            self.hosts[-1].start()

    def gateways(self, group: Optional[int] = None) -> list[str]:
        return [host.gateway for host in self.hosts if group in (None, host.group)]

    def run(self, *words: object) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([str(word) for word in (self.casbook, *words)], capture_output=True, text=True)

    def groups(self, *words: object) -> str:
        """Runs `casbook groups`, again while a group has no leader. Returns what it prints."""
        deadline = time.monotonic() + PATIENCE
        passing = (3,) if words[0] == "audit" else (1, 3)
        while (ended := self.run("groups", *words, "--etcd", self.etcd_url)).returncode in passing and time.monotonic() < deadline:
            time.sleep(0.1)
        if ended.returncode != 0:
            raise RuntimeError(f"casbook groups {words[0]}: {ended.stdout}{ended.stderr}")
        return ended.stdout

    def leader(self, group: int) -> Host:
        def leads(host: Host) -> bool:
            status = json.loads(self.run("cluster", "status", "shop", "--dir", host.memory, "--json").stdout or "{}")
            return self.host_count == 1 or bool(status.get("cluster", {}).get("leads"))
        return eventually(lambda: next((host for host in self.hosts
                                        if host.group == group and host.processes and leads(host)), None), "a leader")

    def on_leader(self, group: int, *words: object) -> None:
        """Runs a command that may be repeated."""
        eventually(lambda: self.run(*words, "--dir", self.leader(group).memory).returncode == 0, str(words))

    def read_pauses_ms(self) -> list[float]:
        """Returns of each move so far how long its slots took no payment."""
        logs = "".join(log.read_text() for log in self.disk.glob("*.gateway.log"))
        return [int(us) / 1000 for us in re.findall(r"event=slots_moved .*pause_us=(\d+)", logs)]
