#include "maintenance/upkeep/scrub_pass.h"

#include <casbook/book.h>

#include "book/spill/filter_file.h"
#include "journal/block_file.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "journal/header_damage.h"
#include "journal/resize_note.h"
#include "spill/spare_runs.h"

namespace casbook::daemon {

namespace {

// An io_error, such as a lack of descriptors, says nothing about the file.
bool is_unreadable(const Error& error) {
  const Code code = error.code;
  return journal::is_damage(code) || code == Code::format_older || code == Code::format_newer;
}

// A RunReader would take the pages from the page cache.
Result<void> scan_stored_run(const journal::Storage& storage, book::SpillRange range,
                             const book::RunReader::Visit& visit) {
  constexpr uint64_t kPagesInRead = 64;
  const auto file = storage.open(range.name(), journal::Storage::Access::read);
  if (!file) return file.error();
  std::vector<book::RunPage> pages(1);
  const auto read_from = [&](uint64_t number) {
    return (*file)->read(number * sizeof(book::RunPage), std::as_writable_bytes(std::span(pages)));
  };
  if (auto read = read_from(0); !read) return read;
  const auto header = book::decode_run_header(pages.front(), range);
  if (!header) return header.error();
  for (uint64_t number = 1; number <= header->pages;) {
    pages.resize(std::min(kPagesInRead, header->pages + 1 - number));
    if (auto read = read_from(number); !read) return read;
    for (const book::RunPage& page : pages) {
      if (!page.is_sound(*header, number++)) return Code::damaged;
      page.for_each([&](const book::SpillEntry& entry) {
        if (range.has(entry.position())) visit(entry);
      });
    }
  }
  return {};
}

// The daemon verifies a suspect run through the page cache, which may still have sound pages.
void evict_from_page_cache(const std::string& directory, const std::string& name) {
  if (const auto buffered = journal::DirectoryStorage::open(directory, {.direct = false}))
    (void)!(*buffered)->open(name, journal::Storage::Access::read);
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
      paced_(pace_reads_of(storage)) {}

void ScrubPass::clear_all_troubles() {
  for (const char* name : {"state_damaged", "checkpoint_damaged", "journal_damaged",
                           "archive_damaged", "audit_failed"})
    clear_trouble(name);
}

Result<void> ScrubPass::pace(uint64_t bytes) {
  throttle_.pass(bytes, plan_.must_stop);
  return plan_.must_stop() ? Result<void>(Code::wait_cancelled) : Result<void>();
}

journal::PacedStorage ScrubPass::pace_reads_of(const journal::Storage& storage) {
  return {storage, [this](uint64_t bytes) { return pace(bytes); }};
}

// A file can be replaced while it is read, so only a second failure counts.
std::optional<Error> ScrubPass::find_lasting_error(const std::function<Result<void>()>& read) {
  if (const auto first = read(); first || !is_unreadable(first.error())) return std::nullopt;
  const auto second = read();
  if (second || !is_unreadable(second.error())) return std::nullopt;
  return second.error();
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
  std::vector<std::string> names{"state", "configuration", "peers", "runs", "archive/cold"};
  if (const auto notes = journal::list_resize_notes(storage_))
    for (const journal::ResizeNote& note : *notes) names.push_back(note.name());
  std::optional<Error> damage;
  for (const std::string& name : names) {
    const auto is_repaired = journal::mend_block_file(storage_, name);
    if (is_repaired && *is_repaired) log_event(Severity::warn, "file_repaired", {{"name", name}});
    if (!is_repaired && is_unreadable(is_repaired.error())) damage = is_repaired.error();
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
      return verified ? Result<void>() : verified.error();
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

// Repairs what the other hosts can replace, and returns the first damage that remains.
Result<std::optional<journal::JournalDamage>> ScrubPass::find_lasting_damage(uint64_t from_lsn) {
  const journal::DamageSearch search{.from_lsn = from_lsn, .end_lsn = plan_.end_lsn};
  const journal::PacedStorage unpaced(storage_, [](uint64_t) { return Result<void>(); });
  uint64_t repaired_index = 0;
  // Each round repairs a later entry. Only the first reads slowly, because damage is urgent.
  for (auto damage = journal::find_damage(paced_, journal_id_, search); !damage || *damage;) {
    if (!damage && !is_unreadable(damage.error())) return damage;
    damage = journal::find_damage(unpaced, journal_id_, search);
    if (!damage && is_unreadable(damage.error()))
      return std::optional(journal::JournalDamage{damage.error()});
    if (!damage || !*damage || !(*damage)->after || !plan_.repairs.repair_entry) return damage;
    const journal::JournalEnd after = *(*damage)->after;
    if (after.index < repaired_index || !plan_.repairs.repair_entry(after, plan_.must_stop))
      return damage;
    repaired_index = after.index + 1;
  }
  return std::optional<journal::JournalDamage>();
}

void ScrubPass::check_segment_headers() {
  const auto segments = journal::list_segments(paced_, journal_id_);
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
  archive_around_damage();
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
  // A checkpoint begins by repairing the headers of the segments.
  if (covered_lsn + 1 < plan_.end_lsn || !(*needed)->after) ask_for_checkpoint();
}

// The upkeep of the archive copies a removed spare run again from the ID runs.
void ScrubPass::check_spare_runs() {
  auto files = journal::DirectoryStorage::at(spill::spare_runs_path(storage_.describe()));
  const journal::PacedStorage paced = pace_reads_of(files);
  const auto runs = spill::list_runs(files.describe());
  if (!runs) return;
  for (const book::SpillRange& run : *runs)
    if (find_lasting_error([&] { return scan_stored_run(paced, run, [](const auto&) {}); }) &&
        files.remove(run.name()))
      log_event(Severity::warn, "spare_run_removed", {{"name", run.name()}});
}

void ScrubPass::check_id_runs() {
  check_spare_runs();
  const std::string directory = book::id_runs_path(storage_.describe());
  auto chain = spill::open_chain(directory);
  if (!chain) return;
  const auto files = journal::DirectoryStorage::at(directory);
  const journal::PacedStorage paced = pace_reads_of(files);
  // Each run is closed after its turn, or one that was merged meanwhile would keep its space.
  for (; !chain->runs.empty(); chain->runs.pop_back()) {
    const book::RunReader& run = chain->runs.back();
    const auto filter = open_filter_of(run, core_.mapping->path(), journal_id_);
    bool is_filter_intact = true;
    const auto compare = [&](const book::SpillEntry& entry) {
      if (filter && entry.is_filtered())
        is_filter_intact &= filter->has_intact(entry.hash(run.header().hash_seed));
    };
    const auto read = scan_stored_run(paced, run.range(), compare);
    const bool is_damaged = !read && is_unreadable(read.error());
    if (is_damaged) evict_from_page_cache(directory, run.range().name());
    if (is_damaged || !is_filter_intact) spill::mark_suspect(directory, run.range());
    if (plan_.must_stop()) return;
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
