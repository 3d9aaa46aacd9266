#include "spill/run_builder.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "base/assert.h"
#include "base/hash.h"
#include "book/accounts/payment_record.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "journal/directory_storage.h"
#include "journal/record_body.h"
#include "spill/run_directory.h"

namespace casbook::spill {

namespace {

using book::SpillEntry;

// Numbers count as running where an aligned block of 65,536 has at least this many of them.
constexpr uint32_t kNumberBlockBits = 16;
constexpr uint64_t kRunningNumbersMin = 64;
constexpr size_t kNumberBlocksMax = 4096;
// An ID that is dated further ahead of its commit would make the current dates suspect.
constexpr int64_t kDateAheadMsMax = 1000;
constexpr size_t kPrefetchDistance = 8;
constexpr size_t kAddsBetweenChecks = 1 << 16;
constexpr size_t kChunkWords = 1 << 15;

bool needs_filter(const SpillEntry& entry, const book::NumberRanges& running) {
  if (!entry.is_id()) return true;
  const book::IdForm form = entry.form();
  if (form.kind == book::kNumberKind) return !running.has(book::number_of(form));
  const int64_t date_ms = form.own_time_ms();
  return date_ms < 0 || date_ms > entry.time_ms() + kDateAheadMsMax;
}

}  // namespace

void RunBuilder::add(const SpillEntry& entry) {
  // A chunk never grows beyond its capacity, so its words stay in place.
  if (chunks_.empty() || chunks_.back().size() + entry.size() > kChunkWords)
    chunks_.emplace_back().reserve(kChunkWords);
  std::vector<uint64_t>& chunk = chunks_.back();
  CASBOOK_ASSERT(chunk.size() + entry.size() <= chunk.capacity());
  const auto copied = chunk.insert(chunk.end(), entry.words().begin(), entry.words().end());
  places_.push_back({entry.hash(hash_seed_), &*copied});
}

// Precondition: the places are still in the order in which they were added.
book::NumberRanges RunBuilder::find_running_numbers() {
  struct Block {
    book::NumberSpan span = book::NumberSpan::none();
    uint64_t count = 0;
  };
  std::map<book::IdNumber, Block> blocks;
  for (const Place& place : places_) {
    const SpillEntry entry(place.words);
    if (entry.kind() != book::kNumberKind) continue;
    const book::IdNumber number = book::number_of(entry.form());
    auto block = blocks.find(number >> kNumberBlockBits);
    if (block == blocks.end() && blocks.size() == kNumberBlocksMax) continue;
    if (block == blocks.end()) block = blocks.try_emplace(number >> kNumberBlockBits).first;
    block->second.span = block->second.span.join({number, number});
    ++block->second.count;
  }
  book::NumberRanges running;
  for (const auto& [key, block] : blocks) {
    if (block.count < kRunningNumbersMin || known_numbers_.is_too_full_for(block.span)) continue;
    known_numbers_.add(block.span);
    running.add(block.span);
  }
  return running;
}

// The hashes are uniform, so one pass of a counting sort leaves only small groups.
void RunBuilder::sort() {
  constexpr size_t kGroupSize = 4;
  const size_t groups = places_.size() / kGroupSize + 1;
  std::vector<uint64_t> ends(groups);
  for (const Place& place : places_) ++ends[base::reduce(place.hash, groups)];
  std::exclusive_scan(ends.begin(), ends.end(), ends.begin(), uint64_t{0});
  std::vector<Place> sorted(places_.size());
  for (const Place& place : places_) sorted[ends[base::reduce(place.hash, groups)]++] = place;
  Place* first = sorted.data();
  for (const uint64_t end : ends) {
    std::ranges::sort(first, sorted.data() + end, {}, &Place::hash);
    first = sorted.data() + end;
  }
  places_ = std::move(sorted);
}

Result<void> RunBuilder::write(journal::Storage& storage, const std::string& purpose,
                               SpillRange range, int64_t forgotten_ms) {
  const book::NumberRanges running = find_running_numbers();
  sort();
  const std::vector<Place> places = std::exchange(places_, {});
  const std::vector<std::vector<uint64_t>> chunks = std::exchange(chunks_, {});
  IdRunWriter writer(storage, purpose,
                     {range, hash_seed_, ancestry_.incarnation_of({range.until})});
  for (size_t i = 0; i < places.size(); ++i) {
    const uint64_t* const later = places[std::min(i + kPrefetchDistance, places.size() - 1)].words;
    base::prefetch(later);
    base::prefetch(later + SpillEntry::kShortIdWords - 1);  // Even those often span two lines.
    uint64_t* const entry = places[i].words;
    if (needs_filter(SpillEntry(entry), running)) *entry |= SpillEntry::kFilteredBit;
    if (auto added = writer.add(SpillEntry(entry), places[i].hash); !added) return added;
  }
  const auto finished = writer.finish(running, forgotten_ms);
  return finished ? Result<void>() : finished.error();
}

Result<void> write_spill(const commit::Store& store, const std::string& directory,
                         const book::NumberRanges& known_numbers,
                         const std::function<bool()>& must_stop) {
  const auto listed = list_runs(directory);
  if (!listed) return listed.error();
  const book::SpillState state = book::read_spill_state(store, book::Tables(store));
  SpillRange range{state.spilled, state.begun};
  for (const SpillRange& run : *listed) range.after = std::max(range.after, run.until);
  if (range.after >= range.until) return {};
  const auto storage = journal::DirectoryStorage::open(directory);
  if (!storage) return storage.error();
  RunBuilder builder(store, known_numbers);
  const auto gone_ms = book::scan_tables(store, range, [&](const SpillEntry& entry) {
    builder.add(entry);
    const bool is_cancelled = builder.size() % kAddsBetweenChecks == 0 && must_stop && must_stop();
    return is_cancelled ? Code::wait_cancelled : Result<void>();
  });
  if (!gone_ms) return gone_ms.error();
  // What a table lacks before its first spill was lost before a conversion.
  return builder.write(**storage, "spill", range, range.after == 0 ? *gone_ms : -1);
}

bool ends_spill(const commit::Store& store, std::span<const std::byte> body) {
  const commit::Unit head = book::Tables(store).hold(0);
  const auto record = std::make_unique<log::Record>();
  journal::BodyReader reader(body);
  for (journal::BodyRecord next; reader.next(next);) {
    if (next.is_packed()) continue;
    log::unpack(next.encoded, *record);
    if (record->kind == log::Kind::move_horizon && book::find_change(*record, head, book::kSpilled))
      return true;
  }
  return false;
}

}  // namespace casbook::spill
