#include "backup/history_reader.h"

#include <algorithm>

#include "base/assert.h"

namespace casbook::backup {

Result<const past::Stretch*> HistoryReader::find(uint64_t lsn) {
  if (!stored_) {
    auto stored = past::Stored::open(directory_, last_, cache_);
    if (!stored) return stored.error();
    stored_ = std::move(*stored);
    listed_by_last_lsn_.clear();
    for (const past::Stretch& stretch : stored_->stretches())
      if (listed_ && listed_->contains(kArchiveFolder + stretch.name))
        listed_by_last_lsn_[stretch.range.last] = &stretch;
  }
  if (!listed_) return stored_->find(lsn);
  const auto found = listed_by_last_lsn_.lower_bound(lsn);
  return found == listed_by_last_lsn_.end() ? nullptr : found->second;
}

Result<void> HistoryReader::read(const past::Stretch& stretch, past::Range range,
                                 const past::WordSink& sink) const {
  CASBOOK_ASSERT(stored_ != nullptr);
  past::Selection wanted(range);
  return stored_->read(stretch, wanted, sink);
}

bool HistoryReader::should_retry(const Error& error) {
  constexpr uint32_t kRetriesMax = 1000;
  if (error.code != Code::book_missing || ++retries_ > kRetriesMax) return false;
  stored_.reset();
  return true;
}

uint64_t digest_unnamed_layout(arena::FixedHeader layout) {
  std::ranges::fill(layout.book_name, uint8_t{0});
  return journal::digest_cell_layout(layout);
}

std::string describe_records(past::Range range) {
  return "the records from LSN " + std::to_string(range.first) + " to " +
         std::to_string(range.last);
}

}  // namespace casbook::backup
