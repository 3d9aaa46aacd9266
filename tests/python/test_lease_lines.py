"""Tests the line of a lease with real processes. tests/machine/lease_faults.cc tests it in clusters and under faults."""
import asyncio
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

from client_scene import ClientScene
from scene import PATIENCE, Process, main, until

from casbook import AsyncClient
from harness.wire import Wire

HOUR = 3600
# A line that waited for each of so many stopped waiters in turn would outlast the test's patience.
CROWD = 2000

WAITING_PROGRAM = f"""
import asyncio, sys
from casbook import AsyncClient

async def take_turn(client):
    async with client.lease("job", ttl={HOUR}, wait={HOUR}):
        pass

async def wait_in_crowd():
    async with AsyncClient(sys.argv[1]) as client:
        await asyncio.gather(*(take_turn(client) for _ in range({CROWD})))

asyncio.run(wait_in_crowd())
"""


class LineScene(ClientScene):
    def await_waiters(self, count):
        def count_waiters():
            return [row["waiters"] for row in self.host.ask("lease list till") if row["name"] == "job"]

        until(lambda: count_waiters() == [count], count_waiters)

    def take_turn(self, client):
        """Waits for the lease, releases it, and returns its token."""
        with client.lease("job", ttl=HOUR, wait=PATIENCE) as lease:
            return lease.fence.token


class MixedWaiters(LineScene):
    def take_turn_by_command(self):
        line = f"lease run till job --ttl 1h --wait {PATIENCE}s -- printenv CASBOOK_LEASE_TOKEN"
        return int(self.host.run(line).stdout)

    def take_turn_by_gateway(self):
        wire = Wire(self.host.gateway.address, timeout=2 * PATIENCE)
        self.addCleanup(wire.close)
        owner = f"connection-{wire.socket.getsockname()[1]}"
        token = int(wire(f"CASBOOK.LOCK job {owner} TTL {1000 * HOUR} WAIT {1000 * PATIENCE}"))
        self.assertEqual(wire(f"CASBOOK.UNLOCK job {owner}"), 0)
        return token

    def test_all_kinds_of_callers_are_served_in_the_order_of_their_arrival(self):
        kinds = [lambda: self.take_turn(self.other), self.take_turn_by_gateway, lambda: self.take_turn(self.client),
                 self.take_turn_by_command]
        turns = []
        with ThreadPoolExecutor(2 * len(kinds)) as pool, self.client.lease("job", ttl=HOUR):
            for take_turn in kinds + kinds[::-1]:
                turns.append(pool.submit(take_turn))
                self.await_waiters(len(turns))
        tokens = [turn.result() for turn in turns]
        self.assertEqual(tokens, sorted(set(tokens)))


class CrowdByName(LineScene):
    def pass_crowd(self, strike):
        """Strikes a process whose waiters are first in line, and returns it once a later waiter has been served."""
        with ThreadPoolExecutor() as pool, self.other.lease("job", ttl=HOUR) as first:
            crowd = Process(self, sys.executable, "-c", WAITING_PROGRAM, self.book, env=self.host.env)
            self.await_waiters(CROWD)
            later = pool.submit(self.take_turn, self.other)
            self.await_waiters(CROWD + 1)
            strike(crowd)
        self.assertGreater(later.result(), first.fence.token)
        return crowd

    def test_a_stopped_process_is_passed_over_and_is_served_when_it_continues(self):
        crowd = self.pass_crowd(Process.pause)
        crowd.send_signal(signal.SIGCONT)
        self.assertEqual(crowd.wait(2 * PATIENCE), 0, crowd.said())
        self.assertTrue(self.is_free("job"))

    def test_the_waiters_of_a_killed_process_leave_the_line(self):
        self.pass_crowd(Process.end)
        with self.client.lease("job", ttl=HOUR, wait=PATIENCE):
            self.await_waiters(0)

    def test_far_more_tasks_than_sessions_are_served_in_order(self):
        self.assertLess(self.host.arena_limits["sessions"], CROWD / 100)
        served = []

        async def take_turn(client, number):
            async with client.lease("job", ttl=HOUR, wait=3 * PATIENCE):
                served.append(number)

        async def wait_in_crowd():
            async with AsyncClient(self.book, directory=self.host.shm) as client:
                with self.other.lease("job", ttl=HOUR):
                    tasks = [asyncio.create_task(take_turn(client, number)) for number in range(CROWD)]
                    await asyncio.to_thread(self.await_waiters, CROWD)
                await asyncio.gather(*tasks)

        asyncio.run(wait_in_crowd())
        self.assertEqual(served, list(range(CROWD)))


class CrowdByUrl(CrowdByName):
    by_url = True


main()
