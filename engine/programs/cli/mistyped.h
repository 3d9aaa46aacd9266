// What is said about a word that is no subcommand or option.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace casbook::cli {

// Names the word, and the nearest one that `command` takes, if one is near.
std::string explain_unknown_word(const CLI::App& command, const std::string& word);

}  // namespace casbook::cli
