"""No daemon begins a book by itself, or serves a journal that has lost acknowledged payments."""
import os
import re
import shutil
import signal
import struct

from mishaps import cut_power, take_snapshot
from scene import BUILD, Host, Scene, flip_bit_at, main, open_accounts, payment, run, until


def read_witnessed_position(path):
    return struct.unpack_from("<Q", path.read_bytes(), 32)[0]


def put_back(host, snapshot):
    """Rolls back only the journal's disk."""
    cut_power(host)
    shutil.rmtree(host.journal)
    shutil.copytree(snapshot, host.journal)


class StartScene(Scene):
    def expect_refusal(self, host, *words, target=None):
        """Returns the daemon's message. The harness would format a fresh host, so this goes past it."""
        said = run(host.program, "serve", *(target or [host.config]), code=3, env=host.env).stderr
        for word in words:
            self.assertIn(word, said)
        self.assertFalse((host.shm / "casbook.till").exists())
        return said

    def paste(self, host, said, verb, more=""):
        """Runs the command with this verb that the message offers."""
        run("sh", "-ec", re.search(f"`(casbook {verb} [^`]*)`", said)[1] + more, env=host.env)

    def is_replayed(self, host, payment_id):
        return host.ask(payment(payment_id))[0]["replayed"]


class Format(StartScene):
    def test_a_configuration_begins_a_book_only_after_a_format(self):
        host = Host(self)
        said = self.expect_refusal(host, "has no journal")
        self.assertFalse(host.journal.exists())
        self.assertIn("casbook format", run(host.program, "serve", "--check", host.config, code=3).stderr)
        self.paste(host, said, "format")
        open_accounts(host.start())
        self.assertIn("already contains a journal", host.run(f"format {host.config} --forget-lost-book", 3).stderr)

    def test_a_book_without_a_configuration_needs_a_format_too(self):
        host = Host(self)
        target = ["--book", "till", "--dir", host.journal, "--in-memory", "--accounts", "64", "--payments", "2000"]
        self.paste(host, self.expect_refusal(host, target=target), "format")
        daemon = host.spawn("serve " + " ".join(map(str, target)))
        daemon.await_words("event=serving")
        daemon.stop()
        host.run("destroy till")
        shutil.rmtree(host.journal)
        self.expect_refusal(host, "has served the book", target=target)

    def test_a_lost_journal_waits_for_a_restore_or_for_the_decision_to_begin_anew(self):
        host = self.served_host()
        host.run(f"backup till {self.folder}/backup")
        for accounts in 3, 0:
            host.daemon.stop()
            host.run("destroy till")
            shutil.rmtree(host.journal)
            self.expect_refusal(host)
            host.journal.mkdir()  # the mount point of a disk that is not mounted
            said = self.expect_refusal(host, "has served the book", "casbook restore")
            self.assertIn("has served the book", host.run(f"format {host.config}", 3).stderr)
            if accounts:
                host.run(f"restore {self.folder}/backup --replace {host.config} --accept-gaps")
            else:
                self.paste(host, said, "format")
            self.assertEqual(len(host.start().ask("account list till")), accounts)

    def test_a_format_is_used_up_even_if_the_witness_is_lost(self):
        host = self.served_host()
        cut_power(host)
        host.witness.unlink()
        for file in [*host.journal.glob("segment*"), *host.journal.glob("checkpoint*"), host.journal / "state"]:
            file.unlink()
        self.expect_refusal(host, "has no journal")

    def test_init_formats_and_its_configuration_can_still_be_edited(self):
        host, folder = Host(self), self.make_folder(BUILD)
        host.run(f"init till --dir {folder}")
        host.config = folder / "till.toml"
        text = host.config.read_text().replace("till.journal", "elsewhere").split("[metrics]")[0]
        host.config.write_text(re.sub(r"(?m)^payments = \d+", "payments = 4000", text))
        host.daemon = host.spawn(f"serve {host.config}")
        host.daemon.await_words("event=serving")
        self.assertTrue((folder / "elsewhere/state").exists())
        cut_power(host)
        host.config.write_text(text.replace("elsewhere", "till.journal"))
        self.expect_refusal(host, "has served the book")
        said = host.run("init till --nodes 10.0.0.1,10.0.0.2,10.0.0.3", 3, cwd=folder).stderr
        self.assertIn("--grow", said)
        self.assertFalse((folder / "till-hosts").exists())

    def test_a_daemon_without_a_place_for_its_witness_does_not_start(self):
        host = self.served_host()
        cut_power(host)
        host.witness.unlink()
        host.folder.chmod(0o555)
        self.addCleanup(host.folder.chmod, 0o755)
        unprivileged = ["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []
        said = run(*unprivileged, host.program, "serve", host.config, code=3, env=host.env).stderr
        self.assertIn(f"cannot create {host.witness}", said)
        host.folder.chmod(0o755)
        host.witness.touch()
        host.folder.chmod(0o555)
        host.launch(*unprivileged).await_words("event=serving")
        self.assertGreater(read_witnessed_position(host.witness), 0)

    def test_a_stored_marker_and_its_key_still_protect_the_book(self):
        host = Host(self)
        host.configure_table("journal", marker_file=str(host.witness))
        host.witness.write_text("casbook has served the book till, and does not start it without its journal.\n")
        self.assertIn("has served the book", host.run(f"format {host.config}", 3).stderr)

    def test_two_members_without_their_disks_found_no_new_cluster(self):
        group = self.served_group()
        for host in group:
            cut_power(host)
        for host in group[:2]:
            shutil.rmtree(host.journal)
            self.expect_refusal(host, "Loss of a disk")
            host.run(f"format {host.config}", 3)


class DamagedTail(StartScene):
    def pay_last(self, host):
        """Pays "last" and cuts the power. Returns the segment and the offset of that payment's entry."""
        host.run(payment("kept"))
        position = int(host.ask(payment("last"))[0]["position"])
        until(lambda: read_witnessed_position(host.journal / "witness") >= position)
        cut_power(host)
        entry = [line for line in host.ask(f"journal dump {host.journal}") if "entry" in line][-1]
        return host.journal / f"segment-{entry['segment']:020}", entry["offset"]

    def expect_refusal_until_cut(self, host):
        said = self.expect_refusal(host, "damaged")
        self.assertIn("journal cut-tail", host.run(f"journal verify {host.journal}", 3).stderr)
        self.paste(host, said, "journal cut-tail")
        self.expect_refusal(host, "damaged")
        self.paste(host, said, "journal cut-tail", " --yes")
        host.run(f"journal verify {host.journal}")
        host.start().reboot()
        self.assertEqual([self.is_replayed(host, each) for each in ("kept", "last")], [True, False])

    def test_a_flipped_bit_is_refused_even_without_a_witness(self):
        for where in 8, 70:  # in the header, and in the body
            segment, offset = self.pay_last(host := self.served_host())
            flip_bit_at(segment, offset + where)
            host.witness.unlink()
            (host.journal / "witness").unlink()
            self.expect_refusal_until_cut(host)

    def test_an_entry_that_reads_as_zeros_is_refused(self):
        segment, offset = self.pay_last(host := self.served_host())
        with segment.open("r+b") as file:
            file.seek(offset)
            file.write(bytes(4096))
        self.expect_refusal_until_cut(host)


class OlderDisk(StartScene):
    def test_a_copy_of_the_same_term_is_refused_until_it_is_restored(self):
        host, snapshot = self.served_host(), self.folder / "snapshot"
        host.run(payment("kept"))
        host.daemon.pause()
        shutil.copytree(host.journal, snapshot, ignore=lambda folder, names: ["history.sock", "segment.new"])
        host.daemon.send_signal(signal.SIGCONT)
        position = int(host.ask(payment("lost"))[0]["position"])
        until(lambda: read_witnessed_position(host.witness) >= position)
        put_back(host, snapshot)
        self.expect_refusal(host, "older than it has been", "was durable up to lsn")
        host.run(f"serve --check {host.config}", 3)
        host.run(f"restore {host.journal} --replace {host.config} --accept-gaps")
        self.assertTrue(self.is_replayed(host.start(), "kept"))
        self.assertGreater(int(host.ask(payment("lost"))[0]["position"]), position)
        put_back(host, snapshot)
        self.expect_refusal(host, "not the journal that this host has served last")

    def test_a_copy_of_an_earlier_term_is_refused(self):
        snapshot = take_snapshot(host := self.served_host())
        put_back(host, snapshot)
        self.expect_refusal(host, "older than it has been", "reserved term")
        renamed = host.config.rename(host.folder / "renamed.toml")
        for target in [renamed], ["--book", "till", "--dir", host.journal, "--in-memory"]:
            self.expect_refusal(host, "older than it has been", target=target)

    def test_members_that_are_all_older_elect_no_leader_until_one_is_recovered(self):
        group = self.served_group()
        for host in group:
            host.daemon.stop()
            shutil.copytree(host.journal, host.folder / "snapshot")
        for host in group:
            host.start()
        group.run(payment("lost"))
        for host in group:
            until(lambda: host.ask("balance till alice", None)[0].get("available") == "1.00")
        for host in group:
            host.daemon.stop()
        for host in group:
            put_back(host, host.folder / "snapshot")
            host.start()
        for host in group:
            until(lambda: host.daemon.said().count("event=older_disk") == 3, host.daemon.said)
            self.assertFalse(host.leads())
        for host in group:
            host.daemon.stop()
        group[0].run(f"cluster recover {group[0].config} --yes")
        until(group[0].start().leads, group[0].daemon.said)
        self.expect_sole_voter_to_refuse_an_older_disk(group[0])

    def expect_sole_voter_to_refuse_an_older_disk(self, host):
        snapshot = take_snapshot(host)
        until(host.leads, host.daemon.said)
        host.run(payment("lost-again"))
        host.daemon.stop()
        put_back(host, snapshot)
        self.assertIn("no other voter", host.run(f"serve {host.config}", 3).stderr)
        host.run(f"restore {host.journal} --replace {host.config}")
        host.start().daemon.await_words("event=started")


main()
