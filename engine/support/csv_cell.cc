#include "support/csv_cell.h"

#include <charconv>

#include "base/visible_text.h"

namespace casbook {

namespace {

bool begins_like_formula(std::string_view text) {
  const size_t first = text.find_first_not_of("' \n");
  return first != text.npos && std::string_view("=+-@").find(text[first]) != text.npos;
}

// Returns the \xNN or \uNNNN that the text begins with.
base::Character find_escape(std::string_view text) {
  const size_t bytes = text.starts_with("\\x") ? 4 : text.starts_with("\\u") ? 6 : 0;
  unsigned code = 0;
  if (bytes == 0 || text.size() < bytes ||
      std::from_chars(text.data() + 2, text.data() + bytes, code, 16).ptr != text.data() + bytes)
    return {};
  return {code, bytes};
}

void append_utf8(std::string& text, char32_t code) {
  const auto put = [&](char32_t byte) { text += static_cast<char>(byte); };
  if (code < 0x80) return put(code);
  if (code >= 0x800) put(0xe0 | code >> 12);
  put(code >= 0x800 ? 0x80 | (code >> 6 & 0x3f) : 0xc0 | code >> 6);
  put(0x80 | (code & 0x3f));
}

}  // namespace

std::string csv_cell(std::string_view text) {
  std::string cell = begins_like_formula(text) ? "'" : "";
  if (base::is_plain<',', ';', '"', '\\'>(text)) return std::move(cell.append(text));
  for (size_t i = 0; i < text.size(); ++i) {
    // A spreadsheet that splits cells at ";" would start a formula here.
    const bool may_act = text[i] == ';' && begins_like_formula(text.substr(i + 1));
    cell += may_act ? std::string_view("\\x3b") : text.substr(i, 1);
    if (text[i] == '"') cell += '"';
    if (find_escape(text.substr(i)).bytes != 0) cell += "x5c";
  }
  cell = base::visible(cell, "\n");
  return cell.find_first_of(",\"\n") == cell.npos ? cell : '"' + cell + '"';
}

std::string unescape_cell(std::string_view field) {
  if (field.starts_with('\'') && begins_like_formula(field)) field.remove_prefix(1);
  std::string text;
  while (!field.empty()) {
    const base::Character escape = find_escape(field);
    if (escape.bytes == 6)
      append_utf8(text, escape.code);
    else
      text += escape.bytes ? static_cast<char>(escape.code) : field[0];
    field.remove_prefix(escape.bytes ? escape.bytes : 1);
  }
  return text;
}

}  // namespace casbook
