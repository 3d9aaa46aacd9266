// The options of `casbook feed`, and the words by which the command hands them to its program.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace casbook::cli {

// by_book: refused where another host may have the payments, and the target has begun.
enum class Gaps { by_book, refused, accepted };

struct FeedOptions {
  std::string book, directory, to, schema = "casbook";
  uint64_t after = 0, incarnation = 0;
  bool once = false;
  Gaps gaps = Gaps::by_book;

  // The URL goes by the environment: other users can read the words, and it may have a password.
  static constexpr const char* kTargetVariable = "CASBOOK_FEED_TO";

  std::vector<std::string> words() const {
    return {book,
            directory,
            schema,
            std::to_string(after),
            once ? "once" : "follow",
            std::to_string(static_cast<int>(gaps)),
            std::to_string(incarnation)};
  }
  static std::optional<FeedOptions> of_words(std::span<const char* const> words) {
    const char* const url = std::getenv(kTargetVariable);
    if (words.size() != 7 || !url) return std::nullopt;
    return FeedOptions{.book = words[0],
                       .directory = words[1],
                       .to = url,
                       .schema = words[2],
                       .after = std::strtoull(words[3], nullptr, 10),
                       .incarnation = std::strtoull(words[6], nullptr, 10),
                       .once = words[4] == std::string("once"),
                       .gaps = static_cast<Gaps>(std::strtol(words[5], nullptr, 10))};
  }
};

}  // namespace casbook::cli
