// The encodings in which files arrive.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace casbook::files {

constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

// By iconv.
class Converter {
 public:
  Converter(const std::string& from, const std::string& to);
  bool is_known() const { return state_ != nullptr; }
  // Converts as far as it can, and returns how many bytes that took.
  size_t append(std::string_view bytes, std::string& out);
  std::optional<std::string> convert(std::string_view bytes);

 private:
  struct Closer {
    void operator()(void* state) const;
  };
  std::unique_ptr<void, Closer> state_;
};

// Returns which UTF-16 or UTF-32 a file that begins so has; "": none.
std::string find_wide_encoding(std::string_view head);

// The code page of a text that is no UTF-8.
class CodePage {
 public:
  explicit CodePage(const std::string& name);
  // Takes the one in which most words are spelled with the letters of one language; Windows-1252
  // where others do no better.
  static CodePage guess(std::string_view sample);

  const std::string& name() const { return name_; }
  std::optional<std::string> decode(std::string_view bytes) { return decoder_.convert(bytes); }
  // Returns what else the bytes of a decoded text may have been stored as: as they are, which
  // release 0.1 did, and as each code page that is guessed.
  std::vector<std::string> list_other_readings(std::string_view text);

 private:
  std::string name_;
  Converter decoder_, encoder_;
  std::vector<Converter> others_;
};

}  // namespace casbook::files
