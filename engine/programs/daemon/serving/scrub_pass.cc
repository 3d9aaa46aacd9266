#include "daemon/serving/scrub_pass.h"

#include <cerrno>

#include <casbook/book.h>

#include "base/hash.h"
#include "base/random_word.h"
#include "book/spill/filter_file.h"
#include "history/stored.h"
#include "journal/block_file.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "journal/header_damage.h"
#include "spill/run_directory.h"

namespace casbook::daemon {

namespace {

// Other causes of io_error, such as a lack of descriptors, say nothing about the file.
bool is_unreadable(const Error& error) {
  const Code code = error.code;
  return journal::is_damage(code) || code == Code::format_older || code == Code::format_newer ||
         error.error_number == EIO;
}

// A file can be replaced while it is read, so only a second failure counts.
template <class Read>
std::optional<Error> find_lasting_error(const Read& read) {
  if (const auto first = read(); first || !is_unreadable(first.error())) return std::nullopt;
  const auto second = read();
  if (second || !is_unreadable(second.error())) return std::nullopt;
  return second.error();
}

std::vector<std::string> list_archive_files(const std::string& journal_directory) {
  std::vector<std::string> files;
  if (const auto archive =
          journal::DirectoryStorage::observe(past::archive_path(journal_directory)))
    if (auto names = (*archive)->list()) files = std::move(*names);
  std::erase_if(files, [](const std::string& name) { return !past::parse_archive_name(name); });
  return files;
}

// Returns the book's filter if it claims to have the entries of the run.
std::shared_ptr<book::FilterFile> open_filter_of(const book::RunReader& run,
                                                 const std::string& book_path,
                                                 uint64_t journal_id) {
  const auto filter =
      book::FilterFile::open(book_path, {journal_id, run.header().hash_seed}, false);
  return filter && (*filter)->read_head().covered >= run.range().until ? *filter : nullptr;
}

}  // namespace

ScrubPass::ScrubPass(const api::Core& core, journal::Storage& storage, uint64_t journal_id,
                     const ScrubPlan& plan)
    : core_(core),
      storage_(storage),
      journal_id_(journal_id),
      plan_(plan),
      throttle_(plan.bytes_per_second),
      paced_(storage, [this](uint64_t bytes) { return pace(bytes); }) {}

void ScrubPass::clear_all_troubles() {
  for (const char* name : {"state_damaged", "checkpoint_damaged", "journal_damaged",
                           "archive_damaged", "audit_failed"})
    clear_trouble(name);
}

Result<void> ScrubPass::pace(uint64_t bytes) {
  throttle_.pass(bytes, plan_.must_stop);
  return plan_.must_stop() ? Result<void>(Code::wait_cancelled) : Result<void>();
}

void ScrubPass::report(Trouble trouble) {
  has_found_damage_ = true;
  trouble.text += ". See 'A damaged disk' in runbook.md";
  raise_trouble(std::move(trouble));
}

void ScrubPass::ask_for_checkpoint() const {
  // Relaxed: no commit of this thread has to be in it.
  core_.mapping->journal().checkpoint_asked.add_relaxed(1);
}

void ScrubPass::check_small_files() {
  std::optional<Error> damage;
  for (const char* name : {"state", "configuration", "peers", "runs"}) {
    const auto is_mended = journal::mend_block_file(storage_, name);
    if (is_mended && *is_mended) log_event(Severity::warn, "file_repaired", {{"name", name}});
    if (!is_mended && is_unreadable(is_mended.error())) damage = is_mended.error();
  }
  if (!damage) return clear_troubles("state_damaged");
  report({.name = "state_damaged",
          .text = "the daemon could not start again, because " + damage->detail});
}

// Returns the position of the newest sound checkpoint.
std::optional<Position> ScrubPass::check_checkpoints() {
  const auto names = journal::list_checkpoints(storage_);
  if (!names) return std::nullopt;
  std::optional<Position> sound;
  std::optional<Error> unreplaced;
  for (const std::string& name : *names) {
    bool is_verified = false;
    const auto damage = find_lasting_error([&] {
      auto verified = journal::verify_checkpoint(paced_, name);
      is_verified = static_cast<bool>(verified);
      return verified;
    });
    if (is_verified && !sound) sound = journal::checkpoint_position(name);
    if (damage && !sound) unreplaced = damage;
    if (damage && sound && storage_.remove(name))
      log_event(Severity::warn, "checkpoint_removed", {{"error", damage->message()}});
  }
  if (!unreplaced) {
    clear_trouble("checkpoint_damaged");
    return sound;
  }
  report({.name = "checkpoint_damaged",
          .text = "the daemon is writing a checkpoint in place of a damaged one: " +
                  unreplaced->detail});
  ask_for_checkpoint();
  return sound;
}

// Mends what the other hosts can replace, and returns the first damage that remains.
Result<std::optional<journal::JournalDamage>> ScrubPass::find_lasting_damage(uint64_t from_lsn) {
  const journal::DamageSearch search{.from_lsn = from_lsn, .end_lsn = plan_.end_lsn};
  uint64_t mended_index = 0;
  // Each round mends a later entry. Only the first reads slowly, because damage is urgent.
  for (auto damage = journal::find_damage(paced_, journal_id_, search); !damage || *damage;) {
    if (!damage && !is_unreadable(damage.error())) return damage;
    damage = journal::find_damage(storage_, journal_id_, search);
    if (!damage && is_unreadable(damage.error()))
      return std::optional(journal::JournalDamage{damage.error()});
    if (!damage || !*damage || !(*damage)->after || !plan_.repairs.mend_entry) return damage;
    const journal::JournalEnd after = *(*damage)->after;
    if (after.index < mended_index || !plan_.repairs.mend_entry(after, plan_.must_stop))
      return damage;
    mended_index = after.index + 1;
  }
  return std::optional<journal::JournalDamage>();
}

void ScrubPass::check_segment_headers() {
  const auto segments = journal::list_segments(storage_, journal_id_);
  if (!segments) return;
  const auto checked = journal::check_headers(*segments);
  if (checked) return clear_troubles("journal_damaged");
  report({.name = "journal_damaged", .severity = Severity::warn, .text = checked.error().detail});
}

void ScrubPass::check_journal() {
  const uint64_t covered_lsn = check_checkpoints().value_or(Position{}).lsn();
  const auto damage = find_lasting_damage(0);
  if (!damage) return;  // a segment was removed meanwhile, or the daemon stops
  if (!*damage) return check_segment_headers();
  const auto needed = covered_lsn == 0 ? damage : find_lasting_damage(covered_lsn + 1);
  if (!needed) return;
  if (!*needed)
    return report(
        {.name = "journal_damaged",
         .severity = Severity::warn,
         .text = "a checkpoint covers damage in the journal, but the history of those payments is "
                 "unreadable unless the archive has it: " +
                 (*damage)->error.detail});
  report(
      {.name = "journal_damaged",
       .text =
           "the book could not be rebuilt from this disk, so the daemon is writing a checkpoint: " +
           (*needed)->error.detail});
  if (covered_lsn + 1 < plan_.end_lsn) ask_for_checkpoint();
}

void ScrubPass::check_id_runs() {
  const std::string directory = book::id_runs_path(storage_.describe());
  auto chain = spill::open_chain(directory);
  if (!chain) return;
  // Each run is closed after its turn, or one that was merged meanwhile would keep its space.
  for (; !chain->runs.empty(); chain->runs.pop_back()) {
    const book::RunReader& run = chain->runs.back();
    const auto filter = open_filter_of(run, core_.mapping->path(), journal_id_);
    bool is_filter_intact = true;
    uint64_t bytes = 0;
    const auto compare = [&](const book::SpillEntry& entry) {
      bytes += entry.words().size_bytes();
      if (filter && entry.is_filtered())
        is_filter_intact &= filter->has_intact(entry.hash(run.header().hash_seed));
    };
    const auto read = run.scan(compare, [&] { return !pace(std::exchange(bytes, 0)); });
    if (!is_filter_intact || (!read && is_unreadable(read.error())))
      spill::mark_suspect(directory, run.range());
    if (!pace(bytes)) return;
  }
}

void ScrubPass::check_archive_file(const std::string& name, ArchiveProgress& progress) {
  const std::string path = past::archive_path(storage_.describe());
  const auto observed = journal::DirectoryStorage::observe(path);
  progress.damaged.erase(name);
  if (!observed) return;
  const journal::PacedStorage paced(**observed, [this](uint64_t bytes) { return pace(bytes); });
  const auto damage = find_lasting_error([&] { return past::verify_archive_file(paced, name); });
  if (!damage) return;
  if (plan_.repairs.mend_archive)
    if (const auto archive = journal::DirectoryStorage::open(path))
      if (plan_.repairs.mend_archive({**archive, core_.store, *past::parse_archive_name(name)},
                                     plan_.must_stop))
        return;
  progress.damaged[name] = damage->detail;
}

void ScrubPass::report_archive(const ArchiveProgress& progress) {
  if (progress.damaged.empty()) return clear_troubles("archive_damaged");
  report({.name = "archive_damaged",
          .text = "a part of the history is unreadable: " + progress.damaged.begin()->second});
}

void ScrubPass::recheck_archive(ArchiveProgress& progress) {
  for (const auto damaged = progress.damaged; const auto& file : damaged)
    check_archive_file(file.first, progress);
  report_archive(progress);
}

void ScrubPass::check_archive(ArchiveProgress& progress, int64_t until_ns) {
  const std::vector<std::string> files = list_archive_files(storage_.describe());
  // A daemon begins anywhere, so that restarts do not leave the end of a large archive unread.
  const uint64_t first =
      progress.last_read.empty()
          ? base::random_word() >> 1
          : static_cast<uint64_t>(std::ranges::upper_bound(files, progress.last_read) -
                                  files.begin());
  for (uint64_t i = 0; i < files.size() && !plan_.must_stop(); ++i) {
    progress.last_read = files[(first + i) % files.size()];
    check_archive_file(progress.last_read, progress);
    report_archive(progress);
    if (base::monotonic_ns() >= until_ns) return;
  }
}

// An audit that could not be finished says nothing. The next pass tries again.
void ScrubPass::run_audit(const std::string& book, const std::string& directory) {
  if (plan_.must_stop()) return;
  const auto observed = Book::observe(book, directory);
  const auto audit = observed ? observed->audit() : observed.error();
  if (!audit) return;
  if (audit->ok) return clear_troubles("audit_failed");
  raise_trouble({.name = "audit_failed",
                 .text = "the book is inconsistent. Run `casbook audit`, and see 'A diverged book' "
                         "in runbook.md. The first problem is: " +
                         (audit->problems.empty() ? "" : audit->problems.front())});
}

}  // namespace casbook::daemon
