// What a shell needs to complete the command's words, made from what help prints.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace casbook::cli {

std::string complete_in_bash(const CLI::App& root);
std::string complete_in_zsh(const CLI::App& root);
std::string complete_in_fish(const CLI::App& root);

}  // namespace casbook::cli
