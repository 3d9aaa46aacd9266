#include "maintenance/rebuild/older_copy.h"

#include <algorithm>

#include "journal/segment_records.h"
#include "log/durable.h"
#include "log/log_reader.h"

namespace casbook::daemon {

namespace {

bool has_record(const commit::Store& store, std::span<const uint64_t> words) {
  log::EncodedRecord own;
  return log::fetch_encoded(store, Position{words[2]}.lsn(), own) == log::Fetch::got &&
         std::ranges::equal(own.span(), words);
}

}  // namespace

bool is_older_copy(const commit::Store& store, const journal::Storage& storage) {
  const uint64_t journal_id = log::journal_of(store).id;
  const uint64_t from = log::durable_position(store).lsn() + 1;
  auto segments = journal::list_segments(storage, journal_id);
  if (!segments || segments->empty()) return false;
  // A resize writes no record, but changes the shape.
  if (journal::digest_cell_layout(segments->back().header.shape.header) !=
      journal::digest_cell_layout(store.mapping().header()))
    return true;
  // A segment is removed only after all its records are durable.
  if (from > commit::kFirstLsn && segments->front().header.next_lsn > from) return true;
  segments = journal::list_segments(storage, journal_id, from);
  if (!segments || segments->empty()) return false;
  journal::EntryReader reader(storage, std::move(*segments));
  bool is_same = true;
  for (auto entry = reader.next(); is_same && entry && *entry; entry = reader.next())
    if ((*entry)->header.count != 0)
      journal::for_each_record(**entry, [&](std::span<const uint64_t> words) {
        is_same &= Position{words[2]}.lsn() < from || has_record(store, words);
      });
  return !is_same;
}

}  // namespace casbook::daemon
