// A request that reads accounts, payments or holds: its options, and its way into the book.
#pragma once

#include <array>

#include "gateway/commands/options.h"

namespace casbook::gateway {

struct Query {
  Call& call;
  std::optional<Position> after{}, since{};
  uint32_t count = 100;
  uint32_t group = 0;  // of those positions
  std::optional<AccountId> account{};
  std::optional<Position> position{};
  std::optional<int64_t> from_ms{};
  std::optional<int64_t> to_ms{};
  bool is_newest_first = false;
  bool wants_refunded = false;
  const char* since_keyword = "SINCE";
};

Result<void> take_after(Query& into, Words values);
Result<void> take_group(Query& into, Words values);
Result<void> take_count(Query& into, Words values);
Result<void> take_cursor(Query& into, Words values);

template <class... More>
constexpr auto read_options_and(More... more) {
  return std::array{kTimeoutOption<Query>, kLevelOption<Query>,
                    Option<Query>{"group", 1, take_group}, Option<Query>{"after", 1, take_after},
                    more...};
}
constexpr auto kReadOptions = read_options_and();
constexpr Option<Query> kCountOption{"count", 1, take_count};
constexpr Option<Query> kCursorOption{"cursor", 1, take_cursor};

// Parses the options of "COMMAND name options", and enters the book that has `query.account`.
Result<void> begin_reading(Query& query, std::span<const Option<Query>> options);
// Does the same where the name is an account's, and returns the account if the user may read it.
Result<AccountInfo> begin_reading_account(Query& query, std::span<const Option<Query>> options);

}  // namespace casbook::gateway
