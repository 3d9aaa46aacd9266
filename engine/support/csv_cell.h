// Text in the CSV files that casbook writes: a spreadsheet shows it and does not run it, and
// `apply` gets every byte back.
#pragma once

#include <string>
#include <string_view>

namespace casbook {

// Puts ' before what begins like a formula, escapes as base::visible(), and quotes.
std::string csv_cell(std::string_view text);
// Undoes the first two, of a field that was read.
std::string unescape_cell(std::string_view field);

}  // namespace casbook
