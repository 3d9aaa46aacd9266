#include "history/journal_pass.h"

#include <thread>

#include "base/assert.h"
#include "journal/checkpoint.h"

namespace casbook::past {

JournalPass::JournalPass(const commit::Store& book, const journal::Storage& journal,
                         uint64_t journal_id, std::function<uint64_t()> readable_end_lsn)
    : book_(book),
      journal_(journal),
      journal_id_(journal_id),
      readable_end_lsn_(std::move(readable_end_lsn)),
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
    yield = {journal::SumChange{after_, sum_->value()}, archive_.finish()};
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
  sum_.emplace(position.lsn() + 1);
  archive_.begin();
}

void JournalPass::advance(Range visited, const Visit& visit, const MustStop& must_stop) {
  if (!sum_ || read_entries(visited, visit, must_stop) != BodyEnd::malformed) return;
  sum_.reset();
  archive_.drop();
}

BodyEnd JournalPass::read_entries(Range visited, const Visit& visit, const MustStop& must_stop) {
  uint64_t next_lsn = std::min(visited.first, last_.lsn() + 1);
  if (next_lsn > visited.last) return BodyEnd::read;
  // A checkpoint may be removing segments. The next call then begins at the same record.
  auto segments = journal::list_segments(journal_, journal_id_, next_lsn);
  if (!segments) return BodyEnd::stopped;
  journal::EntryReader reader(journal_, std::move(*segments));
  if (!reader.try_jump(offsets_->find(next_lsn), next_lsn) || !reader.skip_to(next_lsn))
    return BodyEnd::stopped;
  // It never uses the entry after the last record, which may be half written.
  while (next_lsn <= visited.last) {
    if (must_stop()) return BodyEnd::stopped;
    const auto entry = reader.next();
    if (!entry || !*entry || (*entry)->header.first_lsn > next_lsn) return BodyEnd::malformed;
    if (reader.end().next_lsn <= next_lsn) continue;
    offsets_->note_read((*entry)->header, (*entry)->offset);
    if (const BodyEnd end = read_entry(**entry, visited, visit); end != BodyEnd::read) return end;
    next_lsn = reader.end().next_lsn;
  }
  return BodyEnd::read;
}

BodyEnd JournalPass::read_entry(const journal::Entry& entry, Range visited, const Visit& visit) {
  const journal::EntryHeader& header = entry.header;
  const commit::PaidCells& paid = book_.paid_cells();
  journal::BodyReader body(entry.body);
  const bool has_layout = body.has_layout(paid);
  journal::BodyRecord record;
  log::EncodedRecord scratch;
  for (uint64_t lsn = header.first_lsn; lsn < header.first_lsn + header.count; ++lsn) {
    if (lsn > visited.last) return BodyEnd::stopped;
    if (!body.next(record) || record.position != Position::of(header.term, lsn))
      return BodyEnd::malformed;
    if (record.is_packed() &&
        !(has_layout && log::expand_payment(paid, record.payment, lsn, scratch)))
      return BodyEnd::malformed;
    const auto words = record.is_packed() ? scratch.span() : record.encoded;
    if (lsn == last_.lsn() + 1) {
      sum_->add_record(words);
      archive_.add(words, record);
      last_ = record.position;
    }
    if (visited.has(lsn) && !visit(record, words)) return BodyEnd::stopped;
  }
  return body.is_at_end() ? BodyEnd::read : BodyEnd::malformed;
}

}  // namespace casbook::past
