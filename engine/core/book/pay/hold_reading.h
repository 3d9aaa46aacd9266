// Reading holds: for users, the status, the audit and fsck. Writes nothing.
#pragma once

#include <casbook/audit.h>

#include "base/findings.h"
#include "book/accounts/accounts.h"
#include "book/accounts/hold_table.h"
#include "book/payment_kinds.h"

namespace casbook::book {

// As Book::hold() and Book::holds().
Result<HoldInfo> read_hold(const commit::Store& store, const Tables& tables, const PaymentId& id,
                           PayerSlot slot = {});
Result<std::vector<HoldInfo>> read_holds(const commit::Store& store, const Tables& tables,
                                         std::optional<Account> account);

struct HoldCounts {
  uint64_t open = 0, used = 0;
  uint64_t crossings = 0;                  // payments to other groups that are under way
  int64_t oldest_crossing_ms = INT64_MAX;  // when it began
};
HoldCounts count_holds(const commit::Store& store, const Tables& tables);
struct HoldFill {
  uint64_t used = 0;       // as in HoldCounts
  uint64_t spillable = 0;  // among those
};
// Estimates the counts from a sample of at most `cells_max` cells.
HoldFill estimate_hold_fill(const commit::Store& store, const Tables& tables,
                            uint32_t cells_max = 4096);

// Checks that each account's held amount equals its open holds at the position of `book`.
// Errors: overrun, damaged.
Result<void> audit_holds(const commit::Store& store, const Tables& tables, const Accounts& accounts,
                         const BookSnapshot& book, AuditReport& report);
// Checks that each cell is found by its key, and each open hold by its neighbours.
void check_holds(const commit::Store& store, const Tables& tables, base::Findings& findings);

}  // namespace casbook::book
