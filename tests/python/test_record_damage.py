"""No request damages the record of files, and a record with stray blocks still works."""
import csv

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import Scene, main, mark_time
from small_table import SmallHost
from stored_samples import unpack

from command_requests import read_file_blocks, write_file_blocks
from harness.wire import Wire

ZEROS, JUNK, BLOB = bytes(88), b"x" * 88, b"\x28\xb5\x2f\xfd" + b"x" * 84
LINK_TO_NOTHING = bytes([1, 99, 10]).ljust(88, b"\0")
ALICE, BOB = Transfer("alice", 1, "E1"), Transfer("bob", 2, "E2")


def pain(*transfers, part="B"):
    return message("M", batch(list(transfers), part))


class Recorded(FileScene):
    def start_book(self):
        self.host = SmallHost(self).start()

    def connect(self, rights="read lease pay"):
        (users := self.folder / "users").write_text(f"default nopass {rights}\n")
        wire = Wire(self.host.start_gateway("--users", users, "--listen", "127.0.0.1:0", "--socket", "none").address)
        self.addCleanup(wire.close)
        self.read = lambda series: read_file_blocks(wire, series, 0, 100)
        return lambda series, index, block: write_file_blocks(wire, series, index, block, timeout_ms=100)

    def find_tag(self):
        self.apply(pain(Transfer("late", 1)), "--check", "--rejects", "tags")
        with (self.folder / "tags").open() as file:
            return next(csv.DictReader(file))["transfer_key"].split("_")[0]

    def expect_files_to_work(self):
        for number in range(6):
            self.assertEqual(self.apply(f"{HEADER}\nrow-{number},bank,bob,1{number},EUR\n").code, 0)
            self.assertEqual(self.apply(pain(BOB, ALICE, part=f"C{number}")).code, 0)
        self.expect_refused(pain(ALICE, BOB._replace(amount=3)), "changed or missing")
        self.assertEqual(self.received(), {"alice": 1, "bob": 77})
        self.assertEqual([order["state"] for order in self.host.ask("file show till M")], ["paid", "paid"])
        self.assertEqual(sum(file["name"] == "orders" for file in self.host.ask("file list till")), 6)


class Requests(Recorded):
    def test_malformed_blocks_are_refused(self):
        write, tag = self.connect(), self.find_tag()
        self.apply(pain(ALICE))
        for series, index in (1, 2), (2, 1), (tag, 2), (9, 0), (12345, 0):
            for block in ZEROS, JUNK, LINK_TO_NOTHING:
                self.assertIn("bad_argument", write(series, index, block).lower(), (series, block))
        for series, index, block in (1, 2, BLOB), (tag, 2, BLOB), (3, 7, JUNK), (3, 7, ZEROS * 2), (256, 0, JUNK):
            self.assertIn("bad_argument", write(series, index, block).lower(), (series, block))
        link = self.read(1)[0]
        for series, index, block in (9, 0, link), (1, 2, b"\2" + link[1:]), (1, 2, link[:-1] + b"x"):
            self.assertIn("bad_argument", write(series, index, block).lower(), (series, block))
        self.assertIn("lacks the block before", write(1, 6, JUNK))
        self.expect_files_to_work()

    def test_a_blob_in_the_place_of_a_file_is_passed_over(self):
        write, tag = self.connect(), self.find_tag()
        self.assertEqual([write(tag, 0, BLOB), write(tag, 1, LINK_TO_NOTHING + JUNK)], [0, 0])
        self.apply(pain(ALICE))
        self.assertEqual(write(tag, 5, JUNK), 0)
        self.expect_files_to_work()

    def test_a_link_that_is_written_again_brings_no_version_back(self):
        write, tag = self.connect(), self.find_tag()
        self.apply(pain(ALICE))
        self.apply(pain(ALICE, BOB))
        self.assertEqual([write(series, 4, self.read(series)[1]) for series in (tag, 1)], [0, 0])
        self.expect_files_to_work()

    def test_a_repeated_last_entry_needs_no_history(self):
        """A run that begins and ends within a millisecond writes the same entry twice."""
        write, tag = self.connect(), self.find_tag()
        self.apply(pain(ALICE))
        self.assertEqual(write(tag, 2, self.read(tag)[1]), 0)
        self.host.run(f"journal drop-history till --before {mark_time()} --yes")
        for _ in range(2):  # Two checkpoints remove the journal's copy of that history.
            self.host.reboot().run("checkpoint till")
        for transfers in [ALICE], [ALICE, BOB]:
            applied = self.apply(pain(*transfers))
            self.assertEqual(applied.code, 0, applied)
        self.assertEqual(self.received(), {"alice": 1, "bob": 2})

    def test_a_later_format_behind_a_blob_is_passed_over(self):
        write, tag = self.connect(), self.find_tag()
        self.apply(message("other", batch([Transfer("late", 1)])))
        self.assertEqual([write(tag, 0, BLOB), write(tag, 1, b"\2" + self.read(1)[0][1:])], [0, 0])
        self.expect_files_to_work()

    def test_marks_keep_to_the_users_rights_and_quota(self):
        write = self.connect("pay:EUR:till- holds=5")
        self.assertIn("no_permission", write(3, 0, ZEROS))
        self.assertEqual([write(3, tag, ZEROS) for tag in range(1, 6)], [0] * 5)
        self.assertIn("quota_exceeded", write(3, 6, ZEROS).lower())

    def test_a_reader_cannot_mark_a_file(self):
        self.assertIn("no_permission", self.connect("read")(3, 1, ZEROS))

    def test_blocks_count_towards_the_rate(self):
        write = self.connect("read lease pay rate=2")
        self.assertEqual(write(12345, 0, BLOB * 300), 0)
        self.assertIn("backpressure", write(12345, 300, BLOB).lower())


class StoppedBook(Recorded):
    def test_its_rows_are_unanswered(self):
        self.apply(content := f"{HEADER}\na,bank,alice,1,EUR\n")
        self.host.daemon.stop()
        for other, rows in (content + "b,bank,alice,2,EUR\n", 2), (pain(ALICE), 1):
            applied = self.apply(other)
            self.assertEqual((applied.code, applied.counts("refused unanswered")), (4, (0, rows)), applied)
        self.host.start()
        self.assertEqual(self.apply(content + "b,bank,alice,2,EUR\n").counts(), (1, 1))


class DamagedUnderRelease04(Recorded):
    """It had paid the first transfer of the message M, when a gateway wrote stray blocks into every series."""

    def setUp(self):
        Scene.setUp(self)
        unpack(self, "stray-blocks-0.4")
        self.host, self.file = SmallHost(self), self.folder / "orders"
        self.rejects = self.folder / "orders.rejects.csv"
        (self.folder / "journal").rename(self.host.journal)
        self.host.start()

    def test_its_files_work_after_the_upgrade(self):
        self.expect_files_to_work()


if __name__ == "__main__":
    main()
