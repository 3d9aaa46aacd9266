"""What a client by URL sends, over how many connections, and as which user."""
import asyncio
import math
import os
import select
import shutil
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from client_scene import ClientScene, top_up
from scene import PATIENCE, Scene, main, need, run, until
from tcp_relay import TcpRelay

from casbook import AsyncClient, BadArgument, Client, Error, LeaseState, Unresolved


class GatewayScene(ClientScene):
    def serve(self, users, *options):
        (self.folder / "other-users").write_text(users + "\n")
        return self.host.start_gateway("--listen", f"{self.host.address}:17480", "--socket", "none",
                                       "--users", self.folder / "other-users", *options)


class Connections(GatewayScene):
    def setUp(self):
        super().setUp()
        self.relay = TcpRelay(self, self.host.gateway.address)
        self.url = f"redis://{self.relay.endpoint}"

    def work_beside_waiters(self, client):
        """Uses every kind of request while a lock and a subscription wait."""
        def take_busy_lease():
            with client.lease("busy", ttl=600, wait=math.inf):
                pass

        cursor = next(client.follow()).next
        with ThreadPoolExecutor() as pool:
            with self.client.lease("busy", ttl=600):
                waits = [pool.submit(take_busy_lease), pool.submit(next, client.follow(cursor, accounts=["bob"], wait=60))]
                with client.lease("job", ttl=600) as lease:
                    for number in range(20):
                        client.pay(top_up(number).guard(lease))
                        self.assertIsNone(client.find_payment(number).refusal)
                    self.assertEqual(len(next(client.statement("alice")).items), 20)
                    self.assertEqual(client.read_account("alice").available, 2000)
                    self.assertIs(lease.state, LeaseState.HELD)
                self.assertFalse(any(each.done() for each in waits))
            client.pay(top_up("last", to="bob"))
            waits[0].result()
            self.assertEqual([each.id for each in waits[1].result().items], ["last"])

    def test_three_connections_serve_every_kind_of_request(self):
        self.work_beside_waiters(self.open(self.url))
        self.assertLessEqual(self.relay.accepted, 3)

    def test_it_works_within_a_rate_and_a_single_connection(self):
        gateway = self.serve("till nopass read pay lease rate=500 connections=1")
        self.work_beside_waiters(self.open(f"redis://till:any@{gateway.endpoint}"))

    def test_under_a_rate_a_receipt_does_not_wait_for_later_payments(self):
        gateway = self.serve("till nopass read pay rate=2")

        async def count_paid_with_the_eighth():
            async with AsyncClient(f"redis://till:any@{gateway.endpoint}", timeout=3600) as client:
                await client.read_account("alice")
                payments = [asyncio.ensure_future(client.pay(top_up(number))) for number in range(250)]
                await asyncio.wait_for(payments[7], PATIENCE)
                count = self.client.read_account("alice").available // 100
            await asyncio.gather(*payments, return_exceptions=True)
            return count

        self.assertIn(asyncio.run(count_paid_with_the_eighth()), range(8, 8 + 2 * int(PATIENCE)))

    def test_lookups_do_not_wait_for_the_replies_to_earlier_ones(self):
        self.client.pay(top_up(1))

        async def look_up():
            async with AsyncClient(self.url) as client:
                await client.find_payment(1)
                self.relay.replies_pass.clear()
                lookups = asyncio.gather(*(client.find_payment(1) for _ in range(200)))
                await asyncio.to_thread(until, lambda: self.relay.commands().count("FindPayment") >= 201)
                self.relay.release()
                return await lookups

        self.assertEqual({each.id for each in asyncio.run(look_up())}, {"1"})

    def test_an_idle_subscription_sends_only_keep_alives(self):
        client = self.open(self.url)
        cursor = next(client.follow()).next
        with ThreadPoolExecutor() as pool:
            page = pool.submit(next, client.follow(cursor, wait=60))
            until(lambda: self.relay.commands().count("FollowPayments") == 2)
            self.relay.sent.clear()
            time.sleep(1)
            self.client.pay(top_up(1))
            self.assertEqual([each.id for each in page.result().items], ["1"])
        self.assertNotIn("FollowPayments", self.relay.commands())

    def test_one_working_gateway_is_enough_behind_silent_and_dead_ones(self):
        silent = [self.enterContext(socket.create_server((self.host.address, 0))) for _ in range(4)]
        endpoints = ["{}:{}".format(*each.getsockname()) for each in silent]
        silent[0].close()
        self.open("redis://" + ",".join([*endpoints, self.host.gateway.endpoint])).pay(top_up(1))
        self.assertEqual(self.available(), 100)

    def test_no_error_quotes_a_password(self):
        here = self.host.gateway.endpoint
        for url in (f"redis:/till:SECRET@{here}", f"redis://till:SECRET@{here}", f"redis://till:SECRET%40{here}",
                    f"redis://{here}?password=SECRET", f"rediss://{here}?password=SECRET",
                    f"redis://a:SECRET@{here},redis://a:SECRET@{here}"):
            with self.subTest(url), self.assertRaises(Error) as caught:
                Client(url)
            self.assertNotIn("SECRET", str(caught.exception))


class Names(Scene):
    def test_a_later_address_of_a_name_is_found_while_the_name_server_hangs(self):
        if self.ran_in_namespaces():
            return
        host = self.served_host()
        port = host.start_gateway("--listen", host.gateway_endpoint).address[1]
        for name, text in {"hosts": f"127.0.0.1 pay\n{host.address} pay\n", "host.conf": "multi on\n",
                           "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30\n"}.items():
            if not os.path.exists(f"/etc/{name}"):
                self.skipTest(f"/etc/{name} is missing")
            (self.folder / name).write_text(text)
            run("mount", "--bind", self.folder / name, f"/etc/{name}")
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", 53))
        self.enterContext(socket.create_server(("127.0.0.1", port)))
        with Client(f"redis://unanswered.test:{port},pay:{port}") as client:
            client.pay(top_up(1))
            self.assertEqual(client.read_account("alice").available, 100)


class Certificates(GatewayScene):
    def setUp(self):
        super().setUp()
        for name in "ca", "gateway", "till", "payouts":
            signer = "" if name == "ca" else "-CA ca.pem -CAkey ca.key"
            run(need("openssl"), *f"req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem "
                f"-addext subjectAltName=IP:{self.host.address} {signer}".split(), cwd=self.folder)
        self.url = f"rediss://{self.serve_tls().endpoint}?ca={self.folder}/ca.pem"

    def serve_tls(self):
        return self.serve("till certificate pay read\npayouts certificate pay read",
                          "--tls-certificate", self.folder / "gateway.pem", "--tls-key", self.folder / "gateway.key",
                          "--tls-client-ca", self.folder / "ca.pem")

    def environment_of(self, user):
        return mock.patch.dict(os.environ, CASBOOK_TLS_CERT=f"{self.folder}/{user}.pem",
                               CASBOOK_TLS_KEY=f"{self.folder}/{user}.key")

    def test_a_client_keeps_the_certificate_of_its_url_or_of_its_opening(self):
        with self.environment_of("till"):
            clients = [self.open(self.url)]
        with self.environment_of("payouts"):
            clients += [self.open(self.url), self.open(f"{self.url}&cert={self.folder}/till.pem&key={self.folder}/till.key")]
            self.host.gateway.end()
            self.serve_tls()
            for number, client in enumerate(clients):
                client.pay(top_up(number))
        self.assertEqual([self.client.find_payment(number).user for number in range(3)], ["till", "payouts", "till"])

    def test_an_open_client_outlasts_the_renewal_of_a_certificate(self):
        for kind in "pem", "key":
            shutil.copy(self.folder / f"till.{kind}", self.folder / f"own.{kind}")
        url = f"{self.url}&cert={self.folder}/own.pem&key={self.folder}/own.key"
        client = self.open(url)
        authority = (self.folder / "ca.pem").read_bytes()
        # The first fault is in the client's files, and the second makes the handshake fail.
        faults = ("payouts.pem", "own.pem", "payouts.key", "own.key"), ("till.pem", "ca.pem", "kept.pem", "ca.pem")
        (self.folder / "kept.pem").write_bytes(authority)
        for number, (wrong, target, right, repaired) in enumerate(faults):
            self.host.gateway.end()
            self.serve_tls()
            shutil.copy(self.folder / wrong, self.folder / target)
            with self.assertRaises(Error) as opening:
                Client(url)
            self.assertIn(opening.exception.code, ("bad_argument", "no_permission"))
            with self.assertRaisesRegex(Unresolved, "TLS") as timed_out:
                client.pay(top_up(number), timeout=1)
            self.assertTrue(timed_out.exception.must_retry)
            threading.Timer(0.3, shutil.copy, [self.folder / right, self.folder / repaired]).start()
            client.pay(top_up(number))
        self.assertEqual(self.client.find_payment(1).user, "payouts")

    def test_a_certificate_without_its_key_is_refused(self):
        self.assertRaisesRegex(BadArgument, "cert and key", Client, f"{self.url}&cert={self.folder}/till.pem")

    def test_the_child_process_keeps_no_descriptor_of_the_program(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        os.set_inheritable(writer, True)
        with self.environment_of("till"):
            self.open(self.url).pay(top_up(1))
        os.close(writer)
        self.assertEqual(select.select([reader], [], [], PATIENCE)[0], [reader])


main()
