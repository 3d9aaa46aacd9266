// Describes which records of the history a host has, as the hosts of a cluster tell each other.
#pragma once

#include "history/stored_records.h"

namespace casbook::history {

// Ranges in ascending order that do not touch, as join_ranges() returns them.
using RangeSet = std::vector<Range>;

RangeSet unite_ranges(RangeSet a, const RangeSet& b);
RangeSet subtract_ranges(const RangeSet& from, const RangeSet& taken);
// Returns a text such as "1 to 500, 700 to 900", which names only the first few ranges.
std::string describe_ranges(const RangeSet& ranges);

struct StoredRanges {
  uint64_t committed_lsn = 0;
  uint64_t dropped_lsn = 0;
  RangeSet held{};        // in the archive or the journal, whose range has no end
  RangeSet damaged{};     // held in a file that is known to be unreadable in part
  RangeSet absent{};      // lacked by every member when all of them last answered
  int64_t begins_ms = 0;  // as in Retention

  // Returns the committed records that are neither held nor dropped.
  RangeSet list_gaps() const;
  // Returns the committed records of which this host has a sound copy.
  RangeSet list_sound() const;
  bool operator==(const StoredRanges&) const = default;
};

// Only files with a damaged header count as damaged here. Errors: any error of
// StoredRecords::open().
Result<StoredRanges> read_stored_ranges(const std::string& journal_directory, Position committed);
// A file that cannot be read counts as empty, and the members are then asked again.
RangeSet read_absent_records(const journal::Storage& journal);
// Stores `absent` for later calls of read_stored_ranges().
Result<void> write_absent_records(journal::Storage& journal, const RangeSet& absent);

std::vector<uint64_t> encode_stored_ranges(const StoredRanges& stored_ranges);
std::optional<StoredRanges> decode_stored_ranges(std::span<const std::byte> message);

}  // namespace casbook::history
