#include "book/accounts/slot_table.h"

#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "book/accounts/accounts.h"
#include "commit/fresh_cells.h"
#include "log/incarnations.h"
#include "log/snapshot.h"

namespace casbook::book {

namespace {

constexpr uint32_t cell_of_slot(uint32_t slot) { return 1 + kGroupsMax + slot / kSlotsPerCell; }
constexpr uint32_t word_of_slot(uint32_t slot) { return slot % kSlotsPerCell / 2; }
constexpr uint32_t shift_of_slot(uint32_t slot) { return slot % 2 * 32; }
constexpr uint32_t word_of_admission(uint32_t group) { return kAdmissions + (group - 1) / 2; }
constexpr uint32_t shift_of_admission(uint32_t group) { return (group - 1) % 2 * 32; }

constexpr uint64_t kHasLeft = 1 << 5;

SlotState unpack_slot(uint64_t word, uint32_t slot) {
  const auto bits = static_cast<uint32_t>(word >> shift_of_slot(slot));
  return {.group = bits % kGroupsMax + 1, .epoch = bits >> 8, .is_moving = (bits & 0x80) != 0};
}

SlotHead unpack_slot_head(const commit::CellImage& cell) {
  const uint64_t member = cell.value[kMembership], move = cell.value[kMove];
  return {.version = cell.version,
          .changes = cell.value[kSlotChanges],
          .cluster = cell.value[kDeploymentId],
          .membership = static_cast<Membership>(member & 0xff),
          .group = std::min(static_cast<uint32_t>(member >> 8), kGroupsMax),
          .placed = cell.word_version[kMembership],
          .move = {.phase = static_cast<MovePhase>(move & 0xff),
                   .peer = std::min(static_cast<uint32_t>(move >> 8 & 0xff), kGroupsMax),
                   .epoch = static_cast<uint32_t>(move >> 16) & kEpochMax,
                   .attempt = cell.value[kMoveAttempt],
                   .page = static_cast<uint32_t>(move >> 40)},
          .date_floor_ms = static_cast<int64_t>(cell.value[kLeftIds] & ~kAwaitsIds),
          .awaits_ids = (cell.value[kLeftIds] & kAwaitsIds) != 0,
          .admission = static_cast<uint32_t>(cell.value[kAdmission]),
          .is_replaced = cell.value[kAdmission] >> 32 != 0};
}

}  // namespace

SlotStatus status_of(const SlotHead& head, const SlotState& state) {
  if (!head.is_member()) return SlotStatus::served;
  const MovePhase phase = state.is_moving ? head.move.phase : MovePhase::none;
  if (state.group == head.group)
    return phase == MovePhase::fenced ? SlotStatus::fenced : SlotStatus::served;
  return phase == MovePhase::receiving ? SlotStatus::arriving : SlotStatus::elsewhere;
}

Error slot_refusal(const SlotHead& head, uint32_t slot, const SlotState& state) {
  const std::string name = "slot " + std::to_string(slot);
  if (status_of(head, state) == SlotStatus::fenced) return base::error_of(Code::slot_moving, name);
  return base::error_of(Code::slot_moved, name + " is in group " + std::to_string(state.group));
}

Error awaiting_ids_refusal() {
  return base::error_of(Code::slot_moving,
                        "the group is fetching the payment IDs of its slots from the other groups, "
                        "as it does once after the upgrade. All groups have to be running");
}

uint64_t SlotTable::version() const {
  uint64_t changes[1], version = 0;
  if (!exists() || commit::try_peek(store_, unit(0), changes, version)) return version;
  commit::CellImage cell;
  commit::peek_cell(store_, unit(0), 1, cell);
  return cell.version;
}

SlotHead SlotTable::head() const {
  if (version() == 0) return {};
  commit::CellImage cell;
  commit::peek_cell(store_, unit(0), kSlotWords, cell);
  return unpack_slot_head(cell);
}

uint32_t SlotTable::own_group() const {
  const uint64_t member = exists() ? commit::peek_word(store_, unit(0), kMembership).value : 0;
  return std::min(static_cast<uint32_t>(member >> 8), kGroupsMax);
}

bool SlotTable::has_left(uint32_t slot) const {
  CASBOOK_ASSERT(exists());
  const uint64_t word =
      commit::peek_word(store_, unit(cell_of_slot(slot)), word_of_slot(slot)).value;
  return word >> shift_of_slot(slot) & kHasLeft;
}

SlotState SlotTable::state(uint32_t slot) const {
  if (!exists()) return {};
  return unpack_slot(commit::peek_word(store_, unit(cell_of_slot(slot)), word_of_slot(slot)).value,
                     slot);
}

SlotState SlotTable::state(uint32_t slot, SlotHead& then) const {
  // Progress: another round means a commit on the table.
  for (;;) {
    then = head();
    const SlotState found = state(slot);
    if (version() == then.version) return found;
  }
}

Position SlotTable::changed_at(uint32_t slot) const {
  if (!exists()) return {};
  return {commit::peek_word(store_, unit(cell_of_slot(slot)), word_of_slot(slot)).version};
}

Result<SlotState> SlotTable::state_at(uint32_t slot, Position at) const {
  if (const SlotState now = state(slot); changed_at(slot) <= at) return now;
  const log::UnitRange cell{unit(cell_of_slot(slot)), 1, commit::units_of(kCellWordsMax)};
  const auto then = log::take_snapshot_at(store_, cell, kCellWordsMax, at);
  if (!then) return then.error();
  return unpack_slot(then->values[word_of_slot(slot)], slot);
}

// The changes are in the order of their cells, so the move's peer comes before the slots.
std::vector<Handover> SlotTable::list_handovers(const log::Record& record) const {
  std::vector<Handover> handovers;
  if (record.kind != log::Kind::place_slots) return handovers;
  const uint32_t own = own_group();
  uint32_t peer = 0;
  for (const log::Change& change : std::span(record.changes, record.change_count)) {
    if (change.unit() == unit(0) && change.word() == kMove) peer = change.new_value >> 8 & 0xff;
    const Unit first = unit(cell_of_slot(0));
    if (!change.writes() || change.unit() < first || change.unit() >= unit(arena::kSlotCells))
      continue;
    const auto cell =
        static_cast<uint32_t>((change.unit() - first) / commit::units_of(kCellWordsMax));
    const uint32_t even = cell * kSlotsPerCell + 2 * change.word();
    for (const uint32_t slot : {even, even + 1}) {
      const SlotState before = unpack_slot(change.old_value, slot);
      const SlotState after = unpack_slot(change.new_value, slot);
      if ((before.group == own) != (after.group == own))
        handovers.push_back({slot, after.group == own, peer, before.epoch, after.epoch,
                             record.position.lsn(), record.time_ms});
    }
  }
  return handovers;
}

Position SlotTable::find_earlier_change(uint32_t slot, const log::Record& record) const {
  const std::span changes(record.changes, record.change_count);
  const auto change = std::ranges::find(changes, unit(cell_of_slot(slot)), &log::Change::unit);
  return {change != changes.end() && change->prior < record.position.value ? change->prior : 0};
}

Result<void> check_served_then(const SlotHead& head, uint32_t slot, const SlotState& then) {
  if (!head.is_placed() || then.group == head.group) return {};
  return base::error_of(Code::slot_moved, "slot " + std::to_string(slot) + " was in group " +
                                              std::to_string(then.group) +
                                              " at that time. Ask a gateway, by time");
}

std::vector<SlotState> SlotTable::states() const {
  std::vector<SlotState> all(kSlotCount);
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) all[slot] = state(slot);
  return all;
}

uint64_t SlotTable::group_word(uint32_t group, GroupWord word) const {
  if (!exists() || group == 0 || group > kGroupsMax) return 0;
  return commit::peek_word(store_, unit(group), word).value;
}

GroupHosts SlotTable::hosts(uint32_t group) const {
  if (group_word(group, kHostsInfo) == 0) return {};
  commit::CellImage cell;
  commit::peek_cell(store_, unit(group), kCellWordsMax, cell);
  const uint64_t info = cell.value[kHostsInfo];
  return {{reinterpret_cast<const char*>(cell.value + kHosts),
           std::min<size_t>(info & 0xff, kHostsBytesMax)},
          static_cast<uint32_t>(info >> 8),
          std::min(static_cast<uint32_t>(info >> 40), kGroupsMax)};
}

uint64_t SlotTable::admitted_incarnation() const {
  return exists() ? commit::peek_word(store_, unit(0), kAdmittedIncarnation).value : 0;
}

bool SlotTable::is_skipped(uint32_t group) const {
  return (commit::peek_word(store_, unit(0), kSkippedGroups).value >> group & 1) != 0;
}

uint32_t SlotTable::admission_of(uint32_t group) const {
  if (!exists() || group == 0 || group > kGroupsMax) return 0;
  const uint64_t word = commit::peek_word(store_, unit(0), word_of_admission(group)).value;
  return static_cast<uint32_t>(word >> shift_of_admission(group));
}

Result<void> SlotTable::check_current(const PeerIdentity& identity) const {
  if (identity.admission >= admission_of(identity.group)) return {};
  return base::error_of(Code::not_admitted, "another incarnation has been admitted as group " +
                                                std::to_string(identity.group));
}

Error replaced_refusal() {
  return base::error_of(Code::not_admitted,
                        "a restored book has been admitted in place of this one");
}

Result<void> check_admitted(const commit::Store& store) {
  const SlotTable table(store);
  const SlotHead head = table.head();
  if (!head.is_member()) return {};
  if (head.is_replaced) return replaced_refusal();
  const log::Ancestry ancestry(store);
  if (!ancestry.was_restored() || ancestry.current() == table.admitted_incarnation()) return {};
  return base::error_of(Code::not_admitted, "to put it into service as group " +
                                                std::to_string(head.group) +
                                                ", run casbook groups admit");
}

SlotEdit::SlotEdit(log::LogWriter& writer)
    : writer_(writer), table_(writer.store()), head_(unpack_slot_head(image_of(0))) {}

const commit::CellImage& SlotEdit::image_of(uint32_t cell) {
  const auto [at, is_new] = images_.try_emplace(cell);
  if (is_new)
    commit::read_cell(writer_.store(), writer_.executor(), table_.unit(cell), kCellWordsMax,
                      at->second);
  return at->second;
}

void SlotEdit::put_word(uint32_t cell, uint32_t word, uint64_t value) {
  const commit::CellImage& image = image_of(cell);
  if (image.value[word] == value) return;
  set_.amend(table_.unit(cell), word, image.version, value, image.value[word]);
  images_[cell].value[word] = value;
}

void SlotEdit::put(uint32_t slot, const SlotState& state) {
  const uint32_t cell = cell_of_slot(slot), word = word_of_slot(slot), shift = shift_of_slot(slot);
  const uint64_t bits = (state.group - 1) | (state.is_moving ? 0x80 : 0) | state.epoch << 8;
  const uint64_t before = image_of(cell).value[word];
  const bool is_leaving =
      unpack_slot(before, slot).group == head_.group && state.group != head_.group;
  const uint64_t kept = before & ~((UINT32_MAX & ~kHasLeft) << shift);
  put_word(cell, word, kept | (bits | (is_leaving ? kHasLeft : 0)) << shift);
}

void SlotEdit::put_group_word(uint32_t group, uint32_t word, uint64_t value) {
  put_word(group, word, value);
}

void SlotEdit::put_hosts(uint32_t group, const GroupHosts& hosts) {
  uint64_t words[kHostsBytesMax / 8] = {};
  const size_t bytes = hosts.hosts.copy(reinterpret_cast<char*>(words), kHostsBytesMax);
  put_word(group, kHostsInfo, bytes | uint64_t{hosts.revision} << 8 | uint64_t{hosts.heir} << 40);
  for (uint32_t i = 0; i < std::size(words); ++i) put_word(group, kHosts + i, words[i]);
}

void SlotEdit::put_admitted_incarnation(uint64_t incarnation) {
  put_word(0, kAdmittedIncarnation, incarnation);
}

void SlotEdit::put_skipped(uint32_t group) {
  CASBOOK_ASSERT(group <= kGroupsMax);
  put_word(0, kSkippedGroups, image_of(0).value[kSkippedGroups] | uint64_t{1} << group);
}

void SlotEdit::put_admission(uint32_t group, uint32_t admission) {
  CASBOOK_ASSERT(group != 0 && group <= kGroupsMax);
  const uint32_t word = word_of_admission(group), shift = shift_of_admission(group);
  const uint64_t other = image_of(0).value[word] & ~(uint64_t{UINT32_MAX} << shift);
  put_word(0, word, other | uint64_t{admission} << shift);
}

Result<bool> SlotEdit::commit() {
  // Writing the book cell fails any concurrent opening of an account that saw an unsharded book.
  if (image_of(0).value[kMembership] == 0) {
    const Unit book = Tables(writer_.store()).book();
    const auto cell = commit::read_cell<1>(writer_.store(), writer_.executor(), book);
    set_.set(book, kAccountsOpened, cell.version, cell.value[0], cell.value[0]);
  }
  const Move& move = head_.move;
  put_word(0, kSlotChanges, head_.changes + 1);
  put_word(0, kDeploymentId, head_.cluster);
  put_word(0, kMembership, static_cast<uint64_t>(head_.membership) | head_.group << 8);
  put_word(0, kMove,
           static_cast<uint64_t>(move.phase) | move.peer << 8 | uint64_t{move.epoch} << 16 |
               uint64_t{move.page} << 40);
  put_word(0, kMoveAttempt, move.attempt);
  put_word(0, kLeftIds,
           static_cast<uint64_t>(head_.date_floor_ms) | (head_.awaits_ids ? kAwaitsIds : 0));
  put_word(0, kAdmission, head_.admission | uint64_t{head_.is_replaced} << 32);
  set_.describe(commit::Kind::place_slots, base::wall_clock_ms());
  return try_commit(writer_, set_);
}

Result<bool> try_commit(log::LogWriter& writer, const commit::WriteSet& set) {
  const commit::Outcome outcome = writer.commit(set).outcome;
  if (outcome == commit::Outcome::conflict || outcome == commit::Outcome::refused) return false;
  if (outcome != commit::Outcome::committed) return failure_of(writer.store(), outcome);
  base::fault_point(base::FaultPoint::cluster_committed);
  return true;
}

void carry_slots(const commit::Store& from, const commit::Store& to) {
  const SlotTable old(from), table(to);
  if (old.version() == 0) return;
  commit::CellImage image;
  for (uint32_t cell = 0; cell < arena::kSlotCells; ++cell) {
    commit::peek_cell(from, old.unit(cell), kCellWordsMax, image);
    commit::put_cell(to, table.unit(cell), image);
  }
}

}  // namespace casbook::book
