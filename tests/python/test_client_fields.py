"""Finds a field that the table of fields has and a binding lacks. tests/java/EncodingTest.java does that for Java."""
import dataclasses
import re
import unittest

from scene import ROOT, main

from casbook import Leg, Transfer, _terms, answers

BINDINGS = ROOT / "engine/bindings"
HEADER = (ROOT / "include/casbook/client_requests.h").read_text()
REQUESTS = re.findall(r"\w+", re.search(r"using AnyRequest =\s*std::variant<(.*?)>", HEADER, re.DOTALL)[1])
ROWS = {name: re.findall(r"\w+", fields) for name, fields in re.findall(
    r"CASBOOK_FIELDS\((?:\w+::)*(\w+),(.*?)\)", (ROOT / "engine/service/requests/table.h").read_text(), re.DOTALL)}
ANSWERS = "Paid", "AccountView", "HoldView", "PostingView", "Effect", "PaymentView"
# Only C++ shows these.
HIDDEN = {"AccountView": ["position"], "HoldView": ["placed", "ended"], "PaymentView": ["counterparty_group"],
          "Transfer": ["is_from_file"]}


def list_shown(name):
    fields = [field for field in ROWS[name] if field not in HIDDEN.get(name, [])]
    return [part for field in fields for part in (ROWS["AccountLimits"] if field == "limits" else [field])]


class Python(unittest.TestCase):
    """The extension itself refuses a request whose tuple has more or fewer fields than its row."""

    def test_every_request_is_sent(self):
        package = "".join(file.read_text() for file in (BINDINGS / "python/casbook").glob("*.py"))
        self.assertEqual([name for name in REQUESTS if f'"{name}"' not in package], [])

    def test_a_transfer_has_the_fields_of_its_row(self):
        self.assertEqual(set(_terms.read_fields(Transfer(1, "EUR")._request)), set(list_shown("Transfer")))
        self.assertEqual([field for field in list_shown("Transfer") if not hasattr(Transfer, field)], [])
        self.assertEqual(list(Leg._fields), ROWS["Leg"])

    def test_each_answer_has_the_fields_of_its_row_in_their_order(self):
        for name in *ANSWERS, "Fence":
            self.assertEqual([field.name for field in dataclasses.fields(getattr(answers, name))], list_shown(name))


class C(unittest.TestCase):
    """The structs of C have their own names and order, so their conversions are written by hand."""

    def expect_fields(self, file, names, renamed=()):
        functions = (BINDINGS / "c" / file).read_text().split("\n\n")
        for name in names:
            code = "".join(each for each in functions if re.search(rf"\bclient::(Transfer::)?{name}\b", each))
            if "use_page(" in code:
                code += "".join(each for each in functions if "Request use_page(" in each)
            missing = [field for field in list_shown(name) if not re.search(rf"\.{field}\b", code)]
            self.assertEqual([field for field in missing if (name, field) not in renamed], [], name)

    def test_each_field_of_a_request_is_read(self):
        names = [name for name in REQUESTS if name in ROWS and name != "AcquireLock"]  # C has no locks.
        self.expect_fields("client_requests.cc", [*names, "Leg", "Bounds", "Fence"], [("OpenLedger", "name")])

    def test_each_field_of_an_answer_is_written(self):
        self.expect_fields("client_outcomes.cc", [*ANSWERS, "PaymentPage", "HoldList", "SettingsView", "Fence"])


class Java(unittest.TestCase):
    def test_the_defaults_are_those_of_the_header(self):
        source = (BINDINGS / "java/casbook/Request.java").read_text()
        for constant, pattern in ("COUNT", r"uint32_t count = (\d+)"), ("TTL_MS", r"ttl\{(\d+)\}"):
            self.assertEqual(set(re.findall(rf"DEFAULT_{constant} = (\d+)", source)), set(re.findall(pattern, HEADER)))


main()
