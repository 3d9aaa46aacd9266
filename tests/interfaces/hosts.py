"""The hosts on which the interfaces are compared."""
import itertools
import time

from harness.wire import Wire
from scene import Group, Scene, until

from deployments import Cluster, Server
from drivers import Failed, Session
from model import Request, transfer

USERS = """default nopass pay read lease manage
clerk nopass pay:EUR:alice read:EUR:alice
"""


class OpenServer(Server):
    """Its gateway has a user who may do everything, and a clerk who may use only the account alice."""

    arena_limits = {**Server.arena_limits, "accounts": 100, "payments": 5000, "holds": 2000, "records": 4096}
    has_page = False

    def __init__(self, scene: Scene, node: int = 0) -> None:
        super().__init__(scene, node, has_archive=True)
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

    def known_ids(self, ids: list[str]) -> list[str]:
        def is_known(id: str) -> bool:
            try:
                return bool(session.ask("lookup", id))
            except Failed as refusal:
                assert refusal.code == "payment_missing", refusal
                return False

        with Session(self) as session:
            return list(filter(is_known, ids))


class OpenCluster(Cluster):
    """Has a long election timeout, because a request that is resent to a new leader may count as replayed."""

    def __init__(self, scene: Scene) -> None:
        super().__init__(scene, has_archive=True)
        self.set_up()

    def make_hosts(self) -> list[Server]:
        hosts = Group(OpenServer(self.scene, node) for node in (1, 2, 3))
        hosts.configure(election_timeout="2s")
        self.leader = hosts[0]
        self._term = ""
        return hosts

    def forget_ids(self, ids: list[str]) -> None:
        """Makes every host evict these IDs and all ended holds. Afterwards the book has a long window again."""
        def known_ids() -> list[list[str]]:
            return [host.known_ids(ids) for host in self.hosts]

        def pay(count: int) -> None:
            session.pay_batch([Request("payment", next(fillers), transfer("filler", "filler", 1)) for _ in range(count)])

        fillers = (f"filler-{number}" for number in itertools.count())
        self.hosts.run("account open till filler --ledger EUR --min-available none")
        self._resize("--window 1s")
        with Session(self.leader) as session:
            for _ in range(8):  # A book notes the passing of time when it pays.
                pay(1)
                time.sleep(0.25)
            self._resize("--payments 50")
            # Once the fillers have moved to disk, a resize drops all that is older.
            until(lambda: pay(50) or all(any(host.journal.glob("ids/*.ids")) for host in self.hosts), "a run of IDs")
        # Each host drops expired IDs from its own runs in its own time, and keeps the rest once the window is long.
        until(lambda: self._resize("") or not any(known_ids()), known_ids)
        self._resize(f"--window 24h --payments {OpenServer.arena_limits['payments']}")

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

    def _resize(self, limits: str) -> None:
        accounts = self.leader.status()["accounts_max"] + 1
        self.hosts.run(f"resize till --accounts {accounts} {limits}")
        for host in self.hosts:
            until(lambda: host.ask("status till", None)[0].get("accounts_max") == accounts, host.daemon.said)
        self.has_new_leader()
