#include "daemon/cluster/history_fetch.h"

#include <algorithm>

#include "base/clock.h"
#include "base/error.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// A crash loses what has arrived within this time, and a host's progress shows this often.
constexpr int64_t kPublishEveryNs = 2000 * base::kNsPerMs;

class RangeFetch {
 public:
  enum class Publish { meanwhile, at_end };

  RangeFetch(const HistoryFetch& fetch, history::Range wanted, Publish publish)
      : fetch_(fetch),
        receiver_(fetch.archive, fetch.prefix, fetch.lineage, wanted),
        next_publish_ns_(publish == Publish::at_end ? INT64_MAX
                                                    : base::monotonic_ns() + kPublishEveryNs) {}

  // Returns whether the host has given any record.
  bool ask(const RepairPeer& peer, history::ArchiveBounds bounds) {
    receiver_.begin_answer();
    const auto fetched = peer.fetch({.kind = RepairRequest::Kind::records, .records = bounds},
                                    std::bind_front(&RangeFetch::take, this));
    if (!fetched) answers_[peer.id] = fetched.error().message();
    const bool has_given = receiver_.rest().first != bounds.first.lsn();
    if (has_given) last_giver_ = peer.id;
    return has_given;
  }

  // Ends when the range is complete, or when no source can give its next record.
  void ask_all() {
    const auto ask_holder = [this](const HistorySource& source) {
      const history::Range rest = receiver_.rest();
      const auto has_next = [&](history::Range held) { return held.has(rest.first); };
      return !rest.is_empty() && !receiver_.has_failed() && source.stored_ranges &&
             std::ranges::any_of(source.stored_ranges->held, has_next) &&
             ask(source.peer, {Position::of(0, rest.first), Position::of(0, rest.last)});
    };
    while (std::ranges::any_of(fetch_.sources, ask_holder)) answers_.clear();
  }

  Result<std::vector<std::string>> publish() {
    if (auto finished = receiver_.finish(); !finished) return finished.error();
    return receiver_.publish();
  }

  const history::RecordReceiver& receiver() const { return receiver_; }
  uint64_t last_giver() const { return last_giver_; }
  bool has_refusals() const { return !answers_.empty(); }

  Error describe_refusals() const {
    std::string text =
        "the record at lsn " + std::to_string(receiver_.rest().first) + " could not be fetched";
    for (const auto& [node, answer] : answers_)
      text += ". From node " + std::to_string(node) + ": " + answer;
    return base::error_of(Code::past_missing, text);
  }

 private:
  Result<void> take(std::span<const std::byte> message) {
    if (fetch_.archive.find_free_bytes().value_or(UINT64_MAX) < fetch_.free_bytes_min)
      return base::error_of(Code::no_space, "this host keeps the rest of its disk for the journal");
    if (auto taken = receiver_.take(message); !taken) return taken;
    if (base::monotonic_ns() < next_publish_ns_) return {};
    const auto published = publish();
    next_publish_ns_ = base::monotonic_ns() + kPublishEveryNs;
    return published ? Result<void>() : published.error();
  }

  const HistoryFetch& fetch_;
  history::RecordReceiver receiver_;
  int64_t next_publish_ns_;
  std::map<uint64_t, std::string> answers_;
  uint64_t last_giver_ = 0;
};

// Returns the first LSN after `stuck_lsn` at which a source has records again.
uint64_t find_next_offer(const std::vector<HistorySource>& sources, uint64_t stuck_lsn) {
  uint64_t next = UINT64_MAX;
  for (const HistorySource& source : sources) {
    if (!source.stored_ranges) continue;
    for (const history::RangeSet& offers :
         {source.stored_ranges->held, source.stored_ranges->list_sound()})
      for (const history::Range& offer : offers)
        if (offer.first > stuck_lsn) next = std::min(next, offer.first);
  }
  return next;
}

// Asks only `peer` if it is given. Two logs with the same last position agree in all records before
// it, so even a host that does not know what is committed can give a whole file.
Result<void> try_replace_file(const HistoryFetch& fetch, history::ArchiveBounds bounds,
                              const RepairPeer* peer) {
  RangeFetch range(fetch, {bounds.first.lsn(), bounds.last.lsn()}, RangeFetch::Publish::at_end);
  if (peer)
    range.ask(*peer, bounds);
  else
    range.ask_all();
  if (range.receiver().last_taken() != bounds.last) return range.describe_refusals();
  const auto names = range.publish();
  if (!names) return names.error();
  if (std::ranges::count(*names, bounds.name()) == 0) {
    if (auto removed = fetch.archive.remove(bounds.name()); !removed) return removed;
    if (auto synced = fetch.archive.sync_directory(); !synced) return synced;
  }
  log_event(Severity::warn, "archive_repaired",
            {{"name", bounds.name()}, {"from", range.last_giver()}});
  return {};
}

}  // namespace

Result<history::StoredRanges> ask_for_stored_ranges(const RepairPeer& peer) {
  std::optional<history::StoredRanges> stored_ranges;
  Error invalid = base::error_of(Code::damaged, "the host has sent no valid holdings");
  const auto take = [&](std::span<const std::byte> message) -> Result<void> {
    if (stored_ranges) return invalid;
    stored_ranges = history::decode_stored_ranges(message);
    return stored_ranges ? Result<void>() : invalid;
  };
  if (auto fetched = peer.fetch({.kind = RepairRequest::Kind::stored_ranges}, take); !fetched)
    return fetched.error();
  if (!stored_ranges) return invalid;
  return *stored_ranges;
}

Result<void> fill_gap(const HistoryFetch& fetch, history::Range gap) {
  Result<void> filled;
  // Each round passes the beginning of a range that a source offers.
  while (!gap.is_empty()) {
    RangeFetch range(fetch, gap, RangeFetch::Publish::meanwhile);
    range.ask_all();
    if (const auto published = range.publish(); !published) return published.error();
    const uint64_t next = range.receiver().rest().first;
    if (next != gap.first)
      log_event(Severity::info, "history_fetched",
                {{"first_lsn", gap.first}, {"last_lsn", next - 1}, {"from", range.last_giver()}});
    if (filled && range.has_refusals()) filled = range.describe_refusals();
    gap.first = find_next_offer(fetch.sources, next);
  }
  return filled;
}

Result<void> replace_archive_file(const HistoryFetch& fetch, history::ArchiveBounds bounds) {
  Result<void> replaced = try_replace_file(fetch, bounds, nullptr);
  for (const HistorySource& source : fetch.sources)
    if (!replaced && !source.stored_ranges)
      replaced = try_replace_file(fetch, bounds, &source.peer);
  return replaced;
}

}  // namespace casbook::daemon
