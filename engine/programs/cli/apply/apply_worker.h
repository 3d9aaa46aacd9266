// One worker of `apply`: sends its share of the orders to the book.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cli/apply/apply_board.h"
#include "cli/apply/apply_plan.h"

namespace casbook::cli {

struct ApplySetting {
  std::string book, directory;
  const Plan& plan;
  const ApplyBoard& board;
  std::chrono::milliseconds patience;  // for a leader, and for the level
  // A row is answered when it has reached this level. By default that is quorum in a cluster, and
  // memory on a single host.
  std::optional<Level> level;
  // Through a gateway, the token of lookup::kMessageLease guards each payment, unless it is {}.
  Position message_token{};
  std::optional<uint64_t> remote_book{};  // as GatewayClient::expected_book()
};

// In a process of its own, which attaches for itself. Sends every order of the share that has no
// answer yet, in file order: also those that a killed predecessor sent without noting the answer,
// for which the payment id gets the first answer again. Ends early when the board says stop,
// and when this host does not lead: that it notes on the board.
//
// Returns what ended it before its share was done: that it could not attach, or a failure.
Result<void> run_apply_worker(const ApplySetting& setting, uint32_t worker);

}  // namespace casbook::cli
