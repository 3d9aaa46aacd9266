// Ends the earlier attempts of a request without using up its ID.
//
// An attempt carries a stamp, which is a position that its client had seen before it sent the
// attempt. The attempt commits only if its stamp is not below the floor of its ID. That floor is
// the latest of three positions:
//
//  1. The lowest version of the word OVER in four buckets, of which the first is the ID's home.
//     end_attempts() writes those words again, with the same values. Other IDs that are ended or
//     overflow their buckets write such words too, but rarely all four.
//  2. The start of the term in which it is checked, because a resize or a restore loses the first.
//  3. The last change of the payer's slot, because another group may have ended the attempt.
//
// A floor that is higher than necessary only makes an open request take another stamp.
//
// LINEARIZATION POINT of end_attempts(): the claim of its commit. A payer checks its stamp after it
// has planned, and its plan has the versions of the home bucket and of the table of slots. So a
// floor that the check has missed makes the commit fail. Crash windows: those of any commit.
#pragma once

#include "book/accounts/slot_check.h"

namespace casbook::book {

// Gives the writer's commits a stamp while it lives.
class StampScope {
 public:
  StampScope(log::LogWriter& writer, const log::AttemptStamp& stamp) : writer_(writer) {
    CASBOOK_ASSERT(!writer.stamp().is_set());
    writer.set_stamp(stamp);
  }
  ~StampScope() { writer_.set_stamp({}); }
  StampScope(const StampScope&) = delete;
  StampScope& operator=(const StampScope&) = delete;

 private:
  log::LogWriter& writer_;
};

bool is_stamp_stale_slow(log::LogWriter& writer, const Tables& tables, const PaymentId& id);
// Returns whether the writer has a stamp, and that stamp is below the floor of the ID.
inline bool is_stamp_stale(log::LogWriter& writer, const Tables& tables, const PaymentId& id) {
  return writer.stamp().is_set() && is_stamp_stale_slow(writer, tables, id);
}
// Returns whether the first of the three floors is above that position.
bool may_have_ended_attempts(const commit::Store& store, const Tables& tables, const PaymentId& id,
                             Position after);
// Returns the refusal of a stale attempt. Its amount is a new stamp.
Error stale_stamp_error(const commit::Store& store);
// For a commit that does not use the ID: checks the stamp, and guards the bucket with the floor.
Result<void> guard_floor(log::LogWriter& writer, const Tables& tables, const PaymentId& id,
                         commit::WriteSet& set);
// Returns the ID whose floor ends the attempts to acquire this lease.
PaymentId floor_id_of_lease(std::string_view name);

struct EndedAttempts {
  Position floor;
  bool is_id_used = false;  // If it is not, no attempt with a lower stamp ever uses it.

  static void fields(auto& io, auto& of) { io(of.floor, of.is_id_used); }  // for forwarding
};
// Errors: slot_moved, slot_moving, backpressure; those of failure_of().
Result<EndedAttempts> end_attempts(log::LogWriter& writer, const Tables& tables,
                                   const PaymentIds& ids, const PaymentId& id, PayerSlot slot);

}  // namespace casbook::book
