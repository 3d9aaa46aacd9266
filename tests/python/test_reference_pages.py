"""Generates the manual's tables of keys, metrics, alerts and events from the product and its source."""
import itertools
import re

from manual import read_rows
from recorded_metrics import RULES
from reference import UNWRITTEN, expect_generated, generate
from scene import LOGIN, ROOT, Host, Scene, issue_certificate, main, open_accounts, payment, until


CONFIGURATION = "engine/docs/reference/configuration.md"
MONITORING = "engine/docs/reference/monitoring.md"
EVENTS = "engine/docs/reference/events.md"
DAEMON = "engine/programs/daemon/"
GATEWAY = "engine/programs/gateway/"
INFO_FIELD = "Field of `INFO`"

UNITS = {"": 1, "ms": 1, "s": 1000, "h": 3_600_000, "d": 86_400_000, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
TYPE_OF_READER = {"text": "string", "parsed": "string", "number": "integer", "flag": "boolean", "servers": "list",
                  "texts": "list",
                  "duration": "duration", "bytes": "size", "set_path": "string", "set_time": "duration",
                  "set_size": "size", "parse_within": "integer", "add_address": "list", "add_peer": "list",
                  "add_etcd": "list", "set_flag": "boolean"}


def read_source(path):
    """Returns C++ without comments, on one line."""
    code = re.sub(r"(^|\s)//.*", "", (ROOT / path).read_text(), flags=re.M)
    return " ".join(code.split()).replace("( ", "(")


def read_struct(path, name):
    return re.search(rf"struct {name} {{(.*?) }};", read_source(path))[1]


def index_rows(page, first_column):
    rows = read_rows(page, first_column)
    by_name = {row[first_column].strip("`"): row for row in rows}
    assert len(by_name) == len(rows), f"{page} has a row twice"
    return by_name


def evaluate_member(struct, member):
    """Returns the initial value of a member, or None if it is empty. Durations are in milliseconds."""
    found = re.search(rf"\b{member} ?(?:= ([^,;]+)|{{([^}}]*)}})", struct)
    text = (found[1] or found[2]) if found else ""
    if not text or text.startswith('"'):
        return text.strip('"') or None
    if text in ("true", "false"):
        return text == "true"
    if time := re.fullmatch(r"std::chrono::(hours|days)\((\d+)\)", text):
        return int(time[2]) * UNITS[time[1][0]]
    number, _, shift = text.replace("'", "").replace("ull", "").partition("<<")
    return int(number) << int(shift or 0)


def evaluate_default(row):
    """Returns the value in the column Default, or None if that has words instead of a value."""
    found = re.fullmatch(r"`([^`]*)`", row["Default"])
    if not found:
        return None
    text = found[1].strip('"')
    if row["Type"] == "boolean":
        return {"true": True, "false": False}[text]
    if row["Type"] in ("string", "list"):
        return text
    number, unit = re.fullmatch(r"(\d+)(\w*)", text).groups()
    return int(number) * UNITS[unit]


def format_default(kind, value):
    if kind == "boolean":
        return f"`{str(value).lower()}`"
    if kind in ("string", "list"):
        return f'`"{value}"`'
    units = {"duration": ["d", "h", "s", "ms"], "size": ["GiB", "MiB", "KiB"]}.get(kind, []) if value else []
    for unit in units:
        # A single day reads better in hours.
        if value % UNITS[unit] == 0 and (unit, value) != ("d", UNITS["d"]):
            return f'`"{value // UNITS[unit]}{unit}"`'
    return f"`{value}`"


def list_daemon_keys():
    """Returns {key: (type, default)}."""
    header = "engine/maintenance/host/config.h"
    structs = {name: read_struct(header, name.title() + "Config")
               for name in ("journal", "checkpoint", "scrub", "cluster", "metrics")}
    structs["top"] = structs["log"] = read_struct(header, "Config")
    structs["arena"] = read_struct("include/casbook/book.h", "CreateOptions") + structs["top"]
    keys = {}
    calls = re.findall(r'(\w+)\.(\w+)\("(\w+)", [^;]*?(\w+)\);', read_source("engine/maintenance/host/config.cc"))
    for section, reader, name, member in calls:
        table = "cluster" if section == "section" else section
        key = name if table == "top" else f"{table}.{name}"
        keys[key] = (TYPE_OF_READER[reader], evaluate_member(structs[table], member))
    # These three are stored in another form than the file has.
    keys["arena.mode"] = ("string", f"{keys['arena.mode'][1]:04}")
    keys["cluster.mode"] = ("string", "multicast" if keys["cluster.mode"][1] else "unicast")
    keys["cluster.node"] = ("integer", keys["cluster.node"][1] or None)
    return keys


def list_gateway_keys():
    """Returns {key: (type, default)}."""
    source = read_source(GATEWAY + "protocol/config.cc")
    struct = (read_struct(GATEWAY + "protocol/config.h", "GatewayConfig")
              + read_struct(GATEWAY + "protocol/request_reader.h", "RequestLimits"))
    keys = {}
    for name, statement in re.findall(r'if \(key == "(\w+)"\) (return [^;]*);', source):
        reader = re.match(r"return (\w+)\(", statement)
        member = re.search(r"\bto(?:\.\w+)?\.(\w+)", statement)
        keys["gateway." + name] = (TYPE_OF_READER[reader[1]] if reader else "string",
                                   evaluate_member(struct, member[1]) if member else None)
    keys["gateway.listen"] = ("list", re.search(r'insert\({"listen", {"(.*?)"}', source)[1])
    return keys


class Keys(Scene):
    def setUp(self):
        super().setUp()
        self.rows = index_rows(CONFIGURATION, "Key")

    def test_types_and_defaults_are_those_of_the_source(self):
        keys = list_daemon_keys() | list_gateway_keys()
        expect_generated(self, CONFIGURATION, ["Key"], {
            key: {"Type": kind} | ({} if value is None else {"Default": format_default(kind, value)})
            for key, (kind, value) in keys.items()})
        # A key without a default in the source has words in that column.
        self.assertEqual([key for key, row in index_rows(CONFIGURATION, "Key").items()
                          if keys[key][1] is None and evaluate_default(row) is not None], [])

    def test_the_daemon_knows_just_these_keys(self):
        host = Host(self)

        def ask_for_keys(heading):
            host.config.write_text(heading + "\nunknown = 1\n")
            return host.run(f"serve --check {host.config}", 2).stderr.split("one of ")[1].strip().split(", ")

        known = set()
        for name in ask_for_keys(""):
            if not name.startswith("["):
                known.add(name)
            elif name != "[gateway]":
                known |= {f"{name.strip('[]')}.{key}" for key in ask_for_keys(name)}
        self.assertEqual({key for key in self.rows if not key.startswith("gateway.")}, known)

    def test_the_gateway_has_an_option_for_just_these_keys(self):
        options = set(re.findall(r"^ +--([\w-]+)", Host(self).run("gateway --help").stdout, re.M))
        documented = {key.split(".")[1].replace("_", "-") for key in self.rows if key.startswith("gateway.")}
        self.assertEqual(documented, options - {"help", "json", "dir", "hash-password", "issue-certificate",
                                                "background"})

    def test_a_file_without_limits_gives_the_documented_book(self):
        host = Host(self)
        host.config.write_text(f'book = "till"\narena.directory = "{host.shm}"\n'
                               f'journal = {{directory = "{host.journal}", in_memory = true}}\n')
        status, = host.start().ask("status till")
        for table in "accounts", "payments", "leases", "ledgers", "sessions":
            self.assertEqual(status[table + "_max"], evaluate_default(self.rows["arena." + table]), table)

    def test_the_keys_that_hosts_compare_are_listed(self):
        compared = re.findall(r'{"(\w+\.\w+)",', read_source(DAEMON + "cluster/host_settings.cc"))
        paragraph = (ROOT / CONFIGURATION).read_text().split("`config_differs`")[1].split("\n## ")[0]
        self.assertCountEqual(re.findall(r"`(\w+\.\w+)`", paragraph), compared)


def parse_metrics(text):
    """Returns {name: (type, labels)}, without the labels that all metrics of a type have."""
    metrics = {}
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", text, re.M):
        series = " ".join(re.findall(rf"^{name}(?:_bucket)?{{(.*)}} \S+$", text, re.M))
        labels = set(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', series))
        assert ("book" in labels) == name.startswith("casbook_"), name
        metrics[name] = (kind, labels - {"book", "le", "quantile"})
    return metrics


def list_exported_fields():
    """Returns {metric: field} for the fields of a gateway's INFO that the daemon exports."""
    pairs = re.findall(r'{"(\w+)", "(gateway_\w+)"', read_source(DAEMON + "metrics/figures.cc"))
    return {"casbook_" + name: field for field, name in pairs}


class Metrics(Scene):
    def setUp(self):
        super().setUp()
        self.rows = index_rows(MONITORING, "Metric")

    def scrape_a_single_host(self):
        """Returns its metrics, with those that need a backup, a waiter or a gateway."""
        host = Host(self)
        host.require_password()
        open_accounts(host.start())
        host.start_gateway("--listen", host.gateway_endpoint, *issue_certificate(host, 1, 90))
        host.run(payment("first"))
        host.run(f"backup till {self.folder}/backup")
        host.run("lease acquire till job --ttl 1h")
        host.spawn("lease acquire till job --ttl 1s --wait 10m")
        until(lambda: "casbook_lease_holder_waiters" in host.get("/metrics"))
        return parse_metrics(host.get("/metrics", LOGIN))

    def scrape_a_cluster_in_trouble(self):
        group = self.served_group()
        group.follower().daemon.end()

        def scrape():
            text = group.leader().get("/metrics")
            return "casbook_trouble{" in text and "casbook_node_heard_seconds" in text and parse_metrics(text)

        return until(scrape)

    def test_the_daemon_has_just_these_metrics_with_these_types_and_labels(self):
        metrics = self.scrape_a_single_host() | self.scrape_a_cluster_in_trouble()
        of_gateways = {name: metrics.pop(name)[0] for name in list(metrics) if metrics[name][1] == {"gateway"}}
        fields = list_exported_fields()
        expect_generated(self, MONITORING, ["Metric", "Type", INFO_FIELD], {
            name: {"Type": kind, INFO_FIELD: f"`{fields[name]}`" if name in fields else ""}
            for name, kind in of_gateways.items()})
        expect_generated(self, MONITORING, ["Metric", "Type", "Labels"], {
            name: {"Type": kind, "Labels": ", ".join(f"`{label}`" for label in sorted(labels))}
            for name, (kind, labels) in metrics.items()})

    def test_the_alerts_are_those_of_the_rules(self):
        expect_generated(self, MONITORING, ["Alert"],
                         {alert: {"Severity": re.search(r"{severity: (\w+)}", rule)[1]} for alert, rule in RULES.items()})

    def test_no_metric_of_the_source_is_missing(self):
        # A metric may appear only under a condition that the test above does not bring about.
        names = re.findall(r'\badd\w*\("(\w+)", "', read_source(DAEMON + "metrics/figures.cc"))
        self.assertGreater(len(names), 40)
        self.assertEqual([name for name in names if "casbook_" + name not in self.rows], [])

    def test_the_gateway_reports_just_these_fields(self):
        fields = re.findall(r'\bfield\("(\w+)", ([^;]*);', read_source(GATEWAY + "commands/server_commands.cc"))
        counters = {name for name, value in fields if value.startswith("counters.")}
        exported = {field: self.rows[name] for name, field in list_exported_fields().items()}
        expect_generated(self, MONITORING, ["Field"], {
            name: {"Type": "counter"} if name in counters else {} for name, _ in fields if name not in exported})
        rows = exported | index_rows(MONITORING, "Field")
        self.assertCountEqual(rows, [name for name, _ in fields])
        self.assertEqual(counters, {name for name, row in rows.items() if row["Type"] == "counter"})


def find_events(source):
    """Yields (name, severity) for each way in which the source logs an event or raises a trouble."""
    for severity, event in re.findall(r"\blog_event\(((?:(?!Severity )[^,;])*), ([^,;)]*)", source):
        severities = re.findall(r"Severity::(\w+)", severity)
        names = re.findall(r'"(\w+)"', event)
        assert severities and (names or event in ("event", "event_")), f"cannot read log_event({severity}, {event}"
        yield from zip(names, itertools.cycle(severities))
    for name, rest in re.findall(r'\.name = "(\w+)",([^;]*?)\.text =', source):
        yield name, "warn" if "Severity::warn" in rest else "error"
    yield from re.findall(r'\braise\("(\w+)", [\w.]+, Severity::(\w+)', source)
    for pattern, severity in [(r'\bsay\("(\w+)"', "error"),
                              (r'standing_\.emplace\((?:is_newer \? )?"(\w+)"', "error"),
                              (r'standing_\.emplace\(is_newer \? "\w+" : "(\w+)"', "warn"),
                              (r'limits_?\.report\("(\w+)"', "warn"),
                              (r'\.expiring = "(\w+)"', "warn"),
                              (r'\.expired = "(\w+)"', "error"),
                              (r'kRingRefused = "(\w+)"', "warn"),
                              (r'\btell\("(keys\w*)"', "info")]:
        yield from ((name, severity) for name in re.findall(pattern, source))
    for declaration in re.findall(r"\bFailureLogger \w+[({][^;]*", source):
        yield from ((name, "warn") for name in re.findall(r'"(\w+)"', declaration))


class Events(Scene):
    def test_the_source_logs_just_these_events_with_these_severities(self):
        logged = {event for path in (ROOT / "engine").rglob("*.cc") for event in find_events(read_source(path))}
        expect_generated(self, EVENTS, ["Event"], {
            name: {"Severity": ", ".join(severity for severity in ("error", "warn", "info", "debug")
                                         if (name, severity) in logged)} for name, _ in sorted(logged)})


class Generator(Scene):
    def test_it_corrects_drops_and_adds_rows_and_keeps_their_descriptions(self):
        page = "Text.\n\n| Key | Type | Meaning |\n|---|---|---|\n| `a` | old | Kept. |\n| `b` | old | Gone. |\n"
        generated = generate(page, ["Key"], {"a": {"Type": "new"}, "c": {"Type": ""}}, lambda row: row["Key"].strip("`"))
        self.assertEqual(generated.splitlines()[4:], ["| `a` | new | Kept. |", f"| `c` | | {UNWRITTEN} |"])


main()
