"""A running client refuses a book that has lost what it was told, unless a restore has dropped that."""
import shutil
import time

from client_scene import ClientScene, top_up
from forking import run_in_child
from mishaps import cut_power
from scene import Scene, main, payment, until

from casbook import Client, Unresolved


class ByName(ClientScene):
    def take_snapshot(self):
        """Copies all files of the stopped host, with its witness."""
        self.host.daemon.stop()
        self.snapshot = shutil.copytree(self.host.folder, self.folder / "snapshot", ignore=shutil.ignore_patterns("*.log"))

    def roll_back(self):
        cut_power(self.host)
        time.sleep(0.12)  # No machine restarts within kNameLookMs, for which the client trusts the file that it has mapped.
        shutil.rmtree(self.host.journal)
        shutil.copytree(self.snapshot, self.host.folder, dirs_exist_ok=True)
        self.host.start()

    def expect_refusal(self):
        with self.assertRaisesRegex(Unresolved, "lost commits that were durable"):
            self.client.pay(top_up("order"))
        self.assertRaises(Unresolved, self.client.read_account, "alice")
        self.assertEqual(self.host.ask("balance till alice")[0]["available"], "0.00")

    def test_a_shorter_book_is_refused_until_it_is_restored(self):
        self.take_snapshot()
        self.host.start()
        self.client.pay(top_up("order"))
        self.roll_back()
        self.expect_refusal()
        for n in range(10):
            self.host.run(payment(n, to="bob"))
        self.host.reboot()
        self.expect_refusal()
        run_in_child(self.expect_refusal)
        self.host.daemon.stop()
        self.host.run(f"restore {self.host.journal} --replace {self.host.config}")
        self.host.start()
        self.assertFalse(self.client.pay(top_up("order")).replayed)

    def test_a_book_that_has_passed_the_position_again_in_the_same_term_is_refused(self):
        self.take_snapshot()
        self.host.reboot()
        paid = self.client.pay(top_up("order"))
        self.roll_back()
        position = [int(self.host.ask(payment(n, to="bob"))[0]["position"]) for n in range(5)][-1]
        self.assertEqual((position >> 48, position > paid.position), (paid.position >> 48, True))
        self.expect_refusal()

    def test_a_lost_fencing_token_counts(self):
        self.take_snapshot()
        self.host.start()
        with self.client.lease("job"):
            pass
        self.roll_back()
        self.expect_refusal()

    def test_a_disk_from_before_a_restore_is_refused(self):
        self.take_snapshot()
        self.host.run(f"restore {self.host.journal} --replace {self.host.config}")
        self.host.start()
        self.client.pay(top_up("order"))
        self.roll_back()
        self.assertRaisesRegex(Unresolved, "new client", self.client.pay, top_up("order"))

    def test_a_reboot_a_resize_and_a_renumbering_lose_nothing(self):
        def renumber():
            self.host.daemon.stop()
            self.host.run(f"journal renumber {self.host.journal} {self.folder}/renumbered")
            self.host.run(f"restore {self.folder}/renumbered --replace {self.host.config}")
            self.host.start()

        for n, event in enumerate([self.host.reboot, lambda: self.host.run("resize till --accounts 3000"), renumber]):
            self.client.pay(top_up(n))
            event()
            self.assertTrue(self.client.pay(top_up(n)).replayed)


class ByUrl(ByName):
    by_url = True


class InACluster(Scene):
    def test_a_leader_that_has_passed_the_position_again_in_the_same_term_is_refused(self):
        def start_leader():
            """It is the only voter, so it chooses the same term after the same snapshot."""
            until(host.start().leads, host.daemon.said)
            host.run("balance till bob")

        group = self.served_group()
        host = group.leader()
        for each in group:
            each.daemon.stop()
        host.run(f"cluster recover {host.config} --yes")
        start_leader()
        host.daemon.stop()
        snapshot = shutil.copytree(host.folder, self.folder / "snapshot", ignore=shutil.ignore_patterns("*.log"))
        host.clear_shm()
        start_leader()
        with Client("till", directory=host.shm) as client:
            paid = client.pay(top_up("order"))
            cut_power(host)
            shutil.rmtree(host.journal)
            shutil.copytree(snapshot, host.folder, dirs_exist_ok=True)
            start_leader()
            position = [int(host.ask(payment(n, to="bob"))[0]["position"]) for n in range(5)][-1]
            self.assertEqual((position >> 48, position > paid.position), (paid.position >> 48, True))
            self.assertRaisesRegex(Unresolved, "lost commits that were durable", client.pay, top_up("order"))


if __name__ == "__main__":
    main()
