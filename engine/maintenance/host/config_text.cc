#include "maintenance/host/config_text.h"

#include <sstream>

#include <toml++/toml.h>

#include "base/assert.h"
#include "base/error.h"

namespace casbook::daemon {

namespace {

constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// The parser counts lines and columns from 1, and its columns are code points.
size_t find_byte_offset(const std::string& text, toml::source_position position) {
  size_t offset = 0;
  for (size_t line = 1; line < position.line; ++line) offset = text.find('\n', offset) + 1;
  const auto continues_code_point = [&] {
    return offset < text.size() && (static_cast<unsigned char>(text[offset]) & 0xC0U) == 0x80U;
  };
  for (size_t column = 1; column < position.column && offset < text.size(); ++column) {
    ++offset;
    while (continues_code_point()) ++offset;
  }
  return offset;
}

}  // namespace

Result<ConfigText> ConfigText::parse(std::string text) try {
  if (text.starts_with(kByteOrderMark)) text.erase(0, kByteOrderMark.size());
  if (!text.ends_with('\n')) text += '\n';
  (void)toml::parse(text);
  return ConfigText(std::move(text));
} catch (const toml::parse_error& error) {
  return base::bad_argument(std::string(error.description()));
}

bool ConfigText::has(const std::string& key) const {
  return static_cast<bool>(toml::parse(text_).at_path(key));
}

bool ConfigText::is_true(const std::string& key) const {
  return toml::parse(text_).at_path(key).value_exact<bool>().value_or(false);
}

std::vector<std::string> ConfigText::list_strings(const std::string& key) const {
  const toml::table file = toml::parse(text_);
  const auto node = file.at_path(key);
  if (const auto text = node.value_exact<std::string>()) return {*text};
  std::vector<std::string> texts;
  if (const toml::array* const list = node.as_array())
    for (const toml::node& item : *list) texts.push_back(item.value_or(std::string()));
  return texts;
}

void ConfigText::set(const std::string& key, const std::string& value) {
  toml::table file = toml::parse(text_);
  if (const toml::node* const node = file.at_path(key).node()) {
    const size_t begin = find_byte_offset(text_, node->source().begin);
    text_.replace(begin, find_byte_offset(text_, node->source().end) - begin, value);
    return;
  }
  const size_t dot = key.find('.');
  toml::table* const table = file[key.substr(0, dot)].as_table();
  CASBOOK_ASSERT(table != nullptr);
  table->insert(key.substr(dot + 1), toml::parse("value = " + value)["value"]);
  std::ostringstream text;
  text << toml::toml_formatter(file, toml::format_flags::indent_array_elements) << '\n';
  text_ = text.str();
}

}  // namespace casbook::daemon
