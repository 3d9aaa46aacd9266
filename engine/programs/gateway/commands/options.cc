#include "gateway/commands/options.h"

namespace casbook::gateway {

Result<void> parse_level(std::string_view word, WaitPolicy& into) {
  into.level.reset();
  for (const Level level : {Level::memory, Level::durable})
    if (is_keyword(word, level_name(level))) into.level = level;
  if (into.level || is_keyword(word, "best")) return {};
  return bad_word("LEVEL", "memory, durable or best", word);
}

Result<void> parse_timeout(std::string_view word, WaitPolicy& into) {
  return parse_within("TIMEOUT in ms", word, 1, kAnswerTimeoutMax.count(), into.timeout);
}

Error missing_ttl() {
  return base::bad_argument(
      "the option TTL is required. Give a number of milliseconds, or forever");
}

}  // namespace casbook::gateway
