// casbook(1), made from what help prints.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace casbook::cli {

// Returns the page in the macros of man(7).
std::string make_manual_page(const CLI::App& root);

}  // namespace casbook::cli
