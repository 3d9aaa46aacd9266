// The troubles of a book's daemon, for `status` and `cluster status`.
#pragma once

#include <string>

#include "cli/answers.h"

namespace casbook::cli {

// Adds any current troubles, as the list "troubles" with --json and otherwise as one line each.
void add_troubles(const std::string& book, const Common& common, Json& object);
// Like refuse(), but adds the daemon's troubles, which may explain why the book cannot be opened.
ExitCode refuse_with_troubles(const std::string& book, const Common& common, const Error& error);

}  // namespace casbook::cli
