"""Runs a part of a test in a forked child."""
import os
import signal
import traceback


def run_in_child(work):
    child = os.fork()
    if child == 0:
        try:
            signal.alarm(100)
            work()
            os._exit(0)
        except BaseException:
            traceback.print_exc()
            os._exit(1)
    status = os.waitpid(child, 0)[1]
    assert status == 0, f"the child has ended with {status}"
