// Files that people take for payment files, by their first bytes.
#pragma once

#include <string>
#include <string_view>

namespace casbook::files {

// Says what the file is, and what to do; empty: none that is known.
std::string explain_foreign_file(std::string_view head);
// The same of XML that is no pain.001.
std::string explain_foreign_xml(std::string_view head);

}  // namespace casbook::files
