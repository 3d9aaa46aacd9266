// Recognises, by their first bytes, formats that are mistaken for payment files.
#pragma once

#include <string>
#include <string_view>

namespace casbook::files {

// Returns the file's format and what to do about it, or "" if the format is unknown.
std::string explain_foreign_file(std::string_view head);
// Does the same for XML that is not a pain.001.
std::string explain_foreign_xml(std::string_view head);

}  // namespace casbook::files
