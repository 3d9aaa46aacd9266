#include "journal/record_replay.h"

#include <algorithm>

#include "base/assert.h"
#include "journal/record_comparison.h"
#include "log/divergence_advice.h"
#include "log/growth.h"

namespace casbook::journal {

namespace {

using commit::Mode;
using commit::Unit;

constexpr uint32_t kChangeWords = sizeof(log::Change) / sizeof(uint64_t);

uint32_t change_count(const uint64_t* words) { return log::count_changes(words[1]); }

log::Change change_at(const uint64_t* words, uint32_t index) {
  const uint64_t* const change = words + log::kRecordHeadWords + kChangeWords * index;
  return {change[0], change[1], change[2], change[3]};
}

// Words 0 to 2 share their cell's first line.
constexpr uint32_t kWordsInFirstLine = 3;

void prefetch_record(const uint64_t* words, const RebuiltCells& cells) {
  const uint32_t count = change_count(words);
  Unit last = UINT64_MAX;
  for (uint32_t i = 0; i < count; ++i) {
    const log::Change change = change_at(words, i);
    if (change.unit() != last) cells.prefetch(change.unit());
    if (change.word() >= kWordsInFirstLine && change.word() != commit::kNoWord)
      cells.prefetch(change.unit(), change.word());
    last = change.unit();
  }
}

// The length of the record that `words` begins with; 0: none does.
uint32_t length_of(std::span<const uint64_t> words) {
  const uint32_t count = words.size() >= log::kRecordHeadWords ? log::encoded_words(words[1]) : 0;
  return count <= words.size() ? count : 0;
}

// The cells of records some way ahead come while those of this one are changed.
class Prefetcher {
 public:
  Prefetcher(std::span<const uint64_t> words, const RebuiltCells& cells)
      : words_(words), cells_(cells) {
    constexpr uint32_t kRecordsAhead = 8;
    for (uint32_t i = 0; i < kRecordsAhead; ++i) advance();
  }
  void advance() {
    const uint32_t count = length_of(words_);
    if (count == 0) return;
    prefetch_record(words_.data(), cells_);
    words_ = words_.subspan(count);
  }

 private:
  std::span<const uint64_t> words_;
  const RebuiltCells& cells_;
};

bool is_position(Position position, uint64_t lsn, uint64_t term) {
  return position.lsn() == lsn && position.term() != 0 && position.term() <= kTermMax &&
         (term == 0 || position.term() == term);
}

// Returns null if all cells and words that the record names exist.
const char* check_places(const uint64_t* words, const CellMap& map) {
  Unit last = UINT64_MAX;
  uint32_t last_words = 0;
  for (uint32_t i = 0; i < change_count(words); ++i) {
    const log::Change change = change_at(words, i);
    if (change.unit() != last) last_words = map.words_of(change.unit());
    last = change.unit();
    const uint32_t word = change.mode() == Mode::guard ? 0 : change.word();
    if (word >= last_words) return "the record names a cell that the book does not have";
  }
  return nullptr;
}

// Returns the first difference between the record and the cells, or an empty string.
std::string compare_record(const uint64_t* words, const commit::Store& store) {
  for (uint32_t i = 0; i < change_count(words); ++i) {
    const log::Change change = change_at(words, i);
    // A checkpoint may have copied this cell after the record. Relaxed: no other thread writes.
    if (store.cell(change.unit()).state.load_relaxed() >= words[2]) continue;
    if (const auto difference = compare_change(store, change)) return difference->describe(change);
  }
  return {};
}

// Null, or what is wrong with it.
const char* take_record(const uint64_t* words, const RecordRun& run, const CellMap& map,
                        RunResult& result) {
  const Position position{words[2]};
  if (!is_position(position, result.lsn, run.term)) return "the record has the wrong position";
  if (result.lsn > run.to_lsn) return nullptr;
  result.last_position = position.value;
  if (result.lsn < run.from_lsn) return nullptr;
  ++result.applied;
  if (static_cast<log::Kind>(words[1] >> 32 & 0xff) == log::Kind::open)
    result.terms.push_back(position);
  return check_places(words, map);
}

}  // namespace

RunResult check_run(const RecordRun& run, const CellMap& map) {
  RunResult result{.lsn = run.first_lsn, .terms = {}};
  std::span<const uint64_t> words = run.words;
  for (uint64_t i = 0; i < run.count; ++i, ++result.lsn) {
    const uint32_t count = length_of(words);
    const bool is_whole = count != 0 && log::is_record(words.first(count));
    result.fault = is_whole ? take_record(words.data(), run, map, result)
                            : "the record is invalid or its checksum does not match";
    if (result.fault) return result;
    words = words.subspan(count);
  }
  if (!words.empty()) result.fault = "there is extra data after the last record";
  return result;
}

Result<void> apply_run(const RecordRun& run, const RebuiltCells& cells, std::string_view source) {
  Prefetcher prefetcher(run.words, cells);
  for (std::span<const uint64_t> rest = run.words; !rest.empty();) {
    const uint32_t length = length_of(rest);
    CASBOOK_ASSERT(length != 0);
    const uint64_t* const words = rest.data();
    rest = rest.subspan(length);
    prefetcher.advance();
    const Position position{words[2]};
    if (position.lsn() < run.from_lsn || position.lsn() > run.to_lsn) continue;
    if (const std::string difference = compare_record(words, cells.store()); !difference.empty())
      return Error{.code = Code::damaged,
                   .position = position.value,
                   .detail = std::string(source) + ": the record at lsn " +
                             std::to_string(position.lsn()) +
                             " does not continue from the records before it (" + difference +
                             "); " + log::kDivergenceAdvice};
    if (auto allocated = log::allocate_for_record(cells.store(), words); !allocated) return allocated;
    for (uint32_t i = 0; i < change_count(words); ++i)
      if (const log::Change change = change_at(words, i); change.writes())
        cells.advance_word(change.unit(), change.word(), change.new_value, position.value);
  }
  return {};
}

const char* replay_record(const uint64_t* words, const RebuiltCells& cells) {
  if (const char* fault = check_places(words, cells.map())) return fault;
  for (uint32_t i = 0; i < change_count(words); ++i) {
    const log::Change change = change_at(words, i);
    if (!change.writes()) continue;
    cells.raise_word(change.unit(), change.word(), change.new_value, words[2]);
    cells.raise_state(change.unit(), words[2]);
  }
  return nullptr;
}

}  // namespace casbook::journal
