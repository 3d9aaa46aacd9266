#include "client/wire/resp.h"

#include <algorithm>

#include "base/error.h"
#include "support/words.h"

namespace casbook::client {

namespace {

constexpr size_t kRespDepthMax = 8;
constexpr size_t kRespLineBytesMax = 64 << 10;
// The length of a list is input, so only a short list gets its room before its items arrive.
constexpr size_t kReservedItemsMax = 16;
// A statement's page of 1,000 linked lists needs about a third of this.
constexpr size_t kRespReplyBytesMax = 384 << 20;

Error not_resp() {
  return base::error_of(Code::io_error, "the reply is not in the Redis protocol, or is too large");
}

}  // namespace

void encode_request(std::span<const std::string> words, std::string& into) {
  into.append("*").append(std::to_string(words.size())).append("\r\n");
  for (const std::string& word : words)
    into.append("$").append(std::to_string(word.size())).append("\r\n").append(word).append("\r\n");
}

Result<void> RespParser::feed(std::string_view bytes, std::vector<RespValue>& replies) {
  buffer_ += bytes;
  std::string_view rest = buffer_;
  for (bool has_taken = true; has_taken;) {
    const auto taken = take_next(rest, replies);
    if (!taken) return taken.error();
    has_taken = *taken;
  }
  buffer_.erase(0, buffer_.size() - rest.size());
  return {};
}

Result<bool> RespParser::take_next(std::string_view& rest, std::vector<RespValue>& replies) {
  if (rest.empty()) return false;
  const char type = rest[0];
  if (std::string_view("+-:$*").find(type) == rest.npos) return not_resp();
  const size_t line_end = rest.find("\r\n");
  if (std::min(line_end, rest.size()) > kRespLineBytesMax) return not_resp();
  if (line_end == rest.npos) return false;
  const std::string_view line = rest.substr(1, line_end - 1);
  const auto number = parse_integer<int64_t>(line);
  size_t size = line_end + 2;
  RespValue value;
  if (type == '+' || type == '-') {
    value = {type == '+' ? RespValue::Type::text : RespValue::Type::error, std::string(line)};
  } else if (!number || (type != ':' && *number < -1)) {
    return not_resp();
  } else if (type == ':') {
    value = {.type = RespValue::Type::integer, .integer = *number};
  } else if (type == '$' && *number >= 0) {
    const auto length = static_cast<size_t>(*number);
    if (length > std::min(text_bytes_max_, kRespReplyBytesMax)) return not_resp();
    if (rest.size() < size + length + 2) return false;
    if (rest.substr(size + length, 2) != "\r\n") return not_resp();
    value = {RespValue::Type::text, std::string(rest.substr(size, length))};
    size += length + 2;
  } else if (*number >= 0) {
    value.type = RespValue::Type::list;
    value.items.reserve(std::min(static_cast<size_t>(*number), kReservedItemsMax));
  }
  rest.remove_prefix(size);
  reply_bytes_ += size + sizeof value;
  if (reply_bytes_ > kRespReplyBytesMax || open_lists_.size() > kRespDepthMax) return not_resp();
  if (type == '*' && *number > 0)
    open_lists_.push_back({std::move(value), static_cast<size_t>(*number)});
  else
    complete(std::move(value), replies);
  return true;
}

void RespParser::complete(RespValue value, std::vector<RespValue>& replies) {
  for (; !open_lists_.empty(); open_lists_.pop_back()) {
    OpenList& open = open_lists_.back();
    open.list.items.push_back(std::move(value));
    if (open.list.items.size() < open.count) return;
    value = std::move(open.list);
  }
  reply_bytes_ = 0;
  replies.push_back(std::move(value));
}

}  // namespace casbook::client
