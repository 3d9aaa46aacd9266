"""The command opens, limits, freezes and closes accounts by the rules of a payment.

tests/interfaces/sessions.py shows the same of a session.
"""
import json
import signal

from scene import Scene, main

COMMANDS = ["ledger open till USD --scale 2", "account open till carol dave --ledger EUR",
            "account set till bank --min-available -5", "account freeze till alice",
            "account unfreeze till alice --credits", "account close till bob", "account reopen till bob"]


class OneHost(Scene):
    def setUp(self):
        super().setUp()
        self.host = self.served_host()

    def test_without_the_daemon_nothing_is_changed(self):
        self.host.daemon.end(signal.SIGKILL)
        accounts = self.host.ask("account list till --memory")
        for line in COMMANDS:
            self.assertEqual(self.host.ask(line, 4)[0]["outcome"], "level_unavailable", line)
        self.assertEqual(self.host.ask("account list till --memory"), accounts)

    def test_the_command_reports_its_level(self):
        for line in COMMANDS:
            self.assertEqual({each["level"] for each in self.host.ask(line + " --timeout 50s")}, {"durable"}, line)
        self.host.daemon.end(signal.SIGKILL)
        self.host.run("account freeze till bob --memory")
        for line in COMMANDS:
            done = self.host.run(line + " --memory --json")
            self.assertEqual(json.loads(done.stdout.splitlines()[0])["level"], "memory", line)


if __name__ == "__main__":
    main()
