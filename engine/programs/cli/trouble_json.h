// The troubles of a book's daemon, for `status` and `cluster status`.
#pragma once

#include <string>

#include "cli/answers.h"

namespace casbook::cli {

// Adds the list "troubles" with --json; else a line for each. Adds nothing if none stands.
void add_troubles(const std::string& book, const Common& common, Json& object);
// As refuse(), of a book that cannot be observed: its daemon may know why it is not there yet.
ExitCode refuse_with_troubles(const std::string& book, const Common& common, const Error& error);

}  // namespace casbook::cli
