// Which subcommands take a gateway's URL in place of BOOK.
#pragma once

#include <string>
#include <string_view>

#include <CLI/CLI.hpp>

#include <casbook/result.h>

namespace casbook::cli {

// No book has such a name.
inline bool is_url(std::string_view book) {
  // A mistyped URL counts too, because an error about a book's name would show its password.
  return book.find("://") != book.npos || book.starts_with("redis:") || book.starts_with("rediss:");
}

// Says in the help of those subcommands that they take a URL.
void describe_gateway_urls(CLI::App& root);
// Returns bad_argument if `command` was given a URL that it, or one of its options, cannot use.
// Precondition: the command line has been parsed.
Result<void> check_gateway_url(const CLI::App& command);
// Returns the message without the user and password of a gateway's URL in it.
std::string hide_credentials(std::string message);

}  // namespace casbook::cli
