// The options that say how a file is read.
#pragma once

#include <functional>
#include <string>
#include <vector>

namespace casbook::files {

// Each has an option such as --ignore-column, and its value.
using MoreOptions = std::vector<std::pair<std::string, std::string>>;

// Without an option, a file is read only if it has one meaning.
struct FileOptions {
  std::vector<std::string> columns{};
  std::vector<std::string> ignored_columns{};
  std::vector<std::string> payable_statuses{};
  std::string encoding{};
  std::string decimal{};
  std::string dates{};
  std::string units{};       // "major" or "minor"
  std::string bank_codes{};  // "use" or "ignore"
  std::string header{};      // names the columns of a table that has no header
  // These three are for a table that lacks the column.
  std::string debit_account{};
  std::string ledger{};
  std::string batch{};
  bool only_lists = false;  // Nothing is paid, so the cells need not be understood.
  // Returns the last words of a refusal: the command or template that has these options too.
  std::function<std::string(const MoreOptions&)> propose{};
};

}  // namespace casbook::files
