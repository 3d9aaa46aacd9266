#include "files/formats/encoding.h"

#include <algorithm>
#include <cstdint>

#include <iconv.h>

#include "base/visible_text.h"

namespace casbook::files {

namespace {

constexpr const char* kCodePages[] = {"windows-1252", "windows-1250", "windows-1251", "iso-8859-2",
                                      "windows-1254", "cp850",        "macintosh",    "cp852"};

struct Alphabet {
  std::u32string_view lower, upper;
  bool is_latin = true;
};
constexpr Alphabet kAlphabets[] = {
    {U"äöüßé", U"ÄÖÜÉ"},
    {U"àâçéèêëîïôœùûü", U"ÀÂÇÉÈÊËÎÏÔŒÙÛÜ"},
    {U"áéíñóúü", U"ÁÉÍÑÓÚÜ"},
    {U"áâãàçéêíóôõú", U"ÁÂÃÀÇÉÊÍÓÔÕÚ"},
    {U"àèéìòù", U"ÀÈÉÌÒÙ"},
    {U"åæøäöé", U"ÅÆØÄÖÉ"},
    {U"áčďéěíňóřšťúůýž", U"ÁČĎÉĚÍŇÓŘŠŤÚŮÝŽ"},
    {U"áäčďéíĺľňóôšťúýž", U"ÁÄČĎÉÍĹĽŇÓÔŠŤÚÝŽ"},
    {U"ąćęłńóśźż", U"ĄĆĘŁŃÓŚŹŻ"},
    {U"áéíóöőúüű", U"ÁÉÍÓÖŐÚÜŰ"},
    {U"čćđšž", U"ČĆĐŠŽ"},
    {U"ăâîşţ", U"ĂÂÎŞŢ"},
    {U"çğıöşü", U"ÇĞİÖŞÜ"},
    {U"абвгдеёжзийклмнопрстуфхцчшщъыьэюяієїґ", U"АБВГДЕЁЖЗИЙКЛМНОПРСТУФХЦЧШЩЪЫЬЭЮЯІЄЇҐ", false}};

bool is_spelled_in(std::string_view word, const Alphabet& alphabet) {
  constexpr std::u32string_view kAnywhere = U"’´–—\u00a0", kAtEnds = U"€£§°«»„“”‘…®™ºª";
  size_t plain = 0, own = 0;
  for (bool was_lower = false; !word.empty();) {
    const auto [code, bytes] = base::first_character(word);
    word.remove_prefix(std::max<size_t>(bytes, 1));
    const bool is_end = plain + own == 0 || word.empty();
    if (kAnywhere.find(code) != word.npos || (is_end && kAtEnds.find(code) != word.npos)) {
      was_lower = false;
      continue;
    }
    const bool is_lower = code < 0x80 ? code >= 'a' : alphabet.lower.find(code) != word.npos;
    if (code >= 0x80 && !is_lower && (was_lower || alphabet.upper.find(code) == word.npos))
      return false;
    ++(code < 0x80 ? plain : own);
    was_lower = is_lower;
  }
  return alphabet.is_latin ? plain > 0 || own < 3 : plain == 0;
}

std::vector<std::string_view> list_undecoded_words(std::string_view text) {
  constexpr size_t kWordsMax = 500;
  const auto is_letter = [](unsigned char c) { return c >= 0x80 || std::isalpha(c); };
  std::vector<std::string_view> words;
  for (auto end = text.begin(); end != text.end() && words.size() < kWordsMax;) {
    const auto begin = std::find_if(end, text.end(), is_letter);
    end = std::find_if_not(begin, text.end(), is_letter);
    if (!base::is_utf8({begin, end})) words.emplace_back(begin, end);
  }
  return words;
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

std::string find_wide_encoding(std::string_view head) {
  std::string shape;
  for (const char byte : head.substr(0, 4)) shape += byte ? 'x' : '0';
  if (head.starts_with("\xff\xfe")) return shape == "xx00" ? "UTF-32LE" : "UTF-16LE";
  if (head.starts_with("\xfe\xff") || shape == "0x0x") return "UTF-16BE";
  if (shape == "00xx" && head.substr(2, 2) == "\xfe\xff") return "UTF-32BE";
  return shape == "x0x0" ? "UTF-16LE" : "";
}

CodePage::CodePage(const std::string& name)
    : name_(name), decoder_(name, "UTF-8"), encoder_("UTF-8", name) {
  for (const char* other : kCodePages) others_.emplace_back(other, "UTF-8");
}

CodePage CodePage::guess(std::string_view sample) {
  const auto words = list_undecoded_words(sample);
  const auto count_words = [&](const char* name) {
    Converter decoder(name, "UTF-8");
    return std::ranges::count_if(words, [&](std::string_view bytes) {
      const auto word = decoder.convert(bytes);
      return word && std::ranges::any_of(kAlphabets, [&](const Alphabet& alphabet) {
               return is_spelled_in(*word, alphabet);
             });
    });
  };
  return CodePage(*std::ranges::max_element(kCodePages, {}, count_words));
}

std::vector<std::string> CodePage::list_other_readings(std::string_view text) {
  const auto bytes = encoder_.convert(text);
  if (!bytes) return {};
  std::vector<std::string> readings{*bytes};
  for (Converter& other : others_)
    if (auto reading = other.convert(*bytes)) readings.push_back(std::move(*reading));
  return readings;
}

}  // namespace casbook::files
