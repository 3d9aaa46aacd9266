// Explains an unknown subcommand or option.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace casbook::cli {

// Returns a message that names the word and suggests a similar valid one, if there is any.
std::string explain_unknown_word(const CLI::App& command, const std::string& word);

}  // namespace casbook::cli
