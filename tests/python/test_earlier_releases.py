"""Upgrades from the real programs of each earlier release, which scripts/test-upgrade builds.

The cluster of release 0.1 is upgraded in tests/stress/cluster_resize.cc.
"""
import asyncio
import os
from pathlib import Path

from payment_files import write_chain_of_rows
from scene import BUILD, Group, Host, Scene, flip_bit_at, main, open_accounts, payment, until
from small_table import SmallHost
from torn_writes import kill_with_equal_logs, tear_next_entry

from casbook import AsyncClient, Declined, Transfer

LONG_ID = "order:5f0c2e7a-81d4-4c3b-a6e9-0123456789ab"
OVERDRAFT = "--min-available=-100000"  # The releases differ in their default, and earlier ones lack "none".


class Upgrade(Scene):
    def find_release(self, variable):
        if not os.environ.get(variable):
            self.skipTest("scripts/test-upgrade builds the earlier releases")
        return Path(os.environ[variable])

    def install(self, host, program):
        host.program = program
        host.confirms_reads = program == BUILD / "casbook"
        host.env["PATH"] = f"{program.parent}:{os.environ['PATH']}"

    def expect_paid_once(self, place, ids):
        """Retries each payment, and finds it in the statement."""
        host = place.leader() if isinstance(place, Group) else place
        for id in ids:
            answer = until(lambda: next(iter(host.ask(payment(id), None)), {}).get("replayed"), host.daemon.said)
            self.assertIs(answer, True)
        self.assertEqual(host.ask("balance till alice")[0]["available"], f"{len(ids)}.00")
        statement = host.run("statement till alice").stdout
        self.assertEqual([id for id in ids if id not in statement], [])
        host.run("audit till")

    def hand_over(self, group, host):
        """Returns whether the host leads, and otherwise asks the leader to hand over to it."""
        leader = group.leader()
        if leader is not host:
            leader.run(f"cluster transfer till {host.node}", None)
        return leader is host

    def serve_cluster_of(self, variable, cluster_keys="", host_keys="", host_class=Host):
        group = Group(host_class(self, node) for node in (1, 2, 3))
        for host in group:
            self.install(host, self.find_release(variable))
            host.configure(host_keys)
        group.configure()
        for host in group:
            host.configure(cluster_keys)
            host.start()
        open_accounts(group, no_minimum="")
        return group

    def test_a_cluster_of_release_05_is_upgraded_host_by_host(self):
        self.upgrade_forwarding_cluster("CASBOOK_RELEASE_05", has_long_account_ids=True)

    def test_a_cluster_of_release_04_is_upgraded_host_by_host(self):
        self.upgrade_forwarding_cluster("CASBOOK_RELEASE_04", has_long_account_ids=True)

    def test_a_cluster_of_release_03_is_upgraded_host_by_host(self):
        self.upgrade_forwarding_cluster("CASBOOK_RELEASE_03", has_long_account_ids=False)

    def test_rows_keep_their_order_through_a_leader_of_release_05(self):
        older, own, _ = group = self.serve_cluster_of("CASBOOK_RELEASE_05", "forward = true", host_class=SmallHost)
        until(lambda: self.hand_over(group, older))
        own.daemon.stop()
        self.install(own, BUILD / "casbook")
        until(lambda: own.run("balance till bob", None).returncode == 0, own.start().daemon.said)
        gateway = own.start_gateway("--listen", "127.0.0.1:0")
        for name, book in ("name", "till"), ("url", f"redis://{gateway.endpoint}"):
            path = write_chain_of_rows(self.folder, name)
            summary = own.ask(f"apply {book} {path} --timeout 60s", None)[0]
            self.assertEqual((summary["executed"] + summary["replayed"], summary["reasons"]), (6000, {}), book)
        self.assertIs(group.leader(), older)

    def test_a_client_on_a_follower_pays_through_a_leader_of_either_release(self) -> None:
        group = self.serve_cluster_of("CASBOOK_RELEASE_04", "forward = true")
        older, newer, own = group
        for host in newer, own:
            self.install(host, BUILD / "casbook")
            host.daemon.stop()
            until(lambda: host.run("health till", None).returncode == 0, host.start().daemon.said)

        async def sell(client: AsyncClient, id: str) -> None:
            await client.pay(Transfer(id, "EUR").debit("bank", 100).credit("alice", 100))
            await client.pay(Transfer.hold(f"{id}-auth", "EUR", 3600).debit("bank", 200))
            await client.pay(Transfer.capture(f"{id}-sale", "EUR", f"{id}-auth").debit("bank", 200).credit("alice", 200))
            await client.pay(Transfer.refund(f"{id}-back", "EUR", f"{id}-sale"))
            with self.assertRaises(Declined):
                await client.pay(Transfer(f"{id}-lost", "EUR").debit("bank", 100).credit("nobody", 100))

        async def sell_under_each_leader() -> None:
            async with AsyncClient("till", directory=own.shm) as client:
                for turn, leader in enumerate((older, newer, older)):
                    until(lambda: self.hand_over(group, leader), leader.daemon.said)
                    await asyncio.gather(*(sell(client, f"{turn}-{n}") for n in range(20)))

        asyncio.run(sell_under_each_leader())
        self.assertEqual(own.ask("balance till alice")[0]["available"], "60.00")

    def upgrade_forwarding_cluster(self, variable, has_long_account_ids):
        group = self.serve_cluster_of(variable, "forward = true")
        ids = []
        for upgraded in group:
            self.install(upgraded, BUILD / "casbook")
            upgraded.daemon.stop()
            upgraded.start()
            until(lambda: self.hand_over(group, upgraded), upgraded.daemon.said)
            opening = f"account open till {LONG_ID} --ledger EUR"
            if upgraded.node < 3 and not has_long_account_ids:
                until(lambda: "format_older" in upgraded.run(opening, None).stderr)
            else:
                until(lambda: upgraded.run(opening, None).returncode == 0)
            # Each host of the mixed cluster leads in turn, and takes the calls that the others forward.
            for leader in group:
                until(lambda: self.hand_over(group, leader), leader.daemon.said)
                for caller in group:
                    step = f"{upgraded.node}-{leader.node}-{caller.node}"
                    ids.append(f"{LONG_ID}-{step}")
                    for line in (f"account open till payer-{step} --ledger EUR {OVERDRAFT}",
                                 payment(ids[-1]).replace("bank", f"payer-{step}"),
                                 f"account freeze till payer-{step}"):
                        until(lambda: caller.run(line, None).returncode == 0, lambda: caller.run(line, None).stderr)
        group.run("upgrade till")
        for host in group:
            until(lambda: host.run("account list till --csv", None).stdout.count(",frozen") == len(ids))
            self.assertEqual(host.ask("balance till alice")[0]["available"], f"{len(ids)}.00")
            host.run("audit till")
        self.assertTrue(group.leader().ask(payment(ids[0]).replace("bank", "payer-1-1-1"))[0]["replayed"])

    def test_hosts_of_release_03_let_an_upgraded_host_cut_its_torn_tail(self):
        group = self.serve_cluster_of("CASBOOK_RELEASE_03")
        group.run(payment("before"))
        kill_with_equal_logs(group)
        *upgraded, _ = group
        for host in upgraded:
            self.install(host, BUILD / "casbook")
            tear_next_entry(host)
        for host in group:
            host.start()
        group.run(payment("after"))
        self.expect_paid_once(group, ["before", "after"])

    def test_release_03_and_this_one_repair_each_other_s_archive(self) -> None:
        group = self.serve_cluster_of("CASBOOK_RELEASE_03", host_keys='journal.archive = true\nscrub.every = "200ms"')
        upgraded, earlier, dead = group
        self.install(upgraded, BUILD / "casbook")
        upgraded.daemon.stop()
        upgraded.start()
        dead.daemon.end()
        living = Group([upgraded, earlier])
        living.run(payment("old"))
        for host in living:
            until(lambda: "1.00" in host.run("balance till alice", None).stdout)
            host.run("checkpoint till")
            flip_bit_at(min(host.journal.glob("archive/records-*")), 4096 + 40)
            host.daemon.await_words("event=archive_repaired")
        until(lambda: self.hand_over(living, upgraded), upgraded.daemon.said)
        living.run("cluster remove till 3")
        self.expect_paid_once(living, ["old"])

    def test_a_cluster_of_release_02_is_upgraded_host_by_host(self):
        group = self.serve_cluster_of("CASBOOK_RELEASE_02")
        ids = []
        for upgraded in group:
            self.install(upgraded, BUILD / "casbook")
            self.assertIn("daemon is from an earlier release", upgraded.run("upgrade till", 3).stderr)
            upgraded.daemon.stop()
            upgraded.start()
            # Each host of the mixed cluster leads in turn, and each other one applies its payment.
            for host in group:
                until(lambda: self.hand_over(group, host), host.daemon.said)
                if host is upgraded and host.node < 3:
                    self.assertEqual(host.ask(payment(LONG_ID), 4)[0]["outcome"], "format_older")
                ids.append(f"an-id-of-two-entries-after-{upgraded.node}-on-{host.node}")
                group.run(payment(ids[-1]))
                for reader in group:
                    until(lambda: f'"{len(ids)}.00"' in reader.run("balance till alice --json", None).stdout,
                          reader.daemon.said)
        group.run("upgrade till")
        group.run(payment(LONG_ID))
        self.expect_paid_once(group, [*ids, LONG_ID])

    def test_only_the_first_long_id_needs_the_leader_to_have_met_every_member(self):
        group = self.served_group()
        first, second, absent = group

        def restart_without_the_third():
            for host in group:
                host.daemon.end()
            for host in first, second:
                host.start()
            until(lambda: first.leads() or second.leads())

        restart_without_the_third()
        still_starting = ("not_leader", "level_unavailable")
        refusal = until(lambda: [each for host in (first, second) for each in host.ask(payment(LONG_ID), None)
                                 if each["outcome"] not in still_starting])
        self.assertEqual(refusal[0]["outcome"], "format_older")
        absent.start()
        until(lambda: group.leader().run(payment(LONG_ID), None).returncode == 0)
        restart_without_the_third()
        until(lambda: any(host.run(payment(LONG_ID + "2"), None).returncode == 0 for host in (first, second)))
        self.expect_paid_once(group, [LONG_ID, LONG_ID + "2"])


main()
