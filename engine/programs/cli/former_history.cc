// The history that `restore --replace` sets aside: the old journal, and the book in memory.
#include "cli/journal_replacement.h"

#include <cstdio>
#include <filesystem>

#include "api/book_impl.h"
#include "backup/restore_source.h"
#include "base/clock.h"
#include "base/error.h"
#include "history/archive.h"
#include "journal/lost_tail.h"
#include "journal/ownership.h"
#include "journal/readers.h"
#include "journal/state_file.h"
#include "log/log_reader.h"
#include "maintenance/host/mounts.h"
#include "maintenance/host/witness.h"
#include "migration/book/former_arena.h"
#include "renumber/renumber.h"

namespace casbook::cli {

namespace {

// Returns null if nothing is left there, apart from an interrupted restore.
Result<std::unique_ptr<backup::RestoreSource>> open_if_present(const std::string& directory) {
  const auto storage = journal::DirectoryStorage::at(directory);
  if (storage.lacks(".") || (storage.has("restoring") && storage.lacks("state")))
    return std::unique_ptr<backup::RestoreSource>();
  return backup::open_remains(directory, true, [](const std::string&) {});
}

struct BookInMemory {
  std::shared_ptr<api::Core> core{};  // null if the book is missing or damaged
  bool is_quarantined = false;
};

// An arena of an earlier format is read through a copy.
Result<BookInMemory> open_memory(const daemon::Config& config) {
  if (const auto book = Book::observe(config.book, config.create.directory))
    return BookInMemory{BookAccess::core_of(*book), book->status().quarantined};
  const auto former = migration::FormerArena::lock(config.create.directory, config.book);
  if (!former) return former.error();
  if (!*former) return BookInMemory{};
  const auto copy = (*former)->copy();
  if (copy) return BookInMemory{*copy, (*former)->is_quarantined()};
  const bool is_damaged =
      copy.error().code == Code::damaged || copy.error().code == Code::truncated;
  return is_damaged ? Result(BookInMemory{}) : copy.error();
}

bool is_housekeeping(std::span<const uint64_t> words) {
  const auto record = std::make_unique<log::Record>();
  log::unpack(words, *record);
  const auto kind = static_cast<RecordKind>(record->kind);
  return record->time_ms == 0 || kind == RecordKind::move_horizon ||
         kind == RecordKind::begin_incarnation ||
         (kind >= RecordKind::lease_acquire && kind <= RecordKind::lease_change);
}

bool is_of_other_book(const backup::RestoreSource& former, const backup::RestoreSource& from) {
  const auto seed = former.find_hash_seed();
  return seed && seed != from.find_hash_seed();
}

// A renumbering keeps every record, in the first term, and writes no manifest.
bool is_renumbering_of(const backup::RestoreSource& former, const backup::RestoreSource& from) {
  if (from.manifest || from.last.term() != renumber::kRenumberedTerm ||
      former.last.term() <= from.last.term() || from.last.lsn() < former.last.lsn() ||
      is_of_other_book(former, from))
    return false;
  const auto last = backup::find_dated_mark(former.marks(), former.last.lsn());
  const auto kept = last ? from.marks()(last->position.lsn()) : std::nullopt;
  return !kept || kept->time_ms == last->time_ms;
}

// Returns the last LSN up to which the source has the history of `former`.
uint64_t find_shared_lsn(const backup::RestoreSource& former, const backup::RestoreSource& from) {
  if (is_of_other_book(former, from)) return 0;
  const uint64_t common = std::min(from.last.lsn(), former.last.lsn());
  const uint64_t fork = backup::find_fork(from.marks(), former.marks(), common);
  if (fork != common) return fork;
  // A backup without an archive has too few records to show where two histories have parted.
  const backup::RecordMark witness =
      from.manifest ? from.manifest->tail.witness : backup::RecordMark{};
  const auto found = witness.time_ms == 0 ? std::nullopt : former.marks()(witness.position.lsn());
  const bool has_parted = (found && found != witness) ||
                          (former.last.lsn() == common && former.last.term() > from.last.term());
  return has_parted ? 0 : common;
}

}  // namespace

FormerHistory::~FormerHistory() {
  std::error_code ignored;
  const bool is_only_copy =
      is_memory_needed_ && !Book::observe(config_.book, config_.create.directory);
  if (!saved_memory_.empty() && !is_only_copy) std::filesystem::remove_all(saved_memory_, ignored);
}

Result<void> FormerHistory::save_memory(const backup::RestoreSource* journal) {
  const std::string place = daemon::resolve_path(config_.journal.directory) + ".memory";
  const auto book = open_memory(config_);
  if (!book) return book.error();
  if (!book->core) {
    if (journal::DirectoryStorage::at(place).has(".")) saved_memory_ = place;
    return {};
  }
  std::error_code ignored;
  std::filesystem::remove_all(place, ignored);
  const uint64_t lsn = log::last_position(book->core->store).lsn();
  if (lsn <= (journal && journal->end ? journal->last.lsn() : 0) || book->is_quarantined) return {};
  saved_memory_ = place;
  auto done = journal::make_directory_for(place, std::nullopt);
  if (done) done = journal::restrict_directory(place, {});
  return done ? history::archive_ring(place, book->core->store, lsn + 1) : done;
}

Result<void> FormerHistory::read_witness(const backup::RestoreSource& from) {
  const auto witnessed = daemon::Witness(config_).read();
  if (!witnessed) return witnessed.error();
  witnessed_ = *witnessed;
  // An earlier restore has replaced the witnessed journal, and no daemon has run since.
  const auto own = journal::DirectoryStorage::at(config_.journal.directory);
  if (const auto state = journal::read_state(own);
      state && state->journal_id != witnessed_.journal_id && !own.has(journal::kOwnWitnessName))
    witnessed_ = {};
  // A renumbering has freed the witnessed terms.
  if (!from.manifest && from.last.term() == renumber::kRenumberedTerm &&
      from.last.lsn() >= witnessed_.durable.lsn())
    witnessed_ = {};
  return {};
}

Result<void> FormerHistory::expect_witnessed(const backup::RestoreSource& from) const {
  const uint64_t lsn = witnessed_.durable.lsn();
  const auto reaches = [lsn](const Part& part) { return part.remains->last.lsn() >= lsn; };
  if (from.last.lsn() >= lsn || std::ranges::any_of(parts_, reaches)) return {};
  return base::error_of(Code::damaged, "this host's book was durable up to LSN " +
                                           std::to_string(lsn) + ", which no copy here reaches");
}

Result<void> FormerHistory::open(backup::RestoreSource& from, bool is_continued) {
  auto journal = open_if_present(config_.journal.directory);
  if (!journal)
    return base::reword(journal.error(), journal.error().detail + ". To give up the records in " +
                                             config_.journal.directory + ", move it away");
  if (auto read = read_witness(from); !read) return read;
  if (auto saved = save_memory(journal->get()); !saved) return saved;
  if (*journal) parts_.push_back({std::move(*journal)});
  if (!saved_memory_.empty()) {
    auto memory = open_if_present(saved_memory_);
    if (!memory) return memory.error();
    parts_.push_back({std::move(*memory)});
  }
  is_renumbered_ = std::erase_if(parts_, [&](const Part& part) {
                     return is_renumbering_of(*part.remains, from);
                   }) != 0;
  for (auto& [remains, is_added] : parts_) {
    const std::string path = daemon::resolve_path(remains->directory());
    is_added = std::ranges::any_of(from.parts(), [&](const backup::RestoreSource* part) {
      return part->own_last == remains->last && daemon::resolve_path(part->directory()) == path;
    });
    if (is_added || !is_continued ||
        find_shared_lsn(*remains, from) != std::min(from.last.lsn(), remains->last.lsn()))
      continue;
    auto added = backup::add_journal(from, path);
    if (!added && added.error().code != Code::bad_argument) return added;
    is_added = static_cast<bool>(added);
  }
  return {};
}

uint64_t FormerHistory::promised_term() const {
  uint64_t term = witnessed_.reserved_term;
  for (const Part& part : parts_)
    term = std::max(term, part.remains->storage->has("state") ? part.remains->promised_term
                                                              : part.remains->last.term() + 1);
  return term;
}

std::optional<FormerHistory::Loss> FormerHistory::find_loss(const backup::RestoreSource& from,
                                                            uint64_t restored_lsn) const {
  std::optional<Loss> loss;
  for (const auto& [former, is_added] : parts_) {
    const uint64_t shared = std::min(restored_lsn, find_shared_lsn(*former, from));
    Loss own{.records = {shared + 1, former->last.lsn()}};
    backup::RecordCursor cursor{own.records};
    (void)!former->read(cursor, [&](auto record, const auto*) {
      if (!is_housekeeping(record)) own.first_change = backup::mark_record(record);
      return !own.first_change;
    });
    // The restore itself reports the damaged end of a part that it reads.
    if (!own.first_change && cursor.rest.is_empty() && (is_added || former->end)) continue;
    const auto last_shared = former->marks()(shared);
    if (last_shared) own.after = last_shared->position;
    if (!last_shared && shared == from.last.lsn()) own.after = from.last;
    const uint64_t last = std::max({own.records.last, shared + 1, loss ? loss->records.last : 0});
    if (!loss || own.records.first < loss->records.first) loss = own;
    loss->records.last = last;
  }
  return loss;
}

std::string FormerHistory::keep_memory() {
  if (saved_memory_.empty()) return {};
  const std::string pending = std::exchange(saved_memory_, {});
  const std::string kept = pending + "-" + std::to_string(base::wall_clock_ms());
  return std::rename(pending.c_str(), kept.c_str()) == 0 ? kept : pending;
}

}  // namespace casbook::cli
