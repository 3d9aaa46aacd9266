// Requests and replies in RESP2. Replies are input, so their size and depth have limits.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/result.h>

namespace casbook::client {

struct RespValue {
  enum class Type { nil, text, error, integer, list };

  Type type = Type::nil;
  std::string text{};
  int64_t integer = 0;
  std::vector<RespValue> items{};
};

void encode_request(std::span<const std::string> words, std::string& into);

class RespParser {
 public:
  explicit RespParser(size_t text_bytes_max = 64 << 10) : text_bytes_max_(text_bytes_max) {}

  // Appends the replies that `bytes` complete. Errors: io_error, after which it must not be used.
  Result<void> feed(std::string_view bytes, std::vector<RespValue>& replies);

 private:
  struct OpenList {
    RespValue list;
    size_t count = 0;
  };

  // Returns whether `rest` began with a whole value or list header, which it has then taken.
  Result<bool> take_next(std::string_view& rest, std::vector<RespValue>& replies);
  void complete(RespValue value, std::vector<RespValue>& replies);

  size_t text_bytes_max_;
  std::string buffer_;
  std::vector<OpenList> open_lists_;
  size_t reply_bytes_ = 0;  // the memory that the incomplete reply takes
};

}  // namespace casbook::client
