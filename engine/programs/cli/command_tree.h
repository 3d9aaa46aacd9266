// The subcommands and their options as help shows them, for what is made from them: manual page and
// completion.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace casbook::cli {

// `root` first, each command before its subcommands. Without hidden ones.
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

// "casbook account open".
std::string full_name(const CLI::App& command);

}  // namespace casbook::cli
