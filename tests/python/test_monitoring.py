"""The alert rules and the dashboard of scripts/package/monitoring, by promtool and a running group.

test_alerts.py makes each alert fire.
"""
import json
import re

from manual import read_blocks
from recorded_metrics import ALERTS, RULES, Recording
from scene import ROOT, Scene, main, need, run, until

PAGE = "engine/docs/reference/monitoring.md"
QUERIES = [target["expr"].replace("$__rate_interval", "5m").replace("$book", "till")
           for panel in json.loads(ALERTS.with_name("dashboard.json").read_text())["panels"]
           for target in panel["targets"]]


class Monitoring(Scene):
    def test_each_alert_says_what_to_do_and_where_the_runbook_has_it(self) -> None:
        headings = re.findall(r"^## (.*)", (ROOT / "engine/docs/runbook.md").read_text(), re.M)
        anchors = "|".join(heading.lower().replace(" ", "-") for heading in headings)
        for text in RULES.values():
            self.assertRegex(text, rf"action: .+\n +runbook: \S+/RUNBOOK.md#({anchors})\n")

    def test_prometheus_accepts_the_configuration_in_the_manual(self) -> None:
        block, = (block for block in read_blocks(PAGE) if block.test)
        config = self.folder / "prometheus.yml"
        config.write_text(block.text.replace("/usr/share/casbook/", f"{ALERTS.parent}/"))
        count = len(RULES) + ALERTS.read_text().count("- record: ")
        self.assertIn(f"{count} rules found", run(need("promtool"), "check", "config", config).stdout)

    def test_a_healthy_cluster_raises_no_alert_and_fills_the_dashboard(self) -> None:
        group = self.served_group()
        for host in group:
            until(lambda host=host: host.run(f"backup till {host.folder}/backup", None).returncode == 0)
        for host in group:
            host.start_gateway("--listen", host.gateway_endpoint)

        def scrape_when_settled() -> dict[str, str] | None:
            page = dict(re.findall(r"^(casbook_(?!trouble\{).*) (\S+)$", group.leader().get("/metrics"), re.M))
            lsns = {value for name, value in page.items() if re.match("casbook_(node_synced|durable)_lsn", name)}
            leads = float(page.get('casbook_cluster_leads{book="till"}', 0))
            return page if leads and len(lsns) == 1 else None

        page = until(scrape_when_settled)
        named = set(re.findall(r"casbook_\w+", ALERTS.read_text() + " ".join(QUERIES)))
        at_times = ("casbook_(trouble|follower_lag_records|checkpoint_age_seconds"
                    "|gateway_certificate_left_seconds)\\b")
        self.assertEqual([name for name in named - {series.split("{")[0] for series in page}
                          if not re.match(at_times, name)], [])
        recording = Recording(self)
        recording.add_minutes({"leader": page}, 20)
        recording.expect_nothing("ALERTS", *(f"({query}) < 0" if re.search(at_times + "|> 0", query)
                                             else f"absent({query})" for query in QUERIES))


main()
