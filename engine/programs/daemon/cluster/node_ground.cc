#include "daemon/cluster/node_ground.h"

#include <algorithm>

#include "daemon/cluster/founding.h"
#include "journal/entry_reader.h"
#include "journal/restore_terms.h"
#include "log/durable.h"
#include "maintenance/host/bind_address.h"
#include "maintenance/host/introduction.h"
#include "maintenance/host/troubles.h"
#include "maintenance/rebuild/opening.h"
#include "support/service_manager.h"
#include "transport/disk_runs.h"

namespace casbook::daemon {

using raft::Log;

namespace {

bool is_restored(const journal::Storage& storage, const journal::JournalState& state) {
  if (state.journal_id == 0 || state.cluster != 0) return false;
  const auto segments = journal::list_segments(storage, state.journal_id);
  return segments && segments->empty();
}

// Gives an empty or restored directory this node's identity.
Result<journal::JournalState> open_state(const Config& config, journal::Storage& storage) {
  const ClusterConfig& cluster = config.cluster;
  auto state = open_journal(storage);
  if (!state) return state;
  if (is_restored(storage, *state)) {
    if (auto founded = found_on_backup(storage, config, *state); !founded) return founded.error();
    return journal::read_state(storage);
  }
  if (auto current = expect_not_superseded(storage); !current) return current.error();
  if (state->journal_id == 0)
    *state = {.journal_id = journal_id_of(cluster),
              .reserved_term = 1,
              .cluster = cluster_number(cluster),
              .node = cluster.node};
  if (auto own = expect_journal_of(cluster, storage, *state); !own) return own.error();
  if (state->storage_id != 0) return state;
  state->storage_id = random_number();
  if (auto written = journal::write_state(storage, *state); !written) return written.error();
  return state;
}

// The shape that segments bear: of the journal as it is, or of the book that it begins with.
Result<journal::BookShape> find_shape(Ground& ground, journal::Storage& storage, bool& has_book) {
  auto segments = journal::list_segments(storage, ground.state.journal_id);
  if (!segments) return segments.error();
  if (!segments->empty()) return segments->back().header.shape;
  if (!has_book)
    if (auto made = ground.arena->rebuild({}); !made) return made.error();
  has_book = true;
  return ground.arena->served()->shape();
}

// A host that has joined a restored or recovered cluster has not written the note itself.
void note_skipped_terms(const journal::Storage& storage, const journal::BookShape& shape) {
  if (!shape.is_restored()) return;
  const auto noted = journal::RestoreNote(storage.describe(), shape).raise_to(shape.restored_term);
  if (noted) return;
  log_event(Severity::warn, "restore_not_noted",
            {{"error", noted.error().message()},
             {"hint", "a later restore on this host can repeat fencing tokens of this cluster"}});
}

// A follower's arena holds what was committed, so its log has it.
bool fits_log(const ServedArena& arena, const Log& log, const journal::BookShape& shape) {
  const Position position = arena.position();
  // A node that joins makes its empty book before it knows the group's shape.
  if (position.value == 0 && journal::digest_cell_layout(arena.shape().header) != digest_of(shape))
    return false;
  return log.holds(position) && !log.begins_behind(position.lsn() + 1);
}

}  // namespace

raft::Configuration configuration_of(const ClusterConfig& cluster) {
  raft::Configuration configuration{cluster.nodes};
  // Who joins is no member until the others say so.
  if (cluster.is_joining)
    std::erase_if(configuration.servers,
                  [&](const auto& server) { return server.id == cluster.node; });
  std::sort(configuration.servers.begin(), configuration.servers.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  return configuration;
}

Result<Ground> find_ground(const Config& config, journal::Storage& storage) {
  Ground ground;
  auto state = open_state(config, storage);
  if (!state) return state.error();
  ground.state = *state;
  ground.arena = std::make_unique<HostedArena>(config, storage, ground.state);
  auto attached = ground.arena->attach();
  if (!attached) return attached.error();
  bool has_book = *attached;
  auto shape = find_shape(ground, storage, has_book);
  if (!shape) return shape.error();
  const auto first =
      config.cluster.is_joining ? raft::Configuration{} : configuration_of(config.cluster);
  const auto arena = ground.arena->served();
  const raft::LogStart start{
      .committed_index = transport::DiskRuns::read_committed_index(storage, ground.state),
      .applied_lsn = arena ? log::durable_position(arena->store()).lsn() : 0,
      .kept_bytes = config.cluster.lag_soft_bytes};
  auto log = Log::open(storage, ground.state.journal_id, *shape, first,
                       {.appender = {.segment_bytes = config.journal.segment_bytes},
                        .refuses_torn_tail = true,
                        .start = start});
  if (!log) return log.error();
  ground.log = std::move(*log);
  ground.shape = *shape;
  note_skipped_terms(storage, *shape);
  ground.is_quarantined = has_book && arena->is_quarantined();
  ground.needs_rebuild =
      !has_book || (!ground.is_quarantined && !fits_log(*arena, *ground.log, *shape));
  ground.applied = ground.needs_rebuild ? 0 : ground.log->applied_index(ground.arena->end_lsn());
  if (auto served = ground.arena->serve_until_rebuilt(*ground.log); !served) return served.error();
  return ground;
}

Result<std::unique_ptr<transport::UdpNetwork>> open_network(const ClusterConfig& cluster) {
  transport::UdpOptions options;
  options.address = find_bind_address(cluster)->text();
  for (const raft::Server& server : cluster.nodes)
    if (server.id != cluster.node) options.peers.push_back({server.id, server.address});
  options.is_multicast = cluster.is_multicast;
  options.group = cluster.group;
  options.interface = cluster.interface;
  options.mtu = static_cast<uint32_t>(cluster.mtu);
  options.limits = daemon_limits();
  return transport::UdpNetwork::open(options);
}

Result<std::optional<Left>> join_if_new(const Config& config, journal::Storage& storage,
                                        const transport::ClusterKeys& keys,
                                        const StopSignal& stop) {
  if (!config.cluster.is_joining) return std::optional<Left>();
  auto state = open_state(config, storage);
  if (!state) return state.error();
  auto segments = journal::list_segments(storage, 0);
  if (!segments) return segments.error();
  if (!segments->empty()) return std::optional<Left>();
  notify_ready();  // it waits for an operator now, and must not hold up the boot
  notify_status("waiting for a copy of the book");
  {
    // An empty book, for readers to find meanwhile.
    HostedArena arena(config, storage, *state);
    auto attached = arena.attach();
    if (!attached) return attached.error();
    // One from before may be of another history: it is replaced behind the copy.
    if (*attached)
      replicate::announce_role(arena.served()->store(), arena::ReplicaRole::sealed);
    else if (auto made = arena.rebuild({}); !made)
      return made.error();
  }
  const auto request = plan_group_book(config);
  if (!request) return request.error();
  const auto shape = journal::shape_of(*request);
  if (!shape) return shape.error();
  const auto left = join_cluster(config.cluster, config.journal.segment_bytes, keys,
                                 {&storage, *state, *shape}, stop);
  if (!left) return left.error();
  return std::optional(*left);
}

}  // namespace casbook::daemon
