// The scrub's checks of the archive, the cold directory and the index.
#include "base/random_word.h"
#include "history/archive.h"
#include "history/index/index.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "log/durable.h"
#include "maintenance/upkeep/scrub_pass.h"

namespace casbook::daemon {

namespace {

void add_files_of(const std::string& directory, std::set<HistoryFile>& files) {
  if (const auto names = journal::DirectoryStorage::at(directory).list())
    for (const std::string& name : *names)
      if (history::parse_archive_name(name)) files.insert({name, directory});
}

}  // namespace

history::Range HistoryFile::records() const {
  const auto bounds = history::parse_archive_name(name);
  return bounds ? history::Range{bounds->first.lsn(), bounds->last.lsn()} : history::Range{1, 0};
}

// The archive's own files are checked even if the history as a whole cannot be opened.
std::set<HistoryFile> ScrubPass::list_archive_files() const {
  std::set<HistoryFile> files;
  if (!history::has_archive(storage_.describe())) return files;
  const auto stored =
      history::StoredRecords::open(storage_.describe(), log::durable_position(core_.store));
  if (!stored) {
    add_files_of(history::archive_path(storage_.describe()), files);
    return files;
  }
  for (const history::Extent& extent : (*stored)->extents())
    if (history::parse_archive_name(extent.name))
      files.insert({extent.name, extent.storage->describe()});
  return files;
}

void ScrubPass::check_archive_file(const HistoryFile& file, ArchiveProgress& progress) {
  const auto directory = journal::DirectoryStorage::at(file.directory);
  const journal::PacedStorage paced = pace_reads_of(directory);
  const auto damage =
      find_lasting_error([&] { return history::verify_archive_file(paced, file.name); });
  progress.damaged.erase(file);
  if (!damage) return;
  const DamagedHistory damaged{core_.store, file.directory, file.records(),
                               history::parse_archive_name(file.name)};
  if (!plan_.repairs.repair_history || !plan_.repairs.repair_history(damaged, plan_.must_stop))
    progress.damaged[file] = damage->detail;
}

// The indexer builds the run again from the records.
void ScrubPass::check_index_run(const HistoryFile& file) {
  auto directory = journal::DirectoryStorage::at(file.directory);
  const journal::PacedStorage paced = pace_reads_of(directory);
  const auto damage = find_lasting_error([&] {
    const auto run = history::RunFile::open(paced, file.name);
    return run ? run->verify() : run.error();
  });
  if (damage && directory.remove(file.name))
    log_event(Severity::warn, "index_run_removed", {{"error", damage->message()}});
}

void ScrubPass::report_archive(const ArchiveProgress& progress) {
  std::vector<history::Range> ranges{};
  ranges.reserve(progress.damaged.size());
  for (const auto& file : progress.damaged) ranges.push_back(file.first.records());
  if (plan_.repairs.note_damaged_history)
    plan_.repairs.note_damaged_history(history::join_ranges(std::move(ranges)));
  if (progress.damaged.empty()) return clear_troubles("archive_damaged");
  report({.name = "archive_damaged",
          .text = "a part of the history is unreadable: " + progress.damaged.begin()->second});
}

void ScrubPass::recheck_archive(ArchiveProgress& progress, const std::set<uint64_t>& suspect_lsns) {
  std::set<HistoryFile> files;
  if (!suspect_lsns.empty()) files = list_archive_files();
  std::erase_if(files, [&](const HistoryFile& file) {
    const auto suspect = suspect_lsns.lower_bound(file.records().first);
    return suspect == suspect_lsns.end() || !file.records().has(*suspect);
  });
  for (const auto& file : progress.damaged) files.insert(file.first);
  for (const HistoryFile& file : files) check_archive_file(file, progress);
  report_archive(progress);
}

void ScrubPass::check_history(ArchiveProgress& progress, int64_t until_ns) {
  std::set<HistoryFile> files = list_archive_files();
  const std::string index = history::index_path(storage_.describe());
  if (const auto runs = history::list_run_names(journal::DirectoryStorage::at(index)))
    for (const std::string& name : *runs) files.insert({name, index});
  if (files.empty()) return;
  // A daemon begins anywhere, so that restarts do not leave the end of a large archive unread.
  if (progress.last_read.name.empty())
    progress.last_read =
        *std::next(files.begin(), static_cast<ptrdiff_t>(base::random_word() % files.size()));
  for (size_t left = files.size(); left > 0 && !plan_.must_stop(); --left) {
    const auto next = files.upper_bound(progress.last_read);
    progress.last_read = next == files.end() ? *files.begin() : *next;
    if (progress.last_read.directory == index)
      check_index_run(progress.last_read);
    else
      check_archive_file(progress.last_read, progress);
    report_archive(progress);
    if (base::monotonic_ns() >= until_ns) return;
  }
}

// Archiving cannot pass a damaged entry. The other hosts have its records even after they have
// compacted the entry itself, so the records that are not archived yet are fetched instead.
void ScrubPass::archive_around_damage() {
  const std::string journal = storage_.describe();
  if (!plan_.repairs.repair_history || !history::has_archive(journal)) return;
  const auto segments = journal::list_segments(storage_, journal_id_);
  if (!segments || segments->empty()) return;
  std::vector<history::Range> archived{};
  for (const HistoryFile& file : list_archive_files()) archived.push_back(file.records());
  const history::Range journaled{segments->front().header.next_lsn, plan_.end_lsn - 1};
  for (const history::Range& rest :
       history::subtract_ranges({journaled}, history::join_ranges(archived))) {
    const auto damage = journal::find_damage(storage_, journal_id_,
                                             {.from_lsn = rest.first, .end_lsn = rest.last + 1});
    // After a failure, journal_damaged stays, and the next pass tries again.
    if (damage && *damage)
      (void)!plan_.repairs.repair_history({core_.store, history::archive_path(journal), rest},
                                          plan_.must_stop);
  }
}

}  // namespace casbook::daemon
