"""What a daemon waits for at its start, and `serve --background`."""
import os
import signal
import time

from scene import Group, Host, Scene, main, run, until


class Start(Scene):
    def test_a_node_waits_for_its_address(self):
        if self.ran_in_namespaces():
            return
        group = Group(Host(self, node) for node in (1, 2, 3))
        late = group[0]
        late.address = "192.0.2.1"
        group.configure()
        self.assertIn("does not have that address", late.run(f"serve --check {late.config}", 3).stderr)
        late.start().daemon.await_words("event=address_missing")
        self.assertEqual(late.daemon.stop(), 0)
        self.assertFalse((late.journal / "state").exists(), "the directory is not bound to a node yet")

        said, = late.ask(f"serve {late.config} --background")
        self.assertEqual([trouble["name"] for trouble in said["troubles"]], ["address_missing"])
        os.kill(said["pid"], signal.SIGKILL)
        until(lambda: "already_served" not in late.run(f"journal cut-tail {late.journal}", None).stderr)

        late.start().daemon.await_words("event=address_missing")
        run("ip", "address", "add", "192.0.2.1/32", "dev", "lo")
        late.daemon.await_words("event=started")

    def test_a_series_of_failures_is_slowed_down(self):
        host = Host(self)
        starts = host.folder / "starts"
        host.env["CASBOOK_START_COUNT"] = str(starts)
        for _ in range(20):
            host.start().daemon.end()
        waiting = host.launch()
        waiting.await_words("event=restarting_too_often")
        self.assertNotIn("event=serving", waiting.said())
        self.assertEqual(waiting.stop(), 0)
        host.start().daemon.end()  # an operator's restart is immediate

        starts.write_text(f"500 {int(time.monotonic()) - 601}")
        host.start()  # and so is the start after a long run
        self.assertEqual(starts.read_text().split()[0], "1")

    def test_background_returns_when_the_book_is_served_or_says_why_not(self):
        host = Host(self)
        said, = host.ask(f"serve {host.config} --background")
        self.addCleanup(run, "bash", "-c", f"kill -KILL {said['pid']}", code=None)
        host.run("health till")
        self.assertIn("already_served", host.run(f"serve {host.config} --background", 3).stderr)
        os.kill(said["pid"], signal.SIGTERM)
        until(lambda: host.ask("status till")[0]["journal"]["state"] == "stopped")
        with open(said["log"]) as log:
            self.assertIn("event=serving", log.read())


main()
