// Reads requests of the Redis protocol: arrays of bulk strings, and inline lines with quotes.
//
// It keeps nothing between calls, so one reader serves all connections. An incomplete request is
// read again from its start, which costs at most its number of arguments, or one search of a line.
#pragma once

#include <span>
#include <vector>

#include "support/words.h"

namespace casbook::gateway {

// The words of a request: the command's name, and then its arguments.
using Words = std::span<const std::string_view>;

struct RequestLimits {
  size_t bytes = 64 << 10;
  size_t words = 1024;
};

class RequestReader {
 public:
  enum class Status { complete, incomplete, malformed };

  explicit RequestReader(RequestLimits limits) : limits_(limits) {}

  // Reads the first request of `input`. A request is malformed as soon as it announces more than
  // the limits allow, or if it is still incomplete after `limits.bytes`.
  // If it `accepts_frames`, the frame of a flat request is also a request, with itself as one word.
  Status read(std::string_view input, bool accepts_frames = false);
  bool is_frame() const { return is_frame_; }

  // Returns a complete request's words, if any. They last until the input changes or read() runs.
  Words words() const { return words_; }
  size_t bytes() const { return at_; }
  // Returns the reason why the request is malformed.
  const std::string& fault() const { return fault_; }

 private:
  Status read_frame();
  Status read_array();
  Status read_length(char type, size_t& length);
  Status read_line();
  bool try_unquote(std::string_view& line);
  Status reject(std::string fault);
  Status reject_beyond(size_t limit, const char* unit);

  const RequestLimits limits_;
  std::string_view input_;
  size_t at_ = 0;
  bool is_frame_ = false;
  std::vector<std::string_view> words_;
  std::string unquoted_, fault_;
};

}  // namespace casbook::gateway
