#include "history/archive_compaction.h"

#include <algorithm>
#include <filesystem>
#include <numeric>

#include "base/assert.h"
#include "base/error.h"
#include "history/index/indexer.h"
#include "history/retention.h"
#include "journal/readers.h"

namespace casbook::history {

namespace {

// A file with fewer bytes of records is merged. That is about 100,000 payments.
constexpr uint64_t kSmallRecordBytes = kArchiveRecordBytesMax / 8;
constexpr size_t kFilesInMergeMin = 8;
constexpr const char* kCompactedName = "tidied.new";

using ArchiveFiles = std::span<const Extent* const>;

bool is_small_file(const Extent& file) { return file.file->record_bytes < kSmallRecordBytes; }

bool have_same_layout(const Extent& a, const Extent& b) {
  return a.layout.format_version == b.layout.format_version &&
         journal::digest_cell_layout(a.layout) == journal::digest_cell_layout(b.layout);
}

std::string path_of_file(const Extent& file) { return file.storage->describe() + "/" + file.name; }

class ArchiveCompactor {
 public:
  explicit ArchiveCompactor(const CompactionPlan& plan) : plan_(plan) {}

  // Returns whether another round may find more to do.
  bool run_round(const Listing& listing) {
    listing_ = &listing;
    const StoredRecords& stored = listing.stored();
    const size_t known_damage = damaged_.size();
    has_written_ = false;
    verified_.clear();
    const std::vector<const Extent*> files = remove_superfluous(stored);
    for (const Extent& file : stored.extents())
      if (is_damaged(file)) mend(file);
    for (const Extent* const file : files)
      if (file->range.first <= plan_.dropped_lsn) rewrite({&file, 1}, *file->storage);
    if (!has_written_) merge_neighbours(files);
    if (!has_written_ && stored.cold() && plan_.cold_before_ms) move_old(files, *stored.cold());
    return has_written_ || damaged_.size() != known_damage;
  }
  const Result<void>& first_error() const { return first_error_; }

 private:
  bool note(const Result<void>& result) {
    if (first_error_) first_error_ = result;
    return static_cast<bool>(result);
  }
  Range find_kept(const Extent& file) const {
    return intersect(file.range, {plan_.dropped_lsn + 1, UINT64_MAX});
  }
  bool is_sound(const Extent& file) {
    if (verified_.contains(&file)) return true;
    if (plan_.must_stop() || damaged_.contains(path_of_file(file))) return false;
    if (check_archive_file(*file.storage, *file.file)) return verified_.insert(&file).second;
    damaged_.insert(path_of_file(file));
    // This also renews the file's header, in case a repair has replaced the file.
    listing_->note_damage(file.range.first);
    return false;
  }
  bool is_damaged(const Extent& file) const {
    if (file.name.empty()) return false;
    return file.fault ? file.fault->code == Code::damaged : damaged_.contains(path_of_file(file));
  }
  static journal::DirectoryStorage directory_of(const Extent& file) {
    return journal::DirectoryStorage::at(file.storage->describe());
  }

  // Returns the remaining files in order, without those that are known to be damaged.
  std::vector<const Extent*> remove_superfluous(const StoredRecords& stored) {
    std::vector<const Extent*> files;
    for (const Extent& file : stored.extents()) {
      if (!file.name.empty() && find_kept(file).is_empty())
        note(directory_of(file).remove(file.name));
      else if (file.file && !damaged_.contains(path_of_file(file)))
        files.push_back(&file);
    }
    // Of two files with the same kept records, the one without dropped records comes first.
    std::ranges::stable_sort(files, {}, [this](const Extent* file) {
      return std::tuple(find_kept(*file).first, ~file->range.last, ~file->range.first);
    });
    std::vector<const Extent*> remaining;
    const Extent* durable = nullptr;
    for (const Extent* const file : files) {
      const Extent* const cover = remaining.empty() ? nullptr : remaining.back();
      if (!cover || !cover->range.has(find_kept(*file))) {
        remaining.push_back(file);
        continue;
      }
      // Its writer may have died between the rename and the sync.
      if (cover != durable && is_sound(*cover) && note(directory_of(*cover).sync_directory()))
        durable = cover;
      if (cover == durable) note(directory_of(*file).remove(file->name));
    }
    return remaining;
  }

  // Writes a damaged file again, if other files have what it has lost.
  void mend(const Extent& file) {
    const auto overlaps = [&](const Extent& other) {
      return &other != &file && other.file && !intersect(other.range, file.range).is_empty();
    };
    if (find_kept(file).is_empty() ||
        std::ranges::none_of(listing_->stored().extents(), overlaps) ||
        !is_first_attempt(file.range, *file.storage) || !write(file.range, *file.storage, file))
      return;
    damaged_.erase(path_of_file(file));
    has_written_ = true;
  }

  bool is_first_attempt(Range range, const journal::Storage& target) {
    return attempts_.emplace(target.describe(), range.first, range.last).second;
  }

  void merge_neighbours(ArchiveFiles files) {
    while (!files.empty()) {
      std::vector<uint64_t> sizes{files[0]->file->record_bytes};
      uint64_t total = sizes[0];
      // No file will ever join a closed group.
      bool is_closed = false;
      while (sizes.size() < files.size()) {
        const Extent& last = *files[sizes.size() - 1];
        const Extent& next = *files[sizes.size()];
        total += next.file->record_bytes;
        is_closed = !is_small_file(last) || !is_small_file(next) || !have_same_layout(last, next) ||
                    total >= kArchiveRecordBytesMax;
        if (is_closed || next.storage != last.storage || next.range.first > last.range.last + 1)
          break;
        sizes.push_back(next.file->record_bytes);
      }
      const size_t count = is_closed ? sizes.size() : count_files_to_merge(sizes);
      // Stopping here lets the inputs go before the next merge needs room.
      if (count > 1 && rewrite(files.first(sizes.size()).last(count), *files[0]->storage)) return;
      files = files.subspan(sizes.size());
    }
  }

  void move_old(ArchiveFiles files, const journal::Storage& cold) {
    bool is_old = false;  // A file without dates goes with the one before it.
    for (const Extent* const file : files) {
      const Dates& dates = file->file->dates;
      if (dates.count != 0) is_old = dates.max_ms < *plan_.cold_before_ms;
      if (!is_old || file->storage == &cold || !is_sound(*file)) continue;
      rewrite({&file, 1}, cold);
      return;
    }
  }

  // Writes the kept records of these neighbours as one file, at most once in all rounds.
  bool rewrite(ArchiveFiles inputs, const journal::Storage& target) {
    const Range range{find_kept(*inputs.front()).first, inputs.back()->range.last};
    uint64_t bytes = 0;
    for (const Extent* const input : inputs) bytes += input->file->file_bytes;
    if (!note(expect_room_to_merge(target.describe(), bytes)) ||
        !std::ranges::all_of(inputs, [this](const Extent* input) { return is_sound(*input); }) ||
        !is_first_attempt(range, target))
      return false;
    const bool is_written = note(write(range, target, *inputs.back()));
    has_written_ |= is_written;
    return is_written;
  }

  // Precondition: the file `last` ends with the range.
  Result<void> write(Range range, const journal::Storage& target, const Extent& last) const {
    CASBOOK_ASSERT(!range.is_empty() && range.last == last.range.last);
    const Position end = parse_archive_name(last.name)->last;
    constexpr uint64_t kRecordsBetweenChecks = 4096;
    auto storage = journal::DirectoryStorage::at(target.describe());
    const auto incarnation_of = [&](Position at) {
      return last.file && at == end ? last.file->incarnation : 0;
    };
    std::optional<ArchiveWriter> writer;
    const auto begin = [&](const arena::FixedHeader& layout) {
      if (!writer) writer.emplace(storage, layout, incarnation_of, kCompactedName);
    };
    Selection wanted(range);
    Result<void> added;
    Position written;
    const auto add = [&](std::span<const uint64_t> record) {
      const bool is_stopped = wanted.next() % kRecordsBetweenChecks == 0 && plan_.must_stop();
      added = is_stopped ? Result<void>(Code::wait_cancelled) : writer->add(record);
      written = position_in(record);
      return static_cast<bool>(added);
    };
    while (added && !wanted.is_done()) {
      const uint64_t lsn = wanted.next();
      if (auto read = listing_->read(wanted, begin, add); !read) return read;
      if (added && wanted.has_next_in({lsn, lsn})) return Code::past_missing;
    }
    if (!added) return added;
    // A follower's segments may have supplied the records of a deposed leader.
    return written == end ? writer->finish() : Code::undone;
  }

  const CompactionPlan& plan_;
  Result<void> first_error_;
  std::set<std::string> damaged_;  // paths
  std::set<std::tuple<std::string, uint64_t, uint64_t>> attempts_;
  // These belong to one round.
  const Listing* listing_ = nullptr;
  std::set<const Extent*> verified_;
  bool has_written_ = false;
};

}  // namespace

size_t count_files_to_merge(std::span<const uint64_t> sizes) {
  uint64_t total = std::accumulate(sizes.begin(), sizes.end(), uint64_t{0});
  for (; sizes.size() >= kFilesInMergeMin; sizes = sizes.subspan(1)) {
    total -= sizes[0];
    if (sizes[0] <= total) return sizes.size();
  }
  return 0;
}

Result<void> compact_archive(Catalog& catalog, const CompactionPlan& plan) {
  ArchiveCompactor compactor(plan);
  // Each round writes a file that no earlier one has written, or finds new damage.
  for (bool goes_on = true; goes_on;) {
    const auto listing = catalog.list_afresh();
    if (!listing) return listing.error();
    goes_on = compactor.run_round(**listing);
    if (plan.must_stop()) return Code::wait_cancelled;
  }
  return compactor.first_error();
}

Result<void> adopt_cold_directory(const std::string& journal_directory, const std::string& parent,
                                  const std::string& name) {
  namespace fs = std::filesystem;
  CASBOOK_ASSERT(parent.starts_with('/') && !name.empty());
  const auto former = read_cold_path(journal_directory);
  if (!former) return former.error();
  const std::string path =
      (parent / (former->empty() ? fs::path(name) : fs::path(*former).filename()))
          .lexically_normal();
  if (path == *former) return {};
  if (former->empty()) {
    if (const auto made = journal::DirectoryStorage::open(path); !made) return made.error();
    if (auto hidden = journal::restrict_directory(path, journal::find_readers(journal_directory));
        !hidden)
      return hidden;
  } else if (!journal::DirectoryStorage::at(*former).lacks(".") ||
             !journal::DirectoryStorage::at(path).has(".")) {
    return base::bad_argument("journal.cold_directory has changed. Move " + *former + " to " +
                              path);
  }
  return write_cold_path(journal_directory, path);
}

}  // namespace casbook::history
