"""Every host of a cluster takes every call, and a change of leader stays invisible."""
import asyncio
import itertools
import os
import signal
import socket
import struct
import sys
import threading
import time
import urllib.error
from concurrent.futures import ThreadPoolExecutor

from any_host import TIMEOUT, AnyHostScene, sale
from many_requests import open_async_client, pay_together
from scene import Process, find_obstacle, main, payment, until

import casbook
from casbook import Transfer


class Payers:
    """Pays on each of these hosts until it is stopped, singly and in batches."""

    def __init__(self, hosts):
        self.paid = [0] * len(hosts)
        self.errors = []
        self.is_stopped = False
        self.threads = [threading.Thread(target=asyncio.run, args=[self.pay(*pair)]) for pair in enumerate(hosts)]
        for thread in self.threads:
            thread.start()

    async def pay(self, index, host):
        try:
            async with open_async_client(host, timeout=TIMEOUT) as client:
                for turn in itertools.takewhile(lambda _: not self.is_stopped, itertools.count()):
                    names = [f"{index}-{turn}-{n}" for n in range(1 if turn % 2 else 20)]
                    await asyncio.gather(*(client.pay(sale(name)) for name in names))
                    self.paid[index] += len(names)
                    await asyncio.sleep(0.002)
        except casbook.Error as error:
            self.errors.append(error)

    def await_progress(self):
        before = list(self.paid)
        until(lambda: self.errors or all(now > then + 40 for now, then in zip(self.paid, before)))

    def stop(self):
        self.is_stopped = True
        for thread in self.threads:
            thread.join()


class Calls(AnyHostScene):
    def test_a_follower_does_what_the_leader_does_and_reads_its_own_writes(self):
        follower = self.hosts.follower()
        client = self.open_client(follower)
        client.open_ledger("USD", 2)
        client.open_account("till-1", "EUR")
        long_id = "order:" + "x" * 100
        invoice = Transfer(long_id, "EUR").describe("invoice 7").debit("bank", 1000).credit("till-1", 1000)
        receipt = client.pay(invoice)
        self.assertEqual((receipt.replayed, client.read_account("till-1").available), (False, 1000))
        self.assertEqual(client.find_payment(long_id).reference, "invoice 7")
        self.assertEqual(client.pay(invoice).position, receipt.position)
        self.assert_code("payment_conflict", client.pay, sale(long_id, 1))
        self.assert_code("insufficient_available", client.pay, Transfer("x", "EUR").debit("bob", 1).credit("bank", 1))
        self.open_client(follower, "memory").pay(sale("at-memory"))
        client.pay(Transfer.hold("h1", "EUR", 60).debit("till-1", 300))
        client.pay(Transfer.hold("h2", "EUR", 60).debit("till-1", 100))
        self.assertEqual(client.read_account("till-1").held, 400)
        client.pay(Transfer.capture("c1", "EUR", "h1").debit("till-1", 200).credit("bob", 200))
        client.pay(Transfer.void_hold("h2"))
        client.pay(Transfer.refund("r1", "EUR", "c1", amount=50))
        client.pay_linked([sale("l1", 5, "bob"), Transfer("l2", "EUR").debit("bob", 155).credit("till-1", 155)])
        self.assertEqual([(each.available, each.held) for each in map(client.read_account, ("till-1", "bob"))],
                         [(1005, 0), (0, 0)])
        *receipts, conflict = pay_together(follower, [*(sale(n, 1) for n in range(700)), sale("l1", 2)], timeout=TIMEOUT)
        self.assertEqual(len({receipt.position for receipt in receipts}), 700)
        self.assertEqual((conflict.code, client.read_account("alice").available), ("payment_conflict", 800))
        client.change_account("alice", frozen="both")
        self.assert_code("account_frozen", client.pay, sale("frozen"))
        client.close_account("bob")
        self.assertTrue(client.read_account("bob").closed)

    def test_the_command_and_apply_work_on_a_follower(self):
        first, second = self.followers()
        first.run("account open till carol --ledger EUR --min-available 0")
        self.assertEqual(second.ask(payment("p1", level="", to="carol"))[0]["level"], "durable")
        first.run("config set till app.motto=thrift")
        self.assertIn("thrift", first.run("config get till app.motto").stdout)
        # Each row spends what the one before it has brought, so they must keep their order.
        rows = [f"in{n},bank,carol,2,EUR\nout{n},carol,bob,2,EUR" for n in range(1500)]
        file = self.folder / "rows.csv"
        file.write_text("\n".join(["payment_id,debit_account,credit_account,amount,ledger", *rows,
                                   "over,carol,bob,5,EUR\n"]))
        summary = second.ask(f"apply till {file} --timeout 30s", 1)[0]
        self.assertEqual((summary["executed"], summary["reasons"]), (3000, {"insufficient_available": 1}))
        self.assertEqual(first.ask(f"apply till {file} --timeout 30s", 1)[0]["replayed"], 3000)
        self.expect_balance_everywhere("bob", "3000.00")

    def test_a_read_on_a_follower_includes_what_another_host_has_acknowledged(self):
        payer, reader = self.open_client(self.hosts.leader()), self.open_client(self.hosts.follower(), "memory")
        for count in range(1, 200):
            payer.pay(sale(count, 1))
            self.assertEqual(reader.read_account("alice").available, count)

    def test_a_host_without_contact_refuses_calls_and_says_how_stale_it_is(self):
        lonely, other = self.followers()
        client = self.open_client(lonely)

        def read_stale_ms():
            return lonely.ask("balance till alice --memory")[0].get("stale_ms", 0)

        until(lambda: read_stale_ms() == 0)
        absent = [self.hosts.leader(), other]
        for host in absent:
            host.daemon.pause()
        began = time.monotonic()
        self.assert_code(("wait_timeout", "not_leader"), client.read_account, "alice", timeout=0.2)
        self.assertGreater(until(read_stale_ms), 1000)
        until(lambda: time.monotonic() - began - 1 < read_stale_ms() / 1000, read_stale_ms)
        until(lambda: lonely.ask("cluster status till")[0]["cluster"]["leader"] == 0)
        self.assertEqual(lonely.ask(payment("never", "--timeout 200ms"), 4)[0]["outcome"], "not_leader")
        self.assertRaises(urllib.error.HTTPError, lonely.get, "/readyz")
        self.assert_code("not_leader", client.find_payment, "never", timeout=3)
        self.assertEqual(lonely.ask("payment show till never --memory", 1)[0]["outcome"], "not_leader")
        for line in ("balance till nobody", "account show till nobody", "statement till nobody", "history till nobody",
                     "payment search till --account nobody", "hold show till never",
                     "account list till --ledger XXX"):
            self.assertEqual(lonely.ask(line + " --memory", 1)[0]["outcome"], "not_leader", line)
            lonely.run(line + " --timeout 100ms", 4)
        for host in absent:
            host.daemon.send_signal(signal.SIGCONT)
        until(lambda: read_stale_ms() == 0)
        until(lambda: lonely.ask("balance till nobody", None)[0]["outcome"] == "account_missing")
        self.assert_code("payment_missing", client.find_payment, "never")
        until(lambda: lonely.ask("payment show till never", None)[0]["outcome"] == "payment_missing")
        self.expect_balance_everywhere("alice", "0.00")

    def test_a_host_that_reboots_without_contact_does_not_pass_its_copy_off_as_recent(self):
        with_checkpoint, other = self.followers()
        self.hosts.run(payment("first"))
        self.await_current(with_checkpoint)
        with_checkpoint.run("checkpoint till")
        for host in self.hosts:
            host.daemon.end(signal.SIGKILL)
        ended = time.monotonic()
        time.sleep(1.2)

        def reboot(host):
            host.clear_shm()
            host.start()
            until(lambda: host.run("cluster status till", None).returncode == 0)
            return 1000 * (time.monotonic() - ended)

        down_ms = reboot(with_checkpoint)
        self.assertTrue(down_ms <= with_checkpoint.ask("balance till alice --memory")[0]["stale_ms"] < down_ms + 600_000)
        with_checkpoint.daemon.end(signal.SIGKILL)
        down_ms = reboot(other)  # It may have no checkpoint, and then rebuilds an empty book.
        self.assertGreaterEqual(other.ask("cluster status till")[0]["cluster"]["stale_ms"], down_ms)
        self.assertEqual(other.ask("balance till nobody --memory", 1)[0]["outcome"], "not_leader")

    def test_a_caller_that_floods_gets_backpressure_and_holds_up_nobody(self):
        follower = self.hosts.follower()
        client = self.open_client(follower)
        head = struct.Struct("<QQIIIHBB")
        call, answer, queue_full = 1, 3, 4
        with socket.socket(socket.AF_UNIX) as flooder, socket.socket(socket.AF_UNIX) as vandal:
            for line in flooder, vandal:
                line.connect(str(follower.shm / ".casbook-calls.till"))
            # Reads wait for a round, so more of them are outstanding than a caller may have.
            flooder.sendall(b"".join(head.pack(n, 0, 0, 0, 0, 0, call, 1) for n in range(1, 60001)))
            vandal.sendall(b"\xff" * 100)
            self.assertEqual(vandal.recv(1), b"")
            client.pay(sale("beside-the-flood"))
            with flooder.makefile("rb") as answers:
                kinds = {fields[6] for fields in head.iter_unpack(answers.read(60000 * head.size))}
        self.assertEqual(kinds, {answer, queue_full})

    def assert_code(self, codes, call, *arguments, **options):
        with self.assertRaises(casbook.Error) as raised:
            call(*arguments, **options)
        self.assertIn(find_obstacle(raised.exception), [codes] if isinstance(codes, str) else codes)


class Failovers(AnyHostScene):
    def pay_through(self, disturbances):
        payers = Payers(self.hosts)
        self.addCleanup(payers.stop)
        for disturb in disturbances:
            payers.await_progress()
            disturb()
        payers.await_progress()
        payers.stop()
        self.assertEqual(payers.errors, [])
        self.expect_balance_everywhere("alice", f"{sum(payers.paid)}.00")

    def pause_leader(self):
        leader = self.hosts.leader()
        leader.daemon.pause()
        until(lambda: any(host.leads() for host in self.hosts if host is not leader))
        leader.daemon.send_signal(signal.SIGCONT)

    def stop_leader(self):
        leader = self.hosts.leader()
        leader.daemon.stop()
        self.await_current(leader.start())

    def test_no_caller_on_any_host_sees_a_change_of_leader(self):
        self.pay_through([lambda: self.restart(self.hosts.leader()), self.transfer_lead, self.pause_leader,
                          lambda: self.restart(self.hosts.follower()), self.stop_leader,
                          lambda: self.hosts.run("resize till --accounts 5000")])

    def test_a_payment_happens_once_at_whichever_step_a_daemon_dies(self):
        steps = {"forward_before_relay": False, "forward_before_run": True, "forward_after_run": True,
                 "forward_before_reply": False}
        caller, other = self.hosts[:2]
        client = self.open_client(caller)
        for point, is_of_leader in steps.items():
            victim = other if is_of_leader else caller
            victim.daemon.stop()
            victim.start_with_fault(point)
            self.transfer_lead(other)
            paying = threading.Thread(target=client.pay, args=[sale(point)])
            paying.start()
            self.assertEqual(victim.daemon.wait(TIMEOUT), -signal.SIGKILL, point)
            victim.start()
            paying.join()
            self.assertEqual(client.find_payment(point).id, point)
        self.expect_balance_everywhere("alice", f"{len(steps)}.00")


class Leases(AnyHostScene):
    def hold(self, host, name, ttl="10m", options=""):
        return host.spawn(f"lease run till {name} --ttl {ttl} {options} -- sh -c 'echo running; exec sleep 600'")

    def hold_in_process(self, host, ttl=600, then="print('holding', flush=True)"):
        """Holds a lease that is bound to the life of its process, which `lease run` does not do."""
        script = ("import casbook, os, sys, time\n"
                  "client = casbook.Client('till', directory=sys.argv[1])\n"
                  f"(lease := client.lease('batch', ttl={ttl})).__enter__()\n"
                  f"{then}\n"
                  "time.sleep(600)")
        holder = Process(self, sys.executable, "-c", script, host.shm)
        holder.await_words("holding")
        return holder

    def holders(self):
        return {lease["name"]: lease for lease in self.hosts.leader().ask("lease list till")}

    def test_waiters_of_all_hosts_share_one_queue(self):
        leader, (first, second) = self.hosts.leader(), self.followers()
        jobs = [self.hold(first, "batch")]
        jobs[0].await_words("running")
        for waiters, host in enumerate([second, leader, first, second, leader], 1):
            jobs.append(self.hold(host, "batch", options="--wait 5m"))
            until(lambda: self.holders()["batch"]["waiters"] == waiters)
        jobs.pop(3).end()  # A waiter that dies leaves the line.
        until(lambda: self.holders()["batch"]["waiters"] == 4)
        for place, job in enumerate(jobs):
            job.await_words("running")
            self.assertEqual([later.count("running") for later in jobs[place + 1:]], [0] * (4 - place))
            job.stop()

    def test_the_lease_of_a_dead_process_is_freed_also_after_its_host_has_rebuilt_the_book(self):
        host = self.hosts.leader()
        job = self.hold_in_process(host)
        self.transfer_lead()
        self.await_current(host)
        self.assertIn("batch", self.holders())
        job.end()
        until(lambda: "batch" not in self.holders())

    def test_the_lease_of_a_host_that_is_gone_lasts_for_its_ttl(self):
        host = self.hosts.follower()
        began = time.monotonic()
        job = self.hold_in_process(host, ttl=8)
        host.daemon.end()
        job.end()
        self.hosts.leader().run("lease acquire till batch --ttl 1s --wait 50s")
        self.assertGreater(time.monotonic() - began, 7.9)

    def test_jobs_on_all_hosts_outlast_changes_of_leader(self):
        jobs = [self.hold(host, f"job-{host.node}", ttl="12s") for host in self.hosts]
        for job in jobs:
            job.await_words("running")
        tokens = {name: lease["token"] for name, lease in self.holders().items()}
        until_renewed = time.monotonic() + 13
        self.transfer_lead()
        self.restart(self.hosts.leader())
        self.hosts.run("resize till --leases 2000")
        time.sleep(max(0, until_renewed - time.monotonic()))
        self.assertEqual([job.poll() for job in jobs], [None] * 3, [job.said() for job in jobs])
        self.assertEqual({name: lease["token"] for name, lease in self.holders().items()}, tokens)
        for host in self.hosts:
            host.run(payment(f"p{host.node}") + f" --lease job-1 --token {tokens['job-1']}")

    def test_a_revocation_from_one_follower_ends_the_job_on_another(self):
        first, second = self.followers()
        job = self.hold(first, "batch")
        job.await_words("running")
        token = self.holders()["batch"]["token"]
        self.assertEqual(second.ask("lease revoke till batch --grace 40s")[0]["taken"], 0)
        self.assertEqual(job.wait(TIMEOUT), 124)
        self.assertIn("lease_missing", first.run(payment("late") + f" --lease batch --token {token}", 1).stderr)

    def test_a_forked_child_does_not_keep_its_parents_lease_alive(self):
        holder = self.hold_in_process(self.hosts.follower(), then="print(os.fork(), 'holding', flush=True)")
        self.addCleanup(os.killpg, holder.pid, signal.SIGKILL)
        holder.expect("holding", 2)
        holder.kill()
        until(lambda: "batch" not in self.holders())


class LeasesOnDisk(AnyHostScene):
    def make_folder(self, where):
        return super().make_folder("/var/tmp")  # A write to a real disk lasts longer than a thread needs to end.

    def test_no_daemon_stops_while_a_lease_is_handed_from_waiter_to_waiter(self):
        """Each remote waiter has a short-lived thread, and io_uring fails a sync whose thread has ended."""
        tokens = []

        def take_turns(client):
            for _ in range(300):
                with client.lease("batch", ttl=600, wait=10) as lease:
                    tokens.append(lease.fence.token)

        with ThreadPoolExecutor() as pool:
            list(pool.map(take_turns, [self.open_client(host) for host in self.followers()]))
        self.assertEqual([host.daemon.count("event=stopped") for host in self.hosts], [0, 0, 0])
        self.assertEqual(len(set(tokens)), 600)


class PreferredLeader(AnyHostScene):
    cluster_keys = "preferred_leader = 3"

    def test_the_lead_returns_once_the_node_has_been_healthy_for_a_while(self):
        preferred = self.hosts[2]
        until(preferred.leads)
        preferred.daemon.end()
        self.hosts.run(payment("meanwhile"))
        began = time.monotonic()
        until(preferred.start().leads)
        self.assertGreater(time.monotonic() - began, 5)

    def test_a_quarantined_preferred_node_does_not_become_leader(self):
        preferred = self.hosts[2]
        self.transfer_lead(self.hosts[0])
        preferred.run("quarantine till on")
        until(lambda: not preferred.leads())
        client = self.open_client(self.hosts.leader())
        self.assertIn("quarantined", preferred.run(payment("here"), None).stderr)
        for number in range(70):
            client.pay(sale(number))
            self.assertFalse(preferred.leads())
            time.sleep(0.1)


if __name__ == "__main__":
    main()
