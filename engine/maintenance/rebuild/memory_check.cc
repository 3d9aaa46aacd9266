#include "maintenance/rebuild/memory_check.h"

#include "api/core.h"
#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/segment_records.h"
#include "log/divergence_advice.h"
#include "log/log_reader.h"
#include "node/announce.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// Each portion reads its first segment from the start, so portions are larger than segments.
constexpr uint64_t kRecordsPerPortion = 1 << 21;

}  // namespace

Result<void> MemoryCheck::compare(Position position, uint64_t value_sum,
                                  const std::function<bool()>& must_stop,
                                  std::optional<journal::SumChange> change) {
  const auto base = find_base(position);
  Result<uint64_t> expected = value_sum;
  if (!base)
    expected = base.error();
  else if (*base && change && change->after == (*base)->position)
    expected = (*base)->value + change->value;
  else if (*base)
    expected = advance(**base, position, must_stop);
  if (!expected && expected.error().code == Code::wait_cancelled) return expected.error();
  if (!expected)
    log_event(Severity::warn, "book_not_compared", {{"error", expected.error().message()}});
  else if (*expected != value_sum)
    return report_divergence((*base)->position, position);
  last_ = {.position = position, .value = value_sum};
  return {};
}

Result<void> MemoryCheck::compare_idle_book() {
  return compare(log::last_position(store_), journal::sum_values(store_));
}

bool MemoryCheck::is_proven_changed(const std::function<bool()>& must_stop) const {
  const Position position = log::last_position(store_);
  const auto base = find_base(position);
  if (!base || !*base) return false;
  const auto expected = advance(**base, position, must_stop);
  return expected && *expected != journal::sum_values(store_);
}

Result<std::optional<MemoryCheck::KnownSum>> MemoryCheck::find_base(Position position) const {
  if (last_) return last_;
  const auto names = journal::list_checkpoints(storage_);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const Position taken = journal::checkpoint_position(name).value_or(Position{});
    if (taken > position) continue;
    const auto sum = journal::sum_checkpoint(storage_, name);
    if (!sum) return sum.error();
    return std::optional(KnownSum{.position = taken, .value = *sum});
  }
  const auto segments = journal::list_segments(storage_, journal_id_);
  if (!segments) return segments.error();
  const bool begins_with_empty_book =
      !segments->empty() && segments->front().header.next_lsn == commit::kFirstLsn;
  return begins_with_empty_book ? std::optional(KnownSum{}) : std::nullopt;
}

Result<uint64_t> MemoryCheck::advance(const KnownSum& base, Position position,
                                      const std::function<bool()>& must_stop) const {
  const uint64_t first = base.position.lsn() + 1, end = position.lsn() + 1;
  journal::ValueSum sum(first, base.value);
  Position last = base.position;
  const auto add = [&](std::span<const uint64_t> words) {
    sum.add_record(words);
    last = {words[2]};
  };
  for (uint64_t from = first; from < end; from += kRecordsPerPortion) {
    if (must_stop && must_stop()) return Code::wait_cancelled;
    const uint64_t to = std::min(from + kRecordsPerPortion, end);
    if (const auto read = journal::read_records(storage_, journal_id_, from, to, add); !read)
      return read.error();
  }
  if (last != position && position.lsn() != 0)
    return base::error_of(Code::undone, "the journal and the book have different records at lsn " +
                                            std::to_string(position.lsn()));
  return sum.value();
}

Error MemoryCheck::report_divergence(Position since, Position position) const {
  const std::string where =
      "a value in memory changed without a record, after lsn " + std::to_string(since.lsn());
  api::quarantine(store_);
  replicate::announce_diverged(store_, position);
  log_event(Severity::error, "book_diverged",
            {{"position", position.value}, {"where", where}, {"hint", log::kDivergenceAdvice}});
  return base::error_of(Code::damaged, where + ": " + log::kDivergenceAdvice);
}

}  // namespace casbook::daemon
