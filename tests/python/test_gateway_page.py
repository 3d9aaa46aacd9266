"""Generates the tables of gateway commands from a gateway, and uses the guide's configuration in a cluster."""
import re

from manual import read_blocks, read_rows
from named_hosts import NamedHosts
from reference import expect_generated
from scene import BUILD, ROOT, Group, Host, Scene, main, run, until, write_secret

import flat
from harness.wire import Refusal, Wire

GUIDE = "engine/docs/gateway.md"
PAGE = "engine/docs/reference/gateway-commands.md"
PROTOCOL = "engine/client/PROTOCOL.md"
PERMISSIONS = ["read", "lease", "pay", "manage", "settings", "operate", "cluster"]
WITHOUT_OPTIONS = ["TOKEN", "GROUP", "IDENTITY", "BATCH"]
# A placeholder that is not listed here is sent as it is printed.
EXAMPLES = {"ledger": "EUR", "account": "bank", "postings": "DEBIT bank 1 CREDIT alice 1", "amount": "1",
            "ms": "60000", "seconds": "1", "start": "0", "end": "1", "numkeys": "0", "script": "return(1)",
            "count": "1", "debit": "bank", "credit": "alice", "level": "best", "scale": "2", "cursor": "now",
            "protocol": str(flat.PROTOCOL), "frames": flat.frame(1, flat.identify()).decode("latin-1"),
            "limit": "0", "numbers": "1", "which": "no", "n": "999", "position": str(1 << 48 | 1), "...": ""}


def list_quoted(cell):
    return re.findall(r"`([^`]+)`", cell)


def read_rows_of_both_pages(first_column):
    return read_rows(PAGE, first_column) + read_rows(PROTOCOL, first_column)


def list_commands():
    """Returns (synopsis, permission) for each form of a command."""
    return [(synopsis, row["Permission"].strip("`"))
            for row in read_rows_of_both_pages("Command") for synopsis in list_quoted(row["Command"])]


def list_commands_with_option(row):
    """Returns the commands in a row of options, where the word "Transfers" stands for several."""
    transfers, = re.findall(r'^"Transfers" stands for (.*)', (ROOT / PAGE).read_text(), re.M)
    return list_quoted(row["Commands"].replace("Transfers", transfers))


def make_request(synopsis):
    """Returns the shortest request that the synopsis allows."""
    required = re.sub(r"\[.*\] (?=[a-z])|\[.*", "", synopsis)
    if required.startswith("CASBOOK.TOKEN"):  # Without a value, only the holder's connection may ask.
        required += "v" * 16
    return [part for word in required.split() for part in EXAMPLES.get(word, word).split(" ") if part]


class Tables(Scene):
    def setUp(self):
        super().setUp()
        users = self.folder / "users"
        users.write_text("none nopass\n" + "".join(f"{name} nopass {name}\n" for name in PERMISSIONS))
        self.gateway = self.served_host().start_gateway("--listen", "127.0.0.1:0", "--users", users)

    def ask(self, user, *request):
        wire = Wire(self.gateway.address)
        try:
            self.assertEqual(wire("AUTH", user, "any"), "OK")
            return wire(*request)
        finally:
            wire.close()

    def find_permission(self, synopsis):
        """Returns the first permission with which the gateway accepts the request."""
        return next(f"`{user}`" if user != "none" else user for user in ["none", *PERMISSIONS]
                    if not re.match("NOPERM", str(self.ask(user, *make_request(synopsis)))))

    def find_facts(self, page, names):
        """Returns the permission for each row of the page whose commands are among these names."""
        facts = {}
        for row in read_rows(page, "Command"):
            synopses = list_quoted(row["Command"])
            if all(synopsis.split()[0] in names for synopsis in synopses):
                facts[row["Command"]] = {"Permission": self.find_permission(synopses[0])}
        return facts

    def test_the_pages_have_exactly_the_commands_of_the_gateway(self):
        """A command that both pages lack is added to the reference."""
        names = {name.upper() for name, *_ in self.ask("none", "COMMAND")}
        public, internal = self.find_facts(PAGE, names), self.find_facts(PROTOCOL, names)
        listed = {synopsis.split()[0] for cell in public | internal for synopsis in list_quoted(cell)}
        public |= dict.fromkeys(sorted(names - listed), {})
        for page, facts in (PAGE, public), (PROTOCOL, internal):
            expect_generated(self, page, ["Command"], facts, name_row=lambda row: row["Command"])

    def test_each_synopsis_is_accepted_with_its_permission_and_no_less(self):
        for synopsis, permission in list_commands():
            with self.subTest(synopsis):
                request = make_request(synopsis)
                reply = self.ask(permission, *request)
                if synopsis == "CASBOOK.IDENTITY":
                    self.assertIn("reason=other_protocol", reply)
                elif isinstance(reply, Refusal):
                    self.assertNotRegex(reply, "^NOPERM|bad_argument|^ERR (unknown|wrong|syntax)")
                if permission != "none":
                    self.assertRegex(self.ask("none", *request), "^NOPERM")

    def test_the_pages_have_exactly_the_options_of_each_command(self):
        compared = 0
        for synopsis, _ in list_commands():
            name = synopsis.split()[0]
            if not name.startswith("CASBOOK.") or name.removeprefix("CASBOOK.") in WITHOUT_OPTIONS:
                continue
            documented = set(re.findall(r" \[?([A-Z]+)\b", synopsis.replace("postings", "DEBIT CREDIT")))
            for row in read_rows_of_both_pages("Option"):
                if name.removeprefix("CASBOOK.") in list_commands_with_option(row):
                    documented |= {option.split()[0] for option in list_quoted(row["Option"])}
            refusal = self.ask("lease", *make_request(synopsis), "NO-SUCH-OPTION")
            parsed = set(re.findall(r"\w+", re.search("expected one of (.*), got", refusal)[1].upper()))
            if name == "CASBOOK.HOLD":
                parsed.remove("CREDIT")  # the book refuses a hold that has one
            self.assertEqual(documented, parsed, name)
            compared += 1
        self.assertGreater(compared, 10)


class Redirects(NamedHosts):
    def test_a_follower_names_the_leader_as_peers_does(self):
        if self.ran_in_namespaces():
            return
        (example,) = [block.text for block in read_blocks(GUIDE) if block.language == "toml"]
        users = self.folder / "users"
        password = run(BUILD / "casbook", "gateway", "--hash-password", input="secret").stdout.strip()
        write_secret(users, f"default {password} read")
        example = example.replace("127.0.0.1:7379", "127.0.0.1:0").replace("/etc/casbook/shop.users", str(users))
        cluster = Group(Host(self, node) for node in (1, 2, 3))
        cluster.configure()
        # A follower redirects its clients only if the leader's gateway answers under its name.
        self.use_names()
        self.set_names({f"pay-{host.node}.example": host.address for host in cluster})
        for host in cluster:
            host.configure(example.replace("10.0.0.1", host.address))
            host.start()
        wires = {}
        for host in cluster:
            host.start_gateway()
            wires[host] = Wire((host.address, 7379))
            self.addCleanup(wires[host].close)
            self.assertEqual(wires[host]("AUTH secret"), "OK")

        def followers_redirect():
            leader = cluster.leader()
            for wire in wires.values():
                wire("CLUSTER SLOTS")  # Other clients are served by forwarding.
            replies = {wires[host]("GET foo") for host in cluster if host is not leader}
            return replies == {f"MOVED 12182 pay-{leader.node}.example:7379"}

        until(followers_redirect)


main()
