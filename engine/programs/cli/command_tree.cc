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
