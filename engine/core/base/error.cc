#include "base/error.h"

#include <algorithm>
#include <charconv>

#include "base/assert.h"

namespace casbook::base {

namespace {

struct ReasonWords {
  Reason reason;
  Code code;
  std::string_view words;  // They are part of the protocols between processes.
  bool has_amount = false;
};

constexpr ReasonWords kReasonWords[] = {
    {Reason::awaiting_growth, Code::backpressure, "the daemon has yet to enlarge the table of "},
    {Reason::rest_of_payment, Code::refund_exceeded, " minor units are left", true},
    {Reason::rest_of_hold, Code::hold_exceeded, " minor units are held", true},
    {Reason::captured_of_hold, Code::hold_exceeded, " minor units are captured", true},
    {Reason::other_user_data, Code::payment_conflict, "differs in: user data"},
    {Reason::hidden_account, Code::account_missing, " in the ledgers of user "},
    {Reason::entry_absent, Code::past_missing, "this host has no intact entry "},
    {Reason::fetching_history, Code::past_missing, "This host is still fetching its history"},
    {Reason::unknown_command, Code::bad_argument, "command: expected one of "},
    {Reason::other_leader, Code::not_leader, " leads"},
    {Reason::no_leader, Code::not_leader, "no leader is known"},
    {Reason::stale_stamp, Code::wait_cancelled, " is the stamp for the next attempt", true},
    {Reason::step_too_large, Code::bad_argument, "leases: expected at most 16 names in one step"}};

}  // namespace

Error error_for(Reason reason, std::string_view before, std::string_view after) {
  const auto* const row = std::ranges::find(kReasonWords, reason, &ReasonWords::reason);
  CASBOOK_ASSERT(row != std::end(kReasonWords));
  return {.code = row->code,
          .detail = std::string(before).append(row->words).append(after),
          .reason = reason};
}

Error error_for(Reason reason, int64_t amount) {
  Error error = error_for(reason, std::to_string(amount));
  error.amount = amount;
  return error;
}

void take_received_text(Error& error, std::string text) {
  for (const ReasonWords& row : kReasonWords) {
    const size_t at = row.code == error.code ? text.find(row.words) : text.npos;
    if (at == text.npos) continue;
    error.reason = row.reason;
    int64_t amount = 0;
    if (row.has_amount && std::from_chars(text.data(), &text[at], amount).ptr == &text[at])
      error.amount = amount;
  }
  error.detail = std::move(text);
}

}  // namespace casbook::base
