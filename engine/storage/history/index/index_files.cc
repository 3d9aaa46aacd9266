#include "history/index/index_files.h"

#include <algorithm>

#include "history/timeline.h"
#include "journal/directory_storage.h"
#include "log/log_reader.h"

namespace casbook::history {

namespace {

// Returns all runs with a sound header. A merged run comes before its inputs.
IndexFiles open_all_runs(const journal::Storage& storage) {
  IndexFiles files;
  const auto names = list_run_names(storage);
  if (!names) {
    files.has_undecided = names.error().code != Code::book_missing;
    return files;
  }
  for (const std::string& name : *names) {
    auto run = RunFile::open(storage, name);
    if (run)
      files.runs.push_back(std::move(*run));
    else if (run.error().code == Code::damaged)
      files.useless_names.push_back(name);
    else
      files.has_undecided = true;
  }
  std::ranges::sort(files.runs, {}, [](const RunFile& run) {
    return std::pair(run.records().first, ~run.records().last);
  });
  return files;
}

// Fails if that cannot be told now.
Result<bool> is_run_of_history(const IndexRunHeader& run, Timeline& timeline,
                               const ProvenRuns& proven) {
  // A follower that is being rebuilt may reach this run later.
  if (run.records.last >= log::log_end(timeline.core().store)) return Code::past_missing;
  if (!timeline.has(run.fingerprinted())) return false;
  if (proven.contains(run.checksum)) return true;
  const auto fingerprint = fingerprint_records(timeline, run.fingerprinted());
  if (!fingerprint) return fingerprint.error();
  return *fingerprint == run.fingerprint;
}

}  // namespace

std::string index_path(const std::string& journal_directory) {
  return archive_path(journal_directory) + "/index";
}

// Leaves out the cells, whose numbers change in a resize.
Result<uint64_t> fingerprint_records(Timeline& timeline, Range range) {
  uint64_t hash = 0;
  const auto read = timeline.read(range, [&](const log::Record& record) {
    const uint64_t head[] = {record.position.value, static_cast<uint64_t>(record.time_ms)};
    hash = base::hash_bytes(head, sizeof head, hash);
    hash = base::hash_bytes(record.notes, record.note_count * sizeof(uint64_t), hash);
    return true;
  });
  if (!read) return read.error();
  return hash;
}

IndexFiles open_index_files(const std::string& journal_directory, Timeline& timeline,
                            ProvenRuns& proven) {
  const auto storage = journal::DirectoryStorage::at(index_path(journal_directory));
  IndexFiles files = open_all_runs(storage);
  // A merge may have removed a run since it was listed.
  if (files.has_undecided) files = open_all_runs(storage);
  for (RunFile& run : std::exchange(files.runs, {})) {
    const bool is_replaced =
        !files.runs.empty() && run.records().first <= files.runs.back().records().last;
    const auto is_usable = is_replaced ? false : is_run_of_history(run.header(), timeline, proven);
    if (!is_usable)
      files.has_undecided = true;
    else if (*is_usable)
      files.runs.push_back(std::move(run));
    else
      files.useless_names.push_back(run.header().name());
  }
  proven.clear();
  for (const RunFile& run : files.runs) proven.insert(run.header().checksum);
  return files;
}

Result<IndexReport> verify_index(const std::string& journal_directory) {
  IndexReport report;
  const auto storage = journal::DirectoryStorage::observe(index_path(journal_directory));
  if (!storage) return report;
  const auto names = list_run_names(**storage);
  if (!names) return names.error();
  std::vector<Range> covered;
  for (const std::string& name : *names) {
    const auto run = RunFile::open(**storage, name);
    if (!run && run.error().code == Code::book_missing) continue;  // It has been merged.
    if (!run) return run.error();
    if (auto whole = run->verify(); !whole) return whole.error();
    covered.push_back(run->records());
    ++report.files;
    report.bytes += run->bytes();
  }
  for (const Range& range : join_ranges(std::move(covered))) report.records += range.count();
  return report;
}

}  // namespace casbook::history
