#include "gateway/commands/commands.h"

namespace casbook::gateway {

namespace {

bool has_arity(Words words, int arity) {
  return arity < 0 ? std::ssize(words) >= -arity : std::ssize(words) == arity;
}

// Uses the same quotes as Redis, because clients match the text.
std::string in_single_quotes(std::string_view word) {
  std::string text = base::quoted(word);
  std::replace(text.begin(), text.end(), '"', '\'');
  return text;
}

}  // namespace

std::string_view Command::first_key(Words words) const {
  if (is(kCountsKeys)) return words.size() > 3 && words[2] != "0" ? words[3] : std::string_view();
  return keys.first != 0 && keys.first < std::ssize(words) ? words[keys.first] : std::string_view();
}

Commands all_commands() {
  static const std::vector<Command> all = [] {
    std::vector<Command> joined;
    for (const Commands part :
         {payment_commands(), batch_commands(), lease_commands(), step_commands(), lock_commands(),
          reading_commands(), client_commands(), typed_commands(), channel_commands(),
          lock_listing_commands(), follow_commands(), server_commands(), cluster_commands(),
          group_commands(), account_commands(), hold_reading_commands(), book_reading_commands(),
          flat_commands()})
      joined.insert(joined.end(), part.begin(), part.end());
    return joined;
  }();
  return all;
}

// A linear search is enough, because frequent commands come first and most names differ in length.
const Command* find_command(std::string_view name) {
  for (const Command& command : all_commands())
    if (is_keyword(name, command.name)) return &command;
  return nullptr;
}

Result<const Command*> resolve_command(Words words) {
  const Command* const command = find_command(words[0]);
  if (!command)
    return redis_error(
        "ERR unknown command " + in_single_quotes(words[0]) +
        ": casbook supports only locks and payments. COMMAND lists the supported commands");
  if (!has_arity(words, command->arity)) return wrong_arity(command->name);
  return command;
}

bool is_subcommand(Words words, std::string_view name, int arity) {
  return has_arity(words, arity) && is_keyword(words[1], name);
}

Error unknown_subcommand(Words words) {
  return redis_error("ERR unknown subcommand or wrong number of arguments for " +
                     in_single_quotes(words[1]));
}

Error wrong_arity(std::string_view command) {
  return redis_error("ERR wrong number of arguments for " + in_single_quotes(command) + " command");
}

}  // namespace casbook::gateway
