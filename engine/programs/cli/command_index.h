// Which file declares which subcommands.
#pragma once

#include <string_view>

#include "cli/menu.h"

namespace casbook::cli {

// menu.h declares the functions that add the other subcommands.
void add_list_command(Menu& menu);

// If the first argument names a subcommand, adds only the subcommands of the same source file.
// Otherwise adds them all, which takes longer than most commands run.
void add_commands(Menu& menu, std::string_view first_argument);

}  // namespace casbook::cli
