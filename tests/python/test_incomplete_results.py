"""A list or an export that would lack payments fails, by name and by URL."""
from client_scene import ClientScene, top_up
from scene import Host, main, mark_time, open_accounts

from casbook import Transfer


class Incomplete(ClientScene):
    by_url = True

    def test_nothing_is_listed_across_a_gap(self):
        host = self.host
        self.client.pay(top_up("old"))
        host.lose_history()
        host.start()
        self.client.pay(top_up("border"))
        after = mark_time()
        self.client.open_account("carol", "EUR")
        self.client.pay(top_up("new", to="carol"))
        for book in "till", self.book:
            for line in f"statement {book} alice", f"payment search {book} --csv", f"account list {book} --to 2200-01-01":
                done = host.run(line, 1)
                self.assertEqual(done.stdout, "", line)
                self.assertIn("past_missing", done.stderr, line)
                host.run(f"{line} --from {after}")
            self.assertIn("--from", host.run(f"history {book} alice", 1).stderr)
            self.assertEqual([each.get("payment") for each in host.ask(f"statement {book} carol")], [None, "new", None])

    def test_an_export_of_the_ring_is_whole(self):
        host = Host(self)
        host.run("create till --accounts 16 --payments 50000 --records 64")
        open_accounts(host)
        with host.open_client("memory") as client:
            receipts = [client.pay(Transfer(n, "EUR").debit("bank", 1).credit("alice", 1)) for n in range(1, 20001)]
        done = host.run("log till --csv", 1)
        self.assertEqual((done.stdout, "payment search" in done.stderr), ("", True))
        self.assertEqual(len(host.run(f"log till --csv --from {receipts[-2].position}").stdout.splitlines()), 3)

    def test_a_history_is_cut_only_on_request(self):
        for n in range(0, 1024, 32):
            self.client.pay_linked([top_up(n + i + 1) for i in range(32)])
        self.assertIn("--from", self.host.run("history till alice --csv", 1).stderr)
        self.assertEqual(len(self.host.ask("history till alice --limit 2000")), 1024)


main()
