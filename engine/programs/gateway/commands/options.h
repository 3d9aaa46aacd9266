// The options of CASBOOK.* commands: keywords in any order, each followed by its values.
#pragma once

#include "gateway/commands/commands.h"
#include "support/amount_text.h"

namespace casbook::gateway {

template <class Into>
struct Option {
  std::string_view keyword;
  size_t value_count;
  Result<void> (*take)(Into&, Words values);
  bool may_repeat = false;
};

Result<void> parse_level(std::string_view word, WaitPolicy& into);
Result<void> parse_timeout(std::string_view word, WaitPolicy& into);
Error missing_ttl();

// Each of these options requires that `Into` has the member that it sets.
template <class Into>
constexpr Option<Into> kLevelOption{"level", 1, [](Into& into, Words values) {
                                      return parse_level(values[0], into.call.wait_policy);
                                    }};
template <class Into>
constexpr Option<Into> kTimeoutOption{"timeout", 1, [](Into& into, Words values) {
                                        return parse_timeout(values[0], into.call.wait_policy);
                                      }};
template <class Into>
constexpr Option<Into> kStampOption{"stamp", 1, [](Into& into, Words values) {
                                      return parse_within("STAMP", values[0], 1, INT64_MAX,
                                                          into.call.stamp.value);
                                    }};
// For what has a member `position`.
template <class Into>
constexpr Option<Into> kPositionOption{
    "position", 1,
    [](Into& into, Words values) { return parse_position("POSITION", values[0], into.position); }};
template <class Into>
constexpr Option<Into> kAccountOption{"account", 1, [](Into& into, Words values) {
                                        return parse_id("ACCOUNT", values[0],
                                                        into.account.emplace());
                                      }};

// Takes the option at the front of `words`. `seen` has a bit for each `place` that was taken
// before.
Result<void> take_option(Words& words, const auto& option, ptrdiff_t place, uint32_t& seen,
                         auto& into) {
  if ((seen >> place & 1) != 0 && !option.may_repeat)
    return base::bad_argument("the option " + base::quoted(words[0]) + " may be given only once");
  seen |= 1U << place;
  const size_t count = option.value_count;
  if (words.size() <= count)
    return base::bad_argument(std::string(words[0]) + ": expected " +
                              (count == 1 ? "a value" : "two values"));
  return option.take(into, std::exchange(words, words.subspan(1 + count)).subspan(1, count));
}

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
    if (auto taken = take_option(words, *option, option - known.begin(), seen, into); !taken)
      return taken;
  }
  return {};
}

}  // namespace casbook::gateway
