#include "history/index/indexer.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/error.h"
#include "history/index/index.h"
#include "history/index/new_run.h"
#include "history/journal_pass.h"
#include "journal/directory_storage.h"

namespace casbook::history {

namespace {

enum class Runs { small, large };

class Indexer {
 public:
  Indexer(const std::shared_ptr<Catalog>& catalog, journal::Storage& storage,
          const IndexerOptions& options, Runs runs)
      : catalog_(*catalog), timeline_(catalog), storage_(storage), options_(options), runs_(runs) {}

  Result<void> run() {
    if (const auto tidy = remove_useless_runs(); !tidy) return tidy.error();
    if (auto opened = timeline_.open(Timeline::Tail::omitted); !opened) return opened;
    for (const IndexPart& part : Index(timeline_).list_parts()) {
      if (part.is_indexed || runs_ == Runs::large) continue;
      if (auto done = index_range(part.records); !done) return done;
    }
    if (auto merged = merge(); !merged) return merged;
    return first_read_error_;
  }
  uint64_t handled_lsn() const { return timeline_.end().lsn() - left_count_; }

 private:
  // The indexer of the other runs may have found this one useless already.
  Result<void> remove(const std::string& name) {
    auto removed = storage_.remove(name);
    return !removed && removed.error().code == Code::book_missing ? Result<void>() : removed;
  }

  Result<std::shared_ptr<const Listing>> remove_useless_runs() {
    auto listing = catalog_.list_afresh();
    if (!listing) return listing;
    for (const std::string& name : (*listing)->index().useless_names)
      if (auto removed = remove(name); !removed) return removed.error();
    return listing;
  }

  Result<void> collect(Range piece, NewRun& run) {
    const auto add = [&](RunPart part) {
      run.add(std::move(part));
      options_.note_progress(run.header().records.last);
      return !run.is_full() && !options_.must_stop();
    };
    if (options_.pass) options_.pass->read(piece, add, options_.must_stop);
    if (run.is_full()) return {};
    const auto begin_part = [&](uint64_t lsn) {
      return RunPart(piece.first, {lsn, std::min(lsn + kRecordsBetweenChecks - 1, piece.last)});
    };
    const Range rest{run.header().records.last + 1, piece.last};
    RunPart part = begin_part(rest.first);
    return timeline_.read(rest, [&](const log::Record& record) {
      part.add(timeline_.core().tables, record);
      return !part.is_complete() || add(std::exchange(part, begin_part(record.position.lsn() + 1)));
    });
  }

  Result<void> index_range(Range rest) {
    const uint64_t count_min = rest.last == timeline_.end().lsn() ? options_.new_records_min : 1;
    while (rest.count() >= count_min) {
      const Range piece = intersect(rest, {1, rest.first + options_.new_records_max - 1});
      NewRun run(piece.first, options_.chunk_records);
      const auto read = collect(piece, run);
      if (options_.must_stop()) return Code::wait_cancelled;
      if (!read && first_read_error_) first_read_error_ = read;
      rest.first = (read ? run.header().records.last : piece.last) + 1;
      if (!read) continue;
      if (auto written = write(run.header(), [&](RunWriter& to) { return run.write(to); });
          !written)
        return written;
      options_.note_progress(run.header().records.last);
      // A long backlog would otherwise leave more runs than a reader may open.
      if (++unmerged_ % kRunsBetweenMerges == 0)
        if (auto merged = merge(); !merged) return merged;
    }
    left_count_ = rest.count();
    return {};
  }

  Result<void> write(IndexRunHeader header, const std::function<Result<void>(RunWriter&)>& fill) {
    const auto fingerprint = fingerprint_records(timeline_, header.fingerprinted());
    if (!fingerprint) return fingerprint.error();
    header.fingerprint = *fingerprint;
    RunWriter writer(storage_, header, runs_ == Runs::large ? "merge.new" : kUnfinishedRun);
    return fill(writer);
  }

  std::span<const RunFile> select_own(std::span<const RunFile> runs) const {
    size_t count = runs.size();
    while (count > 0 && runs[count - 1].records().count() < options_.large_records_min) --count;
    return runs_ == Runs::large ? runs.first(count) : runs.subspan(count);
  }

  // Each round leaves fewer runs, because it removes the inputs of a merge.
  Result<void> merge() {
    for (;;) {
      const auto listing = remove_useless_runs();
      if (!listing) return listing.error();
      const std::span<const RunFile> runs = select_own((*listing)->index().runs);
      std::vector<Range> ranges;
      for (const RunFile& run : runs) ranges.push_back(run.records());
      const MergeChoice choice = choose_merge(ranges);
      if (choice.count == 0) return {};
      const auto inputs = runs.subspan(choice.first, choice.count);
      uint64_t bytes = 0;
      for (const RunFile& input : inputs) bytes += input.bytes();
      // The index is complete without this merge, which a later update tries again.
      if (!expect_room_to_merge(storage_.describe(), bytes)) return {};
      if (auto merged = replace(inputs); !merged) return merged;
    }
  }

  Result<void> replace(std::span<const RunFile> inputs) {
    IndexRunHeader header{
        .records = {inputs.front().records().first, inputs.back().records().last}};
    for (const RunFile& input : inputs) header.dates.add(input.header().dates);
    auto merged =
        write(header, [&](RunWriter& to) { return merge_runs(inputs, to, options_.must_stop); });
    if (!merged && merged.error().code != Code::damaged) return merged;
    // The next update rebuilds a damaged input from the records.
    for (const RunFile& input : inputs)
      if (merged || !input.verify())
        if (auto removed = remove(input.header().name()); !removed) return removed;
    return merged;
  }

  static constexpr uint64_t kRecordsBetweenChecks = 4096;
  static constexpr uint64_t kRunsBetweenMerges = 16;

  Catalog& catalog_;
  Timeline timeline_;
  journal::Storage& storage_;
  const IndexerOptions& options_;
  const Runs runs_;
  Result<void> first_read_error_;
  uint64_t unmerged_ = 0;
  uint64_t left_count_ = 0;
};

}  // namespace

Result<uint64_t> update_index(const std::shared_ptr<Catalog>& catalog,
                              const IndexerOptions& options) {
  const std::string directory = find_journal_directory(*catalog->core());
  if (directory.empty()) return base::error_of(Code::not_served, "the book names no journal");
  CASBOOK_ASSERT(options.chunk_records != 0);
  CASBOOK_ASSERT(options.new_records_min != 0 && options.new_records_max != 0);
  CASBOOK_ASSERT(options.new_records_max <= uint64_t{1} << kRunOffsetBits);
  const auto storage = journal::DirectoryStorage::open(index_path(directory));
  if (!storage) return storage.error();
  Indexer indexer(catalog, **storage, options, Runs::small);
  if (auto done = indexer.run(); !done) return done.error();
  return indexer.handled_lsn();
}

Result<void> merge_large_runs(const std::shared_ptr<Catalog>& catalog,
                              const IndexerOptions& options) {
  auto storage =
      journal::DirectoryStorage::at(index_path(find_journal_directory(*catalog->core())));
  return Indexer(catalog, storage, options, Runs::large).run();
}

}  // namespace casbook::history
