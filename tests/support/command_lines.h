// Commands as they are typed, and what they print in short.
#pragma once

#include <iomanip>
#include <sstream>

#include <gmock/gmock.h>

#include "support/command.h"

namespace casbook::test_support {

// Parts at blanks, but not between single quotes.
inline Words split_words(const std::string& line) {
  Words words;
  std::istringstream stream(line);
  for (std::string word; stream >> std::quoted(word, '\'');) words.push_back(word);
  return words;
}

// Runs it with --json, and expects that exit code.
inline Ended type_in(const CommandBench& bench, const std::string& line, int exit_code = 0) {
  Ended ended = bench.run(split_words(line.ends_with("--csv") ? line : line + " --json"));
  EXPECT_EQ(ended.exit_code, exit_code) << line << "\n" << ended.out << ended.err;
  return ended;
}

// Returns those fields of each object: "a 1.00; b 2.00". A missing one is left out.
inline std::string fields_of(const Ended& ended, const std::string& keys) {
  std::string text;
  for (const nlohmann::json& object : ended.objects()) {
    if (!text.empty()) text += ";";
    for (const std::string& key : split_words(keys)) {
      const nlohmann::json::json_pointer path("/" + key);
      if (!object.contains(path)) continue;
      const nlohmann::json& value = object[path];
      text +=
          (text.empty() ? "" : " ") + (value.is_string() ? value.get<std::string>() : value.dump());
    }
  }
  return text;
}

}  // namespace casbook::test_support
