"""A forked child gets a working client for the same book, and none of its parent's leases or requests."""
import asyncio
import ctypes
import os
import shutil
import signal
import threading
import time
from unittest import mock

from client_scene import ClientScene, top_up
from forking import run_in_child
from scene import Host, main, need, open_accounts, run

from casbook import AsyncClient, Client, Declined, Unresolved


class ByName(ClientScene):
    def test_a_child_and_its_child_pay_and_the_parent_goes_on(self):
        def pay_and_fork():
            self.client.pay(top_up(1))
            run_in_child(lambda: self.client.pay(top_up(2)))
            self.client.pay(top_up(3))
            self.client.close()

        run_in_child(pay_and_fork)
        self.client.pay(top_up(4))
        self.assertEqual(self.available(), 400)

    def test_a_child_neither_holds_nor_releases_the_lock_of_its_parent(self):
        def try_to_take_over():
            self.assertFalse(lock.held or lease.held)
            self.assertFalse(lock.acquire(blocking=False))
            self.assertRaises(RuntimeError, lock.release)
            with self.raises(Declined, "lease_held"), self.client.lease("owned", owner="same"):
                pass
            self.client.close()

        lock = self.client.lock("job", ttl=600)
        with lock as lease, self.client.lease("owned", owner="same", ttl=600):
            run_in_child(try_to_take_over)
            self.assertFalse(self.is_free("job"))
            self.client.pay(top_up(1).guard(lease))
        run_in_child(lambda: self.assertTrue(lock.acquire(blocking=False)))

    def test_a_child_does_not_get_the_answer_of_an_open_request(self):
        async def read_in_child():
            views = await asyncio.gather(*(client.read_account("bob") for _ in range(10)))
            self.assertEqual({view.id for view in views}, {"bob"})
            await client.pay(top_up(1))

        client = AsyncClient(self.book, directory=self.host.shm)
        loop = asyncio.new_event_loop()
        self.addCleanup(loop.close)
        waiting = loop.create_task(anext(client.follow("0", wait=600)))
        loop.run_until_complete(asyncio.sleep(0.05))
        run_in_child(lambda: asyncio.run(read_in_child()))
        self.assertEqual([payment.id for payment in loop.run_until_complete(waiting).items], ["1"])

    def test_a_closed_client_stays_closed(self):
        def expect_closed():
            with self.raises(Unresolved, "wait_cancelled") as caught:
                self.client.pay(top_up(1))
            self.assertFalse(caught.exception.must_retry)

        run_in_child(lambda: (self.client.close(), expect_closed()))
        self.client.close()
        run_in_child(expect_closed)

    def test_the_first_request_of_a_child_waits_through_an_outage(self):
        def pay():
            with self.assertRaises(Unresolved) as caught:
                self.client.pay(top_up(1), timeout=0.2)
            self.assertTrue(caught.exception.must_retry)
            threading.Timer(0.2, os.kill, [server.pid, signal.SIGCONT]).start()
            self.client.pay(top_up(1))

        server = self.host.gateway if self.by_url else self.host.daemon
        server.pause()
        run_in_child(pay)
        self.assertEqual(self.available(), 100)

    def test_a_child_refuses_another_book_in_the_same_place(self):
        def pay():
            with self.assertRaisesRegex(Unresolved, "another book") as caught:
                self.client.pay(top_up(1))
            self.assertFalse(caught.exception.must_retry)

        self.host.kill()
        self.host.clear_shm()
        other = Host(self)
        other.config.write_text(other.config.read_text().replace(str(other.shm), str(self.host.shm)))
        other.env["CASBOOK_DIR"] = str(self.host.shm)
        open_accounts(other.start())
        other.start_gateway("--listen", self.host.gateway_endpoint, "--users", self.folder / "users")
        run_in_child(pay)
        self.assertEqual(other.ask("balance till alice")[0]["available"], "0.00")

    def test_a_child_keeps_the_login_of_the_opening(self):
        with mock.patch.dict(os.environ, REDISCLI_AUTH="wrong", CASBOOK_DIR="/absent"):
            run_in_child(lambda: self.client.pay(top_up(1)))
        self.assertEqual(self.host.ask("balance till alice")[0]["available"], "1.00")


class ByUrl(ByName):
    by_url = True

    def test_a_worker_with_the_process_id_of_its_ancestor_gets_its_own_client(self):
        if run(need("unshare"), "--user", "--pid", "--fork", "true", code=None).returncode != 0:
            self.skipTest("no user namespaces")
        new_user, new_pid = 0x10000000, 0x20000000

        def run_as_process_one(work, flags=new_pid):
            run_in_child(lambda: (self.assertEqual(ctypes.CDLL(None).unshare(flags), 0), run_in_child(work)))

        def open_and_fork():
            def work():
                self.assertEqual((os.getpid(), lock.held), (opener, False))
                self.assertRaises(RuntimeError, lock.release)
                client.pay(top_up(1), timeout=5)
                asyncio.run(async_client.pay(top_up(2), timeout=5))

            opener, client, async_client = os.getpid(), Client(self.book), AsyncClient(self.book)
            with (lock := client.lock("job")):
                run_as_process_one(work)

        run_as_process_one(open_and_fork, new_user | new_pid)
        self.assertEqual(self.available(), 200)

    def test_a_child_follows_a_restore_but_not_a_copy_that_has_run_beside_the_book(self):
        self.host.run(f"backup till {self.folder}/backup")
        (copy := Host(self)).run(f"restore {self.folder}/backup --dir {copy.journal}")
        client = self.open(f"{self.book},{copy.gateway_endpoint}")
        self.open("redis://" + copy.start().start_gateway("--listen", copy.gateway_endpoint).endpoint)
        time.sleep(0.5)
        run_in_child(lambda: client.pay(top_up(1)))  # The parent is idle, as in a server.
        self.host.kill()
        run_in_child(lambda: self.assertRaises(Unresolved, client.pay, top_up(1), timeout=11))
        copy.kill()
        copy.clear_shm()
        shutil.rmtree(copy.journal)
        copy.run(f"restore {self.folder}/backup --dir {copy.journal}")
        copy.start().start_gateway("--listen", copy.gateway_endpoint)
        run_in_child(lambda: client.pay(top_up(2), timeout=60))
        self.assertEqual(copy.ask("balance till alice")[0]["available"], "1.00")


main()
