"""The page at /ui, by what a browser shows."""
import itertools
import json
import re
import signal

from browser import Browser
from harness.wire import Wire
from scene import PASSWORD, Host, Scene, main, open_accounts, payment, until

from casbook import Transfer

MARKUP = "<img src=x onerror=alert(1)><b>"


class Page(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.browser = Browser(self)

    def tearDown(self) -> None:
        for event in self.browser.events:
            self.assertNotEqual(event["method"], "Runtime.exceptionThrown", event)
            if event["method"] == "Network.requestWillBeSent":
                self.assertRegex(event["params"]["request"]["url"],
                                 r"^(data:|http://127[\d.:]+/ui(\.json|-history\.json)?$)")

    def log_in(self, password):
        self.browser.evaluate(f"login.password.value = '{password}'; login.requestSubmit()")

    def await_status(self, tone, words):
        until(lambda: words in (self.browser.evaluate(f"document.querySelector('#status .{tone}').innerText") or ""),
              lambda: self.browser.text("status"))

    def test_it_shows_payments_refusals_tables_leases_and_events_as_they_come(self) -> None:
        host, browser = Host(self), self.browser
        host.require_password()
        open_accounts(host.start())
        browser.call("Page.navigate", url=host.url + "/ui")
        browser.await_text("total", "0 since the book was last created")
        host.run(payment("first"))
        for _ in range(2):
            host.run("pay till --id no --debit bob --credit bank --amount 1 --ledger EUR", 1)
        host.run(payment("lost", to="carol"), 1)
        host.run("account open till carol --ledger EUR")
        host.run("hold place till --id h --debit alice --amount 1 --ttl 1h")
        host.run(f"lease acquire till '{MARKUP}' --ttl forever --value '</script>\udcff{'w' * 80}'")
        host.spawn(f"lease acquire till '{MARKUP}' --ttl 1s --wait 10m")
        host.run("checkpoint till")
        browser.await_text("leases", "hidden – never 1")
        self.log_in("wrong")
        browser.await_text("login-error", "The password is wrong.")
        self.assertNotIn("www", browser.text("leases"))
        self.log_in(PASSWORD)
        browser.await_text("leases", f"{MARKUP} </script>\\xff{'w' * 80} – never 1")
        browser.await_text("events", "checkpoint_taken")
        self.assertEqual(browser.evaluate("document.querySelectorAll('main img, main b').length"), 0)
        self.assertRegex(browser.text("total"), "^1 since ")
        self.assertRegex(browser.text("refusals"), r"insufficient_available \S+ 1 account_missing \S+ 1$")
        self.assertRegex(browser.text("tables"), r"accounts 4 2,000 .* holds 1 ")
        self.assertIn(browser.text("version").split()[-1], host.run("--version").stdout.split())

        with host.open_client("memory") as client:
            for id in range(1000):  # of which some are samples
                client.pay(Transfer(str(id), "EUR").debit("bank", 1).credit("bob", 1))
        until(lambda: re.search(r"commit [<>] \d.* disk sync [<>] \d", browser.text("latency")))

        for width, scheme, red in (1200, "light", 244), (360, "dark", 17):
            browser.emulate(width, scheme)
            until(lambda: browser.evaluate("innerWidth") == width
                  and f"({red}," in browser.evaluate("getComputedStyle(document.body).backgroundColor"))
            browser.save_screenshot(scheme)
            self.assertLessEqual(browser.evaluate("document.documentElement.scrollWidth"), width)

    def test_it_charts_what_happened_before_it_was_opened(self):
        host, browser = self.served_host(), self.browser
        gateway = host.start_gateway("--listen", host.gateway_endpoint)
        wires = [Wire(gateway.address) for _ in range(3)]
        for wire in wires:
            self.addCleanup(wire.close)
        feed = host.spawn("feed till --to -")
        until(lambda: json.loads(host.get("/ui.json"))["book"]["feeds"] == [{"name": "standard output", "lag": 0}])
        feed.pause()
        ids = itertools.count()

        def pay_and_look():
            wires[0](f"CASBOOK.PAY {next(ids)} EUR DEBIT bank 1 CREDIT bob 1")
            history = json.loads(host.get("/ui-history.json"))
            return all(any(history[figure]) for figure in ("payments", "wait_ns", "sync_ns", "clients", "feed_lag"))

        until(pay_and_look)
        browser.emulate(1200, "light")
        browser.call("Page.navigate", url=host.url + "/ui")
        browser.await_text("chart-clients", "Gateway clients peak 3 4 2 0 -60 min -40 min -20 min now")
        self.assertRegex(browser.text("chart-payments"), r"^Payments per second peak [\d.]*[1-9]")
        self.assertRegex(browser.text("chart-sync_ns"), r"^Disk sync, p99 peak( [\d.]+ [µm]?s){3} 0 -60 min")
        # The last sample is at three quarters of the height, near the right edge.
        self.assertRegex(browser.evaluate("document.querySelector('#chart-clients .curve').getAttribute('d')"),
                         r"[ML](9\d|100)\.\d\d 25\.00(h0)?$")
        browser.evaluate("span.minutes[1].click()")
        browser.await_text("chart-clients", "-3 min -2 min -1 min now")
        browser.await_text("gateways", f"{gateway.endpoint} 3 ")
        self.assertRegex(browser.text("feeds"), r"^standard output [1-9]")
        browser.save_screenshot("charts")
        feed.send_signal(signal.SIGCONT)
        browser.await_text("feeds", "standard output 0")
        feed.end()
        browser.await_text("feeds", "none")

    def test_a_table_that_will_soon_be_full_is_a_warning_and_a_full_one_is_an_error(self):
        host, browser = Host(self), self.browser
        host.configure_table("arena", memory_max="1MiB")  # No table can grow.
        open_accounts(host.start())
        until(lambda: json.loads(host.get("/ui-history.json"))["age_ms"])
        browser.emulate(1200, "light")
        browser.call("Page.navigate", url=host.url + "/ui")
        browser.await_text("tables", "accounts 3 ")
        self.assertNotIn("capacity", browser.text("troubles"))
        with host.open_client() as client:
            for number in range(1497):
                client.open_account(f"customer-{number}", "EUR")
        browser.await_text("troubles", "The table of accounts is 75% full and will be full in 3.3 min")
        self.await_status("warn", "serving, ")
        self.assertEqual(browser.evaluate("document.querySelector('#tables td:last-child .warn').innerText"),
                         "3.3\xa0min")
        host.run("ledger open till USD --scale 2")
        browser.await_text("troubles", "The table of ledgers is full. Raise the limit with casbook resize.")
        self.await_status("error", "serving, 1 error, ")
        browser.save_screenshot("warnings")

    def test_it_shows_the_limits_that_bind(self):
        host, browser = Host(self), self.browser
        host.configure_table("arena", memory_max="1GiB")
        open_accounts(host.start())
        browser.emulate(1200, "light")
        browser.call("Page.navigate", url=host.url + "/ui")
        browser.await_text("tables", "accounts 3 2,000 grows")
        self.assertNotIn("payment IDs", browser.text("tables"))
        self.assertRegex(browser.text("room"), r"^free disk space [\d.,]+ [MG]iB free memory [\d.,]+ [MG]iB "
                                               r"memory of the book [\d.]+ MiB of 1 GiB last backup none from this host$")
        host.run(f"backup till {self.folder}/backup")
        until(lambda: re.search(r"last backup [\d.]+ m?s ago$", browser.text("room")), lambda: browser.text("room"))

    def test_after_the_death_of_the_leader_its_page_is_stale_and_the_next_names_it(self) -> None:
        group, browser = self.served_group(), self.browser
        dead = group.leader()
        browser.emulate(1200, "dark")
        browser.call("Page.navigate", url=dead.url + "/ui")
        browser.await_text("hosts", " leader ")
        dead.daemon.end()
        browser.await_text("status", "The daemon is not responding. Last updated at")
        group.run(payment(1))
        browser.call("Page.navigate", url=group.leader().url + "/ui")
        browser.await_text("troubles", f"node_silent node {dead.node}")
        browser.await_text("hosts", f"{dead.node} silent")
        browser.await_text("hosts", " leader ")
        self.assertIn("cluster till, casbook ", browser.text("version"))
        until(lambda: re.match(rf"leading|following node [^{dead.node}]", browser.text("status")))
        browser.save_screenshot("group")


main()
