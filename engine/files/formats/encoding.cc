#include "files/formats/encoding.h"

#include <algorithm>
#include <cstdint>

#include <iconv.h>

namespace casbook::files {

namespace {

constexpr const char* kGuessedPages[] = {"windows-1252", "windows-1250", "windows-1251",
                                         "iso-8859-2",   "windows-1254", "cp850",
                                         "macintosh",    "cp852"};
constexpr const char* kOtherPages[] = {"windows-1253", "windows-1255", "windows-1256",
                                       "windows-1257", "iso-8859-15",  "cp932",
                                       "UTF-8"};

std::string_view find_declared_encoding(std::string_view head) {
  head.remove_prefix(std::min(head.find_first_not_of(" \t\r\n"), head.size()));
  const std::string_view declaration = head.substr(0, head.find("?>"));
  const size_t quote = declaration.find_first_of("\"'", declaration.find("encoding"));
  if (!head.starts_with("<?xml") || quote == head.npos) return {};
  const std::string_view name = declaration.substr(quote + 1);
  // Some libraries declare UTF-16 and write UTF-8. Real UTF-16 would not be readable here.
  if (name.starts_with("UTF") || name.starts_with("utf")) return {};
  return name.substr(0, name.find_first_of("\"'"));
}

}  // namespace

void Converter::Closer::operator()(void* state) const { iconv_close(state); }

Converter::Converter(const std::string& from, const std::string& to) {
  void* const state = iconv_open(to.c_str(), from.c_str());
  if (reinterpret_cast<intptr_t>(state) != -1) state_.reset(state);
}

size_t Converter::append(std::string_view bytes, std::string& out) {
  if (!state_ || bytes.empty()) return 0;
  size_t left = bytes.size(), room = 4 * left;
  out.resize(out.size() + room);
  char *from = const_cast<char*>(bytes.data()), *to = out.data() + out.size() - room;
  iconv(state_.get(), &from, &left, &to, &room);
  out.resize(out.size() - room);
  return bytes.size() - left;
}

std::optional<std::string> Converter::convert(std::string_view bytes) {
  std::string text;
  if (append(bytes, text) != bytes.size()) return {};
  return text;
}

std::string find_encoding(std::string_view head, const std::string& stated) {
  std::string shape;
  for (const char byte : head.substr(0, 4)) shape += byte ? 'x' : '0';
  if (head.starts_with(kByteOrderMark)) return "UTF-8";
  if (head.starts_with("\xff\xfe")) return shape == "xx00" ? "UTF-32LE" : "UTF-16LE";
  if (head.starts_with("\xfe\xff") || shape == "0x0x") return "UTF-16BE";
  if (shape == "00xx" && head.substr(2, 2) == "\xfe\xff") return "UTF-32BE";
  if (shape == "x0x0") return "UTF-16LE";
  if (!stated.empty()) return stated;
  const std::string_view declared = find_declared_encoding(head);
  return declared.empty() ? "UTF-8" : std::string(declared);
}

Misreadings::Misreadings(const std::string& encoding) {
  if (!encoding.starts_with("UTF")) encoders_.emplace_back("UTF-8", encoding);
  for (const char* page : kOtherPages) encoders_.emplace_back("UTF-8", page);
  for (const char* page : kGuessedPages) {
    encoders_.emplace_back("UTF-8", page);
    decoders_.emplace_back(page, "UTF-8");
  }
}

std::vector<std::string> Misreadings::list(std::string_view text) {
  std::vector<std::string> readings;
  for (Converter& encoder : encoders_) {
    const std::optional<std::string> bytes = encoder.convert(text);
    readings.emplace_back(bytes ? *bytes : text);  // Release 0.1 stored the bytes themselves.
    for (Converter& decoder : decoders_)
      readings.push_back((bytes ? decoder.convert(*bytes) : bytes).value_or(std::string(text)));
  }
  return readings;
}

}  // namespace casbook::files
