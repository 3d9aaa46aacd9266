"""The feed as a service: its unit, metrics, alerts, deadlines and standbys."""
import json
import os
import re
import signal
import socket
import subprocess
import urllib.request
from pathlib import Path

from manual import read_blocks, read_rows
from scene import (BUILD, PATIENCE, ROOT, Host, Process, Scene, main, need, open_accounts, own_address, payment, run,
                   until)
from stores import Postgres

from harness.addresses import METRICS_PORT

GUIDE = "engine/docs/history-and-feed.md"
PAGE = "engine/docs/reference/feed.md"
ALERTS = ROOT / "scripts/package/monitoring/feed-alerts.yml"
UNIT = ROOT / "scripts/package/casbook-feed@.service.in"
SESSIONS = "FROM pg_stat_activity WHERE application_name = 'casbook feed'"


def read_block(language):
    text, = (block.text for block in read_blocks(GUIDE) + read_blocks(PAGE) if block.language == language)
    return text


def scrape(address):
    """Returns {series: value} for the feed's metrics."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{address}/metrics", timeout=PATIENCE) as answer:
        return dict(re.findall(r"^(casbook_\S+) (\S+)$", answer.read().decode(), re.M))


def read_figure(page, name):
    return float(page.get(f'casbook_feed_{name}{{book="till"}}', "nan"))


class Feed(Process):
    """A feed with metrics, which answer when the constructor returns."""

    def __init__(self, host, url, **variables):
        ip = own_address()
        self.address = f"{ip}:{METRICS_PORT}"
        super().__init__(host.scene, "casbook", "feed", "till", "--to", url,
                         env={**host.env, "CASBOOK_FEED_METRICS": self.address, **variables})
        until(self.is_answering, self.said)

    def is_answering(self):
        try:
            return scrape(self.address)
        except OSError:
            return False

    def await_page(self, condition):
        """Returns the first metrics for which `condition` holds. It gets a function that reads one figure."""
        def look():
            page = scrape(self.address)
            return condition(lambda name: read_figure(page, name)) and page

        return until(look, lambda: f"{scrape(self.address)} {self.said()}")

    def stands_by(self):
        return read_figure(scrape(self.address), "standby") == 1


class WithPostgres(Scene):
    def setUp(self):
        super().setUp()
        self.postgres = Postgres(self)
        self.sql = self.postgres.sql
        self.host = Host(self)
        self.host.run("create till --records 4096 --sessions 4 --accounts 16")
        open_accounts(self.host)
        self.host.run(f"feed till --to {self.postgres.url} --once")
        self.paid = 0

    def pay(self):
        self.paid += 1
        self.host.run(payment(self.paid, ""))

    def start_psql(self, script):
        psql = Process(self, need("psql"), "-X", self.postgres.url, stdin=subprocess.PIPE)
        self.addCleanup(psql.stdin.close)
        psql.stdin.write(script.encode() + b"\n")
        psql.stdin.flush()
        return psql

    def pause_if_idle(self, pid):
        """Stops a server process, unless it has ended or is in a transaction. Returns whether it is stopped."""
        try:
            os.kill(pid, signal.SIGSTOP)
            until(lambda: "\nState:\tT" in Path(f"/proc/{pid}/status").read_text())
        except (ProcessLookupError, FileNotFoundError):
            return False
        if self.sql(f"SELECT state {SESSIONS} AND pid = {pid}") != ["idle"]:
            os.kill(pid, signal.SIGCONT)
            return False
        self.addCleanup(os.kill, pid, signal.SIGCONT)
        return True

    def expect_alerts(self, page, firing):
        """Expects just these alerts after ten minutes with the metrics in `page`."""
        series = [{"series": name.replace("{", '{job="feed",instance="a",', 1), "values": value + "+0x10"}
                  for name, value in {**page, "up{}": "1" if page else "0"}.items()]
        check = {"expr": 'group by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "10m",
                 "exp_samples": [{"labels": f'{{alertname="{each}"}}', "value": 1} for each in firing]}
        tests = self.folder / "tests.yml"
        tests.write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": [
            {"interval": "1m", "input_series": series, "promql_expr_test": [check]}]}))
        run(need("promtool"), "test", "rules", tests, env={"TMPDIR": self.folder})

    def test_a_locked_table_is_reported_and_raises_the_alert(self):
        need("promtool")
        feed = Feed(self.host, self.postgres.url, CASBOOK_FEED_TIMEOUT="1s")
        locker = self.start_psql("BEGIN; LOCK casbook.payments;")
        locker.await_words("LOCK TABLE")
        self.pay()
        self.pay()
        feed.await_words("statement timeout")
        lagging = feed.await_page(lambda figure: figure("lag_seconds") > 10 and figure("lag_records") >= 2
                                  and figure("errors_total") >= 3)
        until(lambda: int(self.sql(f"SELECT count(*) {SESSIONS}")[0]) <= 1, "abandoned sessions pile up")
        locker.stdin.close()
        self.postgres.await_payments(2, feed)
        sound = feed.await_page(lambda figure: figure("lag_seconds") < 10 and figure("lag_records") == 0)
        self.expect_alerts(lagging, ["CasbookFeedLagging"])
        self.expect_alerts(sound, [])
        self.expect_alerts({}, ["CasbookFeedDown"])
        self.assertCountEqual([series.partition("{")[0] for series in sound],
                              [row["Metric"].strip("`") for row in read_rows(PAGE, "Metric")])

    def test_a_hung_server_process_is_reported_and_replaced(self):
        def pause_sessions_until_reported():
            sessions = set(map(int, self.sql(f"SELECT pid {SESSIONS}")))
            paused.update(filter(self.pause_if_idle, sessions - paused))
            return "no answer within 2s" in feed.said()

        paused = set()
        feed = Feed(self.host, self.postgres.url, CASBOOK_FEED_TIMEOUT="1s")
        until(pause_sessions_until_reported, feed.said)
        self.pay()
        self.postgres.await_payments(1, feed)
        feed.await_words("has resumed")

    def test_further_feeds_stand_by_and_one_takes_over(self):
        def pay_until_two_stand_by():
            self.pay()
            active = [feed for feed in feeds if not feed.stands_by()]
            return active if len(active) == 1 else None

        until(lambda: not self.sql(f"SELECT pid {SESSIONS}"))
        url = self.postgres.url + "&connect_timeout=3600"
        feeds = [Feed(self.host, url, CASBOOK_FEED_TIMEOUT="1h") for _ in range(3)]
        until(lambda: len(self.sql(f"SELECT pid {SESSIONS}")) == 3)
        sessions = self.sql(f"SELECT pid {SESSIONS} ORDER BY pid")
        active, = until(pay_until_two_stand_by)
        self.postgres.await_payments(self.paid, active)
        for feed in feeds:
            feed.await_page(lambda figure: figure("lag_records") == 0)
        self.assertEqual(self.sql(f"SELECT pid {SESSIONS} ORDER BY pid"), sessions)
        for line in "".join(feed.said() for feed in feeds).splitlines():
            self.assertRegex(line, "Standing by|has taken over")

        active.end()
        feeds.remove(active)
        self.pay()
        self.postgres.await_payments(self.paid, feeds[0])
        until(lambda: any("has taken over" in feed.said() and not feed.stands_by() for feed in feeds))
        self.sql("UPDATE feed SET version = 99")
        for feed in feeds:
            self.assertEqual(feed.wait(PATIENCE), 3)
            self.assertIn("format_newer", feed.said())

    def test_a_standby_takes_over_from_a_feed_that_sends_only_heartbeats(self):
        """psql stands in for a feed whose host is cut off from its cluster."""
        def overtake_until_it_stands_by():
            self.sql("UPDATE feed SET incarnation = random()")
            return feed.stands_by()

        self.start_psql("UPDATE casbook.feed SET seen_at = now() \\watch 0.2")
        feed = Feed(self.host, self.postgres.url)
        until(overtake_until_it_stands_by, feed.said)
        self.pay()
        self.postgres.await_payments(1, feed)
        feed.await_words("has taken over")

    def test_the_unit_feeds_with_the_file_in_the_manual_and_a_read_only_book(self):
        unit = UNIT.read_text().replace("%i", "till").replace("@command_path@", str(BUILD / "casbook"))
        lines = re.search("^Environment=(.*)", unit, re.M)[1].split() + read_block("ini").splitlines()
        variables = dict(line.split("=", 1) for line in lines)
        variables.update(CASBOOK_FEED_TO=self.postgres.url, CASBOOK_FEED_METRICS=f"{own_address()}:{METRICS_PORT}")
        unshare = [need("unshare"), "--mount", *(["--map-root-user"] if os.geteuid() != 0 else [])]
        if run(*unshare, "true", code=None).returncode != 0:
            self.skipTest("no mount namespaces")
        command = re.search("^ExecStart=(.*)", unit, re.M)[1]
        feed = Process(self, *unshare, "sh", "-ec", f'mount --bind -o ro "$CASBOOK_DIR" "$CASBOOK_DIR"; exec {command}',
                       env={**self.host.env, **variables})
        self.pay()
        until(lambda: self.sql("SELECT id FROM shop.payments", None) == ["1"], feed.said)
        self.assertEqual(read_figure(scrape(variables["CASBOOK_FEED_METRICS"]), "standby"), 0)


class Files(Scene):
    def test_systemd_accepts_the_unit(self):
        need("systemd-analyze")
        run(ROOT / "tests/install/unit", UNIT, BUILD / "casbook")

    def test_the_manual_has_each_alert_and_a_valid_configuration(self):
        rules = re.findall(r"- alert: (\w+)\n.*?severity: (\w+)", ALERTS.read_text(), re.S)
        self.assertEqual([(row["Alert"].strip("`"), row["Severity"]) for row in read_rows(PAGE, "Alert")], rules)
        config = self.folder / "prometheus.yml"
        config.write_text(read_block("yaml").replace("/usr/share/casbook/", f"{ALERTS.parent}/"))
        self.assertIn(f"{len(rules)} rules found", run(need("promtool"), "check", "config", config).stdout)

    def test_an_invalid_variable_is_named(self):
        host = Host(self)
        with socket.create_server((host.address, METRICS_PORT)):
            for name, value, code, words in [("TIMEOUT", "30", 2, "expected a duration"),
                                             ("TIMEOUT", "999ms", 2, "from 1s to 24h"),
                                             ("TIMEOUT", "25h", 2, "from 1s to 24h"),
                                             ("METRICS", "9465", 2, "expected an IPv4 address"),
                                             ("METRICS", "[::1]:9465", 2, "expected an IPv4 address"),
                                             ("METRICS", f"{host.address}:0", 2, "expected an IPv4 address"),
                                             ("METRICS", f"{host.address}:{METRICS_PORT}", 3, "in use"),
                                             ("TLS_KEY", "key.pem", 2, "both or neither"),
                                             ("TLS_CA", "ca.pem", 2, "expected rediss://")]:
                said = run("casbook", "feed", "till", "--to", "-", code=code,
                           env={**host.env, f"CASBOOK_FEED_{name}": value}).stderr
                self.assertIn(f"CASBOOK_FEED_{name}", said)
                self.assertIn(words, said)


main()
