#include "backup/fork_point.h"

#include "base/hash.h"
#include "history/selection.h"

namespace casbook::backup {

namespace {

// Only the marks of terms have no date, and a daemon writes a dated record in each term.
constexpr uint64_t kUndatedInRowMax = 64;

}  // namespace

RecordMark mark_record(std::span<const uint64_t> record) {
  return {history::position_in(record), history::date_in(record),
          base::hash_bytes(record.data(), record.size_bytes())};
}

std::optional<RecordMark> find_dated_mark(const ReadMark& read, uint64_t lsn) {
  for (uint64_t at = lsn; at != 0 && lsn - at < kUndatedInRowMax; --at)
    if (const auto mark = read(at); !mark || mark->time_ms != 0) return mark;
  return std::nullopt;
}

HistoryMatch compare_histories(const ReadMark& one, const ReadMark& other, uint64_t lsn) {
  for (uint64_t at = lsn; lsn - at < kUndatedInRowMax; --at) {
    if (at == 0) return HistoryMatch::same;
    const auto mark = one(at);
    const auto other_mark = mark ? other(at) : std::nullopt;
    if (!other_mark) break;
    if (mark != other_mark) return HistoryMatch::different;
    if (mark->time_ms != 0) return HistoryMatch::same;
  }
  return HistoryMatch::unknown;
}

uint64_t find_fork(const ReadMark& one, const ReadMark& other, uint64_t lsn) {
  if (compare_histories(one, other, lsn) != HistoryMatch::different) return lsn;
  uint64_t common = 0;
  for (uint64_t different = lsn; different - common > 1;) {
    const uint64_t middle = common + (different - common) / 2;
    (compare_histories(one, other, middle) == HistoryMatch::different ? different : common) =
        middle;
  }
  return common;
}

}  // namespace casbook::backup
