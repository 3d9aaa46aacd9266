// The records that a reader wants, and how they are picked from a body of records.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include <casbook/types.h>

#include "base/assert.h"

namespace casbook::history {

// LSNs, both included.
struct Range {
  uint64_t first = 0;
  uint64_t last = 0;

  bool has(uint64_t lsn) const { return first <= lsn && lsn <= last; }
  bool has(Range other) const { return has(other.first) && has(other.last); }
  bool is_empty() const { return first > last; }
  uint64_t count() const { return is_empty() ? 0 : last - first + 1; }
  bool operator==(const Range&) const = default;
};

Range intersect(Range a, Range b);

// Ascending LSNs, which are consumed from the front.
class Selection {
 public:
  Selection() = default;
  explicit Selection(Range range) { add(range); }

  // Precondition: the range is empty, or lies after all earlier ones.
  void add(Range range);

  bool is_done() const { return at_ == ranges_.size(); }
  bool has_next_in(Range range) const { return !is_done() && range.has(next()); }
  // Precondition of these two: !is_done().
  uint64_t next() const {
    CASBOOK_ASSERT(!is_done());
    return ranges_[at_].first;
  }
  void advance();
  void drop_rest() { at_ = ranges_.size(); }
  // Returns how many LSNs advance() has consumed.
  uint64_t taken_count() const { return taken_count_; }
  // Returns the next `count` LSNs, or fewer if fewer are left.
  std::vector<Range> list_next(uint64_t count) const;

 private:
  std::vector<Range> ranges_;
  size_t at_ = 0;
  uint64_t taken_count_ = 0;
};

// Takes the words of one record, and returns whether to go on.
using WordSink = std::function<bool(std::span<const uint64_t>)>;
inline Position position_in(std::span<const uint64_t> record) { return {record[2]}; }
inline int64_t date_in(std::span<const uint64_t> record) { return static_cast<int64_t>(record[3]); }

enum class BodyEnd { read, stopped, malformed };

// Passes on the wanted records of a body that should hold exactly `lsns`. A record at which the
// sink stops remains wanted.
BodyEnd read_body(std::span<const std::byte> body, Range lsns, Selection& wanted,
                  const WordSink& sink);

}  // namespace casbook::history

namespace casbook {
namespace past = history;
}
