"""The page at /ui, by what a browser shows."""
import itertools
import re

from browser import Browser
from scene import Scene, main, payment, until

from casbook import Book, Level, Payment, retrying

MARKUP = "<img src=x onerror=alert(1)><b>"


class Page(Scene):
    def setUp(self) -> None:
        super().setUp()
        self.browser = Browser(self)

    def tearDown(self) -> None:
        for event in self.browser.events:
            self.assertNotEqual(event["method"], "Runtime.exceptionThrown", event)
            if event["method"] == "Network.requestWillBeSent":
                self.assertRegex(event["params"]["request"]["url"], r"^(data:|http://127[\d.:]+/ui(\.json)?$)")

    def test_it_shows_payments_refusals_tables_leases_and_events_as_they_come(self) -> None:
        host, browser = self.served_host(), self.browser
        browser.call("Page.navigate", url=host.url + "/ui")
        browser.await_text("total", "0 in total")
        host.run(payment("first"))
        for _ in range(2):
            host.run("pay till --id no --debit bob --credit bank --amount 1 --ledger EUR", 1)
        host.run(payment("lost", to="carol"), 1)
        host.run("account open till carol --ledger EUR")
        host.run("hold place till --id h --debit alice --amount 1 --ttl 1h")
        host.run(f"lease acquire till '{MARKUP}' --ttl forever --value '</script>\udcff{'w' * 80}'")
        host.spawn(f"lease acquire till '{MARKUP}' --ttl 1s --wait 10m")
        host.run("checkpoint till")
        browser.await_text("leases", f"{MARKUP} </script>\\xff{'w' * 80} never 1")
        browser.await_text("events", "checkpoint_taken")
        self.assertEqual(browser.evaluate("document.querySelectorAll('main img, main b').length"), 0)
        self.assertEqual(browser.text("total"), "1 in total")
        self.assertRegex(browser.text("refusals"), r"insufficient_available \S+ 1 account_missing \S+ 1$")
        self.assertRegex(browser.text("tables"), r"accounts 4 2,000 [\d.]+ (min|h|d) .* holds 1 ")

        book, ids = Book.attach("till", host.shm), itertools.count()
        for id in itertools.islice(ids, 1000):  # of which some are samples
            retrying(lambda: book.pay(Payment(str(id)).debit("bank", 1).credit("bob", 1), level=Level.MEMORY))
        until(lambda: re.search(r"commit [<>] \d.* disk sync [<>] \d", browser.text("latency")))
        self.assertRegex(browser.text("peak"), r"peak .*[1-9]")

        for width, scheme, red in (1200, "light", 244), (360, "dark", 17):
            browser.emulate(width, scheme)
            until(lambda: browser.evaluate("innerWidth") == width
                  and f"({red}," in browser.evaluate("getComputedStyle(document.body).backgroundColor"))
            browser.save_screenshot(scheme)
            self.assertLessEqual(browser.evaluate("document.documentElement.scrollWidth"), width)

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
        until(lambda: re.match(rf"leading|following node [^{dead.node}]", browser.text("status")))
        browser.save_screenshot("group")


main()
