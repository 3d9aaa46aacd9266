"""The ways in which a book is served: by one host, by a cluster, or by two groups."""
from pathlib import Path
from typing import Any

from scene import Etcd, Gateway, Group, Host, Scene, need, until


class Server(Host):
    """A host with a daemon and a gateway."""

    gateway: Gateway | None = None

    def __init__(self, scene: Scene, node: int = 0, book: str = "till") -> None:
        super().__init__(scene, node, book)
        self.gateway_options: list[str] = []

    def ensure_gateway(self) -> None:
        """Does nothing if the gateway runs, so that it has to follow the book through an operation."""
        if self.gateway is None:
            self.start_gateway("--listen", self.gateway_endpoint, "--socket", "none", "--timeout", "50s",
                               *self.gateway_options)

    def stop_gateway(self) -> None:
        if self.gateway:
            self.gateway.end()
            self.gateway = None

    def stop(self) -> None:
        assert self.daemon.stop() == 0, self.daemon.said()

    def lose_memory(self) -> None:
        """Has the effect of a reboot: all processes are gone, and so is everything in shared memory."""
        self.daemon.end()
        self.stop_gateway()
        self.clear_shm()

    def lose_disk(self) -> Path:
        """Returns the directory to which the journal was moved."""
        return self.journal.rename(self.scene.make_folder(str(self.folder)))

    def status(self) -> Any:
        return self.ask(f"status {self.book}")[0]


class Deployment:
    """One host. The subclasses override what differs."""

    is_cluster = False
    is_sharded = False
    has_free_space = True  # for the accounts, holds and leases of the kinds of state

    def __init__(self, scene: Scene) -> None:
        self.scene = scene
        self.hosts = self.make_hosts()
        self.etcd: Etcd | None = None
        self._group_of: dict[str, int] = {}

    def make_hosts(self) -> list[Server]:
        return [Server(self.scene)]

    def set_up(self) -> None:
        self.start(self.hosts)

    def start(self, hosts: list[Server]) -> None:
        """Starts the daemons and gateways of these hosts, and returns when the book accepts payments."""
        for host in hosts:
            host.start()
        for host in hosts:
            host.daemon.await_words("event=serving")
            host.ensure_gateway()
        self.has_new_leader()

    def has_new_leader(self) -> bool:
        """Waits for a leader, and returns whether there was an election since the last call."""
        return False

    def leaders(self) -> dict[int, Server]:
        """Returns the host that accepts payments for each group."""
        return dict(enumerate(self.hosts, 1))

    def group_of(self, key: str) -> int:
        """Returns the group that has an account or a lease."""
        if len(self.leaders()) == 1:
            return 1
        if key not in self._group_of:
            self._group_of[key] = self.groups(f"where {key}")[0]["group"]
        return self._group_of[key]

    def host_of(self, key: str) -> Server:
        return self.leaders()[self.group_of(key)]

    def join_groups(self) -> None:
        """Makes each host a group of a sharded deployment."""
        need("etcd")
        self.etcd = Etcd(self.scene)
        for group, host in self.leaders().items():
            host.stop_gateway()
            host.gateway_options = ["--etcd", self.etcd.url, "--move-pause", "10s"]
            host.ensure_gateway()
            self.groups(f"add {group} {host.gateway_endpoint}")
        self.is_sharded = True

    def move_slots(self, options: str) -> None:
        self.groups(f"apply {options}")
        self._group_of.clear()

    def groups(self, line: str) -> list[Any]:
        assert self.etcd
        return self.hosts[0].ask(f"groups {line} --etcd {self.etcd.url}")


class Cluster(Deployment):
    """Three hosts that replicate one book. A busy machine can cause an election at any time."""

    is_cluster = True

    def make_hosts(self) -> list[Server]:
        hosts = [Server(self.scene, node) for node in (1, 2, 3)]
        Group(hosts).configure()
        self.lost_hosts: list[Server] = []
        self.leader = hosts[0]
        self._term = ""
        return hosts

    def has_new_leader(self) -> bool:
        former = self.leader, self._term
        self.leader = Group(self.hosts).leader()
        self._term = self.leader.status()["term"]
        return (self.leader, self._term) != former

    def leaders(self) -> dict[int, Server]:
        return {1: self.leader}

    def follower(self) -> Server:
        return next(host for host in self.hosts if host is not self.leader)

    def await_all_disks(self) -> None:
        """Waits until every host has synced everything that the leader has committed."""
        def is_synced(host: Server) -> bool:
            cluster = host.ask("cluster status till", None)[0].get("cluster") or {"nodes": []}
            return any(node["self"] and int(node["synced"]) >= position for node in cluster["nodes"])

        self.has_new_leader()
        position = int(self.leader.status()["cluster"]["durable"])
        for host in self.hosts:
            until(lambda: is_synced(host), host.daemon.said)


class Sharded(Deployment):
    """Two groups of one host each. Group 1 has all slots at first."""

    def make_hosts(self) -> list[Server]:
        return [Server(self.scene) for _ in range(2)]

    def set_up(self) -> None:
        super().set_up()
        self.join_groups()


class GrowingHost(Deployment):
    """Starts with the smallest tables, so that every kind of state spreads over the parts of a table that has doubled."""

    def make_hosts(self) -> list[Server]:
        hosts = super().make_hosts()
        for host in hosts:
            limits = 'arena.accounts = 2\narena.leases = 1\narena.memory_max = "1GiB"\n'
            host.config.write_text(host.config.read_text().replace("arena.accounts = 2000\n", limits))
        return hosts


class GrowingCluster(GrowingHost, Cluster):
    pass


class GrowingGroups(GrowingHost, Sharded):
    def set_up(self) -> None:
        super().set_up()
        self.hosts[1].run("resize till --accounts 64 --leases 32")  # A move is planned by the present sizes.
