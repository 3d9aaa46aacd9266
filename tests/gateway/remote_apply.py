"""`casbook apply` with a gateway's URL."""
import itertools
import json
import re
import shutil
import signal
from typing import Any

import command_requests
from cases import CASBOOK, BookCase, Case, Host
from command_requests import read_file_blocks, write_file_blocks
from doubts import confirming_options, has_doubts
from groups import ClusterCase
from payment_files import HEADER, Transfer, batch, message
from remote_commands import TIME_OR_POSITION, USERS, ask, casbook, start_with_users, url_of
from scene import Process, mark_time, until

MIXED = HEADER + """\
,code,time,reference,payment_kind,related_id,hold_ttl,link_id,postings
p1,bank,alice,100,EUR,7,2026-03-01,Salary,,,,,
p2,alice,shop,500,EUR,,,,,,,,
p3,alice,new,1,EUR,,,,,,,,
p1,bank,alice,101,EUR,,,,,,,,
m,,shop,9,EUR,,,,,,,,3
m,alice,,10,EUR,,,,,,,,3
m,,bank,1,EUR,,,,,,,,3
l1,bank,shop,5,EUR,,,,,,,list,
l2,shop,alice,2,EUR,,,,,,,list,
h1,alice,,20,EUR,,,,hold,,7d,,
h2,alice,,5,EUR,,,,hold,,forever,,
c1,alice,shop,12,EUR,,,,capture,h1,,,
h2,,,,EUR,,,,hold_void,,,,
r1,alice,bank,3,EUR,,,,refund,p1,,,
"""
LATER = MIXED + """\
r2,alice,bank,98,EUR,,,,refund,p1,,,
c2,alice,shop,1,EUR,,,,capture,h1,,,
p4,alice,shop,75,EUR,,,,,,,,
p5,alice,shop,5,EUR,,,,,,,,
"""
MANY = HEADER + "".join(f"\np{n},bank,alice,1,EUR" for n in range(9000)) + "\n"
ALICE, BAD, SHOP = Transfer("alice", 100, "E1"), Transfer("nobody", 200, "E2"), Transfer("shop", 300, "E3")
LEASE = "casbook.apply.pain.001"


def confirm(line: str, book: Any, status: int = 0, doubt: str = "") -> Any:
    """Expects a refusal for that doubt, and returns the summary of the run that confirms it."""
    errors = casbook(line, book, 2).stderr
    assert doubt in errors, errors
    return ask(f"{line} {confirming_options(errors)}", book, status)


class ApplyCase(BookCase):
    is_served = has_accounts = True

    def setUp(self) -> None:
        super().setUp()
        self.gateway = start_with_users(self.host, USERS, "--socket", "none")
        self.url = url_of(self.gateway)
        self.files = 0

    def write(self, content: str) -> Any:
        self.files += 1
        path = self.folder / f"orders-{self.files}"
        path.write_text(content)
        return path

    def counts(self, path: Any, book: Any, status: int = 0, options: str = "") -> Any:
        summary = ask(f"apply B {path} {options}", book, status)
        return summary["executed"], summary["replayed"]


class Files(ApplyCase):
    def outcome(self, content: str, options: str, book: Any) -> Any:
        (path := self.folder / "orders").write_text(content)
        path.with_suffix(".out").unlink(missing_ok=True)
        line = f"apply B {path} --json --rejects {path}.out {options}"
        done = casbook(line, book)
        doubts = re.findall("doubt: .*", re.sub(TIME_OR_POSITION, "", done.stderr))
        if has_doubts(done.stderr):
            done = casbook(f"{line} {confirming_options(done.stderr)}", book)
        summary = {name: value for name, value in json.loads(done.stdout).items()
                   if name not in ("seconds", "payments_per_second", "position", "rejects_file")}
        rejects = path.with_suffix(".out")
        return done.returncode, doubts, summary, done.stderr.replace(str(path), ""), rejects.exists() and rejects.read_text()

    def test_summary_and_rejects_are_those_of_a_run_on_the_host(self) -> None:
        twin = Host(self).start()
        twin.open_accounts()
        for content, options, status in ((MIXED + "bad,bank,alice,1.001,EUR,,,,,,,,\n", "--decimal point", 2),
                                         (MIXED, "--check", 4), (MIXED, "--expect-rows 3", 2), (MIXED, "", 4),
                                         (LATER, "--check --open-accounts", 4),
                                         (LATER, "--open-accounts --min-available 0 --durable", 4), (LATER, "--check", 4)):
            with self.subTest(options):
                on_host = self.outcome(content, options, twin)
                self.assertEqual(on_host[0], status, on_host)
                self.assertEqual(on_host, self.outcome(content, options, self.url))
        # Each book has got its payments in one way, and replays them in the other.
        self.assertEqual(self.outcome(LATER, "", url_of(start_with_users(twin))), self.outcome(LATER, "", self.host))

    def test_a_narrow_user_pays_its_own_rows(self) -> None:
        till = url_of(self.gateway, user="till")
        path = self.write(HEADER + "\na,shop,alice,1,EUR\nb,bank,shop,1,EUR\nc,shop,nobody,1,EUR\n")
        summary = ask(f"apply B {path}", till, 4)
        self.assertEqual((summary["executed"], summary["reasons"]), (1, {"no_permission": 1, "account_missing": 1}))
        self.assertIn("--check needs", casbook(f"apply B {path} --check", till, 2).stderr)
        path = self.write(HEADER + ",credit_bank\nd,shop,12345678,1,EUR,20-00-00\n")
        self.assertIn("--bank-codes", casbook(f"apply B {path}", till, 2).stderr)
        path = self.write(message("M", batch([ALICE], payer="shop")))
        self.assertEqual(confirm(f"apply B {path}", till, 0, "cannot use the record")["executed"], 1)
        self.assertEqual(self.counts(path, self.host), (0, 1))

    def test_a_message_replays_a_transfer_with_the_older_reference(self) -> None:
        casbook("pay B --id M/B/1 --debit bank=100 --credit alice=100 --reference Invoice "
                "--user-data 17765714161803213859_6393746288336508775", self.host, 0)
        path = self.write(message("M", batch([ALICE, SHOP])))
        self.assertEqual(self.counts(path, self.url), (1, 1))
        self.assertEqual(self.counts(path, self.url, 0, f"--status-report {path}.status"), (0, 2))
        self.assertIn("<GrpSts>ACSC</GrpSts>", path.with_suffix(".status").read_text())

    def test_batches_and_retries_are_continued_on_the_host(self) -> None:
        rows = "Payee,Amount\nshop,2\nshop,2\n"
        path, options = self.write(rows), "--debit alice --ledger eur --batch may"
        self.assertIn("2 of the 2 rows", casbook(f"apply B {path} {options} --check-first", self.url, 2).stderr)
        self.assertEqual(self.counts(path, self.url, 1, options), (0, 0))
        casbook("pay B --id fund --debit bank --credit alice --amount 3", self.url, 0)
        self.assertEqual(self.counts(path, self.url, 1, f"{options} --retry-refused"), (1, 0))
        for book in self.url, self.host:
            self.assertEqual(self.counts(path, book, 1, options), (0, 1))
        changed = self.write(rows.replace("2", "1"))
        self.assertIn("is changed or missing", casbook(f"apply B {changed} {options}", self.url, 2).stderr)
        for more, reason in (("", "cannot use the record"), ("--check-first", "--check-first needs"),
                             ("--retry-refused", "--retry-refused needs")):
            refused = casbook(f"apply B {path} {options} {more}", url_of(self.gateway, user="till"), 2)
            self.assertIn(reason, refused.stderr)
        self.assertEqual(self.available("shop"), "2.00")

    def start_slow_run(self, content: str, *options: str, has_spare: bool = False) -> Any:
        """Returns the run, once it has paid something, and its gateway, which takes 200 requests a second."""
        slow = start_with_users(self.host, "default nopass read pay lease rate=200\n", "--socket", "none")
        url = url_of(slow, self.gateway) if has_spare else url_of(slow)
        run = Process(self, CASBOOK, "apply", url, self.write(content), "--json", *options)
        until(lambda: self.available("alice") != "0.00")
        return run, slow

    def test_a_killed_gateway_is_replaced_by_the_next(self) -> None:
        run, slow = self.start_slow_run(MANY, has_spare=True)
        slow.end()
        self.assertEqual((run.wait(60), self.available("alice")), (0, "9000.00"), run.said())

    def test_without_a_gateway_the_rest_is_unanswered_and_the_host_finishes_it(self) -> None:
        run, slow = self.start_slow_run(MANY, "--wait", "1s")
        slow.end()
        self.assertEqual(run.wait(60), 4, run.said())
        self.assertRegex(run.said(), '"refused":0,"rejected":0,"unanswered":[1-9]')
        self.assertEqual((sum(self.counts(self.folder / "orders-1", self.host)), self.available("alice")), (9000, "9000.00"))

    def test_a_gateway_of_another_book_gets_no_row(self) -> None:
        other = Host(self).start()
        other.open_accounts()
        self.gateway = start_with_users(other)
        run, slow = self.start_slow_run(MANY, "--wait", "1s", has_spare=True)
        slow.end()
        self.assertEqual((run.wait(60), other.ask_one("balance b alice")["available"]), (4, "0.00"), run.said())

    def test_a_run_notices_a_restore(self) -> None:
        self.host.casbook(f"backup b {self.folder}/backup")
        run, _ = self.start_slow_run(HEADER + "".join(f"\np{n},bank,alice,1,EUR" for n in range(600)) + "\n")
        run.pause()
        self.host.daemon.end(signal.SIGKILL)
        self.host.clear_shm()
        shutil.rmtree(self.host.journal)
        self.host.run(f"restore {self.folder}/backup --dir {self.host.journal}")
        self.host.start()
        run.send_signal(signal.SIGCONT)
        self.assertEqual(run.wait(60), 4, run.said())

    def test_a_run_that_loses_its_turn_stops_paying(self) -> None:
        run, _ = self.start_slow_run(message("M", batch([Transfer("alice", 1, f"E{n}") for n in range(600)])))
        run.pause()
        self.redis(f"SET {LEASE} another")
        paid = self.available("alice")
        run.send_signal(signal.SIGCONT)
        self.assertEqual((run.wait(60), self.available("alice")), (4, paid), run.said())


class Messages(ApplyCase):
    def test_a_corrected_file_pays_only_what_is_unpaid(self) -> None:
        new = Transfer("shop", 7, "E4")
        for name, first in ("M", self.host), ("a-message-id-that-has-35-characters", self.url):
            def write(*transfers: Transfer, batch_name: str = "the-first-batch") -> Any:
                own = [each._replace(end_to_end_id=f"{each.end_to_end_id}{name[0]}", text=name) for each in transfers]
                return self.write(message(name, batch(own, batch_name)))

            self.assertEqual(self.counts(write(ALICE, BAD, SHOP), first, 1), (2, 0))
            for transfers in (ALICE,), (ALICE, SHOP._replace(amount=301)):
                refused = casbook(f"apply B {write(*transfers, batch_name='B')}", self.url, 2)
                self.assertIn("changed or missing", refused.stderr)
            self.assertEqual(self.counts(write(new, SHOP, ALICE, batch_name="a-renamed-batch"), self.url), (1, 2))
            self.assertEqual(self.counts(write(SHOP, new, ALICE), self.host), (0, 3))
        self.assertEqual((self.available("alice"), self.available("shop")), ("200.00", "614.00"))

    def test_runs_on_the_host_and_through_a_gateway_take_turns(self) -> None:
        path = self.write(message("M", batch([ALICE])))
        self.redis(f"CASBOOK.LOCK {LEASE} another TTL forever")
        books = [self.url], ["b", "--dir", self.host.shm]
        runs = [Process(self, CASBOOK, "apply", *book, path, "--json") for book in books]
        for run in runs:
            run.await_words("waiting for another")
        self.assertEqual(self.available("alice"), "0.00")
        self.redis(f"CASBOOK.UNLOCK {LEASE} another")
        self.assertEqual([run.wait(60) for run in runs], [0, 0])
        self.assertEqual((self.available("alice"), self.redis("EXISTS", LEASE)), ("100.00", 0))

    def test_files_that_were_paid_without_a_record_are_recognised(self) -> None:
        self.counts(self.write(message("first", batch([SHOP]))), self.host)
        blind = url_of(self.gateway, user="blind")
        confirm(f"apply B {self.write(message('M', batch([ALICE])))}", blind, 0, "cannot use the record")
        self.assertEqual(self.counts(self.write(message("M", batch([ALICE], "C"))), self.url), (0, 1))
        # A command of release 0.3 has left this mark in a book.
        self.assertEqual(write_file_blocks(self.gateway.connect(), 3, 0, bytes(88)), 0)
        casbook("pay B --id N/B/1 --debit bank=100 --credit alice=100 --reference Invoice", self.url, 0)
        self.assertEqual(self.counts(self.write(message("N", batch([ALICE], "C"))), self.host), (0, 1))

    def test_a_retried_order_is_shown_and_refunded_by_its_own_id(self) -> None:
        path = self.write(HEADER + "\nx,alice,shop,5,EUR\n")
        self.counts(path, self.url, 1)
        casbook("pay B --id fund --debit bank=5 --credit alice=5", self.url, 0)
        self.counts(path, self.url, 0, "--retry-refused")
        shown = ask("payment show B x", self.url)
        self.assertEqual(shown["id"], "x~retry")
        for options in "--id a", f"--id b --position {shown['position']}", "--id c --debit shop --credit alice":
            self.assertEqual([ask(f"refund B x --amount 1 {options}", self.url)["replayed"] for _ in range(2)], [False, True])

    def test_old_rejects_do_not_pay_a_row_that_a_table_has_withdrawn(self) -> None:
        path = self.write(HEADER + "\na,bank,alice,1,EUR\nb,bank,late,2,EUR\n")
        self.counts(path, self.url, 1, f"--rejects {path}.old")
        path.write_text(path.read_text().replace("\nb,", "\nc,"))
        limited = start_with_users(self.host, "default nopass read pay\n", "--socket", "none")
        self.assertIn("lacks the permission lease", casbook(f"apply B {path}", f"redis://{limited.endpoint}", 2).stderr)
        self.assertIn("cannot see", casbook(f"apply B {path}.old", url_of(self.gateway, user="till")).stderr)
        self.assertEqual(self.counts(path, self.url, 0, "--open-accounts"), (1, 1))
        self.assertEqual(self.counts(f"{path}.old", self.url, 1), (0, 0))

    def test_the_record_is_the_same_by_url_and_needs_full_permissions(self) -> None:
        path = self.write(message("M", batch([ALICE, BAD])))
        self.counts(path, self.url, 1)
        self.assertEqual(ask(f"file report B M --status-report {path}.status", self.url)["rejected"], 1)
        self.assertEqual(self.counts(path, self.host, 1, "--open-accounts"), (0, 1))
        for line in "file list B --json", "file show B M --json":
            self.assertEqual(casbook(line, self.url, 0).stdout, casbook(line, self.host, 0).stdout)
            self.assertIn("no_permission", casbook(line, url_of(self.gateway, user="till")).stdout)
        write, read = (lambda wire: write_file_blocks(wire, 9, 0, "x")), (lambda wire: read_file_blocks(wire, 1, 0, 1))
        for rights, send in (("read pay", write), ("read lease", write), ("pay lease", write), ("pay lease", read),
                             ("pay", lambda wire: command_requests.ask(wire, command_requests.LIST_FILE_TAGS))):
            wire = start_with_users(self.host, f"default nopass {rights}\n", "--socket", "none").connect()
            self.assert_refused(send(wire), "no_permission")
        wire = self.gateway.connect()
        self.assert_refused(write_file_blocks(wire, 1, 0, "x" * 88), "expected one link")
        self.assert_refused(write(wire), "blocks of 88 bytes")


class SmallHost(Host):
    arena_limits = {**Host.arena_limits, "payments": 1000}


def pay_until_spilled(host, payer, payee):
    """Pays until the earlier IDs are on disk, and other IDs have taken their places in the table."""
    wire, numbers = host.gateway.connect(), itertools.count()

    def is_spilled():
        for _ in range(25):
            wire("CASBOOK.PAYBATCH EUR 20 " + " ".join(f"x{next(numbers)} {payer} {payee} 1" for _ in range(20)))
        return next(numbers) > 5000 and any(host.journal.glob("ids/*.ids"))

    until(is_spilled)


class OldPayments(Case):
    def test_a_row_whose_id_is_on_disk_is_replayed(self) -> None:
        host = SmallHost(self).start()
        host.open_accounts()
        url, path = url_of(start_with_users(host)), self.folder / "rows"
        path.write_text(HEADER + "\nold,bank,alice,5,EUR\n")
        casbook(f"apply B {path}", url, 0)
        pay_until_spilled(host, "bank", "shop")
        path.write_text(HEADER + "\nold,bank,alice,5,EUR\nnew,bank,alice,1,EUR\n")
        summary = ask(f"apply B {path}", url, 0)
        self.assertEqual((summary["executed"], summary["replayed"]), (1, 1))
        self.assertEqual(ask("payment show B old", url)["outcome"], "executed")
        self.assertEqual(ask("balance B alice", url)["available"], "6.00")


class AcrossGroups(ClusterCase):
    def apply(self, text: str, book: Any) -> Any:
        path = self.folder / "rows"
        path.write_text(text)
        summary = ask(f"apply B {path}", book, 0)
        return summary["executed"], summary["replayed"]

    def test_one_process_spends_money_only_after_an_earlier_row_has_credited_it(self) -> None:
        self.found()
        url = url_of(self.one.gateway)
        self.two.casbook("account open b {bob}q --ledger EUR --min-available 0")
        self.assertEqual(self.apply(HEADER + "\na,shop,{bob}q,5,EUR\nb,{bob}q,alice,5,EUR\nc,alice,shop,5,EUR\n", url), (3, 0))

    def test_linked_rows_are_replayed_after_their_accounts_have_moved_apart(self) -> None:
        self.found()
        url, rows = url_of(self.one.gateway), HEADER + ",link_id\nl1,bank,alice,1,EUR,x\nl2,bank,bob,1,EUR,x\n"
        self.groups("apply --drain 2")
        self.assertEqual(self.apply(rows, self.one), (2, 0))
        self.want_slots((0, 8191, 1), (8192, 16383, 2))
        until(lambda: self.two.ask_one("balance b bank").get("available") == "-2.00")
        self.assertEqual(self.apply(rows, url), (0, 2))
        self.assert_refused(self.ask("CASBOOK.PAYLINKED EUR PAYMENT l1 DEBIT bank 1 CREDIT alice 1 "
                                     "PAYMENT new DEBIT bank 1 CREDIT alice 1"), "^CROSSSLOT|payment_conflict")


class WithoutRecordOrHistory(ApplyCase):
    """The entries of long IDs have only digests, and the tag of their file."""

    NAME, BATCH = "a-long-message-name", "--debit bank --ledger EUR --batch may"

    def pain(self, *transfers: Transfer, part: str = "B") -> Any:
        return self.write(message(self.NAME, batch(list(transfers), part)))

    def pay_blindly(self, path: Any, options: str = "", status: int = 0) -> None:
        confirm(f"apply B {path} {options}", url_of(self.gateway, user="blind"), status, "cannot use the record")

    def drop_history(self) -> None:
        self.gateway.stop()
        casbook(f"journal drop-history B --before {mark_time()} --yes", self.host, 0)
        for _ in range(2):  # Two checkpoints remove the journal's copy of that history.
            casbook("checkpoint B", self.host.reboot(), 0)
        self.url = url_of(start_with_users(self.host, USERS, "--socket", "none"))

    def expect_refused(self, path: Any, reason: str, options: str = "") -> None:
        before = self.available("alice"), self.available("shop")
        for book in self.host, self.url:
            self.assertIn(reason, casbook(f"apply B {path} {options}", book).stderr)
        self.assertEqual((self.available("alice"), self.available("shop")), before)

    def test_a_renamed_batch_is_matched_only_while_the_history_has_its_ids(self) -> None:
        self.pay_blindly(self.pain(ALICE, SHOP))
        self.expect_refused(self.pain(ALICE, part="C"), f'"{self.NAME}/B/2" is changed or missing')
        self.drop_history()
        self.expect_refused(self.pain(ALICE, SHOP, part="C"), "under another PmtInfId")

    def test_a_message_is_matched_by_the_ids_that_it_can_have_used(self) -> None:
        self.pay_blindly(self.pain(BAD, ALICE, SHOP), status=1)
        self.drop_history()
        self.assertEqual(self.counts(self.pain(SHOP, ALICE), self.url), (0, 2))

    def test_a_batch_must_keep_its_paid_rows(self) -> None:
        self.pay_blindly(self.write("Payee,Amount\nalice,1\nshop,2\n"), self.BATCH)
        self.drop_history()
        for rows in "alice,3\nshop,4\n", "alice,1\n":
            self.expect_refused(self.write(f"Payee,Amount\n{rows}"), "new batch name", self.BATCH)
        longer = self.write("Payee,Amount\nalice,1\nshop,2\nshop,5\n")
        self.assertEqual(self.counts(longer, self.host, 0, self.BATCH), (1, 2))
        self.assertEqual((self.available("alice"), self.available("shop")), ("1.00", "7.00"))

    def test_a_refused_row_can_be_corrected_unless_its_retry_has_paid(self) -> None:
        rows, corrected = "Payee,Amount\nshop,1\n", "Payee,Amount,Reference\nshop,1,Rent\n"
        retried, refused = (f"--debit alice --ledger EUR --batch a-name-of-16-by{n}" for n in "12")
        self.pay_blindly(self.write(rows.replace("1", "2")), refused, 1)
        self.pay_blindly(self.write(rows), retried, 1)
        casbook("pay B --id fund --debit bank=5 --credit alice=5", self.url, 0)
        # Only a user who reads everything may retry, and this one cannot take the record's lease.
        limited = start_with_users(self.host, "default nopass read pay\n", "--socket", "none")
        confirm(f"apply B {self.write(rows)} {retried} --retry-refused", f"redis://{limited.endpoint}")
        limited.stop()
        self.drop_history()
        self.expect_refused(self.write(corrected), "its record was dropped", retried)
        self.assertEqual(self.counts(self.write(corrected), self.host, 0, refused), (1, 0))

    def test_a_payment_that_is_carried_over_keeps_its_file(self) -> None:
        casbook(f"backup B {self.folder}/backup", self.host, 0)
        self.pay_blindly(self.write("Payee,Amount\nalice,1\n"), self.BATCH)
        self.gateway.stop()
        self.host.daemon.stop()
        restored = Host(self)
        restored.run(f"restore {self.folder}/backup --dir {restored.journal} --after-term 5")
        casbook(f"journal carry-over B {self.host.journal} --from 0", restored.start(), 0)
        changed = self.write("Payee,Amount,Reference\nalice,1,May\n")
        self.assertIn("changed or missing", casbook(f"apply B {changed} {self.BATCH}", restored, 2).stderr)


class MovedWithoutRecord(ClusterCase):
    """A file's IDs keep its tag when they move to another group."""

    def apply(self, reference: str, payee: str) -> str:
        (path := self.folder / f"orders-{reference}").write_text(f"Payee,Amount,Reference\n{payee},1,{reference}\n")
        return f"apply B {path} --debit bank --ledger EUR --batch may"

    def expect_change_refused(self, payee: str, host: Host) -> None:
        refused = casbook(self.apply("May", payee), host)
        self.assertIn("new batch name", refused.stderr)
        self.assertEqual(self.funds(payee), "1.00/0.00")

    def test_from_before_the_join(self) -> None:
        self.one.casbook("ledger open b EUR --scale 2")
        for account in "bank", "bob":
            self.one.casbook(f"account open b {account} --ledger EUR --min-available none")
        casbook(self.apply("Wage", "bob"), self.one, 0)
        for group, host in enumerate(self.hosts, 1):
            self.groups(f"add {group} {self.start_gateway(host).endpoint}")
        self.groups("apply")
        self.expect_change_refused("bob", self.two)

    def test_of_a_crossing_whose_run_was_rebuilt(self) -> None:
        self.found()
        confirm(self.apply("Wage", "alice"), url_of(self.one.gateway))
        filling = self.folder / "filling"
        filling.write_text(HEADER + "".join(f"\nn{n},bank,bob,2,EUR" for n in range(45000)) + "\n")
        casbook(f"apply B {filling}", self.two, 0)
        until(lambda: any((self.two.journal / "ids").glob("*.ids")))
        self.two.gateway.stop()
        self.two.daemon.stop()
        shutil.rmtree(self.two.journal / "ids")
        self.two.reboot().daemon.expect("ids_repaired")
        self.start_gateway(self.two)
        self.groups("apply --drain 2 --timeout 60s")
        self.expect_change_refused("alice", self.one)


class WithoutRecord(ClusterCase):
    """A sharded book keeps no record of files, so it cannot tell a new order from one of a renamed file."""

    def setUp(self) -> None:
        super().setUp()
        self.found()
        self.books = self.one, url_of(self.one.gateway)

    def write(self, name: str, content: str) -> Any:
        (path := self.folder / name).write_text(content)
        return path

    def expect_confirmation(self, line: str, book: Any, earlier: str = "") -> str:
        """The file's only new order pays alice 1.00. `earlier` has confirmed another file. Returns this one's option."""
        before = self.funds("alice")
        refused = casbook(f"apply B {line}", book, 2).stderr
        self.assertIn("a sharded book keeps no record of files", refused)
        option = confirming_options(refused)
        self.assertRegex(option, "^--accept [0-9a-f]+$")
        self.assertIn("keeps no record", casbook(f"apply B {line} {earlier}", book, 2).stderr)
        self.assertEqual(self.funds("alice"), before)
        self.assertEqual(ask(f"apply B {line} {option}", book)["executed"], 1)
        for each in self.books:
            self.assertEqual(ask(f"apply B {line}", each)["executed"], 0)
        return option

    def test_each_batch_with_new_orders_needs_its_own_confirmation(self) -> None:
        option = ""
        for number, book in enumerate(self.books):
            rows = f"Payee,Amount,Reference\nalice,1,Wage {number}\n"
            for name, content in ("may", rows), ("may", rows + "alice,1,Bonus\n"), ("may-renamed", rows):
                line = f"{self.write('wages.csv', content)} --debit shop --ledger EUR --batch {name}{number}"
                option = self.expect_confirmation(line, book, option)
        self.assertEqual(self.funds("alice"), "6.00/0.00")

    def test_each_message_with_new_orders_needs_its_own_confirmation(self) -> None:
        option = ""
        for number, book in enumerate(self.books):
            wage, bonus = Transfer("alice", 1, f"W{number}"), Transfer("alice", 1, f"B{number}", "Bonus")
            for name, transfers in ("M", [wage]), ("M", [wage, bonus]), ("regenerated", [wage]):
                path = self.write("wages.xml", message(f"{name}{number}", batch(transfers, payer="shop")))
                option = self.expect_confirmation(str(path), book, option)
        self.assertEqual(self.funds("alice"), "6.00/0.00")

    def test_a_table_with_its_own_ids_needs_none(self) -> None:
        for number, book in enumerate(self.books):
            path = self.write(f"{number}.csv", f"{HEADER}\np{number},shop,alice,1,EUR\n")
            self.assertEqual([ask(f"apply B {path}", each)["executed"] for each in (book, *self.books)], [1, 0, 0])
        self.assertEqual(self.funds("alice"), "2.00/0.00")


class RecentCrossings(ClusterCase):
    def test_a_row_that_was_paid_across_groups_is_replayed(self) -> None:
        self.found()
        url, path = url_of(self.one.gateway), self.folder / "rows"
        path.write_text(HEADER + "\nthere,bank,alice,5,EUR\nback,shop,bob,2,EUR\n")
        self.assertEqual([ask(f"apply B {path}", url)["replayed"] for _ in range(2)], [0, 2])
        self.assertEqual([self.funds(id) for id in ("alice", "bob")], ["5.00/0.00", "2.00/0.00"])


class OldCrossings(ClusterCase):
    host_class = SmallHost

    def test_a_row_that_was_paid_across_groups_is_replayed_from_disk(self) -> None:
        self.found()
        url, path = url_of(self.one.gateway), self.folder / "rows"
        path.write_text(HEADER + "\nold,bank,alice,5,EUR\n")
        casbook(f"apply B {path}", url, 0)
        pay_until_spilled(self.two, "bank", "bob")
        self.assertEqual(ask(f"apply B {path}", url, 0)["replayed"], 1)
        self.assertEqual(ask("balance B alice", url)["available"], "5.00")

    def test_a_sale_with_a_fee_is_recognised_by_url_and_on_the_host(self) -> None:
        self.found()
        url, path = url_of(self.one.gateway), self.folder / "rows"
        path.write_text(HEADER + ",postings\nold,bank,,5,EUR,3\nold,,alice,4,EUR,3\nold,,bob,1,EUR,3\n")
        casbook(f"apply B {path}", url, 0)
        pay_until_spilled(self.two, "bank", "bob")
        self.groups("apply --drain 1")
        for book in url, self.two:
            self.assertEqual(ask(f"apply B {path}", book, 0)["executed"], 0)
        self.assertEqual(ask("balance B alice", url)["available"], "4.00")
