// A JSON object or array that is built as text, for output with many rows.
//
// It accepts the same statements as a Json tree, and gives the same bytes as json_line(). Each
// value is appended at once, so a key must be assigned only once, and must not need escaping.
#pragma once

#include <concepts>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/visible_text.h"

namespace casbook::cli {

using Json = nlohmann::ordered_json;

// Bytes that are not UTF-8 become U+FFFD.
inline std::string dump_json(const Json& value) {
  return base::visible(value.dump(-1, ' ', false, Json::error_handler_t::replace));
}

// Turns `object[key] = value` into `object.set(key, value)`.
template <class Object>
struct Field {
  Object& object;
  std::string_view key;
  // NOLINTNEXTLINE(misc-unconventional-assign-operator): the value cannot be read back
  void operator=(const auto& value) const { object.set(key, value); }
};

class JsonText {
 public:
  JsonText() : JsonText("{}") {}
  static JsonText array() { return JsonText("[]"); }

  Field<JsonText> operator[](std::string_view key) { return {*this, key}; }
  void push_back(const auto& value) { set({}, value); }

  // An array has no keys, so `key` is then empty.
  template <class Value>
  void set(std::string_view key, const Value& value) {
    if constexpr (std::same_as<Value, JsonText>) {
      append(key, value.text_);
    } else if constexpr (std::same_as<Value, Json>) {
      append(key, dump_json(value));
    } else if constexpr (std::same_as<Value, bool>) {
      append(key, value ? "true" : "false");
    } else if constexpr (std::integral<Value>) {
      append(key, std::to_string(value));
    } else if constexpr (std::convertible_to<Value, std::string_view>) {
      base::is_plain<'"', '\\'>(value) ? append(key, value, true) : append(key, dump_json(value));
    } else if constexpr (requires { value.has_value(); }) {
      value ? set(key, *value) : append(key, "null");
    } else {
      JsonText list = array();
      for (const auto& item : value) list.push_back(item);
      set(key, list);
    }
  }

  const std::string& text() const { return text_; }

 private:
  explicit JsonText(std::string_view brackets) {
    text_.reserve(512);  // enough for most rows
    text_ += brackets;
  }

  // Writes before the closing bracket. Resizing once is much faster than appending each piece.
  void append(std::string_view key, std::string_view value, bool is_quoted = false) {
    const size_t size = text_.size();
    text_.resize_and_overwrite(
        size + key.size() + value.size() + sizeof R"(,"":"")", [&](char* text, size_t) {
          char* end = text + size - 1;
          const char bracket = *end;
          const auto put = [&end](std::string_view piece) { end += piece.copy(end, piece.size()); };
          if (size > 2) put(",");
          if (!key.empty()) put("\""), put(key), put("\":");
          if (is_quoted) put("\"");
          put(value);
          if (is_quoted) put("\"");
          *end = bracket;
          return end + 1 - text;
        });
  }

  std::string text_;
};

}  // namespace casbook::cli
