// Finds the configuration file that a book's name stands for, and the book that a file stands for.
#pragma once

#include <string>

#include <casbook/result.h>

namespace casbook::cli {

constexpr const char* kServiceFiles = "/etc/casbook/";

// Returns whether the word has a slash or ends with ".toml".
bool is_config_path(const std::string& word);

// Returns `word` if it is a path or names a file. Otherwise returns WORD.toml in the current
// directory or in /etc/casbook, as a path. Errors: io_error if neither exists, and bad_argument if
// both do, because the wrong one could serve another journal under the book's name.
Result<std::string> find_config_file(const std::string& word);

struct BookLocation {
  std::string name;
  std::string directory;
};

// Returns the book that `word` configures if that is a file and no book in `directory` has its
// name. Otherwise returns its arguments. Errors: those of daemon::read_config().
Result<BookLocation> locate_book(const std::string& word, const std::string& directory);

}  // namespace casbook::cli
