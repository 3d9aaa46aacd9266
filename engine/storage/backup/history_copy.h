// Fills the archive of a backup or of a restored journal. Its files never overlap.
#pragma once

#include "backup/history_reader.h"

namespace casbook::backup {

// Where a restore puts whole archive files.
struct FileTargets {
  journal::Storage* cold = nullptr;  // for the files whose records are all before that time
  int64_t cold_before_ms = 0;
  bool may_link = false;  // A file on the same disk gets a second name, and takes no more space.
};

class HistoryCopy {
 public:
  // The archive is in `directory`, and has `files`, which this keeps up to date. If there is a
  // `book`, records from segments are compared with its terms, and get its incarnation.
  HistoryCopy(std::string directory, FileList& files, const commit::Store* book = nullptr)
      : directory_(std::move(directory)), files_(files), book_(book) {}

  // Adds the wanted records that `from` has and the archive lacks. It copies whole files unchanged,
  // and passes over damaged ones. Errors: foreign_journal, any disk error.
  Result<void> fill(HistoryReader& from, history::Range wanted);
  // Adds the wanted records that can still be read in damaged files.
  Result<void> salvage(HistoryReader& from, history::Range wanted);
  void place_files(FileTargets places) { places_ = places; }
  // Returns the first damage that fill() has passed over.
  const Result<void>& damage() const { return damage_; }
  // Merges small neighbours by tiers. The inputs leave the list, but stay on the disk.
  Result<void> merge_small_files();

 private:
  using ReadRecords = std::function<Result<void>(const history::WordSink&)>;

  Result<void> open_archive();
  Result<void> fill_gap(HistoryReader& from, history::Range gap);
  Result<void> copy(const HistoryReader& from, const history::Extent& extent, history::Range range);
  Result<ListedFile> copy_whole(const history::Extent& extent);
  Result<void> salvage_run(HistoryReader& from, RecordCursor& cursor);
  Result<FileList> write(const arena::FixedHeader& layout, const ReadRecords& read);
  Result<FileList> name_written_files(const journal::Storage& unfinished);
  Result<void> merge(std::span<const std::string> names);

  const std::string directory_;
  FileList& files_;
  const commit::Store* const book_;
  std::unique_ptr<journal::Storage> archive_;
  FileTargets places_;
  Result<void> damage_;
};

}  // namespace casbook::backup
