// The table of holds. It also stores refunded sums, payments across groups and records of files.
//
// Each key has a probe sequence, whose first cell is its home. Every insertion writes the home's
// kReach, which bounds lookups and makes two insertions of one key conflict. A cell is never
// emptied. Another key reuses it once its content is no longer needed.
//
// The open holds of an account are a ring, oldest first, through word kHolds of its profile.
#pragma once

#include <functional>

#include <casbook/hold.h>
#include <casbook/slots.h>

#include "book/layout.h"
#include "book/payment_kinds.h"
#include "commit/read.h"
#include "commit/table_parts.h"

namespace casbook::book {

enum HoldWord : uint32_t {
  // state | id kind << 8 | id bytes << 16 | payee's group << 24 | account << 32; 0 = never used
  kHoldInfo = 0,
  kHoldAmount = 1,  // includes what was captured
  kHoldLinks = 2,   // older << 32 | newer: cells of this table; 0 = the profile
  kHoldDue = 3,     // age in ms; kNeverDue
  kHoldCaptured = 4,
  kHoldContent = 5,  // its version is the position at which the hold was placed
  kHoldCode = 6,     // code | tag_of_user() << 32
  kHoldPlacedMs = 7,
  kHoldEndedMs = 8,  // in an open hold: since when it is being captured across groups, or 0
  kHoldKey = 9,      // 5 words: the id as it was sent, or its digest
  kReach = 14,       // a commit::Reach of the keys at home here
  kHoldWords = 15,
  // In state kRefundsState. Its key is HoldKey::of_refunds() or of_moved_refunds().
  kRefunded = 1,  // 8 words, one for each posting
  // In the states from kIdTextState on.
  kIdText = 1,  // kIdTextWords words
  // In cell 0, which never has a hold.
  kRefundFloor = 1,  // payments before this position are not refunded
  kTickBoot = 2,     // this one and the next two: see age.h
  kTickOrigin = 3,
  kDurableAge = 4,
  kScopesBegun = 5,  // see has_scoped_id()
  kSpillBegun = 6,   // this one and the next: see spill_state.h
  kSpilled = 7,
  kReuseHorizon = 10,  // see PaymentIds::reuse_horizon(); words 8 and 9 belong to migration/
  kDoublings = arena::kDoublingsWord,
  kCopiedRing = 12,  // The records up to its version were copied from a file with other cells.
};
// These extend HoldState. The keys of the first three have two words. sharding/crossing/
// describes orders and decisions.
constexpr uint64_t kRefundsState = 5;
constexpr uint64_t kOrderState = 6;
constexpr uint64_t kDecisionState = 7;
constexpr uint64_t kSpentState = 8;  // free at once, and found by no key
// A hold's ID of more than 40 bytes is stored in one or two more cells, which have this state plus
// their number. Their key has the words of the digest. They are free when the hold's cell is.
constexpr uint64_t kIdTextState = 9;
constexpr uint64_t kFileBlockState = 11;    // Its key has two words: see pay/file_blocks.h.
constexpr uint64_t kInheritanceState = 12;  // likewise: see sharding/protocol/inheritance.h
constexpr uint64_t kHoldStatesEnd = 13;
constexpr uint32_t kIdTextWords = 8;
constexpr uint32_t count_id_text_cells(uint32_t id_bytes) {
  return id_bytes <= kIdBytesMax ? 0 : (id_bytes + 8 * kIdTextWords - 1) / (8 * kIdTextWords);
}
static_assert(kIdTextState + count_id_text_cells(kPaymentIdBytesMax) == kFileBlockState);
constexpr uint64_t kNeverDue = INT64_MAX;
// Replaces the payee's group in those holds of a payment across groups that lack its order.
constexpr uint32_t kFurtherLeg = 0xff;
// The key of refunded sums that move with a slot begins with this plus the slot. No position does.
constexpr uint64_t kMovedRefundsKey = UINT64_MAX - (kSlotCount - 1);

inline uint64_t hold_info(HoldState state, const ExternalId& id, uint32_t account,
                          uint32_t payee_group = 0) {
  return static_cast<uint64_t>(state) | static_cast<uint64_t>(id.kind()) << 8 |
         uint64_t{id.size()} << 16 | payee_group << 24 | uint64_t{account} << 32;
}

inline uint64_t with_state(uint64_t info, HoldState state) {
  return info >> 8 << 8 | static_cast<uint64_t>(state);
}

// One cell as it was read.
struct HoldCell {
  static constexpr uint32_t kOnDisk = UINT32_MAX;

  uint32_t index = 0;  // 0: none
  commit::CellImage image;

  uint64_t state() const { return image.value[kHoldInfo] & 0xff; }
  bool is_open() const { return state() == static_cast<uint64_t>(HoldState::open); }
  bool is_due(int64_t age_ms) const {
    return is_open() && payee_group() == 0 && static_cast<int64_t>(image.value[kHoldDue]) <= age_ms;
  }
  bool is_hold() const { return state() != 0 && state() < kRefundsState; }
  // Returns whether the cell can move to disk: an ended hold, refunded sums or a file's block.
  bool is_spillable() const {
    return (is_hold() && !is_open()) || state() == kRefundsState || state() == kFileBlockState;
  }
  // Returns the position of the last commit that changed what the cell holds.
  uint64_t last_change() const {
    return *std::max_element(image.word_version, image.word_version + kReach);
  }
  // Returns the payee's group if the hold belongs to a payment across groups, and otherwise 0.
  uint32_t payee_group() const { return image.value[kHoldInfo] >> 24 & 0xff; }
  // Returns whether the hold has the order of an unfinished payment across groups.
  bool is_crossing() const {
    return is_open() && payee_group() != 0 && payee_group() != kFurtherLeg;
  }
  // Returns whether that payment captures this hold, rather than having placed it.
  bool is_being_captured() const { return is_crossing() && image.value[kHoldEndedMs] != 0; }
  // Returns whether such a payment has placed the hold for itself.
  bool is_internal() const { return payee_group() != 0 && !is_being_captured(); }
  // Precondition: is_crossing().
  int64_t crossing_since_ms() const {
    return static_cast<int64_t>(image.value[is_being_captured() ? kHoldEndedMs : kHoldPlacedMs]);
  }
  // Returns the slot with which refunded sums move, or nothing for any other cell.
  std::optional<uint32_t> slot_of_refunds() const {
    if (state() != kRefundsState || image.value[kHoldKey] < kMovedRefundsKey) return std::nullopt;
    return static_cast<uint32_t>(image.value[kHoldKey] - kMovedRefundsKey);
  }
  uint32_t account() const { return static_cast<uint32_t>(image.value[kHoldInfo] >> 32); }
  uint32_t code() const { return static_cast<uint32_t>(image.value[kHoldCode]); }
  uint32_t user_tag() const { return static_cast<uint32_t>(image.value[kHoldCode] >> 32); }
  Amount amount() const { return static_cast<Amount>(image.value[kHoldAmount]); }
  Amount captured() const { return static_cast<Amount>(image.value[kHoldCaptured]); }
  // Returns what an open hold contributes to the held balance of its account.
  Amount held() const { return amount() - captured(); }
  // An open hold has money left to capture, unless it is a hold of zero.
  bool has_sound_amounts() const {
    return captured() >= 0 && amount() >= 0 && (held() > 0 || captured() == 0);
  }
  // The holds of one linked list share this position.
  uint64_t placed() const { return image.word_version[kHoldContent]; }
  uint32_t older() const { return static_cast<uint32_t>(image.value[kHoldLinks] >> 32); }
  uint32_t newer() const { return static_cast<uint32_t>(image.value[kHoldLinks]); }
  // Returns the hold's ID, or the digest of a long one. HoldTable::id_of() returns the text.
  PaymentId id() const;
};

// The key of a cell, which identifies a hold or a refunded payment.
struct HoldKey {
  static HoldKey of_hold(const PaymentId& id);
  static HoldKey of_refunds(const PaymentInfo& payment);
  // Returns the key of an account's refunds outside the group that has the payment's record. `name`
  // is the account's name (slot_check.h).
  static HoldKey of_moved_refunds(const PaymentInfo& payment, uint64_t name);
  static HoldKey of_id_text(const PaymentId& id, uint32_t part);
  static HoldKey of(const HoldCell& cell);
  bool operator==(const HoldKey&) const = default;

  std::array<uint64_t, 5> words;
  uint64_t kind;  // an ExternalId::Kind for a hold, 0 for refunds, and otherwise the cell's state
};

class HoldTable {
 public:
  // With an executor, reads help unfinished commits. Without one, they write nothing.
  HoldTable(const commit::Store& store, const Tables& tables, commit::Executor* executor = nullptr)
      : store_(store), tables_(tables), executor_(executor) {}

  uint32_t count() const { return static_cast<uint32_t>(tables_.hold_cells()); }
  HoldCell read(uint32_t index) const;
  uint32_t doublings() const {
    return store_.mapping().count_doublings(arena::GrowingTable::holds);
  }
  // Returns the hash that places a key, in this table and on disk.
  uint64_t hash_of(const HoldKey& key) const;
  // Returns the index of a cell in the sequences of a key's hash, which by default is its home.
  uint32_t probe(uint64_t hash, commit::Probe at = {}) const;
  // Reads the cells that a key may take into `cell`, until `accept` returns true for one.
  template <class Accept>
  std::optional<commit::Probe> find_room(const HoldKey& key, HoldCell& cell, Accept accept) const {
    const uint64_t hash = hash_of(key);
    std::optional<commit::Probe> found;
    commit::Reach{}.search(doublings(), [&](commit::Probe at) {
      cell.index = probe(hash, at);
      read_unit(tables_.hold(cell.index), cell.image);
      if (accept(cell)) found = at;
      return found.has_value();
    });
    return found;
  }
  // Lets lookups reach a cell that was filled without a commit. No other thread may use the store.
  void put_reach(const HoldKey& key, commit::Probe at, uint64_t version) const;
  // These two return nothing in a book that is not sharded.
  PayerSlot slot_of_account(uint32_t account) const;
  PayerSlot slot_of_hold(const HoldCell& hold) const;
  // Holds of different slots can have the same key. An empty filter accepts any of them.
  using Filter = std::function<bool(const HoldCell&)>;
  Filter in_slot(PayerSlot slot) const;
  // Returns the key's cell, or one with index 0. `home` gets the home cell, which is read first.
  HoldCell find(const HoldKey& key, HoldCell& home, const Filter& accepts = {}) const;
  HoldCell find(const HoldKey& key, const Filter& accepts = {}) const;
  // As find(), but also searches the disk. A cell from there has the index kOnDisk.
  // Errors: spill_unreadable().
  Result<HoldCell> recall(const HoldKey& key, HoldCell& home, const Filter& accepts = {}) const;
  Result<HoldCell> recall(const HoldKey& key, const Filter& accepts = {}) const;
  // Without a slot, it also fails with refuse_shared_id() if several have such a hold.
  Result<HoldCell> recall_hold(const PaymentId& id, PayerSlot slot) const;
  // Looks in the slots of the capture's debits, in their order.
  Result<HoldCell> recall_captured(const PaymentId& id, const Payment& capture) const;
  // Returns whether a payment across groups is under way with this id.
  bool has_crossing(const PaymentId& id, PayerSlot slot) const;
  // Returns the hold that has the order of such a payment. At most one with an ID has an order.
  HoldCell find_crossing(const PaymentId& id) const {
    return find(HoldKey::of_hold(id), &HoldCell::is_crossing);
  }
  // Returns whether another key may reuse the cell. A copy of the book may also give up the holds
  // that have ended up to the position `ended_until`.
  bool is_free(const HoldCell& cell, uint64_t ended_until = 0) const;
  uint64_t refund_floor() const { return read(0).image.value[kRefundFloor]; }

  // A visit ends when this returns false. visit_all() visits every cell that was ever used.
  using Visit = std::function<bool(const HoldCell&)>;
  void visit_all(const Visit& visit) const;
  // Visits each open hold of an account once, oldest first. Returns false for a damaged ring.
  bool visit_open(uint32_t account, const Visit& visit) const;

  // Returns a hold's ID as it was sent, or its digest if the cells of the text were reused.
  PaymentId id_of(const HoldCell& hold) const;
  HoldInfo describe(const HoldCell& cell, int64_t age_ms) const;

 private:
  void read_unit(Unit unit, commit::CellImage& image) const;
  // Reads a member of an account's ring. Index 0 reads the profile as if it were a hold.
  HoldCell read_link(uint32_t account, uint32_t index) const;

  const commit::Store& store_;
  const Tables& tables_;
  commit::Executor* executor_;
};

// Copies all cells that are still needed to `to`, whose profiles must be copied already. Fails with
// bad_argument if they do not fit.
Result<void> carry_holds(const commit::Store& from, const commit::Store& to, uint64_t ended_until);

}  // namespace casbook::book
