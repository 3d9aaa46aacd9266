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
cp "$2"/casbook "$2"/casbook-{gateway,tls} "$1/systemctl" /run/bin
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

# Does what the units say: it runs the daemon and the gateway as the user casbook.
SYSTEMCTL = r"""#!/bin/bash -eu
as_service=(setpriv --reuid=casbook --regid=casbook --init-groups)
for unit in "${@:2}"; do
  [[ $unit != --* ]] || continue
  config=/etc/casbook/${unit#*@}.toml
  pid=$(cat /run/$unit.pid 2>/dev/null || true)
  kill -0 $pid 2>/dev/null || pid=
  case $1 in
    reload) kill -HUP $pid; continue ;;
    try-restart) [[ -n $pid ]] || continue ;;
    enable) [[ $2 == --now && -z $pid ]] || continue ;;
    start) [[ -z $pid ]] || continue ;;
    stop | disable | restart) ;;
    *) exit 2 ;;
  esac
  while [[ -n $pid ]] && kill $pid 2>/dev/null; do sleep 0.1; done
  rm -f /run/$unit.pid
  [[ $1 != stop && $1 != disable ]] || continue
  if [[ $unit == casbook-gateway@* ]]; then
    : >/run/$unit.log
    "${as_service[@]}" casbook gateway $config </dev/null >>/run/$unit.log 2>&1 &
    echo $! >/run/$unit.pid
    until grep -q gateway_ready /run/$unit.log; do
      kill -0 $! || { cat /run/$unit.log >&2; exit 1; }
      sleep 0.05
    done
  else
    [[ $unit == casbook@* ]]
    [[ -d /var/lib/casbook ]] || install -d -o casbook -g casbook -m 0750 /var/lib/casbook
    said=$("${as_service[@]}" casbook serve $config --background)
    awk '$1 == "pid" { print $2 }' <<<"$said" >/run/$unit.pid
  fi
done
"""

# Copies between the machines of connect_machines(), through the directory that they share.
SCP = r"""#!/bin/bash -eu
words=()
for word in "$@"; do
  if [[ $word =~ ^root@([0-9.]+):(.*) ]]; then
    path=${BASH_REMATCH[2]}
    [[ $path == /* ]] || path=/root/$path
    word=/run/shared/${BASH_REMATCH[1]}$path
  fi
  words+=("$word")
done
exec cp "${words[@]}"
"""

# Gives a machine its address, and lets SCP reach its /srv and root's directory.
CONNECT = r"""
ip address add $ADDRESS/24 dev eth0
ip link set eth0 up
mkdir -p $ADDRESS/{root,srv}
mount --bind $ADDRESS/srv /srv
printf %s "$SCP" >/run/bin/scp
chmod 755 /run/bin/scp
"""

# The compilers and CMake may be in /usr/local, which begins empty here.
INSTALL = r"""
mkdir /run/local
mount --bind -o ro /usr/local /run/local
for compiler in /run/local/bin/{gcc,g++}; do
  [[ ! -e $compiler ]] || ln -s "$compiler" /run/bin
done
mount -t tmpfs -o mode=755 tmpfs /usr/local
"${CMAKE/#\/usr\/local\//\/run\/local\/}" --install "$BUILD" --prefix /usr/local
ldconfig
rm /run/bin/casbook*
modules=$(python3 -c 'import site; print(site.getsitepackages()[0])')
mkdir -p "$modules"
cp -r "$PACKAGE" "$modules"
"""


class Machine:
    """The machines of one test share the directory /run/shared, and by default one network namespace."""

    def __init__(self, scene, neighbour=None, has_own_network=False):
        unshare = [need("unshare"), "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
        if run(*unshare, "--net", "true", code=None).returncode != 0:
            scene.skipTest("users and namespaces of its own need root")
        need("ip", "/sbin/ip")
        folder = scene.make_folder("/var/tmp")  # a journal has to be on a disk
        (folder / "systemctl").write_text(SYSTEMCTL)
        self.shared = neighbour.shared if neighbour else scene.make_folder("/var/tmp")
        self.shared.chmod(0o1777)
        self.address = "127.0.0.1"
        self.root_directory = "/run/shared"
        network = ["unshare", "--net"]
        if neighbour and not has_own_network:
            network = ["nsenter", f"--net=/proc/{neighbour.holder.pid}/ns/net"]
        self.holder = Process(scene, *network, *unshare, "bash", "-ec", SET_UP, "set-up", folder, BUILD, self.shared)
        self.holder.await_words("ready")

    def install(self):
        """Installs the whole product in /usr/local, with the headers and the Python package."""
        self.type(INSTALL, BUILD=str(BUILD), CMAKE=need("cmake"), PACKAGE=str(ROOT / "engine/bindings/python/casbook"))

    def type(self, script, user="root", code=0, **variables):
        """Runs a shell script in the user's home directory, or as root in `root_directory`."""
        spaces = f"/proc/{self.holder.pid}/ns"
        start = f"cd {self.root_directory}" if user == "root" else "cd /home/ann" if user == "ann" else "cd /"
        return run("nsenter", f"--mount={spaces}/mnt", f"--pid={spaces}/pid_for_children", f"--net={spaces}/net",
                   "setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "bash", "-euc",
                   f"{start}\n{script}", code=code, env={"PATH": PATH, **variables})

    def ask(self, line, **options):
        """Runs `casbook LINE --json`, and returns its first object."""
        return json.loads(self.type(f"casbook {line} --json", **options).stdout.splitlines()[0])

    def log(self):
        return self.type("cat /var/lib/casbook/*.log", code=None).stdout


def connect_machines(scene, count):
    """Returns machines with the addresses 10.0.0.1, 10.0.0.2 and so on, on a bridge that only they can reach."""
    machines = [first := Machine(scene)]
    machines += [Machine(scene, first, has_own_network=True) for _ in range(count - 1)]
    in_first = ["nsenter", f"--net=/proc/{first.holder.pid}/ns/net", need("ip", "/sbin/ip"), "link"]
    run(*in_first, "add", "switch", "up", "type", "bridge")
    for number, machine in enumerate(machines, 1):
        run(*in_first, "add", f"port{number}", "type", "veth", "peer", "name", "eth0", "netns", machine.holder.pid)
        run(*in_first, "set", f"port{number}", "master", "switch", "up")
        machine.address = f"10.0.0.{number}"
        machine.type(CONNECT, ADDRESS=machine.address, SCP=SCP)
        machine.root_directory = f"/run/shared/{machine.address}/root"
    return machines
