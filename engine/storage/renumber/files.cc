// Writes renumbered copies of a journal's history and ID runs.

#include <algorithm>
#include <map>

#include "base/error.h"
#include "book/spill/spilled_entries.h"
#include "history/archive.h"
#include "journal/directory_storage.h"
#include "renumber/renumber.h"
#include "spill/run_directory.h"
#include "spill/run_writer.h"

namespace casbook::renumber {

namespace {

using book::SpillEntry;
using book::SpillWords;

SpillWords renumber_entry(const SpillEntry& entry, uint64_t hash_seed) {
  SpillWords words{};
  if (entry.is_id()) {
    book::IdAnswer answer = book::answer_of(entry);
    answer.position = renumbered(answer.position);
    words = book::encode_spilled_id(entry.form(), answer);
  } else {
    book::HoldCell cell = book::cell_of(entry);
    for (uint64_t& version : std::span(cell.image.word_version, book::kReach))
      version = renumbered(version);
    if (cell.state() == book::kRefundsState)
      cell.image.value[book::kHoldKey] = renumbered(cell.image.value[book::kHoldKey]);
    words = book::encode_spilled_cell(cell, hash_seed);
  }
  words[0] = entry.words()[0];  // the head also says whether the entry is in the filter
  return words;
}

bool has_refunded_sums(const SpillEntry& entry) {
  return !entry.is_id() && book::cell_of(entry).state() == book::kRefundsState;
}

// Only refunded sums get other hashes. They are sorted in memory and merged with the other entries.
Result<void> renumber_run(const book::RunReader& run, book::SpillRange range,
                          journal::Storage& to) {
  const book::RunHeader& header = run.header();
  std::multimap<uint64_t, SpillWords> sums;
  auto scanned = run.scan([&](const SpillEntry& entry) {
    if (!has_refunded_sums(entry) || !range.has(entry.position())) return;
    const SpillWords words = renumber_entry(entry, header.hash_seed);
    sums.emplace(SpillEntry(words.data()).hash(header.hash_seed), words);
  });
  if (!scanned) return scanned;
  spill::IdRunWriter writer(to, "renumber",
                            {.range = {renumbered(range.after), renumbered(range.until)},
                             .hash_seed = header.hash_seed,
                             .incarnation = header.incarnation});
  const auto add_sums_up_to = [&](uint64_t hash) -> Result<void> {
    for (auto sum = sums.begin(); sum != sums.end() && sum->first <= hash; sum = sums.erase(sum))
      if (auto added = writer.add(SpillEntry(sum->second.data()), sum->first); !added) return added;
    return {};
  };
  // Bounded by the entries.
  for (book::RunCursor cursor(run);;) {
    if (auto advanced = cursor.advance(); !advanced) return advanced;
    if (cursor.is_done()) break;
    const SpillEntry entry = cursor.entry();
    if (has_refunded_sums(entry) || !range.has(entry.position())) continue;
    const uint64_t hash = entry.hash(header.hash_seed);
    if (auto added = add_sums_up_to(hash); !added) return added;
    const SpillWords words = renumber_entry(entry, header.hash_seed);
    if (auto added = writer.add(SpillEntry(words.data()), hash); !added) return added;
  }
  if (auto added = add_sums_up_to(UINT64_MAX); !added) return added;
  const auto finished = writer.finish(header.numbers, header.forgotten_ms);
  return finished ? Result<void>() : finished.error();
}

}  // namespace

Result<void> renumber_history(const std::string& from, const std::string& to, Position last) {
  return history::rewrite_history(from, to, last,
                                  [](const arena::FixedHeader& layout, log::Record& record) {
                                    PositionWords(layout).renumber_record(record);
                                  });
}

Result<void> renumber_id_runs(const std::string& from, const std::string& to, uint64_t spilled) {
  if (spilled == 0) return {};
  const std::string directory = book::id_runs_path(from);
  const auto chain = spill::open_chain(directory);
  if (!chain) return chain.error();
  if (const auto gaps = spill::find_gaps(chain->ranges(), spilled); !gaps.empty())
    return base::error_of(Code::damaged,
                          directory + "/" + gaps.front().name() + " is missing or damaged");
  const auto storage = journal::DirectoryStorage::open(book::id_runs_path(to));
  if (!storage) return storage.error();
  uint64_t written = 0;
  for (const book::RunReader& run : chain->runs) {
    const book::SpillRange range{written, std::min(run.range().until, spilled)};
    if (range.after >= range.until) continue;
    if (auto done = renumber_run(run, range, **storage); !done) return done;
    written = range.until;
  }
  return {};
}

}  // namespace casbook::renumber
