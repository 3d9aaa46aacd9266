"""Members with host names and IPv6 addresses, cluster.bind behind NAT, and how a gateway learns the members.

Each test runs in a network of its own, with its own files in /etc.
"""
import contextlib
import json
import socket
import threading
import tomllib

from named_hosts import NamedHosts
from scene import Group, Host, main, need, open_accounts, payment, run, until

from harness.addresses import DAEMON_PORT, GATEWAY_PORT
from harness.gateway_access import write_secret
from harness.wire import Wire


class Relay:
    """Forwards UDP and TCP from a public address to a private one, as NAT does, until the process ends."""

    def __init__(self, public: tuple[str, int], private: tuple[str, int]) -> None:
        self.private = private
        self.connections = 0
        self.udp = socket.socket(type=socket.SOCK_DGRAM)
        self.udp.bind(public)
        self.tcp = socket.create_server(public)
        for work in self.forward_datagrams, self.accept_connections:
            threading.Thread(target=work, daemon=True).start()

    def forward_datagrams(self) -> None:
        while True:
            self.udp.sendto(self.udp.recv(65536), self.private)

    def accept_connections(self) -> None:
        while True:
            client, _ = self.tcp.accept()
            try:
                server = socket.create_connection(self.private)
            except OSError:
                client.close()
                continue
            self.connections += 1
            for ends in (client, server), (server, client):
                threading.Thread(target=self.forward_stream, args=ends, daemon=True).start()

    @staticmethod
    def forward_stream(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


def troubles(host: Host) -> set[str]:
    return {trouble["name"] for trouble in host.ask("status till", None)[0].get("troubles", [])}


def await_payment(group: Group, id: str) -> None:
    """Pays, and waits until every host has the payment."""
    group.run(payment(id))
    for host in group:
        until(lambda: host.run(f"payment show till {id}", None).returncode == 0, host.daemon.said)


class Addresses(NamedHosts):
    def add_ipv6_addresses(self, *addresses: str) -> None:
        for address in addresses:
            if run(need("ip", "/sbin/ip"), "address", "add", address, "dev", "lo", "nodad", code=None).returncode:
                self.skipTest("no IPv6 on the loopback interface")

    def configure_member(self, host: Host, addresses: dict[int, str], **keys: object) -> None:
        """Writes the table [cluster] anew."""
        key = self.folder / "key"
        if not key.exists():
            host.run(f"cluster keygen {key}")
        nodes = ", ".join(f'{{id = {node}, address = "{address}"}}' for node, address in addresses.items())
        keys = {"id": "till", "node": host.node, "key_file": str(key), "mode": "unicast", "election_timeout": "600ms",
                **keys}
        host.config.write_text(host.config.read_text().split("[cluster]")[0] + f"[cluster]\nnodes = [{nodes}]\n")
        host.configure("\n".join(f"{name} = {json.dumps(value)}" for name, value in keys.items()))

    def start_gateway_at(self, host: Host, address: str) -> None:
        """A follower redirects its clients only if the leader's gateway answers."""
        hashed = host.run("gateway --hash-password", input="a password for this test").stdout.strip()
        users = write_secret(host.folder / "users", f"default {hashed} read\n")
        gateway = host.spawn(f"gateway {host.config} --listen {address}:{GATEWAY_PORT} --users {users} --trust-network true")
        gateway.await_words("event=gateway_ready")

    def start_named_group(self) -> Group:
        """Starts three hosts that have the names pay-1 to pay-3, and that bind their own addresses."""
        group = Group(Host(self, node) for node in (1, 2, 3))
        self.set_names({f"pay-{host.node}": host.address for host in group})
        self.members = {host.node: f"pay-{host.node}:{DAEMON_PORT}" for host in group}
        for host in group:
            self.configure_member(host, self.members, bind=host.address)
            host.start()
        open_accounts(group)
        return group

    def grow(self, first: Host, addresses: dict[int, str], binds: dict[int, str]) -> Group:
        first.node = 1
        group = Group([first, Host(self, 2), Host(self, 3)])
        for host in group:
            self.configure_member(host, addresses, bind=binds.get(host.node, ""), join=host is not first)
        for host in group[1:]:
            host.start()
        first.run(f"cluster grow {first.config}")
        return group

    def test_names_of_any_length_may_resolve_late_and_to_either_version_of_ip(self) -> None:
        if self.ran_in_namespaces():
            return
        self.use_names()
        self.add_ipv6_addresses("fd00::3")
        group = Group(Host(self, node) for node in (1, 2, 3))
        # The arena cuts these addresses within the port.
        names = {host.node: f"pay-{host.node}.{'x' * 47}.example" for host in group}
        for host in group:
            self.configure_member(host, {node: f"{name}:{DAEMON_PORT + node}" for node, name in names.items()})
            host.run(f"serve --check {host.config}")
            host.start()
        for host in group:
            host.daemon.expect("event=name_unresolved", 2)
            self.assertIn("name_unresolved", troubles(host))

        self.set_names({names[1]: "127.0.0.1", names[2]: "127.0.0.2", names[3]: "fd00::3"})
        open_accounts(group)
        await_payment(group, "first")
        for host in group:
            until(lambda: "name_unresolved" not in troubles(host), host.daemon.said)

        # Without the configuration file, the gateway knows only what its daemon tells it.
        asked = group.follower()
        gateway = asked.gateway_class(self, asked.program, "till", "--dir", asked.shm, "--listen",
                                      asked.gateway_endpoint)
        wire = Wire(gateway.address)
        self.addCleanup(wire.close)
        for host, address in zip(group, ("127.0.0.1", "127.0.0.2", "[fd00::3]")):
            if host is not asked:
                self.start_gateway_at(host, address)

        def is_redirected_to_leader() -> bool:
            wire("CLUSTER SLOTS")  # Other clients are served by forwarding.
            if group.leader() is asked:
                asked.run("cluster transfer till", None)
            return str(wire("GET job")).endswith(f" {names[group.leader().node]}:{GATEWAY_PORT}")

        until(is_redirected_to_leader, lambda: wire("GET job"))
        shown = until(lambda: asked.ask("cluster status till", None)[0]["cluster"]["leader_address"])
        self.assertTrue(shown.endswith("..."), shown)

    def test_a_name_moves_while_the_others_keep_running(self) -> None:
        if self.ran_in_namespaces():
            return
        self.use_names()
        group = self.start_named_group()
        moving = group.follower()
        moving.daemon.end()
        self.configure_member(moving, self.members, bind="127.0.0.99")
        moving.start()
        self.set_names({f"pay-{host.node}": "127.0.0.99" if host is moving else host.address for host in group})
        await_payment(group, "moved")
        for host in group:
            if host is not moving:
                host.daemon.expect(rf'event=name_resolved node={moving.node} .*address="?127\.0\.0\.99:')

        self.set_names({})
        group[0].daemon.expect("event=name_unresolved .*is still contacted at", 2)
        await_payment(group, "without-names")

    def test_recovery_does_not_take_a_failed_name_service_for_a_lost_majority(self) -> None:
        if self.ran_in_namespaces():
            return
        self.use_names("files dns")
        group = self.start_named_group()
        last = group.leader()
        for host in group:
            host.daemon.end()
        self.set_names({})
        refused = last.run(f"cluster recover {last.config} --yes", None)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("may be running (cannot resolve pay-", refused.stdout + refused.stderr)
        (self.folder / "nsswitch.conf").write_text("hosts: files\n")
        last.run(f"cluster recover {last.config} --yes")

    def test_hosts_behind_nat_bind_one_address_and_announce_another(self) -> None:
        if self.ran_in_namespaces():
            return
        relays = [Relay((f"127.0.1.{node}", 7400), (f"127.0.2.{node}", 7500 + node)) for node in (1, 2, 3)]
        public = {node: f"127.0.1.{node}:7400" for node in (1, 2, 3)}
        group = self.grow(self.served_host(), public, {1: "127.0.2.1:7501", 2: "0.0.0.0:7502", 3: "127.0.2.3:7503"})
        await_payment(group, "relayed")
        self.assertGreater(sum(relay.connections for relay in relays), 0, "the copies came through the relay")
        for host in group:
            self.assertNotIn("other_address", host.daemon.said())
            self.assertIn(", ".join(f"{node} at {address}" for node, address in public.items()), host.daemon.said())
        refused = until(lambda: (said := group.leader().run("cluster add till 4 [::1]:7400 --timeout 1s", None).stderr)
                        and "not_leader" not in said and said)
        self.assertIn("another IP version", refused)

    def test_a_gateway_learns_the_members_of_a_cluster_that_grows_over_ipv6(self) -> None:
        if self.ran_in_namespaces():
            return
        self.use_names()
        self.add_ipv6_addresses(*(f"fd00::{node}" for node in (1, 2, 3, 4)))
        self.set_names({"pay-4": "fd00::4"})
        first = self.served_host()
        wire = Wire(first.start_gateway("--listen", first.gateway_endpoint).address)
        self.addCleanup(wire.close)

        def await_slots(*others: str) -> None:
            def is_listed() -> bool:
                slots = wire("CLUSTER SLOTS")
                listed = sorted(tuple(peer[:2]) for peer in slots[0][2:]) if isinstance(slots, list) else []
                return listed == sorted((host, GATEWAY_PORT) for host in (first.address, *others))

            until(is_listed, lambda: wire("CLUSTER SLOTS"))

        await_slots()
        addresses = {node: f"[fd00::{node}]:{DAEMON_PORT}" for node in (1, 2, 3)}
        group = self.grow(first, addresses, {})
        await_slots("fd00::2", "fd00::3")
        until(lambda: first.ask("cluster status till", None)[0]["cluster"]["network"]["datagram_bytes"] == 1500 - 48)

        listing = first.shm / ".casbook-members.till"
        listing.unlink()
        until(listing.exists)

        fourth = Host(self, 4)
        self.configure_member(fourth, {**addresses, 4: f"pay-4:{DAEMON_PORT}"}, bind="fd00::4", join=True)
        fourth.start()
        group.run(f"cluster add till 4 pay-4:{DAEMON_PORT}")
        group.append(fourth)
        await_payment(group, "four")
        await_slots("fd00::2", "fd00::3", "pay-4")
        group.run("cluster remove till 3")
        await_slots("fd00::2", "pay-4")

        self.start_gateway_at(group[1], "[fd00::2]")

        def is_redirected_to_second() -> bool:
            group.leader().run("cluster transfer till 2", None)
            return str(wire("GET job")).endswith(f" fd00::2:{GATEWAY_PORT}")  # Redis writes no brackets

        until(is_redirected_to_second, lambda: wire("GET job"))
        first.kill()
        first.run("destroy till --yes")
        self.assertFalse(listing.exists())

    def test_init_adds_the_default_port(self) -> None:
        if self.ran_in_namespaces():
            return
        host = Host(self)
        self.replace_in_etc("passwd", "root:x:0:0::/:\n")  # The files may be written where casbook is no user.
        host.run(f"init shop --dir {self.folder} --nodes [fd00::1]:7500,Pay-2.example,fd00::3,pay-4:7501,[fd00::5]")
        nodes = tomllib.loads((self.folder / "shop-hosts/1/shop.toml").read_text())["cluster"]["nodes"]
        self.assertEqual([node["address"] for node in nodes],
                         ["[fd00::1]:7500", "pay-2.example:7400", "[fd00::3]:7400", "pay-4:7501", "[fd00::5]:7400"])
        for nodes, expected in ("a,b,::", "one host"), ("a,b,A", "twice"), ("10.0.0.1,b,::1", "one IP version"):
            self.assertIn(expected, host.run(f"init other --dir {self.folder} --nodes {nodes}", 2).stderr)


main()
