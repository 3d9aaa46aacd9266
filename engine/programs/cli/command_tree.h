// Lists the visible subcommands and options for the manual page and shell completion.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace casbook::cli {

// Returns the visible commands, beginning with `root`. Each precedes its subcommands.
std::vector<const CLI::App*> list_commands(const CLI::App& root);
std::vector<const CLI::App*> list_subcommands(const CLI::App& command);
std::vector<const CLI::Option*> list_options(const CLI::App& command);
std::vector<const CLI::Option*> list_positionals(const CLI::App& command);

struct TaskGroup {
  std::string title;
  std::vector<const CLI::App*> commands;
};

// Returns the top-level commands by task, in the order in which help and the manual page list them.
std::vector<TaskGroup> list_task_groups(const CLI::App& root);

// Returns a name such as "casbook account open".
std::string full_name(const CLI::App& command);

}  // namespace casbook::cli
