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
  bool wants_details = false;
  std::optional<std::string_view> text_cursor{};

  // A request names `account` as its payer, which is empty or valid.
  std::string payer() const { return account ? account->value.text() : ""; }
  void set_payer(const std::string& id) {
    if (!id.empty()) account = *AccountId::parse(id);
  }
};

Result<void> take_after(Query& into, Words values);
Result<void> take_group(Query& into, Words values);
Result<void> take_count(Query& into, Words values);
Result<void> take_cursor(Query& into, Words values);
Result<void> take_text_cursor(Query& into, Words values);
Result<void> take_from(Query& into, Words values);
Result<void> take_to(Query& into, Words values);

template <class... More>
constexpr auto read_options_and(More... more) {
  return std::array{kTimeoutOption<Query>, kLevelOption<Query>,
                    Option<Query>{"group", 1, take_group}, Option<Query>{"after", 1, take_after},
                    more...};
}
template <class... More>
constexpr auto level_options_and(More... more) {
  return std::array{kTimeoutOption<Query>, kLevelOption<Query>, more...};
}
constexpr auto kReadOptions = read_options_and();
constexpr Option<Query> kCountOption{"count", 1, take_count};
constexpr Option<Query> kCursorOption{"cursor", 1, take_cursor};
constexpr Option<Query> kTextCursorOption{"cursor", 1, take_text_cursor};
constexpr Option<Query> kFromOption{"from", 1, take_from};
constexpr Option<Query> kToOption{"to", 1, take_to};

// Enters the book that has `query.account`, if the user may read anything.
Result<void> enter_reading(Query& query);
// Parses "COMMAND account options", enters the account's book, and returns the account if the user
// may read it.
Result<AccountInfo> begin_reading_account(Query& query, std::span<const Option<Query>> options);
// Parses "COMMAND account options" into the query, without entering the book.
Result<void> parse_account_query(Query& query, std::span<const Option<Query>> options);
// Applies api::doubt_absence() to the error of a read that may be stale.
Error doubt_absence(const Query& query, const Error& error);

}  // namespace casbook::gateway
