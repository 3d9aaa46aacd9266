// book::check_admitted() for the command, which is compiled without the engine's headers.
#pragma once

#include <string>

#include <casbook/result.h>

namespace casbook::api {

// Errors: not_admitted; those of Book::observe().
Result<void> check_admitted(const std::string& directory, const std::string& name);

}  // namespace casbook::api
