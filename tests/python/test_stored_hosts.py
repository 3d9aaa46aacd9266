"""Stored books that lack IDs, history or the journal's last payments open with all that their release still knew."""
from scene import Host, Scene, main, payment
from stored_samples import ask_patiently, expect_first_answer, expect_reads, expect_replays, unpack


class SampleScene(Scene):
    def serve(self, sample, archive=True, has_memory=False):
        self.setUp()
        answers = unpack(self, sample)
        self.payments, self.reads = answers["payments"], answers["reads"]
        self.host = Host(self)
        self.host.configure_table("journal", archive=archive)
        (self.folder / "journal").rename(self.host.journal)
        if has_memory:
            (self.folder / "shm").rename(self.host.shm)
        expect_reads(self.host.start(), self.reads)

    def select(self, *stages):
        """Most payments only fill the table, so it leaves out nine in ten of those."""
        chosen = [each for number, each in enumerate(self.payments)
                  if each["stage"].removesuffix(", dated") in stages and (each["stage"] != "filler" or number % 10 == 0)]
        self.assertTrue(chosen, stages)
        return chosen

    def expect_found(self, payments):
        for each in payments:
            expect_first_answer(self.host, ask_patiently(self.host, f"payment show till '{each['id']}'"), each)

    def expect_to_go_on(self):
        """No lookup or retry has moved money, and the book survives a conversion and a reboot."""
        self.host.run("upgrade till")
        expect_reads(self.host.reboot(), self.reads)
        self.host.run(payment("new"))


class FiniteWindows(SampleScene):
    def list_evicted(self, are_lost):
        """Returns some payments whose IDs their release no longer knew, and either found in the history or did not."""
        evicted = [each for each in self.payments if each["recent"]["outcome"] != each["answer"]["outcome"]
                   and (each["lookup"]["outcome"] != each["answer"]["outcome"]) == are_lost]
        self.assertTrue(evicted)
        return evicted[:8]

    def test_evicted_ids_are_in_the_archive(self):
        for release in "0.2", "0.3", "0.4", "0.5":
            with self.subTest(release):
                self.serve(f"evicted-{release}")
                self.expect_found(self.list_evicted(are_lost=False) + self.select("evicted"))
                (dated,) = (each for each in self.payments if each["stage"].endswith("dated"))
                self.assertIn(ask_patiently(self.host, dated["line"])["outcome"], ("payment_too_old", "executed"))
                self.expect_to_go_on()

    def expect_lost_ids_to_be_unknown(self):
        for each in self.list_evicted(are_lost=True):
            self.assertEqual(ask_patiently(self.host, f"payment show till '{each['id']}'")["outcome"], "past_missing")

    def test_a_book_without_an_archive_has_lost_ids_and_has_others_only_in_its_journal(self):
        for release in "0.2", "0.5":
            with self.subTest(release):
                self.serve(f"forgotten-{release}", archive=False)
                self.expect_lost_ids_to_be_unknown()
                self.expect_found(self.list_evicted(are_lost=False))
                self.expect_to_go_on()

    def test_a_book_that_got_its_archive_and_its_endless_window_late(self):
        self.serve("lengthened-0.5")
        self.expect_lost_ids_to_be_unknown()
        self.expect_found(self.select("evicted", "remembered"))
        expect_replays(self.host, self.select("remembered"))
        self.expect_to_go_on()


class MissingHistory(SampleScene):
    def test_ids_on_disk_outlive_their_records(self):
        for sample, archive in ("unarchived-0.5", False), ("dropped-0.5", True):
            with self.subTest(sample):
                self.serve(sample, archive)
                expect_replays(self.host, self.select("on disk", "filler", "remembered"))
                self.expect_to_go_on()


class Arenas(SampleScene):
    def test_the_daemon_takes_over_from_one_that_was_stopped(self):
        for release in "0.2", "0.3", "0.4", "0.5":
            with self.subTest(release):
                self.serve(f"stopped-{release}", archive=False, has_memory=True)
                expect_replays(self.host, self.select("before the checkpoint", "journaled"))
                self.expect_to_go_on()

    def test_unjournaled_payments_reach_the_journal(self):
        for release in "0.2", "0.3", "0.4", "0.5":
            with self.subTest(release):
                self.serve(f"unjournaled-{release}", has_memory=True)
                expect_replays(self.host, self.select("journaled", "unjournaled"))
                self.host.reboot()
                expect_replays(self.host, self.select("journaled", "unjournaled"))
                self.expect_to_go_on()


main()
