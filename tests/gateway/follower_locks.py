"""The client's locks on a follower, by name and by URL."""
import asyncio
import signal
import threading

from forwarding import ForwardingCase
from scene import PATIENCE, until

from casbook import AsyncClient, Client, LeaseLost

HOUR = 3600


class Locks(ForwardingCase):
    election_timeout = "3s"

    def open_client(self, host, book="b"):
        client = Client(book, directory=host.shm)
        self.addCleanup(client.close)
        return client

    def count_waiters(self):
        return sum(row["waiters"] for row in self.leader().ask("lease list b"))

    def test_more_waiters_than_a_line_can_forward_delay_no_other_lease(self):
        follower, leader = self.followers()[0], self.leader()

        async def wait_in_crowd(book):
            served = []
            async with AsyncClient("b", directory=leader.shm) as holder, AsyncClient(book, directory=follower.shm) as client:
                crowded, quiet = holder.lock("crowded", ttl=HOUR), holder.lock("quiet", ttl=HOUR)

                async def take_turn(name):
                    async with client.lock(name, ttl=HOUR):
                        served.append(name)

                await crowded.acquire()
                await quiet.acquire()
                crowd = [asyncio.create_task(take_turn("crowded")) for _ in range(4200)]
                await asyncio.to_thread(until, lambda: self.count_waiters() >= 2000)
                single = asyncio.create_task(take_turn("quiet"))
                await asyncio.sleep(1)
                await quiet.release()
                await asyncio.wait_for(single, PATIENCE)
                self.assertEqual(served, ["quiet"])
                for task in crowd[:-5]:
                    task.cancel()
                await asyncio.to_thread(until, lambda: self.count_waiters() == 5)
                await crowded.release()
                await asyncio.wait_for(asyncio.gather(*crowd[-5:]), PATIENCE)

        for book in "b", f"redis://{follower.gateway.endpoint}":
            asyncio.run(wait_in_crowd(book))

    def test_a_release_reports_a_loss_that_the_follower_has_not_applied(self):
        leader, follower = self.leader(), self.followers()[0]
        lease = self.open_client(follower).lease("job", ttl=HOUR)
        with self.assertRaises(LeaseLost), lease:
            follower.daemon.pause()
            leader.casbook("lease revoke b job --grace 0ms")
            threading.Timer(0.2, follower.daemon.send_signal, [signal.SIGCONT]).start()
