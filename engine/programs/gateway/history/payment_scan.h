// Reads the payments of a range of the log for CASBOOK.FOLLOW. It blocks, and runs as a job.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <casbook/payment.h>

#include "api/subscription_pages.h"
#include "base/id_spelling.h"
#include "gateway/protocol/users.h"
#include "service/history/account_history.h"

namespace casbook::gateway {

using api::kRecordsInScanMax;
using api::ScannedPayments;

struct PaymentFilter {
  std::shared_ptr<const User> user;
  std::vector<AccountId> accounts;  // empty: all that the user may read

  bool accepts(const AccountInfo& account) const;
};

struct PaymentScan {
  std::shared_ptr<api::Core> core;
  PaymentFilter filter;
  size_t count_max = 0;
  Position after{};
  uint64_t last_lsn = 0;  // a durable one
};

// Both stop after a bounded number of records, and never within a linked list. The first also stops
// where the ring lacks a record.
Result<ScannedPayments> scan_ring(const PaymentScan& scan);
// Errors: past_missing, and disk errors.
Result<ScannedPayments> scan_history(const PaymentScan& scan);

using UserList = std::vector<std::shared_ptr<const User>>;

// Returns a text that all spellings of the ID share.
inline std::string key_of_account(const AccountId& id) { return base::canonical_text(id.value); }

// The accounts of the executed payments in some records.
struct PaidAccounts {
  std::vector<std::string> keys;
  UserList readers;  // the given users that may read one of them
  Position last;     // of the last record that was read
  bool has_more = false;
};

// Reads a bounded number of records from the ring. Returns nothing if it cannot read a record or
// an account.
std::optional<PaidAccounts> find_paid_accounts(const api::Core& core, const UserList& users,
                                               Position after, uint64_t last_lsn);

}  // namespace casbook::gateway
