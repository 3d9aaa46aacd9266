#include "daemon/metrics/live_page.h"

#include <nlohmann/json.hpp>

#include "api/book_impl.h"
#include "arena/duration_line.h"
#include "arena/refusal_counts.h"
#include "arena/sparse_file.h"
#include "base/clock.h"
#include "base/visible_text.h"
#include "book/spill/spill_state.h"
#include "lease/listing.h"
#include "log/growth.h"
#include "maintenance/host/troubles.h"
#include "shared/feed_mark.h"
#include "shared/lease_holders.h"

namespace casbook::daemon {

namespace {

using Look = nlohmann::ordered_json;

constexpr const char* kLivePage =
#include "daemon/metrics/live_page.inc"
    ;

Look render_durations(const arena::DurationLine& line,
                      std::chrono::nanoseconds unit = arena::kMicrosecondUnit) {
  return {{"unit_ns", unit.count()}, {"buckets", arena::read_durations(line, unit).buckets}};
}

Look render_refusals(const arena::Mapping& mapping) {
  Look counts = Look::object();
  // Relaxed: statistics.
  for (const Code code : arena::kCountedDenials)
    counts[code_name(code)] = arena::find_denial_count(mapping, code)->load_relaxed();
  for (const Code code : arena::kCountedRefusals)
    counts[code_name(code)] = arena::find_refusal_count(mapping, code)->load_relaxed();
  return counts;
}

// The shares are those of the alerts CasbookTableFilling and CasbookSubscriberLagging.
constexpr double kTableWarningShare = 0.8, kRingWarningShare = 0.4;
constexpr std::chrono::hours kForecastWarningTime{2};

struct TableStatus {
  uint64_t used, max;
  std::optional<std::chrono::milliseconds> full_in{};
  double warning_share = kTableWarningShare;
  bool grows = false;  // the daemon will enlarge it, or raise a trouble
};

// Returns "warn" or "error" if the table needs attention, and otherwise "ok".
const char* judge_table(const TableStatus& table) {
  if (table.grows) return "ok";
  if (table.used >= table.max) return "error";
  const double share = static_cast<double>(table.used) / static_cast<double>(table.max);
  const bool is_full_soon = table.full_in && *table.full_in < kForecastWarningTime;
  return share > table.warning_share || is_full_soon ? "warn" : "ok";
}

// The growth is spread over the whole span even if the daemon has run for less, so that a few new
// entries just after a start do not look like a trend.
TableStatus forecast_table(uint64_t used_earlier, uint64_t used, uint64_t max) {
  if (used <= used_earlier || used >= max) return {used, max};
  const uint64_t left_ms = (max - used) * PageHistory::kForecastSpanMs / (used - used_earlier);
  return {used, max, std::chrono::milliseconds(left_ms)};
}

// Tables whose use goes up and down within seconds have no forecast.
Look render_tables(const api::Core& core, const BookActivity& activity,
                   const PageHistory& history) {
  const arena::Geometry& geometry = core.mapping->geometry();
  Look tables;
  const auto add = [&](const char* name, const TableStatus& table) {
    tables[name] = {{"used", table.used},
                    {"max", table.max},
                    {"full_in_ms", table.full_in ? Look(table.full_in->count()) : Look()},
                    {"grows", table.grows},
                    {"severity", judge_table(table)}};
  };
  const auto add_growing = [&](const char* name, arena::GrowingTable table, uint64_t used_earlier,
                               uint64_t used) {
    const uint64_t max = core.mapping->capacity(table);
    add(name, log::is_growth_offered(core.store, table)
                  ? TableStatus{.used = used, .max = max, .grows = true}
                  : forecast_table(used_earlier, used, max));
  };
  const auto use = PageHistory::read_table_use(core);
  const auto earlier =
      history.find_earlier_use(base::monotonic_ns() / base::kNsPerMs).value_or(use);
  const double ids = activity.payments_fill * static_cast<double>(geometry.payments);
  if (!book::can_spill(core.store))  // Otherwise the disk is their limit.
    add("payment IDs", {static_cast<uint64_t>(ids), geometry.payments});
  const uint64_t ledgers = core.accounts.ledgers_opened();
  add_growing("accounts", arena::GrowingTable::accounts, earlier.accounts, use.accounts);
  add_growing("ledgers", arena::GrowingTable::ledgers, ledgers, ledgers);
  add_growing("holds", arena::GrowingTable::holds, earlier.holds, use.holds);
  add_growing("leases", arena::GrowingTable::leases, activity.leases_held, activity.leases_held);
  add("sessions", {activity.sessions, geometry.sessions});
  uint64_t unread = 0;
  for (const FollowerStatus& subscriber : activity.followers)
    unread = std::max(unread, subscriber.lag);
  add("unread records",
      {.used = unread, .max = activity.records_max, .warning_share = kRingWarningShare});
  return tables;
}

// The daemon can delete old segments only after two checkpoints, each up to the size of the book.
Look render_capacity(const arena::Mapping& mapping, const PageContext& context) {
  const auto show = [](const auto& figure) { return figure ? Look(*figure) : Look(); };
  const uint64_t book_bytes = arena::count_used_bytes(mapping);
  const HostCapacity& room = context.room;
  return {{"book_bytes", book_bytes},
          {"book_bytes_max", context.memory_bytes_max},
          {"memory_free_bytes", show(room.memory_free_bytes)},
          {"disk_free_bytes", show(room.disk_free_bytes)},
          {"is_disk_low", room.disk_free_bytes.value_or(UINT64_MAX) < 2 * book_bytes},
          {"backup_age_ms", show(room.backup_age_ms)}};
}

Look render_gateways(const PageContext& context) {
  Look gateways = Look::array();
  for (const GatewayStatus& gateway : context.gateways)
    gateways += Look{{"name", base::visible(gateway.name)},
                     {"clients", gateway.get("connected_clients")},
                     {"clients_max", gateway.get("maxclients")},
                     {"requests", gateway.get("total_commands_processed")}};
  return gateways;
}

Look render_feeds(const arena::Mapping& mapping, uint64_t durable_lsn) {
  Look feeds = Look::array();
  for (const FeedStatus& feed : read_feed_marks(mapping))
    feeds += Look{{"name", name_of(feed.target)}, {"lag", feed.count_lag(durable_lsn)}};
  return feeds;
}

Look render_hosts(const ClusterStatus& cluster) {
  Look hosts = Look::array();
  for (const NodeStatus& node : cluster.nodes)
    hosts +=
        Look{{"id", node.id},
             {"is_self", node.is_self},
             {"is_leader", node.is_leader},
             {"role", node.role},
             {"synced_lsn", node.synced.lsn()},
             {"silent_ms", node.heard_ms ? Look(base::wall_clock_ms() - node.heard_ms) : Look()}};
  return hosts;
}

// A lease's name needs the login, because it may be that of a customer or an account.
// A Redis client can release a detached lease by presenting its value. Without a login, the process
// is therefore shown only if that leaves a client's random suffix secret.
Look render_holder(const ListedHolder& holder, bool shows_values) {
  const LeaseInfo& info = holder.lease;
  const bool has_suffix = holder.description != holder.value;
  const bool shows_process = holder.pid != 0 && (shows_values || !info.detached || has_suffix);
  return {
      {"name", shows_values ? base::visible(info.name) : ""},
      {"value", shows_values ? base::visible(holder.description) : ""},
      {"remaining_ns", info.remaining == kNoEndRemaining ? Look() : Look(info.remaining.count())},
      {"waiters", info.waiters},
      {"key", shows_values ? base::visible(holder.key) : ""},
      {"host", shows_process ? Look(base::visible(holder.host)) : Look()},
      {"pid", shows_process ? Look(holder.pid) : Look()}};
}

// Lists the holders with the most waiters first.
void add_holders(Look& book, const api::Core& core, bool shows_values) {
  constexpr size_t kLookedAtMax = 4096, kShownMax = 20;
  auto leases = lease::Listing(core.store, core.lives).all(kLookedAtMax);
  book["are_all_holders_counted"] = leases.size() < kLookedAtMax;
  auto holders = describe_holders(std::move(leases), read_host_name());
  std::erase_if(holders, [](const ListedHolder& holder) {
    return holder.lease.remaining.count() <= 0 || !holder.lease.owner_alive;
  });
  book["lease_holders"] = holders.size();
  std::ranges::stable_sort(holders, std::greater(),
                           [](const ListedHolder& holder) { return holder.lease.waiters; });
  holders.resize(std::min(holders.size(), kShownMax));
  book["leases"] = Look::array();
  for (const ListedHolder& holder : holders) book["leases"] += render_holder(holder, shows_values);
}

Look render_book(const std::shared_ptr<api::Core>& core, const PageContext& context,
                 const PageHistory& history) {
  const BookActivity activity = BookAccess::wrap(core).activity();
  const arena::Mapping& mapping = *core->mapping;
  // The page needs "file" because the counters restart with each file.
  Look book{{"file", std::to_string(mapping.header().incarnation)},
            {"at_ms", base::monotonic_ns() / base::kNsPerMs},
            {"term", activity.position.term()},
            {"lsn", activity.position.lsn()},
            {"durable_lsn", activity.durable.lsn()},
            {"payments", activity.payments},
            {"latency",
             {{"commit", render_durations(mapping.commit_times().pay, arena::kCommitTimeUnit)},
              {"wait for durable", render_durations(mapping.journal().wait)},
              {"disk sync", render_durations(mapping.journal().sync)}}},
            {"refusals", render_refusals(mapping)},
            {"tables", render_tables(*core, activity, history)},
            {"room", render_capacity(mapping, context)},
            {"gateways", render_gateways(context)},
            {"feeds", render_feeds(mapping, activity.durable.lsn())},
            {"leads", activity.cluster.leads},
            {"hosts", render_hosts(activity.cluster)},
            {"lease_waiters", activity.lease_waiters},
            {"waiters_known", !activity.cluster.clustered || activity.cluster.leads}};
  add_holders(book, *core, context.is_logged_in);
  return book;
}

}  // namespace

Page make_live_page() { return {.text = kLivePage, .type = "text/html"}; }

Page make_live_state(const std::string& book, const std::shared_ptr<api::Core>& core,
                     const PageContext& context, const PageHistory& history,
                     const char* why_not_ready) {
  Look state{{"name", book},
             {"version", CASBOOK_VERSION},
             {"cluster_id", base::visible(context.cluster_id)},
             {"offers_login", context.offers_login},
             {"is_logged_in", context.is_logged_in},
             {"not_ready", why_not_ready ? why_not_ready : ""},
             {"book", core ? render_book(core, context, history) : Look()},
             {"events", recent_events()},
             {"troubles", Look::array()}};
  for (const Trouble& trouble : standing_troubles())
    state["troubles"] += Look{
        {"name", trouble.name}, {"severity", name_of(trouble.severity)}, {"text", trouble.text}};
  return {.text = state.dump(-1, ' ', false, Look::error_handler_t::replace),
          .type = "application/json"};
}

}  // namespace casbook::daemon
