"""A host: an address, folders and a configuration for one book, with a daemon and a gateway."""
import json
import os
import shlex
import subprocess
from pathlib import Path
from typing import Any, Sequence, TypeVar

from .addresses import DAEMON_PORT, GATEWAY_PORT, own_address
from .gateway_access import complete_access
from .process import Process, run
from .workspace import Owner, make_folder

H = TypeVar("H", bound="Host")


class Gateway(Process):
    """Runs `casbook gateway`, and is ready for clients when the constructor returns."""

    def __init__(self, owner: Owner, program: Path, *arguments: object) -> None:
        super().__init__(owner, program, "gateway", *complete_access(owner, arguments))
        self.await_words("event=gateway_ready")
        ip, port = self.expect(r'event=listening address="?([\d.]+):(\d+)')
        self.address: tuple[str, int] = (ip, int(port))
        self.endpoint = f"{ip}:{port}"


class Host:
    """`shm` holds the arena. `folder` holds the configuration and the journal, on the owner's file system."""

    daemon: Process
    gateway: Gateway
    gateway_class = Gateway

    def __init__(self, owner: Owner, program: Path, book: str, node: int = 0) -> None:
        """`node` is the host's id in its cluster, or 0 if it has no cluster."""
        self.owner = owner
        self.book = book
        self.node = node
        self.address = own_address()
        self.gateway_endpoint = f"{self.address}:{GATEWAY_PORT}"
        self.folder = make_folder(owner, owner.folder.parent)
        self.shm = make_folder(owner, "/dev/shm")
        self.config = self.folder / f"{book}.toml"
        self.journal = self.folder / "journal"
        self.witness = self.folder / f"{book}.served"
        self._is_formatted = False
        self.env = {**os.environ, "CASBOOK_DIR": str(self.shm)}
        self.use_program(program)
        self.configure(f'book = "{book}"')
        self.configure_table("arena", directory=str(self.shm))
        self.configure_table("journal", directory=str(self.journal))

    def use_program(self, program: Path) -> None:
        """Uses that program from the next command or start on."""
        self.program = program  # of the daemon and the gateway; commands are looked up in env["PATH"]
        self.env["PATH"] = f"{program.parent}:{os.environ['PATH']}"
        self._command = program.name

    def configure(self, lines: str) -> None:
        """Appends TOML. After configure_group(), the lines belong to the table [cluster]."""
        with self.config.open("a") as file:
            file.writelines(line.strip() + "\n" for line in lines.splitlines())

    def configure_table(self, table: str, **values: str | int) -> None:
        """Appends one dotted key for each value. Call it before configure_group()."""
        for key, value in values.items():
            self.configure(f"{table}.{key} = {json.dumps(value, ensure_ascii=False)}")

    def configure_group(self, hosts: Sequence["Host"], name: str = "", election_timeout: str = "600ms") -> None:
        """Makes it a member of the cluster of these hosts. All clusters of one owner share a key.

        It sends no multicast, because all clusters of this machine would receive each other's entries.
        """
        key = self.owner.folder / "key"
        if not key.exists():
            self.run(f"cluster keygen {shlex.quote(str(key))}")
        nodes = ", ".join(f'{{id = {host.node}, address = "{host.address}:{DAEMON_PORT}"}}' for host in hosts)
        self.configure(f"""[cluster]
            id = "{name or self.book}"
            node = {self.node}
            nodes = [{nodes}]
            key_file = "{key}"
            mode = "unicast"
            election_timeout = "{election_timeout}" """)

    def format(self, *options: str) -> None:
        """Lets the daemon begin a book. A failure is left for the daemon to report.

        The command also fails where none is needed: on a journal and on a joining host.
        """
        self._is_formatted |= run(self.program, "format", self.config, *options, code=None, env=self.env).returncode == 0

    def format_once(self) -> None:
        """Formats a host that has neither been formatted nor served."""
        if not self._is_formatted and not hasattr(self, "daemon") and not (self.journal / "state").exists():
            self.format()

    def launch(self, *wrapper: object) -> Process:
        """Starts the daemon without waiting. `wrapper` is a command that executes it, such as strace."""
        self.format_once()
        self.daemon = Process(self.owner, *wrapper, self.program, "serve", self.config, env=self.env)
        return self.daemon

    def start(self: H) -> H:
        """Starts the daemon. Waits until it serves only if it has no cluster, because a member needs the others."""
        self.launch()
        if not self.node:
            self.daemon.await_words("event=serving")
        return self

    def start_gateway(self, *options: object) -> Gateway:
        """Starts a gateway with the host's configuration. A member of a cluster must have been started before."""
        if self.node:
            self.daemon.expect("event=(serving|started)")  # the book exists from then on
        self.gateway = self.gateway_class(self.owner, self.program, self.config, *options)
        return self.gateway

    def kill(self) -> None:
        """Kills the daemon and the gateway."""
        self.daemon.end()
        self.gateway.end()

    def clear_shm(self) -> None:
        """Deletes everything in shared memory, as a reboot does."""
        for file in self.shm.iterdir():
            file.unlink()

    def reboot(self: H) -> H:
        """Kills the daemon, deletes shared memory, and starts the daemon again."""
        self.daemon.end()
        self.clear_shm()
        return self.start()

    def spawn(self, line: str, **options: Any) -> Process:
        """Starts the command `casbook LINE` on this host."""
        return Process(self.owner, self._command, *shlex.split(line), env=self.env, **options)

    def run(self, line: str, code: int | None = 0, **options: Any) -> "subprocess.CompletedProcess[str]":
        """Runs the command `casbook LINE` on this host."""
        if line.startswith("serve ") and str(self.config) in line:
            self.format_once()
        return run(self._command, *shlex.split(line), code=code, env=self.env, **options)

    def ask(self, line: str, code: int | None = 0) -> list[Any]:
        """Runs a command with --json, and returns one value for each line that it prints."""
        return [json.loads(each) for each in self.run(line + " --json", code).stdout.splitlines()]

    def leads(self) -> bool:
        answers = self.ask(f"cluster status {self.book}", None)
        status = answers[0].get("cluster") if answers else None
        return bool(status and status["leads"] and self.daemon.poll() is None)
