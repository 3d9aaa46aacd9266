"""The client through resizes, restores, lost gateways and hosts that are out of date."""
import contextlib
import os
import re
import select
import shutil
import signal
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from any_host import AnyHostScene
from client_scene import ClientScene, top_up
from scene import Host, issue_certificate, main, open_accounts, until

from casbook import Client, Declined, LeaseLost, LeaseState, Level, Transfer, Unresolved


class ByName(ClientScene):
    def restore(self):
        self.host.daemon.stop()
        self.host.run("destroy till")
        shutil.rmtree(self.host.journal)
        self.host.run(f"restore {self.folder}/backup --dir {self.host.journal}")
        self.host.start()

    def test_minor_units_keep_their_meaning_if_a_restore_changes_the_scale(self):
        self.host.run(f"backup till {self.folder}/backup")
        for scale in 2, 4:
            self.host.run(f"ledger open till X --scale {scale}")
            self.host.run("account open till x y --ledger X --min-available none")
            self.client.pay(Transfer(scale, "X").debit("x", 100).credit("y", 100))
            self.assertEqual(self.available("y"), 100)
            self.restore()

    def test_a_destroyed_book_answers_no_read(self):
        self.host.daemon.stop()
        self.client.read_account("alice")
        self.host.run("destroy till")
        self.assertRaises(Unresolved, self.client.read_account, "alice", timeout=0.3)

    def test_a_new_book_of_the_same_name_gets_no_payment(self):
        self.host.daemon.stop()
        self.host.run("destroy till")
        shutil.rmtree(self.host.journal)
        self.host.format("--forget-lost-book")
        open_accounts(self.host.start())
        with self.assertRaisesRegex(Unresolved, "new client") as caught:
            self.client.pay(top_up(1))
        self.assertFalse(caught.exception.must_retry)
        self.assertEqual(self.open(self.book).read_account("alice").available, 0)

    def test_an_idle_client_lets_go_of_a_replaced_file(self):
        self.client.pay(top_up(1))
        self.other.pay(top_up(2))
        self.host.run("resize till --leases 700")
        until(lambda: not re.search(rf"{self.host.shm}/.*\(deleted\)", Path("/proc/self/maps").read_text()))

    def test_the_end_of_a_block_reports_a_lease_that_was_just_revoked(self):
        with self.assertRaises(LeaseLost), self.client.lease("job", ttl=600):
            self.host.run("lease revoke till job --grace 0s")

    def test_payments_and_a_lease_outlast_resizes(self):
        with self.client.lease("job", ttl=600) as lease, ThreadPoolExecutor(1) as pool:
            resizes = pool.submit(lambda: [self.host.run(f"resize till --leases {count}") for count in (700, 900)])
            paid = 0
            while not resizes.done():
                paid += 1
                self.client.pay(top_up(paid, 1).guard(lease))
            resizes.result()
            self.client.pay(top_up("last", 1).guard(lease))
            self.assertFalse(self.is_free("job"))
        self.assertTrue(self.is_free("job"))
        self.assertEqual(self.available(), paid + 1)

    def test_a_payment_is_unresolved_until_it_is_durable_and_is_made_again_after_a_reboot(self):
        self.host.daemon.pause()
        with self.raises(Unresolved, "outcome_unknown"):
            self.client.pay(top_up(1), timeout=0.3)
        self.host.reboot()
        self.client.pay(top_up(1))
        self.assertEqual(self.available(), 100)

    def test_it_continues_in_a_restored_book_but_refuses_a_dropped_cursor(self):
        self.client.pay(top_up("kept"))
        self.host.run(f"backup till {self.folder}/backup")
        self.client.pay(top_up("dropped"))
        cursor = next(self.client.follow()).next
        self.restore()
        self.assertTrue(self.client.pay(top_up("kept")).replayed)
        self.assertEqual(self.available(), 100)
        with self.raises(Unresolved, "undone"):
            next(self.client.follow(cursor))

    def test_events_and_refunds_reach_back_beyond_the_record_ring(self):
        self.client.pay(top_up("funds", 5000))
        fast = self.open("till", level=Level.MEMORY)
        self.client.pay(Transfer.hold("hold", "EUR", 3600).debit("alice", 1))
        for held in range(2, 4000):
            fast.pay(Transfer.change_hold(held, "EUR", "hold", amount=held))
        self.client.pay(Transfer.refund("refund", "EUR", "funds", amount=1))
        pages = self.client.follow("0", accounts=["alice"], count=700, wait=0)
        events = []
        while len(events) < 4001:
            events += next(pages).items
        self.assertEqual([(each.effects[0].available, each.effects[0].held) for each in events],
                         [(5000 - held, held) for held in range(4000)] + [(1000, 3999)])

    def test_a_holder_learns_of_a_revocation_within_its_grace_time(self):
        with contextlib.suppress(LeaseLost), self.client.lease("job", ttl=3600) as lease:
            self.host.spawn("lease revoke till job --grace 10m")
            until(lambda: lease.state is LeaseState.REVOKING)


class ByUrl(ByName):
    by_url = True

    def test_a_connection_that_ended_while_it_was_idle_leaves_no_doubt(self):
        self.client.pay(top_up(1))
        self.host.gateway.end()
        self.host.start_gateway("--listen", self.host.gateway_endpoint)
        with self.raises(Declined, "account_missing"):
            self.client.pay(top_up(2, to="carol"))

    def test_an_attempt_in_a_paused_gateway_does_not_keep_its_id_unresolved(self):
        first = self.host.gateway
        second = self.host.start_gateway("--listen", f"{self.host.address}:17480", "--socket", "none")
        second.pause()
        client = self.open(f"redis://{first.endpoint},{second.endpoint}")
        second.send_signal(signal.SIGCONT)
        first.pause()
        with self.raises(Declined, "account_missing"):
            client.pay(top_up(1, to="carol"))
        self.other.open_account("carol", "EUR")
        first.send_signal(signal.SIGCONT)
        self.client.pay(top_up(2, 1, to="carol"))
        self.assertEqual(self.available("carol"), 1)

    def test_a_gateway_of_another_book_gets_no_payment(self):
        open_accounts(stranger := Host(self).start())
        client = self.open(f"{self.book},{stranger.gateway_endpoint}")
        stranger.start_gateway("--listen", stranger.gateway_endpoint)
        self.host.gateway.end()
        with self.assertRaises(Unresolved):
            client.pay(top_up(1), timeout=1)
        self.assertEqual(stranger.ask("balance till alice")[0]["available"], "0.00")

    def test_a_restored_copy_that_has_run_beside_the_book_gets_no_payment(self):
        self.host.run(f"backup till {self.folder}/backup")
        (copy := Host(self)).run(f"restore {self.folder}/backup --dir {copy.journal}")
        client = self.open(f"{self.book},{copy.gateway_endpoint}")
        self.open("redis://" + copy.start().start_gateway("--listen", copy.gateway_endpoint).endpoint)
        time.sleep(0.5)
        client.pay(top_up(1))
        self.host.gateway.end()
        self.assertRaises(Unresolved, client.pay, top_up(1), timeout=11)
        self.host.start_gateway("--listen", self.host.gateway_endpoint)
        self.assertTrue(client.pay(top_up(1)).replayed)
        self.assertEqual(copy.ask("balance till alice")[0]["available"], "0.00")

    def test_it_pays_through_tls(self):
        gateway = self.host.start_gateway("--listen", "127.0.0.1:0", "--socket", "none", *issue_certificate(self.host, 1, 1))
        with mock.patch.dict(os.environ, CASBOOK_TLS_CA=str(self.host.folder / "tls.pem")):
            self.open(f"rediss://localhost:{gateway.address[1]}").pay(top_up(1))
        self.assertEqual(self.available(), 100)


class Recovery(AnyHostScene):
    def test_running_clients_pay_again_after_the_last_host_is_recovered(self):
        url = "redis://" + ",".join(host.start_gateway("--listen", host.gateway_endpoint).endpoint for host in self.hosts)
        *lost, last = self.hosts
        with Client(url) as remote, Client("till", directory=last.shm) as local:
            remote.pay(top_up(1))
            local.pay(top_up(2))
            for host in lost:
                host.kill()
            last.daemon.stop()
            last.run(f"cluster recover {last.config} --yes")
            last.start()
            for number in range(1, 5):
                (remote if number % 2 else local).pay(top_up(number))
            self.assertEqual(remote.read_account("alice").available, 400)


class StaleHost(AnyHostScene):
    def test_a_subscription_fails_by_name_and_changes_its_gateway_by_url(self):
        hosts = self.followers()
        url = "redis://" + ",".join(host.start_gateway("--listen", host.gateway_endpoint).endpoint for host in hosts)
        with Client(url) as remote, Client("till", directory=hosts[0].shm) as local:
            cursor = next(remote.follow()).next
            hosts[0].daemon.pause()
            with Client("till", directory=hosts[1].shm) as payer:
                payer.pay(top_up(1))
            self.assertEqual([each.id for each in next(remote.follow(cursor, wait=60)).items], ["1"])
            with self.assertRaises(Unresolved):
                until(lambda: next(local.follow(cursor, wait=0, timeout=0.2)).items)

    def test_a_subscription_by_url_asks_another_host_for_missing_history(self):
        gap = b"-CASBOOK past_missing retry=after_change - this host lacks records\r\n"
        host = self.hosts[0]
        gateway = host.start_gateway("--listen", host.gateway_endpoint)
        refusals = []

        def relay_all_but_follow(listener):
            with listener.accept()[0] as near, socket.create_connection(gateway.address) as far:
                while data := (ready := select.select([near, far], [], [])[0][0]).recv(65536):
                    if tagged := re.search(rb"(\d+)\r\n\$14\r\nCASBOOK.FOLLOW", data):
                        refusals.append(near.sendall(b"*3\r\n+async\r\n:%s\r\n%s" % (tagged[1], gap)))
                    else:
                        (far if ready is near else near).sendall(data)

        with socket.create_server((host.address, 0)) as listener:
            for _ in range(8):
                threading.Thread(target=relay_all_but_follow, args=[listener], daemon=True).start()
            with Client(f"redis://{host.address}:{listener.getsockname()[1]},{gateway.endpoint}") as client:
                client.pay(top_up(1))
                self.assertEqual([each.id for each in next(client.follow("0", wait=60)).items], ["1"])
        self.assertLessEqual(len(refusals), 1)


main()
