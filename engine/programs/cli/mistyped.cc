#include "cli/mistyped.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "cli/command_tree.h"

namespace casbook::cli {

namespace {

// Counts the letters that are missing, added, wrong, or swapped with their neighbour.
size_t count_typos(std::string_view typed, std::string_view meant) {
  std::vector cost(typed.size() + 1, std::vector<size_t>(meant.size() + 1));
  for (size_t i = 0; i <= typed.size(); ++i)
    for (size_t j = 0; j <= meant.size(); ++j) {
      cost[i][j] = i + j;
      if (i == 0 || j == 0) continue;
      cost[i][j] = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1,
                             cost[i - 1][j - 1] + (typed[i - 1] != meant[j - 1])});
      if (i > 1 && j > 1 && typed[i - 1] == meant[j - 2] && typed[i - 2] == meant[j - 1])
        cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  return cost.back().back();
}

struct Synonym {
  std::string_view typed;
  std::string_view meant;
};

// These are the words of other programs. Each counts only where the command has the meant word.
constexpr Synonym kSynonyms[] = {
    {"create", "open"},       {"add", "open"},         {"new", "open"},   {"delete", "close"},
    {"remove", "close"},      {"delete", "destroy"},   {"get", "show"},   {"ls", "list"},
    {"create", "place"},      {"cancel", "void"},      {"send", "pay"},   {"start", "serve"},
    {"shutdown", "stop"},     {"kill", "stop"},        {"from", "debit"}, {"to", "credit"},
    {"payer", "debit"},       {"payee", "credit"},     {"key", "id"},     {"currency", "ledger"},
    {"daemon", "background"}, {"detach", "background"}};

class NearestWord {
 public:
  explicit NearestWord(const std::string& typed)
      : typed_(CLI::detail::to_lower(typed.substr(0, base::kQuoteBytesMax))),
        typos_(typed_.size() / 3 + 2) {}

  void offer(const std::string& word, const std::string& shown) {
    const auto is_meant = [&](const Synonym& synonym) {
      return synonym.typed == typed_ && synonym.meant == word;
    };
    size_t typos = std::ranges::any_of(kSynonyms, is_meant) ? 0 : count_typos(typed_, word);
    if (typed_.size() >= 3 && word.starts_with(typed_)) typos = std::min<size_t>(typos, 1);
    if (typos < typos_) typos_ = typos, hint_ = "; did you mean " + shown + "?";
  }
  const std::string& hint() const { return hint_; }

 private:
  std::string typed_, hint_;
  size_t typos_;
};

// A user who types "casbook transfer" more likely wants to move money than to change the leader.
std::string format_suggestion(const CLI::App& typed_at, const CLI::App& nearest) {
  if (typed_at.get_parent() || nearest.get_name() != "transfer") return full_name(nearest);
  return "casbook pay (to transfer money) or " + full_name(nearest) + " (to change the leader)";
}

const CLI::Option* find_long_option(const CLI::App& command, const std::string& word) {
  return word.starts_with("--") ? command.get_option_no_throw(word) : nullptr;
}

}  // namespace

Result<void> expect_option_values(const CLI::App& command, const std::vector<std::string>& words) {
  for (size_t i = 0; i + 1 < words.size() && words[i] != "--"; ++i) {
    const CLI::Option* const option = find_long_option(command, words[i]);
    if (!option || option->get_items_expected_min() == 0) continue;
    const std::string& value = words[++i];
    const std::string name = value.substr(0, value.find('='));
    if (find_long_option(command, name))
      return base::bad_argument(words[i - 1] + ": expected a value, got the option " + name +
                                ". If that is the value, join both words with =");
  }
  return {};
}

std::string explain_unknown_word(const CLI::App& command, const std::string& word) {
  if (const size_t dashes = word.find_first_not_of('-'); dashes != 0 && dashes != word.npos) {
    const std::string option = word.substr(0, word.find('='));
    NearestWord nearest(option.substr(dashes));
    for (const CLI::Option* known : list_options(command))
      for (const std::string& name : known->get_lnames()) nearest.offer(name, "--" + name);
    return base::quoted(option) + ": no such option" + nearest.hint();
  }
  // A URL may contain a password, so it is not repeated.
  if (word.contains("://"))
    return "unexpected URL. A URL must follow the option that takes it, such as --to";
  if (list_subcommands(command).empty()) return base::quoted(word) + ": unexpected extra argument";
  if (!command.get_parent() && word == "restart")
    return base::quoted(word) + ": expected a subcommand. Run casbook stop, and then casbook serve";
  NearestWord nearest(word);
  for (const auto& commands : {list_subcommands(command), list_commands(command)})
    for (const CLI::App* known : commands)
      if (known != &command) nearest.offer(known->get_name(), format_suggestion(command, *known));
  return base::quoted(word) + ": expected a subcommand" + nearest.hint();
}

}  // namespace casbook::cli
