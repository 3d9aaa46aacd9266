// The table of slots records which group serves each slot, and this book's current move. It is all
// zeros in an unsharded book. sharding/PROTOCOL.md has the rules.
//
//   cell 0        the head: SlotWord. Every change of a slot writes it, so its version is that of
//                 the whole map, and a commit that guards it is ordered with each of them
//   1 to 32       a group: GroupWord
//   from 33 on    62 slots each, two in a word:
//                 group - 1 | has left this group << 5 | is moving << 7 | epoch << 8
#pragma once

#include <map>
#include <string>

#include <casbook/slots.h>

#include "book/accounts/slot_ownership.h"
#include "commit/read.h"
#include "log/log_writer.h"
#include "log/record.h"

namespace casbook::book {

enum SlotWord : uint32_t {
  kSlotChanges,  // commits so far
  kDeploymentId,
  kMembership,  // Membership | group << 8; its version is where the book was placed
  kMove,        // MovePhase | peer << 8 | epoch << 16 | page << 40
  kMoveAttempt,
  kLeftIds,                           // SlotHead::date_floor_ms | awaits_ids << 63
  kAdmission,                         // SlotHead::admission | is_replaced << 32
  kSlotWords,                         // what a payment reads of the head
  kAdmittedIncarnation = kSlotWords,  // that joined, or was admitted last
  kAdmissions,                        // 16 words: the newest admission of each group, two in a word
  kSkippedGroups = kAdmissions + kGroupsMax / 2,  // a bit for each whose IDs are not awaited
};
static_assert(kSkippedGroups < kCellWordsMax);
constexpr uint64_t kAwaitsIds = uint64_t{1} << 63;
enum GroupWord : uint32_t {
  kSettled,      // that group's payments to this one are finished below this attempt
  kLastAttempt,  // of its moves to this group
  kHostsInfo,    // bytes | revision << 8 | heir << 40
  kHosts,
};
constexpr size_t kHostsBytesMax = 8 * (kCellWordsMax - kHosts);
constexpr uint32_t kEpochMax = (1 << 24) - 1;
constexpr uint32_t kSlotsPerCell = 2 * kCellWordsMax;
static_assert(arena::kSlotCells == 1 + kGroupsMax + (kSlotCount - 1) / kSlotsPerCell + 1);

enum class Membership : uint8_t { none, joining, placed };
enum class MovePhase : uint8_t { none, copying, fenced, given, withdrawn, receiving, clearing };

struct Move {
  MovePhase phase = MovePhase::none;
  uint32_t peer = 0;
  uint32_t epoch = 0;    // the epoch that the slots get
  uint64_t attempt = 0;  // grows with each move from one source
  uint32_t page = 0;     // the page that the target is writing, in 24 bits
  bool operator==(const Move&) const = default;
};

struct SlotHead {
  uint64_t version = 0, changes = 0, cluster = 0;
  Membership membership = Membership::none;
  uint32_t group = 0;
  uint64_t placed = 0;  // payment IDs up to this position were stored without their slot
  Move move{};
  int64_t date_floor_ms = 0;  // a former owner of a slot may have lost dated IDs up to this
  bool awaits_ids = false;    // that its slots have left behind: sharding/protocol/left_ids.h
  uint32_t admission = 0;     // the layout's revision by which this book was admitted; 0: it joined
  bool is_replaced = false;   // another incarnation has been admitted as this group since

  bool is_member() const { return membership != Membership::none; }
  bool is_placed() const { return membership == Membership::placed; }
};

struct SlotState {
  uint32_t group = 1;
  uint32_t epoch = 0;      // the layout's revision that gave the slot to this group
  bool is_moving = false;  // the slot is part of SlotHead::move
  bool operator==(const SlotState&) const = default;
};

enum class SlotStatus {
  served,
  fenced,    // still owned by this book, but read-only
  arriving,  // owned by another group, which is copying it here
  elsewhere
};
SlotStatus status_of(const SlotHead& head, const SlotState& state);
// Returns slot_moving for a slot that is fenced, else slot_moved.
Error slot_refusal(const SlotHead& head, uint32_t slot, const SlotState& state);
// Fails with slot_moved unless this book's group owned the slot in the state `then`.
Result<void> check_served_then(const SlotHead& head, uint32_t slot, const SlotState& then);
// Returns the slot_moving of a book that awaits IDs.
Error awaiting_ids_refusal();
inline bool is_slot_refusal(const Error& error) {
  return error.code == Code::slot_moved || error.code == Code::slot_moving;
}

struct GroupHosts {
  std::string hosts;  // "HOST:PORT,HOST:PORT": its gateways; empty if it was removed
  uint32_t revision = 0;
  uint32_t heir = 0;  // the group that has received the history of a removed one
  bool operator==(const GroupHosts&) const = default;
};

// Another group as the sender of a request or of an answer. Its admission is a fencing token: once
// a restored book has been admitted as that group, the lower token of the former one is refused.
struct PeerIdentity {
  uint32_t group = 0, admission = 0;
};

// Reads the table without writing. Later reads are consistent with head() if version() is unchanged
// afterwards, or if a commit guards the head.
class SlotTable {
 public:
  explicit SlotTable(const commit::Store& store)
      : store_(store), cells_(store.mapping().first_cells(arena::CellTable::slots)) {
    static_assert(!arena::growth_of(arena::CellTable::slots));
  }

  bool exists() const { return cells_.count != 0; }
  // Cell 0 is the head, and cell N describes group N.
  commit::Unit unit(uint32_t cell) const {
    return cells_.first_unit + cell * commit::units_of(kCellWordsMax);
  }
  uint64_t version() const;
  SlotHead head() const;
  // Returns SlotHead::group, which is 0 in a book that is not sharded.
  uint32_t own_group() const;
  bool is_own(uint32_t slot) const { return state(slot).group == own_group(); }
  // Returns whether this group has ever given the slot away. A converted book may not know.
  bool has_left(uint32_t slot) const;
  SlotState state(uint32_t slot) const;
  // Reads the slot's state and the head as one consistent snapshot.
  SlotState state(uint32_t slot, SlotHead& head) const;
  std::vector<SlotState> states() const;
  // Returns a position at or after the last change of the slot's state.
  Position changed_at(uint32_t slot) const;
  // Returns the state as of a position that the ring has. Errors: as take_snapshot_at().
  Result<SlotState> state_at(uint32_t slot, Position at) const;
  // Returns the slots that a record has brought to this group or given away.
  std::vector<Handover> list_handovers(const log::Record& record) const;
  // Returns the record before this one that may have changed the slot.
  // Precondition: the record's position came from this function or from changed_at().
  Position find_earlier_change(uint32_t slot, const log::Record& record) const;
  uint64_t group_word(uint32_t group, GroupWord word) const;
  GroupHosts hosts(uint32_t group) const;
  uint64_t admitted_incarnation() const;
  bool is_skipped(uint32_t group) const;
  uint32_t admission_of(uint32_t group) const;
  // Fails with not_admitted if a later incarnation of the peer's group has been admitted.
  Result<void> check_current(const PeerIdentity& identity) const;

 private:
  const commit::Store& store_;
  const arena::CellTableExtent cells_;
};

// One attempt to change the table. Preconditions: the table exists, and at most 400 slots change.
//
// LINEARIZATION POINT: the claim of its commit. Crash windows: those of any commit.
class SlotEdit {
 public:
  explicit SlotEdit(log::LogWriter& writer);

  SlotHead& head() { return head_; }
  void put(uint32_t slot, const SlotState& state);
  void put_group_word(uint32_t group, uint32_t word, uint64_t value);
  void put_hosts(uint32_t group, const GroupHosts& hosts);
  void put_admitted_incarnation(uint64_t incarnation);
  void put_skipped(uint32_t group);
  void put_admission(uint32_t group, uint32_t admission);
  // Returns false if the table has changed since construction. Errors: see failure_of().
  Result<bool> commit();

 private:
  const commit::CellImage& image_of(uint32_t cell);
  void put_word(uint32_t cell, uint32_t word, uint64_t value);

  log::LogWriter& writer_;
  const SlotTable table_;
  std::map<uint32_t, commit::CellImage> images_;  // including this edit's changes
  SlotHead head_;
  commit::WriteSet set_;
};

// Fails with not_admitted if the book belongs to a sharded deployment but may not act as its group:
// it was restored and has not been admitted since, or it has been replaced.
Result<void> check_admitted(const commit::Store& store);
Error replaced_refusal();

// Commits `set`. Returns false after a conflict or a failed check. Errors: see failure_of().
Result<bool> try_commit(log::LogWriter& writer, const commit::WriteSet& set);
// Copies the table for a resize.
void carry_slots(const commit::Store& from, const commit::Store& to);

}  // namespace casbook::book
