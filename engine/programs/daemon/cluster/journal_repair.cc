#include "daemon/cluster/journal_repair.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "arena/bad_block.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/probe.h"
#include "daemon/cluster/peer_repair.h"
#include "journal/configuration_file.h"
#include "journal/entry_scan.h"
#include "journal/tail_cut.h"
#include "maintenance/rebuild/build_arena.h"
#include "support/event_log.h"

namespace casbook::daemon {
namespace {

// Decides what a member of a cluster does with an unreadable entry at the end of its log.
//
// Its own disk cannot tell a torn write from damage to an entry that it has acknowledged, so the
// other hosts decide (node/PROTOCOL.md, section 24). Until then the entry stays on the disk, and
// every start finds it again.
struct TornTail {
  journal::JournalEnd after;  // the last sound entry
  uint64_t term = 0;          // 0 if the entry's header is damaged
  journal::OwnLog own;        // with the tail
  bool has_bad_block = false;
};

// What to do with a tail that cannot be repaired.
struct TailVerdict {
  enum class Action {
    cut,        // the entry was never committed, or no other voter has it
    overwrite,  // if it was committed, it is `entry`
    replace,    // a host may have it, and offers a copy that may be installed
    wait,
  };
  Action action = Action::wait;
  raft::LogEntry entry{};
};

// If a host neither lacks the entry nor has a candidate, it is not known what it has.
struct TailEvidence {
  bool lacks_entry = false;
  std::optional<raft::LogEntry> candidate;  // continues this log, and may be the unreadable entry
  bool may_replace_log = false;
};

// Every host counts as a voter if the journal does not name the members.
std::set<uint64_t> list_other_voters(const RepairPeers& peers, const journal::Storage& storage) {
  const auto kept = journal::read_configuration(storage);
  const auto members = kept ? raft::decode_configuration(kept->body) : kept.error();
  std::set<uint64_t> voters;
  for (const RepairPeer& peer : peers.hosts)
    if (!members || members->has_voter(peer.id)) voters.insert(peer.id);
  return voters;
}

Result<raft::LogEntry> fetch_entry(const RepairPeer& peer, uint64_t index) {
  Result<raft::LogEntry> entry = Code::damaged;
  const auto keep = [&](std::span<const std::byte> frame) -> Result<void> {
    const auto message = journal::decode_copy_message(frame);
    const auto* const copy = message ? std::get_if<journal::CopyEntry>(&*message) : nullptr;
    if (!copy || copy->index != index) return Code::damaged;
    entry = raft::LogEntry{.index = index,
                           .term = copy->term,
                           .type = copy->type,
                           .first_lsn = copy->first_lsn,
                           .count = copy->count,
                           .body = {copy->body.begin(), copy->body.end()}};
    return {};
  };
  if (auto fetched = peer.fetch({.index = index}, keep); !fetched) return fetched.error();
  return entry;
}

// Two logs that have the same term at one index are equal up to that index.
Result<bool> could_be_tail(const RepairPeer& peer, const raft::LogEntry& entry,
                           const TornTail& tail) {
  const journal::JournalEnd& after = tail.after;
  if (entry.first_lsn != after.next_lsn || entry.term < after.term ||
      entry.term > tail.own.last_term || (tail.term != 0 && entry.term != tail.term))
    return false;
  if (entry.term == after.term || after.index == 0) return true;
  const auto previous = fetch_entry(peer, after.index);
  if (!previous) return previous.error();
  return previous->term == after.term;
}

// The log's end is asked for first, because the host may receive the entry between the questions.
TailEvidence ask_about_tail(const RepairPeer& peer, const TornTail& tail) {
  TailEvidence evidence;
  const auto offer = peer.peek_at_copy();
  // A host that is being repaired refuses a copy with `damaged`, but knows its entries.
  if (!offer && offer.error().code != Code::damaged) return evidence;
  evidence.may_replace_log = offer && journal::may_install(offered_by(*offer), tail.own);
  const uint64_t index = tail.after.index + 1;
  auto entry = fetch_entry(peer, index);
  if (!entry) {
    evidence.lacks_entry =
        entry.error().reason == base::Reason::entry_absent && (!offer || offer->end_index < index);
  } else if (const auto fits = could_be_tail(peer, *entry, tail)) {
    evidence.lacks_entry = !*fits;
    if (*fits) evidence.candidate = std::move(*entry);
  }
  return evidence;
}

TailVerdict settle_on(std::optional<raft::LogEntry> candidate) {
  if (!candidate) return {TailVerdict::Action::cut};
  return {TailVerdict::Action::overwrite, std::move(*candidate)};
}

// Blocks while it asks the other hosts.
TailVerdict judge_torn_tail(const RepairPeers& peers, const journal::Storage& storage,
                            const TornTail& tail) {
  CASBOOK_ASSERT(tail.after.segment != 0);
  if (base::mutated(base::Mutant::damaged_tail_cut)) return {TailVerdict::Action::cut};
  std::set<uint64_t> unknown = list_other_voters(peers, storage);
  // A sole voter commits alone, and its disk may read the entry again later.
  if (unknown.empty() && tail.has_bad_block) return {TailVerdict::Action::replace};
  std::optional<raft::LogEntry> candidate;
  bool is_ambiguous = false;
  TailVerdict otherwise;
  for (const RepairPeer& peer : peers.hosts) {
    if ((unknown.empty() && !is_ambiguous) || peers.must_stop()) break;
    TailEvidence evidence = ask_about_tail(peer, tail);
    if (evidence.may_replace_log) otherwise.action = TailVerdict::Action::replace;
    if (!evidence.lacks_entry && !evidence.candidate) continue;
    // A log that could replace this one has every entry for which its acknowledgements count.
    if (evidence.may_replace_log) return settle_on(std::move(evidence.candidate));
    if (unknown.erase(peer.id) == 0 || !evidence.candidate) continue;
    is_ambiguous |= candidate && candidate->term != evidence.candidate->term;
    candidate = std::move(evidence.candidate);
  }
  return unknown.empty() && !is_ambiguous ? settle_on(std::move(candidate)) : otherwise;
}

journal::OwnLog bound_own_log(const journal::IntactLog& remains,
                              const journal::JournalState& state) {
  const uint64_t term = std::max(state.reserved_term, remains.last_term);
  const bool is_end_lost = remains.last_index == UINT64_MAX;
  return {.last_index = remains.last_index,
          .last_term = is_end_lost || remains.may_have_later_term ? term : remains.last_term,
          .current_term = term};
}

}  // namespace

JournalRepair::JournalRepair(journal::Storage& storage, uint64_t journal_id,
                             arena::CreateRequest book)
    : storage_(&storage), journal_id_(journal_id), book_(std::move(book)) {}

Result<std::optional<JournalRepair>> JournalRepair::begin(journal::Storage& storage,
                                                          const journal::JournalState& state,
                                                          const arena::CreateRequest& book) {
  CASBOOK_ASSERT(state.journal_id != 0 && state.cluster != 0);
  JournalRepair repair(storage, state.journal_id, book);
  if (auto found = repair.find_obstacle(); !found) return found.error();
  if (repair.is_done()) return std::optional<JournalRepair>();
  const auto remains = journal::survey_remains(storage, state.journal_id);
  if (!remains) return remains.error();
  const auto shape = remains->shape ? *remains->shape : journal::shape_of(book);
  if (!shape) return shape.error();
  repair.shape_ = *shape;
  repair.own_ = bound_own_log(*remains, state);
  return std::optional(std::move(repair));
}

Result<std::optional<Error>> JournalRepair::run_round(const RepairPeers& peers) {
  CASBOOK_ASSERT(!is_done());
  const auto repaired = is_at_torn_tail() ? settle_torn_tail(peers) : repair_or_replace(peers);
  if (peers.must_stop()) return Code::wait_cancelled;
  // An installation that has failed halfway is finished before anything else is tried.
  const auto is_finished = journal::finish_installation(*storage_);
  if (!is_finished) return is_finished.error();
  const bool is_changed = repaired || *is_finished;
  if (is_changed || arena::is_bad_block(damage_->error))
    if (auto found = find_obstacle(); !found) return found.error();
  return is_changed || is_done() ? std::nullopt : std::optional(repaired.error());
}

const Error& JournalRepair::damage() const {
  CASBOOK_ASSERT(!is_done());
  return damage_->error;
}

// Finds damage in the log, or else the lack of a checkpoint from which the log continues.
Result<void> JournalRepair::find_obstacle() {
  const bool was_at_torn_tail = is_at_torn_tail();
  const auto damage = journal::find_damage(*storage_, journal_id_, {.reports_torn_tail = true});
  if (!damage) return damage.error();
  damage_ = *damage;
  // A torn write gives no reason to verify the checkpoints, which the start does anyway.
  if (damage_ || was_at_torn_tail) return {};
  const auto source = find_source(*storage_, journal_id_, book_, kWholeJournal);
  if (!source && journal::is_damage(source.error().code))
    damage_ = journal::JournalDamage{source.error()};
  return {};
}

// An entry that is damaged again after it was repaired needs another place on the disk.
Result<void> JournalRepair::repair_in_place(const RepairPeers& peers) {
  const std::optional<journal::JournalEnd>& after = damage_->after;
  if (!after || after->index < repaired_index_) return damage_->error;
  auto repaired = repair_entry_from_peers(peers, *storage_, journal_id_, *after);
  if (repaired) repaired_index_ = after->index + 1;
  return repaired;
}

Result<void> JournalRepair::repair_or_replace(const RepairPeers& peers) {
  return repair_in_place(peers) ? Result<void>() : replace_journal(peers, own_);
}

// The verdict comes first, so that a host which starts meanwhile causes no needless copy.
Result<void> JournalRepair::settle_torn_tail(const RepairPeers& peers) {
  const journal::JournalEnd& after = *damage_->after;
  const TornTail tail{.after = after,
                      .term = journal::read_term_after(*storage_, journal_id_, after),
                      .own = own_,
                      .has_bad_block = arena::is_bad_block(damage_->error)};
  const TailVerdict verdict = judge_torn_tail(peers, *storage_, tail);
  using Action = TailVerdict::Action;
  if (auto repaired = repair_in_place(peers); repaired || verdict.action == Action::wait)
    return repaired;
  if (verdict.action == Action::replace || after.index < repaired_index_)
    return replace_journal(peers, own_);
  if (verdict.action == Action::overwrite) {
    const raft::LogEntry& entry = verdict.entry;
    const auto fits = journal::overwrite_torn_entry(*storage_, journal_id_, after,
                                                    {.count = entry.count,
                                                     .term = static_cast<uint16_t>(entry.term),
                                                     .type = entry.type,
                                                     .body = entry.body});
    if (!fits) return fits.error();
    // An entry that does not fit into the segment cannot be the one that was written there.
    if (*fits) {
      repaired_index_ = entry.index;
      log_event(Severity::warn, "entry_repaired", {{"index", entry.index}});
      return {};
    }
  }
  journal::TailCut cut;
  cut.segment = after.segment;
  cut.offset = after.offset;
  if (auto done = journal::cut_tail(*storage_, cut); !done) return done;
  has_cut_tail_ = true;
  log_event(Severity::warn, "torn_tail_cut", {{"index", after.index + 1}});
  return {};
}

}  // namespace casbook::daemon
