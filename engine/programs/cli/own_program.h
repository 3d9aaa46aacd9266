// Some subcommands are separate programs, so that casbook need not load their libraries.
#pragma once

#include <string>
#include <vector>

#include "shared/exit_code.h"

namespace casbook::cli {

// Replaces this process with casbook-NAME. Returns only on failure, after printing the cause.
ExitCode become_program(const std::string& name, std::vector<std::string> words);

}  // namespace casbook::cli
