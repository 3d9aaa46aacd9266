// The worker of `apply`, which sends the orders to the book in the order of the file.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "files/plan/apply_plan.h"
#include "files/sending/apply_board.h"

namespace casbook::files {

// Returns whether an error refuses the row, and is not a failure of the environment.
inline bool is_about_row(const Error& error) { return error.code < Code::book_missing; }

struct ApplySetting {
  std::function<Result<std::shared_ptr<client::CommandBook>>()> open_book;  // in the worker's process
  const Plan& plan;
  const ApplyBoard& board;
  std::chrono::milliseconds patience;  // for a leader, and for the level
  std::vector<service::NamedGuard> guards{};  // of each payment
  bool is_remote = false;
};

// In a process of its own, which attaches for itself. Sends every order that has no
// answer yet, in file order: also those that a killed predecessor sent without noting the answer,
// for which the payment id gets the first answer again. Ends early when the board says stop,
// and when this host does not lead: that it notes on the board.
//
// Returns what ended it before it was done: that it could not attach, or a failure.
Result<void> run_apply_worker(const ApplySetting& setting);

}  // namespace casbook::files
