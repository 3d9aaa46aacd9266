// Converts the text of input files to UTF-8. An encoding is stated, or it is a form of Unicode.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace casbook::files {

constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

// Wraps iconv.
class Converter {
 public:
  Converter(const std::string& from, const std::string& to);
  bool is_known() const { return state_ != nullptr; }
  // Converts as much as possible, and returns the number of input bytes consumed.
  size_t append(std::string_view bytes, std::string& out);
  std::optional<std::string> convert(std::string_view bytes);

 private:
  struct Closer {
    void operator()(void* state) const;
  };
  std::unique_ptr<void, Closer> state_;
};

// Returns the encoding that the file's first bytes show or declare, or else `stated`, or UTF-8.
std::string find_encoding(std::string_view head, const std::string& stated);

// Releases up to 0.5 guessed a file's code page, so books have IDs that were read in a wrong one.
class Misreadings {
 public:
  // `encoding` is the file's. It may have been saved in any usual code page before.
  explicit Misreadings(const std::string& encoding);
  // Returns what each guess made of the text, or the text itself. The places are always the same.
  std::vector<std::string> list(std::string_view text);

 private:
  std::vector<Converter> encoders_;
  std::vector<Converter> decoders_;
};

}  // namespace casbook::files
