// The options of `casbook demo`, and their encoding as arguments for the demo program.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace casbook::cli {

struct DemoOptions {
  std::string directory = "/dev/shm";
  uint64_t seconds = 15;          // the run ends sooner when every order is answered
  uint64_t seed = 1;              // of the payments
  uint64_t payments = 1'500'000;  // at most; fewer where disk space is short
  bool json = false;
  std::string command{};  // the path of casbook, which the demo starts as its daemon

  std::vector<std::string> words() const {
    return {json ? "json" : "text",
            std::to_string(seconds),
            std::to_string(seed),
            std::to_string(payments),
            directory,
            command};
  }
  // Returns nothing if the arguments do not have the form that words() produces.
  static std::optional<DemoOptions> of_words(std::span<const char* const> words) {
    const std::string_view form = words.empty() ? "" : words[0];
    if (words.size() != 6 || (form != "json" && form != "text")) return std::nullopt;
    const auto number = [&](size_t index) { return std::strtoull(words[index], nullptr, 10); };
    return DemoOptions{words[4], number(1), number(2), number(3), form == "json", words[5]};
  }
};

}  // namespace casbook::cli
