#include "cli/gateway_urls.h"

#include <algorithm>
#include <cstring>

#include "base/error.h"
#include "cli/command_tree.h"

namespace casbook::cli {

namespace {

// clang-format off
constexpr std::string_view kUrlCommands[] = {
    "pay", "refund", "apply", "balance", "statement", "history",
    "file list", "file show", "file report",
    "payment link", "payment show", "payment search",
    "hold place", "hold capture", "hold change", "hold void", "hold show", "hold list",
    "account open", "account import", "account show", "account list", "account set",
    "account freeze", "account unfreeze", "account close", "account reopen",
    "ledger open", "ledger list", "lease list", "config show", "config get", "config history"};
// clang-format on

// Returns where the login or host of a gateway's URL begins in the text, or npos.
size_t find_gateway_url(std::string_view text) {
  size_t first = text.npos;
  for (const std::string_view scheme : {"redis://", "rediss://", "unix://"})
    if (const size_t at = text.find(scheme); at != text.npos)
      first = std::min(first, at + scheme.size());
  return first;
}

// The option may also stand before the subcommand.
bool is_option_given(const CLI::App& command, const char* name) {
  for (const CLI::App* level = &command; level; level = level->get_parent())
    if (const CLI::Option* option = level->get_option_no_throw(name); option && !option->empty())
      return true;
  return false;
}

}  // namespace

void describe_gateway_urls(CLI::App& root) {
  for (const std::string_view known : kUrlCommands) {
    const size_t space = known.find(' ');
    const auto declared = root.get_subcommands(
        [&](const CLI::App* each) { return each->get_name() == known.substr(0, space); });
    if (declared.empty()) continue;
    CLI::App* command = declared.front();
    if (space != known.npos)
      command = command->get_subcommand(std::string(known.substr(space + 1)));
    command->get_option("BOOK")->description("Name of the book, or URL of a gateway");
  }
}

Result<void> check_gateway_url(const CLI::App& command) {
  const auto positionals = list_positionals(command);
  if (positionals.empty() || positionals[0]->empty()) return {};
  // Another first argument, such as an account's ID, may look like a URL of some other kind.
  const std::string& first = positionals[0]->results()[0];
  const bool is_book = positionals[0]->get_name() == "BOOK";
  if (is_book ? !is_url(first) : find_gateway_url(first) == first.npos) return {};
  const std::string name = full_name(command).substr(std::strlen("casbook "));
  if (std::ranges::count(kUrlCommands, name) == 0)
    return base::bad_argument(positionals[0]->get_name() + ": expected no URL, because " +
                              full_name(command) +
                              " does not work through a gateway. Run it on a host of the book");
  for (const char* const option : {"--dir", name == "config history" ? "--all" : nullptr})
    if (option && is_option_given(command, option))
      return base::bad_argument(
          std::string(option) +
          " does not work with a gateway's URL. It needs a book on this host");
  return {};
}

std::string hide_credentials(std::string message) {
  const size_t start = find_gateway_url(message);
  if (start == message.npos) return message;
  const size_t at = message.rfind('@');
  // A message may have cut the URL short, before its @.
  const size_t end = at != message.npos && at >= start ? at : message.size();
  return message.replace(start, end - start, "...");
}

}  // namespace casbook::cli
