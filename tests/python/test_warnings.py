"""Risky settings are pointed out, and change no exit status."""
import os
import pty
import signal
import subprocess

from scene import PASSWORD, Process, Scene, main, until


def hash_password(host):
    return host.run("gateway --hash-password", input=PASSWORD).stdout.strip()


class Warnings(Scene):
    def test_health_warns_while_a_gateway_needs_no_login_over_tcp(self):
        host = self.served_host()

        def warns():
            return "without a login" in str(host.ask("health till")[0]["warnings"])

        local = Process(self, host.program, "gateway", host.config, "--listen", "none")
        local.await_words("event=gateway_ready")
        self.assertFalse(warns())
        local.stop()
        host.start_gateway("--listen", host.gateway_endpoint)
        until(warns)
        host.gateway.end()
        self.assertFalse(warns())
        users = host.folder / "users"
        users.touch(0o600)
        users.write_text(f"default {hash_password(host)} read\n")
        host.start_gateway("--listen", host.gateway_endpoint, "--users", users)
        self.assertFalse(warns())
        users.write_text("guest nopass pay\n")
        host.gateway.send_signal(signal.SIGHUP)
        until(warns)

    def test_config_get_hides_a_password_hash_only_on_a_terminal(self):
        host = self.served_host()
        user = f"{hash_password(host)} read"
        host.run(f"config set till gateway.user.shop '{user}'")
        line = "config get till gateway.user.shop"
        self.assertEqual(host.run(line).stdout, user + "\n")
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, terminal)
        with open(screen) as shown:
            for options in [], ["--json"]:
                subprocess.run([host.program, *line.split(), *options], stdout=terminal, env=host.env, check=True)
                self.assertIn("password=... read", shown.readline())


main()
