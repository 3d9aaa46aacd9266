#include "history/index/indexer.h"

#include <algorithm>

#include "base/assert.h"
#include "history/index/index.h"
#include "history/index/run_merge.h"
#include "journal/directory_storage.h"

namespace casbook::past {

namespace {

// Holds the entries of a new run, each packed into one word.
class NewRun {
 public:
  static constexpr uint32_t kOffsetBits = 20;
  static_assert(kIndexKeyBits + kOffsetBits <= 64);

  NewRun(uint64_t first_lsn, uint64_t chunk_records)
      : header_{.records = {first_lsn, first_lsn - 1}}, chunk_records_(chunk_records) {}

  void add(const book::Tables& tables, const log::Record& record) {
    const uint64_t lsn = ++header_.records.last;
    const uint64_t offset = lsn - header_.records.first;
    CASBOOK_ASSERT(lsn == record.position.lsn() && offset >> kOffsetBits == 0);
    const size_t known = packed_.size();
    add_keys(tables, record, packed_);
    for (uint64_t& word : std::span(packed_).subspan(known)) word = word << kOffsetBits | offset;
    if (record.time_ms == 0) return;
    if (chunks_.empty() || chunks_.back().count == chunk_records_) chunks_.emplace_back();
    chunks_.back().add(lsn, record.time_ms);
    header_.dates.add(lsn, record.time_ms);
  }
  // Lists of payments have many keys, so the number of records does not bound the memory.
  bool is_full() const { return packed_.size() >= kEntriesMax; }
  const RunHeader& header() const { return header_; }

  Result<void> write(RunWriter& writer) {
    std::ranges::sort(packed_);
    packed_.erase(std::unique(packed_.begin(), packed_.end()), packed_.end());
    for (const uint64_t word : packed_) {
      const uint64_t offset = word % (uint64_t{1} << kOffsetBits);
      const IndexEntry entry{word >> kOffsetBits, header_.records.first + offset};
      if (auto added = writer.add({&entry, 1}); !added) return added;
    }
    return writer.finish(chunks_);
  }

 private:
  static constexpr size_t kEntriesMax = 4'000'000;

  RunHeader header_;
  const uint64_t chunk_records_;
  std::vector<uint64_t> packed_;
  std::vector<Dates> chunks_;
};

class Indexer {
 public:
  Indexer(const std::shared_ptr<Catalog>& catalog, journal::Storage& storage,
          const IndexerOptions& options)
      : catalog_(*catalog), timeline_(catalog), storage_(storage), options_(options) {}

  Result<void> run() {
    if (const auto tidy = remove_useless_runs(); !tidy) return tidy.error();
    if (auto opened = timeline_.open(Timeline::Tail::omitted); !opened) return opened;
    for (const IndexPart& part : Index(timeline_).list_parts()) {
      if (part.is_indexed) continue;
      if (auto done = index_range(part.records); !done) return done;
    }
    if (auto merged = merge(); !merged) return merged;
    return first_read_error_;
  }
  uint64_t handled_lsn() const { return timeline_.end().lsn() - left_count_; }

 private:
  Result<std::shared_ptr<const Listing>> remove_useless_runs() {
    auto listing = catalog_.list_afresh();
    if (!listing) return listing;
    for (const std::string& name : (*listing)->index().useless_names)
      if (auto removed = storage_.remove(name); !removed) return removed.error();
    return listing;
  }

  Result<void> index_range(Range rest) {
    const uint64_t count_min = rest.last == timeline_.end().lsn() ? options_.new_records_min : 1;
    while (rest.count() >= count_min) {
      const Range piece = intersect(rest, {1, rest.first + options_.new_records_max - 1});
      NewRun run(piece.first, options_.chunk_records);
      const auto read = timeline_.read(piece, [&](const log::Record& record) {
        run.add(timeline_.core().tables, record);
        const bool must_look = record.position.lsn() % kRecordsBetweenLooks == 0;
        return !run.is_full() && !(must_look && options_.must_stop());
      });
      if (options_.must_stop()) return Code::wait_cancelled;
      if (!read && first_read_error_) first_read_error_ = read;
      rest.first = (read ? run.header().records.last : piece.last) + 1;
      if (!read) continue;
      if (auto written = write(run.header(), [&](RunWriter& to) { return run.write(to); });
          !written)
        return written;
      // A long backlog would otherwise leave more runs than a reader may open.
      if (++unmerged_ % kRunsBetweenMerges == 0)
        if (auto merged = merge(); !merged) return merged;
    }
    left_count_ = rest.count();
    return {};
  }

  Result<void> write(RunHeader header, const std::function<Result<void>(RunWriter&)>& fill) {
    const auto fingerprint = fingerprint_records(timeline_, header.fingerprinted());
    if (!fingerprint) return fingerprint.error();
    header.fingerprint = *fingerprint;
    RunWriter writer(storage_, header);
    return fill(writer);
  }

  // Each round leaves fewer runs, because it removes the inputs of a merge.
  Result<void> merge() {
    for (;;) {
      const auto listing = remove_useless_runs();
      if (!listing) return listing.error();
      const std::span<const RunFile> runs = (*listing)->index().runs;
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
    RunHeader header{.records = {inputs.front().records().first, inputs.back().records().last}};
    for (const RunFile& input : inputs) header.dates.add(input.header().dates);
    auto merged =
        write(header, [&](RunWriter& to) { return merge_runs(inputs, to, options_.must_stop); });
    if (!merged && merged.error().code != Code::damaged) return merged;
    // The next update rebuilds a damaged input from the records.
    for (const RunFile& input : inputs)
      if (merged || !input.verify())
        if (auto removed = storage_.remove(input.header().name()); !removed) return removed;
    return merged;
  }

  static constexpr uint64_t kRecordsBetweenLooks = 4096;
  static constexpr uint64_t kRunsBetweenMerges = 16;

  Catalog& catalog_;
  Timeline timeline_;
  journal::Storage& storage_;
  const IndexerOptions& options_;
  Result<void> first_read_error_;
  uint64_t unmerged_ = 0;
  uint64_t left_count_ = 0;
};

}  // namespace

Result<uint64_t> update_index(const std::shared_ptr<Catalog>& catalog,
                              const IndexerOptions& options) {
  const std::string directory = find_journal_directory(*catalog->core());
  CASBOOK_ASSERT(!directory.empty() && options.chunk_records != 0);
  CASBOOK_ASSERT(options.new_records_min != 0 && options.new_records_max != 0);
  CASBOOK_ASSERT(options.new_records_max <= uint64_t{1} << NewRun::kOffsetBits);
  const auto storage = journal::DirectoryStorage::open(index_path(directory));
  if (!storage) return storage.error();
  Indexer indexer(catalog, **storage, options);
  if (auto done = indexer.run(); !done) return done.error();
  return indexer.handled_lsn();
}

}  // namespace casbook::past
