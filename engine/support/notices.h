// Messages for the person who runs a program. Libraries do not print them.
#pragma once

#include <charconv>
#include <string>
#include <string_view>

namespace casbook {

// Gets warnings, and the reasons for long waits. A program sets it before it starts a thread.
inline void (*notify_user)(std::string_view text) = [](std::string_view) {};

// The library's messages are ASCII (base/quote.h). This turns each \xNN above ASCII back into its
// byte. The result has to pass base::visible(), which escapes again what is not printable UTF-8.
inline std::string restore_letters(std::string_view message) {
  std::string text;
  while (!message.empty()) {
    unsigned byte = 0;
    if (message.starts_with("\\x") && message.size() >= 4)
      std::from_chars(message.data() + 2, message.data() + 4, byte, 16);
    if (byte >= 0x80) {
      text += static_cast<char>(byte);
      message.remove_prefix(4);
    } else {
      const size_t bytes = message.starts_with("\\\\") ? 2 : 1;  // which begins no escape
      text += message.substr(0, bytes);
      message.remove_prefix(bytes);
    }
  }
  return text;
}

}  // namespace casbook
