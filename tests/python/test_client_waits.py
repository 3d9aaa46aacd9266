"""Tests how casbook.Client and AsyncClient wait: threads, tasks, signals, cancellation, fork and the client's end."""
import asyncio
import contextlib
import functools
import math
import os
import select
import signal
import sys
import textwrap
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from client_scene import ClientScene, top_up
from scene import PATIENCE, main, run, until

from casbook import AsyncClient, Client, Declined, Level, Unresolved


def with_async_client(test):
    async def run_test(self):
        async with AsyncClient(self.book, directory=self.host.shm) as client:
            await asyncio.wait_for(test(self, client), 2 * PATIENCE)

    return functools.wraps(test)(lambda self: asyncio.run(run_test(self)))


async def start(*calls):
    """Returns tasks that have submitted their requests."""
    tasks = [asyncio.create_task(call) for call in calls]
    await asyncio.sleep(0)
    return tasks


async def hold_for_ever(client):
    async with client.lease("job", ttl=600, wait=math.inf):
        await asyncio.Event().wait()


def await_outcome(client):
    """Blocks the loop until an outcome is ready, so that its task has not seen it yet."""
    until(lambda: select.select([client._native.descriptor(client._handle)], [], [], 0)[0])


class ByName(ClientScene):
    def await_in_memory(self, amount):
        with Client("till", directory=self.host.shm, level=Level.MEMORY) as client:
            until(lambda: client.read_account("alice").available == amount)

    @contextlib.contextmanager
    def signal_during_payment(self, handler):
        """Stalls the block's payment, and sends the signal to a thread other than the waiting one."""
        def send():
            self.await_in_memory(100)
            signal.raise_signal(signal.SIGINT)

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, handler))
        with self.stalled_daemon(), ThreadPoolExecutor() as pool:
            pool.submit(send)
            yield

    def run_program(self, text):
        """Fails if development mode reports anything but a slow callback, which a busy machine causes."""
        head = textwrap.dedent("""
            import asyncio, logging, os, sys, threading
            from client_scene import top_up
            from casbook import *
            logging.getLogger("asyncio").addFilter(lambda record: not record.msg.startswith("Executing %s took"))
            """)
        done = run(sys.executable, "-Xdev", "-Wignore::DeprecationWarning", "-c", head + textwrap.dedent(text),
                   self.book, env=self.host.env)
        self.assertEqual(done.stderr, "")
        return done.stdout.split()

    def assert_own_receipts(self, receipts):
        positions = {int(line.id): line.position for page in self.other.statement("alice") for line in page.items}
        self.assertEqual({id: receipt.position for id, receipt in enumerate(receipts)}, positions)

    def test_more_threads_than_sessions_wait_together(self):
        with ThreadPoolExecutor(50) as pool:
            with self.stalled_daemon():
                receipts = pool.map(self.client.pay, map(top_up, range(50)))
                if not self.by_url:
                    self.await_in_memory(5000)
            last = self.client.pay(top_up(50))
            self.assert_own_receipts([*receipts, last])

    def test_ctrl_c_ends_a_wait(self):
        client = self.open(self.book, queue=1)
        with self.signal_during_payment(signal.default_int_handler):
            with self.assertRaises(KeyboardInterrupt):
                client.pay(top_up(0), timeout=math.inf)
            with self.raises(Unresolved, "outcome_unknown"):  # The queue has room, so it was cancelled.
                client.pay(top_up(0), timeout=0.01)
        self.assert_own_receipts([client.pay(top_up(0)), client.pay(top_up(1))])

    def test_a_malformed_retry_of_a_paid_id_is_not_declined(self):
        with self.signal_during_payment(signal.default_int_handler), self.assertRaises(KeyboardInterrupt):
            self.client.pay(top_up(0), timeout=math.inf)
        self.client.pay(top_up(1))  # The cancelled attempt ends before this one.
        for amount in -1, 100.0:
            with self.raises(Unresolved, "bad_argument"):
                self.client.pay(top_up(0, amount))

    def test_ctrl_c_leaves_a_lease_block_during_an_outage(self):
        with contextlib.ExitStack() as outage, self.assertRaises(KeyboardInterrupt):
            with self.client.lease("job", ttl=600, timeout=math.inf):
                outage.enter_context(self.stalled_daemon())
                raise KeyboardInterrupt
        until(lambda: self.is_free("job"))

    def test_a_signal_handler_can_use_the_waiting_client(self):
        inner = []

        def pay(*_):
            self.host.daemon.send_signal(signal.SIGCONT)
            inner.append(self.client.pay(top_up(1)))

        with self.signal_during_payment(pay):
            self.assert_own_receipts([self.client.pay(top_up(0)), *inner])

    def test_closing_ends_open_and_later_calls(self):
        with ThreadPoolExecutor() as pool, self.signal_during_payment(lambda *_: self.client.close()):
            waiting = pool.submit(next, self.client.follow("0", accounts=["bob"], wait=math.inf))
            self.assertRaises(Unresolved, self.client.pay, top_up(0), timeout=math.inf)
            self.assertRaises(Unresolved, waiting.result)
        self.assertRaises(Unresolved, self.client.pay, top_up(1))
        self.assertEqual(self.available(), 100)

    def test_a_dropped_client_is_closed(self):
        async def pay(client):
            await client.pay(top_up(0))
            return client._native.descriptor(client._handle)

        with contextlib.closing(asyncio.new_event_loop()) as loop:
            descriptor = loop.run_until_complete(pay(AsyncClient(self.book, directory=self.host.shm)))
            self.assertNotIn("eventfd", os.path.realpath(f"/proc/self/fd/{descriptor}"))
        with Client(self.book, directory=self.host.shm).lease("job", ttl=600):
            self.assertFalse(self.is_free("job"))

    def test_a_forked_child_leaves_the_lease_alone_when_it_exits(self):
        self.assertEqual(self.run_program("""
            with Client(sys.argv[1]) as client, client.lease("job", ttl=600) as lease:
                if os.fork() == 0:
                    print(lease.held)
                    client.pay(top_up(1))
                    sys.exit()
                print(os.wait()[1])
                client.pay(top_up(2).guard(lease))
            """), ["False", "0"])
        self.assertEqual(self.available(), 200)

    def test_the_interpreter_exits_while_daemon_threads_call(self):
        self.run_program("""
            client = Client(sys.argv[1], level=Level.MEMORY)
            ready = threading.Barrier(5)
            def work(name):
                with client.lease(name, ttl=600):
                    ready.wait()
                    while True:
                        client.pay(top_up(0))
            for name in "abcd":
                threading.Thread(target=work, args=[name], daemon=True).start()
            ready.wait()
            client.pay(top_up(0))
            """)
        self.assertEqual(self.available(), 100)

    @with_async_client
    async def test_tasks_wait_without_threads_through_a_restart(self, client):
        self.host.daemon.pause()
        tasks = await start(*(client.pay(top_up(id)) for id in range(2000)))
        self.assertEqual((threading.active_count(), any(task.done() for task in tasks)), (1, False))
        self.host.daemon.end()
        self.host.start()
        self.assert_own_receipts(await asyncio.gather(*tasks))
        self.assertEqual(sum([len(page.items) async for page in client.statement("alice")]), 2000)

    @with_async_client
    async def test_several_loops_share_a_client(self, client):
        async def pay(first):
            return [await client.pay(top_up(id)) for id in range(first, first + 30)]

        parts = await asyncio.gather(pay(0), *(asyncio.to_thread(asyncio.run, pay(first)) for first in (30, 60)))
        self.assert_own_receipts(sum(parts, []))

    @with_async_client
    async def test_cancelling_releases_a_lease_that_was_granted_meanwhile(self, client):
        [task] = await start(hold_for_ever(client))
        await_outcome(client)
        self.assertFalse(self.is_free("job"))
        task.cancel()
        await asyncio.wait([task])
        until(lambda: self.is_free("job"))

    @with_async_client
    async def test_a_cancelled_task_leaves_the_line_and_disturbs_no_other(self, client):
        async with client.lease("job", ttl=600) as lease:
            waiter, payer = await start(hold_for_ever(client), client.pay(top_up(0).guard(lease)))
            await_outcome(client)
            waiter.cancel()
            await payer
        async with client.lease("job", ttl=600, wait=PATIENCE):
            with self.assertRaises(Declined):
                await client.pay(top_up(1).guard(lease))

    @with_async_client
    async def test_an_exception_during_delivery_loses_no_outcome(self, client):
        def interrupt(handle):
            patch.stop()
            client._native.list_ended(handle)
            raise InterruptedError

        errors = []
        asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context["exception"]))
        patch = mock.patch.object(client._native, "list_ended", interrupt)
        patch.start()
        self.assertEqual((await client.read_account("bob")).id, "bob")
        self.assertIsInstance(errors[0], InterruptedError)

    @with_async_client
    async def test_two_tasks_do_not_get_the_same_page(self, client):
        await client.pay(top_up(0))
        pages = client.follow("0", wait=PATIENCE)
        results = await asyncio.gather(anext(pages), anext(pages), return_exceptions=True)
        self.assertCountEqual([type(result).__name__ for result in results], ["Page", "RuntimeError"])

    def test_a_stopped_loop_is_woken_once(self):
        client = AsyncClient(self.book, directory=self.host.shm)
        with contextlib.closing(asyncio.new_event_loop()) as stopped:
            with self.stalled_daemon():
                [task] = stopped.run_until_complete(start(client.pay(top_up(0))))
            await_outcome(client)
            with mock.patch.object(stopped, "call_soon_threadsafe", wraps=stopped.call_soon_threadsafe) as wake:
                for _ in range(3):
                    asyncio.run(client.read_account("bob"))
            self.assertEqual(wake.call_count, 1)
            self.assert_own_receipts([stopped.run_until_complete(task)])

    def test_a_client_closes_after_the_main_thread_has_returned(self):
        self.assertEqual(self.run_program("""
            async def serve():
                async with AsyncClient(sys.argv[1]):
                    opened.set()
                    threading.main_thread().join()
                print("closed")
            opened = threading.Event()
            threading.Thread(target=asyncio.run, args=[serve()]).start()
            opened.wait()
            """), ["closed"])

    def test_an_immediate_retry_lets_the_loop_empty_the_queue(self):
        async def retry():
            async with AsyncClient(self.book, directory=self.host.shm, queue=1) as client:
                [first] = await start(client.read_account("bob"))
                await_outcome(client)
                for _ in range(10):
                    with contextlib.suppress(Unresolved):
                        await client.read_account("alice")
                return first.done()

        self.assertTrue(asyncio.run(retry()))

    def test_a_full_queue_refuses_and_closing_wakes_the_tasks(self):
        async def overfill():
            async with AsyncClient(self.book, directory=self.host.shm, queue=1, level=Level.MEMORY) as client:
                await client.pay(top_up(0))
                [waiting] = await start(anext(client.follow("0", accounts=["bob"], wait=math.inf)))
                with self.raises(Unresolved, "backpressure") as caught:
                    await client.read_account("alice")
                self.assertTrue(caught.exception.must_retry)
            await asyncio.wait_for(waiting, PATIENCE)

        with self.raises(Unresolved, "wait_cancelled"):
            asyncio.run(overfill())


class ByUrl(ByName):
    by_url = True


main()
