#include "past/archive.h"

#include <algorithm>

#include "base/error.h"
#include "journal/directory_storage.h"

namespace casbook::past {

namespace {

class ArchiveFiller {
 public:
  ArchiveFiller(const Stored& from, journal::Storage& to, std::function<bool()> must_stop)
      : from_(from), to_(to), must_stop_(std::move(must_stop)) {}

  Result<void> fill(uint64_t last_lsn) {
    const bool is_own = from_.archive() && from_.archive()->describe() == to_.describe();
    // Bounded by the stretches.
    for (uint64_t next = 1; next <= last_lsn;) {
      const Stretch* const stretch = from_.find(next);
      if (!stretch || stretch->range.first > last_lsn) break;
      const Range range{std::max(next, stretch->range.first),
                        std::min(last_lsn, stretch->range.last)};
      next = range.last + 1;
      if (stretch->file && is_own) continue;
      if (auto written = write(*stretch, range); !written) return written;
    }
    // Also for a file whose writer died between its rename and this.
    return to_.sync_directory();
  }

 private:
  Result<void> write(const Stretch& stretch, Range range) const {
    constexpr uint64_t kRecordsBetweenLooks = 4096;
    ArchiveWriter writer(to_, stretch.layout);
    Result<void> added;
    uint64_t next = range.first;
    auto read = from_.read(stretch, range, [&](std::span<const uint64_t> record) {
      const bool is_stopped = ++next % kRecordsBetweenLooks == 0 && must_stop_ && must_stop_();
      added = is_stopped ? Result<void>(Code::wait_cancelled) : writer.add(record);
      return static_cast<bool>(added);
    });
    if (!read) return read;
    if (!added) return added;
    if (next <= range.last)
      return base::error_of(Code::damaged, "the journal ends before lsn " + std::to_string(next));
    return writer.finish();
  }

  const Stored& from_;
  journal::Storage& to_;
  const std::function<bool()> must_stop_;
};

Result<void> fill_archive(const std::string& from, const std::string& to, Position last,
                          const std::function<bool()>& must_stop) {
  if (!has_archive(from)) return {};
  const auto stored = Stored::open(from, last);
  if (!stored) return stored.error();
  const auto archive = journal::DirectoryStorage::open(archive_path(to));
  if (!archive) return archive.error();
  return ArchiveFiller(**stored, **archive, must_stop).fill(last.lsn());
}

}  // namespace

Result<void> begin_archive(const std::string& journal_directory) {
  if (has_archive(journal_directory)) return {};
  const auto made = journal::DirectoryStorage::open(archive_path(journal_directory));
  return made ? Result<void>() : made.error();
}

Result<void> update_archive(const std::string& journal_directory, Position last,
                            const std::function<bool()>& must_stop) {
  return fill_archive(journal_directory, journal_directory, last, must_stop);
}

Result<void> copy_archive(const std::string& from, const std::string& to, Position last) {
  return fill_archive(from, to, last, {});
}

Result<ArchiveReport> verify_archive(const std::string& journal_directory, Position last) {
  const auto stored = Stored::open(journal_directory, last);
  if (!stored) return stored.error();
  ArchiveReport report;
  std::vector<Range> archived, all;
  for (const Stretch& stretch : (*stored)->stretches()) {
    all.push_back(stretch.range);
    if (!stretch.file) continue;
    if (auto whole = verify_archive_file(*(*stored)->archive(), *stretch.file); !whole)
      return whole.error();
    archived.push_back(stretch.range);
    ++report.files;
    report.bytes += stretch.file->file_bytes, report.record_bytes += stretch.file->record_bytes;
  }
  for (const Range& run : join_ranges(archived)) report.records += run.last - run.first + 1;
  uint64_t next = 1;
  for (const Range& run : join_ranges(all)) {
    if (run.first > next) report.gaps.push_back({next, run.first - 1});
    next = run.last + 1;
  }
  return report;
}

}  // namespace casbook::past
