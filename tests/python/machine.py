"""A machine on which casbook is installed: namespaces with their own /etc, /var/lib, /dev/shm and users."""
import json

from scene import BUILD, ROOT, Process, need, run

PATH = "/run/bin:/usr/local/bin:/usr/sbin:/usr/bin"
SET_UP = r"""
cp -a /etc "$1/etc"
mount --bind "$1/etc" /etc
rm -rf /etc/casbook
sed -i -E '/^(casbook|ann):/d' /etc/passwd /etc/group
printf 'casbook:x:64740:64740::/var/lib/casbook:\nann:x:64741:64741::/home/ann:\n' >>/etc/passwd
printf 'casbook:x:64740:\nann:x:64741:\n' >>/etc/group
mount -t tmpfs tmpfs /run
mkdir -p /run/bin /run/shared /run/systemd/system
cp "$2"/casbook "$2"/casbook-gateway "$1/systemctl" /run/bin
chmod 755 /run/bin/*
mount --bind "$3" /run/shared
mkdir "$1"/{lib,home,srv}
install -d -o ann -g ann "$1/home/ann"
mount --bind "$1/home" /home
mount --bind "$1/srv" /srv
mount --bind "$1/lib" /var/lib
mount -t tmpfs tmpfs /dev/shm
ip link set lo up
echo ready
while sleep 1; do :; done
"""

# Does what casbook@.service says: it runs the daemon as the user casbook.
SYSTEMCTL = r"""#!/bin/bash -eu
book=${*: -1}
book=${book#casbook@}
pid=$(cat /run/$book.pid 2>/dev/null || true)
[[ $1 != reload ]] || exec bash -c "kill -HUP $pid"
while [[ -n $pid ]] && kill $pid 2>/dev/null; do sleep 0.1; done
rm -f /run/$book.pid
[[ $1 != stop ]] || exit 0
[[ -d /var/lib/casbook ]] || install -d -o casbook -g casbook -m 0750 /var/lib/casbook
said=$(setpriv --reuid=casbook --regid=casbook --init-groups casbook serve /etc/casbook/$book.toml --background)
awk '$1 == "pid" { print $2 }' <<<"$said" >/run/$book.pid
"""

INSTALL = r"""
mount -t tmpfs -o mode=755 tmpfs /usr/local
"$CMAKE" --install "$BUILD" --prefix /usr/local
ldconfig
rm /run/bin/casbook*
modules=$(python3 -c 'import site; print(site.getsitepackages()[0])')
mkdir -p "$modules"
cp -r "$PACKAGE" "$modules"
"""


class Machine:
    """The machines of one test share a network, and the directory /run/shared."""

    def __init__(self, scene, neighbour=None):
        unshare = [need("unshare"), "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
        if run(*unshare, "--net", "true", code=None).returncode != 0:
            scene.skipTest("users and namespaces of its own need root")
        need("ip", "/sbin/ip")
        folder = scene.make_folder("/var/tmp")  # a journal has to be on a disk
        (folder / "systemctl").write_text(SYSTEMCTL)
        self.shared = neighbour.shared if neighbour else scene.make_folder("/var/tmp")
        self.shared.chmod(0o1777)
        network = ["nsenter", f"--net=/proc/{neighbour.holder.pid}/ns/net"] if neighbour else ["unshare", "--net"]
        self.holder = Process(scene, *network, *unshare, "bash", "-ec", SET_UP, "set-up", folder, BUILD, self.shared)
        self.holder.await_words("ready")

    def install(self):
        """Installs the whole product in /usr/local, with the headers and the Python package."""
        self.type(INSTALL, BUILD=str(BUILD), CMAKE=need("cmake"), PACKAGE=str(ROOT / "engine/bindings/python/casbook"))

    def type(self, script, user="root", code=0, **variables):
        """Runs a shell script in the user's home directory, or as root in /run/shared."""
        spaces = f"/proc/{self.holder.pid}/ns"
        start = "cd /run/shared" if user == "root" else "cd /home/ann" if user == "ann" else "cd /"
        return run("nsenter", f"--mount={spaces}/mnt", f"--pid={spaces}/pid_for_children", f"--net={spaces}/net",
                   "setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "bash", "-euc",
                   f"{start}\n{script}", code=code, env={"PATH": PATH, **variables})

    def ask(self, line, **options):
        """Runs `casbook LINE --json`, and returns its first object."""
        return json.loads(self.type(f"casbook {line} --json", **options).stdout.splitlines()[0])

    def log(self):
        return self.type("cat /var/lib/casbook/*.log", code=None).stdout
