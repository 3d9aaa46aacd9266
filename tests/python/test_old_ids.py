"""Every book remembers every ID. One that has moved to disk gives the answers of one in memory."""
import itertools
import re
import signal

from payment_files import Transfer, batch, message
from scene import Group, Host, Scene, main, open_accounts, payment, until
from small_table import TABLE, SmallHost

import casbook
from harness.wire import Wire, fields

HEADER = "payment_id,debit_account,credit_account,amount,ledger\n"
SALE = "pay till --id sale --debit bank --credit alice --amount 10 --ledger EUR --durable"
NUMBERS = itertools.count()


def spill_ids(host):
    """Leaves the earlier IDs only on disk, because a resize leaves out what has been spilled."""
    def is_spilled():
        for n in itertools.islice(NUMBERS, TABLE):
            client.pay(casbook.Transfer(f"n{n}", "EUR").debit("bank", 1).credit("bob", 1))
        return any(host.journal.glob("ids/*.ids"))

    with host.open_client("memory") as client:
        until(is_spilled)
    host.run(payment(f"n{next(NUMBERS)}", to="bob"))
    host.run(f"resize till --accounts {host.ask('status till')[0]['accounts_max'] + 1}")


def read_available(host):
    return host.ask("balance till alice")[0]["available"]


class Configurations(Scene):
    def expect_memory_and_archive(self, host):
        open_accounts(host)
        first, = host.ask(SALE)
        spill_ids(host)
        for _ in range(3):  # Each round takes a checkpoint and begins a segment.
            host.daemon.stop()
            host.reboot()
        self.assertFalse((host.journal / f"segment-{1:020}").exists())
        again, = host.ask(SALE)
        self.assertEqual((again["replayed"], again["position"]), (True, first["position"]))
        self.assertEqual([line.get("payment") for line in host.ask("statement till alice")], [None, "sale", None])

    def test_a_bare_configuration_gives_a_book_with_an_archive_and_every_id(self):
        host = Host(self)
        host.config.write_text(f'book = "till"\narena = {{directory = "{host.shm}", payments = {TABLE}}}\n'
                               f'journal = {{directory = "{host.journal}", in_memory = true}}\n')
        self.assertTrue((host.start().journal / "archive").is_dir())
        self.expect_memory_and_archive(host)

    def test_deleted_keys_are_listed_and_have_no_effect(self):
        keys = {"arena.window": '"1s"', "arena.payments_per_day": "10", "journal.archive": "false",
                "journal.marker_file": f'"{self.folder}/marker"'}
        host = SmallHost(self)
        host.configure("\n".join(f"{key} = {value}" for key, value in keys.items()))
        host.format()
        warnings = host.run(f"serve --check {host.config}").stderr
        self.assertCountEqual(re.findall(r"warning: (\S+) has no effect", warnings), keys)
        self.expect_memory_and_archive(host.start())

    def test_a_removed_option_is_a_usage_error(self):
        host = self.served_host()
        (rows := self.folder / "rows.csv").write_text(HEADER + "a,bank,alice,1,EUR\n")
        serve = f"serve --book till --dir {host.journal} --in-memory"
        for line, option in (("create other", "--window 1h"), ("create other", "--payments-per-day 9"),
                             (serve, "--window 1h"), (serve, "--archive"), (f"apply till {rows}", "--paid-before pay"),
                             (f"apply till {rows}", "--strict"),
                             ("resize till --accounts 3000", "--window 1h"),
                             ("resize till --accounts 3000", "--drop-history")):
            self.assertIn(option.split()[0], host.run(f"{line} {option}", 2).stderr)
        self.assertEqual((read_available(host), host.ask("status till")[0]["accounts_max"]), ("0.00", 2000))


class SpilledIds(Scene):
    def setUp(self):
        super().setUp()
        self.host = SmallHost(self).start()
        open_accounts(self.host)
        self.path = self.folder / "rows"

    def apply(self, book="till", code=0):
        """Returns the numbers of executed and of replayed rows."""
        summary, = self.host.ask(f"apply {book} {self.path}", code)
        return summary["executed"], summary["replayed"]

    def start_gateway(self):
        return self.host.start_gateway("--listen", "127.0.0.1:0")

    def test_a_payment_is_shown_and_refunded_by_its_position(self):
        host = self.host
        position = int(host.ask(SALE)[0]["position"])
        spill_ids(host)
        host.run(f"refund till sale --position {position} --amount 7 --id r1")
        posting = host.ask(f"payment show till sale --position {position}")[0]["postings"][1]
        self.assertEqual((posting["amount"], posting["refunded"]), ("10.00", "7.00"))
        self.assertEqual(host.ask(f"refund till sale --position {position} --amount 4 --id r2", 1)[0]["outcome"],
                         "refund_exceeded")
        for wrong in position + 1, position + (1 << 48):
            for line in "payment show till sale", "refund till sale --id r3":
                self.assertEqual(host.ask(f"{line} --position {wrong}", 1)[0]["outcome"], "payment_missing")

        wire = Wire(self.start_gateway().address)
        self.addCleanup(wire.close)
        self.assertEqual(fields(wire(f"CASBOOK.PAYMENT sale POSITION {position}"))["postings"][1][2], "10.00")
        self.assertEqual(fields(wire(f"CASBOOK.REFUND r4 EUR OF sale POSITION {position}"))["replayed"], 0)
        self.assertEqual(read_available(host), "0.00")
        for request in "CASBOOK.PAYMENT other", "CASBOOK.REFUND r5 EUR OF other":
            self.assertIn("payment_missing", wire(f"{request} POSITION {position}").lower())

    def test_apply_finds_the_retry_of_a_refused_row(self):
        host = self.host
        host.run("account set till alice --max-available 0")
        self.path.write_text(HEADER + "a,bank,alice,1,EUR\n")
        self.assertEqual(self.apply(code=1), (0, 0))
        host.run("account set till alice --max-available 9")
        host.run(f"apply till {self.path} --retry-refused")
        spill_ids(host)
        for book in "till", f"redis://{self.start_gateway().endpoint}":
            self.assertEqual(self.apply(book), (0, 1))
        self.assertEqual(read_available(host), "1.00")

    def test_apply_finds_the_own_id_of_an_exported_retry(self):
        host = self.host
        host.run(payment("a"))
        # The export is as from a book in which the order was paid by its retry.
        self.path.write_text(re.sub(r"(?m)^a,(.*)$", r"a~retry,\1a", host.run("payment search till --id a --csv").stdout))
        spill_ids(host)
        self.assertEqual(self.apply(), (0, 1))
        self.assertEqual(read_available(host), "1.00")

    def test_apply_recognises_a_transfer_that_has_moved(self):
        salary = Transfer("alice", 100, "E1")
        self.path.write_text(message("M", batch([salary])))
        self.assertEqual(self.apply(), (1, 0))
        spill_ids(self.host)
        self.assertEqual(self.apply(), (0, 1))
        self.path.write_text(message("M", batch([Transfer("alice", 1, "E2"), salary])))
        self.assertEqual(self.apply(), (1, 1))
        self.assertEqual(read_available(self.host), "101.00")

    def test_apply_pays_nothing_again_without_the_history_or_the_journal(self):
        host = self.host
        self.path.write_text(HEADER + "a,bank,alice,1,EUR\n")
        self.apply()
        spill_ids(host)
        host.lose_history()
        host.start()
        self.path.write_text(HEADER + "a,bank,alice,1,EUR\nb,bank,alice,2,EUR\n")
        self.assertEqual(self.apply(), (1, 1))
        host.daemon.stop()
        host.journal.rename(host.journal.with_name("moved"))
        self.assertIn("book_closed", host.run(f"apply till {self.path} --memory", 4).stderr)
        self.assertEqual(read_available(host), "3.00")


class Cluster(Scene):
    def test_a_new_leader_replays_a_row_from_its_own_disk(self):
        group = Group(SmallHost(self, node) for node in (1, 2, 3))
        group.configure(election_timeout="2s")
        for host in group:
            host.start()
        open_accounts(group)
        (path := self.folder / "rows.csv").write_text(HEADER + "a,bank,alice,1,EUR\n")
        group.run(f"apply till {path}")
        spill_ids(leader := group.leader())
        until(lambda: all(host.list_runs() for host in group))
        leader.daemon.end(signal.SIGKILL)
        until(lambda: group.leader().ask(f"apply till {path}", None)[0].get("replayed") == 1)
        self.assertEqual(read_available(group.leader()), "1.00")


main()
