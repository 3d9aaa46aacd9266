// The documents that are generated from the definitions of the commands.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace casbook::cli {

// Generates shell completion scripts from the command definitions.
std::string complete_in_bash(const CLI::App& root);
std::string complete_in_zsh(const CLI::App& root);
std::string complete_in_fish(const CLI::App& root);

// Generates casbook(1) from the help texts, in the macros of man(7).
std::string make_manual_page(const CLI::App& root);

}  // namespace casbook::cli
