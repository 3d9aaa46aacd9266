// The options of CASBOOK.* commands: keywords in any order, each followed by its values.
#pragma once

#include "gateway/commands/commands.h"

namespace casbook::gateway {

template <class Into>
struct Option {
  std::string_view keyword;
  size_t value_count;
  Result<void> (*take)(Into&, Words values);
  bool may_repeat = false;
};

const char* level_name(Level level);
Result<void> parse_level(std::string_view word, WaitPolicy& into);
Result<void> parse_timeout(std::string_view word, WaitPolicy& into);
// Parses "ms" or "forever", for which it stores `forever`.
Result<void> parse_ttl(std::string_view word, std::chrono::milliseconds forever,
                       std::chrono::milliseconds& into);
Error missing_ttl();
Result<void> parse_position(std::string_view field, std::string_view word,
                            std::optional<Position>& into);

template <class Id>
Result<void> parse_id(std::string_view field, std::string_view word, Id& into) {
  const auto id = Id::parse(word);
  if (!id) return base::bad_argument(std::string(field) + ": " + id.error().detail);
  into = *id;
  return {};
}

// For what has a member `call`.
template <class Into>
constexpr Option<Into> kLevelOption{"level", 1, [](Into& into, Words values) {
                                      return parse_level(values[0], into.call.wait_policy);
                                    }};
template <class Into>
constexpr Option<Into> kTimeoutOption{"timeout", 1, [](Into& into, Words values) {
                                        return parse_timeout(values[0], into.call.wait_policy);
                                      }};
// For what has a member `wants_balances`.
template <class Into>
constexpr Option<Into> kBalancesOption{"balances", 0, [](Into& into, Words) {
                                         into.wants_balances = true;
                                         return Result<void>();
                                       }};
// For what has a member `position`.
template <class Into>
constexpr Option<Into> kPositionOption{
    "position", 1,
    [](Into& into, Words values) { return parse_position("POSITION", values[0], into.position); }};
// For what has a member `account`.
template <class Into>
constexpr Option<Into> kAccountOption{"account", 1, [](Into& into, Words values) {
                                        return parse_id("ACCOUNT", values[0],
                                                        into.account.emplace());
                                      }};

template <class Into>
Result<void> parse_options(Words words, std::span<const Option<std::type_identity_t<Into>>> known,
                           Into& into) {
  for (uint32_t seen = 0; !words.empty();) {
    const std::string_view keyword = words[0];
    const auto option = std::find_if(known.begin(), known.end(), [&](const Option<Into>& one) {
      return is_keyword(keyword, one.keyword);
    });
    if (option == known.end()) {
      std::string expected;
      for (const Option<Into>& one : known)
        expected.append(expected.empty() ? "one of " : ", ").append(one.keyword);
      return bad_word("option", expected, keyword);
    }
    const uint32_t bit = 1u << (option - known.begin());
    if ((seen & bit) != 0 && !option->may_repeat)
      return base::bad_argument("the option " + base::quoted(keyword) + " may be given only once");
    seen |= bit;
    if (words.size() <= option->value_count)
      return base::bad_argument(std::string(keyword) + ": expected " +
                                (option->value_count == 1 ? "a value" : "two values"));
    if (auto taken = option->take(into, words.subspan(1, option->value_count)); !taken)
      return taken;
    words = words.subspan(1 + option->value_count);
  }
  return {};
}

}  // namespace casbook::gateway
