"""tests/examples/settle.sh."""
from scene import PATIENCE, ROOT, Process, Scene, main, payment, run

JOB = [ROOT / "tests/examples/settle.sh", "till", "2026-03-01", "alice", "bob"]


class Settlement(Scene):
    def test_two_jobs_and_a_dead_daemon_pay_each_merchant_once(self) -> None:
        host = self.served_host()
        for id, merchant in enumerate(["alice", "alice", "bob"]):
            host.run(payment(id, to=merchant))
        token = host.ask("lease acquire till settlement --ttl 1h")[0]["token"]
        leased = {**host.env, "CASBOOK_LEASE": "settlement", "CASBOOK_LEASE_TOKEN": token}
        host.daemon.end()  # after the first job has got its lease
        first = Process(self, *JOB, env=leased)
        first.await_words("level_unavailable")
        second = Process(self, *JOB, env=host.env)
        host.start()
        self.assertEqual(first.wait(PATIENCE), 0, first.said())
        host.run(f"lease release till settlement --token {token}")
        self.assertEqual(second.wait(PATIENCE), 0, second.said())
        self.assertEqual(second.said(), "alice: nothing to pay\nbob: nothing to pay\n")
        self.assertEqual(host.ask("balance till bank")[0]["available"], "0.00")

        for merchant in "alice", "bob":  # another amount than before, and the same
            host.run(payment("late-" + merchant, to=merchant))
        self.assertEqual(run(*JOB, env=host.env).stdout, "alice: settled already\nbob: settled already\n")
        self.assertIn("lease_", run(*JOB[:2], "2026-03-02", "bob", env=leased, code=1).stderr)
        self.assertEqual(host.ask("balance till bank")[0]["available"], "-2.00")


main()
