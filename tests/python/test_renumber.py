"""A book that runs out of terms continues with all of its state, and refuses its old tokens."""
import array
import shutil
import signal
import tarfile
from pathlib import Path

from scene import Group, Host, Scene, main, open_accounts, payment, read_extents, until
from small_table import TABLE, SmallHost, pay_sales
from terms import TERMS, skip_to_term

import casbook
from casbook import Transfer

LATE = TERMS - 600
SALES = 3 * TABLE


def lsn_of(position):
    return int(position) % 2**48


def renumbered(position):
    return 2**48 + lsn_of(position)


def find_old_positions(path, last):
    words = array.array("Q", b"".join(read_extents(path).values()))
    return [word for word in words if LATE <= word >> 48 <= TERMS and 0 < lsn_of(word) <= lsn_of(last) + 1]


def list_statement(client):
    return [(line.id, line.position) for line in next(client.statement("bob", count=200)).items]


class Renumber(Scene):
    def assert_code(self, code, call, *arguments):
        with self.assertRaises(casbook.Error) as caught:
            call(*arguments)
        self.assertEqual(caught.exception.code, code, caught.exception)

    def open_client(self, host):
        return self.enterContext(host.open_client())

    def serve_late(self, **options):
        open_accounts(host := SmallHost(self, **options).start())
        skip_to_term(host, LATE)
        return host.start()

    def renumber(self, host):
        """Returns the command's answer, and another host that has restored the result."""
        backup = self.make_folder("/dev/shm")
        answer = host.ask(f"journal renumber {host.journal} {backup}")[0]
        other = SmallHost(self)
        other.run(f"restore {backup} --dir {other.journal}")
        return answer, other

    def sell_cards(self, client, numbers):
        for n in numbers:
            client.pay(Transfer.hold(f"hold{n}", "EUR", 3600).debit("bank", 10))
            client.pay(Transfer.capture(f"card{n}", "EUR", f"hold{n}").debit("bank", 10).credit("bob", 10))
            client.pay(Transfer.refund(f"back{n}", "EUR", f"card{n}", amount=3))

    def expect_cards(self, client, numbers):
        for n in numbers:
            self.assert_code("hold_ended", client.pay, Transfer.void_hold(f"hold{n}"))
            self.assert_code("refund_exceeded", client.pay, Transfer.refund(f"excess{n}", "EUR", f"card{n}", amount=8))

    def test_a_book_without_a_term_left_continues_with_all_of_its_state(self):
        host = self.serve_late()
        host.run(f"backup till {self.folder}/early")
        host = SmallHost(self)
        host.run(f"restore {self.folder}/early --dir {host.journal}")
        client = self.open_client(host.start())
        self.sell_cards(client, range(40))
        paid = [receipt.position for receipt in pay_sales(host, range(SALES))]
        host.run("resize till --accounts 3000")
        skip_to_term(host, TERMS - 3)
        client = self.open_client(host.start())
        self.sell_cards(client, range(40, 80))
        client.pay(Transfer.hold("open", "EUR", 3600).debit("bank", 5))
        host.run("config set till app.note=kept")
        with client.lease("released"):
            pass
        old_token = host.ask("lease acquire till payouts --ttl 1h --value job-7")[0]["token"]
        statement = [(id, renumbered(position)) for id, position in list_statement(client)]
        self.assertEqual(len(statement), 160)
        host.daemon.stop()
        host.clear_shm()
        self.assertIn("Running out of terms", host.run(f"serve {host.config}", 1).stderr)

        answer, host = self.renumber(host)
        last = answer["former_position"]
        self.assertEqual((int(last) >> 48, int(answer["position"])), (TERMS - 2, renumbered(last)))
        client = self.open_client(host.start())
        self.assertEqual(host.ask("status till")[0]["term"], "66")
        self.assertEqual(list_statement(client), statement)
        self.assertEqual(client.read_settings()["app.note"], "kept")
        for has_lost_runs in False, True:
            if has_lost_runs:
                host.daemon.stop()
                shutil.rmtree(host.runs)
                client = self.open_client(host.reboot())
                host.daemon.await_words("event=ids_repaired")
            host.daemon.pause()  # or a merge might delete a listed run
            self.assertTrue(host.list_runs())
            for file in host.shm / "casbook.till", *host.list_runs():
                self.assertEqual(find_old_positions(file, last), [], file)
            host.daemon.send_signal(signal.SIGCONT)
            again = pay_sales(host, range(SALES))
            self.assertEqual([(each.replayed, each.position) for each in again], [(True, renumbered(at)) for at in paid])
            self.expect_cards(client, range(80))
        client.pay(Transfer.refund("rest0", "EUR", "card0"))
        client.pay(Transfer.refund("rest79", "EUR", "card79"))
        client.pay(Transfer.capture("late", "EUR", "open").debit("bank", 5).credit("bob", 5))
        self.assertEqual([client.read_account(id).available for id in ("alice", "bob")], [SALES, 78 * 7 + 5])

        refusal = host.run(payment("fenced") + f" --lease payouts --token {old_token}", None)
        self.assertIn("lease_superseded", refusal.stderr)
        self.assertIn("lease_held", host.run("lease acquire till payouts --ttl 1h", None).stderr)
        host.run(payment("guarded") + f" --lease payouts --token {renumbered(old_token)}")
        self.assertIn("undone", host.run(f"feed till --to - --once --after {last}", None).stderr)
        host.run("audit till")
        host.run("fsck till")
        host.run("resize till --payments 4000")
        self.expect_cards(self.open_client(host), (1, 78))
        self.assertEqual(host.ask(f"journal verify {host.journal}")[0]["gaps"], [])

    def test_the_refund_floor_stays_between_the_same_payments(self):
        host = self.serve_late()
        self.sell_cards(self.open_client(host), [0])
        skip_to_term(host, LATE + 10)
        self.sell_cards(self.open_client(host.start()), [1])
        host.run(f"payment forget-refunds till --before {(LATE + 5) << 48}")
        host.daemon.stop()
        client = self.open_client(self.renumber(host)[1].start())
        self.assert_code("payment_too_old", client.pay, Transfer.refund("again", "EUR", "card0"))
        self.expect_cards(client, [1])

    def test_a_cluster_continues_and_fails_over(self):
        early = self.serve_late()
        early.run(f"backup till {self.folder}/early")
        group = self.served_group(self.folder / "early")
        group.run(payment("before"))
        leader = group.leader()
        for host in sorted(group, key=lambda host: host is leader):
            host.daemon.stop()
        leader.run(f"journal renumber {leader.journal} {self.folder}/renumbered")
        for host in group[:2]:
            host.clear_shm()
            shutil.rmtree(host.journal)
            host.run(f"restore {self.folder}/renumbered --dir {host.journal} --after-term 0")
        # The third host still has its old journal, and must not bring its term back.
        for host in group:
            host.start()
        Group(group[:2]).run(payment("after"))
        group[2].daemon.end()
        group[2].clear_shm()
        shutil.rmtree(group[2].journal)
        group[2].run(f"restore {self.folder}/renumbered --dir {group[2].journal} --after-term 0")
        group[2].start()
        until(lambda: group[2].ask("balance till alice", None)[0].get("available") == "2.00", group[2].daemon.said)
        group.leader().daemon.end()
        for id in "before", "after", "later":
            group.run(payment(id))
        self.assertEqual(group.leader().ask("balance till alice")[0]["available"], "3.00")
        self.assertLess(int(group.leader().ask("status till")[0]["term"]), 200)

    def test_a_journal_of_release_0_1(self):
        with tarfile.open(Path(__file__).parents[1] / "stored/stopped.tar.gz") as stored:
            stored.extractall(self.folder / "stored")
        journal = next((self.folder / "stored").rglob("state")).parent
        tables = []
        for source, option in (self.folder / "renumbered", ""), (journal, "--until 2100-01-01"):
            host = Host(self)
            if not option:
                host.run(f"journal renumber {journal} {source}")
            host.run(f"restore {source} --dir {host.journal} --book till --after-term 0 {option}")
            tables.append([{**account, "position": None} for account in host.start().ask("account list till")])
            host.run("audit till")
        self.assertEqual(tables[0], tables[1])
        self.assertGreater(len(tables[0]), 2)

    def test_it_refuses_what_would_lose_payments(self):
        def expect_refusal(words):
            target = self.make_folder("/dev/shm")
            self.assertIn(words, host.run(f"journal renumber {host.journal} {target}", None).stderr)
            self.assertIn("no checkpoint", host.run(f"restore {target} --dir {self.folder}/unused", None).stderr)

        host = self.serve_late()
        pay_sales(host, range(SALES))
        expect_refusal("already_served")
        host.daemon.end()
        expect_refusal("payments that are not in the journal")
        host.start().daemon.stop()
        self.assertIn("an empty directory", host.run(f"journal renumber {host.journal} {host.folder}", 2).stderr)
        host.run("resize till --accounts 3000")
        aside = min(host.journal.glob("archive/records-*"))
        kept = aside.rename(self.folder / aside.name)
        expect_refusal("lacks the records from LSN 1 to")
        host.run(f"journal renumber {host.journal} {self.folder}/with-gaps --accept-gaps")
        old = Path(shutil.copy(max(host.journal.glob("archive/records-*")), self.folder / "with-gaps/archive"))
        self.assertIn(old.name, host.run(f"journal verify {self.folder}/with-gaps", None).stderr)
        kept.rename(aside)
        host.list_runs()[0].unlink()
        expect_refusal("is missing")


main()
