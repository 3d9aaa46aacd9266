"""Tests the locks of casbook.Client and AsyncClient, the owner and value of a lease, and the wait for its loss."""
import asyncio
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from client_scene import ClientScene, top_up
from scene import BUILD, PATIENCE, main, payment, until

from casbook import AsyncClient, BadArgument, Declined, LeaseLost, LeaseState, Unresolved

TTL = 3600  # No test can pass because a lease that was left behind has expired.


def take_turn(lock):
    with lock as lease:
        return lease.fence.token


async def take_turn_async(lock):
    async with lock as lease:
        return lease.fence.token


class ByName(ClientScene):
    """Each test has several checks, because a daemon and a gateway start for it."""

    def setUp(self):
        super().setUp()
        self.lock = self.client.lock("job", ttl=TTL)
        self.pool = ThreadPoolExecutor()
        self.addCleanup(self.pool.shutdown, wait=False)

    def revoke(self):
        self.host.run("lease revoke till job --grace 0s")

    def await_waiters(self, count):
        until(lambda: [row["waiters"] for row in self.host.ask("lease list till") if row["name"] == "job"] == [count])

    def run_async(self, test):
        async def run_test():
            async with AsyncClient(self.book, directory=self.host.shm) as client:
                await asyncio.wait_for(test(client, client.lock("job", ttl=TTL)), PATIENCE)

        asyncio.run(run_test())

    def test_a_thread_reenters_and_the_others_wait_in_order(self):
        lock = self.lock
        self.assertRaises(RuntimeError, lock.release)
        self.assertRaises(ValueError, lock.acquire, False, 1)
        self.assertRaises(BadArgument, self.client.lock("job", value="v" * 65).acquire)
        with self.client.lock("job", ttl=TTL, value="run 17") as lease:
            self.assertEqual(take_turn(lock), lease.fence.token)
            self.assertRegex(self.host.run("lease list till").stdout, r"pid \d+ run 17")
            self.assertFalse(self.other.lock("job").acquire(blocking=False))
            self.assertFalse(self.pool.submit(lambda: lock.held or lock.acquire(timeout=0.02)).result())
            self.assertRaises(RuntimeError, self.pool.submit(lock.release).result)
            turns = []
            for client in self.client, self.other, self.client:
                turns.append(self.pool.submit(take_turn, client.lock("job")))
                self.await_waiters(len(turns))
            self.client.pay(top_up(1).guard(lock.fence))
        last = take_turn(lock)
        tokens = [turn.result() for turn in turns] + [last]
        self.assertEqual(tokens, sorted(tokens))
        self.assertRaises(Declined, self.client.pay, top_up(2).guard(lease))

        with self.client.lock(7) as lease:
            self.assertEqual(self.client.lock("7").lease, lease)
        with self.client.lease("job", owner="order-1", value="first") as lease:
            with self.client.lease("job", owner="order-1") as inner:
                self.assertEqual(inner.fence, lease.fence)
            self.assertRegex(self.host.run("lease list till").stdout, r"pid \d+ first")
            with self.raises(Declined, "lease_held"), self.client.lease("job", owner="order-2"):
                pass
        self.assertTrue(self.is_free("job"))

    def test_a_lost_lease_is_reported_and_is_not_reentered(self):
        lock = self.lock
        self.assertTrue(lock.acquire() and lock.acquire())
        self.assertFalse(lock.lease.wait_for_loss(0) or lock.lease.wait_for_loss(0.06))
        watcher = self.pool.submit(lock.lease.wait_for_loss)
        self.revoke()
        self.assertTrue(lock.lease.wait_for_loss() and watcher.result(PATIENCE))
        until(lambda: lock.lease.state >= LeaseState.EXPIRED)
        for call in lock.acquire, lock.release, lock.release:
            self.assertRaises(LeaseLost, call)
        self.assertRaises(RuntimeError, lock.release)
        with self.assertRaises(LeaseLost), lock:
            self.revoke()
        with self.assertRaises(KeyError), lock:
            self.revoke()
            raise KeyError

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        with self.assertRaises(KeyboardInterrupt), lock as lease:
            threading.Timer(0.02, signal.raise_signal, [signal.SIGINT]).start()
            lease.wait_for_loss()
        self.assertIs(lease.state, LeaseState.RELEASED)

        with self.assertRaises(LeaseLost), lock:
            waiter = self.pool.submit(take_turn, lock)
            self.await_waiters(1)
            self.client.close()
        self.assertRaises(Unresolved, waiter.result, PATIENCE)

    def test_a_holder_that_knows_of_its_loss_need_not_release(self):
        lock = self.lock
        self.assertTrue(lock.acquire() and lock.acquire())
        lost = lock.fence.token
        self.revoke()
        until(lambda: not lock.held)
        self.assertGreater(take_turn(lock), lost)
        self.assertRaises(LeaseLost, lock.release)  # for the outer acquisition
        self.assertRaises(RuntimeError, lock.release)
        # What runs within a block relies on the lease of that block, and must not get another.
        with self.assertRaises(LeaseLost), lock:
            self.revoke()
            until(lambda: not lock.held)
            for _ in range(2):
                self.assertRaises(LeaseLost, lock.acquire)
        self.assertTrue(self.is_free("job"))

    def test_several_names_are_one_lock(self):
        both = self.client.lock("zone", "job", ttl=TTL)
        with self.other.lock("zone", ttl=TTL):
            self.assertFalse(both.acquire(timeout=0.05))
            until(lambda: self.is_free("job"))
        with self.assertRaises(LeaseLost), both as lease:
            self.assertEqual([fence.lease for fence in lease.fences], ["job", "zone"])
            self.assertEqual(take_turn(self.lock), lease.fences[0].token)
            self.assertRaises(ValueError, lambda: both.fence)
            self.client.pay(top_up(1).guard(lease))
            self.host.run("lease revoke till zone --grace 0s")
            self.assertRaises(Declined, self.client.pay, top_up(2).guard(lease))
            until(lambda: self.is_free("job"))
        self.assertRaises(BadArgument, self.client.lock(*range(17)).acquire)

        def take_turns(client, *names):
            for _ in range(20):
                with client.lock(*names):
                    inside.append(names)
                    time.sleep(0.001)
                    self.assertEqual((inside.pop(), inside), (names, []))

        inside = []
        orders = (self.client, 1, 2, 3), (self.other, 3, 2, 1), (self.client, 2, 1), (self.other, 2, 3)
        for turns in [self.pool.submit(take_turns, *order) for order in orders]:
            turns.result(PATIENCE)

    def test_a_long_name_is_the_same_lock_through_every_interface(self):
        for number, size in enumerate((65, 70, 127, 128, 256)):
            name = f"payouts:{'é' * 20}".ljust(size - 20 - 11, "x") + ":2027-01-05"
            with self.client.lock(name, ttl=TTL, value="v" * 64 * (size == 256)) as lease:
                self.assertEqual((lease.fence.lease, len(name.encode())), (name, size))
                self.assertFalse(self.is_free(name))
                self.assertTrue(self.is_free(name[:-1] + "6"))
                self.host.run(f"lease acquire till {name} --ttl 1s", 1)
                row, = self.host.ask("lease list till")
                self.assertRegex(row["key"], "^payou.*01-05$")
                self.assertEqual(row["pid"], os.getpid())
                for payer, client in enumerate((self.client, self.other)):
                    client.pay(top_up(f"{number}/{payer}").guard(lease))
                self.host.run(f"{payment(number)} --lease {name} --token {lease.fence.token}")
                waiter = self.pool.submit(take_turn, self.other.lock(name))
                until(lambda: self.host.ask("lease list till")[0]["waiters"] == 1)
            self.assertGreater(waiter.result(PATIENCE), lease.fence.token)
            self.assertRaises(Declined, self.client.pay, top_up("late").guard(lease))
        self.host.run(f"lease run till {name} -- {BUILD}/casbook {payment('job').replace('till', self.book)}")
        self.assertRaises(BadArgument, self.client.lock(name + "x").acquire)
        self.assertIn("1 to 256 bytes", self.host.run(f"lease acquire till {name}x --ttl 1s", 2).stderr)

    def test_only_a_wait_without_a_time_outlasts_an_outage(self):
        with self.stalled_daemon():
            patient = self.pool.submit(take_turn, self.client.lock("other"))
            self.assertFalse(self.lock.acquire(timeout=0.01) or patient.done())
            self.host.daemon.end()
            self.host.start()
        self.assertTrue(patient.result(PATIENCE) and self.lock.acquire(timeout=PATIENCE))

    def test_a_client_that_gives_up_and_closes_during_a_stall_leaves_no_lease(self):
        take_turn(self.lock)
        with self.stalled_daemon():
            self.assertFalse(self.lock.acquire(timeout=0.01))
            self.client.close()
        until(lambda: self.host.ask("lease list till") == [])

    def test_a_task_owns_its_lock_and_can_be_cancelled(self):
        async def test(client, lock):
            self.assertTrue(await asyncio.wait_for(lock.acquire(), PATIENCE))  # This may run in another task.
            self.assertEqual(await take_turn_async(client.lock("job")), lock.fence.token)
            waiters = [asyncio.create_task(take_turn_async(lock)) for _ in range(20)]
            await asyncio.sleep(0)
            waiters.pop(0).cancel()
            kept = lock.lease
            lock.release().cancel()
            tokens = await asyncio.gather(*waiters)
            self.assertEqual(tokens, sorted({kept.fence.token, *tokens})[1:])

            for round in range(20):
                async with lock:
                    waiter = asyncio.create_task(take_turn_async(lock))
                    await asyncio.sleep(0)
                await asyncio.sleep(round / 5000)
                waiter.cancel()

            with self.assertRaises(LeaseLost):
                async with lock as lease:
                    with self.assertRaises(asyncio.TimeoutError):
                        await asyncio.wait_for(lease.wait_for_loss_async(), 0.02)
                    loss = asyncio.create_task(lease.wait_for_loss_async())
                    await asyncio.sleep(0)
                    self.revoke()
                    await loss
            async with client.lease("job", wait=PATIENCE) as lease:
                loss = asyncio.create_task(lease.wait_for_loss_async())
            await loss

        self.run_async(test)


class ByUrl(ByName):
    by_url = True


main()
