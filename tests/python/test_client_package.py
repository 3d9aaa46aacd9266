"""Tests how the Python package finds its extension, opens a client, and is seen by a type checker."""
import gc
import os
import pickle
import shutil
import sys
from decimal import Decimal
from pathlib import Path

from client_scene import top_up, top_up_major
from scene import LIBRARY, ROOT, Host, Scene, main, need, open_accounts, run

from casbook import BadArgument, Client, Error, Level, Unavailable, Unreachable

TYPED_PROGRAM = """
from casbook import AsyncClient, Client, Transfer

async def use(blocking: Client, waiting: AsyncClient, transfer: Transfer) -> int:
    with blocking.lease("a") as one:
        async with waiting.lease("b") as two:
            transfer.guard(one).guard(two)
    with blocking.lock("c") as three:
        async with waiting.lock("d") as four:
            await four.wait_for_loss_async()
            three.wait_for_loss(1)
    async for page in waiting.follow():
        return page.items[0].position + next(blocking.holds("a")).items[0].amount
    waiting.pay(transfer).position  # type: ignore[attr-defined]
    blocking.pay("order")  # type: ignore[arg-type]
    transfer.debit("a", 2.5)  # type: ignore[arg-type]
    return blocking.pay(transfer).position + (await waiting.pay(transfer)).position
"""


class Package(Scene):
    def setUp(self):
        super().setUp()
        host = Host(self)
        host.run("create till --accounts 100 --payments 1000")
        open_accounts(host)
        self.folder = host.shm

    def test_the_extension_is_found_beside_the_library_and_must_match(self):
        def open_client(preparation="pass"):
            program = f"import casbook, os; {preparation}; os.chdir('/'); casbook.Client('till', level=casbook.Level.MEMORY)"
            return run(sys.executable, "-c", program, code=None, cwd=folder,
                       env={**os.environ, "CASBOOK_LIBRARY": "./link.so", "CASBOOK_DIR": self.folder}).stderr

        folder = self.make_folder("/var/tmp")
        self.assertRegex(open_client(), "ImportError: .*link.so.*install casbook")
        (folder / "my lib").mkdir()
        (folder / "link.so").symlink_to(shutil.copy(LIBRARY, folder / "my lib"))
        self.assertRegex(open_client(), "ImportError: casbook.Client needs .*my lib/casbook/.*headers")
        shutil.copytree(Path(LIBRARY).parent / "casbook", folder / "my lib/casbook")
        self.assertEqual(open_client(), "")
        for change in 1, -1:
            self.assertRegex(open_client(f"casbook._extension._INTERFACE += {change}"), "ImportError: .*the same release")

    def test_opening_says_what_is_wrong(self):
        for book, kind, code in (("till", Unavailable, "level_unavailable"), ("other", Unreachable, "book_missing"),
                                 (None, BadArgument, "bad_argument")):
            with self.assertRaises(kind) as caught:
                Client(book, directory=self.folder)
            self.assertEqual((caught.exception.code, caught.exception.must_retry), (code, kind is not BadArgument))
        for field, value in ("level", 1), ("queue", -1), ("sessions", 0), ("directory", 7):
            with self.assertRaisesRegex(BadArgument, field):
                Client("till", **{"directory": self.folder, field: value})

    def test_calls_leak_no_objects(self):
        def count_blocks_after_calls():
            for _ in range(500):
                client.pay(top_up_major(2**70, Decimal(1)).describe("text", user_data=2**100), timeout=60)
                client.find_payment(2**70)
                self.assertRaises(Error, client.pay, top_up(2**70, 5))
                self.assertRaises(Error, client.pay, top_up(1, 0.5))
            gc.collect()
            sys._clear_type_cache()  # It keeps the names of attributes.
            return sys.getallocatedblocks()

        with Client("till", directory=self.folder, level=Level.MEMORY) as client:
            before = count_blocks_after_calls()
            self.assertLess(count_blocks_after_calls() - before, 250)
            self.assertRaisesRegex(TypeError, "each process", pickle.dumps, client)

    def test_a_type_checker_tells_the_two_clients_apart(self):
        checked = run(need("mypy"), "--strict", "--cache-dir=/dev/null", "-c", TYPED_PROGRAM, code=None,
                      env={"PATH": os.environ["PATH"], "MYPYPATH": ROOT / "engine/bindings/python"})
        self.assertEqual(checked.returncode, 0, checked.stdout)


main()
