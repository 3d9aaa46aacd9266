#include "gateway/protocol/reply.h"

#include <charconv>
#include <utility>

#include "base/assert.h"
#include "base/error.h"

namespace casbook::gateway {

namespace {

constexpr size_t kDigitsMax = 20;  // of 64 bits, with the sign
// About as long as a token, so that the limit on the size of a script's result counts it.
constexpr size_t kPlaceholderBytes = 32;

const char* retry_name(const Error& error) {
  // A client can retry book_moved at once, because the gateway reopens the book itself.
  if (error.code == Code::book_moved || error.retry() == Retry::now) return "now";
  return error.retry() == Retry::never ? "never" : "after_change";
}

// Precondition: the error is verbatim.
Code meaning_of(const Error& error) {
  return error.amount ? static_cast<Code>(*error.amount) : Code::bad_argument;
}

// It has the facts of error_line(), and no handle. The position of a refusal that is not recorded
// may be that of a payment which the user cannot read.
service::Failure make_failure(Error error, const std::optional<service::Redirect>& redirect) {
  if (error.reason == base::Reason::verbatim) {
    const Code meaning = meaning_of(error);
    return {base::error_of(meaning, std::move(error.detail)), meaning != Code::bad_argument,
            redirect};
  }
  const bool must_retry = retry_name(error) == std::string_view("now");
  error.account.reset();
  error.error_number = 0;
  if (!error.recorded) error.position = error.time_ms = 0;
  return {std::move(error), must_retry};
}

}  // namespace

bool Reply::is_nil() const {
  if (is_flat()) return bytes_ == Reply(protocol_).nil().bytes();
  return bytes_ == "_\r\n" || bytes_ == "$-1\r\n" || bytes_ == "*-1\r\n";
}

Reply& Reply::refuse(const Error& refusal, const std::optional<service::Redirect>& redirect) {
  if (protocol_ < Protocol::flat) return error(error_line(refusal));
  service::flat::append(bytes_, false, make_failure(refusal, redirect));
  return *this;
}

Reply& Reply::token(FencingToken token) {
  return is_flat() ? answer(LockAnswer(token), token.position) : text(token.text());
}

Reply& Reply::status(std::string_view word, Position position) {
  constexpr size_t kWordBytesMax = 16;
  CASBOOK_ASSERT(word.size() <= kWordBytesMax);
  char bytes[1 + kWordBytesMax + 1 + kDigitsMax + 2] = {'+'};
  char* end = bytes + 1 + word.copy(bytes + 1, kWordBytesMax);
  *end++ = ' ';
  end = std::to_chars(end, end + kDigitsMax, position.value).ptr;
  *end++ = '\r';
  *end++ = '\n';
  return append({bytes, end});
}

// Most texts are the names of fields. Their length has one digit, and one append writes them.
Reply& Reply::text(std::string_view text) {
  constexpr size_t kHeadBytes = 4;
  constexpr size_t kShortBytesMax = 9;
  if (text.size() > kShortBytesMax) return head('$', std::ssize(text)).append(text).append("\r\n");
  const auto digit = static_cast<char>('0' + text.size());
  char bytes[kHeadBytes + kShortBytesMax + 2] = {'$', digit, '\r', '\n'};
  char* end = bytes + kHeadBytes + text.copy(bytes + kHeadBytes, kShortBytesMax);
  *end++ = '\r';
  *end++ = '\n';
  return append({bytes, end});
}

Reply& Reply::position(Position position) {
  char digits[kDigitsMax];
  return text({digits, std::to_chars(digits, digits + kDigitsMax, position.value).ptr});
}

Reply& Reply::pending_token(uint32_t number) {
  pending_tokens_.push_back({.offset = bytes_.size(), .number = number});
  bytes_.append(kPlaceholderBytes, ' ');
  return *this;
}

void Reply::complete_tokens(std::span<const std::optional<FencingToken>> tokens) {
  const std::string draft = std::exchange(bytes_, {});
  size_t copied = 0;
  for (const auto [offset, number] : std::exchange(pending_tokens_, {})) {
    CASBOOK_ASSERT(number < tokens.size());
    bytes_.append(draft, copied, offset - copied);
    if (tokens[number])
      token(*tokens[number]);
    else
      nil();
    copied = offset + kPlaceholderBytes;
  }
  bytes_.append(draft, copied);
}

Reply& Reply::head(char type, int64_t number) {
  char bytes[1 + kDigitsMax + 2] = {type};
  char* end = std::to_chars(bytes + 1, bytes + 1 + kDigitsMax, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  return append({bytes, end});
}

// A line break in the text would be read as the answer to the next request.
Reply& Reply::line(char type, std::string_view text) {
  bytes_ += type;
  for (const char c : text) bytes_ += c == '\r' || c == '\n' ? ' ' : c;
  return append("\r\n");
}

// Its own code stays bad_argument, so that the gateway neither waits it out nor redirects it.
Error redis_error(std::string_view line, Code meaning) {
  return {.code = Code::bad_argument,
          .detail = std::string(line),
          .reason = base::Reason::verbatim,
          .amount = std::to_underlying(meaning)};
}

Error error_to_retry(Code code, std::string_view message) {
  CASBOOK_ASSERT(code != Code::bad_argument && code != Code::io_error);
  return redis_error(message, code);
}

Error cluster_down(std::string_view line) {
  return redis_error(std::string("CLUSTERDOWN ").append(line), Code::io_error);
}

std::string error_line(const Error& error) {
  if (error.reason == base::Reason::verbatim) {
    const Code meaning = meaning_of(error);
    if (meaning == Code::bad_argument || meaning == Code::io_error) return error.detail;
    return std::string("CASBOOK ") + code_name(meaning) + " retry=now - " + error.detail;
  }
  std::string line = error.code == Code::no_permission ? "NOPERM " : "CASBOOK ";
  line.append(code_name(error.code)).append(" retry=").append(retry_name(error));
  if (error.recorded) line.append(" position=").append(std::to_string(error.position));
  if (error.replayed) line.append(" replayed=1");
  if (error.payment) line.append(" payment=").append(std::to_string(*error.payment));
  if (error.posting) line.append(" posting=").append(std::to_string(*error.posting));
  if (const auto reason = base::reason_name(error.reason); !reason.empty())
    line.append(" reason=").append(reason);
  if (error.amount) line.append(" amount=").append(std::to_string(*error.amount));
  return line.append(" - ").append(base::cause_of(error));
}

}  // namespace casbook::gateway
