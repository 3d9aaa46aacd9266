// In a cluster, `apply` pays only while its host leads or forwards to a leader.
#pragma once

#include <string>

#include <casbook/book.h>

namespace casbook::cli {

// Returns who leads, or where to look for the leader, and what to do.
std::string explain_leader(const std::string& book, const std::string& directory);

}  // namespace casbook::cli
