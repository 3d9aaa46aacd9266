"""casbook config: settings over the life of a book and of a group. The table: unit/core/settings_table.cc."""
import signal

from scene import Host, Scene, main, until


def values(host: Host, line: str = "config show till") -> list[str]:
    return [f"{each['key']}={each['value']}" for each in host.ask(line)]


class Config(Scene):
    def test_settings_and_their_history_outlive_memory_checkpoint_resize_and_restore(self) -> None:
        host = self.served_host()
        host.run("config set till rate.EUR.CZK=24.3 'app.note=a = [b,c]' app.gone=")
        host.run("checkpoint till")
        host.run("config set till rate.EUR.CZK 24.315")
        host.run("config unset till app.gone")
        history = host.ask("config history till")
        self.assertEqual(values(host, "config history till app.gone"), ["app.gone=", "app.gone=None"])
        host.daemon.end()
        self.assertIn("level_unavailable", host.run("config set till app.x=1", 4).stderr)
        (host.shm / "casbook.till").unlink()
        self.assertEqual(host.start().ask("config history till"), history)
        host.daemon.end(signal.SIGTERM)
        host.run("resize till --ledgers 9 --accounts 3000")
        host.start().run(f"backup till {host.folder}/backup")
        restored = Host(self)
        restored.run(f"restore {host.folder}/backup --dir {restored.journal}")
        self.assertEqual(restored.start().ask("config history till"), history)
        self.assertEqual(values(restored), ["app.note=a = [b,c]", "rate.EUR.CZK=24.315"])
        restored.run("fsck till")

    def test_the_journal_has_what_the_table_has_dropped(self) -> None:
        host = self.served_host()
        sent = [f"rate.{name}={step}" for step in range(3) for name in "abcdefgh"]
        for first in 0, 8, 16:
            host.run("config set till " + " ".join(sent[first:first + 8]))
        self.assertEqual(values(host, "config history till"), sent[8:])
        self.assertEqual(values(host, "config history till --all"), sent)

    def test_a_change_is_in_effect_at_once(self) -> None:
        host = self.served_host()
        with host.open_client() as client:
            self.assertNotIn("rate.fee", client.read_settings())
            self.assertIn("setting_missing", host.run("config get till rate.fee", 1).stderr)
            host.run("config set till rate.fee=0.029 lease.ttl=2h lease.wait=1ms lease.grace=0s")
            self.assertEqual(client.read_settings()["rate.fee"], "0.029")
        self.assertIn("settings_changed", host.run("config set till rate.fee=1 --if-position 0", 1).stderr)
        self.assertEqual(host.run("config get till rate.fee").stdout, "0.029\n")
        self.assertGreater(host.ask("lease acquire till job")[0]["remaining_seconds"], 7000)
        self.assertLessEqual(host.ask("lease acquire till other --ttl 1m")[0]["remaining_seconds"], 60)
        self.assertIn("wait_timeout", host.run("lease run till job -- true", 125).stderr)
        self.assertEqual(host.ask("lease revoke till job")[0]["taken"], 1)

    def test_all_hosts_have_the_same_settings_after_a_resize_and_a_failover(self) -> None:
        group = self.served_group()
        group.run("config set till rate.fee=1")
        group.run("resize till --ledgers 5")
        group.run("config set till rate.fee=2")
        (former := group.leader()).daemon.end()
        group.run("config set till rate.fee=3")
        former.start()
        history = group.leader().ask("config history till")
        self.assertEqual([each["value"] for each in history], ["1", "2", "3"])
        for host in group:
            until(lambda: host.ask("config history till", None) == history, host.daemon.said)
            self.assertNotIn("config_differs", host.daemon.said())

    def test_a_file_that_differs_is_named_on_both_sides_until_it_is_corrected(self) -> None:
        group = self.served_group()
        odd = group.follower()
        other = group[odd.node % 3]
        agreed = odd.config.read_text()
        odd.configure('heartbeat = "50ms"')
        odd.daemon.end()
        odd.start().daemon.await_words("cluster.heartbeat is 30ms there and 50ms here")
        other.daemon.await_words(f"event=config_differs node={odd.node}")
        until(lambda: "cluster.heartbeat is 50ms there" in other.run("cluster status till", None).stdout)
        odd.config.write_text(agreed)
        odd.daemon.end()
        odd.start().daemon.await_words("event=serving")
        until(lambda: f"node {odd.node} differs" not in other.get("/healthz") and "silent" not in other.get("/healthz"))


main()
