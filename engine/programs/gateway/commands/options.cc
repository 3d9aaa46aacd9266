#include "gateway/commands/options.h"

namespace casbook::gateway {

const char* level_name(Level level) {
  if (level == Level::memory) return "memory";
  return level == Level::quorum ? "quorum" : "durable";
}

Result<void> parse_level(std::string_view word, WaitPolicy& into) {
  into.level.reset();
  for (const Level level : {Level::memory, Level::quorum, Level::durable})
    if (is_keyword(word, level_name(level))) into.level = level;
  if (into.level || is_keyword(word, "best")) return {};
  return bad_word("LEVEL", "memory, quorum, durable or best", word);
}

Result<void> parse_timeout(std::string_view word, WaitPolicy& into) {
  return parse_within("TIMEOUT in ms", word, 1, kAnswerTimeoutMax.count(), into.timeout);
}

Result<void> parse_ttl(std::string_view word, std::chrono::milliseconds forever,
                       std::chrono::milliseconds& into) {
  into = forever;
  if (is_keyword(word, "forever")) return {};
  return parse_within("TTL in ms", word, 1, kLeaseTtlMax.count(), into);
}

Error missing_ttl() {
  return base::bad_argument(
      "the option TTL is required. Give a number of milliseconds, or forever");
}

Result<void> parse_position(std::string_view field, std::string_view word,
                            std::optional<Position>& into) {
  const auto number = parse_integer<uint64_t>(word);
  // Numbers of term 0 are what a caller gets who takes an LSN for a position.
  if (!number || (*number != 0 && Position{*number}.term() == 0))
    return bad_word(field, "a position or token from an earlier reply", word);
  into = Position{*number};
  return {};
}

}  // namespace casbook::gateway
