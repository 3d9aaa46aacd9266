// Compares two copies of a book's history by the content of their records.
//
// Positions do not tell two histories apart, because a disk that was rolled back issues the same
// positions again. A dated record does, since it has its time and the versions that it replaced.
#pragma once

#include <functional>
#include <optional>
#include <span>

#include <casbook/types.h>

namespace casbook::backup {

struct RecordMark {
  Position position{};
  int64_t time_ms = 0;
  uint64_t digest = 0;

  bool operator==(const RecordMark&) const = default;
};
RecordMark mark_record(std::span<const uint64_t> record);

// Returns nothing if the history lacks that record, or cannot read it.
using ReadMark = std::function<std::optional<RecordMark>(uint64_t lsn)>;

// Returns the last dated record up to `lsn`, if it can be read.
std::optional<RecordMark> find_dated_mark(const ReadMark& read, uint64_t lsn);

enum class HistoryMatch { same, different, unknown };
// Compares the histories up to `lsn`.
HistoryMatch compare_histories(const ReadMark& one, const ReadMark& other, uint64_t lsn);
// Returns the highest LSN up to `lsn` at which the histories are not known to differ.
uint64_t find_fork(const ReadMark& one, const ReadMark& other, uint64_t lsn);

}  // namespace casbook::backup
