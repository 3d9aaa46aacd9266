"""`lease run` ends all descendants of its command, wherever they have gone."""
import os
import signal
from pathlib import Path

from scene import PATIENCE, Host, Process, Scene, main, until

ESCAPES = {"timeout": "timeout 500 {work}",
           "job control": "set -m; {work}",
           "setsid and an orphan": "(setsid {work} &)",
           "a nested runner": "casbook lease run till inner{n} --ttl 1h -- setsid -w {work}"}


def lives(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class LeaseRun(Scene):
    def setUp(self):
        super().setUp()
        self.host, self.jobs = Host(self), 0
        self.host.run("create till --accounts 4 --payments 100 --sessions 16 --records 256")

    def await_pid(self, name):
        path = self.folder / name
        pid = int(until(lambda: path.exists() and path.read_text()))
        handle = os.pidfd_open(pid)
        self.addCleanup(os.close, handle)
        self.addCleanup(lambda: lives(pid) and signal.pidfd_send_signal(handle, signal.SIGKILL))
        return pid

    def start(self, escape, on_term="''", before=""):
        """Returns the runner and the work. The job ends when its input does."""
        n = self.jobs = self.jobs + 1
        (self.folder / "work").write_text(f"trap {on_term} TERM; echo $$ >work{n}; sleep 500 & wait; wait")
        line = escape.format(work="sh work", n=n)
        (self.folder / "job").write_text(f"trap '' TERM; echo $PPID >guard{n}; (trap - TERM; {line} & wait) & read _")
        reading, writing = os.pipe()
        self.input = open(writing, "w")
        self.addCleanup(self.input.close)
        runner = Process(self, "sh", "-c", f"{before} exec casbook lease run till job{n} --ttl 1h -- bash job",
                         env=self.host.env, cwd=self.folder, stdin=reading)
        os.close(reading)
        return runner, self.await_pid(f"work{n}")

    def test_job_processes_end_when_the_lease_is_revoked(self):
        for name, escape in ESCAPES.items():
            with self.subTest(name):
                runner, work = self.start(escape)
                self.host.run(f"lease revoke till job{self.jobs} --grace 300ms")
                self.assertEqual(runner.wait(PATIENCE), 124)
                self.assertFalse(lives(work))

    def test_job_processes_end_when_the_command_has_ended(self):
        for name, escape in ESCAPES.items():
            with self.subTest(name):
                runner, work = self.start(escape)
                self.input.close()
                self.assertEqual(runner.wait(PATIENCE), 1)
                self.assertFalse(lives(work))

    def test_job_processes_end_when_the_runners_process_group_is_killed(self):
        for name, escape in ESCAPES.items():
            with self.subTest(name):
                runner, work = self.start(escape)
                runner.end()
                until(lambda: not lives(work))

    def test_killing_the_guard_ends_the_job_but_spares_inherited_children(self):
        runner, work = self.start(ESCAPES["setsid and an orphan"], before="sleep 500 & echo $! >bystander;")
        bystander = self.await_pid("bystander")
        os.kill(self.await_pid("guard1"), signal.SIGKILL)
        self.assertEqual(runner.wait(PATIENCE), 128 + signal.SIGKILL)
        self.assertEqual((lives(work), lives(bystander)), (False, True))

    def test_job_processes_get_sigterm_first(self):
        self.start(ESCAPES["setsid and an orphan"], on_term="'echo >asked'")
        self.host.spawn("lease revoke till job1 --grace 1h")
        until((self.folder / "asked").exists)


main()
