// The options of `casbook feed`, and their encoding as arguments for the feed program.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/incarnation_text.h"

namespace casbook::cli {

enum class Gaps { refused, accepted };

// The line of history that a target has. Its text is the id of the incarnation, followed by "@" and
// a position while the target has rows of a snapshot that are newer than its own position.
struct FeedHistory {
  uint64_t incarnation = 0;  // of the newest position that the target shows; 0: not known
  uint64_t ahead = 0;        // that position, or 0 if it is the target's own

  std::string text() const {
    return base::format_incarnation(incarnation) + (ahead == 0 ? "" : "@" + std::to_string(ahead));
  }
  // Returns zeros for a text that text() does not make.
  static FeedHistory parse(const std::string& text) {
    const size_t at = text.find('@');
    FeedHistory history{base::parse_incarnation(text.substr(0, at)).value_or(0)};
    if (at != std::string::npos) history.ahead = std::strtoull(text.c_str() + at + 1, nullptr, 10);
    return history.text() == text ? history : FeedHistory{};
  }
};

struct FeedOptions {
  std::string book, directory, to, schema = "casbook";
  uint64_t after = 0;
  FeedHistory history{};
  bool once = false;
  Gaps gaps = Gaps::refused;

  // The URL may contain a password, so it is passed in the environment, which others cannot read.
  static constexpr const char* kTargetVariable = "CASBOOK_FEED_TO";

  std::vector<std::string> words() const {
    return {book,
            directory,
            schema,
            std::to_string(after),
            once ? "once" : "follow",
            std::to_string(static_cast<int>(gaps)),
            history.text()};
  }
  static std::optional<FeedOptions> of_words(std::span<const char* const> words) {
    const char* const url = std::getenv(kTargetVariable);
    if (words.size() != 7 || !url) return std::nullopt;
    return FeedOptions{.book = words[0],
                       .directory = words[1],
                       .to = url,
                       .schema = words[2],
                       .after = std::strtoull(words[3], nullptr, 10),
                       .history = FeedHistory::parse(words[6]),
                       .once = words[4] == std::string("once"),
                       .gaps = static_cast<Gaps>(std::strtol(words[5], nullptr, 10))};
  }
};

}  // namespace casbook::cli
