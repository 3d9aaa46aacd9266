// The text of a configuration file, in which keys can be changed without losing the comments.
// A key has the form "gateway.listen". This checks the syntax only; config.h checks the values.
#pragma once

#include <string>
#include <vector>

#include <casbook/result.h>

namespace casbook::daemon {

class ConfigText {
 public:
  // Errors: bad_argument if the text is not TOML.
  static Result<ConfigText> parse(std::string text);

  bool has(const std::string& key) const;
  bool is_true(const std::string& key) const;
  // Returns the strings of a list, or a single string as a list of one. A missing key has none.
  std::vector<std::string> list_strings(const std::string& key) const;
  // Sets a key to `value`, which is written in TOML. If the key was missing, the whole text is
  // formatted again and loses its comments. Precondition: the key's table exists.
  void set(const std::string& key, const std::string& value);

  const std::string& text() const { return text_; }

 private:
  explicit ConfigText(std::string text) : text_(std::move(text)) {}

  std::string text_;  // always valid TOML
};

}  // namespace casbook::daemon
