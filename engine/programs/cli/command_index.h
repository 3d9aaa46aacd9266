// Which file declares which subcommands.
#pragma once

#include <string_view>

#include "cli/menu.h"

namespace casbook::cli {

// Adds the subcommands that a command line with this first argument needs. Declaring all of them
// takes longer than most commands run, so an argument that names a subcommand gets only those of
// its file.
void add_commands(Menu& menu, std::string_view first_argument);

}  // namespace casbook::cli
