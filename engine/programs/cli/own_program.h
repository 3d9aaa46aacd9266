// Subcommands that are programs of their own, so that the command does not load what they need.
#pragma once

#include <string>
#include <vector>

#include "shared/exit_code.h"

namespace casbook::cli {

// Returns the path of casbook-NAME. Errors: io_error, whose detail begins with `needed_by`.
Result<std::string> find_program(const std::string& name, const std::string& needed_by);

// Becomes casbook-NAME, which has this process's id, terminal and signals. Returns only where it
// cannot, and has said why.
ExitCode become_program(const std::string& name, std::vector<std::string> words);

}  // namespace casbook::cli
