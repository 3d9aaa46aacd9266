"""Larger books of releases 0.1, 0.3 and 0.4 open whole. They are kept outside the repository, in CASBOOK_DATA."""
import csv
import json
import lzma
import math
import os
import sys
import uuid
from pathlib import Path

from scene import ROOT, Host, Scene, main, run, until
from stored_samples import ask_patiently, restrict

from casbook import UNLIMITED, Declined, Transfer

STORED = Path(os.environ.get("CASBOOK_DATA", ROOT / "../shared/data")) / "stored"


class Samples:
    def setUp(self):
        super().setUp()
        if not self.samples.exists():
            self.skipTest(f"{self.samples} is missing")

    def unpack(self, name, host):
        run("tar", "--extract", "--no-same-owner", "--exclude=segment.new", "--file", self.samples / f"{name}.tar.xz",
            "-C", host.folder)
        return host.folder / name

    def expect_as_stored(self, host):
        self.expect_replays(host)
        self.expect_accounts(host, (self.samples / f"{host.book}.expected").read_text().splitlines())
        self.assertIn("nightly", host.run(f"lease list {host.book}").stdout)
        host.run(f"audit {host.book}")
        host.run(f"fsck {host.book}")

    def expect_whole(self, host):
        self.expect_as_stored(host.start())

    def test_journals(self):
        for book in "stopped", "killed":
            with self.subTest(book):
                host = Host(self, book=book)
                self.unpack(f"journal-{book}", host).rename(host.journal)
                self.expect_whole(host)

    def test_arena_before_and_after_its_adoption(self):
        host = Host(self, book="mem")
        (host.shm / "casbook.mem").write_bytes(lzma.decompress((self.samples / "casbook.mem.xz").read_bytes()))
        host.run("upgrade mem")
        self.expect_arena_as_stored(host)
        self.expect_arena_as_stored(host.start().reboot())

    def expect_arena_as_stored(self, host):
        self.expect_as_stored(host)


class Release01(Samples, Scene):
    samples = STORED

    def expect_replays(self, host):
        book = host.book
        for n in range(1, 41):
            answer = ask_patiently(host, f"pay {book} --id order-{book}-{n} --debit bank --credit customer-{n % 6 + 1} "
                                         f"--ledger EUR --amount {(301 * n + 10) / 100:.2f}")
            self.assertEqual((answer["outcome"], answer["replayed"]), ("executed", True))
        self.assertEqual(host.ask(f"payment show {book} refused-1", None)[0]["outcome"], "insufficient_available")

    def expect_accounts(self, host, lines):
        *balances, paid = (json.loads(line[line.index("{"):]) for line in lines[:10])
        for recorded in balances:
            self.assertEqual(restrict(host.ask(f"balance {host.book} {recorded['account']}"), [recorded]), [recorded])
        shown, = host.ask(f"payment show {host.book} {paid['id']}")
        self.assertEqual((shown["position"], shown["time"]), (paid["position"], paid["time"]))
        self.assertEqual(host.ask(f"account show {host.book} customer-1")[0]["min_available"], "0.00")
        self.assertTrue(host.ask(f"account show {host.book} gone")[0]["closed"])


class SamplesWithBackup(Samples):
    def expect_accounts(self, host, lines):
        columns, *expected = (line.split(",") for line in lines)
        listed = csv.DictReader(host.run(f"account list {host.book} --csv").stdout.splitlines())
        self.assertEqual(self.order([row[column] for column in columns] for row in listed), expected)
        self.assertEqual(len(host.ask(f"config show {host.book}")), 1)

    def expect_whole(self, host):
        book = host.book
        self.expect_as_stored(host.start())
        self.expect_history(host)
        host.run(f"resize {book} --accounts 3000")
        self.expect_as_stored(host.reboot())
        refund = f"refund {book} {self.sale} --id rest --amount"
        self.assertEqual(host.ask(f"{refund} 0.26", None)[0]["outcome"], "refund_exceeded")
        until(lambda: host.run(f"{refund} 0.25", None).returncode == 0, host.daemon.said)

    def test_backup(self):
        host = Host(self, book="stopped")
        host.run(f"restore {self.unpack('backup', host)} --dir {host.journal} --after-term 0")
        self.expect_whole(host)


class Release03(SamplesWithBackup, Scene):
    samples = STORED / "6f769e8"
    sale = "sale"
    order = list

    def expect_replays(self, host):
        """Repeats the requests of the program that filled the book."""
        def move(id, payer, payee, amount):
            return Transfer(id, "EUR").debit(payer, amount).credit(payee, amount)

        forms = (lambda n: str(n + 1), lambda n: str(uuid.uuid5(uuid.NAMESPACE_OID, str(n))), lambda n: f"pi_{n:024}",
                 lambda n: f"01a11e00-{n:04x}-7000-8000-000000000000", lambda n: f"order:{n:0100}")
        transfers = [
            move("wage", "bank", "ann", 100_000), move("gift", "bank", "gone", 777),
            Transfer.hold("stay", "EUR", math.inf).debit("ann", 10_000),
            Transfer.change_hold("stay-more", "EUR", "stay", amount=18_000),
            Transfer.capture("night-1", "EUR", "stay", keeps_hold=True).debit("ann", 8_000).credit("shop", 7_800).credit("fees", 200),
            Transfer.hold("auth", "EUR", math.inf).debit("ann", 500),
            Transfer.capture("sale", "EUR", "auth").debit("ann", 400).credit("shop", 400),
            Transfer.refund("back", "EUR", "sale", amount=375),
            Transfer.balancing("sweep", "EUR", closes_account=True).debit("gone", UNLIMITED).credit("bank", UNLIMITED),
            *(move(forms[n % 5](n), "bank", "bob", n + 1) for n in range(20 if host.book == "mem" else 2000))]
        with host.open_client("memory", timeout=60) as client:
            self.assertEqual([each for each in transfers if not client.pay(each).replayed], [])
            self.assertRaises(Declined, client.pay, move("poor", "bob", "bank", 1))

    def expect_history(self, host):
        self.assertEqual(host.run(f"statement {host.book} bob --csv").stdout.count("pi_"), 400)


class Release04(SamplesWithBackup, Scene):
    samples = STORED / "fbe6732"
    sale = "sale-9"
    order = sorted

    def expect_replays(self, host):
        """The program that filled the book repeats every request, and fails unless each is a replay."""
        run(sys.executable, self.samples / "fill.py", host.book, host.shm, 0, 1000, "again")

    def expect_history(self, host):
        self.assertEqual(host.run(f"statement {host.book} bank --csv").stdout.count("für März"), 1000)
        self.assertEqual([(file["name"], file["rows"]) for file in host.ask(f"file list {host.book}")],
                         [("orders.csv", 3)])
        # The next comparison of the balances shows that this pays nothing.
        host.run(f"apply {host.book} {self.samples}/orders.csv --rejects {host.folder}/rejects.csv", 1)

    def expect_arena_as_stored(self, host):
        self.assertEqual(host.ask("payment show mem gift")[0]["outcome"], "executed")
        self.assertEqual([(hold["hold"], hold["state"]) for hold in host.ask("hold list mem")], [("auth", "open")])
        host.run("audit mem")
        host.run("fsck mem")


main()
