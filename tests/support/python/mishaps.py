"""What can happen to the disks and the clock of a host."""
import contextlib
import shutil
import time
from datetime import datetime, timezone
from pathlib import Path

from scene import BUILD, Host, Scene, run

DAY_MS = 86_400_000


def note_time() -> str:
    """Returns a time that is later than all records so far, and earlier than the next ones."""
    time.sleep(0.03)
    moment = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
    time.sleep(0.03)
    return moment


def run_with_wrong_clock(host: Host, ahead_ms: int, line: str) -> None:
    run(BUILD / "tests/casbook-instrumented", *line.split(), env={**host.env, "CASBOOK_CLOCK_AHEAD": str(ahead_ms)})


def cut_power(host: Host) -> None:
    host.daemon.end()
    host.clear_shm()


def ruin_checkpoints(host: Host) -> None:
    for checkpoint in host.journal.glob("checkpoint-*"):
        checkpoint.write_bytes(bytes(4096))


def take_snapshot(host: Host) -> Path:
    """Copies the journal between two runs of the daemon."""
    host.daemon.stop()
    snapshot = host.scene.make_folder("/dev/shm") / "snapshot"
    shutil.copytree(host.journal, snapshot)
    host.reboot()
    return snapshot


def roll_back(host: Host, snapshot: Path) -> None:
    """Returns the whole machine to the snapshot, so that its witness cannot tell."""
    cut_power(host)
    host.witness.unlink()
    shutil.rmtree(host.journal)
    shutil.move(snapshot, host.journal)
    host.start()


def mount_disk(scene: Scene, folder: Path, size: str) -> None:
    """Keeps the folder's files. It needs Scene.ran_in_namespaces()."""
    files = {path: path.read_bytes() for path in folder.iterdir()}
    run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", folder)
    scene.addCleanup(run, "umount", "--lazy", folder)
    for path, content in files.items():
        path.write_bytes(content)


def fill_disk(folder: Path) -> Path:
    """Returns the file that takes the room."""
    filler = folder / "filler"
    with contextlib.suppress(OSError), filler.open("ab", buffering=0) as file:
        while file.write(bytes(1 << 20)):
            continue
    return filler
