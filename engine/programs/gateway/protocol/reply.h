// Writes one reply in RESP2 or RESP3, or the outcome of a flat request, and formats errors.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/types.h>
#include "base/assert.h"
#include "service/requests/link_requests.h"

namespace casbook::gateway {

using service::FencingToken;

enum class Protocol { resp2 = 2, resp3 = 3, flat };

class Reply {
 public:
  // A fencing token that is known only when its step has committed.
  struct PendingToken {
    size_t offset;    // in bytes()
    uint32_t number;  // of the grant within the step
  };

  explicit Reply(Protocol protocol = Protocol::resp2) : protocol_(protocol) {}

  void set_protocol(Protocol protocol) { protocol_ = protocol; }
  Protocol protocol() const { return protocol_; }
  bool is_flat() const { return protocol_ == Protocol::flat; }
  void clear() {
    bytes_.clear();
    pending_tokens_.clear();
  }
  std::string_view bytes() const { return bytes_; }
  bool is_nil() const;

  // Writes the answer of a flat request. `position` is that of its commit, if this group has it.
  Reply& answer(const auto& value, Position position = {}) {
    CASBOOK_ASSERT(is_flat() && bytes_.empty());
    service::flat::append(bytes_, true, position, value);
    return *this;
  }

  // Does that for an answer that is encoded already.
  Reply& answer_encoded(std::string_view value) { return answer(client::Done{}).append(value); }

  // These five work in every protocol. The last three are the flat answers of a LockRequest.
  Reply& refuse(const Error& refusal, const std::optional<service::Redirect>& redirect = {});
  Reply& ok() { return is_flat() ? answer(client::Done{}) : append("+OK\r\n"); }
  Reply& nil() {
    return is_flat() ? answer(LockAnswer()) : append(is_resp3() ? "_\r\n" : "$-1\r\n");
  }
  Reply& integer(int64_t number) {
    return is_flat() ? answer(LockAnswer(number)) : head(':', number);
  }
  Reply& token(FencingToken token);

  Reply& status(std::string_view text) { return line('+', text); }
  // Writes the status "WORD POSITION". Precondition: `word` has at most 16 bytes and no line break.
  Reply& status(std::string_view word, Position position);
  Reply& error(std::string_view text) { return line('-', text); }

  Reply& text(std::string_view text);
  // Writes the position as text, because numbers in JavaScript and Lua have only 53 bits.
  Reply& position(Position position);
  Reply& real(std::string_view digits) { return is_resp3() ? line(',', digits) : text(digits); }

  Reply& nil_array() { return append(is_resp3() ? "_\r\n" : "*-1\r\n"); }
  // The caller writes the elements next. In a map, keys and values alternate.
  Reply& array(size_t count) { return head('*', static_cast<int64_t>(count)); }
  Reply& push(uint32_t count) { return is_resp3() ? head('>', count) : array(count); }
  Reply& map(uint32_t pairs) { return is_resp3() ? head('%', pairs) : array(2 * pairs); }

  // Writes a placeholder. The answer cannot be sent before complete_tokens() has replaced it.
  Reply& pending_token(uint32_t number);
  std::span<const PendingToken> pending_tokens() const { return pending_tokens_; }
  // Replaces each placeholder by the token of its number, or by nil if there is none.
  void complete_tokens(std::span<const std::optional<FencingToken>> tokens);

 private:
  using LockAnswer = service::LockRequest::Answer;

  bool is_resp3() const { return protocol_ == Protocol::resp3; }
  Reply& head(char type, int64_t number);
  Reply& line(char type, std::string_view text);
  Reply& append(std::string_view bytes) {
    bytes_ += bytes;
    return *this;
  }

  Protocol protocol_;
  std::string bytes_;
  std::vector<PendingToken> pending_tokens_;
};

// Returns an error that is sent word for word, because clients look for it: "NOSCRIPT ...".
// A flat request fails with the code `meaning`: bad_argument, or io_error if it must be sent again.
Error redis_error(std::string_view line, Code meaning = Code::bad_argument);
// Returns an error with that code and `retry=now`, whatever the code's own class is.
Error error_to_retry(Code code, std::string_view message);
// Returns such an error that begins with CLUSTERDOWN, after which a client tries another host.
Error cluster_down(std::string_view line);
// Returns those words, "NOPERM ...", or "CASBOOK CODE retry=WHEN [KEY=VALUE]... - SENTENCE".
std::string error_line(const Error& error);

}  // namespace casbook::gateway
