// The turn of a command whose payments depend on what it has read. Runs take turns, so that two
// versions of a file never both find an order unpaid.
//
// The turn is the lease book::kMessageLease, with a TTL, which a thread renews. If the lease is
// lost all the same, its token makes the book refuse this run's further payments.
#pragma once

#include "cli/apply/apply_target.h"

namespace casbook::cli {

struct FileTurn {
  Position token{};
  // Fails if the turn was lost. The lease is released with the last copy of this function.
  std::function<Result<void>()> confirm{};
};

// Whether a run may give its orders their payment IDs.
enum class PaymentIds { generated, own };

// Waits for the turn, and then until this host has all that the earlier runs have paid.
Result<FileTurn> take_file_turn(const ApplyTarget& target, PaymentIds ids);

// Returns the guards of the run's payments: its turn, if it has one, and the leases of its job.
Result<std::vector<service::NamedGuard>> list_run_guards(const ApplyTarget& target,
                                                         const FileTurn& turn, bool is_unguarded);

}  // namespace casbook::cli
