// The ways out of a refused file: the command that reads it, and the one that confirms its doubts.
#pragma once

#include "cli/menu.h"
#include "files/formats/file_options.h"
#include "files/plan/doubts.h"

namespace casbook::cli {

// Returns the present command with these options too, ready to be pasted.
std::string propose_command(const Common& common, const files::MoreOptions& more);

void add_accept_option(CLI::App& command, std::vector<std::string>& accepted);

// Prints the doubts. Returns bad_argument, with the command that confirms them, unless there is
// none or `accepted` has their digest. `advice` says what else may remove them.
Result<void> expect_confirmed(const files::Doubts& doubts, std::span<const std::string> accepted,
                              const char* advice, const Common& common);

}  // namespace casbook::cli
