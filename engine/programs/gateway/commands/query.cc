#include "gateway/commands/query.h"

#include "gateway/commands/lookups.h"
#include "gateway/commands/routing.h"

namespace casbook::gateway {

namespace {

constexpr uint32_t kPageLinesMax = 1000;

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

Result<void> begin_reading(Query& query, std::span<const Option<Query>> options) {
  Call& call = query.call;
  if (auto parsed = parse_options(call.words.subspan(2), options, query); !parsed) return parsed;
  if (!call.user().has(Right::read)) return call.user().lacks(Right::read);
  if (auto routed = route_by(call, query.account); !routed) return routed;
  if (auto own = check_route(call); !own) return own;
  if (!call.slot || query.group == slots_of(call.service)->head().group)
    return call.enter_to_read(query.after);
  if (query.since.value_or(Position{}).value != 0)
    return base::bad_argument(
        std::string(query.since_keyword) +
        ": expected a position of the group that owns the account, together with GROUP " +
        std::to_string(slots_of(call.service)->head().group));
  // That position is of another group. The leader has every acknowledged commit.
  return query.after ? call.enter_to_change(Effect::reads) : call.enter_to_read({});
}

Result<AccountInfo> begin_reading_account(Query& query, std::span<const Option<Query>> options) {
  Call& call = query.call;
  AccountId& id = query.account.emplace();
  if (auto parsed = parse_id("account", call.words[1], id); !parsed) return parsed.error();
  if (auto begun = begin_reading(query, options); !begun) return begun.error();
  return find_account(call, id, Right::read);
}

}  // namespace casbook::gateway
