#include "daemon/cluster/cluster_history.h"

#include <algorithm>

#include "base/clock.h"
#include "base/error.h"
#include "daemon/cluster/history_rules.h"
#include "history/archive.h"
#include "history/retention.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kFetchPauseNsMin = 200 * base::kNsPerMs;
constexpr int64_t kFetchPauseNsMax = 10'000 * base::kNsPerMs;
constexpr int64_t kGapSearchRestNs = 60'000 * base::kNsPerMs;
constexpr std::chrono::seconds kHistoryHandshakeTime{2};

Error describe_silence(const std::vector<HistorySource>& sources) {
  std::string silent;
  for (const HistorySource& source : sources)
    if (!source.stored_ranges)
      silent += (silent.empty() ? "node " : ", node ") + std::to_string(source.peer.id);
  return base::error_of(Code::past_missing, "the rest may be on a host that is down: " + silent +
                                                ". Start or remove it");
}

}  // namespace

void report_incomplete_history(const std::string& obstacle) {
  raise_trouble({.name = "history_incomplete",
                 .severity = Severity::warn,
                 .text = "this host lacks a part of the history, and is fetching it from the other "
                         "hosts. Until then, statements and refunds of old payments can fail here" +
                         (obstacle.empty() ? "" : ". It has to retry, because " + obstacle)});
}

void ClusterHistory::look(const replicate::Node& node, const raft::Log& log,
                          const ServedArena* served) {
  const std::lock_guard lock(mutex_);
  members_ = node.rules().configuration().servers;
  for (raft::Server& member : members_)
    if (std::string in_use = node.transport().address_of(member.id); !in_use.empty())
      member.address = std::move(in_use);
  const uint64_t index = std::min(node.rules().commit_index(), log.persisted_index());
  if (index > log.base_index()) own_.committed = std::max(own_.committed, log.position_at(index));
  // A sealed book may be a stand-in, which has another lineage.
  if (!served || node.standing() == replicate::Standing::sealed) return;
  // Relaxed: it is only an estimate.
  checkpoint_bytes_ = served->mapping().journal().checkpoint_bytes.load_relaxed();
  if (job_.is_running() || members_.empty()) return;
  if (members_ == members_of_round_ && base::monotonic_ns() < next_round_ns_) return;
  members_of_round_ = members_;
  job_.begin([this, lineage = history::Lineage(served->store())] { run_round(lineage); });
}

OwnHistory ClusterHistory::describe_own() const {
  const std::lock_guard lock(mutex_);
  return own_;
}

std::vector<raft::Server> ClusterHistory::list_members() const {
  const std::lock_guard lock(mutex_);
  return members_;
}

// The history must not take the space that payments need.
uint64_t ClusterHistory::count_reserved_bytes() const {
  const std::lock_guard lock(mutex_);
  return 2 * (config_.journal.segment_bytes + checkpoint_bytes_);
}

RepairPeer ClusterHistory::address(const raft::Server& host, const MustStop& must_stop) const {
  if (host.id != config_.cluster.node) {
    CatchUpQuestion question = catch_up_.address_peer(host, must_stop);
    question.channel.handshake_time = kHistoryHandshakeTime;
    return address_repair_peer(catch_up_, question);
  }
  RepairPeer self;
  self.id = host.id;
  self.fetch = [this, must_stop](const RepairRequest& request, const history::MessageSink& sink) {
    RepairSource source{.storage = *catch_up_.node().storage, .history = describe_own()};
    if (request.kind == RepairRequest::Kind::stored_ranges)
      return answer_repair(source, request, sink);
    // Only the scrub asks its own host for records, and it knows of the damage.
    source.history.suspect = {};
    return answer_repair(source, request, [&](std::span<const std::byte> message) {
      return must_stop() ? Code::wait_cancelled : sink(message);
    });
  };
  return self;
}

Result<history::StoredRanges> ClusterHistory::ask(const raft::Server& host,
                                                  const MustStop& must_stop) const {
  return ask_for_stored_ranges(address(host, must_stop));
}

std::vector<HistorySource> ClusterHistory::ask_other_members(const MustStop& must_stop) const {
  std::vector<HistorySource> sources;
  for (const raft::Server& member : list_members()) {
    if (member.id == config_.cluster.node) continue;
    sources.push_back({address(member, must_stop)});
    if (auto stored_ranges = ask_for_stored_ranges(sources.back().peer))
      sources.back().stored_ranges = std::move(*stored_ranges);
  }
  return sources;
}

PeerRepairs ClusterHistory::offer_repairs() {
  PeerRepairs repairs;
  repairs.repair_entry = [this](const journal::JournalEnd& after, const MustStop& must_stop) {
    const CatchUp::Node& node = catch_up_.node();
    return repair_entry_from_peers(address_repair_peers(catch_up_, must_stop), *node.storage,
                                   node.state.journal_id, after);
  };
  repairs.repair_history = std::bind_front(&ClusterHistory::repair, this);
  repairs.gather_history = std::bind_front(&ClusterHistory::gather, this);
  repairs.note_damaged_history = [this](history::RangeSet damaged) {
    const std::lock_guard lock(mutex_);
    own_.damaged = std::move(damaged);
  };
  return repairs;
}

// This host is the last source, because its copy may be sound where the others are damaged.
Result<void> ClusterHistory::repair(const DamagedHistory& damaged,
                                    const MustStop& must_stop) const {
  const auto archive = journal::DirectoryStorage::open(damaged.directory);
  if (!archive) return archive.error();
  std::vector<HistorySource> sources = ask_other_members(must_stop);
  sources.push_back({address({config_.cluster.node, ""}, must_stop),
                     history::StoredRanges{.held = {damaged.records}}});
  const history::Lineage lineage(damaged.book);
  const HistoryFetch fetch{**archive, lineage, sources, journal::kReceivedPrefix};
  return damaged.file ? replace_archive_file(fetch, *damaged.file)
                      : fill_gap(fetch, damaged.records);
}

Result<void> ClusterHistory::gather(const commit::Store& book, const MustStop& must_stop) {
  Error starting = base::error_of(Code::past_missing, "a host does not know yet what is committed");
  if (describe_own().committed.value == 0) return starting;
  const auto own = ask({config_.cluster.node, ""}, must_stop);
  if (!own) return own.error();
  const history::RangeSet gaps = own->list_gaps();
  if (gaps.empty()) return {};
  // Such a host would offer less than it has.
  for (const HistorySource& source : ask_other_members(must_stop))
    if (source.stored_ranges && source.stored_ranges->committed_lsn < gaps.back().last)
      return starting;
  return complete(*own, history::Lineage(book), false);
}

void ClusterHistory::run_round(const history::Lineage& lineage) {
  const auto own = ask({config_.cluster.node, ""}, [] { return false; });
  const Result<void> done = own ? complete(*own, lineage, pause_ns_ == 0) : own.error();
  if (job_.must_stop()) return;
  if (done) clear_trouble("history_incomplete");
  // Other troubles report a history that cannot be listed.
  if (!done && own) report_incomplete_history(done.error().detail);
  pause_ns_ = done ? 0 : std::clamp(2 * pause_ns_, kFetchPauseNsMin, kFetchPauseNsMax);
  next_round_ns_ = base::monotonic_ns() + (done ? kGapSearchRestNs : pause_ns_);
}

// It also asks for absent records, because an operator may have put them back on one host.
Result<void> ClusterHistory::complete(const history::StoredRanges& own,
                                      const history::Lineage& lineage, bool is_first_try) {
  const std::lock_guard completing(completing_);
  const history::RangeSet gaps = own.list_gaps();
  if (gaps.empty() && own.absent.empty()) return {};
  const auto warn_unless_absent = [&](const history::RangeSet& absent) {
    if (is_first_try && !history::subtract_ranges(gaps, absent).empty())
      report_incomplete_history();
  };
  warn_unless_absent(own.absent);
  const auto sources = ask_other_members([this] { return job_.must_stop(); });
  MemberRanges others;
  for (const HistorySource& source : sources) others.push_back(source.stored_ranges);
  const history::RangeSet absent = find_absent_records(own, others);
  warn_unless_absent(absent);
  journal::Storage& journal = *catch_up_.node().storage;
  if (history::Retention drop{find_dropped_lsn(own, others)}; drop.dropped_lsn > own.dropped_lsn) {
    for (const auto& other : others)
      if (other && other->dropped_lsn == drop.dropped_lsn)
        drop.begins_ms = std::max(drop.begins_ms, other->begins_ms);
    if (auto marked = history::mark_dropped(journal.describe(), drop); !marked) return marked;
  }
  if (absent != own.absent) {
    if (auto written = history::write_absent_records(journal, absent); !written) return written;
    if (!absent.empty())
      log_event(Severity::info, "history_absent", {{"records", history::describe_ranges(absent)}});
  }
  history::RangeSet wanted = history::subtract_ranges(gaps, absent);
  if (wanted.empty()) return {};
  const auto archive = journal::DirectoryStorage::open(history::archive_path(journal.describe()));
  if (!archive) return archive.error();
  const HistoryFetch fetch{**archive, lineage, sources, "fetched.", count_reserved_bytes()};
  Result<void> done;
  for (const history::Range& gap : wanted)
    if (auto filled = fill_gap(fetch, gap); done) done = std::move(filled);
  for (const auto& other : others)
    if (other) wanted = history::subtract_ranges(wanted, other->held);
  return done && !wanted.empty() ? describe_silence(sources) : done;
}

}  // namespace casbook::daemon
