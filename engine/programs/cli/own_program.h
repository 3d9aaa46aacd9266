// Subcommands that are programs of their own, so that the command does not load what they need.
#pragma once

#include <string>
#include <vector>

#include "shared/exit_code.h"

namespace casbook::cli {

// Becomes casbook-NAME, which has this process's id, terminal and signals. Returns only where it
// cannot, and has said why.
ExitCode become_program(const std::string& name, std::vector<std::string> words);

}  // namespace casbook::cli
