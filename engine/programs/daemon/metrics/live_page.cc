#include "daemon/metrics/live_page.h"

#include <nlohmann/json.hpp>

#include "api/book_impl.h"
#include "arena/duration_line.h"
#include "arena/refusal_counts.h"
#include "base/visible_text.h"
#include "book/pay/hold_reading.h"
#include "daemon/runtime/troubles.h"
#include "lease/listing.h"

namespace casbook::daemon {

namespace {

using Look = nlohmann::ordered_json;

constexpr const char* kLivePage =
#include "daemon/metrics/live_page.inc"
    ;

Look look_at_durations(const arena::DurationLine& line,
                       std::chrono::nanoseconds unit = arena::kMicrosecondUnit) {
  return {{"unit_ns", unit.count()}, {"buckets", arena::read_durations(line, unit).buckets}};
}

Look look_at_refusals(const arena::Mapping& mapping) {
  Look counts = Look::object();
  // Relaxed: statistics.
  for (const Code code : arena::kCountedDenials)
    counts[code_name(code)] = arena::find_denial_count(mapping, code)->load_relaxed();
  for (const Code code : arena::kCountedRefusals)
    counts[code_name(code)] = arena::find_refusal_count(mapping, code)->load_relaxed();
  return counts;
}

Look look_at_tables(const api::Core& core, const BookActivity& activity) {
  const arena::Geometry& geometry = core.mapping->geometry();
  Look tables;
  const auto add = [&](const char* name, uint64_t used, uint64_t max) {
    tables[name] = {{"used", used}, {"max", max}};
  };
  add("payment ids",
      static_cast<uint64_t>(activity.payments_fill * static_cast<double>(geometry.payments)),
      geometry.payments);
  tables["payment ids"]["full_in_ms"] =
      activity.payments_full_in ? Look(activity.payments_full_in->count()) : Look();
  add("accounts", core.accounts.accounts_opened(), geometry.accounts);
  add("ledgers", core.accounts.ledgers_opened(), geometry.ledgers);
  add("holds", book::estimate_hold_fill(core.store, core.tables).used, arena::holds_of(geometry));
  add("leases", activity.leases_held, geometry.leases);
  add("sessions", activity.sessions, geometry.sessions);
  uint64_t unread = 0;
  for (const FollowerStatus& subscriber : activity.followers)
    unread = std::max(unread, subscriber.lag);
  add("unread records", unread, activity.records_max);
  return tables;
}

Look look_at_hosts(const ClusterStatus& cluster) {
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

// Those that are waited for come first.
Look look_at_leases(const api::Core& core) {
  constexpr size_t kLookedAtMax = 4096, kShownMax = 20;
  auto holders = lease::Listing(core.store, core.lives).all(kLookedAtMax);
  std::ranges::stable_sort(holders, std::greater(), &LeaseInfo::waiters);
  Look leases = Look::array();
  for (const LeaseInfo& info : holders)
    if (info.remaining.count() > 0 && info.owner_alive && leases.size() < kShownMax)
      leases += Look{{"name", base::visible(info.name)},
                     {"value", base::visible(info.value)},
                     {"remaining_ns",
                      info.remaining == kNoEndRemaining ? Look() : Look(info.remaining.count())},
                     {"waiters", info.waiters}};
  return leases;
}

Look look_at_book(const std::shared_ptr<api::Core>& core) {
  const BookActivity activity = BookAccess::wrap(core).activity();
  const arena::Mapping& mapping = *core->mapping;
  return {{"file", std::to_string(mapping.header().incarnation)},  // counters begin anew with each
          {"at_ms", base::monotonic_ns() / base::kNsPerMs},
          {"term", activity.position.term()},
          {"lsn", activity.position.lsn()},
          {"durable_lsn", activity.durable.lsn()},
          {"payments", activity.payments},
          {"latency",
           {{"commit", look_at_durations(mapping.commit_times().pay, arena::kCommitTimeUnit)},
            {"wait for quorum", look_at_durations(mapping.replication().wait)},
            {"wait for durable", look_at_durations(mapping.journal().wait)},
            {"disk sync", look_at_durations(mapping.journal().sync)}}},
          {"refusals", look_at_refusals(mapping)},
          {"tables", look_at_tables(*core, activity)},
          {"leads", activity.cluster.leads},
          {"hosts", look_at_hosts(activity.cluster)},
          {"lease_waiters", activity.lease_waiters},
          {"leases", look_at_leases(*core)}};
}

}  // namespace

Page make_live_page() { return {.text = kLivePage, .type = "text/html"}; }

Page make_live_state(const std::string& book, const std::shared_ptr<api::Core>& core,
                     const char* why_not_ready) {
  Look state{{"name", book},
             {"not_ready", why_not_ready ? why_not_ready : ""},
             {"book", core ? look_at_book(core) : Look()},
             {"events", recent_events()},
             {"troubles", Look::array()}};
  for (const Trouble& trouble : standing_troubles())
    state["troubles"] += Look{
        {"name", trouble.name}, {"severity", name_of(trouble.severity)}, {"text", trouble.text}};
  return {.text = state.dump(-1, ' ', false, Look::error_handler_t::replace),
          .type = "application/json"};
}

}  // namespace casbook::daemon
