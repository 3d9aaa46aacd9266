#include "daemon/cluster/founding.h"

#include <algorithm>

#include "base/error.h"
#include "base/hash.h"
#include "daemon/cluster/member_commands.h"
#include "journal/configuration_file.h"
#include "journal/installation.h"
#include "journal/prefixed_storage.h"
#include "journal/restore_terms.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/introduction.h"
#include "maintenance/rebuild/build_arena.h"
#include "maintenance/rebuild/hosted_arena.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// The other 40 bits of a successor's digest name its predecessor. These tell two successors apart.
constexpr uint64_t kSuccessorOwnBits = (1 << 24) - 1;

uint64_t name_of_predecessor(uint64_t former) {
  return base::hash_bytes(&former, sizeof former) & ~kSuccessorOwnBits;
}

raft::Configuration founders_of(const ClusterConfig& cluster, raft::ServerRole role_of_others) {
  raft::Configuration members{cluster.nodes};
  std::ranges::sort(members.servers, {}, &raft::Server::id);
  for (raft::Server& server : members.servers)
    if (server.id != cluster.node) server.role = role_of_others;
  return members;
}

Error superseded(const journal::Storage& storage) {
  return base::error_of(
      Code::foreign_journal,
      "the cluster was recovered without " + storage.describe() +
          ", which may contain payments that the cluster lacks. Move the directory away and keep "
          "it, run `casbook destroy` on the book, and start the daemon with join = true");
}

}  // namespace

Result<void> bootstrap_cluster(journal::Storage& storage, const ClusterConfig& cluster,
                               const ClusterBootstrap& founding) {
  const raft::Configuration members = founders_of(cluster, founding.role_of_others);
  if (auto sound = raft::check(members); !sound) return sound;
  const uint64_t id = founding.state.journal_id, term = founding.entry_term();
  if (founding.state.reserved_term + 1 >= kTermMax) return journal::no_term_left();
  const journal::KeptConfiguration kept{id, founding.end.index + 1, term, encode(members)};
  journal::WrittenAgain first{.entries = {{.index = kept.index,
                                           .first_lsn = founding.end.next_lsn,
                                           .term = static_cast<uint16_t>(term),
                                           .type = journal::EntryType::change,
                                           .body = kept.body}}};
  journal::JournalEnd end = founding.end;
  const journal::AppenderOptions options{.segment_bytes = journal::kSegmentBytesMin,
                                         .buffers = 1,
                                         .segments_before = std::exchange(end.segment, 0)};
  journal::PrefixedStorage incoming(storage, journal::kIncomingPrefix);
  if (auto made = journal::Appender::open(incoming, id, founding.shape, end, options, &first);
      !made)
    return made.error();
  if (auto written = journal::write_configuration(incoming, kept); !written) return written;
  const journal::JournalState state{.journal_id = id,
                                    .reserved_term = founding.state.reserved_term,
                                    .cluster = cluster_number(cluster),
                                    .node = cluster.node,
                                    .storage_id = random_number()};
  if (auto written = journal::write_state(incoming, state); !written) return written;
  base::fault_point(base::FaultPoint::copy_whole);  // I0
  if (auto installed = journal::install(storage, journal::kFounding); !installed) return installed;
  log_event(Severity::info, "group_founded",
            {{"cluster", cluster.id}, {"lsn", end.next_lsn - 1}, {"members", text_of(members)}});
  return {};
}

Result<void> expect_founder_on_backup(const ClusterConfig& cluster,
                                      const journal::Storage& storage) {
  if (!cluster.is_joining) return {};
  return base::bad_argument("cluster.join: expected an empty journal.directory, but " +
                            storage.describe() +
                            " contains a restored book. Empty the directory to join a cluster, or "
                            "set join = false to start a new cluster from that book");
}

Result<void> found_on_backup(journal::Storage& storage, const Config& config,
                             const journal::JournalState& state) {
  if (auto founder = expect_founder_on_backup(config.cluster, storage); !founder) return founder;
  const auto wanted = plan_book(config);
  if (!wanted) return wanted.error();
  const auto source = find_source(storage, state.journal_id, *wanted);
  if (!source) return source.error();
  if (auto sound = expect_recoverable(storage, *source); !sound) return sound;
  const journal::CheckpointHeader& backup = source->header;
  const Position position{backup.position};
  // Raft's log has a base only from index 1 and term 1 on.
  ClusterBootstrap founding{.state = state,
                            .end = {.index = std::max<uint64_t>(backup.index, 1),
                                    .term = std::max<uint64_t>(position.term(), 1),
                                    .next_lsn = position.lsn() + 1},
                            .shape = backup.shape,
                            .role_of_others = raft::ServerRole::voter};
  const auto members = encode(founders_of(config.cluster, founding.role_of_others));
  const uint64_t same[] = {journal::digest_cell_layout(backup.shape.header),
                           backup.shape.founding_digest,
                           backup.position,
                           backup.index,
                           founding.entry_term(),
                           base::hash_bytes(members.data(), members.size())};
  founding.shape.founding_digest = base::hash_bytes(same, sizeof same) | 1;
  return bootstrap_cluster(storage, config.cluster, founding);
}

uint64_t make_successor_digest(uint64_t former) {
  return name_of_predecessor(former) | (random_number() & kSuccessorOwnBits) | 1;
}

bool is_successor_digest(uint64_t digest, uint64_t former) {
  return (digest & ~kSuccessorOwnBits) == name_of_predecessor(former);
}

Error mark_superseded(journal::Storage& storage) {
  // If the mark cannot be written, the node detects the successor again at its next start.
  if (storage.create(journal::kSupersededName)) (void)!storage.sync_directory();
  return superseded(storage);
}

Result<void> expect_not_superseded(const journal::Storage& storage) {
  const auto mark = storage.open(journal::kSupersededName, journal::Storage::Access::read);
  if (mark) return superseded(storage);
  return mark.error().code == Code::book_missing ? Result<void>() : mark.error();
}

}  // namespace casbook::daemon
