#include "gateway/protocol/request_reader.h"

#include "service/requests/batch.h"

namespace casbook::gateway {
namespace {

constexpr size_t kLengthDigitsMax = 18;  // so that sums of lengths cannot overflow
constexpr std::string_view kLineBlanks = " \t\r";

// Takes what follows a backslash between double quotes. Precondition: `rest` is not empty.
char take_escape(std::string_view& rest) {
  const char* const at = rest.data();
  uint8_t byte = 0;
  if (*at == 'x' && rest.size() >= 3 && std::from_chars(at + 1, at + 3, byte, 16).ptr == at + 3) {
    rest.remove_prefix(3);
    return static_cast<char>(byte);
  }
  rest.remove_prefix(1);
  const size_t known = std::string_view("nrtba").find(*at);
  return known == std::string_view::npos ? *at : "\n\r\t\b\a"[known];
}

}  // namespace

RequestReader::Status RequestReader::read(std::string_view input, bool accepts_frames) {
  input_ = input.substr(0, limits_.bytes);
  at_ = 0;
  words_.clear();
  is_frame_ = accepts_frames && input_.starts_with(service::kFrameMark);
  if (is_frame_) return read_frame();
  const Status status = input_.starts_with('*') ? read_array() : read_line();
  if (status == Status::incomplete && input_.size() == limits_.bytes)
    return reject_beyond(limits_.bytes, "bytes");
  return status;
}

// A batch is opened only when all of it has arrived, so a frame is never incomplete.
RequestReader::Status RequestReader::read_frame() {
  std::string_view rest = input_;
  const auto frame = service::take_frame(rest);
  if (!frame) return reject("expected a whole frame");
  words_.push_back(*frame);
  at_ = frame->size();
  return Status::complete;
}

// Inlined, because it runs for each word of each request.
[[gnu::always_inline]] inline RequestReader::Status RequestReader::read_length(char type,
                                                                               size_t& length) {
  if (at_ == input_.size()) return Status::incomplete;
  if (input_[at_] != type) return reject("expected an array of bulk strings");
  const size_t first = at_ + 1, last = std::min(input_.size(), first + kLengthDigitsMax);
  size_t end = first;
  for (; end < last && input_[end] >= '0' && input_[end] <= '9'; ++end)
    length = 10 * length + static_cast<size_t>(input_[end] - '0');
  if (end + 2 > input_.size()) return Status::incomplete;
  if (end == first || input_[end] != '\r' || input_[end + 1] != '\n')
    return reject("expected a length and CRLF");
  at_ = end + 2;
  return Status::complete;
}

RequestReader::Status RequestReader::read_array() {
  size_t count = 0;
  if (const Status status = read_length('*', count); status != Status::complete) return status;
  if (count > limits_.words) return reject_beyond(limits_.words, "arguments");
  for (size_t i = 0; i < count; ++i) {
    size_t bytes = 0;
    if (const Status status = read_length('$', bytes); status != Status::complete) return status;
    const size_t end = at_ + bytes;
    if (end + 2 > limits_.bytes) return reject_beyond(limits_.bytes, "bytes");
    if (end + 2 > input_.size()) return Status::incomplete;
    if (input_[end] != '\r' || input_[end + 1] != '\n')
      return reject("expected CRLF after an argument");
    words_.emplace_back(input_.data() + at_, bytes);
    at_ = end + 2;
  }
  return Status::complete;
}

RequestReader::Status RequestReader::read_line() {
  const size_t end = input_.find('\n');
  if (end == input_.npos) return Status::incomplete;
  at_ = end + 1;
  std::string_view line = input_.substr(0, end);
  unquoted_.clear();
  unquoted_.reserve(line.size());  // words point into it
  for (size_t start; (start = line.find_first_not_of(kLineBlanks)) != line.npos;) {
    if (words_.size() == limits_.words) return reject_beyond(limits_.words, "arguments");
    line.remove_prefix(start);
    if (line[0] != '"' && line[0] != '\'') {
      words_.push_back(line.substr(0, line.find_first_of(kLineBlanks)));
      line.remove_prefix(words_.back().size());
    } else if (!try_unquote(line)) {
      return reject("unbalanced quotes in request");
    }
  }
  // Otherwise a web page could have a browser post commands to the loopback address.
  if (!words_.empty() && (words_.back().starts_with("HTTP/") || is_keyword(words_[0], "host:")))
    return reject("expected the Redis protocol, got HTTP");
  return Status::complete;
}

// Takes the quoted word with which `line` begins.
bool RequestReader::try_unquote(std::string_view& line) {
  const char quote = line[0];
  const size_t start = unquoted_.size();
  line.remove_prefix(1);
  while (!line.empty() && line[0] != quote) {
    const char c = line[0];
    line.remove_prefix(1);
    const bool escapes = c == '\\' && !line.empty() && (quote == '"' || line[0] == quote);
    unquoted_ += escapes ? take_escape(line) : c;
  }
  if (line.empty()) return false;
  line.remove_prefix(1);
  words_.push_back(std::string_view(unquoted_).substr(start));
  return line.empty() || kLineBlanks.find(line[0]) != line.npos;
}

RequestReader::Status RequestReader::reject(std::string fault) {
  fault_ = std::move(fault);
  return Status::malformed;
}

RequestReader::Status RequestReader::reject_beyond(size_t limit, const char* unit) {
  return reject("expected a request of at most " + std::to_string(limit) + " " + unit);
}

}  // namespace casbook::gateway
