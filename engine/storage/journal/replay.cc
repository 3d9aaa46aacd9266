#include "journal/replay.h"

#include <algorithm>
#include <cstring>
#include <mutex>

#include "journal/pipeline.h"
#include "journal/record_body.h"
#include "journal/record_replay.h"
#include "journal/resize_order.h"
#include "log/growth.h"

namespace casbook::journal {

namespace {

// Entries are handed over in batches: a small one is not worth the hand-over.
constexpr size_t kBatchBytes = 512 << 10;
constexpr size_t kBatchesUnderWay = 8;

// Entries, their bodies one behind the other.
struct Batch {
  struct Place {
    EntryHeader header;
    uint64_t segment, offset;
    size_t first_word, words;
  };
  std::vector<Place> entries;
  std::vector<uint64_t> words;  // as long as the longest so far
  size_t words_used = 0;

  void clear() {
    entries.clear();
    words_used = 0;
  }
  // A packed body is expanded as far as it is valid. check_run() reports what is missing.
  void add(const Entry& entry) {
    const size_t first_word = words_used;
    if (is_packed(entry.body)) {
      BodyReader reader(entry.body);
      BodyRecord record;
      log::EncodedRecord scratch;
      while (reader.next(record)) append(std::as_bytes(reader.expand(record, scratch)));
      // Bytes after the last record must be reported too.
      constexpr uint64_t kNoRecord[1] = {};
      if (!reader.is_at_end()) append(std::as_bytes(std::span(kNoRecord)));
    } else {
      append(entry.body);
    }
    entries.push_back(
        {entry.header, entry.segment, entry.offset, first_word, words_used - first_word});
  }
  void append(std::span<const std::byte> bytes) {
    const size_t count = bytes.size() / sizeof(uint64_t);
    if (words.size() < words_used + count) words.resize(words_used + count);
    if (count) std::memcpy(&words[words_used], bytes.data(), bytes.size());
    words_used += count;
  }
};

class Replay {
 public:
  Replay(const commit::Store& store, const Storage& storage, std::vector<Segment> segments,
         uint64_t from_lsn, uint64_t to_lsn, const BeforeEntry& before_entry)
      : storage_(storage),
        before_entry_(before_entry),
        reader_(storage, std::move(segments)),
        from_lsn_(from_lsn),
        to_lsn_(to_lsn),
        cells_(store) {}

  Result<Replayed> run();

 private:
  Error damage(uint64_t segment, uint64_t offset, const std::string& what) const;
  // In order. The batch stays empty where there are no more entries, or something is wrong.
  void fill(Batch& batch);
  RecordRun run_of(const Batch& batch, const Batch::Place& entry) const;
  // In parallel. This and apply() return false after a failure.
  bool check(const Batch& batch);
  // In the order of the journal.
  bool apply(const Batch& batch);

  const Storage& storage_;
  const BeforeEntry& before_entry_;
  EntryReader reader_;
  const uint64_t from_lsn_, to_lsn_;
  const RebuiltCells cells_;
  bool is_over_ = false, has_met_resize_ = false;

  Pipeline<Batch> pipeline_;
  std::mutex mutex_;  // what follows
  Replayed replayed_;
};

Error Replay::damage(uint64_t segment, uint64_t offset, const std::string& what) const {
  return {.code = Code::damaged,
          .detail = storage_.describe() + "/" + segment_name(segment) + ": at offset " +
                    std::to_string(offset) + ": " + what};
}

Result<Replayed> Replay::run() {
  const auto read = [this](Batch& batch) {
    batch.clear();
    if (!is_over_) fill(batch);
    return !batch.entries.empty();
  };
  const auto run = pipeline_.run(
      kBatchesUnderWay, read, [this](const Batch& batch) { return check(batch); },
      [this](const Batch& batch) { return apply(batch); });
  if (!run) return run.error();
  std::sort(replayed_.terms.begin(), replayed_.terms.end());
  replayed_.has_met_resize = has_met_resize_;
  if (to_lsn_ != UINT64_MAX) return std::move(replayed_);
  replayed_.end = reader_.end();
  replayed_.was_torn = reader_.was_torn();
  if (replayed_.end.segment != 0 && replayed_.end.next_lsn < from_lsn_)
    return damage(replayed_.end.segment, replayed_.end.offset,
                  "the journal ends before lsn " + std::to_string(from_lsn_));
  return std::move(replayed_);
}

void Replay::fill(Batch& batch) {
  while (batch.words_used * sizeof(uint64_t) < kBatchBytes) {
    auto entry = reader_.next();
    if (!entry) pipeline_.fail(UINT64_MAX - 1, entry.error());
    is_over_ = !entry || !*entry;
    if (is_over_) return;
    const EntryHeader& header = (*entry)->header;
    is_over_ = header.first_lsn > to_lsn_;
    if (is_over_) return;
    if (header.first_lsn + header.count <= from_lsn_) continue;
    const char* fault = nullptr;
    if (is_of_consensus(header)) continue;
    has_met_resize_ = to_lsn_ != UINT64_MAX && decode_resize_order((*entry)->body);
    is_over_ = has_met_resize_;
    if (is_over_) return;
    if (static_cast<EntryType>(header.type) != EntryType::records)
      fault = "the entry has a type that this release does not know";
    else if (!is_packed((*entry)->body) && (*entry)->body.size() % sizeof(uint64_t) != 0)
      fault = "the length of the entry's body is not a multiple of 8 bytes";
    if (fault) pipeline_.fail(header.index, damage((*entry)->segment, (*entry)->offset, fault));
    is_over_ = fault != nullptr;
    if (is_over_) return;
    batch.add(**entry);
    // No further: what stands behind it may be being written.
    is_over_ = header.first_lsn + header.count > to_lsn_;
    if (is_over_) return;
  }
}

RecordRun Replay::run_of(const Batch& batch, const Batch::Place& entry) const {
  return {.words = {batch.words.data() + entry.first_word, entry.words},
          .first_lsn = entry.header.first_lsn,
          .count = entry.header.count,
          .term = entry.header.term,
          .from_lsn = from_lsn_,
          .to_lsn = to_lsn_};
}

bool Replay::check(const Batch& batch) {
  Replayed part;
  for (const Batch::Place& entry : batch.entries) {
    const RunResult result = check_run(run_of(batch, entry), cells_.map());
    if (result.fault) {
      const std::string what = std::string(result.fault) + ", at lsn " + std::to_string(result.lsn);
      pipeline_.fail(entry.header.index, damage(entry.segment, entry.offset, what));
      return false;
    }
    ++part.entries;
    part.records += result.applied;
    if (result.applied != 0) part.last = std::max(part.last, Position{result.last_position});
    part.terms.insert(part.terms.end(), result.terms.begin(), result.terms.end());
  }
  const std::lock_guard lock(mutex_);
  replayed_.entries += part.entries;
  replayed_.records += part.records;
  replayed_.last = std::max(replayed_.last, part.last);
  replayed_.terms.insert(replayed_.terms.end(), part.terms.begin(), part.terms.end());
  return true;
}

bool Replay::apply(const Batch& batch) {
  const std::string source = storage_.describe();
  for (const Batch::Place& entry : batch.entries) {
    const RecordRun run = run_of(batch, entry);
    auto applied = before_entry_ ? before_entry_(std::as_bytes(run.words)) : Result<void>();
    if (applied) applied = apply_run(run, cells_, source);
    if (!applied) {
      pipeline_.fail(entry.header.index, applied.error());
      return false;
    }
  }
  return true;
}

}  // namespace

Result<void> apply_record(const commit::Store& store, std::span<const uint64_t> words) {
  const Position position{words.size() < log::kRecordHeadWords ? 0 : words[2]};
  const char* fault = "the record is invalid or its checksum does not match";
  if (log::is_record(words)) {
    if (auto allocated = log::allocate_for_record(store, words.data()); !allocated) return allocated;
    const RebuiltCells cells(store);
    fault = replay_record(words.data(), cells);
  }
  if (!fault) return {};
  return Error{.code = Code::damaged,
               .detail = "record at position " + std::to_string(position.value) + ": " + fault};
}

Result<Replayed> replay(const commit::Store& store, const Storage& storage, uint64_t journal_id,
                        uint64_t from_lsn, uint64_t to_lsn, const BeforeEntry& before_entry) {
  auto segments = list_segments(storage, journal_id, from_lsn);
  if (!segments) return segments.error();
  return Replay(store, storage, std::move(*segments), from_lsn, to_lsn, before_entry).run();
}

}  // namespace casbook::journal
