#include "daemon/cluster/majority_loss.h"

#include <algorithm>

#include "base/error.h"
#include "daemon/cluster/founding.h"
#include "daemon/cluster/node_ground.h"
#include "journal/configuration_file.h"
#include "journal/restore_terms.h"
#include "journal/segment_records.h"
#include "maintenance/rebuild/divergence.h"
#include "maintenance/rebuild/opening.h"
#include "transport/key_file.h"

namespace casbook::daemon {

namespace {

constexpr std::chrono::milliseconds kMemberTimeout{3'000};

struct LocalJournal {
  journal::JournalState state;
  journal::BookShape shape{};
  journal::JournalEnd end;
  raft::Configuration members;  // the latest configuration in its log
  Position last;
  int64_t last_time_ms = 0;
};

void note_entry(const journal::Entry& entry, LocalJournal& own) {
  if (entry.header.type == static_cast<uint8_t>(journal::EntryType::change))
    if (auto members = raft::decode_configuration(entry.body)) own.members = *members;
  journal::for_each_record(entry, [&](std::span<const uint64_t> words) {
    own.last = {words[2]};
    own.last_time_ms = std::max(own.last_time_ms, static_cast<int64_t>(words[3]));
  });
}

Result<LocalJournal> read_own_disk(const ClusterConfig& cluster, const journal::Storage& storage) {
  if (!cluster.is_set())
    return base::bad_argument("cluster: expected this node's [cluster] table in the configuration");
  const auto state = journal::read_state(storage);
  if (!state) return state.error();
  if (auto own = expect_journal_of(cluster, storage, *state); !own) return own.error();
  if (auto current = expect_not_superseded(storage); !current) return current.error();
  auto segments = journal::list_segments(storage, state->journal_id);
  if (!segments) return segments.error();
  if (segments->empty())
    return base::error_of(
        Code::book_missing,
        storage.describe() + " contains no log, because this node never joined the cluster");
  LocalJournal own{
      .state = *state, .shape = segments->back().header.shape, .members = {cluster.nodes}};
  if (const auto kept = journal::read_configuration(storage))
    if (auto members = raft::decode_configuration(kept->body)) own.members = *members;
  if (const auto names = journal::list_checkpoints(storage); names && !names->empty())
    own.last = *journal::checkpoint_position(names->front());
  journal::EntryReader reader(storage, std::move(*segments));
  for (;;) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    note_entry(**entry, own);
  }
  own.end = reader.end();
  return own;
}

MemberLog ask_member(const raft::Server& server, const LocalJournal& own,
                     const transport::ClusterKeys& keys) {
  if (server.id == own.state.node) return {server, own.end.term, own.end.index};
  // A daemon that is frozen, or too busy to answer, is not gone and may have a longer log.
  const ChannelOptions channel{.handshake_time = kMemberTimeout};
  // Nor does a failure of the name service show that a host is gone.
  if (auto reached = CatchUpChannel::reach(server.address, channel); !reached)
    return {.server = server,
            .error = reached.error(),
            .is_gone = reached.error().code != Code::wait_timeout};
  const auto offer = peek_at_copy(
      keys, {.address = server.address,
             .name = {.cluster = own.state.cluster, .client = own.state.node, .server = server.id},
             .request = {.shape = digest_of(own.shape), .storage_id = own.state.storage_id},
             .channel = channel});
  if (!offer) return {.server = server, .error = offer.error()};
  return {server, offer->end_term, offer->end_index};
}

std::string find_objection(const std::vector<MemberLog>& members, const LocalJournal& own) {
  uint32_t voters = 0;
  MemberLog most{.term = own.end.term, .index = own.end.index};
  for (const MemberLog& member : members) {
    if (member.error && member.error->code == Code::wait_timeout)
      return "node " + std::to_string(member.server.id) + " may be running (" +
             member.error->detail + "). Repair the name service, or add the name to /etc/hosts";
    if (member.error && !member.is_gone)
      return "node " + std::to_string(member.server.id) +
             " is running but did not report its log (" + member.error->detail +
             "). If the cluster is working there, join it. Otherwise stop that daemon";
    voters += !member.error && member.server.is_voter();
    if (std::tie(member.term, member.index) > std::tie(most.term, most.index)) most = member;
  }
  if (2 * voters > own.members.voters())
    return "a majority of the voters is available, so the cluster can continue without a recovery. "
           "If one of them runs on an empty or older disk, stop it first";
  if (most.server.id == 0) return {};
  return "node " + std::to_string(most.server.id) +
         " has the most recent log. Run this command on that host";
}

Result<RecoverySurvey> ask_members(const ClusterConfig& cluster, const LocalJournal& own) {
  const auto keys = transport::read_keys(cluster.key_file);
  if (!keys) return keys.error();
  RecoverySurvey survey{.last = own.last, .last_time_ms = own.last_time_ms};
  for (const raft::Server& server : own.members.servers)
    survey.members.push_back(ask_member(server, own, *keys));
  survey.objection = find_objection(survey.members, own);
  return survey;
}

// Rewrites the log's tail, which a daemon may have left unsynced, and returns the end of the log.
Result<journal::JournalEnd> sync_tail(const Config& config, journal::Storage& storage,
                                      const LocalJournal& own) {
  const auto log = raft::Log::open(storage, own.state.journal_id, own.shape, {},
                                   {.appender = {.segment_bytes = config.journal.segment_bytes}});
  if (!log) return log.error();
  return (*log)->appender().end();
}

}  // namespace

Result<RecoverySurvey> survey_cluster(const Config& config) {
  const auto storage = journal::DirectoryStorage::observe(config.journal.directory);
  if (!storage) return storage.error();
  const auto own = read_own_disk(config.cluster, **storage);
  if (!own) return own.error();
  return ask_members(config.cluster, *own);
}

Result<RecoverySurvey> recover_cluster(const Config& config) {
  const auto locked = lock_own_journal(config.journal.directory);
  if (!locked) return locked.error();
  journal::Storage& storage = *locked->storage;
  const auto own = read_own_disk(config.cluster, storage);
  if (!own) return own.error();
  auto survey = ask_members(config.cluster, *own);
  if (!survey) return survey;
  if (!survey->objection.empty()) return base::bad_argument(survey->objection);
  if (auto sound = expect_no_divergent_record(storage, config.create.directory); !sound)
    return sound.error();
  const auto end = sync_tail(config, storage, *own);
  if (!end) return end.error();
  ClusterBootstrap founding{.state = own->state, .end = *end, .shape = own->shape};
  // Fencing tokens must exceed those of any term that the lost majority opened without this disk.
  founding.state.reserved_term =
      journal::last_term_to_skip(own->last.term(), founding.state.reserved_term + kTermStarts / 2);
  founding.shape.mark_restored(own->last.value, founding.state.reserved_term);
  // The daemon tries again, and reports a failure.
  (void)!journal::RestoreNote(storage.describe(), own->shape)
      .raise_to(founding.state.reserved_term);
  founding.shape.founding_digest = make_successor_digest(digest_of(own->shape));
  if (auto founded = bootstrap_cluster(storage, config.cluster, founding); !founded)
    return founded.error();
  return survey;
}

}  // namespace casbook::daemon
