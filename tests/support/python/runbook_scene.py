"""Types the blocks of engine/docs/runbook.md on the hosts of scene.py."""
import signal
import socket

from manual import RUNBOOK
from scene import PATIENCE, Group, Host, Process, Scene, until

# What needs systemd is asked of the test, over the shell's standard input.
STAND_INS = """
systemctl() {
  [[ ${*: -1} != casbook-gateway@till ]] || return 0  # these hosts have no gateway
  [[ ${*: -1} == casbook@till ]]
  echo "$1" >&0
  read -r
}
timedatectl() { echo "$1" >&0; read -r; }
runuser() { "${@:4}"; }
"""


def manage(host: Host, verb: str) -> None:
    if verb == "set-ntp":  # the injected clock is read at the start
        del host.env["CASBOOK_CLOCK_AHEAD"]
    if verb not in ("start", "enable"):
        host.daemon.end(signal.SIGTERM)
    if verb not in ("stop", "disable"):
        host.start()


class RunbookScene(Scene):
    def type_on(self, host: Host, block: str, variables: dict[str, object]) -> Process:
        variables = {"BOOK": "till", "CONFIG": host.config, "JOURNAL": host.journal, **variables}
        ours, theirs = socket.socketpair()
        ours.settimeout(2 * PATIENCE)
        with ours, ours.makefile() as verbs:
            with theirs:
                shell = Process(self, "bash", "-euxc", STAND_INS + block, stdin=theirs,
                                env={**host.env, **{name: str(value) for name, value in variables.items()}})
            for verb in verbs:
                manage(host, verb.strip())
                ours.send(b"\n")
        shell.wait(PATIENCE)
        return shell

    def follow(self, section: str, places: dict[str, list[Host]], **variables: object) -> None:
        for place, block in RUNBOOK[section]:
            hosts = places[place]
            # A busy machine may have an election at any time. An operator would type it again too.
            may_retry = place == "the leader" or section in ("First look", "Back up")
            for host in hosts[:1] if place == "the leader" else hosts:
                outputs: list[str] = []

                def succeeds() -> bool:
                    leader = Group(hosts).leader() if may_retry and len(hosts) > 1 else host
                    shell = self.type_on(leader if place == "the leader" else host, block, variables)
                    outputs.append(shell.said())
                    # A removal whose answer was lost may have been done.
                    return shell.returncode == 0 or (len(outputs) > 1 and "expected a member" in outputs[-1])

                self.assertTrue(until(succeeds, outputs.pop) if may_retry else succeeds(), outputs[-1])
