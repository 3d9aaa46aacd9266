// Generates casbook(1) from the help texts.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace casbook::cli {

// Returns the page in the macros of man(7).
std::string make_manual_page(const CLI::App& root);

}  // namespace casbook::cli
