#include "gateway/commands/query.h"

#include "api/forward/book_reads.h"
#include "gateway/cluster/routing.h"
#include "gateway/payments/lookups.h"

namespace casbook::gateway {

namespace {

constexpr uint32_t kPageLinesMax = 1000;

Result<void> take_time(std::string_view field, std::string_view word,
                       std::optional<int64_t>& into) {
  auto parsed = parse_within(field, word, 0, INT64_MAX, into.emplace());
  if (*into == 0) into.reset();  // as in C and Python
  return parsed;
}

}  // namespace

Result<void> take_after(Query& into, Words values) {
  return parse_position("AFTER", values[0], into.after);
}

Result<void> take_count(Query& into, Words values) {
  return parse_within("COUNT", values[0], 1, kPageLinesMax, into.count);
}

Result<void> take_group(Query& into, Words values) {
  return parse_within("GROUP", values[0], 1, kGroupsMax, into.group);
}

Result<void> take_cursor(Query& into, Words values) {
  into.since_keyword = "CURSOR";
  return parse_position(into.since_keyword, values[0], into.since);
}

Result<void> take_from(Query& into, Words values) {
  return take_time("FROM", values[0], into.from_ms);
}

Result<void> take_to(Query& into, Words values) { return take_time("TO", values[0], into.to_ms); }

Result<void> take_text_cursor(Query& into, Words values) {
  into.text_cursor = values[0];
  return {};
}

Result<void> enter_reading(Query& query) {
  Call& call = query.call;
  if (!call.user().has(Right::read)) return call.user().lacks(Right::read);
  if (auto routed = route_by(call, query.account); !routed) return routed;
  if (auto own = check_route(call); !own) return own;
  if (!call.slot || query.group == slots_of(call.service)->own_group())
    return call.enter_to_read(query.after);
  if (query.since.value_or(Position{}).value != 0)
    return base::bad_argument(
        std::string(query.since_keyword) +
        ": expected a position of the group that owns the account, together with GROUP " +
        std::to_string(slots_of(call.service)->own_group()));
  // That position is of another group. The leader has every acknowledged commit.
  return query.after ? call.enter_to_change(Effect::reads) : call.enter_to_read({});
}

Result<AccountInfo> begin_reading_account(Query& query, std::span<const Option<Query>> options) {
  if (auto parsed = parse_account_query(query, options); !parsed) return parsed.error();
  if (auto entered = enter_reading(query); !entered) return entered.error();
  auto account = find_account(query.call, *query.account, Right::read);
  if (!account) return doubt_absence(query, account.error());
  return account;
}

Result<void> parse_account_query(Query& query, std::span<const Option<Query>> options) {
  const Words words = query.call.words;
  const auto parsed = parse_id("account", words[1], query.account.emplace());
  return parsed ? parse_options(words.subspan(2), options, query) : parsed;
}

Error doubt_absence(const Query& query, const Error& error) {
  const Call& call = query.call;
  const bool is_recent_enough = call.needs_confirmation || call.is_forwarded || query.after;
  return is_recent_enough || !call.file ? error : api::doubt_absence(call.file->book(), error);
}

}  // namespace casbook::gateway
