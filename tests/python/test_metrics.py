"""Who may read the page and the values of leases, and the metrics of gateways and clusters."""
import http.client
import os
import signal
import socket

from recorded_metrics import read_metric
from scene import (LOGIN, METRICS_PORT, PASSWORD, PATIENCE, Group, Host, Scene, main, open_accounts, payment, until,
                   write_secret)

from harness.wire import Wire

PAGES = "/ui", "/ui.json", "/ui-history.json"


def request(host, target, *headers):
    """Returns the status and the body. It sends only the given headers."""
    connection = http.client.HTTPConnection(host.address, METRICS_PORT, timeout=PATIENCE)
    try:
        connection.putrequest("GET", target, skip_host=True)
        for header in headers:
            connection.putheader(*header.split(": "))
        connection.endheaders()
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


class Access(Scene):
    def hold_lease_with_waiter(self, host):
        host.run("lease acquire till nightly --ttl 1h --value owner-word")
        host.spawn("lease acquire till nightly --ttl 1s --wait 10m")
        until(lambda: read_metric(host, "casbook_lease_holder_waiters"))

    def test_only_the_page_checks_the_host_name(self):
        host = Host(self)
        host.configure('metrics.hosts = ["Pay-1.example"]')
        host.start()
        for name in "localhost:8080", "127.0.0.1", "[::1]:9464", "[::1]", "pay-1.EXAMPLE.:80", socket.gethostname():
            for path in PAGES:
                self.assertEqual(request(host, path, f"Host: {name}")[0], 200, name)
        for name in "shop.example:9464", "localhost.shop.example", "127.0.0.1.shop.example", "a.pay-1.example":
            for path in PAGES:
                status, text = request(host, path, f"hOST: {name}")
                self.assertEqual(status, 403, name)
                self.assertIn(f'metrics.hosts, got "{name.split(":")[0]}"', text)
            for path in "/metrics", "/healthz", "/readyz":
                self.assertEqual(request(host, path, f"Host: {name}")[0], 200, name)
        self.assertEqual(request(host, "/ui", "Host: shop.example", "Host: localhost")[0], 403)

    def test_a_whole_url_is_served_and_names_the_host(self):
        host = Host(self).start()
        self.assertEqual(request(host, "http://shop.example:9464/healthz?x")[0], 200)
        self.assertEqual(request(host, "http://localhost/ui", "Host: shop.example")[0], 200)
        self.assertEqual(request(host, "http://shop.example/ui", "Host: localhost")[0], 403)

    def test_without_a_password_file_no_request_gets_the_names_or_values_of_leases(self):
        host = Host(self).start()
        self.hold_lease_with_waiter(host)
        for path in "/metrics", "/ui.json":
            for headers in {}, {"Authorization": "Bearer "}, LOGIN:
                text = host.get(path, headers)
                self.assertNotIn("nightly", text)
                self.assertNotIn("owner-word", text)

    def test_only_the_right_password_gets_the_values_of_leases(self):
        host = Host(self)
        host.require_password()
        self.hold_lease_with_waiter(host.start())
        for path in "/metrics", "/ui.json":
            self.assertIn("owner-word", host.get(path, LOGIN))
            self.assertIn("nightly", host.get(path, LOGIN))
            self.assertNotRegex(host.get(path), "owner-word|nightly")
            for wrong in PASSWORD[:-1], PASSWORD + "0", PASSWORD.upper():
                self.assertEqual(request(host, path, f"Authorization: Bearer {wrong}"),
                                 (401, "Authorization: expected the password from metrics.password_file\n"))

    def test_bad_settings_are_refused_by_name(self):
        host = Host(self)
        sound = host.config.read_text()
        write_secret(host.folder / "short", "tiny-secret\n")
        write_secret(host.folder / "lines", f"{PASSWORD}\n{PASSWORD}\n")
        for line, expected in [('hosts = "a"', "hosts: expected a list of strings"),
                               ("hosts = [1]", "hosts: expected a string in quotes, got 1"),
                               ('hosts = ["a:80"]', "hosts: expected a host name without a port"),
                               (f'password_file = "{host.folder}/none"', "password_file: expected a readable file"),
                               (f'password_file = "{host.folder}/short"', "password_file: expected one line of 16"),
                               (f'password_file = "{host.folder}/lines"', "password_file: expected one line of 16")]:
            host.config.write_text(f"{sound}metrics.{line}\n")
            said = host.run(f"serve {host.config}", 2).stderr
            self.assertIn("metrics." + expected, said)
            self.assertNotIn("tiny-secret", said)
            self.assertIn("metrics." + expected, host.run(f"serve --check {host.config}", None).stderr)


class Gateways(Scene):
    def connect(self, gateway):
        wire = Wire(gateway.address)
        self.addCleanup(wire.close)
        return wire

    def await_figures(self, host, gateway, **figures):
        def read():
            return {name: read_metric(host, f'casbook_gateway_{name}{{gateway="{gateway.endpoint}"}}')
                    for name in figures}

        until(lambda: read() == figures, read)

    def test_each_running_gateway_has_its_counters(self):
        host = self.served_host()
        first = host.start_gateway("--listen", f"{host.address}:0", "--max-clients", 1)
        second = host.start_gateway("--listen", f"{host.address}:0", "--socket", "none")
        wire = self.connect(first)
        for command in "PING", "PING", "NONSENSE":
            wire(command)
        self.connect(first)
        self.await_figures(host, first, clients=1, clients_max=1, connections_total=1, refused_connections_total=1,
                           requests_total=3, errors_total=1)
        self.connect(second)("PING")
        self.await_figures(host, second, clients=1, requests_total=1, errors_total=0)
        self.assertEqual(read_metric(host, "casbook_gateways"), 2)

        for file in host.shm.glob(".casbook-gateway-*"):
            file.unlink()
        self.await_figures(host, first, requests_total=3)
        self.await_figures(host, second, requests_total=1)
        first.end(signal.SIGKILL)
        until(lambda: read_metric(host, "casbook_gateways") == 1)
        self.assertNotIn(f'"{first.endpoint}"', host.get("/metrics"))
        second.stop()
        host.start_gateway("--listen", f"{host.address}:0").stop()
        self.assertLessEqual(len(list(host.shm.glob(".casbook-gateway-*"))), 1, "only a killed one leaves its file")

    def test_destroy_removes_the_file_of_a_killed_gateway_only(self):
        host = self.served_host()
        killed, running = (host.start_gateway("--listen", f"{host.address}:0", "--socket", "none") for _ in range(2))
        killed.end(signal.SIGKILL)
        host.daemon.stop()
        kept = (host.shm / ".casbook-gateway-1.till").open()
        self.addCleanup(kept.close)
        host.run("destroy till")
        self.assertEqual([file.name for file in host.shm.glob(".casbook-gateway-*")], [".casbook-gateway-1.till"])
        self.assertEqual(os.fstat(kept.fileno()).st_nlink, 1)
        running.stop()
        self.assertEqual(list(host.shm.glob(".casbook-gateway-*")), [])

    def test_durable_payments_count_as_waits_and_other_requests_do_not(self):
        host = self.served_host()
        wire = self.connect(host.start_gateway("--listen", host.gateway_endpoint, "--timeout", f"{PATIENCE}s"))
        before = read_metric(host, "casbook_durable_wait_seconds_count")
        for id in range(5):
            wire(f"CASBOOK.PAY {id} EUR DEBIT bank 1 CREDIT bob 1")
            wire(f"CASBOOK.PAY fast-{id} EUR DEBIT bank 1 CREDIT bob 1 LEVEL memory")
            wire("GET lock")
        self.assertEqual(read_metric(host, "casbook_payments_total"), 10)
        self.assertEqual(read_metric(host, "casbook_durable_wait_seconds_count") - before, 5)


class Clusters(Scene):
    def test_each_host_records_syncs_and_the_gateway_counts_its_waits(self):
        group = self.served_group()
        group.run(payment("first"))
        for host in group:
            until(lambda: read_metric(host, "casbook_journal_sync_seconds_count"))
            host.start_gateway("--listen", host.gateway_endpoint)

        def pay_and_look():
            leader = group.leader()
            wire = Wire(leader.gateway.address)
            self.addCleanup(wire.close)
            before = read_metric(leader, "casbook_durable_wait_seconds_count")
            wire("CASBOOK.PAY second EUR DEBIT bank 1 CREDIT bob 1")
            return read_metric(leader, "casbook_durable_wait_seconds_count") > before

        until(pay_and_look)

    def test_a_host_names_the_cluster_that_it_has_grown_into(self):
        hosts = Group(Host(self, node) for node in (0, 2, 3))
        first = hosts[0]
        open_accounts(first.start())
        self.assertEqual(read_metric(first, 'casbook_group_info{cluster_id="",group_id=""}'), 1)
        first.node = 1
        first.configure_group(hosts, "east")
        first.spawn(f"cluster grow {first.config}")  # it goes on waiting for the other hosts
        until(lambda: read_metric(first, 'casbook_group_info{cluster_id="east",group_id=""}'))


main()
