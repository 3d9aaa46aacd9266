// In a cluster, `apply` pays only while its host leads or forwards to a leader.
#pragma once

#include <string>

#include <casbook/book.h>
#include "cli/apply/apply_target.h"

namespace casbook::cli {

// Returns who leads, or where to look for the leader, and what to do.
std::string explain_leader(const std::string& book, const std::string& directory);

// Waits through an election. Errors: not_leader, with that explanation.
Result<void> expect_leading(const Book& book, const ApplyTarget& target);

}  // namespace casbook::cli
