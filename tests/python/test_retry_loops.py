"""Runs the retry loops of tests/examples/pay.cc and retry_loop.c through restarts and a change of leader."""
import signal
import subprocess
from pathlib import Path

from scene import LIBRARY, ROOT, Host, Process, Scene, main, need, run, until

EXAMPLES = ROOT / "tests/examples"


class RetryLoops(Scene):
    def setUp(self) -> None:
        super().setUp()
        folder = self.make_folder("/var/tmp")
        self.commands = {}
        for compiler, standard, name in ("g++", "c++20", "pay.cc"), ("gcc", "c99", "retry_loop.c"):
            run(need(compiler), f"-std={standard}", "-Wall", "-Werror", f"-I{ROOT}/include", EXAMPLES / name, LIBRARY,
                f"-Wl,-rpath,{Path(LIBRARY).parent}", "-o", folder / compiler)
            self.commands[compiler] = [folder / compiler]

    def start_payers(self, host: Host) -> None:
        self.payers = {name: Process(self, *command, host.shm, "till", stdin=subprocess.PIPE, bufsize=0)
                       for name, command in self.commands.items()}
        for payer in self.payers.values():
            self.addCleanup(payer.stdin.close)

    def send(self, order: str) -> None:
        for name, payer in self.payers.items():
            payer.stdin.write(f"{name}-{order} bank alice 100\n".encode())

    def expect(self, pattern: str) -> None:
        for payer in self.payers.values():
            payer.expect(pattern)

    def test_they_pay_once_across_a_stalled_daemon_a_restart_and_a_resize(self) -> None:
        host = self.served_host()
        self.start_payers(host)
        host.daemon.pause()
        self.send("stalled")
        self.expect("retrying: outcome_unknown")
        host.daemon.send_signal(signal.SIGCONT)
        self.expect("-stalled paid")

        host.daemon.stop()
        self.send("resized")
        self.expect("retrying: level_unavailable")
        host.run("resize till --accounts 3000")
        host.start()
        self.expect("retrying: book_moved")
        self.expect("-resized paid")
        self.assertEqual(host.ask("balance till alice")[0]["available"], "4.00")

    def test_they_pay_once_when_their_host_becomes_the_leader(self) -> None:
        group = self.served_group()
        host = group.follower()
        until(lambda: host.run("balance till bob", None).returncode == 0)
        self.start_payers(host)
        self.send("forwarded")
        self.expect("-forwarded paid")
        self.send("elected")
        group.run(f"cluster transfer till {host.node}")
        self.expect("-elected paid")
        self.assertEqual(host.ask("balance till alice")[0]["available"], "4.00")


main()
