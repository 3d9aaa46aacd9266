#include "maintenance/upkeep/checkpoints.h"

#include <algorithm>
#include <thread>

#include "arena/event.h"
#include "base/clock.h"
#include "history/archive.h"
#include "journal/entry_mending.h"
#include "journal/segment_records.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr std::chrono::milliseconds kPoll{1};
// Seldom: on a disk that is nearly full each attempt takes the journal's room for a while.
constexpr int64_t kCheckpointRetryNs = 60'000'000'000;
// Checkpoints then add a quarter to what the journal writes, however large the book is.
constexpr uint64_t kJournalBytesPerCheckpointByte = 4;

Result<void> copy_from_ring(const commit::Store& store, uint64_t from, uint64_t to,
                            const std::function<void(std::span<const uint64_t>)>& sink) {
  log::EncodedRecord record;
  for (; from < to; ++from) {
    if (log::fetch_encoded(store, from, record) != log::Fetch::got)
      return Error{.code = Code::overrun,
                   .detail = "the record at lsn " + std::to_string(from) +
                             " has left the record ring and is not in the journal"};
    sink(record.span());
  }
  return {};
}

}  // namespace

uint64_t count_bytes_between(const CheckpointConfig& config, uint64_t last_checkpoint_bytes) {
  if (!config.is_proportional || config.every_bytes == 0) return config.every_bytes;
  return std::max(config.every_bytes, kJournalBytesPerCheckpointByte * last_checkpoint_bytes);
}

Checkpoints::Checkpoints(const commit::Store& store, journal::Storage& storage, uint64_t journal_id,
                         const journal::BookShape& shape, const Config& config)
    : store_(store),
      storage_(storage),
      journal_id_(journal_id),
      shape_(shape),
      config_(config.checkpoint),
      last_ns_(base::monotonic_ns()) {}

Checkpoints::~Checkpoints() {
  job_.stop();
  clear_trouble("checkpoint_failed");
  clear_trouble("archive_failed");
}

bool Checkpoints::begin_to_tell_kept() {
  return !job_.is_running() && job_.begin([this] { tell_kept(); });
}

void Checkpoints::set_log_base(uint64_t index) {
  const std::lock_guard lock(mutex_);
  log_base_ = index;
}

uint64_t Checkpoints::superfluous_index() const {
  const std::lock_guard lock(mutex_);
  return superfluous_;
}

bool Checkpoints::is_due(uint64_t bytes_written) const {
  const arena::JournalLines& lines = store_.mapping().journal();
  if (lines.checkpoint_asked.load_relaxed() != lines.checkpoint_answered.load_relaxed())
    return true;
  const int64_t age_ns = base::monotonic_ns() - last_ns_;
  if (has_last_failed_ && age_ns >= kCheckpointRetryNs) return true;
  if (bytes_written == bytes_at_last_) return false;  // it would say what the last one says
  const uint64_t due_bytes = count_bytes_between(config_, lines.checkpoint_bytes.load_relaxed());
  return (due_bytes != 0 && bytes_written - bytes_at_last_ >= due_bytes) ||
         (config_.every.count() != 0 && age_ns >= std::chrono::nanoseconds(config_.every).count());
}

void Checkpoints::begin_if_due(uint64_t bytes_written) {
  if (job_.is_running() || !is_due(bytes_written)) return;
  const bool is_begun = job_.begin([this] {
    const uint64_t asked = asked_so_far();
    auto written = write();
    finish(asked, written);
    const std::lock_guard lock(mutex_);
    result_ = std::move(written);
  });
  if (is_begun) bytes_at_last_ = bytes_written, last_ns_ = base::monotonic_ns();
}

uint64_t Checkpoints::asked_so_far() const {
  // [checkpoint] Acquire: the commits that were made before it was asked for are in it.
  return store_.mapping().journal().checkpoint_asked.load_acquire();
}

Result<void> Checkpoints::take() {
  job_.join();
  const uint64_t asked = asked_so_far();
  auto written = write();
  finish(asked, written);
  return written;
}

std::optional<Result<void>> Checkpoints::take_result() {
  const std::lock_guard lock(mutex_);
  return std::exchange(result_, {});
}

bool Checkpoints::take_damage() {
  const std::lock_guard lock(mutex_);
  return std::exchange(has_met_damage_, false);
}

// The journal will not get any further.
bool Checkpoints::has_failed() const {
  return store_.mapping().journal().state.load_relaxed() ==
         static_cast<uint64_t>(arena::JournalState::failed);
}

uint64_t Checkpoints::readable_end_lsn() const {
  const uint64_t durable = log::durable_position(store_).lsn();
  return (synced_lsn_ ? std::min(durable, synced_lsn_()) : durable) + 1;
}

// The index of the last entry that was read, 0: none was.
Result<uint64_t> Checkpoints::copy_records(
    uint64_t from, uint64_t to, const std::function<void(std::span<const uint64_t>)>& sink) const {
  const auto segments = journal::list_segments(storage_, journal_id_);
  if (!segments) return segments.error();
  // The tail that the copy begins at may lag behind all that is kept, in a book that is idle. Then
  // the ring has those records: what overwrites them moves the tail on.
  const uint64_t begin =
      std::max(journal_begin_, segments->empty() ? uint64_t{0} : segments->front().header.next_lsn);
  if (auto copied = copy_from_ring(store_, from, std::min(to, begin), sink); !copied)
    return copied.error();
  from = std::max(from, std::min(to, begin));
  // Progress: the journal's.
  while (std::max(readable_end_lsn(), begin) < to) {
    if (must_stop() || has_failed()) return Code::wait_cancelled;
    arena::notify(store_.own_event(arena::kDemandEvent));
    std::this_thread::sleep_for(kPoll);
  }
  const auto read = journal::read_records(storage_, journal_id_, from, to, [&](auto record) {
    sink(record);
    ++from;
  });
  // This checkpoint may be the one that replaces a damaged entry, whose records the ring still has.
  if (read || !journal::is_damage(read.error().code) || from == to) return read;
  if (!copy_from_ring(store_, from, to - 1, sink)) return read;
  return journal::read_records(storage_, journal_id_, to - 1, to, sink);
}

void Checkpoints::mend_segment_headers() {
  for (const std::string& name : known_headers_.mend(storage_))
    log_event(Severity::warn, "file_repaired", {{"name", name}});
}

Result<void> Checkpoints::write() {
  mend_segment_headers();
  const int64_t begun = base::monotonic_ns();
  uint64_t index = 0;
  journal::CheckpointRequest request{.journal_id = journal_id_, .shape = shape_};
  request.must_stop = [this] { return must_stop(); };
  past::JournalPass::Pause pause;
  request.approve = [&](Position position, uint64_t value_sum) {
    passed_ = pass_.cut(std::move(pause), position, request.must_stop);
    return memory_check_.compare(position, value_sum, request.must_stop, passed_.sum);
  };
  request.records =
      [&](uint64_t from, uint64_t to,
          const std::function<void(std::span<const uint64_t>)>& sink) -> Result<void> {
    if (!pause) pause = pass_.pause();
    auto copied = copy_records(from, to, sink);
    if (!copied) return copied.error();
    index = *copied;
    return {};
  };
  request.index_of = [&](uint64_t lsn) -> uint64_t {
    if (index != 0) return index;
    const auto held = journal::read_records(storage_, journal_id_, lsn, lsn + 1, [](auto) {});
    if (held) return *held;
    const auto end = journal::end_at(storage_, journal_id_, lsn);  // its segment is gone
    return end ? end->index : 0;
  };
  auto info = journal::write_checkpoint(store_, storage_, request);
  if (!info) return info.error();
  const int64_t took_ms = (base::monotonic_ns() - begun) / 1'000'000;
  arena::JournalLines& lines = store_.mapping().journal();
  lines.checkpoint_position.store_relaxed(info->position.value);
  lines.checkpoint_ms.store_relaxed(static_cast<uint64_t>(base::wall_clock_ms()));
  lines.checkpoint_bytes.store_relaxed(info->bytes);
  lines.checkpoint_took_ms.store_relaxed(static_cast<uint64_t>(took_ms));
  log_event(Severity::info, "checkpoint_taken",
            {{"position", info->position.value},
             {"bytes", info->bytes},
             {"cells", info->cells},
             {"records", info->records},
             {"ms", took_ms}});
  archive_up_to(info->position);
  tell_kept();
  return {};
}

Result<void> Checkpoints::update_archive(Position last) {
  const std::string directory = storage_.describe();
  if (!past::has_archive(directory)) {
    if (auto made = past::ensure_archive(directory); !made) return made;
    log_event(Severity::warn, "archive_recreated", {{"directory", past::archive_path(directory)}});
  }
  return past::update_archive(directory, store_, last, {[this] { return must_stop(); }, &listing_cache_, passed_.files});
}

void Checkpoints::archive_up_to(Position last) {
  const auto done = update_archive(last);
  if (done) {
    archived_below_ = last.lsn() + 1;
    clear_trouble("archive_failed");
  } else if (done.error().code != Code::wait_cancelled) {
    raise_trouble({.name = "archive_failed",
                   .text = done.error().message() +
                           ". The journal keeps growing until its records are "
                           "archived. The daemon retries at each checkpoint"});
    listing_cache_ = {};
    const std::lock_guard lock(mutex_);
    has_met_damage_ |= journal::is_damage(done.error().code);
  }
}

// Segments are kept for the older of the two checkpoints: it is there in case the newer is damaged.
// While there are not two, all of them are: also those that hold entries without records only.
uint64_t Checkpoints::needed_from() const {
  const auto names = journal::list_checkpoints(storage_);
  if (!names || names->size() < 2) return 0;
  const Position oldest = journal::checkpoint_position(names->back()).value_or(Position{});
  return std::min({oldest.lsn() + 1, holds_ ? holds_->lowest() : UINT64_MAX,
                   archived_below_});
}

void Checkpoints::tell_kept() {
  mend_segment_headers();
  const uint64_t from = needed_from();
  const auto superfluous = journal::last_index_below(storage_, journal_id_, from);
  uint64_t log_base;
  {
    const std::lock_guard lock(mutex_);
    if (superfluous) superfluous_ = *superfluous;
    log_base = log_base_;
  }
  auto kept = journal::remove_segments_below(storage_, journal_id_, from, log_base);
  if (!kept) {
    log_event(Severity::warn, "segments_not_removed", {{"error", kept.error().message()}});
    return;
  }
  arena::JournalLines& lines = store_.mapping().journal();
  lines.segments.store_relaxed(kept->count);
  lines.journal_bytes.store_relaxed(kept->bytes);
}

void Checkpoints::finish(uint64_t asked, const Result<void>& result) {
  arena::JournalLines& lines = store_.mapping().journal();
  pass_.discard(std::exchange(passed_, {}));
  has_last_failed_ = !result;
  if (result) {
    clear_trouble("checkpoint_failed");
  } else {
    lines.checkpoint_failures.add_relaxed(1);
    const std::string error = result.error().message();
    raise_trouble(
        {.name = "checkpoint_failed",
         .text = error + ". The journal keeps growing until a checkpoint succeeds. The daemon "
                         "retries every minute, or at once if you run `casbook checkpoint`"},
        {{"error", error}});
  }
  // [checkpoint] Release: position and failures were written before the answer.
  lines.checkpoint_answered.store_release(asked);
  arena::notify(store_.own_event(arena::kDurableEvent));  // who asked looks again
}

}  // namespace casbook::daemon
