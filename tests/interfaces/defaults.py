"""One table of cases runs through every interface without any option, and must get the same answers from each."""
import fnmatch
import itertools
import signal
from concurrent.futures import ThreadPoolExecutor

from scene import Host, Scene

from plain_callers import Caller, list_callers

# Each caller has its own accounts and IDs. A row is a step, the answer that all must get, and what that shows.
# A step without an answer happens to the host. Amounts are in cents.
CASES = (
    ("open bank none", "opened", "an account can have no minimum"),
    ("open alice", "opened", "an account needs no option"),
    ("open bob", "opened", "an account needs no option"),
    ("pay early alice bob 1", "declined insufficient_available", "an account cannot be overdrawn"),
    ("pay wage bank alice 1234", "paid", "none lifts the minimum"),
    ("balance alice", "12.34", "an amount has one meaning"),
    ("balance bank", "-12.34", "an amount has one meaning"),
    ("pay wage bank alice 1234", "replayed", "a retry pays nothing"),
    ("pay wage bank alice 1235", "unresolved payment_conflict", "an ID with another amount conflicts"),
    ("pay wage bank bob 1234", "unresolved payment_conflict", "an ID with another payee conflicts"),
    ("pay early alice bob 1", "declined insufficient_available", "a decline is final, although the money is there"),
    ("pay rent alice bob 1200", "paid", "an account can spend what it has"),
    ("reboot",),
    ("balance bob", "12.00", "an acknowledged payment survives a reboot"),
    ("pay rent alice bob 1200", "replayed", "its ID survives too"),
    ("pay early alice bob 1", "declined insufficient_available", "a decline survives a reboot"),
    ("pause",),
    ("pay paused bank bob 100", "unresolved *", "nothing succeeds while the daemon is paused"),
    ("pay rent alice bob 1200", "replayed|unresolved *", "a paid ID is not declined while the daemon is paused"),
    ("kill",),
    ("pay dead bank bob 10", "unresolved *", "nothing succeeds without the daemon"),
    ("pay rent alice bob 1200", "replayed|unresolved *", "a paid ID is not declined without the daemon"),
    ("pay paused bank bob 100", "unresolved *", "a payment that is only in memory is neither confirmed nor declined"),
    ("reboot",),
    ("balance bob", "12.00", "the reboot has undone only what was unresolved"),
    ("pay paused bank bob 100", "paid", "an unresolved payment can be sent again"),
    ("pay dead bank bob 10", "paid", "an unresolved payment can be sent again"),
    ("balance bob", "13.10", "each payment was made once"),
)


class RoomyHost(Host):
    arena_limits = {**Host.arena_limits, "sessions": 128}
    has_page = False


class Defaults(Scene):
    def start_gateway(self) -> None:
        users = self.folder / "users"
        users.write_text("default nopass read pay manage lease\n")
        self.host.start_gateway("--listen", self.host.gateway_endpoint, "--users", users)

    def strike(self, mishap: str) -> None:
        if mishap == "pause":
            self.host.daemon.pause()
        elif mishap == "kill":
            self.host.daemon.end(signal.SIGKILL)
        else:
            self.host.kill()
            self.host.reboot()
            self.start_gateway()

    def take_step(self, caller: Caller, step: str) -> str:
        verb, *words = step.split()
        own = [f"{caller.name}-{word}" for word in words]
        if verb == "open":
            return caller.open(own[0], has_minimum=words[-1] != "none")
        if verb == "balance":
            return str(self.host.ask(f"balance till {own[0]}")[0]["available"])
        return caller.pay(own[0], own[1], own[2], int(words[3]))

    def test_all_interfaces_give_the_same_answers(self) -> None:
        self.host = RoomyHost(self).start()
        self.host.run("ledger open till EUR --scale 2")
        self.start_gateway()
        callers = list_callers(self.host)
        mishap = ""
        for is_mishap, rows in itertools.groupby(CASES, lambda row: len(row) == 1):
            if is_mishap:
                ((mishap,),) = rows
                self.strike(mishap)
                continue
            # During an outage each call lasts for its default timeout, so all are made at once.
            with ThreadPoolExecutor(3 * len(callers) if mishap in ("pause", "kill") else 1) as pool:
                asked = [(row, pool.map(self.take_step, callers, [row[0]] * len(callers))) for row in rows]
            for (step, expected, fact), answers in asked:
                with self.subTest(f"{step}: {fact}"):
                    wrong = {caller.name: answer for caller, answer in zip(callers, answers)
                             if not any(fnmatch.fnmatch(answer, pattern) for pattern in expected.split("|"))}
                    self.assertEqual(wrong, {}, f"expected {expected}")
