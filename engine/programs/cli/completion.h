// Generates shell completion scripts from the command definitions.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace casbook::cli {

std::string complete_in_bash(const CLI::App& root);
std::string complete_in_zsh(const CLI::App& root);
std::string complete_in_fish(const CLI::App& root);

}  // namespace casbook::cli
