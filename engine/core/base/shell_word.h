// Quotes the arguments of a command that a message offers for pasting into a shell.
#pragma once

#include <string>
#include <string_view>

namespace casbook::base {

// Returns a word that a shell reads as exactly `text`, in quotes only if it needs them.
std::string shell_word(std::string_view text);

// Returns such a word for a path, which a program cannot take for an option either.
std::string shell_path(std::string_view path);

}  // namespace casbook::base
