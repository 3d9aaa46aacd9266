#include "spill/run_writer.h"

#include <algorithm>
#include <cstring>

#include <fcntl.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/probe.h"

namespace casbook::spill {

namespace {

constexpr size_t kPagesInWrite = 256;
// A larger run would displace more of the page cache than its lookups are worth.
constexpr uint64_t kPreloadedRunBytesMax = 1ull << 30;
// The kernel shortens each request to the disk's read-ahead, which is seldom less than this.
constexpr uint64_t kPreloadBytes = 128 << 10;

// A run is written past the page cache, but payers read it through that. Without this step, each
// merge would make their next lookups wait for the disk.
void preload(const journal::File& file) {
  if (file.descriptor() < 0 || file.bytes() > kPreloadedRunBytesMax) return;
  for (uint64_t offset = 0; offset < file.bytes(); offset += kPreloadBytes)
    (void)posix_fadvise(file.descriptor(), static_cast<off_t>(offset), kPreloadBytes,
                        POSIX_FADV_WILLNEED);
}

}  // namespace

UnfinishedRun::UnfinishedRun(journal::Storage& storage, const std::string& purpose)
    : storage_(storage), name_(purpose + std::string(kUnfinishedSuffix)) {}

UnfinishedRun::~UnfinishedRun() {
  if (file_) (void)!storage_.remove(name_);  // else the next writer does
}

Result<void> UnfinishedRun::write(uint64_t first_page, std::span<const book::RunPage> pages) {
  if (!file_) {
    (void)!storage_.remove(name_);  // else create() fails
    auto file = storage_.create(name_);
    if (!file) return file.error();
    file_ = std::move(*file);
  }
  return file_->write(first_page * sizeof(book::RunPage), std::as_bytes(pages));
}

Result<void> UnfinishedRun::take_name(book::SpillRange range) {
  CASBOOK_ASSERT(file_ != nullptr);
  if (auto synced = file_->sync(); !synced) return synced;
  preload(*file_);
  base::fault_point(base::FaultPoint::spill_before_rename);
  if (auto renamed = storage_.rename(name_, range.name()); !renamed) return renamed;
  file_.reset();
  base::fault_point(base::FaultPoint::spill_after_rename);
  return storage_.sync_directory();
}

IdRunWriter::IdRunWriter(journal::Storage& storage, const std::string& purpose, const NewIdRun& run)
    : file_(storage, purpose) {
  CASBOOK_ASSERT(run.range.after < run.range.until);
  header_.hash_seed = run.hash_seed;
  header_.incarnation = run.incarnation;
  header_.summary.range = run.range;
  header_.summary.salt = run.salt;
}

// Returns false if a lookup could find the entry neither by the filter, nor by its number or date.
bool IdRunWriter::try_summarise(const book::SpillEntry& entry) {
  book::RunSummary& summary = header_.summary;
  ++header_.entries;
  header_.ids += entry.is_id();
  header_.short_ids += entry.size() == book::SpillEntry::kShortIdWords;
  if (entry.kind() == book::kDigestKind) header_.format = book::kDigestRunFormat;
  if (entry.is_filtered()) {
    ++summary.filtered;
  } else if (entry.kind() == book::kNumberKind) {
    const book::IdNumber number = book::number_of(entry.form());
    summary.numbers = summary.numbers.join({number, number});
  } else {
    const int64_t date_ms = entry.form().own_time_ms();
    if (date_ms < 0) return false;
    summary.first_date_ms = std::min(summary.first_date_ms, date_ms);
    summary.last_date_ms = std::max(summary.last_date_ms, date_ms);
  }
  return true;
}

Result<void> IdRunWriter::flush() {
  if (pages_.empty()) return {};
  const uint64_t first = header_.pages + 1;
  for (book::RunPage& page : pages_) page.checksum = page.sum(header_, ++header_.pages);
  auto written = file_.write(first, pages_);
  pages_.clear();
  return written;
}

Result<void> IdRunWriter::add(const book::SpillEntry& entry, uint64_t hash) {
  CASBOOK_ASSERT(header_.summary.range.has(entry.position()));
  if (hash < last_hash_ || !try_summarise(entry))
    return base::error_of(Code::damaged, "an entry for " + header_.summary.range.name() +
                                             " is out of order or malformed");
  last_hash_ = hash;
  if (pages_.empty() || pages_.back().used + entry.size() > std::size(pages_.back().body)) {
    if (pages_.size() == kPagesInWrite)
      if (auto flushed = flush(); !flushed) return flushed;
    pages_.emplace_back().first_hash = hash;
  }
  book::RunPage& page = pages_.back();
  std::ranges::copy(entry.words(), page.body + page.used);
  page.used += entry.size();
  page.last_hash = hash;
  return {};
}

Result<book::RunHeader> IdRunWriter::finish(const book::NumberRanges& numbers,
                                            int64_t forgotten_ms) {
  if (auto flushed = flush(); !flushed) return flushed.error();
  // Spans that have none of its numbers are left out.
  const book::NumberSpan hull = header_.summary.numbers;
  for (const book::NumberSpan& span : numbers.spans())
    if (span.last() >= hull.first() && span.first() <= hull.last()) header_.numbers.add(span);
  header_.forgotten_ms = forgotten_ms;
  header_.checksum = header_.sum();
  std::memcpy(static_cast<void*>(&pages_.emplace_back()), &header_, sizeof header_);
  if (auto written = file_.write(0, pages_); !written) return written.error();
  if (auto named = file_.take_name(header_.summary.range); !named) return named.error();
  return header_;
}

}  // namespace casbook::spill
