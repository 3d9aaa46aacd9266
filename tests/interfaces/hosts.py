"""The hosts on which the interfaces are compared."""
import itertools

from harness.wire import Wire
from scene import Group, Scene, until

from deployments import Cluster, Server
from drivers import Session
from model import Request, transfer

USERS = """default nopass pay read lease manage
clerk nopass pay:EUR:alice read:EUR:alice
"""


class OpenServer(Server):
    """Its gateway has a user who may do everything, and a clerk who may use only the account alice."""

    arena_limits = {**Server.arena_limits, "accounts": 100, "payments": 5000, "holds": 2000, "records": 4096}
    has_page = False

    def __init__(self, scene: Scene, node: int = 0) -> None:
        super().__init__(scene, node)
        users = self.folder / "users"
        users.touch(0o600)
        users.write_text(USERS)
        self.gateway_options = ["--users", str(users)]
        self.gateway_url = f"redis://{self.gateway_endpoint}"

    def connect(self, protocol: int = 3, user: str = "default") -> Wire:
        wire = Wire(self.gateway.address)
        self.scene.addCleanup(wire.close)
        greeting = wire(f"HELLO {protocol} AUTH {user} none")
        assert not isinstance(greeting, str), greeting
        return wire


class OpenCluster(Cluster):
    """Has a long election timeout, because a request that is resent to a new leader may count as replayed."""

    def __init__(self, scene: Scene) -> None:
        super().__init__(scene)
        self.set_up()

    def make_hosts(self) -> list[Server]:
        hosts = Group(OpenServer(self.scene, node) for node in (1, 2, 3))
        hosts.configure(election_timeout="2s")
        self.leader = hosts[0]
        self._term = ""
        return hosts

    def spill_ids(self) -> None:
        """Leaves all IDs so far, ended holds and refunded sums only on the disk of every host."""
        def is_spilled() -> bool:
            for _ in range(10):
                session.pay_batch([Request("payment", next(fillers), transfer("filler", "filler", 1)) for _ in range(50)])
            return all(any(host.journal.glob("ids/*.ids")) for host in self.hosts)

        fillers = (f"filler-{number}" for number in itertools.count())
        self.hosts.run("account open till filler --ledger EUR --min-available none")
        with Session(self.leader) as session:
            until(is_spilled, "a run of IDs")
        self._resize()  # It leaves out what has moved to disk.

    def lose_history(self) -> None:
        """Restores a backup without its archive on every host."""
        backup = self.scene.make_folder("/dev/shm")
        self.leader.run(f"backup till {backup}")
        for host in self.hosts:
            host.lose_memory()
            host.lose_disk()
            host.run(f"restore {backup} --dir {host.journal}")
            for file in host.journal.glob("archive/records-*"):
                file.unlink()
        self.start(self.hosts)

    def _resize(self) -> None:
        accounts = self.leader.status()["accounts_max"] + 1
        self.hosts.run(f"resize till --accounts {accounts}")
        for host in self.hosts:
            until(lambda: host.ask("status till", None)[0].get("accounts_max") == accounts, host.daemon.said)
        self.has_new_leader()
