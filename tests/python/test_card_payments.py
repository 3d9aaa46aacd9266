"""Holds that expire, change and are captured in parts, as the daemon, the command and the feed show them."""
import json

from scene import Group, Host, Scene, main, open_accounts, until
from small_table import TABLE, SmallHost, pay_sales
from stores import Postgres

STAY = """\
pay till --id funds --debit bank --credit alice --amount 100
payment link till --step 'hold place --id stay --debit alice --amount 30 --ttl 1h' \
--step 'hold place --id car --debit alice --amount 20 --ttl forever'
hold change till stay --id up --amount 70
hold capture till stay --id dinner --credit bob=10 --credit bob=5 --partial
hold change till stay --id longer --ttl 2d
hold change till stay --id down --amount 60
hold capture till car --id fuel --credit bob --amount 4 --partial
payment link till --step 'hold void car --id back' --step 'pay --id tip --debit alice --credit bob --balancing --amount 6'
payment link till --step 'hold change stay --id last --amount 65' --step 'hold capture stay --id room --credit bob --amount 45'
pay till --id leave --debit alice --credit bank --balancing --close""".splitlines()


class Stay(Scene):
    def setUp(self):
        super().setUp()
        self.host = self.serve()

    def serve(self):
        open_accounts(host := Host(self).start())
        return host

    def run_all(self, lines):
        for line in lines:
            self.host.run(line + " --durable")

    @staticmethod
    def statement(host):
        return [(line["kind"], line["payment"], line["amount"], line["available"], line["held"])
                for line in host.ask("statement till alice") if "payment" in line]

    def test_a_statement_has_a_line_for_each_step(self):
        self.run_all(STAY)
        self.assertEqual(self.statement(self.host), [
            ("payment", "funds", "100.00", "100.00", "0.00"), ("hold", "stay", "0.00", "70.00", "30.00"),
            ("hold", "car", "0.00", "50.00", "50.00"), ("hold_change", "up", "0.00", "10.00", "90.00"),
            ("capture", "dinner", "-15.00", "10.00", "75.00"), ("hold_change", "longer", "0.00", "10.00", "75.00"),
            ("hold_change", "down", "0.00", "20.00", "65.00"), ("capture", "fuel", "-4.00", "20.00", "61.00"),
            ("hold_void", "back", "0.00", "36.00", "45.00"), ("payment", "tip", "-6.00", "30.00", "45.00"),
            ("hold_change", "last", "0.00", "25.00", "50.00"), ("capture", "room", "-45.00", "30.00", "0.00"),
            ("payment", "leave", "-30.00", "0.00", "0.00")])
        self.host.run("audit till")

    def test_an_export_replays_in_its_book_and_is_checked_and_paid_alike_in_another(self):
        self.run_all(STAY)
        export = self.folder / "export.csv"
        export.write_text(self.host.run("payment search till --csv").stdout)
        self.assertEqual(self.host.ask(f"apply till {export}")[0]["executed"], 0)
        other = self.serve()
        forecast, = other.ask(f"apply till {export} --check")
        paid, = other.ask(f"apply till {export}")
        self.assertEqual((forecast["would_execute"], paid["executed"]), (paid["rows"], paid["rows"]))
        self.assertEqual(self.statement(other), self.statement(self.host))
        self.assertTrue(other.ask("account show till alice")[0]["closed"])

    def test_the_feed_has_each_hold_as_the_book_has_it(self):
        postgres = Postgres(self)

        def read_holds(schema):
            self.host.run(f"feed till --once --to {postgres.url} --schema {schema}")
            return postgres.sql(f"SELECT id, state, amount, captured FROM {schema}.holds ORDER BY id")

        self.run_all(STAY[:7])
        self.assertEqual(read_holds("early"), ["car open 20.00 4.00", "stay open 60.00 15.00"])
        self.run_all(STAY[7:])
        for schema in "early", "late":
            self.assertEqual(read_holds(schema), ["car voided 20.00 4.00", "stay captured 65.00 60.00"])
        self.assertEqual(postgres.sql("SELECT sum(amount) FROM late.postings WHERE account = 'bob'"), ["70.00"])
        lines = map(json.loads, self.host.run("feed till --once --to -").stdout.splitlines())
        self.assertEqual([line["amount"] for line in lines if line["type"] == "hold_change" and line["canonical_id"] == "stay"],
                         ["70.00", "70.00", "70.00", "60.00", "65.00"])

    def test_a_retry_of_each_command_replays(self):
        self.run_all(STAY[:4])
        whole = "hold capture till stay --id rest --credit bob"
        self.assertEqual(self.host.ask(whole)[0]["postings"][0]["amount"], "55.00")
        self.host.reboot()
        for line in *STAY[:4], whole:
            self.assertTrue(self.host.ask(line)[0]["replayed"], line)


class Expiry(Scene):
    @staticmethod
    def state_of(host, hold):
        return host.ask(f"payment show till {hold}")[0]["hold_state"]

    def test_the_daemon_ends_due_holds_and_no_others(self):
        open_accounts(host := Host(self).start())
        for hold, ttl in ("soon", "300ms"), ("cut", "1h"), ("long", "1h"), ("rebooted", "1500ms"):
            host.run(f"hold place till --id {hold} --debit bank --amount 1 --ttl {ttl} --durable")
        host.run("hold change till cut --id shorter --ttl 1ms --durable")
        until(lambda: self.state_of(host, "soon") == self.state_of(host, "cut") == "expired")
        host.reboot()
        until(lambda: host.ask("balance till bank")[0]["held"] == "1.00")
        self.assertEqual([self.state_of(host, hold) for hold in ("soon", "long", "rebooted")], ["expired", "open", "expired"])

    def test_a_new_leader_ends_the_holds_of_the_former(self):
        group = Group(Host(self, node) for node in (1, 2, 3))
        group.configure()
        for host in group:
            host.start()
        open_accounts(group)
        group.run("hold place till --id h --debit bank --amount 1 --ttl 1s --durable --timeout 30s")
        (former := group.leader()).daemon.end()
        for host in set(group) - {former}:
            until(lambda host=host: host.ask("hold show till h", None)[0].get("state") == "expired")

    def test_the_state_of_an_ended_hold_comes_from_the_disk(self):
        open_accounts(host := SmallHost(self).start())
        host.run("account open till full --ledger EUR --max-available 0")
        host.run("hold place till --id h --debit bank --amount 9 --ttl 1h --durable")
        host.run("hold capture till h --id refused --credit full --amount 1 --partial", 1)
        for line in "capture till h --id c --credit bob --amount 2 --partial", "void till h":
            host.run(f"hold {line} --durable")
        pay_sales(host, range(2 * TABLE))
        host.run("resize till --accounts 3000")  # It leaves out what has moved to disk.
        shown, = host.ask("payment show till h")
        self.assertEqual((shown["hold_state"], shown["hold_captured"]), ("voided", "2.00"))


if __name__ == "__main__":
    main()
