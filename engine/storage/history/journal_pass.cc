#include "history/journal_pass.h"

#include <thread>

#include "base/assert.h"
#include "history/journal_piece.h"
#include "journal/checkpoint.h"
#include "journal/pipeline.h"
#include "log/incarnations.h"

namespace casbook::history {
namespace {

// Decoding is about three quarters of the work on a piece, so more threads would only wait.
constexpr size_t kParallelPiecesMax = 4;

}  // namespace

PendingArchive::PendingArchive(const commit::Store& book, const std::string& journal_directory)
    : book_(book),
      journal_directory_(journal_directory),
      directory_(journal::DirectoryStorage::at(archive_path(journal_directory))) {}

void PendingArchive::begin() {
  CASBOOK_ASSERT(!writer_);
  if (!has_only_own_files_) drop();
  if (!has_only_own_files_ || !has_archive(journal_directory_)) return;
  writer_.emplace(files_, book_.mapping().header(),
                  [this](Position last) { return log::Ancestry(book_).incarnation_of(last); });
}

std::vector<ArchiveHeader> PendingArchive::finish() {
  if (!writer_) return {};
  const auto finished = writer_->finish();
  writer_.reset();
  auto files = finished ? list_archive(files_) : finished.error();
  if (files) return std::move(*files);
  drop();
  return {};
}

void PendingArchive::drop() {
  writer_.reset();
  const auto names = files_.list();
  has_only_own_files_ = static_cast<bool>(names);
  if (!names) return;
  for (const std::string& name : *names)
    if (!files_.remove(name)) has_only_own_files_ = false;
}

void PendingArchive::remove(std::span<const ArchiveHeader> files) {
  for (const ArchiveHeader& file : files)
    if (directory_.has(kPendingPrefix + file.name()))
      (void)!files_.remove(file.name());  // If it stays, the next finish() returns it again.
}

JournalPass::JournalPass(const commit::Store& book, const journal::Storage& journal,
                         uint64_t journal_id, std::function<uint64_t()> readable_end_lsn,
                         uint64_t parallel_records_min)
    : book_(book),
      journal_(journal),
      journal_id_(journal_id),
      readable_end_lsn_(std::move(readable_end_lsn)),
      parallel_records_min_(parallel_records_min),
      archive_(book, journal.describe()) {}

void JournalPass::read(Range range, const Visit& visit, const MustStop& must_stop) {
  constexpr std::chrono::milliseconds kPollPause{5};
  // A paused pass may be waiting for a full disk.
  std::unique_lock lock(mutex_, std::defer_lock);
  for (; !lock.try_lock(); std::this_thread::sleep_for(kPollPause))
    if (must_stop()) return;
  begin_once();
  range.last = std::min(range.last, readable_end_lsn_() - 1);
  if (range.first >= first_lsn_of_layout_ && !range.is_empty()) advance(range, visit, must_stop);
}

JournalPass::Yield JournalPass::cut(Pause pause, Position last, const MustStop& must_stop) {
  CASBOOK_ASSERT(pause.owns_lock() && pause.mutex() == &mutex_);
  begin_once();
  advance({last.lsn() + 1, last.lsn()}, {}, must_stop);
  Yield yield;
  if (sum_ && last_ == last)
    yield = {journal::SumChange{after_, *sum_}, archive_.finish()};
  else
    archive_.drop();
  begin_after(last);
  return yield;
}

// Each resize begins with a checkpoint, so all records after the newest one have its layout.
std::optional<Position> JournalPass::find_beginning() const {
  const auto is_current = [this](const journal::BookShape& shape) {
    return journal::digest_cell_layout(shape.header) ==
           journal::digest_cell_layout(book_.mapping().header());
  };
  const auto names = journal::list_checkpoints(journal_);
  if (!names) return std::nullopt;
  if (!names->empty()) {
    const auto newest = journal::read_checkpoint_header(journal_, names->front());
    if (!newest || !is_current(newest->shape)) return std::nullopt;
    return Position{newest->position};
  }
  const auto segments = journal::list_segments(journal_, journal_id_, commit::kFirstLsn);
  if (!segments || segments->empty() || !is_current(segments->front().header.shape))
    return std::nullopt;
  return Position{};
}

void JournalPass::begin_once() {
  if (std::exchange(has_begun_, true)) return;
  if (const auto beginning = find_beginning()) begin_after(*beginning);
}

void JournalPass::begin_after(Position position) {
  first_lsn_of_layout_ = std::min(first_lsn_of_layout_, position.lsn() + 1);
  after_ = position;
  last_ = position;
  sum_ = 0;
  archive_.begin();
}

void JournalPass::advance(Range visited, const Visit& visit, const MustStop& must_stop) {
  CASBOOK_ASSERT(has_begun_ && (visit || visited.is_empty()));
  if (!sum_ || read_entries(visited, visit, must_stop) != BodyEnd::malformed) return;
  sum_.reset();
  archive_.drop();
}

BodyEnd JournalPass::read_entries(Range visited, const Visit& visit, const MustStop& must_stop) {
  Range unread{std::min(visited.first, last_.lsn() + 1), visited.last};
  if (unread.is_empty()) return BodyEnd::read;
  // A checkpoint may be removing segments. The next call then begins at the same record.
  auto segments = journal::list_segments(journal_, journal_id_, unread.first);
  if (!segments || must_stop()) return BodyEnd::stopped;
  journal::EntryReader reader(journal_, std::move(*segments));
  if (!reader.try_jump(offsets_->find(unread.first), unread.first) || !reader.skip_to(unread.first))
    return BodyEnd::stopped;
  const PiecePlan plan{visited, last_.lsn() + 1, archive_.is_taking()};
  bool is_readable = true;
  const auto read_next = [&](JournalPiece& piece) {
    is_readable = fill(piece, reader, unread);
    return is_readable && !piece.is_empty();
  };
  const auto decode = [&](JournalPiece& piece) {
    piece.decode(book_, plan);
    return true;
  };
  BodyEnd end = BodyEnd::read;
  journal::Pipeline<JournalPiece> pipeline;
  const auto finish = [&](JournalPiece& piece) {
    end = use(piece, visit);
    if (end == BodyEnd::read && must_stop()) end = BodyEnd::stopped;
    if (end != BodyEnd::read) pipeline.fail(0, {Code::wait_cancelled});
    return end == BodyEnd::read;
  };
  if (unread.count() >= parallel_records_min_) {
    (void)!pipeline.run(kParallelPiecesMax, read_next, decode, finish);  // `end` has the result
  } else {
    for (JournalPiece piece; end == BodyEnd::read && read_next(piece); finish(piece)) decode(piece);
  }
  return is_readable ? end : BodyEnd::malformed;
}

// Returns false if the journal lacks an entry. It never uses the entry after the last record, which
// may be half written.
bool JournalPass::fill(JournalPiece& piece, journal::EntryReader& reader, Range& unread) const {
  piece.begin(unread.first);
  while (!unread.is_empty() && !piece.is_full()) {
    const auto entry = reader.next();
    if (!entry || !*entry || (*entry)->header.first_lsn > unread.first) return false;
    if (reader.end().next_lsn <= unread.first) continue;
    offsets_->note_read((*entry)->header, (*entry)->offset);
    piece.add(**entry);
    unread.first = reader.end().next_lsn;
  }
  return true;
}

BodyEnd JournalPass::use(JournalPiece& piece, const Visit& visit) {
  std::optional<DecodedPiece> decoded = piece.take_decoded();
  if (!decoded) return BodyEnd::malformed;
  sum_ = sum_.value() + decoded->sum;
  for (const ArchiveFrame& frame : decoded->frames) archive_.add(frame);
  last_ = decoded->last.value_or(last_);
  return !decoded->keys || visit(std::move(*decoded->keys)) ? BodyEnd::read : BodyEnd::stopped;
}

}  // namespace casbook::history
