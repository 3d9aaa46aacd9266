#include "cli/command_tree.h"

namespace casbook::cli {

std::vector<const CLI::App*> list_subcommands(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App* app) { return !app->get_group().empty(); });
}

std::vector<const CLI::App*> list_commands(const CLI::App& root) {
  std::vector<const CLI::App*> all{&root};
  for (size_t i = 0; i < all.size(); ++i) {
    const auto below = list_subcommands(*all[i]);
    all.insert(all.begin() + static_cast<ptrdiff_t>(i) + 1, below.begin(), below.end());
  }
  return all;
}

std::vector<TaskGroup> list_task_groups(const CLI::App& root) {
  std::vector<TaskGroup> tasks;
  const auto add = [&](const char* title, std::initializer_list<std::string> names) {
    tasks.push_back({.title = title, .commands = {}});
    for (const std::string& name : names)
      tasks.back().commands.push_back(root.get_subcommand(name));
  };
  add("Set up a book", {"init", "format", "create", "ledger", "account", "config"});
  add("Move money", {"pay", "refund", "hold", "apply", "file", "lease"});
  add("Read balances and history", {"balance", "payment", "history", "statement", "log"});
  add("Run services", {"serve", "stop", "gateway", "feed"});
  add("Monitor", {"list", "status", "health", "top", "sessions"});
  add("Back up and maintain", {"backup", "restore", "checkpoint", "resize", "upgrade", "destroy"});
  add("Check and repair", {"audit", "fsck", "journal", "quarantine", "unfollow"});
  add("Replicate and shard", {"cluster", "groups"});
  add("Learn about casbook", {"demo", "help", "version", "completion"});
  return tasks;
}

std::vector<const CLI::Option*> list_options(const CLI::App& command) {
  return command.get_options([](const CLI::Option* option) {
    return option->nonpositional() && !option->get_group().empty();
  });
}

std::vector<const CLI::Option*> list_positionals(const CLI::App& command) {
  return command.get_options([](const CLI::Option* option) { return option->get_positional(); });
}

std::string full_name(const CLI::App& command) {
  std::string name = command.get_name();
  for (const CLI::App* app = command.get_parent(); app; app = app->get_parent())
    name.insert(0, app->get_name() + " ");
  return name;
}

}  // namespace casbook::cli
