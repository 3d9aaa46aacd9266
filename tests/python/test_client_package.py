"""Tests how the Python package finds its extension, opens a client, and is seen by a type checker."""
import gc
import os
import pickle
import shutil
import sys
from decimal import Decimal
from pathlib import Path

from client_scene import top_up, top_up_major
from scene import LIBRARY, ROOT, Scene, main, need, run

from casbook import BadArgument, Book, Client, Error, Level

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
        with Book.create("till", self.folder, accounts=100, payments=1000) as book:
            book.open_ledger("EUR", 2)
            book.open_accounts(["bank", "alice"], "EUR")

    def test_the_extension_is_found_beside_the_library_and_only_the_client_needs_it(self):
        def open_both(preparation="pass"):
            program = (f"import casbook, os; {preparation}; os.chdir('/'); casbook.Book.attach('till'); print('book');"
                       "casbook.Client('till', level=casbook.Level.MEMORY)")
            done = run(sys.executable, "-c", program, code=None, cwd=folder,
                       env={**os.environ, "CASBOOK_LIBRARY": "./link.so", "CASBOOK_DIR": self.folder})
            self.assertEqual(done.stdout, "book\n", done.stderr)
            return done.stderr

        folder = self.make_folder("/var/tmp")
        (folder / "my lib").mkdir()
        (folder / "link.so").symlink_to(shutil.copy(LIBRARY, folder / "my lib"))
        self.assertRegex(open_both(), "ImportError: casbook.Client needs .*my lib/casbook/.*headers")
        shutil.copytree(Path(LIBRARY).parent / "casbook", folder / "my lib/casbook")
        self.assertEqual(open_both(), "")
        self.assertRegex(open_both("casbook._extension._REVISION += 1"), "ImportError: .*the same release")

    def test_opening_says_what_is_wrong(self):
        for book, code in ("till", "level_unavailable"), ("other", "book_missing"), (None, "bad_argument"):
            with self.assertRaises(Error) as caught:
                Client(book, directory=self.folder)
            self.assertEqual(caught.exception.code, code)
        for field, value in ("level", Level.BEST), ("level", 1), ("queue", -1), ("sessions", 0), ("directory", 7):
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
