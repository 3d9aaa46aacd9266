// The option --owner of the commands that create files for the service.
#pragma once

#include <CLI/CLI.hpp>

#include "journal/ownership.h"

namespace casbook::cli {

// Sets `owner`, which must outlive the command, if the option is given. Only root may give it.
void add_owner_option(CLI::App& command, std::optional<journal::Owner>& owner,
                      const std::string& purpose);

}  // namespace casbook::cli
