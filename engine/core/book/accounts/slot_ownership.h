// An ownership interval is the time from a slot's arrival in a group to its departure. The history
// of an account consists of what each group has recorded during its intervals.
#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include "log/record.h"

namespace casbook::book {

struct Handover {
  uint32_t slot = 0;
  bool is_arrival = false;
  uint32_t peer = 0;
  uint32_t former_epoch = 0;
  uint32_t epoch = 0;
  uint64_t lsn = 0;
  int64_t time_ms = 0;
};

struct OwnershipInterval {
  uint32_t group = 0;
  uint32_t epoch = 0;
  // It has the group's records after the LSN `after`, up to `until`.
  uint64_t after = 0;  // 0: the account has no earlier interval
  uint64_t until = UINT64_MAX;
  // These two are 0 for the first interval, and if the arrival is in a gap of the history.
  uint32_t source = 0;
  int64_t began_ms = 0;
  uint32_t next_epoch = 0;  // 0: it lasts

  bool has(uint64_t lsn) const { return after < lsn && lsn <= until; }
};

// The ownership intervals of an account in one group.
struct OwnershipHistory {
  std::vector<OwnershipInterval> known;  // oldest first
  uint64_t unknown_until = 0;            // A gap may hide intervals up to this LSN.
  uint64_t unbroken_after = 0;           // The group has all records after this LSN.

  // Adds an interval without an arrival.
  void begin(uint32_t group, uint32_t epoch) {
    known.push_back({group, epoch, epoch == 0 ? 0 : unknown_until});
  }

  // Takes the handovers after `unknown_until`, oldest first.
  void add(uint32_t group, const Handover& handover) {
    if (handover.is_arrival)
      return known.push_back(
          {group, handover.epoch, handover.lsn, UINT64_MAX, handover.peer, handover.time_ms});
    if (known.empty()) begin(group, handover.former_epoch);
    known.back().until = handover.lsn;
    known.back().next_epoch = handover.epoch;
  }
};

// A record that keeps a part of a removed group's history begins its notes with a number of tags,
// by which the index lists it. sharding/protocol/inheritance.h describes the rest.
inline std::span<const uint64_t> list_inherited_tags(const log::Record& record) {
  if (record.kind != log::Kind::place_slots || record.note_count == 0) return {};
  return {record.notes + 1, std::min<uint64_t>(record.notes[0], record.note_count - 1)};
}

}  // namespace casbook::book
