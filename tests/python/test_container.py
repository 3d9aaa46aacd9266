"""scripts/package/container without Docker: its files parse, and their commands run under its limits."""
import errno
import json
import os
import signal
import struct
from pathlib import Path
from typing import Any

from manual import read_sections
from scene import BUILD, PATIENCE, ROOT, Group, Host, Process, Scene, main, need, open_accounts, payment, run, until

FOLDER = ROOT / "scripts/package/container"
RECIPE = [line.split(" ", 1) for line in (FOLDER / "Dockerfile").read_text().replace("\\\n", "").splitlines()
          if line and not line.startswith("#")]
IMAGE = {instruction: rest for instruction, rest in RECIPE}

# For seccomp: load the call's number; 425 to 427 are io_uring's, and get EPERM; allow the others.
NO_IO_URING = struct.pack("=" + "HBBI" * 5, 0x20, 0, 0, 0, 0x35, 0, 2, 425, 0x25, 1, 0, 427,
                          0x06, 0, 0, 0x50000 | errno.EPERM, 0x06, 0, 0, 0x7FFF0000)


def record_docker_calls(block_number: int) -> list[list[str]]:
    """Runs a block of engine/docs/install.md with a stand-in for docker."""
    block = read_sections("engine/docs/install.md")["Containers"][block_number]
    printed = run(need("bash"), "-euc", f'PATH=/nonexistent; docker() {{ echo "$@"; }}\n{block}', cwd=ROOT).stdout
    return [line.split() for line in printed.splitlines()]


def find_runtime() -> str:
    """Returns the C++ runtime, which the package carries beside the command."""
    return run(need("c++"), "-print-file-name=libstdc++.so.6").stdout.strip()


class Container(Host):
    """Its /dev/shm is shared with the test's commands, as by --ipc."""

    def __init__(self, scene: Scene, service: dict[str, Any], volumes: Path) -> None:
        super().__init__(scene)
        self.service, self.volumes = service, volumes
        run("mount", "-t", "tmpfs", "-o", f"size={service.get('shm_size', '64m')}", "tmpfs", self.shm)
        scene.addCleanup(run, "umount", "--lazy", self.shm)

    def start(self) -> "Container":
        self.clear_shm()
        uid, gid = IMAGE["USER"].split(":")
        words: list[object] = [need("bwrap"), "--unshare-user", "--uid", uid, "--gid", gid, "--cap-drop", "ALL",
                               "--unshare-pid", "--as-pid-1", "--die-with-parent", "--seccomp", 0,
                               "--proc", "/proc", "--dev", "/dev", "--bind", self.shm, "/dev/shm",
                               "--ro-bind", BUILD / "casbook", "/opt/bin/casbook",
                               "--ro-bind", find_runtime(), "/opt/lib/casbook/libstdc++.so.6",
                               "--ro-bind", FOLDER / "till.toml", "/etc/casbook/till.toml"]
        for folder in "/usr", "/bin", "/lib", "/lib64":
            words += ["--ro-bind-try", folder, folder]
        for folder in self.service.get("tmpfs", []):
            words += ["--tmpfs", folder]
        for name, inside, mode in (volume.split(":") for volume in self.service["volumes"]):
            (self.volumes / name).mkdir(exist_ok=True)
            words += ["--ro-bind" if mode == "ro" else "--bind", self.volumes / name, inside]
        command = [word.replace("$$", "$") for word in self.service["entrypoint"] + self.service["command"]]
        (self.folder / "filter").write_bytes(NO_IO_URING)
        with (self.folder / "filter").open() as rules:
            self.daemon = Process(self.scene, *words, "--remount-ro", "/", *command, stdin=rules,
                                  env={"PATH": "/opt/bin:/usr/bin:/bin", **self.service.get("environment", {})})
        return self

    def run_once(self, command: list[str]) -> None:
        """Runs another command than the service's, as `docker run --rm` does."""
        usual, self.service = self.service, {**self.service, "command": command}
        self.scene.assertEqual(self.start().daemon.wait(PATIENCE), 0, self.daemon.said())
        self.service = usual

    def stop(self, by: int) -> int:
        first, = run("pgrep", "--parent", self.daemon.pid).stdout.split()
        os.kill(int(first), by)
        return self.daemon.wait(PATIENCE)


class Containers(Scene):
    def ran_in_namespaces(self) -> bool:
        need("pgrep")
        if run(need("bwrap"), "--unshare-all", "--ro-bind", "/", "/", "--proc", "/proc", "true", code=None).returncode:
            self.skipTest("bwrap gets no namespaces")
        return super().ran_in_namespaces()

    def test_the_recipe_parses(self) -> None:
        for instruction, rest in RECIPE:
            self.assertIn(instruction, "FROM WORKDIR COPY RUN USER VOLUME EXPOSE HEALTHCHECK ENTRYPOINT CMD".split())
            if instruction == "RUN":
                run("sh", "-nc", rest)
            if instruction == "COPY" and not rest.startswith("--from=build "):
                self.assertTrue((ROOT / rest.split()[0]).exists(), rest)
        self.assertRegex(IMAGE["FROM"] + " " + IMAGE["USER"], r"^debian:\d+-slim [1-9]")

    def test_the_image_serves_stops_and_recovers(self) -> None:
        if self.ran_in_namespaces():
            return
        build, first, start, wait, client = record_docker_calls(0)
        options = dict(zip(start, start[1:]))
        self.assertEqual(build, ["build", "-f", str((FOLDER / "Dockerfile").relative_to(ROOT)), "-t", start[-1], "."])
        self.assertEqual(options["-v"].split(":")[1], IMAGE["VOLUME"])
        self.assertIn(options["-p"].split(":")[-1], IMAGE["EXPOSE"].split())
        self.assertEqual(wait[:2], ["exec", options["--name"]])
        self.assertEqual(client[:5], ["run", "--rm", "--ipc", f"container:{options['--name']}", start[-1]])
        service = {"entrypoint": json.loads(IMAGE["ENTRYPOINT"]), "command": json.loads(IMAGE["CMD"]),
                   "volumes": [options["-v"] + ":rw"], "shm_size": options["--shm-size"]}
        container = Container(self, service, self.make_folder("/var/tmp"))
        self.assertEqual(container.start().daemon.wait(PATIENCE), 3)
        self.assertEqual(first[:5], ["run", "--rm", "-v", options["-v"], start[-1]])
        container.run_once(first[5:])
        container.start().daemon.await_words("event=serving")
        run(*wait[2:], env=container.env)
        run(*service["entrypoint"], *client[5:], env=container.env)
        open_accounts(container)
        container.run(payment(1))
        container.daemon.await_words("io_uring_refused")
        accounts = " ".join(f"customer-{number}" for number in range(12000))  # more than it begins with
        container.run(f"account open till {accounts} --ledger EUR --min-available none")
        container.daemon.await_words("table_growing")
        run(*json.loads(IMAGE["HEALTHCHECK"].split(" CMD ")[1]), env=container.env)
        container.stop(signal.SIGKILL)
        container.start().daemon.await_words("event=serving")
        self.assertTrue(container.ask(payment(1))[0]["replayed"])
        self.assertEqual(container.stop(signal.SIGTERM), 0, container.daemon.said())

    def test_the_three_hosts_of_the_compose_file_outlive_their_leader(self) -> None:
        """They share one network here, so only the first gets the port of the metrics."""
        compose = need("docker-compose")
        if self.ran_in_namespaces():
            return
        import yaml  # which docker-compose brings
        services = yaml.safe_load(run(compose, "-f", FOLDER / "compose.yaml", "config").stdout)["services"]
        volumes = self.make_folder("/var/tmp")
        key = Container(self, services.pop("key"), volumes)
        for _ in range(2):
            self.assertEqual(key.start().daemon.wait(PATIENCE), 0, key.daemon.said())
        for service in services.values():
            run(need("ip", "/sbin/ip"), "address", "add", service["networks"]["group"]["ipv4_address"], "dev", "lo")
        group = Group(Container(self, service, volumes) for service in services.values())
        calls = record_docker_calls(1)
        for name, host, call in zip(services, group, calls):
            self.assertEqual(call[:4], ["compose", "run", "--rm", name])
            assert isinstance(host, Container)
            host.run_once(call[4:])
        for host in group:
            host.start().daemon.await_words("event=started")
        open_accounts(group)
        up, *commands = calls[len(services):]
        self.assertEqual(up, ["compose", "up", "-d"])
        for command in commands:
            self.assertEqual(command[:2], ["compose", "exec"])
            host = dict(zip(services, group))[command[2]]
            until(lambda: run(*command[3:], env=host.env, code=None).returncode == 0, host.daemon.said)
        group.run(payment(1))
        former = group.leader()
        assert isinstance(former, Container)
        former.stop(signal.SIGKILL)
        group.run(payment(2))
        former.start()
        until(lambda: former.ask("balance till alice", None)[0].get("available") == "2.00", former.daemon.said)
        self.assertNotIn("room_for", former.daemon.said())


main()
