// Explains an unknown subcommand or option.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include <casbook/result.h>

namespace casbook::cli {

// Returns a message that names the word and suggests a similar valid one, if there is any.
std::string explain_unknown_word(const CLI::App& command, const std::string& word);

// Returns bad_argument if an option that needs a value is followed by another option of `command`,
// as in `--id $UNSET --durable`. The parser would take that option for the value.
Result<void> expect_option_values(const CLI::App& command, const std::vector<std::string>& words);

}  // namespace casbook::cli
