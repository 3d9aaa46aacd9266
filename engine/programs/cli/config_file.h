// Finds the configuration file that a book's name stands for, and the book that a file stands for.
#pragma once

#include <optional>
#include <string>

#include <casbook/result.h>

namespace casbook::cli {

constexpr const char* kServiceFiles = "/etc/casbook/";

// Returns whether the word has a slash or ends with ".toml".
bool is_config_path(const std::string& word);

// Returns the path of NAME.toml in the current directory or in /etc/casbook, if there is one.
// Errors: bad_argument if both exist, because the wrong one could serve another journal under the
// book's name.
Result<std::optional<std::string>> find_named_config(const std::string& name);

// Returns `word` if it is a path. Otherwise returns the configuration of that name, or else the
// file of that name. Errors: those of find_named_config(), and io_error if there is no file.
Result<std::string> find_config_file(const std::string& word);

// Returns the directory that the book's configuration names. Returns `usual` if there is no single
// configuration that this user can read, since payers need no access to it.
// Errors: bad_argument if `usual` has another book of that name.
Result<std::string> find_book_directory(const std::string& name, const std::string& usual);

struct BookLocation {
  std::string name;
  std::string directory;
};

// Returns the book that `word` configures if that is a file and no book in `directory` has its
// name. Otherwise returns its arguments. Errors: those of daemon::read_config().
Result<BookLocation> locate_book(const std::string& word, const std::string& directory);

}  // namespace casbook::cli
