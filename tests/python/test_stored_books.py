"""Stored arenas and backups open whole, and a conversion waits for its operator. tests/stored/README.md has the samples."""
import gzip
import shutil
import signal

from scene import BUILD, Host, Scene, main, run
from stored_samples import STEPS, STORED, StoredHost, ask_patiently, crash_at, own_scene, unpack

from casbook import Error

RELEASES = "0.2", "0.3", "0.4", "0.5"
ARENAS = ("aged", "casbook.aged"), *((release, "unserved.arena") for release in RELEASES)


class Arenas(Scene):
    def test_the_command_converts_each_one_after_a_crash_and_a_daemon_adopts_it(self):
        for row in ARENAS:
            with own_scene(self, *row):
                host = StoredHost(self, *row)
                before = host.read_files()
                run(BUILD / "tests/casbook-instrumented", "upgrade", host.book, code=-signal.SIGKILL,
                    env={**host.env, "CASBOOK_FAULT": "replace_before_rename"})
                self.assertTrue(host.read_files() == before)
                self.assertIn("former_format", host.ask(f"upgrade {host.book}")[0])
                self.assertFalse(host.expect_whole().pay_anew("new")["replayed"])
                self.assertTrue(host.start().reboot().expect_whole_in_brief().pay_anew("new")["replayed"])

    def test_a_daemon_converts_each_one_that_it_adopts(self):
        for row in ARENAS:
            with own_scene(self, *row):
                host = StoredHost(self, *row).start()
                self.assertEqual(host.daemon.count("event=book_upgraded"), 1)
                host.reboot().expect_whole()
                if row[0] in RELEASES:
                    host.expect_holds_and_refunds_to_continue()

    def test_an_expired_id_is_recalled_from_the_ring(self):
        host = StoredHost(self, "aged", "casbook.aged")
        host.run("upgrade aged")
        for id in range(896, 991, 6):
            line = f"pay aged --id {id} --debit bank --credit customer-1 --amount 1.25 --ledger EUR"
            self.assertTrue(host.ask(line)[0]["replayed"], id)

    def test_a_program_is_told_the_step_and_changes_nothing(self):
        for row in ("aged", "casbook.aged"), ("0.5", "unserved.arena"), ("0.5", "killed", "killed.shm"):
            with own_scene(self, *row):
                host = StoredHost(self, *row)
                before = host.read_files()
                said = [host.run(line, None) for line in (f"status {host.book}", host.payments[0]["line"],
                                                          f"resize {host.book} --accounts 500")]
                self.assertNotIn(0, [each.returncode for each in said])
                with self.assertRaises(Error) as raised, host.open_client("memory", timeout=1) as client:
                    client.read_account("bank")
                for text in *(each.stdout + each.stderr for each in said), f"{raised.exception.code} {raised.exception}":
                    self.assertRegex(text, "(?s)format_older.*Restart the book's daemon.*casbook upgrade")
                self.assertTrue(host.read_files() == before)

    def test_a_quarantine_or_a_subscriber_with_unread_records_stops_the_conversion(self):
        for arena, reason in ("quarantined.arena", "is quarantined"), ("unread.arena", "subscriber auditor has 1 unread"):
            with own_scene(self, arena):
                host = StoredHost(self, "obstacles", arena)
                before = host.arena.read_bytes()
                for line in "upgrade till", f"serve {host.config}":
                    refused = host.run(line, None)
                    self.assertNotEqual(refused.returncode, 0)
                    self.assertRegex(refused.stderr, f"{reason}.*the earlier release")
                self.assertTrue(host.arena.read_bytes() == before)

    def test_a_subscriber_that_has_read_everything_is_kept(self):
        host = StoredHost(self, "obstacles", "subscribed.arena")
        host.run("upgrade till")
        self.assertEqual([(each["name"], each["policy"]) for each in host.ask("status till")[0]["followers"]],
                         [("auditor", "refuse_payments")])


class Twins(Scene):
    """Release 0.1 opened two accounts under two spellings of one UUID, and stored these payment IDs as written."""

    KEPT, TWIN = "5b0e7c1a-94d2-4f3e-8a67-c20f9be1d354", "5B0E7C1A94D24F3E8A67C20F9BE1D354"
    FIRST_POSITION = 281474976710665
    # Each row begins with the stored spelling.
    PAID = (("11111111aaaa4bbb8cccdddddddddddd", "11111111-aaaa-4bbb-8ccc-dddddddddddd", "11111111AAAA4BBB8CCCDDDDDDDDDDDD",
             "{11111111-aaaa-4bbb-8ccc-dddddddddddd}", "urn:uuid:11111111-aaaa-4bbb-8ccc-dddddddddddd"),
            ("22222222AAAA4BBB8CCCDDDDDDDDDDDD", "22222222-aaaa-4bbb-8ccc-dddddddddddd"),
            ("{33333333-aaaa-4bbb-8ccc-dddddddddddd}", "33333333-aaaa-4bbb-8ccc-dddddddddddd"),
            ("{44444444-AAAA-4BBB-8CCC-DDDDDDDDDDDD}", "44444444-aaaa-4bbb-8ccc-dddddddddddd"),
            ("55555555aAaA4bbb8cccdddddddddddd", "55555555-aaaa-4bbb-8ccc-dddddddddddd"),
            ("01arz3ndektsv4rrffq69g5fa1", "01ARZ3NDEKTSV4RRFFQ69G5FA1"),
            (" 7300481", "7300481"), ("7300482 ", "7300482"), ("\xa07300483", "7300483"), ("7300484      ", "7300484"),
            ("order 1 ", "order 1"))

    def setUp(self):
        super().setUp()
        self.host = Host(self, book="older")

    def upgrade(self, *renames):
        return self.host.run("upgrade older" + "".join(f" --rename '{each}'" for each in renames), None, cwd=self.host.folder)

    def expect_refusals(self):
        for refused in self.upgrade(), self.host.run(f"serve {self.host.config}", None):
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(f"--rename '{self.TWIN}=NEW'", refused.stderr)
        for rename, reason in ((f"{self.TWIN}=bank", "a new ID that no account has"), (self.TWIN, "OLD=NEW"),
                               ("nobody=second", "the ID of an account")):
            self.assertIn(reason, self.upgrade(rename).stderr)

    def expect_whole(self, bank, kept, twin):
        for position, spellings in enumerate(self.PAID, self.FIRST_POSITION):
            for id in spellings:
                answer = ask_patiently(self.host, f"pay older --id '{id}' --debit bank --credit tenants --amount 1 --ledger EUR")
                self.assertEqual((answer.get("replayed"), answer.get("position")), (True, str(position)), answer)
        funds = {"bank": bank, self.KEPT: kept, self.TWIN: kept, "second": twin, "01ARZ3NDEKTSV4RRFFQ69G5FAV": "0.00",
                 "tenants": "11.00", " tenants": "11.00", "0c0ffee0-94d2-4f3e-8a67-c20f9be1dabc": "0.00"}
        self.assertEqual({id: self.host.ask(f"balance older '{id}'")[0]["available"] for id in funds}, funds)
        self.assertEqual(len(self.host.ask("account list older")), 6)
        self.host.run("audit older --ids")
        self.host.run("fsck older")

    def test_an_arena_is_converted_only_with_a_rename(self):
        arena = self.host.shm / "casbook.older"
        arena.write_bytes(stored := gzip.decompress((STORED / "casbook.older.gz").read_bytes()))
        self.expect_refusals()
        self.assertTrue(arena.read_bytes() == stored)
        self.assertEqual(self.upgrade(f"{self.TWIN}=second").returncode, 0)
        self.expect_whole("-11.00", "0.00", "0.00")
        self.host.start().reboot()
        self.expect_whole("-11.00", "0.00", "0.00")

    def test_a_journal_keeps_the_money_and_the_history_of_both(self):
        unpack(self, "obstacles")
        (self.folder / "twins").rename(self.host.journal)
        self.expect_refusals()
        self.assertEqual(self.upgrade(f"{self.TWIN}=second").returncode, 0)
        self.host.start().reboot()
        retry = ask_patiently(self.host, "pay older --id to-twin --debit bank --credit second --amount 2 --ledger EUR")
        self.assertTrue(retry["replayed"], retry)
        self.assertIn("to-twin", self.host.run("history older second").stdout)
        self.expect_whole("-16.00", "3.00", "2.00")


class Backups(Scene):
    def test_each_one_is_restored_and_served_also_after_crashes(self):
        """A restored journal has only the checkpoint that the conversion replaces, so no file is removed."""
        for release in RELEASES:
            for points in (), [point for point in STEPS if point != "copy_after_remove"]:
                with own_scene(self, release, len(points)):
                    host = StoredHost(self, release, "backup")
                    crash_at(host, *points)
                    host.start().expect_whole().expect_holds_and_refunds_to_continue()

    def test_one_from_before_the_conversion_is_continued_and_restores_to_either_side(self):
        """Only a backup with a manifest can be continued. If the sample has none, it is begun from the unconverted journal."""
        for row in (*((release, "stopped") for release in RELEASES), ("evicted-0.5", "journal"), ("lengthened-0.5", "journal")):
            with own_scene(self, *row):
                host = StoredHost(self, *row)
                backup = host.sample / "backup"
                if not (backup / "manifest").exists():
                    backup = self.folder / "backup"
                    host.run(f"backup till {backup} --journal {host.journal}")
                before = host.ask(f"backup --verify {backup}")[0]["position"]
                first, second = (host.start().pay_anew("first"), host.pay_anew("second"))
                host.run(f"backup till {backup}")
                host.run(f"backup --verify {backup}")
                host.daemon.stop()
                for until, replayed in (before, [False, False]), (first["position"], [True, False]), (second["position"], [True, True]):
                    restored = StoredHost(self, row[0])
                    restored.run(f"restore {backup} --dir {restored.journal} --after-term 0 --until {until}")
                    restored.start().expect_whole_in_brief().run("audit till --ids")
                    self.assertEqual([restored.pay_anew(id)["replayed"] for id in ("first", "second")], replayed, until)

    def test_a_replacement_does_not_drop_the_payments_of_an_unconverted_arena(self):
        host = StoredHost(self, "unjournaled-0.5", "journal", "shm")
        shutil.copytree(host.journal, self.folder / "backup")
        host.run(f"restore {self.folder}/backup --replace {host.config} --after-term 0", None)  # It may also refuse.
        host.start().expect_whole()

    def test_one_that_release_04_continued_after_a_rollback_is_detected(self):
        unpack(self, "joined-backup-0.4")
        host = Host(self)
        self.assertEqual(host.run(f"backup --verify {self.folder}/sound").stderr, "")
        for line in "backup --verify {}", f"restore {{}} --dir {self.folder}/new --after-term 0":
            self.assertIn("joins two histories", host.run(line.format(self.folder / "joined"), 3).stderr)
        (self.folder / "journal").rename(host.journal)
        self.assertIn("joins two histories", host.start().run(f"backup till {self.folder}/joined", 3).stderr)


main()
