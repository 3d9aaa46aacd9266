"""What an operator sees of holders and waiters: `casbook lease list`, the page and the metrics."""
import json
import os
import socket

from casbook import Client
from cases import BookCase
from forwarding import ForwardingCase, ForwardingHost
from owned_locks import FOREVER, join_line
from remote_commands import casbook, url_of
from scene import BUILD, Process, until

SUFFIX = " #0123456789abcdef"


def list_leases(book, *fields, options=""):
    rows = map(json.loads, casbook(f"lease list B --json {options}", book, 0).stdout.splitlines())
    return [[row[field] for field in fields] for row in rows]


def read_page(host):
    return json.loads(host.get("/ui.json"))["book"]


class Holders(BookCase):
    is_served = True
    host_class = ForwardingHost  # It has a page.

    def test_a_client_is_one_row_with_its_host_process_and_waiters(self):
        url, here = url_of(self.gateway), [socket.gethostname(), os.getpid()]
        for book, options in ("b", {"directory": self.host.shm}), (url, {}):
            with Client(book, **options) as client, client.lease("payouts", ttl=600):
                waiter = join_line(self.gateway, f"payouts next {FOREVER}")
                for listed in self.host, url:
                    self.assertEqual(list_leases(listed, "name", "host", "pid", "value", "waiters", "waiters_known"),
                                     [["payouts", *here, "{} pid {}".format(*here), 1, True]])
            self.assertTrue(waiter.read().isdigit())
            self.redis("CASBOOK.UNLOCK payouts next")

    def test_the_book_names_a_process_whose_value_does_not(self):
        holder = Process(self, BUILD / "tests/python/session_calls", self.host.shm, "b", "lease", "job")
        holder.await_words("holding")
        self.assertEqual(list_leases(self.host, "host", "pid"), [[socket.gethostname(), holder.pid]])
        self.assertEqual(list_leases(url_of(self.gateway), "host", "pid"), [[None, holder.pid]])

    def test_parts_and_counts_are_folded_into_a_row_whose_name_revokes_it(self):
        key, description = "k" * 200, "web-1 pid 42 " + "v" * 150
        self.redis("SELECT 3")
        for entry in "ab":
            self.redis("CASBOOK.LOCK", key, description + SUFFIX, "ENTRY", entry, "TTL", "forever")
        for book in self.host, url_of(self.gateway):
            self.assertEqual(list_leases(book, "key", "database", "count", "host", "pid", "value", "value_hex"),
                             [[key, 3, 2, "web-1", 42, description, (description + SUFFIX).encode().hex()]])
        (name,), = list_leases(self.host, "name")
        _, row = casbook("lease list B", self.host, 0).stdout.splitlines()
        self.assertEqual([row.split()[0], *row.split()[-3:]], [name, "web-1", key, "3"])
        self.host.casbook(f"lease revoke b {name} --grace 0s")
        self.assertEqual(list_leases(self.host, "name"), [])
        self.assertEqual(list_leases(self.host, "name", options="--all"), [[f"{name}.{end}"] for end in "123n"])

    def test_only_client_format_values_yield_a_process_and_lose_the_suffix(self):
        for value, expected in (("a pid 7", ["a", 7, "a pid 7"]), ("a pid 7" + SUFFIX, ["a", 7, "a pid 7"]),
                                ("a pid 7 job #12", ["a", 7, "a pid 7 job #12"]),
                                ("a pid 7 #0123456789abcdeg", ["a", 7, "a pid 7 #0123456789abcdeg"]),
                                *((other, [None, None, other]) for other in (
                                    "", "a pid ", "a pid 7x", " pid 7", "a pid -7", "a b pid 7", "a pid 99999999999",
                                    "job" + SUFFIX))):
            self.redis("SET", "k", value)
            self.assertEqual(list_leases(self.host, "host", "pid", "value"), [expected])

    def test_a_share_hides_a_suffix_that_is_cut_short(self):
        description = "web-1 pid 42 " + "v" * 112
        self.redis("CASBOOK.LOCK", "k", description + SUFFIX, "TTL", "forever", "SHARED")
        self.assertEqual(list_leases(self.host, "pid", "value"), [[42, description]])

    def test_a_host_cannot_control_the_terminal(self):
        self.redis("SET", "k\x1b", "\x1b[2J pid 7")
        self.assertRegex(casbook("lease list B", self.host, 0).stdout, r"\\u001b\[2J +k\\u001b\n$")

    def test_the_page_shows_a_process_unless_that_reveals_how_to_release_its_lock(self):
        self.redis("CASBOOK.LOCK", "client", "web-1 pid 42" + SUFFIX, "ENTRY", 1, "TTL", "forever")
        self.redis("SET", "plain", "web-2 pid 43")
        join_line(self.gateway, f"client next {FOREVER}")
        page = read_page(self.host)
        self.assertEqual([page["lease_holders"], page["waiters_known"]], [2, True])
        self.assertEqual([[row[field] for field in ("key", "host", "pid", "value", "waiters")] for row in page["leases"]],
                         [["", "web-1", 42, "", 1], ["", None, None, "", 0]])


class OnFollowers(ForwardingCase):
    def test_only_the_leader_claims_to_know_the_waiters(self):
        leader, follower = self.leader(), self.followers()[0]
        leader.gateway.connect()("CASBOOK.LOCK k a TTL forever")
        join_line(leader.gateway, f"k b {FOREVER}")
        until(lambda: list_leases(follower, "name"))
        for host, waiters in (leader, "1"), (follower, "unknown"):
            for book in host, url_of(host.gateway):
                self.assertEqual(casbook("lease list B", book, 0).stdout.splitlines()[1].split()[7], waiters)
                self.assertEqual(list_leases(book, "waiters_known"), [[host is leader]])
            self.assertEqual(read_page(host)["waiters_known"], host is leader)
