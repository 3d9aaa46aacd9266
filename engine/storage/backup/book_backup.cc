#include "backup/book_backup.h"

#include <algorithm>
#include <cstring>
#include <filesystem>

#include <unistd.h>

#include "api/book_impl.h"
#include "api/live_resize.h"
#include "backup/backup_lock.h"
#include "backup/backup_time.h"
#include "backup/file_copy.h"
#include "backup/history_copy.h"
#include "backup/saved_states.h"
#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/sleep.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/slot_table.h"
#include "book/ids/payment_ids.h"
#include "book/spill/spill_state.h"
#include "history/retention.h"
#include "history/timeline.h"
#include "journal/backup.h"
#include "journal/ownership.h"
#include "journal/readers.h"
#include "journal/resize_note.h"
#include "log/durable.h"
#include "log/incarnations.h"
#include "log/log_reader.h"
#include "log/terms.h"
#include "migration/formats/former_cells.h"
#include "spill/run_directory.h"

namespace casbook::backup {

namespace {

// This empty file exists until the first manifest does. It permits clearing the directory.
constexpr const char* kFirstBackupMark = "unfinished.backup";
constexpr const char* kHasOtherRecords =
    "has records that the book lacks, as happens when a disk is rolled back. To keep their "
    "payments, see 'A disk that was rolled back' in runbook.md";
constexpr const char* kLacksOldIds = "the backup would be incomplete without its old payment IDs: ";
constexpr int64_t kBackupRetryNs = 50'000'000;
constexpr uint32_t kBackupTriesMax = 40;
constexpr int64_t kNoteIntervalMs = 5000;
// The search for lost files opens all of them, which must remain a small share of the time.
constexpr int64_t kSearchRestPerSearchTime = 100;

Position find_newest_checkpoint(const FileList& files) {
  const std::vector<Position> checkpoints = checkpoints_in(files);
  return checkpoints.empty() ? Position{} : checkpoints.back();
}

// Returns the last position that a replay from the newest checkpoint reaches.
Position find_reach(const FileList& files) {
  Position reach = find_newest_checkpoint(files);
  for (const auto& [path, file] : files)
    if (const auto records = records_in(path); records && records->has(reach.lsn() + 1))
      reach = history::parse_archive_name(path.substr(std::strlen(kArchiveFolder)))->last;
  return reach;
}

Result<void> expect_backup_or_empty(const journal::Storage& target) {
  auto names = target.list();
  if (!names) return names.error();
  std::erase(*names, kLockName);
  std::erase(*names, "lost+found");
  if (names->empty() || std::ranges::count(*names, kManifestName) != 0 ||
      std::ranges::count(*names, kFirstBackupMark) != 0)
    return {};
  return base::bad_argument(
      "TARGET: expected an empty directory or a backup with a manifest, but " + target.describe() +
      " contains " + names->front());
}

Result<journal::BookShape> read_stored_shape(const journal::Storage& journal) {
  if (const auto names = journal::list_checkpoints(journal); names && !names->empty())
    if (const auto header = journal::read_checkpoint_header(journal, names->front()))
      return header->shape;
  const auto segments = journal::list_segments(journal, 0);
  if (!segments) return segments.error();
  if (segments->empty()) return base::error_of(Code::book_missing, journal.describe());
  return segments->front().header.shape;
}

Result<void> describe_original(const Original& original, Archive archive, Manifest& next) {
  ManifestHead& head = next.head;
  const auto retention = history::read_retention(original.directory);
  if (!retention) return retention.error();
  // The book's file has no name if it was built for this backup, or for a moment in a resize.
  if (const auto shape = journal::shape_of(original.book.mapping())) {
    head.shape = *shape;
  } else if (head.incarnation == 0) {
    const auto stored = read_stored_shape(journal::DirectoryStorage::at(original.directory));
    if (!stored) return stored.error();
    head.shape = *stored;
  }
  head.dropped_lsn = retention->dropped_lsn;
  next.tail.begins_ms = retention->begins_ms;
  head.incarnation = log::Ancestry(original.book).incarnation_of(original.last);
  if (archive == Archive::included) head.has_archive = history::has_archive(original.directory);
  return {};
}

Result<void> save_config(const std::string& journal_directory, journal::Storage& backup,
                         FileList& files, const Warn& warn) {
  const auto text =
      read_text_file(journal::DirectoryStorage::at(journal_directory), kConfigCopyName);
  if (!text && text.error().code != Code::book_missing)
    warn("the backup lacks the present configuration: " + text.error().message());
  if (!text) return {};
  const std::string name =
      kSavedConfigPrefix + std::to_string(base::hash_bytes(text->data(), text->size())) + ".toml";
  if (files.contains(name)) return {};
  const auto written = write_file(backup, name, *text);
  if (!written) return written.error();
  std::erase_if(files, [](const auto& file) { return file.first.starts_with(kSavedConfigPrefix); });
  files[name] = *written;
  return {};
}

// Precondition: the book has forgotten no ID. In a sharded book, an ID may have moved away.
bool lacks_last_payment(const commit::Store& store, HistoryReader& saved, Position last) {
  constexpr uint64_t kSearchedRecords = 4096;
  if (book::SlotTable(store).head().is_member()) return false;
  const book::Tables tables(store);
  const auto record = std::make_unique<log::Record>();
  std::optional<PaymentInfo> newest;
  RecordCursor cursor{{last.lsn() - std::min(last.lsn() - 1, kSearchedRecords), last.lsn()}};
  if (!saved.read_mark(cursor.rest.first))
    cursor.rest.first = saved.find_record_after(cursor.rest.first).value_or(last.lsn());
  (void)!saved.read_on(cursor, [&](auto words, const arena::FixedHeader* layout) {
    log::unpack(words, *record);
    if (layout) history::move_changes(*record, *layout, store.mapping().header());
    for (const PaymentInfo& payment : book::read_payments(tables, *record))
      if (payment.executed && book::has_own_id(payment)) newest = payment;
    return true;
  });
  if (!newest) return false;
  const auto known = book::PaymentIds(store, tables).find(newest->id);
  return !known || (!book::is_unreadable(known) && known->position != newest->position.value);
}

// The daemon does not say why a checkpoint has failed.
bool may_lack_space(const Book& book) {
  const BookStatus status = book.status();
  const auto free_bytes = journal::DirectoryStorage::at(status.journal.directory).find_free_bytes();
  return status.journal.state == "no_space" || (free_bytes && *free_bytes < 2 * status.bytes);
}

}  // namespace

void BackupWriter::attach(const std::string& name, std::string text) {
  attachments_[name] = pad_text(std::move(text));
}

Result<void> BackupWriter::open_target(const std::string& journal_directory) {
  lock_.reset();
  const auto owner = geteuid() == 0 ? journal::find_owner(journal_directory) : std::nullopt;
  // A target that has gone may be on a disk that is no longer mounted.
  if (!target_) {
    if (auto made = journal::make_directory_for(path_, owner); !made) return made;
    auto target = journal::DirectoryStorage::open(path_);
    if (!target) return target.error();
    target_ = std::move(*target);
  }
  if (auto fit = expect_backup_or_empty(*target_); !fit) return fit;
  auto lock = lock_for_writing(*target_);
  if (!lock) return lock.error();
  lock_ = std::move(*lock);
  return load_manifest();
}

Result<void> BackupWriter::load_manifest() {
  auto manifest = read_manifest(*target_);
  if (manifest) {
    manifest_ = std::move(*manifest);
    // Its writer may have died before this sync.
    return target_->sync_directory();
  }
  if (manifest.error().code != Code::book_missing || manifest_.head.incarnation != 0)
    return manifest.error();
  if (const auto mark = target_->create(kFirstBackupMark);
      !mark && mark.error().code != Code::book_exists)
    return mark.error();
  if (auto synced = target_->sync_directory(); !synced) return synced;
  return remove_unlisted(*target_, {{kFirstBackupMark, {}}});
}

Result<void> BackupWriter::forget_lost_files(Manifest& next) const {
  for (const auto& [path, file] : manifest_.files) {
    auto whole = check_size(*target_, path, file);
    if (whole) continue;
    if (whole.error().code != Code::damaged) return whole;
    warn_(whole.error().detail + ". Its content is copied again, if the book still has it");
    next.files.erase(path);
    for (const Position checkpoint : checkpoints_in(next.files))
      if (run_in(path) && file.belongs_to(checkpoint))
        next.files.erase(journal::checkpoint_name(checkpoint));
  }
  return {};
}

Error BackupWriter::refuse_target(const std::string& what) const {
  return base::bad_argument("TARGET: expected a backup of this book's history, but " + path_ + " " +
                            what + ". Choose a new directory");
}

Result<void> BackupWriter::compare_last_record(const Original& original) {
  may_reuse_runs_ = true;
  if (manifest_.head.incarnation == 0) return {};
  std::optional witness = manifest_.tail.witness;
  if (witness->time_ms == 0) {
    HistoryReader saved(path_, manifest_.head.last, &manifest_.files);
    witness = find_dated_mark(std::bind_front(&HistoryReader::read_mark, &saved),
                              manifest_.head.last.lsn());
  }
  HistoryReader own(original.directory, original.last, nullptr);
  auto found = witness ? own.read_mark(witness->position.lsn()) : std::nullopt;
  // A follower's disk can still have entries that its log has replaced.
  if (found && original.book.is_replicated() && found->position != witness->position) found.reset();
  if (found) return found == witness ? Result<void>() : refuse_target(kHasOtherRecords);
  const auto runs = compare_runs(original.directory, path_, manifest_.files);
  if (!runs) return runs.error();
  may_reuse_runs_ = *runs == HistoryMatch::same;
  const book::Tables tables(original.book);
  // The backup may be from a time when the book forgot IDs.
  if (migration::has_finite_window(original.book.mapping().geometry()) ||
      manifest_.head.last.value <= book::PaymentIds(original.book, tables).reuse_horizon())
    return {};
  HistoryReader saved(path_, manifest_.head.last, &manifest_.files);
  if (*runs == HistoryMatch::different ||
      lacks_last_payment(original.book, saved, manifest_.head.last))
    return refuse_target(kHasOtherRecords);
  return {};
}

// Returns true if another process has replaced the manifest, or if a file is lost.
bool BackupWriter::has_target_changed() {
  if (const auto stamp = target_->read_stamp(kManifestName); !stamp || *stamp != manifest_stamp_)
    return true;
  const int64_t now_ns = base::monotonic_ns();
  if (now_ns < search_due_ns_) return false;
  const bool is_whole = static_cast<bool>(check_sizes(*target_, manifest_.files));
  search_due_ns_ = now_ns + std::max(kNoteIntervalMs * base::kNsPerMs,
                                     kSearchRestPerSearchTime * (base::monotonic_ns() - now_ns));
  return !is_whole;
}

Result<void> BackupWriter::expect_continuation(const Original& original) const {
  const ManifestHead& head = manifest_.head;
  if (head.incarnation == 0) return {};
  if (head.shape.header.geometry.hash_seed != original.book.mapping().geometry().hash_seed)
    return refuse_target("has another book");
  const bool is_behind = original.last.lsn() < head.last.lsn();
  const log::Ancestry ancestry(original.book);
  if (is_behind && original.book.is_replicated() && !ancestry.has_dropped(head.last))
    return base::error_of(Code::wait_timeout,
                          "this host has not yet reached the position of the backup in " + path_);
  if (head.incarnation != ancestry.incarnation_of(original.last))
    return refuse_target("is separated from it by a restore or a recovery");
  if (is_behind ||
      (head.last.value != 0 && log::standing_of(original.book, head.last) == log::Standing::undone))
    return refuse_target(kHasOtherRecords);
  return {};
}

Result<void> BackupWriter::add_checkpoint(const Original& original, Manifest& next) {
  const auto from = journal::DirectoryStorage::at(original.directory);
  const auto names = journal::list_all_checkpoints(from);
  if (!names) return names.error();
  const auto name = std::ranges::find_if(*names, [&](const std::string& each) {
    return *journal::any_checkpoint_position(each) <= original.last;
  });
  const Position position =
      name == names->end() ? Position{} : *journal::any_checkpoint_position(*name);
  if (const Position own = find_newest_checkpoint(next.files); position <= own) {
    if (own.value == 0 || own == checkpoint_.position) return {};
    const auto verified = journal::verify_checkpoint(*target_, journal::checkpoint_name(own));
    if (!verified) return verified.error();
    checkpoint_ = *verified;
    return {};
  }
  const uint64_t spilled =
      book::read_spill_state(original.book, book::Tables(original.book)).spilled;
  return save_checkpoint(original, from, *name, spilled, next);
}

Result<void> BackupWriter::save_checkpoint(const Original& original, const journal::Storage& from,
                                           const std::string& name, uint64_t spilled,
                                           Manifest& next) {
  const Position position = *journal::any_checkpoint_position(name);
  // An open file stays readable when the daemon removes it.
  const auto file = from.open(name, journal::Storage::Access::read);
  if (!file) return file.error();
  if (auto saved =
          save_runs(original.directory, path_, position, spilled, next.files, may_reuse_runs_);
      !saved)
    return base::reword(saved.error(), kLacksOldIds + saved.error().detail);
  const auto copied = copy_checkpoint(**file, position, *target_, checkpoint_);
  if (!copied)
    return base::reword(copied.error(), "cannot copy " + from.describe() + "/" + name + ": " +
                                            copied.error().detail);
  next.files[checkpoint_.name] = *copied;
  thin_checkpoints(next.files);
  return {};
}

// A single host's converted checkpoint can have the position of the backup's newest one, and is
// then not copied. A restore repeats the conversion, but needs the runs that it has written.
Result<void> BackupWriter::add_converted_runs(const Original& original, Manifest& next) const {
  const Position own = find_newest_checkpoint(next.files);
  if (own.value == 0 || has_converted_checkpoint(*target_, own) ||
      !has_converted_checkpoint(journal::DirectoryStorage::at(original.directory), own))
    return {};
  if (auto saved = save_runs(original.directory, path_, own, own.value, next.files, false); !saved)
    return base::reword(saved.error(), kLacksOldIds + saved.error().detail);
  return {};
}

// Without it, the backup would reach no time between a drop and its own next checkpoint.
Result<void> BackupWriter::add_beginning(const Original& original, Manifest& next) {
  if (archive_ == Archive::omitted ||
      next.head.dropped_lsn <= std::max(find_reach(next.files), manifest_.head.last).lsn())
    return {};
  const auto names = history::list_beginnings(original.directory);
  if (!names) return names.error();
  if (names->empty() || *journal::checkpoint_position(names->back()) > original.last) return {};
  const auto archive = journal::DirectoryStorage::at(history::archive_path(original.directory));
  const auto spilled = spill::read_spilled_position(archive, names->back());
  if (spilled) return save_checkpoint(original, archive, names->back(), *spilled, next);
  warn_(spilled.error().message() + ". A restore from this backup reaches no earlier time");
  return {};
}

Result<void> BackupWriter::add_small_files(const Original& original, Manifest& next) {
  const auto notes = journal::list_resize_notes(journal::DirectoryStorage::at(original.directory));
  if (!notes) return notes.error();
  for (const journal::ResizeNote& note : *notes) {
    if (note.after > original.last || next.files.contains(note.name())) continue;
    if (auto written = journal::write_resize_note(*target_, note); !written) return written;
    const auto measured = measure_file(*target_, note.name());
    if (!measured) return measured.error();
    next.files[note.name()] = *measured;
  }
  for (const auto& [name, text] : attachments_) {
    if (next.files.contains(name)) continue;
    const auto written = write_file(*target_, name, text);
    if (!written) return written.error();
    next.files[name] = *written;
  }
  if (is_current_ && cached_arena_ == original.book.mapping().header().incarnation &&
      find_newest_checkpoint(next.files) == find_newest_checkpoint(manifest_.files))
    return {};
  return save_config(original.directory, *target_, next.files, warn_);
}

Result<void> BackupWriter::add_records(const Original& original, Manifest& next) {
  const uint64_t arena = original.book.mapping().header().incarnation;
  if (std::exchange(cached_arena_, arena) != arena || !is_current_) cache_ = {};
  HistoryReader reader(original.directory, original.last, nullptr, &cache_);
  HistoryCopy copy(path_, next.files, &original.book);
  if (const auto merged = copy.merge_small_files(); !merged)
    warn_("the backup's small files could not be merged: " + merged.error().message());
  const bool is_first = manifest_.head.incarnation == 0;
  const Position checkpoint = find_newest_checkpoint(next.files);
  // The tail comes first, because the daemon may remove its segments soon.
  if (auto filled = copy.fill(reader, {checkpoint.lsn() + 1, original.last.lsn()}); !filled)
    return filled;
  if (!copy.damage()) return copy.damage();
  next.head.last = find_reach(next.files);
  if (next.head.last <
      (is_current_ && original.book.is_replicated() ? manifest_.head.last : original.last))
    return base::error_of(Code::book_missing,
                          original.directory + " lacks " +
                              describe_records({next.head.last.lsn() + 1, original.last.lsn()}));
  if (next.head.last != manifest_.head.last || next.tail.witness.time_ms == 0)
    next.tail.witness =
        find_dated_mark(std::bind_front(&HistoryReader::read_mark, &reader), next.head.last.lsn())
            .value_or(RecordMark{});
  if (is_current_ && checkpoint == find_newest_checkpoint(manifest_.files)) return {};
  const bool wants_all = archive_ == Archive::included && next.head.has_archive != 0;
  const uint64_t since = (is_first ? checkpoint : manifest_.head.last).lsn();
  const uint64_t after = wants_all ? std::min(since, next.head.dropped_lsn) : since;
  if (auto filled = copy.fill(reader, {after + 1, checkpoint.lsn()}); !filled) return filled;
  history_damage_ = wants_all ? copy.damage() : Result<void>();
  if (wants_all) next.head.is_partial = history_damage_ ? 0 : 1;
  // The daemon has merged these as far as it is worthwhile.
  if (is_first)
    for (auto& [path, file] : next.files) file.merge_bytes = 0;
  return {};
}

Result<void> BackupWriter::commit(Manifest next) {
  CASBOOK_ASSERT(lock_ != nullptr);  // A backup has one writer.
  if (is_current_ && next.files == manifest_.files &&
      next.head.dropped_lsn == manifest_.head.dropped_lsn)
    return {};
  if (manifest_.head.incarnation == 0 || is_trusted_) next.tail.is_one_history = 1;
  next.head.written_ms = base::wall_clock_ms();
  if (auto synced = target_->sync_directory(); !synced) return synced;
  if (auto written = write_manifest(*target_, next); !written) return written;
  manifest_ = std::move(next);
  if (const auto stamp = target_->read_stamp(kManifestName)) manifest_stamp_ = *stamp;
  // The next update removes what this one cannot.
  if (replaced_)
    replaced_->clean_up(*target_, manifest_, !has_readers(*lock_));
  else if (!has_readers(*lock_))
    (void)!remove_unlisted(*target_, manifest_.files);
  return {};
}

Result<BackupReport> BackupWriter::try_update(const Original& original) {
  auto done = journal::expect_no_installation(journal::DirectoryStorage::at(original.directory));
  if (is_current_ && has_target_changed()) is_current_ = false;
  if (done && !is_current_) done = open_target(original.directory);
  // New records matter more than the files that were kept for a copy.
  if (done && lacks_space_ && manifest_.head.incarnation != 0 && !has_readers(*lock_))
    (void)!remove_unlisted(*target_, manifest_.files);
  if (done) done = expect_continuation(original);
  const bool is_new_arena =
      !is_current_ || cached_arena_ != original.book.mapping().header().incarnation;
  if (done && is_new_arena) done = compare_last_record(original);
  Manifest next = manifest_;
  if (done && !is_current_) done = forget_lost_files(next);
  const FileList former = next.files;
  if (done) done = describe_original(original, archive_, next);
  if (done && (!is_current_ || next.head.shape.mode != manifest_.head.shape.mode))
    done = journal::restrict_directory(path_, {next.head.shape.mode, next.head.shape.group});
  if (done) done = add_beginning(original, next);
  if (done) done = add_checkpoint(original, next);
  if (done && is_new_arena) done = add_converted_runs(original, next);
  if (done) done = add_small_files(original, next);
  if (done) done = add_records(original, next);
  if (done) done = commit(std::move(next));
  is_current_ = static_cast<bool>(done);
  lacks_space_ = !done && done.error().code == Code::no_space;
  if (!done) return done.error();
  const ManifestHead& head = manifest_.head;
  BackupReport report{.checkpoint = checkpoint_, .last = head.last};
  for (const auto& [path, file] : manifest_.files)
    if (!former.contains(path)) report.copied_bytes += file.bytes;
  report.has_gaps =
      head.has_archive != 0 &&
      !find_missing_records(manifest_.files, {head.dropped_lsn + 1, head.last.lsn()}).empty();
  return report;
}

void BackupWriter::note_time(const std::string& journal_directory, int64_t time_ms) {
  if (time_ms >= noted_ms_ && time_ms < noted_ms_ + kNoteIntervalMs) return;
  const std::string place =
      durability_ == TargetDurability::local ? std::filesystem::absolute(path_).string() : "";
  const auto noted = write_backup_time(journal_directory, time_ms, place);
  if (std::exchange(noted_ms_, time_ms) == 0 && !noted)
    warn_("the metric casbook_backup_age_seconds will not show this backup: " +
          noted.error().message());
}

Result<BackupReport> BackupWriter::update(const Original& original) {
  const int64_t begun_ms = base::wall_clock_ms();
  auto report = try_update(original);
  // A checkpoint or a resize can remove a file just after it was listed.
  for (uint32_t tries = 1; !report && report.error().code == Code::book_missing; ++tries) {
    if (tries == kBackupTriesMax) return base::error_of(Code::io_error, report.error().detail);
    base::sleep_ns(kBackupRetryNs);
    report = try_update(original);
  }
  if (!report) return report;
  if (!history_damage_)
    return base::reword(history_damage_.error(),
                        "the book was copied completely to " + path_ +
                            ", but its archive was not: " + history_damage_.error().detail);
  if (report->last == original.last)
    note_time(original.directory, original.current_ms.value_or(begun_ms));
  return report;
}

Result<BackupReport> BackupWriter::update(const Book& book, std::optional<Position> last) {
  const auto core = BookAccess::core_of(book);
  const commit::Store& store = core->store;
  if (!log::is_journaled(store)) return Code::not_served;
  if (!last) last = std::min(log::durable_position(store), log::last_position(store));
  Original original{api::read_journal_status(*core, {}).directory, store, *last};
  if (const auto lag = book.staleness()) original.current_ms = base::wall_clock_ms() - lag->count();
  return update(original);
}

Result<std::optional<Position>> checkpoint_if_served(const std::string& book,
                                                     const std::string& shm_directory,
                                                     std::chrono::milliseconds timeout) {
  const int64_t until_ns = base::monotonic_ns() + std::chrono::nanoseconds(timeout).count();
  for (;; base::sleep_ns(kBackupRetryNs)) {
    auto attached = Book::attach(book, shm_directory);
    if (!attached) return attached.error();
    // The checkpoint would wait for the journal, which waits for space.
    if (attached->status().journal.state == "no_space") return std::optional<Position>();
    const auto position = attached->request_checkpoint(timeout);
    if (position) return std::optional(*position);
    const Code code = position.error().code;
    if ((code == Code::io_error || code == Code::wait_timeout) && may_lack_space(*attached))
      return std::optional<Position>();
    if (code != Code::not_served && code != Code::book_moved) return position.error();
    const auto is_served = arena::is_served(shm_directory, book);
    const bool may_answer = is_served && *is_served && attached->status().journal.state != "failed";
    if (!may_answer && !api::is_being_resized(*BookAccess::core_of(*attached)))
      return std::optional<Position>();
    if (base::monotonic_ns() >= until_ns) return Code::wait_timeout;
  }
}

}  // namespace casbook::backup
