"""The alert rules and the dashboard of scripts/package/monitoring, by promtool and a running group."""
import json
import re

from manual import read_blocks, read_rows
from scene import ROOT, Scene, main, need, run, until

PAGE = "engine/docs/monitoring.md"
ALERTS = ROOT / "scripts/package/monitoring/alerts.yml"
RULES = {text.split()[0]: text for text in ALERTS.read_text().split("- alert: ")[1:]}
QUERIES = [target["expr"].replace("$__rate_interval", "5m").replace("$book", "till")
           for panel in json.loads(ALERTS.with_name("dashboard.json").read_text())["panels"]
           for target in panel["targets"]]

# What has each alert fire, and no other: series, and their first value and step.
CAUSES = {
    "CasbookDown": {"up{}": "0+0"},
    "CasbookNoLeader": {"casbook_cluster_leads{}": "0+0"},
    "CasbookDiverged": {"casbook_cluster_diverged{}": "1+0"},
    "CasbookDiskFull": {'casbook_journal_state{state="no_space"}': "1+0"},
    "CasbookBackpressure": {'casbook_unrecorded_refusals_total{reason="backpressure"}': "0+1"},
    "CasbookFull": {'casbook_unrecorded_refusals_total{reason="book_full"}': "0+1"},
    "CasbookError": {'casbook_trouble{severity="error",name="journal_stalled"}': "1+0"},
    "CasbookWarning": {'casbook_trouble{severity="warn",name="config_differs"}': "1+0"},
    "CasbookTableFilling": {"casbook_holds_fill_ratio{}": "0.9+0", "casbook_accounts_fill_ratio{}": "0.9+0"},
    "CasbookWindowFullSoon": {"casbook_payment_window_full_seconds{}": "7000-60"},
    "CasbookSubscriberLagging": {'casbook_follower_lag_records{follower="a"}': "5+0", "casbook_ring_records_max{}": "9+0"},
    "CasbookHostLagging": {'casbook_node_synced_lsn{node="2"}': "1+0", "casbook_durable_lsn{}": "1+1",
                           "casbook_cluster_leads{}": "1+0"},
    "CasbookElections": {"casbook_term{}": "1+1"},
    "CasbookSlowDisk": {f'casbook_journal_sync_seconds_bucket{{le="{le}"}}': "0+9" for le in (1, "+Inf")},
    "CasbookClockWrong": {"casbook_clock_ahead_seconds{}": "-300+0"},
}


class Monitoring(Scene):
    def evaluate(self, cases: list[tuple[dict[str, str], list[str]]], more: list[str]) -> None:
        """Expects just those alerts after 20 minutes of each case's series, and no sample of `more`."""
        tests = [{
            "interval": "1m",
            "input_series": [{"series": name.replace("{", '{job="casbook",instance="a",', 1), "values": values + "x20"}
                             for name, values in series.items()],
            "promql_expr_test": [{"expr": 'group by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "20m",
                                  "exp_samples": [{"labels": f'{{alertname="{each}"}}', "value": 1} for each in firing]}]
                                + [{"expr": each, "eval_time": "20m"} for each in more],
        } for series, firing in cases]
        (self.folder / "tests.yml").write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": tests}))
        run(need("promtool"), "test", "rules", self.folder / "tests.yml", env={"TMPDIR": self.folder})

    def test_each_alert_fires_for_its_cause(self) -> None:
        run(need("promtool"), "check", "rules", ALERTS)
        self.evaluate([(CAUSES[alert], [alert]) for alert in RULES], [])

    def test_each_alert_says_what_to_do_and_where_the_runbook_has_it(self) -> None:
        headings = re.findall(r"^## (.*)", (ROOT / "engine/docs/runbook.md").read_text(), re.M)
        anchors = "|".join(heading.lower().replace(" ", "-") for heading in headings)
        for text in RULES.values():
            self.assertRegex(text, rf"action: .+\n +runbook: \S+/RUNBOOK.md#({anchors})\n")

    def test_the_manual_lists_each_alert_with_its_severity(self) -> None:
        self.assertEqual({row["Alert"].strip("`"): row["Severity"] for row in read_rows(PAGE, "Alert")},
                         {alert: re.findall(r"{severity: (\w+)}", text)[0] for alert, text in RULES.items()})

    def test_prometheus_accepts_the_configuration_in_the_manual(self) -> None:
        block, = (block for block in read_blocks(PAGE) if block.test)
        config = self.folder / "prometheus.yml"
        config.write_text(block.text.replace("/usr/share/casbook/", f"{ALERTS.parent}/"))
        self.assertIn(f"{len(RULES)} rules found", run(need("promtool"), "check", "config", config).stdout)

    def test_a_sound_group_raises_no_alert_and_fills_the_dashboard(self) -> None:
        group = self.served_group()
        group.run("checkpoint till")

        def scrape_when_settled() -> dict[str, str] | None:
            page = dict(re.findall(r"^(casbook_(?!trouble\{).*) (\S+)$", group.leader().get("/metrics"), re.M))
            lsns = {value for name, value in page.items() if re.match("casbook_(node_synced|durable)_lsn", name)}
            leads = float(page.get('casbook_cluster_leads{book="till"}', 0))
            return page if leads and len(lsns) == 1 else None

        page = until(scrape_when_settled)
        named = set(re.findall(r"casbook_\w+", ALERTS.read_text() + " ".join(QUERIES)))
        at_times = "casbook_(trouble|payment_window_full_seconds|follower_lag_records|checkpoint_age_seconds)\\b"
        self.assertEqual([name for name in named - {series.split("{")[0] for series in page}
                          if not re.match(at_times, name)], [])
        self.evaluate([({name: value + "+0" for name, value in page.items()}, [])],
                      [f"({query}) < 0" if re.search(at_times + "|> 0", query) else f"absent({query})" for query in QUERIES])


main()
