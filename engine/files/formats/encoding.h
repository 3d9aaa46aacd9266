// Detects and converts the character encodings of input files.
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

// Detects UTF-16 or UTF-32 from a file's first bytes. Returns the encoding's name, or "".
std::string find_wide_encoding(std::string_view head);

// The code page of a text that is not UTF-8.
class CodePage {
 public:
  explicit CodePage(const std::string& name);
  // Chooses the code page in which the most words use the letters of a single language.
  // Windows-1252 wins a tie.
  static CodePage guess(std::string_view sample);

  const std::string& name() const { return name_; }
  std::optional<std::string> decode(std::string_view bytes) { return decoder_.convert(bytes); }
  // Returns the other forms in which a decoded text may have been stored: its raw bytes, as in
  // release 0.1, and its decoding in each code page that guess() considers.
  std::vector<std::string> list_other_readings(std::string_view text);

 private:
  std::string name_;
  Converter decoder_, encoder_;
  std::vector<Converter> others_;
};

}  // namespace casbook::files
