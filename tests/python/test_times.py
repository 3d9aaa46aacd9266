"""A time names one state for every command, also after a wrong clock or a drop of the history."""
import json

from mishaps import DAY_MS, note_time, run_with_wrong_clock
from scene import Scene, main, open_accounts, payment
from small_table import SmallHost

from casbook import Client


class TimeScene(Scene):
    def setUp(self):
        super().setUp()
        self.host = SmallHost(self).start()
        open_accounts(self.host)

    def pay(self, *ids):
        """Returns a time after these payments of 1.00."""
        for id in ids:
            self.host.run(payment(id))
        return note_time()

    def restore_balance(self, until, source=None):
        copy = SmallHost(self)
        copy.run(f"restore {source or self.host.journal} --dir {copy.journal} --until {until}")
        balance = copy.start().ask("balance till alice")[0]["available"]
        copy.daemon.end()
        return balance

    def expect_state(self, moment, balance, gap_end=None):
        closing = f"statement till alice --to {moment}" + f" --from {gap_end}" * bool(gap_end)
        states = {
            "--at": self.host.ask(f"balance till alice --at {moment}")[0]["available"],
            "--until": self.restore_balance(moment),
            "opening": self.host.ask(f"statement till alice --from {moment}")[0]["balance"],
        }
        if moment != gap_end:
            states["closing"] = self.host.ask(closing)[-1]["balance"]
        self.assertEqual(states, dict.fromkeys(states, balance))


class WrongClocks(TimeScene):
    def test_one_fast_payment_misdates_no_other(self):
        first = self.pay("a")
        run_with_wrong_clock(self.host, 30 * DAY_MS, payment("fast"))
        second, third = self.pay("b"), self.pay("c")
        for _ in range(2):
            for moment, balance in (first, "1.00"), (second, "3.00"), (third, "4.00"):
                self.expect_state(moment, balance)
            self.host.run("checkpoint till")
        last_lsn = self.host.ask(f"journal drop-history till --before {second}")[0]["last_lsn"]
        payments = self.host.ask("payment search till")
        self.assertEqual([each["id"] for each in payments if int(each["position"]) % 2**48 > last_lsn], ["c"])

    def test_slow_payments_change_no_period_that_has_ended(self):
        first, second = self.pay("a"), self.pay("b")
        self.pay("c")
        for n in range(10):
            run_with_wrong_clock(self.host, -40 * DAY_MS, payment(f"slow-{n}"))
        for later in (), ("d",):
            self.pay(*later)
            self.expect_state(first, "1.00")
            self.expect_state(second, "2.00")
        self.expect_state(note_time(), "14.00")

    def test_until_takes_a_position(self):
        positions = [int(self.host.ask(payment(n))[0]["position"]) for n in range(3)]
        self.assertEqual(self.restore_balance(positions[1]), "2.00")
        for wrong in positions[1] + 2**48, positions[2] + 1000, 17:
            refusal = self.host.run(f"restore {self.host.journal} --dir {self.folder}/new --until {wrong}", 2)
            self.assertIn("--until: expected", refusal.stderr)

    def test_a_bare_day_is_explained(self):
        self.pay("a")
        for line, instant in [("balance till alice --at", "23:59:59.999"),
                              (f"restore {self.host.journal} --dir {self.folder}/new --until", "00:00:00.000")]:
            self.assertIn(f"2099-03-31T{instant}Z", self.host.run(f"{line} 2099-03-31", None).stderr)


class AfterADrop(TimeScene):
    def test_everything_that_is_kept_works(self):
        early = self.pay("a")
        cut = self.pay("b")
        kept = self.pay("c")
        for n in range(3):  # The journal's own checkpoints move on.
            self.pay(n)
            self.host.run("checkpoint till")
        self.assertNotIn("warning", self.host.run(f"journal drop-history till --before {cut} --yes").stderr)
        self.host.reboot().run(f"backup till {self.folder}/backup")
        for moment, balance in (cut, "2.00"), (kept, "3.00"):
            self.expect_state(moment, balance, gap_end=cut)
            self.assertEqual(self.restore_balance(moment, self.folder / "backup"), balance)
        self.assertEqual(self.host.ask("statement till alice", 1)[0]["outcome"], "past_missing")
        with Client("till", directory=self.host.shm) as client:
            self.assertEqual([line.id for page in client.statement("alice") for line in page.items], list("c012"))
        self.assertIn("payment_missing", self.host.run("payment show till unused", 1).stderr)
        self.assertTrue(self.host.ask(payment("a"))[0]["replayed"])
        fed = map(json.loads, self.host.run("feed till --to - --once").stdout.splitlines())
        self.assertEqual([line["id"] for line in fed if line["type"] == "payment"], list("c012"))

        self.assertIn("past_missing", self.host.run(f"balance till alice --at {early}", None).stderr)
        refusal = self.host.run(f"restore {self.host.journal} --dir {self.folder}/new --until {early}", 2)
        self.assertIn(cut.replace("+00:00", "Z"), refusal.stderr)


main()
