"""Generates the tables of engine/docs/reference/limits.md from the constants in the code."""
import re

from reference import expect_generated
from scene import ROOT, Scene, main

PAGE = "engine/docs/reference/limits.md"
SOURCES = [*(ROOT / "include/casbook").glob("*.h"), *(ROOT / "engine/core" / name for name in (
    "base/limits.h", "base/external_id.cc", "arena/layout.h", "book/pay/compound.h", "book/pay/compound.cc",
    "log/follower.h"))]
CODE = "\n".join(path.read_text() for path in SOURCES)

CAPACITIES = {
    "accounts": "kAccountsMax",
    "ledgers": "kLedgersMax",
    "payments": "kPaymentsMax",
    "holds": "kHoldsMax",
    "leases": "kLeasesMax",
    "sessions": "kSessionsMax",
    "records": "kRecordsMax",
}
FIXED_LIMITS = {
    "Postings in a payment": "kPaymentPostingsMax",
    "Lease guards on a payment": "kPaymentGuardsMax",
    "Payments in a linked list": "kLinkedPaymentsMax",
    "Postings in a linked list": "kLinkedPostingsMax",
    "Bytes in a reference": "kReferenceBytesMax",
    "Bytes in an account ID": "kAccountIdBytesMax",
    "Bytes in a payment ID": "kPaymentIdBytesMax",
    "Digits in a numeric ID": "kNumberDigitsMax",
    "Bytes in a book's name": "kBookNameBytesMax",
    "Bytes in a ledger's name": "kLedgerNameBytesMax",
    "Decimal places of a ledger": "kScaleMax",
    "Days in the TTL of a hold": "kHoldTtlMax / 24",
    "Days in the TTL of a lease": "kLeaseTtlMax / 24",
    "Bytes in a lease's name": "kLeaseNameBytesMax",
    "Bytes in a lease's name and value": "kLeaseTextBytesMax",
    "Holders of a shared lease": "kSharedLease",
    "Leases changed atomically": "kLeaseStepNamesMax",
    "Nested acquisitions of a lease": "kLeaseCountMax",
    "Bytes in a setting's key": "kSettingKeyBytesMax",
    "Bytes in a setting's key and value": "kSettingBytesMax",
    "Settings changed atomically": "kSettingChangesMax",
    "Subscribers": "kFollowersMax",
    "Bytes in a subscriber's name": "kFollowerNameBytesMax",
    "Hosts in a cluster": "kNodesMax",
    "Groups": "kGroupsMax",
    "Slots": "kSlotCount",
    "Terms": "kTermMax",
}


def evaluate(expression):
    """Returns the value of a C++ expression of integers and constants. A duration counts in hours."""
    expression = re.sub(r"\bk[A-Z]\w+", lambda name: str(read_constant(name[0])), expression)
    return eval(re.sub(r"'|(?<=\d)u(ll)?|std::chrono::hours", "", expression).replace("/", "//"))


def read_constant(name):
    return evaluate(re.search(rf"constexpr \S+ {name} = (.*?);", CODE)[1])


def read_default(option):
    return evaluate(re.search(rf"struct CreateOptions .*?uint\d+_t {option} = (.*?);", CODE, re.S)[1])


class Tables(Scene):
    def test_capacities(self):
        facts = {f"--{option}": {"Maximum": f"{evaluate(constant):,}", "Default": f"{read_default(option):,}"}
                 for option, constant in CAPACITIES.items()}
        del facts["--holds"]["Default"]  # it depends on the number of payments
        expect_generated(self, PAGE, ["Option"], facts)

    def test_fixed_limits(self):
        expect_generated(self, PAGE, ["Limit"],
                         {limit: {"Maximum": f"{evaluate(constant):,}"} for limit, constant in FIXED_LIMITS.items()})


main()
