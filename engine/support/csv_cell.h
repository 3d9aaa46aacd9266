// Escapes text for CSV, so that a spreadsheet does not execute it and `apply` recovers every byte.
#pragma once

#include <string>
#include <string_view>

namespace casbook {

// Prefixes ' if the text looks like a formula, escapes like base::visible(), and quotes if needed.
std::string csv_cell(std::string_view text);
// Removes the prefix and the escapes from a field that is already unquoted.
std::string unescape_cell(std::string_view field);

}  // namespace casbook
