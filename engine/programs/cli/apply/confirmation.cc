#include "cli/apply/confirmation.h"

#include <format>

#include "base/error.h"
#include "base/shell_word.h"
#include "cli/gateway_urls.h"
#include "shared/output.h"

namespace casbook::cli {

std::string propose_command(const Common& common, const files::MoreOptions& more) {
  std::vector<std::string> added;
  for (const auto& [option, value] : more)
    // A value that looks like an option must be joined to its own.
    if (value.starts_with('-'))
      added.push_back(std::format("--{}={}", option, value));
    else
      added.insert(added.end(), {"--" + option, value});
  std::vector<std::string> words = common.words;
  words.insert_range(std::ranges::find(words, "--"), added);
  std::string line = "This command accepts the file:";
  const auto has_password = [](const std::string& word) {
    const size_t at = word.rfind('@');
    return is_url(word) && at != word.npos && word.find(':', word.find(':') + 1) < at;
  };
  for (const std::string& word : words)
    line += " " + base::shell_word(has_password(word) ? hide_credentials(word) : word);
  return line;
}

void add_accept_option(CLI::App& command, std::vector<std::string>& accepted) {
  command
      .add_option("--accept", accepted, "Confirm the doubts of one file, as its refusal proposes")
      ->type_name("DIGEST")
      ->allow_extra_args(false);
}

Result<void> expect_confirmed(const files::Doubts& doubts, std::span<const std::string> accepted,
                              const char* advice, const Common& common) {
  constexpr size_t kRepeatedFilesMax = 3;
  const auto confirms = [&](const std::string& digest) { return doubts.is_confirmed_by(digest); };
  if (doubts.count == 0 || std::ranges::any_of(accepted, confirms)) return {};
  for (const std::string& doubt : doubts.shown) print_error("doubt: " + doubt);
  if (doubts.count > doubts.shown.size())
    print_error(
        std::format("and {} more, which --check lists", doubts.count - doubts.shown.size()));
  const bool is_repetition =
      doubts.repeated_orders == doubts.count && doubts.repeated_files.size() <= kRepeatedFilesMax;
  files::MoreOptions more;
  for (const std::string& name : doubts.repeated_files) more.emplace_back("repeats", name);
  if (!is_repetition) more = {{"accept", doubts.digest()}};
  return base::bad_argument(std::format(
      "the file has {} doubt{}, so this run changed nothing. {}, confirm that. {}", doubts.count,
      doubts.count == 1 ? "" : "s",
      is_repetition ? "Leave out the orders that are paid. If they are due once more" : advice,
      propose_command(common, more)));
}

}  // namespace casbook::cli
