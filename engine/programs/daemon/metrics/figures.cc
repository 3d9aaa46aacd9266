#include "daemon/metrics/figures.h"

#include <algorithm>

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include "api/book_impl.h"
#include "arena/counters.h"
#include "arena/duration_line.h"
#include "arena/refusal_counts.h"
#include "backup/backup_time.h"
#include "base/clock.h"
#include "base/visible_text.h"
#include "book/accounts/slot_table.h"
#include "book/pay/hold_reading.h"
#include "book/spill/spill_view.h"
#include "daemon/metrics/certificate_watch.h"
#include "lease/listing.h"
#include "maintenance/host/journal_brake.h"
#include "maintenance/host/troubles.h"
#include "maintenance/upkeep/disk_forecast.h"
#include "shared/lease_holders.h"

namespace casbook::daemon {

namespace {

using prometheus::ClientMetric;
using prometheus::MetricType;
using Labels = std::vector<ClientMetric::Label>;

double seconds(std::chrono::nanoseconds time) { return static_cast<double>(time.count()) / 1e9; }

double seconds_since(int64_t wall_ms) {
  return seconds(std::chrono::milliseconds(std::max<int64_t>(base::wall_clock_ms() - wall_ms, 0)));
}

class Figures {
 public:
  explicit Figures(const std::string& book) : book_(book) {}

  // Figures of one name that follow one another are a family, which has the help of the first.
  // Names ending in _total are counters, as Prometheus wants it.
  template <class Number>
  void add(const std::string& name, const char* help, Number value, const Labels& labels = {}) {
    const bool is_counter = name.ends_with("_total");
    auto& metric = begin(name, help, is_counter ? MetricType::Counter : MetricType::Gauge, labels);
    (is_counter ? metric.counter.value : metric.gauge.value) = static_cast<double>(value);
  }
  void count(uint64_t value, const char* name, const char* help, const char* reason = nullptr) {
    Labels labels;
    if (reason) labels.push_back({"reason", reason});
    add(name, help, value, labels);
  }
  void add_durations(const char* name, const char* help, const arena::Durations& durations) {
    ClientMetric& metric = begin(name, help, MetricType::Histogram, {});
    uint64_t below = 0;
    for (uint32_t i = 0; i + 1 < arena::kDurationBuckets; ++i) {
      below += durations.buckets[i];
      metric.histogram.bucket.push_back({below, seconds(durations.bound(i))});
    }
    metric.histogram.sample_count = durations.count;
    metric.histogram.sample_sum = seconds(durations.sum);
  }

  std::string text() const { return prometheus::TextSerializer().Serialize(families_); }

 private:
  ClientMetric& begin(const std::string& name, const char* help, MetricType type,
                      const Labels& labels) {
    if (families_.empty() || families_.back().name != "casbook_" + name)
      families_.push_back({.name = "casbook_" + name, .help = help, .type = type, .metric = {}});
    ClientMetric& metric = families_.back().metric.emplace_back();
    metric.label.push_back({"book", book_});
    for (const auto& [key, text] : labels) metric.label.push_back({key, base::visible(text, "\n")});
    return metric;
  }

  const std::string& book_;
  std::vector<prometheus::MetricFamily> families_;
};

#define CASBOOK_COUNTER_METRIC(name, ...) figures.count(status.name, __VA_ARGS__);

void add_activity(Figures& figures, const BookActivity& status) {
  CASBOOK_SESSION_COUNTERS(CASBOOK_COUNTER_METRIC)
  figures.add("takeovers_total",
              "Dead processes whose sessions and unfinished commits were cleaned up",
              status.takeovers);
  figures.add("clock_ahead_seconds",
              "Seconds by which the host's wall clock is ahead of the date that the book expects",
              seconds(status.clock_ahead));
  figures.add("sessions", "Sessions in use", status.sessions);
  figures.add("leases_held", "Leases that are currently held", status.leases_held);
  figures.add("leases_expired",
              "Leases that have expired or lost their owner but are still in the table",
              status.leases_expired);
  figures.add("lease_waiters", "Callers that are waiting for a lease", status.lease_waiters);
  figures.add("lease_wait_longest_seconds",
              "Time for which the longest-waiting caller has been waiting for a lease",
              seconds(status.lease_wait_longest));
  figures.add("ring_records", "Records currently in the record ring", status.records_held);
  figures.add("ring_records_max", "Capacity of the record ring, in records", status.records_max);
  figures.add("payment_window_fill_ratio",
              "Fraction of the table of payment IDs that is not on disk yet. At 1, new payments "
              "may be refused",
              status.payments_fill);
  for (const FollowerStatus& follower : status.followers)
    figures.add("follower_lag_records", "Records that a log subscriber has not read yet",
                follower.lag, {{"follower", follower.name}});
  for (const FollowerStatus& follower : status.followers)
    figures.add("follower_alive", "1 if the process of a log subscriber is running, otherwise 0",
                follower.alive, {{"follower", follower.name}});
}

// Prometheus refuses a whole page for one label that is no UTF-8.
std::string as_label(std::string_view bytes) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string label;
  for (const unsigned char c : bytes)
    if (c >= 0x20 && c < 0x7f && c != '%')
      label += static_cast<char>(c);
    else
      label += {'%', kDigits[c >> 4], kDigits[c & 15]};
  return label;
}

// Only holders that others wait for or that have lasted, and only some: each is a time series.
void add_lease_holders(Figures& figures, const api::Core& core, bool shows_values) {
  constexpr size_t kLookedAtMax = 4096, kShownMax = 64;
  constexpr double kLastedSeconds = 10;
  auto holders = describe_holders(lease::Listing(core.store, core.lives).all(kLookedAtMax));
  std::erase_if(holders, [](const ListedHolder& holder) {
    const LeaseInfo& info = holder.lease;
    return info.remaining.count() <= 0 || !info.owner_alive ||
           (info.waiters == 0 && seconds_since(info.since_ms) < kLastedSeconds);
  });
  holders.resize(std::min(holders.size(), kShownMax));
  const auto add_each = [&](const char* name, const char* help, auto figure) {
    for (const ListedHolder& holder : holders) {
      const LeaseInfo& info = holder.lease;
      Labels labels;
      if (shows_values) {
        labels.push_back({"lease", as_label(info.name)});
        labels.push_back({"value", as_label(holder.description)});
      }
      labels.push_back({"token", std::to_string(info.lease.token.value)});
      figures.add(name, help, figure(info), labels);
    }
  };
  add_each("lease_holder_since_seconds", "Unix time at which the lease was granted",
           [](const LeaseInfo& info) { return info.since_ms / 1000; });
  add_each("lease_holder_remaining_seconds", "Time until the lease expires unless it is renewed",
           [](const LeaseInfo& info) { return seconds(info.remaining); });
  add_each("lease_holder_waiters", "Callers that are waiting for this lease",
           [](const LeaseInfo& info) { return info.waiters; });
}

void add_limits(Figures& figures, const api::Core& core, const BookActivity& activity) {
  const auto add_fill = [&](const std::string& table, uint64_t count, uint64_t count_max) {
    figures.add(table + "_max", ("Maximum number of " + table + " in the book").c_str(), count_max);
    figures.add(table + "_fill_ratio",
                ("Fraction of the book's capacity for " + table + " that is in use").c_str(),
                static_cast<double>(count) / static_cast<double>(std::max<uint64_t>(count_max, 1)));
  };
  const arena::Geometry& geometry = core.mapping->geometry();
  add_fill("accounts", core.accounts.accounts_opened(),
           core.mapping->capacity(arena::GrowingTable::accounts));
  add_fill("ledgers", core.accounts.ledgers_opened(),
           core.mapping->capacity(arena::GrowingTable::ledgers));
  add_fill("leases", activity.leases_held, core.mapping->capacity(arena::GrowingTable::leases));
  add_fill("sessions", activity.sessions, geometry.sessions);
  add_fill("holds", book::estimate_hold_fill(core.store, core.tables).used,
           core.mapping->capacity(arena::GrowingTable::holds));
  for (const Code code : arena::kCountedDenials)
    figures.count(arena::find_denial_count(*core.mapping, code)->load_relaxed(),
                  "recorded_refusals_total",
                  "Refusals that were recorded under the payment ID, by reason", code_name(code));
  for (const Code code : arena::kCountedRefusals)
    figures.count(arena::find_refusal_count(*core.mapping, code)->load_relaxed(),
                  "unrecorded_refusals_total", "Refusals that left no record in the log, by reason",
                  code_name(code));
}

void add_id_runs(Figures& figures, const api::Core& core) {
  const book::CatalogHead runs = book::read_spill_figures(core.store);
  figures.add("id_runs", "Files on disk that contain old payment IDs", runs.run_count);
  figures.add("id_run_ids", "Payment IDs in those files", runs.ids);
  figures.add("id_run_bytes", "Total size of those files", runs.bytes);
}

// Terms and LSNs apart: a position as a whole has more digits than a double.
void add_positions(Figures& figures, const BookActivity& activity) {
  const uint64_t committed = activity.position.lsn(), durable = activity.durable.lsn();
  figures.add("term", "Term of the last commit", activity.position.term());
  figures.add("terms_left", "Terms that the book can still use",
              kTermMax - activity.position.term());
  figures.add("committed_lsn", "Log sequence number (LSN) of the last commit", committed);
  figures.add("durable_lsn", "LSN up to which all commits are durable", durable);
  figures.add("durable_lag_records", "Records that are committed but not durable yet",
              committed > durable ? committed - durable : 0);
}

void add_journal(Figures& figures, const JournalStatus& status, const arena::JournalLines& lines) {
  for (const char* state : {"serving", "stopped", "no_space", "failed"})
    figures.add("journal_state", "1 for the current state of the journal, 0 for the others",
                status.state == state, {{"state", state}});
  CASBOOK_JOURNAL_COUNTERS(CASBOOK_COUNTER_METRIC)
  figures.add("journal_bytes", "Total size of the journal's segments on disk",
              status.journal_bytes);
  figures.add("journal_entries_total", "Journal entries written since the daemon started",
              lines.entries.load_relaxed());
  figures.add("journal_written_bytes_total",
              "Bytes written to the journal since the daemon started",
              lines.bytes_written.load_relaxed());
  figures.add_durations("journal_sync_seconds", "Duration of one sync of the journal to disk",
                        arena::read_durations(lines.sync));
  figures.add_durations("durable_wait_seconds", "Time that a caller waited for the level durable",
                        arena::read_durations(lines.wait));
  figures.add("history_lag_records", "Durable records that await the index and the archive",
              shown_history_lag.load_relaxed());
  figures.add("history_pause_seconds",
              "Pause of the journal for each record, because background work is behind",
              static_cast<double>(shown_record_pause_ns.load_relaxed()) / 1e9);
  if (const auto backup_ms = backup::read_backup_time(status.directory))
    figures.add("backup_age_seconds",
                "Time since a backup from this host last had all durable payments",
                seconds_since(*backup_ms));
  if (status.checkpoint_ms == 0) return;  // none yet, so nothing has an age
  figures.add("checkpoint_age_seconds", "Time since the last checkpoint was taken",
              seconds_since(status.checkpoint_ms));
  figures.add("checkpoint_lsn", "LSN of the last checkpoint", status.checkpoint.lsn());
  figures.add("checkpoint_bytes", "Size of the last checkpoint", status.checkpoint_bytes);
  figures.add("checkpoint_duration_seconds", "Time taken to write the last checkpoint",
              seconds(status.checkpoint_took));
}

void add_cluster(Figures& figures, const ClusterStatus& status) {
  CASBOOK_NODE_COUNTERS(CASBOOK_COUNTER_METRIC)
  CASBOOK_NETWORK_COUNTERS(CASBOOK_COUNTER_METRIC)
  for (const char* role : {"following", "leading", "sealed", "quarantined"})
    figures.add("cluster_role", "1 for the current role of this node, 0 for the others",
                status.role == role, {{"role", role}});
  figures.add("cluster_leads", "1 if this node leads and accepts payments, otherwise 0",
              status.leads);
  figures.add("cluster_leader", "ID of the leader, or 0 if no leader is known", status.leader);
  figures.add("cluster_term", "Term of the current leader", status.leader_term);
  figures.add("quorum_lsn", "LSN up to which a majority has all records in memory",
              status.quorum.lsn());
  figures.add("quorum_lag_records", "Records that have not reached a majority yet", status.lag);
  figures.add("cluster_diverged", "1 if this host's book differs from the cluster's, otherwise 0",
              status.diverged.value != 0);
  figures.add("digest_lsn", "LSN of the last comparison between hosts that found no difference",
              status.digest.lsn());
  figures.add("datagram_bytes", "Largest datagram that the network paths to all nodes can carry",
              status.datagram_bytes);
  figures.add("unicast_fallback",
              "1 if a node misses multicast and is sent unicast instead, otherwise 0",
              status.unicast_fallback);
  for (const NodeStatus& node : status.nodes)
    figures.add("node_received_lsn", "LSN up to which a node has all records in memory",
                node.received.lsn(), {{"node", std::to_string(node.id)}});
  for (const NodeStatus& node : status.nodes)
    figures.add("node_synced_lsn", "LSN up to which a node has all records on disk",
                node.synced.lsn(), {{"node", std::to_string(node.id)}});
  for (const NodeStatus& node : status.nodes)
    if (node.heard_ms != 0)
      figures.add("node_heard_seconds", "Time since the last message from a node",
                  seconds_since(node.heard_ms), {{"node", std::to_string(node.id)}});
}

void add_troubles(Figures& figures) {
  const std::vector<Trouble> troubles = standing_troubles();
  figures.add("troubles", "Number of troubles that the daemon currently reports", troubles.size());
  for (const Trouble& trouble : troubles)
    figures.add("trouble",
                "1 for each current trouble. Its text label gives the cause and the remedy", 1,
                {{"name", trouble.name},
                 {"subject", trouble.subject},
                 {"severity", name_of(trouble.severity)},
                 {"text", trouble.text}});
}

// The labels are on a metric of their own, so that the other series keep their identity when a host
// joins a cluster or a sharded deployment.
void add_group(Figures& figures, const api::Core& core, const std::string& cluster_id) {
  const book::SlotHead head = book::SlotTable(core.store).head();
  figures.add("group_info", "Always 1. The labels name this host's cluster and group", 1,
              {{"cluster_id", cluster_id},
               {"group_id", head.is_member() ? std::to_string(head.group) : ""}});
}

struct GatewayMetric {
  const char *field, *name, *help;  // the field is that of the gateway's INFO
};

constexpr GatewayMetric kGatewayMetrics[] = {
    {"connected_clients", "gateway_clients", "Open connections of a gateway"},
    {"maxclients", "gateway_clients_max", "Maximum number of connections of a gateway"},
    {"mem_clients_normal", "gateway_client_bytes",
     "Bytes of unfinished requests and unsent replies in a gateway"},
    {"total_connections_received", "gateway_connections_total",
     "Connections that a gateway has accepted"},
    {"rejected_connections", "gateway_refused_connections_total",
     "Connections that a gateway has refused because of gateway.max_clients or a quota"},
    {"evicted_clients", "gateway_evicted_clients_total",
     "Clients that a gateway has disconnected because of gateway.max_memory"},
    {"total_commands_processed", "gateway_requests_total", "Requests that a gateway has processed"},
    {"total_error_replies", "gateway_errors_total", "Error replies that a gateway has sent"},
    {"acl_access_denied_auth", "gateway_refused_logins_total", "Failed logins at a gateway"},
    {"casbook_refused_handshakes", "gateway_refused_handshakes_total",
     "TLS handshakes that have failed at a gateway"},
    {"casbook_delayed_requests", "gateway_delayed_requests_total",
     "Requests that a gateway has delayed because of their user's rate"},
    {"casbook_shed_requests", "gateway_shed_requests_total",
     "Requests that a gateway has refused because they could not start in time"},
    {"casbook_confirmation_rounds", "gateway_confirmation_rounds_total",
     "Times that a gateway had a majority confirm the leader"},
    {"casbook_crossings_open", "gateway_crossings_open",
     "Payments to other groups that are unfinished, on the leader"},
    {"casbook_oldest_crossing_seconds", "gateway_oldest_crossing_seconds",
     "Age of the oldest unfinished payment to another group, on the leader"},
    {"casbook_groups_unavailable", "gateway_groups_unavailable",
     "Other groups to which a gateway refuses payments because it cannot reach them"},
    {"casbook_slots_to_move", "gateway_slots_to_move",
     "Slots that the group still has to give to other groups, on the leader"},
    {"casbook_move_failing", "gateway_move_failing",
     "1 while the attempts to move slots fail, otherwise 0"},
};

void add_gateways(Figures& figures, const std::vector<GatewayStatus>& gateways) {
  figures.add("gateways", "Gateways of the book that are running on this host", gateways.size());
  for (const GatewayMetric& metric : kGatewayMetrics)
    for (const GatewayStatus& gateway : gateways)
      figures.add(metric.name, metric.help, gateway.get(metric.field), {{"gateway", gateway.name}});
  for (const GatewayStatus& gateway : gateways)
    if (const auto seconds_left = count_certificate_seconds_left(gateway))
      figures.add("gateway_certificate_left_seconds",
                  "Time until the TLS certificate of a gateway expires", *seconds_left,
                  {{"gateway", gateway.name}});
}

}  // namespace

std::string format_metrics(const std::string& book, const std::shared_ptr<api::Core>& core,
                           const PageContext& context) {
  Figures figures(book);
  figures.add("build_info", "Always 1. The label is the daemon's release", 1,
              {{"version", CASBOOK_VERSION}});
  add_troubles(figures);
  add_gateways(figures, context.gateways);
  if (!core) return figures.text();
  add_group(figures, *core, context.cluster_id);
  figures.add("disk_full_seconds",
              "Estimated time until the book's history fills its disk, and at most a year",
              read_published_disk_forecast().count());
  const BookActivity activity = BookAccess::wrap(core).activity();
  const arena::Mapping& mapping = *core->mapping;
  add_activity(figures, activity);
  figures.add_durations("payment_seconds",
                        "Time to commit a payment in memory, for a sample of payments",
                        arena::read_durations(mapping.commit_times().pay, arena::kCommitTimeUnit));
  add_lease_holders(figures, *core, context.is_logged_in);
  add_limits(figures, *core, activity);
  add_id_runs(figures, *core);
  add_positions(figures, activity);
  add_journal(figures, api::read_journal_status(*core, activity.followers), mapping.journal());
  if (!activity.cluster.clustered) return figures.text();
  add_cluster(figures, activity.cluster);
  return figures.text();
}

}  // namespace casbook::daemon
