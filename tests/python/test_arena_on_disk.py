"""An arena in a directory on a disk is trusted only until the host reboots."""
import struct

from scene import Group, Host, Scene, find_offsets, main, open_accounts, payment, read_extents, run, until

from casbook import Transfer

BOOT_STAMP = 480


class DiskHost(Host):
    arena_limits = {"accounts": 16, "payments": 200, "ledgers": 2, "sessions": 8, "records": 256}

    def __init__(self, scene, node=0):
        super().__init__(scene, node)
        disk = scene.make_folder("/var/tmp")
        if run("stat", "-fc", "%T", disk).stdout.strip() == "tmpfs":
            scene.skipTest("/var/tmp is not on a disk")
        self.config.write_text(self.config.read_text().replace(str(self.shm), str(disk)))
        self.shm = disk
        self.env["CASBOOK_DIR"] = str(disk)
        self.arena = disk / "casbook.till"

    def set_stamp(self, stamp):
        with self.arena.open("r+b") as file:
            file.seek(BOOT_STAMP)
            file.write(struct.pack("<Q", stamp))

    def cut_power(self, old_balance=0, new_balance=0):
        """Leaves an arena of another boot, in which a balance was not written back."""
        self.daemon.end()
        if old_balance != new_balance:
            with self.arena.open("r+b") as file:
                file.seek(find_offsets(self.arena, struct.pack("<q", new_balance))[-1])
                file.write(struct.pack("<q", old_balance))
        self.set_stamp(1)

    def pay_all(self, count):
        """Returns how many of the payments were new."""
        with self.open_client() as client:
            orders = [Transfer(f"order-{n}", "EUR").debit("bank", 1001).credit("alice", 1001) for n in range(count)]
            return sum(not client.pay(order).replayed for order in orders)

    def balance(self):
        return self.ask("balance till alice", None)[0].get("available")


class ArenaOnDisk(Scene):
    def serve(self):
        open_accounts(host := DiskHost(self).start())
        return host

    def test_it_is_missing_after_a_power_cut_until_it_is_rebuilt(self):
        host = self.serve()
        host.pay_all(7)
        host.cut_power(1001, 7007)
        for line, code in ("balance till alice", 3), (payment("early", "--memory"), 4):
            self.assertRegex(host.run(line, code).stderr, "before the last reboot")
        self.assertEqual(host.start().balance(), "70.07")
        self.assertEqual(host.pay_all(7), 0)

    def test_the_id_filter_is_rebuilt_with_or_without_an_arena(self):
        host = self.serve()
        host.pay_all(600)
        filter = host.shm / ".casbook-ids.till"
        for keeps_arena in True, False:
            host.cut_power()
            if not keeps_arena:
                host.arena.unlink()
            stale = host.shm / f"stale-{keeps_arena}"
            stale.hardlink_to(filter)
            self.assertEqual(host.start().pay_all(600), 0)
            self.assertFalse(filter.samefile(stale))

    def test_it_is_resumed_within_one_boot_also_without_the_stamp_that_release_03_lacks(self):
        host = self.serve()
        for count in 1, 2:
            host.daemon.end()
            if count == 2:
                host.set_stamp(0)
            host.run(payment(count, "--memory"))
            self.assertEqual(host.start().balance(), f"{count}.00")

    def test_it_is_not_replaced_without_its_journal(self):
        host = self.serve()
        host.cut_power()
        image = read_extents(host.arena)
        host.journal.rename(host.folder / "unmounted")
        self.assertIn("Check journal.directory", host.run(f"serve {host.config}", 3).stderr)
        self.assertTrue(read_extents(host.arena) == image)

    def test_a_follower_rebuilds_it(self):
        group = Group(DiskHost(self, node) for node in (1, 2, 3))
        group.configure()
        for host in group:
            host.start()
        open_accounts(group)
        group.run(payment(1).replace("--amount 1", "--amount 70.07"))
        follower = group.follower()
        until(lambda: follower.balance() == "70.07")
        follower.cut_power(0, 7007)
        follower.start().daemon.await_words("event=arena_stale")
        until(lambda: follower.balance() == "70.07", follower.daemon.said)


main()
