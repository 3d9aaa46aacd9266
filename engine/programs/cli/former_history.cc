// The history that `restore --replace` sets aside: the old journal, and the book in memory.
#include "cli/journal_replacement.h"

#include <cstdio>
#include <filesystem>

#include "api/book_impl.h"
#include "backup/restore_source.h"
#include "base/clock.h"
#include "history/archive.h"
#include "journal/ownership.h"
#include "maintenance/host/mounts.h"

namespace casbook::cli {

namespace {

std::unique_ptr<backup::RestoreSource> try_open_remains(const std::string& directory) {
  auto opened = backup::open_remains(directory, true, [](const std::string&) {});
  return opened ? std::move(*opened) : nullptr;
}

bool is_housekeeping(std::span<const uint64_t> words) {
  const auto record = std::make_unique<log::Record>();
  log::unpack(words, *record);
  const auto kind = static_cast<RecordKind>(record->kind);
  return record->time_ms == 0 || kind == RecordKind::move_horizon ||
         kind == RecordKind::begin_incarnation ||
         (kind >= RecordKind::lease_acquire && kind <= RecordKind::lease_change);
}

// Returns the records of `former` that the restored book lacks, unless none is a change by a user.
std::optional<history::Range> find_left_out(const backup::RestoreSource* former,
                                            const backup::RestoreSource& from, Position restored) {
  if (!former) return std::nullopt;
  // A renumbering keeps every record, in a lower term.
  const auto last = backup::find_dated_mark(former->marks(), former->last.lsn());
  const auto kept = last ? from.marks()(last->position.lsn()) : std::nullopt;
  if (restored.lsn() >= former->last.lsn() && restored.term() < former->last.term() &&
      (!kept || kept->time_ms == last->time_ms))
    return std::nullopt;
  const uint64_t fork = backup::find_fork(from.marks(), former->marks(),
                                          std::min(restored.lsn(), former->last.lsn()));
  const history::Range later{fork + 1, former->last.lsn()};
  backup::RecordCursor cursor{later};
  (void)!former->read(cursor, [](auto record, const auto*) { return is_housekeeping(record); });
  return cursor.rest.is_empty() ? std::nullopt : std::optional(later);
}

}  // namespace

FormerHistory::~FormerHistory() {
  std::error_code ignored;
  const bool is_only_copy = !is_reported_ && !Book::observe(config_.book, config_.create.directory);
  if (!saved_memory_.empty() && !is_only_copy) std::filesystem::remove_all(saved_memory_, ignored);
}

Result<void> FormerHistory::save_memory(backup::RestoreSource& from, bool must_replay) {
  journal_ = try_open_remains(config_.journal.directory);
  const std::string place = daemon::resolve_path(config_.journal.directory) + ".memory";
  const auto book = Book::observe(config_.book, config_.create.directory);
  if (!book) {
    const auto earlier = try_open_remains(place);
    if (!earlier || earlier->find_hash_seed() != from.find_hash_seed()) return {};
    saved_memory_ = place;
    // If it is of another history, compare() finds that.
    if (must_replay) (void)!backup::add_journal(from, place);
    return {};
  }
  std::error_code ignored;
  std::filesystem::remove_all(place, ignored);
  const auto core = BookAccess::core_of(*book);
  const uint64_t lsn = book->position().lsn();
  const bool is_saved =
      lsn <= from.last.lsn() || (journal_ && journal_->end && lsn <= journal_->last.lsn());
  // A cluster's other hosts have the records of this one.
  if (is_saved || config_.cluster.is_set() || book->status().quarantined ||
      from.find_hash_seed() != core->mapping->geometry().hash_seed)
    return {};
  saved_memory_ = place;
  auto done = journal::make_directory_for(saved_memory_, std::nullopt);
  if (done) done = history::archive_ring(saved_memory_, core->store, lsn + 1);
  return done && must_replay ? backup::add_journal(from, saved_memory_) : done;
}

void FormerHistory::compare(const backup::RestoreSource& from, Position restored) {
  in_journal_ = find_left_out(journal_.get(), from, restored);
  if (!saved_memory_.empty())
    in_memory_ = find_left_out(try_open_remains(saved_memory_).get(), from, restored);
}

void FormerHistory::report(const std::string& old_journal, Json& said) {
  is_reported_ = true;
  if (!in_journal_ && !in_memory_) return;
  history::Range lost = in_journal_.value_or(history::Range{UINT64_MAX, 0});
  std::string places = in_journal_ ? old_journal : "";
  if (in_memory_) {
    lost = {std::min(lost.first, in_memory_->first), std::max(lost.last, in_memory_->last)};
    const std::string pending = std::exchange(saved_memory_, {});
    std::string kept = pending + "-" + std::to_string(base::wall_clock_ms());
    if (std::rename(pending.c_str(), kept.c_str()) != 0) kept = pending;
    places += (places.empty() ? "" : " and ") + kept;
    said["old_memory"] = kept;
  }
  said["left_out"] = {{"first_lsn", lost.first}, {"last_lsn", lost.last}};
  print_error("warning: the restored book lacks " + backup::describe_records(lost) +
              ", even if they were acknowledged as durable. What is left of them is in " + places +
              ". See 'Restore' in runbook.md before you start the programs that pay");
}

}  // namespace casbook::cli
