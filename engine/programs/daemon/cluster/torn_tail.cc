#include "daemon/cluster/torn_tail.h"

#include <optional>
#include <set>

#include "base/assert.h"
#include "base/probe.h"
#include "journal/configuration_file.h"

namespace casbook::daemon {

namespace {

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
    // Release 0.3 gives this reason for a compacted entry too.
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

}  // namespace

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

}  // namespace casbook::daemon
