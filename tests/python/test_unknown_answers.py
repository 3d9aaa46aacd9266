"""A search that fails, or that meets a gap, is never taken for a payment that was not made."""
import contextlib
import json
import re
import signal

from doubts import confirming_options
from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import BUILD, Gateway, Scene, main, need, open_accounts, payment, run
from small_table import TABLE, SmallHost, pay_sales

import casbook
from harness.wire import Wire, fields

SWEEP = "pay till --id sweep --debit alice --credit bob --amount 9 --balancing --memory"
GATEWAY_SWEEP = "CASBOOK.PAY sweep EUR DEBIT alice 9 CREDIT bob 9 BALANCING DEBIT"
CAPTURE = "hold capture till auth --id rest --credit bob"


def invoices(*amounts):
    return message("M", batch([Transfer("bob", amount, f"E{n}") for n, amount in enumerate(amounts)], payer="firm"))


class ServedScene(FileScene):
    def start_book(self):
        self.host.start()

    def empty_ring(self):
        self.host.daemon.end(signal.SIGTERM)
        self.host.reboot()

    def lose_history(self):
        for _ in range(3):
            self.empty_ring()
        for path in (self.host.journal / "archive").glob("records-*"):
            path.unlink()

    @contextlib.contextmanager
    def unreadable_history(self):
        moved = self.host.journal.rename(self.host.journal.with_name("moved"))
        try:
            yield
        finally:
            moved.rename(self.host.journal)

    def start_gateway(self, *options):
        """Returns a connection and the URL."""
        address = self.host.start_gateway("--listen", "127.0.0.1:0", *options).address
        wire = Wire(address)
        self.addCleanup(wire.close)
        return wire, "redis://%s:%d" % address

    def outcome(self, line):
        answer = self.host.ask(line, None)[0]
        return answer.get("outcome") or answer.get("error")

    def assert_code(self, code, call, *arguments, **options):
        with self.assertRaises(casbook.Error) as caught:
            call(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)


class Files(ServedScene):
    def apply_unchecked(self, url, content, *options):
        refused = self.command("apply", url, "-", *options, input=content)
        self.command("apply", url, "-", *options, *confirming_options(refused.stderr).split(), input=content)

    def pay_corrected_file(self):
        """Leaves the first version of the transfer in the rejects file, and no record of the file."""
        self.host.run("account open till firm --ledger EUR --min-available 0")
        (self.folder / "users").write_text("default nopass pay\n")
        _, url = self.start_gateway("--users", self.folder / "users", "--socket", "none")
        self.apply_unchecked(url, invoices(100), "--rejects", self.rejects)
        self.host.run("pay till --id funds --debit bank --credit firm --amount 500")
        self.apply_unchecked(url, invoices(98).replace(">B<", ">C<"))
        self.file.write_text(invoices(98, 1))

    def expect_files_refused(self, url, code):
        for book in "till", url:
            for path in self.rejects, self.file:
                self.assertEqual(self.outcome(f"apply {book} {path} --retry-refused"), code)
        self.assertEqual(self.apply(invoices(98), "--rejects", "other.csv").counts(), (0, 1))
        self.assertEqual(self.received(), {"firm": 402, "bob": 98})

    def test_nothing_is_paid_while_the_history_cannot_be_read(self):
        self.pay_corrected_file()
        self.empty_ring()
        _, url = self.start_gateway()
        with self.unreadable_history():
            self.expect_files_refused(url, "io_error")

    def test_nothing_is_paid_if_a_correction_may_be_in_a_gap(self):
        self.pay_corrected_file()
        self.lose_history()
        self.expect_files_refused(self.start_gateway()[1], "past_missing")

    def test_a_gap_before_the_message_does_not_matter(self):
        self.host.run(payment("old"))
        self.lose_history()
        self.host.run("account open till firm --ledger EUR --min-available -1")
        self.assertEqual(self.apply(invoices(1, 5)).counts("executed refused"), (1, 1))
        self.host.run("pay till --id funds --debit bank --credit firm --amount 5")
        self.assertEqual(self.apply_path(self.rejects, "--retry-refused").counts(), (1, 0))


class StatusReports(ServedScene):
    def setUp(self):
        super().setUp()
        self.open("firm")

    def report(self, *options, book="till", amounts=(1,)):
        path = self.folder / "status.xml"
        path.unlink(missing_ok=True)
        self.errors = self.command("apply", book, "-", "--status-report", path, "--rejects", self.rejects, *options,
                                   input=invoices(*amounts)).stderr
        self.assertTrue(path.exists(), self.errors)
        return re.findall("<TxSts>(....)", path.read_text())

    def test_a_book_that_takes_no_payments_rejects_no_transfer(self):
        self.assertEqual(self.report(), ["ACSC"])
        path = self.folder / "status.xml"
        earlier = path.read_text()
        for close in self.host.daemon.stop, lambda: self.host.start().run("quarantine till on"):
            close()
            self.assertNotEqual(self.apply(invoices(1), "--status-report", str(path)).code, 0)
            self.assertEqual(path.read_text(), earlier)

    def test_a_transfer_is_settled_only_when_it_is_on_disk(self):
        self.host.daemon.end(signal.SIGKILL)
        path = self.folder / "status.xml"
        self.assertEqual((self.apply(invoices(1), "--status-report", str(path)).code, path.exists()), (4, False))
        self.assertEqual(self.report("--memory"), ["PDNG"])
        self.host.start()
        _, url = self.start_gateway()
        self.assertEqual([self.report("--memory", book=url), self.report(book=url)], [["PDNG"], ["ACSC"]])

    def test_a_user_who_may_not_pay_does_not_reject_a_paid_transfer(self):
        self.report()
        (self.folder / "users").write_text("default nopass read lease pay:USD\n")
        _, url = self.start_gateway("--users", self.folder / "users")
        self.assertEqual(self.report(book=url, amounts=(1, 2)), ["ACSC", "RJCT"])


class OldPayments(ServedScene):
    def setUp(self):
        super().setUp()
        for line in (payment("sale"), SWEEP, "hold place till --id auth --debit bank --amount 10 --ttl 1h",
                     "hold capture till auth --id part --credit bob --amount 3 --partial", CAPTURE):
            self.host.run(line)
        self.empty_ring()

    def test_every_interface_reports_a_gap(self):
        self.lose_history()
        wire, url = self.start_gateway()
        for book in "till", url:
            for line in f"payment show {book} other", f"refund {book} other --id r", CAPTURE.replace("till", book):
                self.assertEqual(self.outcome(line), "past_missing", line)
            self.assertEqual(self.outcome(f"payment show {book} other --recent"), "payment_missing")
        self.assertIn("past_missing", wire("CASBOOK.REFUND r EUR OF other"))
        with self.host.open_client() as client:
            self.assert_code("past_missing", client.pay, casbook.Transfer.refund("r", "EUR", "other"))
        self.assertTrue(self.host.ask(CAPTURE + " --amount 7")[0]["replayed"])

    def test_an_unreadable_history_is_an_error(self):
        wire, _ = self.start_gateway()
        with self.unreadable_history():
            self.assertEqual(self.outcome("payment show till other"), "io_error")
            self.assertIn("io_error", wire("CASBOOK.REFUND r EUR OF other"))
            self.assertEqual(self.outcome(SWEEP), "outcome_unknown")
            self.assertIn("outcome_unknown", wire(GATEWAY_SWEEP))
        self.assertEqual(self.outcome("payment show till other"), "payment_missing")
        self.assertEqual(fields(wire(GATEWAY_SWEEP))["amount"], "1.00")

    def test_a_retried_balancing_payment_waits_for_its_amount(self):
        request = casbook.Transfer.balancing("sweep", "EUR").debit("alice", 900).credit("bob", 900)
        with self.host.open_client("memory") as client:
            self.host.daemon.pause()
            self.assert_code("outcome_unknown", client.pay, request, timeout=0.1)
            self.host.daemon.end(signal.SIGKILL)
            self.assertEqual(self.host.ask(SWEEP)[0]["amount"], "1.00")
            self.host.start()
            self.assertEqual(client.pay(request).moved, 100)

    def test_a_program_without_the_journal_asks_the_daemon(self):
        container = self.make_folder("/tmp") / "in-container"
        container.write_text(f"#!/bin/sh\nexec {need('unshare')} --map-root-user --mount sh -c "
                             f"'mount -t tmpfs none {self.host.journal} && exec \"$@\"' - {BUILD}/casbook \"$@\"\n")
        if run("sh", container, "--version", code=None).returncode != 0:
            self.skipTest("no user namespaces")
        replay = run("sh", container, *CAPTURE.split(), "--json", env=self.host.env)
        self.assertTrue(json.loads(replay.stdout)["replayed"])
        shown = run("sh", container, "payment", "show", "till", "other", code=1, env=self.host.env)
        self.assertIn("payment_missing", shown.stderr)
        container.chmod(0o700)
        wire = Wire(Gateway(self, container, self.host.config, "--listen", "127.0.0.1:0").address)
        self.addCleanup(wire.close)
        self.assertEqual(fields(wire("CASBOOK.REFUND r EUR OF sale"))["replayed"], 0)


class UnreadableIds(Scene):
    def test_a_paid_row_is_not_listed_as_unpaid(self):
        open_accounts(host := SmallHost(self).start())
        pay_sales(host, range(5 * TABLE))
        host.lose_history()
        host.list_runs()[0].unlink()
        host.reboot().await_trouble("ids_unreadable")
        path = self.folder / "rows.csv"
        path.write_text(f"{HEADER},execution_date\ns2,bank,alice,0.01,EUR,2999-01-01\n")
        self.assertIn("backpressure", host.run(f"apply till {path}", 4).stderr)
        self.assertEqual(list(self.folder.glob("*.rejects.csv")), [])


main()
