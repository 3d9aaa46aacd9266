#include "base/error.h"

#include <algorithm>

#include "base/assert.h"

namespace casbook::base {

namespace {

struct ReasonTraits {
  Reason reason;
  std::string_view name;  // It is part of the protocols between processes.
  Code code;
  std::string_view message;  // It is only for people.
};

#define CASBOOK_REASON(name, code, message) \
  ReasonTraits { Reason::name, #name, Code::code, message }
constexpr ReasonTraits kReasonTraits[] = {
    CASBOOK_REASON(awaiting_growth, backpressure, "the daemon has yet to enlarge the table of "),
    CASBOOK_REASON(rest_of_payment, refund_exceeded, " minor units are left"),
    CASBOOK_REASON(rest_of_hold, hold_exceeded, " minor units are held"),
    CASBOOK_REASON(captured_of_hold, hold_exceeded, " minor units are captured"),
    CASBOOK_REASON(other_user_data, payment_conflict, "differs in: user data"),
    CASBOOK_REASON(hidden_account, account_missing, " in the ledgers of user "),
    CASBOOK_REASON(entry_absent, past_missing, "this host has no intact entry "),
    CASBOOK_REASON(fetching_history, past_missing, "This host is still fetching its history"),
    CASBOOK_REASON(unknown_command, bad_argument, "command: expected one of "),
    CASBOOK_REASON(other_leader, not_leader, " leads"),
    CASBOOK_REASON(no_leader, not_leader, "no leader is known"),
    CASBOOK_REASON(stale_stamp, wait_cancelled, " is the stamp for the next attempt"),
    CASBOOK_REASON(step_too_large, bad_argument, "leases: expected at most 16 names in one step"),
    CASBOOK_REASON(no_file_record, bad_argument, " keeps no record of payment files"),
    CASBOOK_REASON(other_protocol, bad_argument, " has another protocol than the gateway. ")};
#undef CASBOOK_REASON

}  // namespace

Error error_for(Reason reason, std::string_view before, std::string_view after) {
  const auto* const row = std::ranges::find(kReasonTraits, reason, &ReasonTraits::reason);
  CASBOOK_ASSERT(row != std::end(kReasonTraits));
  return {.code = row->code,
          .detail = std::string(before).append(row->message).append(after),
          .reason = reason};
}

Error error_for(Reason reason, int64_t amount) {
  Error error = error_for(reason, std::to_string(amount));
  error.amount = amount;
  return error;
}

std::string_view reason_name(Reason reason) {
  const auto* const row = std::ranges::find(kReasonTraits, reason, &ReasonTraits::reason);
  return row != std::end(kReasonTraits) ? row->name : "";
}

Reason find_reason(std::string_view name) {
  const auto* const row = std::ranges::find(kReasonTraits, name, &ReasonTraits::name);
  return row != std::end(kReasonTraits) ? row->reason : Reason::none;
}

}  // namespace casbook::base
