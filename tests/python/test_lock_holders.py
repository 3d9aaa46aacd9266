"""A lock belongs to the work that took it, also in generators, pools and tasks, and under signals."""
import _thread
import asyncio
import contextlib
import contextvars
import gc
import random
import signal
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor

from client_scene import ClientScene
from scene import PATIENCE, main, until

from casbook import AsyncClient, Client, LeaseLost, LeaseState

TTL = 3600  # No test can pass because a lease that was left behind has expired.


class Interrupt(Exception):
    pass


class Wrapper:
    """Calls the lock's methods itself, as a class that adds metrics would."""

    def __init__(self, lock):
        self.lock = lock

    def __enter__(self):
        return self.lock.__enter__()

    def __exit__(self, *exception):
        return self.lock.__exit__(*exception)


def run_in_thread(work, *arguments):
    thread = threading.Thread(target=work, args=arguments)
    thread.start()
    thread.join()


class Holders(ClientScene):
    def setUp(self):
        super().setUp()
        self.lock = self.client.lock("job", ttl=TTL)
        self.one, self.two = (self.enterContext(ThreadPoolExecutor(1)) for _ in range(2))
        self.addCleanup(self.client.close)  # A pool must not wait for a thread that a failure has left waiting.

    def await_free(self):
        until(lambda: self.is_free("job"))

    def is_kept(self):
        time.sleep(0.3)  # for a release in the background
        return not self.is_free("job")

    def hold_in_generator(self, lock=None):
        with lock or self.lock as lease:
            yield lease

    def run_async(self, test):
        async def run_test():
            async with AsyncClient(self.book, directory=self.host.shm) as client:
                await asyncio.wait_for(test(client.lock("job", ttl=TTL)), PATIENCE)

        asyncio.run(run_test())

    def test_the_next_work_of_a_thread_does_not_reenter(self):
        def try_again():
            return self.lock.held or self.lock.acquire(blocking=False)

        in_copied_context = lambda *call: contextvars.copy_context().run(*call)
        in_pool = lambda *call: self.one.submit(*call).result(PATIENCE)
        with self.lock:
            pass  # What this has left in the context is inherited by each copy.
        for run in in_copied_context, in_pool:
            for lock in self.lock, Wrapper(self.lock):
                request = self.hold_in_generator(lock)
                run(next, request)
                self.assertFalse(run(try_again))
                self.two.submit(next, request, None).result(PATIENCE)
                self.assertTrue(self.is_free("job"))
        self.assertTrue(in_pool(self.lock.acquire))
        self.assertFalse(in_pool(try_again))
        in_pool(self.lock.release)
        self.assertTrue(self.is_free("job"))

    def test_the_same_work_reenters(self):
        with contextlib.contextmanager(self.hold_in_generator)() as outer, contextlib.ExitStack() as stack:
            self.assertEqual(stack.enter_context(self.lock).fence, outer.fence)
            with Wrapper(self.lock) as inner:
                self.assertEqual(inner.fence, outer.fence)
            stack.close()
            self.assertTrue(outer.held and self.lock.held)
        with self.lock as first:
            self.lock.release()
            self.assertTrue(self.is_free("job") and self.lock.acquire())
            self.assertGreater(self.lock.fence.token, first.fence.token)
        self.assertTrue(self.is_free("job"))

    def test_a_generator_keeps_its_lock_on_any_thread_and_beyond_the_first(self):
        def in_block(lock):
            with lock as outer:
                yield
                with self.client.lock("job") as inner:
                    yield inner.fence == outer.fence == self.lock.fence

        def by_hand():
            self.lock.acquire()
            yield
            yield self.lock.held

        def take():
            self.lock.acquire()
            yield from ()

        def through_helpers():
            (lambda: list(take()))()
            yield
            yield self.lock.held

        helper = contextlib.contextmanager(self.hold_in_generator)
        blocks = [lambda: in_block(self.lock), lambda: in_block(helper()), lambda: in_block(Wrapper(self.lock))]
        for make in *blocks, by_hand, through_helpers:
            generator = make()
            run_in_thread(next, generator)
            self.assertTrue(self.two.submit(next, generator).result(PATIENCE))
            self.assertFalse(self.is_free("job"))
            del generator
            self.await_free()
        run_in_thread(list, by_hand())
        self.await_free()

    def test_a_generator_keeps_its_lock_beyond_the_generator_that_started_it(self):
        def by_hand():
            self.lock.acquire()
            yield
            yield self.lock.held

        def start(generator):
            yield next(generator)

        inner = by_hand()
        run_in_thread(list, start(inner))
        self.assertTrue(next(inner) and not self.is_free("job"))
        del inner
        self.await_free()

    def test_a_generator_that_another_one_abandons_releases_its_lock(self):
        def by_hand():
            self.lock.acquire()
            try:
                yield
            finally:
                self.lock.release()

        def take_first(rows):
            yield next(rows)

        for rows in self.hold_in_generator, by_hand:
            list(take_first(rows()))
            self.assertTrue(self.is_free("job"))

        async def test(lock):
            async def read_rows():
                async with lock:
                    yield

            async def fail():
                rows = read_rows()
                await anext(rows)
                raise Interrupt

            task = asyncio.create_task(fail())
            await asyncio.wait([task])
            self.assertIsInstance(task.exception(), Interrupt)
            del task  # Its exception has the generator.
            gc.collect()
            await asyncio.to_thread(self.await_free)

        self.run_async(test)

    def test_a_generator_in_a_cycle_cleans_up_under_its_lock(self):
        def in_block(cycle):
            with self.lock:
                try:
                    yield
                finally:
                    seen.append(self.is_kept())

        def by_hand(cycle):
            self.lock.acquire()
            try:
                yield
            finally:
                seen.append(self.lock.held and self.is_kept())
                self.lock.release()

        for make in in_block, by_hand:
            seen, cycle = [], []
            cycle.append(make(cycle))
            run_in_thread(next, cycle[0])
            del cycle
            gc.collect()
            self.assertEqual((seen, self.is_free("job")), ([True], True))

    def test_a_failed_job_needs_no_collection_to_release_its_lock(self):
        def fail():
            rows = self.hold_in_generator()
            next(rows)
            raise Interrupt

        gc.disable()
        self.addCleanup(gc.enable)
        with ThreadPoolExecutor(1) as pool:
            pool.submit(fail)
        self.assertTrue(self.is_free("job"))

    def test_a_task_that_is_destroyed_cleans_up_under_its_lock(self):
        async def test(lock):
            async def wait_for_ever():
                await lock.acquire()
                try:
                    has_lock.set()
                    await asyncio.Future()
                finally:
                    seen.append(self.is_kept())

            seen, has_lock = [], asyncio.Event()
            asyncio.get_running_loop().set_exception_handler(lambda *_: None)
            asyncio.create_task(wait_for_ever())
            await has_lock.wait()
            gc.collect()
            self.assertEqual(seen, [True])
            await asyncio.to_thread(self.await_free)

        self.run_async(test)

    def test_acquire_can_be_all_that_a_thread_runs(self):
        results = []
        _thread.start_new_thread(results.extend, (map(self.lock.acquire, [True]),))
        until(lambda: results == [True])
        self.await_free()

    def test_an_entry_outlasts_its_thread_only_while_code_can_end_it(self):
        run_in_thread(self.lock.__enter__)
        self.assertFalse(self.is_free("job"))
        self.lock.__exit__(None, None, None)
        run_in_thread(self.client.lock("job", ttl=TTL).__enter__)
        self.await_free()
        with contextlib.ExitStack() as stack:
            lease = stack.enter_context(self.lock)
            stack.pop_all()
        self.assertTrue(not self.is_free("job") and lease.held)
        self.lock.release()

    def test_jobs_that_share_an_object_all_learn_of_a_loss_that_may_be_theirs(self):
        def lose_and_skip_the_release():
            self.lock.acquire()
            self.host.run("lease revoke till job --grace 0s")
            until(lambda: not self.lock.held)

        self.two.submit(lose_and_skip_the_release).result()
        self.assertTrue(self.one.submit(self.lock.acquire).result())
        self.host.run("lease revoke till job --grace 0s")
        self.assertTrue(self.one.submit(self.lock.acquire).result(PATIENCE))
        for is_last in False, True:
            self.assertRaises(LeaseLost, self.two.submit(self.lock.release).result)
            self.assertEqual(self.is_free("job"), is_last)

    def test_revoking_repairs_a_release_that_a_job_has_missed(self):
        self.one.submit(self.lock.acquire).result()
        for may_be_mistaken in True, False:
            self.host.run("lease revoke till job --grace 0s")
            self.assertTrue(self.one.submit(self.lock.acquire).result(PATIENCE))
            failure = self.one.submit(self.lock.release).exception()
            self.assertEqual((failure is None, self.is_free("job")), (not may_be_mistaken,) * 2)

    def test_an_exit_stack_keeps_what_a_generator_has_given_it(self):
        with contextlib.ExitStack() as stack:
            def enter():
                yield stack.enter_context(self.lock)

            run_in_thread(list, enter())
            self.assertFalse(self.is_free("job"))
        self.assertTrue(self.is_free("job"))

    def test_a_block_that_has_lost_its_lease_leaves_that_of_the_next_holder(self):
        for lock in self.lock, Wrapper(self.lock):
            loser, holder = self.hold_in_generator(lock), self.hold_in_generator(lock)
            self.one.submit(next, loser).result()
            self.host.run("lease revoke till job --grace 0s")
            lease = self.two.submit(next, holder).result(PATIENCE)
            self.assertRaises(LeaseLost, self.two.submit(next, loser).result)
            self.assertTrue(lease.held and not self.is_free("job"))
            self.assertIsNone(next(holder, None))

    def test_what_an_ended_thread_or_task_has_acquired_is_released(self):
        leases = []
        run_in_thread(lambda: self.lock.acquire() and self.lock.acquire() and leases.append(self.lock.lease))
        self.await_free()
        self.assertIs(leases[0].state, LeaseState.RELEASED)

        async def test(lock):
            async def forget():
                await lock.acquire()
                return lock.lease

            async def leave_behind():
                return asyncio.create_task(lock.acquire())

            task = asyncio.create_task(forget())
            async with lock as lease:
                late = await asyncio.create_task(leave_behind())
            await task, await late
            async with lock as last:
                self.assertGreater(last.fence.token, max(lease.fence.token, task.result().fence.token))

        self.run_async(test)

    def test_an_asynchronous_generator_that_is_abandoned_releases_its_lock(self):
        async def test(lock):
            async def in_block():
                async with lock:
                    yield

            async def by_hand():
                await lock.acquire()
                try:
                    yield
                finally:
                    await lock.release()

            failures = []
            asyncio.get_running_loop().set_exception_handler(lambda _, failure: failures.append(failure))
            for rows in in_block, by_hand:
                async for _ in rows():
                    break
                await asyncio.to_thread(self.await_free)
            gc.collect()
            self.assertEqual(failures, [])

        self.run_async(test)

    def test_tasks_do_not_share_a_generator_that_runs_their_event_loop(self):
        async def test(lock):
            async def read_rows():
                try:
                    await asyncio.Event().wait()
                    yield
                finally:
                    granted.append(await lock.acquire(blocking=False))
                    await may_end.wait()

            async def consume():
                await anext(read_rows())

            granted, may_end = [], asyncio.Event()
            tasks = [asyncio.ensure_future(work) for work in (consume(), consume(), anext(read_rows()))]
            await asyncio.sleep(0)
            for count, task in enumerate(tasks, 1):
                task.cancel()
                await asyncio.to_thread(until, lambda: len(granted) == count)
            may_end.set()
            await asyncio.gather(*tasks, return_exceptions=True)
            self.assertEqual(granted, [True, False, False])

        def stream():
            yield self.run_async(test)

        list(stream())

    def test_the_blocking_lock_runs_beside_an_event_loop_but_not_in_it(self):
        async def test(_):
            self.assertRaisesRegex(RuntimeError, "event loop", self.lock.acquire, False)
            self.assertRaisesRegex(RuntimeError, "event loop", next, self.hold_in_generator())
            asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
            self.assertTrue(await asyncio.to_thread(self.lock.acquire))
            self.assertFalse(await asyncio.to_thread(self.lock.acquire, False))
            await asyncio.to_thread(self.lock.release)
            self.assertTrue(self.is_free("job"))

        self.run_async(test)

    def test_an_exception_of_a_signal_handler_leaves_no_lock(self):
        def interrupt(*_):
            raise Interrupt

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, interrupt))
        lock = self.open("till").lock("job", ttl=TTL)
        rival = self.client.lock("job")
        for _ in range(500):
            try:
                signal.setitimer(signal.ITIMER_REAL, random.uniform(1e-5, 2e-3))
                while True:
                    with lock:
                        for _ in range(3):
                            with lock:
                                pass
            except Interrupt:  # Its traceback still has the frames of the lock.
                self.assertTrue(rival.acquire(timeout=PATIENCE))
                rival.release()
                self.assertFalse(lock.held)

    def test_a_lock_that_was_held_does_not_keep_its_client(self):
        client = Client(self.book, directory=self.host.shm)
        self.assertTrue(client.lock("job", ttl=TTL).acquire())
        gone = weakref.ref(client)
        del client
        self.assertIsNone(gone())
        self.await_free()


main()
