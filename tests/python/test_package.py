"""The Python package keeps the promises that tests/unit/book_*, ledger_* and lease_* show of C++."""
import asyncio
import contextlib
import gc
import math
import os
import re
import shutil
import signal
import sys
import time
import timeit
import uuid
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import scene
from manual import read_blocks
from scene import PATIENCE, ROOT, Process, Scene, main, run, until
from till import Till, transfer

import casbook
from casbook import Book, LeaseState, Level, Payment, Posting, Retry

PACKAGE = ROOT / "engine/bindings/python"


class Payments(Till):
    def test_an_id_is_paid_once_in_each_of_its_forms(self) -> None:
        id = uuid.UUID("0a1b2c3d-0000-4000-8000-00000000abcd")
        first = self.book.pay(transfer(str(id)))
        self.assertEqual((first.replayed, first.available), (False, (90, 10)))
        self.assertEqual(self.book.pay(transfer(id.hex.upper())), first._replace(replayed=True))
        with self.refused("payment_conflict", retry=Retry.NEVER):
            self.book.pay(transfer(str(id), 11))
        self.assertEqual([each.available for each in self.book.balances("alice", "bob")], [90, 10])

    def test_a_refusal_names_its_posting_and_is_replayed(self) -> None:
        with self.refused("insufficient_available", number=80, posting=0, recorded=True, replayed=False):
            self.book.pay(transfer("big", 101))
        self.book.pay(transfer("more", 100, "bank", "alice"))
        with self.refused("insufficient_available", replayed=True, position=self.book.lookup("big").position):
            self.book.pay(transfer("big", 101))
        self.assertEqual(self.book.lookup("big").refusal, "insufficient_available")
        with self.refused("ceiling_exceeded", posting=1):
            self.book.pay(transfer("high", 5001, "bank"))
        with self.refused("account_missing", "carol", retry=Retry.AFTER_CHANGE):
            self.book.pay(transfer("lost", payee="carol"))

    def test_nothing_is_cut_short_or_rounded(self) -> None:
        before = self.book.position
        wrong = [("amount", transfer("1", each)) for each in (0, -5, 2**64 + 5, 2.5, True, "5")]
        wrong += [("id", transfer("funds\0x")), ("128", transfer("x" * 129)), ("64", transfer("1", payee="x" * 65)), ("code", transfer("1", code=2**32)),
                  ("reference", transfer("1", reference="x" * 141)), ("user_data", transfer("1", user_data=-1)),
                  ("postings", Payment("1", postings=transfer("1").postings * 5)),
                  ("", transfer("1").credit("bank", 1)), ("id", transfer("\ud800"))]
        for words, payment in wrong:
            with self.subTest(payment), self.refused("bad_argument", words):
                self.book.pay(payment)
        with self.refused("bad_argument", "timeout"):
            self.book.pay(transfer("1"), timeout=math.nan)
        self.assertEqual(self.book.position, before)
        alice = self.book.account("alice")
        self.assertEqual((alice.minor_units(Decimal("1E+2")), str(alice.decimal(-5))), (10000, "-0.05"))
        with self.refused("bad_argument", "decimals"):
            alice.minor_units("0.001")

    def test_all_that_was_sent_is_read_back(self) -> None:
        receipt = self.book.pay(transfer("č\udcff", reference="Faktura č. 17", code=9, user_data=2**127 + 3))
        postings = Posting("alice", "debit", 10), Posting("bob", "credit", 10)
        expected = ("č\udcff", None, *receipt[:2], postings, "payment", "", "Faktura č. 17", 9, 2**127 + 3)
        self.assertEqual([self.book.lookup("č\udcff")] + self.book.history("bob"), [expected] * 2)
        self.assertEqual([each.id for each in self.book.history("alice", limit=1)], ["funds"])

    def test_accounts_are_limited_frozen_and_closed(self) -> None:
        self.assertEqual(self.book.account("bob"), ("bob", "EUR", 2, 0, 5000, 7, False, False, False))
        with self.refused("account_exists"):
            self.book.open_account("bob", "EUR")
        self.book.freeze("bob", debits=False)
        self.book.set_limits("bob", min_available=-1, max_available=None)
        with self.refused("account_frozen", posting=1):
            self.book.pay(transfer("1"))
        with self.refused("account_not_empty"):
            self.book.close_account("alice")
        self.book.close_account("bob")
        self.assertEqual(self.book.account("bob")[3:], (-1, None, 7, False, True, True))

    def test_a_list_happens_as_a_whole(self) -> None:
        with self.refused("insufficient_available", payment=1):
            self.book.pay_linked([transfer("1"), transfer("2", 11, "bob", "bank")])
        receipts = self.book.pay_linked([transfer("3"), transfer("4", 4, "bob", "bank")])
        self.assertEqual([each.available for each in receipts], [(90, 10), (6, -96)])

    def test_a_hold_ends_once(self) -> None:
        self.book.hold(Payment("h1").debit("alice", 60), math.inf)
        self.book.hold(Payment("h2").debit("alice", 30), 3600)
        self.assertEqual(self.funds("alice"), (10, 90))
        with self.refused("hold_exceeded"):
            self.book.capture("h1", transfer("sale", 61))
        self.book.capture("h1", transfer("sale", 45))
        self.book.void("h2")
        with self.refused("hold_ended"):
            self.book.void("h1")
        self.assertEqual(self.book.lookup_hold("h1")[:4], ("alice", "captured", 60, 45))
        self.assertEqual(self.funds("alice"), (55, 0))

    def test_refunds_never_exceed_the_payment_even_after_it_leaves_the_ring(self) -> None:
        self.book.pay(transfer("sale", 50, reference="shoes", user_data=2**70))
        sale = self.book.lookup("sale")
        self.book.refund("sale", Payment("r1"), 20)
        for n in range(1000):
            self.book.pay(transfer(str(n), 1, "bank"))
        with self.refused("overrun"):
            self.book.refund("sale", Payment("r2"))
        with self.refused("refund_exceeded"):
            self.book.refund(sale, Payment("r2"), 31)
        self.book.refund(sale, Payment("r2"))
        self.assertEqual(self.funds("alice"), (100, 0))

    def test_threads_that_send_the_same_ids_pay_each_once(self) -> None:
        def send(_: int) -> int:
            return sum(not self.book.pay(transfer(str(n), 1, "bank")).replayed for n in range(500))

        with ThreadPoolExecutor(6) as pool:
            self.assertEqual(sum(pool.map(send, range(6))), 500)
        self.assertEqual(self.funds("bob"), (500, 0))
        self.book.audit()

    def test_history_is_whole_or_raises_what_a_signal_handler_raised(self) -> None:
        for n in range(100):
            self.book.pay(transfer(str(n), 1, "bank"))

        def ring(*_: object) -> None:
            nonlocal rang
            rang = True
            raise TimeoutError

        gc.disable()  # Python discards what is raised during a finalizer of an unrelated object
        self.addCleanup(gc.enable)
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, ring))
        for delay_us in range(1, 600, 3):
            rang = False
            with contextlib.suppress(TimeoutError):
                signal.setitimer(signal.ITIMER_REAL, delay_us / 1e6)
                count = len(self.book.history("bob"))
                signal.setitimer(signal.ITIMER_REAL, 0)
                self.assertEqual((count, rang), (100, False))

    def test_history_keeps_a_list_whole_beyond_its_limit(self) -> None:
        ids = [str(n) for n in range(9)]
        self.book.pay_linked([transfer(id, 1) for id in ids])
        self.assertEqual([info.id for info in self.book.history("bob", limit=1)], ids)
        self.assertEqual(self.book.history("bob", limit=0), [])

    def test_an_observed_forked_destroyed_or_closed_book_refuses_payments(self) -> None:
        with Book.observe("till", self.host.shm) as observer, self.refused("read_only"):
            observer.pay(transfer("1"))
        if (child := os.fork()) == 0:
            try:
                self.book.pay(transfer("1"))
            except casbook.Failure as error:
                self.book.close()
                os._exit(error.number)
            finally:
                os._exit(0)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 212)
        Book.destroy("till", self.host.shm)
        with self.refused("book_moved"):
            self.book.pay(transfer("1"))
        self.book.close()
        with self.refused("bad_argument", "closed"):
            self.book.pay(transfer("1"))


class Levels(Till):
    def test_an_answer_waits_for_the_disk_while_the_event_loop_runs(self) -> None:
        with self.refused("level_unavailable"):
            self.book.pay(transfer("1"), level=Level.DURABLE)
        daemon = self.host.start().daemon
        daemon.send_signal(signal.SIGSTOP)
        os.waitpid(daemon.pid, os.WUNTRACED)
        with self.assertRaises(casbook.OutcomeUnknown):
            self.book.pay(transfer("1"), timeout=0.01)
        position = self.book.pay(transfer("2"), level=Level.MEMORY).position

        async def wait_for_both() -> None:
            paying = asyncio.create_task(self.book.pay_async(transfer("1"), timeout=PATIENCE))
            waiting = asyncio.create_task(self.book.wait_async(position, timeout=PATIENCE))
            await asyncio.sleep(0.05)
            self.assertFalse(paying.done() or waiting.done())
            daemon.send_signal(signal.SIGCONT)
            await waiting
            self.assertTrue((await paying).replayed)

        asyncio.run(wait_for_both())
        self.assertEqual(self.funds("bob"), (20, 0))


def outcomes(results: list[casbook.Receipt | casbook.Error]) -> list[str]:
    return [each.code if isinstance(each, casbook.Error) else "replayed" if each.replayed else "paid"
            for each in results]


class Batches(Till):
    def test_each_payment_has_its_own_result(self) -> None:
        results = self.book.pay_batch([transfer("1"), transfer("2", 91), transfer("3", payee="carol"), transfer("1"),
                                       transfer("1", 11), transfer("4", 90)])
        self.assertEqual(outcomes(results), ["paid", "insufficient_available", "account_missing", "replayed",
                                             "payment_conflict", "paid"])
        self.assertEqual((results[0].available, results[5].available), ((90, 10), (0, 100)))
        refusal = results[1]
        self.assertIsInstance(refusal, casbook.Refused)
        self.assertEqual((refusal.posting, refusal.recorded, refusal.retry, refusal.position),
                         (0, True, Retry.NEVER, self.book.lookup("2").position))
        self.assertIn("insufficient_available: ", str(refusal))
        self.assertEqual(self.book.pay_batch([]), [])

    def test_a_malformed_batch_or_an_unavailable_level_pays_nothing(self) -> None:
        for malformed in transfer("2", 0.5), transfer("x" * 200):
            with self.refused("bad_argument"):
                self.book.pay_batch([transfer("1"), malformed])
        batch = [transfer("1"), transfer("2")]
        self.assertEqual(outcomes(self.book.pay_batch(batch, level=Level.DURABLE)), ["level_unavailable"] * 2)
        self.host.start().daemon.end(signal.SIGKILL)
        until(lambda: outcomes(self.book.pay_batch([transfer("funds")], timeout=0.01)) == ["level_unavailable"])
        self.assertEqual(outcomes(self.book.pay_batch(batch)), ["level_unavailable"] * 2)
        self.assertEqual(self.funds("bob"), (0, 0))

    def test_with_a_paused_daemon_only_what_was_durable_is_reported(self) -> None:
        daemon = self.host.start().daemon
        self.book.pay(transfer("old"), timeout=PATIENCE)
        daemon.pause()
        batch = [transfer("new"), transfer("old"), transfer("big", 1000), transfer("new", 11)]
        batch += [transfer(f"more-{number}", 1, "bank") for number in range(200)]
        until(lambda: timeit.timeit(lambda: self.book.pay_batch(batch, timeout=0.1), number=1) < 10,
              "payments that share one timeout")
        results = self.book.pay_batch(batch, timeout=0.1)
        self.assertEqual(outcomes(results), ["outcome_unknown", "replayed"] + ["outcome_unknown"] * 202)
        self.assertIsInstance(results[0], casbook.OutcomeUnknown)
        daemon.send_signal(signal.SIGCONT)
        self.assertEqual(outcomes(self.book.pay_batch(batch, timeout=PATIENCE)),
                         ["replayed", "replayed", "insufficient_available", "payment_conflict"] + ["replayed"] * 200)

    def test_a_replay_from_a_term_long_ago_is_reported(self) -> None:
        self.host.start()
        old = self.book.pay(transfer("old"), timeout=PATIENCE)
        for _ in range(66):
            self.host.run("quarantine till on")
            # The book opens only when the daemon has recorded the next term.
            until(lambda: self.host.run("quarantine till off", None).returncode == 0)
        self.book.pay(transfer("new"), timeout=PATIENCE)
        self.assertRaises(casbook.OutcomeUnknown, self.book.wait, old.position)
        self.assertEqual(outcomes(self.book.pay_batch([transfer("old"), transfer("new")])), ["replayed"] * 2)


class BatchesInACluster(Scene):
    def test_unreplicated_payments_of_a_killed_leader_are_not_acknowledged(self) -> None:
        cluster = self.served_group()
        cluster.run(scene.payment("old"))
        leader = cluster.leader()
        batch = [transfer(id, 100, "bank", "alice") for id in ("new-1", "old", "new-2")]
        with Book.attach("till", leader.shm) as book, ThreadPoolExecutor() as pool:
            until(lambda: outcomes(book.pay_batch([batch[1]])) == ["replayed"])
            leader.daemon.pause()
            paying = pool.submit(book.pay_batch, batch, timeout=PATIENCE)
            until(lambda: book.balance("alice").available == 300)
            leader.daemon.end(signal.SIGKILL)
            cluster.run(scene.payment("later"))
            leader.start()
            first, old, last = outcomes(paying.result())
        self.assertEqual(old, "replayed")
        self.assertLessEqual({first, last}, {"undone", "outcome_unknown"})
        with Book.attach("till", cluster.leader().shm) as book:
            self.assertEqual(book.balance("alice").available, 200)


class Leases(Till):
    def setUp(self) -> None:
        super().setUp()
        self.host.run("config set till lease.ttl=1h")

    def waiters(self) -> int:
        return int(self.host.ask("lease list till --memory")[0]["waiters"])

    def test_a_block_excludes_others_and_its_token_ends_with_it(self) -> None:
        with self.book.lease("nightly") as first:
            self.assertTrue(first.held and 3000 < first.remaining <= 3600)
            self.book.pay(transfer("1").guard(first))
            with self.refused("lease_held"), self.book.lease("nightly"):
                pass
        with self.book.lease("nightly", ttl=math.inf) as second, self.refused("lease_superseded"):
            self.assertTrue(second.token > first.token and second.remaining == math.inf)
            self.book.pay(transfer("2").guard(first))
        with self.refused("bad_argument", "already used"), first:
            pass
        with self.book.lease("pool", permits=2), self.book.lease("pool", permits=2):
            with self.refused("wait_timeout"), self.book.lease("pool", permits=2, wait=0.01):
                pass

    def test_a_grant_waits_for_the_disk_and_ends_with_the_file(self) -> None:
        self.host.start()
        with self.assertRaises(casbook.LeaseLost), self.book.lease("nightly") as lease:
            self.host.daemon.end()
            with self.refused("outcome_unknown"), self.book.lease("undurable"):
                pass
            self.assertEqual([each["name"] for each in self.host.ask("lease list till --memory")], ["nightly"])
            (self.host.shm / "casbook.till").unlink()
            until(lambda: not lease.held)

    def test_many_waiters_leave_the_holder_a_session_and_other_leases(self) -> None:
        async def work(id: int) -> None:
            async with self.book.lease("nightly") as lease, self.book.lease("inner"):
                await self.book.pay_async(transfer(str(id), 1, "bank").guard(lease))

        async def crowd() -> None:
            async with self.book.lease("nightly"):
                tasks = asyncio.gather(*map(work, range(150)))
                await asyncio.to_thread(until, lambda: self.waiters() >= 4)
                for wait, code in (0, "lease_held"), (0.05, "wait_timeout"):
                    with self.refused(code), self.book.lease("nightly", wait=wait):
                        pass
            await tasks

        self.host.run("config set till lease.wait=5m")
        asyncio.run(crowd())
        self.assertEqual(self.funds("bob"), (150, 0))

    def test_a_lease_is_renewed_beyond_its_ttl(self) -> None:
        def outlasts_its_ttl() -> bool:
            with contextlib.suppress(casbook.Error), self.book.lease("nightly", ttl=0.2):
                time.sleep(0.3)
                return True
            return False  # the machine was too busy

        until(outlasts_its_ttl)

    def test_a_revoked_holder_cannot_pay_and_is_told(self) -> None:
        with self.assertRaises(casbook.LeaseLost), self.book.lease("nightly") as lease:
            self.host.run("lease revoke till nightly --grace 0s")
            with self.assertRaises(casbook.Refused):
                self.book.pay(transfer("1").guard(lease))
        self.assertEqual(lease.state, LeaseState.REVOKED)

    def test_an_interrupt_ends_a_wait_and_a_kill_frees_the_lease(self) -> None:
        script = ("import casbook, signal\nsignal.signal(signal.SIGINT, signal.default_int_handler)\n"
                  "with casbook.Book.attach('till').lease('nightly', wait=600): print('held'); signal.pause()")
        holder = Process(self, sys.executable, "-uc", script, env=self.host.env)
        holder.await_words("held")
        waiter = Process(self, sys.executable, "-uc", script, env=self.host.env)
        until(self.waiters)
        waiter.end(signal.SIGINT)
        self.assertIn("KeyboardInterrupt", waiter.said())
        holder.end()
        with self.book.lease("nightly", wait=PATIENCE):
            pass

    def test_tasks_wait_in_line_and_a_cancelled_one_leaves_it(self) -> None:
        async def work(id: str) -> None:
            async with self.book.lease("nightly", wait=math.inf) as lease:
                await self.book.pay_async(transfer(id).guard(lease))

        async def line_up() -> None:
            tasks = []
            async with self.book.lease("nightly"):
                for id in "abc":
                    tasks.append(asyncio.create_task(work(id)))
                    await asyncio.to_thread(until, lambda: self.waiters() == len(tasks))
                tasks.pop(1).cancel()
                await asyncio.to_thread(until, lambda: self.waiters() == 2)
            await asyncio.gather(*tasks)

        asyncio.run(line_up())
        self.assertCountEqual([each.id for each in self.book.history("bob")], "ac")


class Distribution(Scene):
    def test_it_has_the_version_of_the_project(self) -> None:
        self.assertIn(f"project(casbook VERSION {casbook.__version__} ", (ROOT / "CMakeLists.txt").read_text())

    def test_pip_installs_it_from_a_folder_and_by_git_and_the_readme_runs(self) -> None:
        if run(sys.executable, "-c", "import setuptools, wheel, pip", code=None).returncode != 0:
            self.skipTest("pip, setuptools or wheel is missing")
        clone, inside = self.folder / "clone", PACKAGE.relative_to(ROOT)
        shutil.copytree(PACKAGE, clone / inside)
        for words in ["init"], ["add", "."], ["commit", "-m", "all"]:
            run("git", "-C", clone, "-c", "user.name=t", "-c", "user.email=t@example.org", *words)
        example = "\n".join(re.findall(r"```python\n(.*?)```", (PACKAGE / "README.md").read_text(), re.S))
        commands = [block.text for block in read_blocks("engine/docs/reference/applications.md")
                    if block.test == "tests/python/test_package.py"]
        self.assertEqual(len(commands), 2)
        for command in commands:
            target = self.make_folder("/dev/shm")
            offline = f"--no-index --no-build-isolation --no-cache-dir --disable-pip-version-check --target {target}"
            run("bash", "-euc", f'python3() {{ {sys.executable} "$@" {offline}; }}\n{command}', cwd=clone,
                env={"PATH": os.environ["PATH"], "REPOSITORY": f"file://{clone}"})
            self.assertTrue((target / "casbook/py.typed").exists())
            self.assertTrue((target / f"casbook-{casbook.__version__}.dist-info").exists())
            env = {"PYTHONPATH": target, "CASBOOK_DIR": target,
                   "LD_LIBRARY_PATH": os.path.dirname(os.environ["CASBOOK_LIBRARY"])}
            self.assertIn("insufficient_available", run(sys.executable, "-c", example, env=env).stdout)


main()
