// Writes one reply in RESP2 or RESP3, and formats errors.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/types.h>

namespace casbook::gateway {

enum class Protocol { resp2 = 2, resp3 = 3 };

class Reply {
 public:
  // A fencing token that is known only when its step has committed.
  struct PendingToken {
    size_t offset;    // in bytes()
    uint32_t number;  // of the grant within the step
  };

  void set_protocol(Protocol protocol) { protocol_ = protocol; }
  void clear() {
    bytes_.clear();
    pending_tokens_.clear();
  }
  std::string_view bytes() const { return bytes_; }
  bool is_nil() const { return bytes_ == "_\r\n" || bytes_ == "$-1\r\n" || bytes_ == "*-1\r\n"; }

  Reply& ok() { return append("+OK\r\n"); }
  Reply& status(std::string_view text) { return line('+', text); }
  // Writes the status "WORD POSITION". Precondition: `word` has at most 16 bytes and no line break.
  Reply& status(std::string_view word, Position position);
  Reply& error(std::string_view text) { return line('-', text); }
  Reply& integer(int64_t number) { return head(':', number); }
  Reply& text(std::string_view text);
  // Writes the position as text, because numbers in JavaScript and Lua have only 53 bits.
  Reply& position(Position position);
  Reply& real(std::string_view digits) { return is_resp3() ? line(',', digits) : text(digits); }
  Reply& nil() { return append(is_resp3() ? "_\r\n" : "$-1\r\n"); }
  Reply& nil_array() { return append(is_resp3() ? "_\r\n" : "*-1\r\n"); }
  // The caller writes the elements next. In a map, keys and values alternate.
  Reply& array(size_t count) { return head('*', static_cast<int64_t>(count)); }
  Reply& push(uint32_t count) { return is_resp3() ? head('>', count) : array(count); }
  Reply& map(uint32_t pairs) { return is_resp3() ? head('%', pairs) : array(2 * pairs); }

  // Writes a placeholder. The answer cannot be sent before complete_tokens() has replaced it.
  Reply& pending_token(uint32_t number);
  std::span<const PendingToken> pending_tokens() const { return pending_tokens_; }
  // Replaces each placeholder by the token of its number, or by nil if there is none.
  void complete_tokens(std::span<const std::optional<std::string>> tokens);

 private:
  bool is_resp3() const { return protocol_ == Protocol::resp3; }
  Reply& head(char type, int64_t number);
  Reply& line(char type, std::string_view text);
  Reply& append(std::string_view bytes) {
    bytes_ += bytes;
    return *this;
  }

  Protocol protocol_ = Protocol::resp2;
  std::string bytes_;
  std::vector<PendingToken> pending_tokens_;
};

// Returns an error that is sent word for word, because clients look for it: "NOSCRIPT ...".
Error redis_error(std::string_view line);
// Returns such an error with that code and `retry=now`, whatever the code's own class is.
Error error_to_retry(Code code, std::string_view message);
// Returns those words, "NOPERM ...", or "CASBOOK CODE retry=WHEN [KEY=VALUE]... - SENTENCE".
std::string error_line(const Error& error);

}  // namespace casbook::gateway
