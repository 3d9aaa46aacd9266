// Reading the log: the audit trail and the change feed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/export.h>
#include <casbook/payment.h>

namespace casbook {

enum class RecordKind : uint8_t {
  other = 0,
  open_ledger = 1,
  open_account = 2,
  set_limits = 3,
  close_account = 4,
  payment = 5,
  refusal = 6,
  move_horizon = 7,
  lease_acquire = 8,
  lease_renew = 9,
  lease_release = 10,
  lease_revoke = 11,  // its holder is asked to release it
  lease_evict = 12,   // it is taken from a holder that was revoked, has expired or is dead
  lease_change = 13,  // a step over one or several leases; a change of permits
  change_account = 20,
  hold = 21,
  hold_void = 22,
  hold_expiry = 23,
  linked_payments = 24,
  linked_refusal = 25,
  forget_refunds = 26,
  hold_change = 27,
  configure = 32,
  place_slots = 33,  // sharding: the slot map, or what a move brings besides money
  // The first commit after a restore, or after the recovery of a majority.
  begin_incarnation = 34,
  file_record = 35,  // a part of the record of payment files, which moves no money
  seal = 64,
  open = 65,
};
CASBOOK_EXPORT const char* record_kind_name(RecordKind kind);

// One word that a commit changed: which cell, which word, from what to what. Complete: replaying
// the changes of all records from the first gives the book.
struct WordChange {
  uint64_t cell = 0;
  uint32_t word = 0;
  uint64_t old_value = 0, new_value = 0;
};

// One commit, as the log shows it.
struct LogRecord {
  Position position;
  RecordKind kind = RecordKind::other;
  int64_t time_ms = 0;
  PaymentInfo payment;  // of payment (captures and refunds too), refusal, hold*
  Account account;      // of kinds *_account and set_limits
  std::string name;     // of a grant, lease_revoke, lease_evict; the first of lease_change
  std::vector<Lease> guards;         // of a payment: lease and token it was guarded by
  std::vector<WordChange> changes;
  std::vector<PaymentInfo> linked{};  // of linked_payments and linked_refusal, in order
  std::string value{};                // that the lease `name` was granted with
  // Of a lease_change that writes several: the cell, as `guards` have it, and name of each grant.
  std::vector<std::pair<uint64_t, std::string>> granted{};
};

// Reads records in order, from a position on, up to what has reached the level that it was opened
// for. Holds nobody back and needs no session: when it is too slow the answer is `overrun`, and
// skip_to_oldest() goes on where the ring still holds records.
class CASBOOK_EXPORT LogReader {
 public:
  LogReader(LogReader&&) noexcept;
  LogReader& operator=(LogReader&&) noexcept;
  ~LogReader();

  // The next record; nothing when the end is reached (call again later). Errors: overrun, damaged,
  // undone (a position asked for is not in this book); book_moved: in place of the end, where this
  // file was removed or replaced. In a cluster, what was read there past the durable position may
  // have been undone: read on from the last position before it, by a new reader.
  Result<std::optional<LogRecord>> next();
  // Returns how many records were skipped.
  uint64_t skip_to_oldest();

 private:
  friend class Book;
  struct Impl;
  explicit LogReader(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// A reader that the ring waits for, registered by name: a journal, an auditor. It holds every record
// from its position on; what a full ring does then is its policy.
enum class FullPolicy : uint8_t { refuse_payments, drop_follower };

class CASBOOK_EXPORT LogFollower {
 public:
  LogFollower(LogFollower&&) noexcept;
  LogFollower& operator=(LogFollower&&) noexcept;
  ~LogFollower();  // stays registered: the name resumes where release() left it

  // As LogReader::next(); overrun: this follower was dropped.
  Result<std::optional<LogRecord>> next();
  // Everything returned so far may leave the ring.
  void release();
  // Takes the registration back.
  void remove();

 private:
  friend class Book;
  struct Impl;
  explicit LogFollower(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

struct FollowerStatus {
  std::string name;
  uint64_t lag = 0;  // records it still has to take
  FullPolicy policy{};
  bool alive = false;
};

}  // namespace casbook
