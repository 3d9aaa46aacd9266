#include "migration/book/former_resize.h"

#include "base/assert.h"
#include "book/accounts/hold_table.h"
#include "book/audit/book_copy.h"
#include "book/ids/id_entry.h"
#include "book/spill/spill_state.h"
#include "commit/fresh_cells.h"
#include "migration/formats/former_cells.h"

namespace casbook::migration {

namespace {

// Decides which IDs the resize was free to leave out.
class FormerExpiry {
 public:
  FormerExpiry(const commit::Store& from, int64_t date_ms, uint64_t window_ms, uint64_t horizon)
      : latest_ms_(date_ms + kFutureToleranceMs),
        horizon_ms_(date_ms - static_cast<int64_t>(window_ms)),
        horizon_(horizon) {
    const book::Tables tables(from);
    spilled_ = book::read_spill_state(from, tables).spilled;
    first_spill_ = commit::peek_word(from, tables.hold(0), kFirstSpill).version;
    if (horizon != 0) return;
    // Release 0.1 evicted by date, and left no ticks.
    const uint64_t eviction_ms = commit::peek_word(from, tables.book(), kEvictionDate).value;
    eviction_ms_ = std::min(static_cast<int64_t>(eviction_ms), horizon_ms_);
    for (uint32_t mark = kMarks; mark < kMarksEnd; ++mark)
      if (const uint64_t tick = commit::peek_word(from, tables.book(), mark).version; tick != 0)
        first_tick_ = std::min(first_tick_, tick);
  }

  bool is_spilled(const book::StoredId& id) const { return id.position <= spilled_; }
  bool has_expired(const book::StoredId& id) const {
    if (is_spilled(id)) return true;
    if (first_spill_ != 0 && id.position > first_spill_) return false;
    const int64_t date_ms = book::date_of(id.form, latest_ms_);
    if (id.position <= horizon_) return date_ms < horizon_ms_;
    return id.position < first_tick_ &&
           std::max(book::answer_time(id.answer), date_ms) < eviction_ms_;
  }
  // Returns what replaces a GONE date from a time when the clock was far ahead.
  std::optional<int64_t> find_future_gone() const {
    if (spilled_ != 0) return std::nullopt;
    return std::max<int64_t>(horizon_ms_ + kFutureToleranceMs, 0);
  }

 private:
  const int64_t latest_ms_;
  const int64_t horizon_ms_;
  const uint64_t horizon_;
  uint64_t spilled_ = 0;
  uint64_t first_spill_ = 0;
  int64_t eviction_ms_ = 0;
  uint64_t first_tick_ = UINT64_MAX;
};

Result<void> copy_unexpired_first(book::IdCopy ids, const FormerExpiry& expiry) {
  ids.keep_gone(expiry.find_future_gone());
  auto entered = ids.visit([&](const book::StoredId& id) {
    return expiry.has_expired(id) ? Result<void>() : ids.enter(id);
  });
  if (!entered) return entered;
  entered = ids.visit([&](const book::StoredId& id) {
    if (expiry.has_expired(id) && (expiry.is_spilled(id) || !ids.try_enter_at_home(id)))
      ids.leave_out(id);
    return Result<void>();
  });
  ids.finish();
  return entered;
}

void note_shorter_window(const commit::Store& from, const commit::Store& to) {
  const book::Tables tables(to);
  const uint64_t tick = commit::peek_word(to, tables.book(), book::kAge).version;
  const uint64_t window_ms = from.mapping().geometry().former_window_ms;
  if (tick == 0 || window_ms >= to.mapping().geometry().former_window_ms) return;
  const uint64_t recorded_ms = commit::peek_word(to, tables.hold(0), kTickWindow).value;
  if (recorded_ms == 0 || window_ms < recorded_ms)
    commit::put_word(to, tables.hold(0), kTickWindow, window_ms, tick);
}

}  // namespace

Result<void> repeat_resize(const commit::Store& from, const commit::Store& to, int64_t date_ms,
                           FormerResize resize) {
  const arena::Geometry& geometry = to.mapping().geometry();
  CASBOOK_ASSERT(!from.mapping().geometry().is_converted() && !geometry.is_converted());
  if (auto copied = book::copy_accounts(from, to); !copied) return copied;
  if (auto copied = book::copy_directory(from, to); !copied) return copied;
  const FormerExpiry expiry(from, date_ms, geometry.former_window_ms, resize.horizon);
  const auto entered = copy_unexpired_first({from, to, date_ms}, expiry);
  if (auto copied = book::copy_table_unless(entered, from, to, arena::CellTable::payments); !copied)
    return copied;
  if (auto copied = book::copy_later_tables(from, to, resize.horizon); !copied) return copied;
  if (resize.is_of_single_host) note_shorter_window(from, to);
  return {};
}

}  // namespace casbook::migration
