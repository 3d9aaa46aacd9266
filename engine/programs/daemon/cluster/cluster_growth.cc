#include "daemon/cluster/cluster_growth.h"

#include <filesystem>
#include <thread>

#include <casbook/session.h>

#include "api/book_impl.h"
#include "base/error.h"
#include "daemon/cluster/founding.h"
#include "daemon/cluster/node_ground.h"
#include "daemon/serving/resize_request.h"
#include "journal/entry_reader.h"
#include "log/durable.h"
#include "maintenance/host/bind_address.h"
#include "maintenance/host/introduction.h"
#include "maintenance/host/start_check.h"
#include "maintenance/rebuild/build_arena.h"
#include "raft/libraft.h"
#include "transport/key_file.h"

namespace casbook::daemon {

using base::bad_argument;
using base::error_of;
using std::chrono::milliseconds;

namespace {

constexpr milliseconds kAskAgain{10}, kAnswerGrace{2'000};
constexpr milliseconds kFoundingTimeout = std::chrono::minutes(10);

bool has_book(const Config& config) {
  const auto storage = journal::DirectoryStorage::at(config.journal.directory);
  const auto segments = journal::list_segments(storage, 0);
  return segments && !segments->empty();
}

// The founder may have join = true too, which keeps it from founding an empty cluster if its
// journal is missing.
Result<void> expect_founder(const Config& config) {
  const ClusterConfig& cluster = config.cluster;
  // The daemon checks this too, because the command that asks it may be of another build.
  if (auto linked = raft::expect_libraft(); !linked) return linked;
  if (!cluster.is_set())
    return bad_argument(
        "cluster: expected a [cluster] table with id, node, nodes and key_file in the "
        "configuration");
  if (!cluster.is_joining || has_book(config)) return {};
  return bad_argument("journal.directory: expected the book's journal in " +
                      config.journal.directory + ". Run this on the host that has the book");
}

Result<void> try_key_and_addresses(const ClusterConfig& cluster) {
  const auto keys = transport::read_keys(cluster.key_file);
  if (!keys) return keys.error();
  if (auto network = open_network(cluster); !network) return network.error();
  // The trial server has no cluster number, so it serves no copies.
  const auto server =
      CatchUpServer::open({.address = find_bind_address(cluster)->text()}, *keys, {});
  return server ? Result<void>() : server.error();
}

Result<void> grow_without_daemon(const Config& config) {
  auto locked = lock_own_journal(config.journal.directory);
  if (!locked) return locked.error();
  journal::DirectoryStorage& storage = *locked->storage;
  if (locked->state.cluster != 0) return expect_journal_of(config.cluster, storage, locked->state);
  if (auto admitted = admit_journal(config); !admitted) return admitted;
  auto opened = open_alone(config, storage);
  if (!opened) return opened.error();
  auto grown = expect_able_to_grow(config, storage, *opened->arena);
  if (grown) {
    seal_for_growth(*opened->arena);
    grown = found_on_own_book(storage, config.cluster, *opened);
  }
  if (opened->is_adopted) return grown;
  opened->arena->shut();
  opened->arena->publish_state(arena::JournalState::stopped);
  return grown;
}

Result<void> ask_daemon_to_grow(const Config& config, const std::string& file,
                                const std::string& socket) {
  auto core = api::open_core(config.create.directory, config.book, arena::Access::read_write);
  if (!core) return core.error();
  if ((*core)->store.is_replicated()) return {};
  std::error_code ignored;
  Json request{{"command", "try_to_grow"}, {"config", std::filesystem::absolute(file, ignored)}};
  if (auto able = ask_daemon(socket, request, kFoundingTimeout.count()); !able) return able.error();
  // Payments pause while the node reads its log back to the second-newest checkpoint, so take two.
  for (int i = 0; i < 2; ++i)
    if (auto taken = BookAccess::wrap(*core).request_checkpoint(kFoundingTimeout); !taken)
      return taken.error();
  request["command"] = "grow";
  const auto founded = ask_daemon(socket, request, kFoundingTimeout.count());
  return founded ? Result<void>() : founded.error();
}

// Retries while the daemon is reopening the book or has not been elected yet.
Result<Json> await_vote(const std::string& socket, uint64_t node, int64_t until_ns) {
  for (;; std::this_thread::sleep_for(kAskAgain)) {
    const int64_t left_ms = std::max<int64_t>(until_ns - base::monotonic_ns(), 0) / base::kNsPerMs;
    auto answer =
        ask_daemon(socket, {{"command", "promote"}, {"id", node}, {"timeout_ms", left_ms}},
                   left_ms + kAnswerGrace.count());
    if (answer || answer.error().code == Code::bad_argument) return answer;
    if (base::monotonic_ns() < until_ns) continue;
    return error_of(Code::wait_timeout,
                    "the book now belongs to a cluster, but node " + std::to_string(node) +
                        " is not confirmed as a voter yet (" + answer.error().detail +
                        "). It joins automatically when its daemon starts with join = true and an "
                        "empty journal directory");
  }
}

}  // namespace

Result<Json> grow(const std::string& config_file, milliseconds timeout) {
  const auto config = read_config(config_file);
  if (!config) return config.error();
  if (auto founder = expect_founder(*config); !founder) return founder.error();
  const auto socket = control_path(config->create.directory, config->book);
  if (!socket) return socket.error();
  if (auto served = arena::is_served(config->create.directory, config->book); !served || !*served) {
    if (auto grown = grow_without_daemon(*config); !grown) return grown.error();
    return Json();
  }
  if (auto grown = ask_daemon_to_grow(*config, config_file, *socket); !grown) return grown.error();
  const milliseconds wait = std::min<milliseconds>(timeout, std::chrono::hours(24));
  const int64_t until_ns = base::monotonic_ns() + wait.count() * base::kNsPerMs;
  Result<Json> answer = Json();
  for (const raft::Server& server : config->cluster.nodes)
    if (answer && server.id != config->cluster.node)
      answer = await_vote(*socket, server.id, until_ns);
  return answer;
}

Result<void> expect_able_to_grow(const Config& next, const journal::Storage& storage,
                                 const ServedArena& arena) {
  if (auto founder = expect_founder(next); !founder) return founder;
  std::error_code ignored;
  if (!std::filesystem::equivalent(next.journal.directory, storage.describe(), ignored))
    return bad_argument("journal.directory: expected " + storage.describe() +
                        ", which contains the book's journal, got " + next.journal.directory);
  if (!log::is_journaled(arena.store()))
    return error_of(Code::not_served,
                    "the book has no complete journal yet. Start its daemon, and wait until it "
                    "logs event=serving");
  if (arena.is_quarantined()) return Code::quarantined;
  if (arena.mapping().journal().state.load_relaxed() ==  // if stale, the founding fails later
      static_cast<uint64_t>(arena::JournalState::no_space))
    return error_of(Code::no_space, "free some disk space for " + storage.describe() + " first");
  if (arena.mapping().geometry().records < kClusterRecordsMin)
    return bad_argument(
        "records: expected at least " + std::to_string(kClusterRecordsMin) +
        " in a cluster. Enlarge the record ring with `casbook resize --records` first");
  Book book = BookAccess::wrap(arena.core());
  const auto applier = book.open_session(), upkeep = book.open_session();
  if (!applier || !upkeep)
    return error_of(Code::sessions_full, "the daemon of a cluster node needs two free sessions");
  return try_key_and_addresses(next.cluster);
}

void seal_for_growth(const ServedArena& arena) {
  replicate::announce_role(arena.store(), arena::ReplicaRole::sealed);
  arena.shut();
}

Result<void> found_on_own_book(journal::Storage& storage, const ClusterConfig& cluster,
                               Opened& opened) {
  ServedArena& arena = *opened.arena;
  if (auto synced = journal_all_records(arena.store(), *opened.appender, arena.follower()); !synced)
    return synced;
  // A cluster could not lift the quarantine.
  if (arena.is_quarantined()) return Code::quarantined;
  ClusterBootstrap founding{
      .state = opened.state, .end = opened.appender->end(), .shape = arena.shape()};
  founding.shape.founding_digest = random_number();
  // The journal has every record of the arena, so the node can keep using the arena.
  replicate::announce_role(arena.store(), arena::ReplicaRole::following);
  return bootstrap_cluster(storage, cluster, founding);
}

}  // namespace casbook::daemon
