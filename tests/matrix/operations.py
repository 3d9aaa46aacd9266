"""The operations that rebuild or move a book.

To add one, subclass Operation, list it in OPERATIONS, and name it in scenarios.txt.
run() does to the deployment what the runbook says, and tells the model what may be lost.
"""
import re
import time
from datetime import datetime, timezone
from pathlib import Path
from typing import NamedTuple

from scene import until

from model import Model, Request, transfer
from stored import Stored
from trial import Trial


class Operation:
    name: str
    is_drawn = True  # for random chains

    def applies_to(self, trial: Trial) -> bool:
        return not is_degraded(trial)

    def run(self, trial: Trial) -> None:
        raise NotImplementedError


def is_degraded(trial: Trial) -> bool:
    return trial.deployment.is_cluster and bool(trial.deployment.lost_hosts)


class Upgrade(Operation):
    """Starts this release's daemon on what an earlier release stored."""

    name = "upgrade"

    def applies_to(self, trial: Trial) -> bool:
        return isinstance(trial.deployment, Stored) and trial.step == 0

    def run(self, trial: Trial) -> None:
        trial.deployment.fill(trial.model)
        trial.deployment.start(trial.deployment.hosts)


class Restart(Operation):
    """All daemons get SIGTERM. A single host takes a checkpoint then."""

    name = "restart"

    def run(self, trial: Trial) -> None:
        for host in trial.deployment.hosts:
            host.stop()
        trial.deployment.start(trial.deployment.hosts)


class Kill(Operation):
    name = "kill"

    def run(self, trial: Trial) -> None:
        for host in trial.deployment.hosts:
            host.daemon.end()
        trial.deployment.start(trial.deployment.hosts)


class Reboot(Operation):
    name = "reboot"

    def run(self, trial: Trial) -> None:
        for host in trial.deployment.hosts:
            host.lose_memory()
        trial.deployment.start(trial.deployment.hosts)


class Resize(Operation):
    """Changes the size of every table, so that every cell gets another number."""

    name = "resize"

    def run(self, trial: Trial) -> None:
        more = trial.step + 1
        self.resize(trial, 2000 + 100 * more, 50000 + 5000 * more)

    @staticmethod
    def resize(trial: Trial, accounts_max: int, payments_max: int) -> None:
        deployment = trial.deployment
        more = trial.step + 1
        limits = (f"--accounts {accounts_max} --payments {payments_max} --leases {256 + 64 * more} "
                  f"--holds {2000 + 500 * more} --ledgers {2 + more} --sessions 16 --records 1024")
        if deployment.is_cluster:
            trial.steadily(lambda: deployment.leader.run(f"resize till {limits}"))
        else:
            for host in deployment.hosts:
                host.stop()
                host.run(f"resize {host.book} {limits}")
            deployment.start(deployment.hosts)
        for host in deployment.hosts:
            until(lambda: host.ask(f"status {host.book}", None)[0].get("accounts_max") == accounts_max, host.daemon.said)
        deployment.has_new_leader()
        deployment.has_free_space = True


class Spill(Resize):
    """Leaves all payment IDs, ended holds and refunded sums on disk alone.

    A table for one payment makes the daemon spill, and the next resize leaves out what was spilled.
    """

    name = "spill"
    is_drawn = False  # the smallest table has no room for the IDs of many rounds

    def run(self, trial: Trial) -> None:
        self.resize(trial, 1999, 1)
        for host in trial.deployment.hosts:
            until(lambda: host.status()["payments_fill"] == 0, host.daemon.said)
        super().run(trial)
        for host in trial.deployment.hosts:
            trial.scene.assertEqual(host.status()["payment_entries"], 0)


class Backup(NamedTuple):
    directory: Path
    model: Model


def restore_on_all_hosts(trial: Trial, backup: Backup) -> None:
    for host in trial.deployment.hosts:
        host.daemon.end()
    for host in trial.deployment.hosts:
        host.run(f"destroy {host.book} --yes")
        host.lose_disk()
        host.config.write_text(re.sub(r"(?m)^join = true\n", "", host.config.read_text()))
        host.run(f"restore {backup.directory} --dir {host.journal}")
    trial.deployment.start(trial.deployment.hosts)
    trial.roll_back(backup.model)
    trial.backup = backup


class Restore(Operation):
    """Takes a backup, runs one more round, and loses that round by restoring the backup."""

    name = "restore"

    def applies_to(self, trial: Trial) -> bool:
        return super().applies_to(trial) and not trial.deployment.is_sharded

    def run(self, trial: Trial) -> None:
        def back_up() -> Path:
            host = trial.deployment.leaders()[1]
            directory = trial.scene.make_folder("/dev/shm")
            host.run(f"backup {host.book} {directory}")
            return directory

        directory = trial.steadily(back_up)
        backup = Backup(directory, trial.snapshot())
        trial.grow()
        restore_on_all_hosts(trial, backup)


class RestoreAgain(Restore):
    """Restores the backup of the last restore once more, and so loses everything since."""

    name = "restore-again"

    def applies_to(self, trial: Trial) -> bool:
        return super().applies_to(trial) and trial.backup is not None

    def run(self, trial: Trial) -> None:
        restore_on_all_hosts(trial, trial.backup)


class RestoreUntil(Restore):
    """Restores the journal of a killed daemon to the time of a payment, and loses the round after it."""

    name = "restore-until"

    def applies_to(self, trial: Trial) -> bool:
        return super().applies_to(trial) and not trial.deployment.is_cluster

    def run(self, trial: Trial) -> None:
        last = trial.send(Request("payment", f"last-r{trial.round}", transfer("bank", "alice", 1)))
        snapshot = trial.snapshot()
        until(lambda: time.time() * 1000 > last.time_ms + 50)  # a book's clock is coarse
        trial.grow()
        assert trial.model.log[len(snapshot.log)].time_ms > last.time_ms
        (host,) = trial.deployment.hosts
        host.daemon.end()
        directory = trial.scene.make_folder("/dev/shm")
        moment = datetime.fromtimestamp(last.time_ms / 1000, timezone.utc).isoformat(timespec="milliseconds")
        host.run(f"restore {host.journal} --dir {directory} --until {moment} --shm {trial.scene.folder}")
        restore_on_all_hosts(trial, Backup(directory, snapshot))


class Failover(Operation):
    """The leader's host reboots, and comes back when another host leads."""

    name = "failover"

    def applies_to(self, trial: Trial) -> bool:
        return super().applies_to(trial) and trial.deployment.is_cluster

    def run(self, trial: Trial) -> None:
        cluster = trial.deployment
        cluster.has_new_leader()
        former = cluster.leader
        former.lose_memory()
        cluster.has_new_leader()
        cluster.start([former])


class Recover(Failover):
    """Two hosts run one more round without the third. Then they are lost, and the third continues alone."""

    name = "recover"

    def run(self, trial: Trial) -> None:
        cluster = trial.deployment
        cluster.await_all_disks()
        survivor = cluster.follower()
        survivor.stop()
        cluster.hosts.remove(survivor)
        snapshot = trial.snapshot()
        trial.grow()
        cluster.lost_hosts, cluster.hosts = cluster.hosts, [survivor]
        for host in cluster.lost_hosts:
            host.lose_memory()
            host.lose_disk()
        survivor.run(f"cluster recover {survivor.config} --yes")
        cluster.start([survivor])
        trial.roll_back(snapshot)


class Rejoin(Operation):
    """The hosts that were lost join with empty disks. They get a copy of the book, and fetch the archive."""

    name = "rejoin"

    def applies_to(self, trial: Trial) -> bool:
        return is_degraded(trial)

    def run(self, trial: Trial) -> None:
        cluster = trial.deployment
        joining, cluster.lost_hosts = cluster.lost_hosts, []
        for host in joining:
            if "join = true" not in host.config.read_text():
                host.configure("join = true")
        cluster.hosts += joining
        cluster.start(joining)

        def all_vote() -> bool:
            cluster.has_new_leader()
            return [node["role"] for node in cluster.leader.status()["cluster"]["nodes"]] == ["voter"] * 3

        until(all_vote, lambda: cluster.leader.daemon.said())
        for host in joining:
            until(lambda: "history_incomplete" not in host.run(f"health {host.book}", None).stdout, host.daemon.said)


class Join(Operation):
    """A book that is in use becomes group 1 of a sharded deployment."""

    name = "join"
    is_drawn = False  # it would exclude restores from the rest of the chain

    def applies_to(self, trial: Trial) -> bool:
        return not trial.deployment.is_cluster and not trial.deployment.is_sharded

    def run(self, trial: Trial) -> None:
        trial.deployment.join_groups()


class Move(Operation):
    """Moves all slots away from the group that has the account `bank`."""

    name = "move"

    def applies_to(self, trial: Trial) -> bool:
        return len(trial.deployment.leaders()) > 1

    def move(self, trial: Trial) -> None:
        trial.deployment.move_slots(f"--drain {trial.deployment.group_of('bank')}")

    def run(self, trial: Trial) -> None:
        keys = [*trial.model.funds, *trial.model.leases]
        before = {key: trial.deployment.group_of(key) for key in keys}
        self.move(trial)
        moved = {key for key in keys if trial.deployment.group_of(key) != before[key]}
        for entry in trial.model.log:
            entry.has_moved |= entry.postings[0].account in moved
        for state in trial.states:
            state.note_move(moved)


class Split(Move):
    """Balances the load, which separates the payers of some payments from their payees."""

    name = "split"

    def move(self, trial: Trial) -> None:
        trial.deployment.move_slots("")
        assert any(len({trial.deployment.group_of(account) for account, _ in entry.postings}) > 1
                   for entry in trial.model.log), "the move separated no accounts"


OPERATIONS = {kind.name: kind() for kind in (Upgrade, Restart, Kill, Reboot, Resize, Spill, Restore, RestoreAgain,
                                             RestoreUntil, Failover, Recover, Rejoin, Join, Move, Split)}
