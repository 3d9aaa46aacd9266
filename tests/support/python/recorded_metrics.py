"""Records the metrics of real daemons, and has promtool evaluate the packaged alert rules over them.

Each scrape stands for one minute or more, so a test need not wait as long as an alert does.
"""
import json
import re
from typing import Callable

from scene import ROOT, Host, Scene, need, run, until

ALERTS = ROOT / "scripts/package/monitoring/alerts.yml"
RULES = {text.split()[0]: text for text in ALERTS.read_text().split("- alert: ")[1:]}


def scrape(host: Host) -> dict[str, str]:
    """Returns {series: value}, with the series `up` that Prometheus adds."""
    def attempt() -> dict[str, str] | None:
        try:
            return {"up{}": "1", **dict(re.findall(r"^(casbook_.*) (\S+)$", host.get("/metrics"), re.M))}
        except OSError:  # a daemon that runs closes a connection that is too slow
            return None if host.daemon.poll() is None else {"up{}": "0"}

    return until(attempt, host.daemon.said)


def add_up(page: dict[str, str], start: str) -> float:
    """Returns the sum of the series that start with this name and these labels, the label `book` aside."""
    return sum(float(value) for series, value in page.items()
               if re.match(re.escape(start) + r"(?!\w)", re.sub(r'book="\w+",?', "", series)))


def read_metric(host: Host, start: str) -> float:
    return add_up(scrape(host), start)


class Recording:
    def __init__(self, scene: Scene, *hosts: Host) -> None:
        self.scene = scene
        self.hosts = hosts
        self.pages: dict[str, dict[str, str]] = {}
        self.minutes: list[dict[str, str]] = []

    def record(self, minutes: int = 1, when: Callable[[], object] = lambda: True) -> None:
        """Scrapes each host until `when` is true, and keeps that scrape. `when` can look at it through read()."""
        def scrape_all() -> object:
            self.pages = {host.address: scrape(host) for host in self.hosts}
            return when()

        until(scrape_all, lambda: self.pages)
        self.add_minutes(self.pages, minutes)

    def read(self, start: str, *hosts: Host) -> float:
        """Returns a metric of the last scrape, added up over these hosts or over all."""
        return sum(add_up(self.pages[host.address], start) for host in hosts or self.hosts)

    def add_minutes(self, pages: dict[str, dict[str, str]], minutes: int) -> None:
        """`pages` has the result of scrape() for each instance."""
        values = {series.replace("{", f'{{job="casbook",instance="{instance}",', 1): value
                  for instance, page in pages.items() for series, value in page.items()}
        self.minutes += [values] * minutes

    def expect_alert(self, alert: str, **labels: str) -> None:
        """Expects that the alert with these labels was not even pending in the first minute, and fires in the last."""
        assert alert in RULES, alert
        selector = ",".join(f'{name}="{value}"' for name, value in {"alertname": alert, **labels}.items())
        self._evaluate([{"expr": f"ALERTS{{{selector}}}", "eval_time": "0m"},
                        {"expr": f'group(ALERTS{{{selector},alertstate="firing"}})', "eval_time": self._end(),
                         "exp_samples": [{"labels": "{}", "value": 1}]}])

    def expect_nothing(self, *queries: str) -> None:
        """Expects that no query has a result in the last minute."""
        self._evaluate([{"expr": query, "eval_time": self._end()} for query in queries])

    def _end(self) -> str:
        return f"{len(self.minutes) - 1}m"

    def _evaluate(self, checks: list[dict[str, object]]) -> None:
        series = [{"series": name, "values": " ".join(minute.get(name, "stale") for minute in self.minutes)}
                  for name in set().union(*self.minutes)]
        test = {"interval": "1m", "input_series": series, "promql_expr_test": checks}
        file = self.scene.folder / "tests.yml"
        file.write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": [test]}))
        run(need("promtool"), "test", "rules", file, env={"TMPDIR": self.scene.folder})
