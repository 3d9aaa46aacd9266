#include "maintenance/rebuild/history_replay.h"

#include "backup/book_restore.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/random_word.h"
#include "book/spill/spill_state.h"
#include "journal/installation.h"
#include "journal/prefixed_storage.h"
#include "journal/record_replay.h"
#include "journal/resize_order.h"
#include "maintenance/rebuild/next_file.h"
#include "maintenance/rebuild/point_in_time.h"
#include "maintenance/upkeep/spill_scheduler.h"

namespace casbook::daemon {
namespace {

class HistoryReplay {
 public:
  HistoryReplay(const backup::RestoreSource& from, const backup::Start& start, ReplayLimit limit,
                journal::Storage& to, ReplayOptions options)
      : from_(from),
        limit_(limit),
        to_(to),
        options_(std::move(options)),
        book_{start},
        last_(start.position()),
        notes_(
            std::span(from.notes).subspan(journal::count_notes_before(from.notes, start.header))) {}

  Result<ReplayedBook> run() {
    // Each turn but the last one ends with a resize.
    for (bool is_first = true; is_first || resize_; is_first = false) {
      resize_.reset();
      const auto done =
          with_book([&](arena::Mapping& mapping) { return replay_layout(mapping, is_first); });
      if (!done) return done.error();
    }
    return book_;
  }

 private:
  journal::CheckpointHeader& header() { return book_.checkpoint.header; }
  bool has_stopped() const { return book_.is_cut || resize_ || !applied_; }

  Result<void> with_book(const std::function<Result<void>(arena::Mapping&)>& use) {
    const auto request = plan_scratch_book(header().shape, options_.shm_directory);
    return request ? arena::create_unnamed(*request, use) : request.error();
  }

  Result<void> replay_layout(arena::Mapping& mapping, bool is_first) {
    commit::Store::format_cells(mapping);
    const commit::Store store(mapping);
    const auto read_spilled = [&] {
      return book::read_spill_state(store, book::Tables(store)).spilled;
    };
    const journal::Storage& source = *book_.checkpoint.storage;
    if (!book_.checkpoint.name.empty())
      if (auto loaded =
              journal::load_checkpoint(is_first ? source : scratch_, book_.checkpoint.name, store);
          !loaded)
        return loaded.error();
    if (is_first && options_.runs == IdRuns::written) {
      book_.runs = backup::restore_runs(book_.checkpoint, read_spilled(), to_.describe());
      if (book_.runs && last_.lsn() == book_.checkpoint.part->retention.dropped_lsn)
        book_.runs = backup::adopt_last_run(store, to_.describe());
    }
    if (auto replayed = replay_records(journal::RebuiltCells(store)); !replayed) return replayed;
    if (last_.value == 0)
      return base::error_of(Code::damaged, directory_ + " lacks the book's first record");
    book_.spilled = read_spilled();
    commit::Store::format_log(mapping, false, Position::of(last_.term(), last_.lsn() + 1));
    for (uint32_t i = 0; i < kTermStarts; ++i)
      mapping.control().term_starts[i].initialise(header().term_starts[i]);
    if (!resize_) return write_checkpoint(store);
    header().shape.header = resize_->layout;
    last_ = resize_->after;
    const bool is_conversion =
        resize_->layout.geometry.is_converted() && !mapping.geometry().is_converted();
    // Only the source has the IDs that the conversion has brought back from the history.
    if (is_conversion && options_.runs == IdRuns::written)
      book_.runs = backup::restore_later_runs(from_, last_.value, to_.describe());
    return with_book([&](arena::Mapping& next) {
      commit::Store::format_cells(next);
      const migration::FormerResize former{resize_->former_horizon, resize_->written_ms != 0};
      const auto filled = fill_next_file(store, next, last_, resize_->date_ms, former);
      return filled ? write_checkpoint(commit::Store(next)) : filled;
    });
  }

  Result<void> write_checkpoint(const commit::Store& store) {
    header().position = last_.value;
    book_.checkpoint.name = journal::checkpoint_name(last_);
    // The new log can begin at any index, but all hosts of a cluster must choose the same one.
    return checkpoint_next_file(store, scratch_,
                                {.journal_id = header().journal_id, .shape = header().shape}, last_,
                                last_.lsn());
  }

  // Stops at the limit, at the next resize, or at the end of the source.
  Result<void> replay_records(const journal::RebuiltCells& cells) {
    backup::RecordCursor cursor{{last_.lsn() + 1, std::min(limit_.lsn, from_.last.lsn())}};
    auto read = from_.read(cursor, [&](auto record, const arena::FixedHeader* layout) {
      note_layout(layout);
      applied_ = take(record, cells);
      return !has_stopped();
    });
    if (!has_stopped() && is_at_note() && notes_.front().written_ms <= limit_.time_ms) take_note();
    if (has_stopped()) return applied_;
    book_.is_cut = cursor.rest.is_empty() && last_.lsn() < from_.last.lsn();
    if (!cursor.rest.is_empty()) return from_.tolerate(describe_loss(cursor.rest, read));
    if (from_.end || limit_.lsn <= from_.last.lsn()) return {};
    const Error& damage = from_.end.error();
    return from_.tolerate(base::reword(damage, damage.detail + ". Any records after LSN " +
                                                   std::to_string(last_.lsn()) + " are lost"));
  }

  void note_layout(const arena::FixedHeader* layout) {
    layout_ = layout;
    const std::pair compared(layout ? layout->checksum : 0, header().shape.header.checksum);
    if (std::exchange(compared_layouts_, compared) != compared)
      fits_layout_ = !layout || backup::digest_unnamed_layout(*layout) ==
                                    backup::digest_unnamed_layout(header().shape.header);
  }

  Error describe_loss(history::Range rest, const Result<void>& read) const {
    const std::string cause =
        read ? directory_ + " lacks the records after LSN " + std::to_string(last_.lsn())
             : read.error().detail;
    const std::string text = cause + ". The restore cannot reach " + backup::describe_records(rest);
    if (!read) return base::reword(read.error(), text);
    if (limit_.time_ms == INT64_MAX) return base::error_of(Code::damaged, text);
    return base::bad_argument("--until: expected a time that the history covers, but " + text);
  }

  bool is_at_note() const { return !notes_.empty() && notes_.front().after == last_; }
  void take_note() {
    resize_ = notes_.front();
    notes_ = notes_.subspan(1);
  }

  Error describe_unknown_resize() const {
    return base::bad_argument(
        "--until: expected a time before the resize at lsn " + std::to_string(last_.lsn() + 1) +
        ", or after a later checkpoint, because " + directory_ + " does not describe that resize");
  }

  Result<void> take(std::span<const uint64_t> record, const journal::RebuiltCells& cells) {
    const Position position = history::position_in(record);
    if (is_at_note()) {
      take_note();
    } else if (const auto order = journal::decode_resize_order(std::as_bytes(record))) {
      if (!layout_ || journal::digest_cell_layout(*layout_) != order->layout_digest)
        return describe_unknown_resize();
      resize_ = {.after = position,
                 .date_ms = order->date_ms,
                 .former_horizon = order->former_horizon,
                 .layout = *layout_};
    } else {
      return fits_layout_ ? apply(record, cells) : describe_unknown_resize();
    }
    return {};
  }

  Result<void> apply(std::span<const uint64_t> record, const journal::RebuiltCells& cells) {
    const journal::RecordRun run{.words = record, .first_lsn = last_.lsn() + 1, .count = 1};
    const journal::RunResult checked = journal::check_run(run, cells.map());
    if (checked.fault)
      return base::error_of(Code::damaged, directory_ + ": " + checked.fault + ", at lsn " +
                                               std::to_string(checked.lsn));
    if (options_.runs == IdRuns::written &&
        static_cast<log::Kind>(record[1] >> 32 & 0xff) == log::Kind::move_horizon)
      if (auto spilled = runs_.before_entry(cells.store(), std::as_bytes(record)); !spilled)
        return spilled;
    if (auto applied = journal::apply_run(run, cells, directory_); !applied) return applied;
    for (const Position& start : checked.terms)
      header().term_starts[start.term() % kTermStarts] = start.value;
    last_ = history::position_in(record);
    if (history::date_in(record) != 0) book_.last_time_ms = history::date_in(record);
    return {};
  }

  const backup::RestoreSource& from_;
  const std::string directory_ = from_.directory();
  const ReplayLimit limit_;
  journal::Storage& to_;
  journal::PrefixedStorage scratch_{to_, journal::kReceivedPrefix};
  const BuiltBookRuns runs_{to_.describe(), 0};
  const ReplayOptions options_;
  ReplayedBook book_;
  Position last_;
  std::span<const journal::ResizeNote> notes_;  // These resizes are still ahead.
  std::optional<journal::ResizeNote> resize_;
  const arena::FixedHeader* layout_ = nullptr;      // of the records being read, if it is known
  std::pair<uint64_t, uint64_t> compared_layouts_;  // the checksums for `fits_layout_`
  bool fits_layout_ = true;
  Result<void> applied_;
};

}  // namespace

Result<ReplayedBook> replay_history(const backup::RestoreSource& from, const backup::Start& start,
                                    ReplayLimit limit, journal::Storage& to,
                                    const ReplayOptions& options) {
  CASBOOK_ASSERT(start.position().lsn() <= limit.lsn && start.position() <= from.last);
  return HistoryReplay(from, start, limit, to, options).run();
}

Result<void> with_replayed_checkpoint(const backup::RestoreSource& from, const backup::Start& start,
                                      ReplayLimit limit, const std::string& shm_directory,
                                      const UseCheckpoint& use) {
  const std::string name = ".casbook-scratch-" + std::to_string(base::random_word());
  const auto scratch = journal::DirectoryStorage::open(shm_directory + "/" + name);
  if (!scratch) return scratch.error();
  const auto book = replay_history(from, start, limit, **scratch, {shm_directory, IdRuns::omitted});
  auto used =
      book ? use(journal::PrefixedStorage(**scratch, journal::kReceivedPrefix), book->checkpoint)
           : book.error();
  (void)!journal::DirectoryStorage::at(shm_directory).remove_directory(name);
  return used;
}

}  // namespace casbook::daemon
