// The parts of LedgerModel::judge(). Each follows a part of the manual.
#pragma once

#include "support/ledger/ledger_model.h"

namespace casbook::test {

// account_rules.cc
ModelVerdict judge_ledger_opening(const ModelState& state, const LedgerRequest& request);
ModelVerdict judge_account_opening(const ModelState& state, const LedgerRequest& request);
ModelVerdict judge_account_change(const ModelState& state, const LedgerRequest& request);
ModelVerdict judge_closure(const ModelState& state, const LedgerRequest& request);

// lease_rules.cc
ModelVerdict judge_lease_call(const ModelState& state, const LedgerRequest& request,
                              const ModelTime& now);

// transfer_rules.cc
ModelVerdict judge_transfers(const ModelState& state, const LedgerRequestPtr& request,
                             const ModelTime& now);

// money_rules.cc. The first requires a well-formed request whose IDs are unused.
ModelVerdict judge_money(const ModelState& state, const LedgerRequestPtr& request,
                         const ModelTime& now);
ModelVerdict judge_hold_return(const ModelState& state, const std::string& id, HoldState end);
// Returns the time after which a book must treat a hold with that TTL as due.
int64_t overdue_after(std::chrono::milliseconds ttl, const ModelTime& now);

__extension__ using ModelSum = __int128;

}  // namespace casbook::test
