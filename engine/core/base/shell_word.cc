#include "base/shell_word.h"

#include "base/visible_text.h"

namespace casbook::base {
namespace {

// Messages escape invisible characters in a form that a shell would not turn back.
std::string spell_out_bytes(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string quoted = "$'";
  for (const unsigned char byte : text) {
    if (byte >= ' ' && byte <= '~' && byte != '\'' && byte != '\\')
      quoted += static_cast<char>(byte);
    else
      quoted += {'\\', 'x', kDigits[byte / 16], kDigits[byte % 16]};
  }
  return quoted + "'";
}

}  // namespace

std::string shell_word(std::string_view text) {
  // A tilde or an equals sign is not plain, because shells expand them at the start of a word.
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-:@+,";
  if (!text.empty() && text.find_first_not_of(kPlain) == std::string_view::npos)
    return std::string(text);
  if (visible(text) != text) return spell_out_bytes(text);
  std::string quoted = "'";
  for (const char letter : text) quoted += letter == '\'' ? "'\\''" : std::string(1, letter);
  return quoted + "'";
}

std::string shell_path(std::string_view path) {
  return shell_word((path.starts_with('-') ? "./" : "") + std::string(path));
}

}  // namespace casbook::base
