// A session's way to commit: Committer plus the copy of each record into the ring.
//
// The copy is the owner's private duty and follows the commit at once. Until it is done the record
// stands in the descriptor, where every reader finds it, so an owner that is stopped or dead delays
// nobody. What no copy exists of is never overwritten: the descriptor waits.
#pragma once

#include "commit/committer.h"
#include "log/attempt_stamp.h"
#include "log/block_space.h"
#include "log/record.h"

namespace casbook::log {

// Adds the payments or refusals of a committed set to the statistics of the session that made it.
void count_payments(const commit::WriteSet& set, arena::SessionSlot& slot);

class LogWriter {
 public:
  LogWriter(const commit::Store& store, uint32_t session)
      : store_(store),
        committer_(store, session),
        blocks_(store, session, BlockSpace::Kind::copies),
        payments_(store, session, BlockSpace::Kind::payments) {}

  // As Committer::commit(). Backpressure also when the record of an earlier commit finds no room
  // because a follower holds the ring; lagging followers of the dropping kind are dropped first.
  commit::CommitResult commit(const commit::WriteSet& set);

  // A record for the next payment, to be handed to commit_payment(): payment_commit.h.
  // Null: the ring has no room now, or this book no such records. The slots for the payment's
  // extension are reserved before the record.
  commit::PaymentRecord* begin_payment(uint64_t& reference, uint32_t extension_slots = 0);
  // LINEARIZATION POINT: the claim in Executor::claim_payment(). 0: a conflict, a refusal by the
  // lease, or the end of the term; nothing has changed.
  // Precondition: this session has committed nothing since it read the payment's term from the
  // gate.
  // `is_pair`: the extension adds only a user, and `payment` has both accounts.
  uint64_t commit_payment(const commit::PaymentRun& payment, commit::PaymentRecord& record,
                          uint64_t reference, const commit::PaymentExtension* extension = nullptr, bool is_pair = false);

  // Adds a record from before the end of the log to a ring that no other thread uses yet. Returns
  // false if there is no room. The caller lowers the floor.
  bool put_earlier_record(const Record& record);

  uint64_t agreed_value(const commit::CommitResult& result, uint32_t entry) const {
    return committer_.agreed_value(result.descriptor, entry);
  }
  // Only the applier of a follower commits while the gate is shut.
  void set_applier(bool is_applier) { committer_.set_applier(is_applier); }
  commit::Executor& executor() { return committer_.executor(); }
  const commit::Store& store() const { return store_; }
  uint32_t session() const { return committer_.session(); }
  const AttemptStamp& stamp() const { return stamp_; }
  void set_stamp(const AttemptStamp& stamp) { stamp_ = stamp; }

 private:
  // From the descriptor: what an earlier commit, or the slot's last owner, left to be copied.
  bool copy_record(uint32_t descriptor, uint64_t lsn);
  [[gnu::cold]] commit::PaymentRecord* next_payment_slow(uint32_t bytes);
  [[gnu::cold]] uint64_t finish_payment(uint64_t reference);
  void note_newest_payment();
  bool record(const commit::WriteSet& set, const commit::CommitResult& result);
  bool publish_record(const RecordImage& image, uint64_t lsn);
  bool publish(uint64_t lsn, uint64_t where);

  const commit::Store& store_;
  commit::Committer committer_;
  BlockSpace blocks_, payments_;
  bool is_payment_open_ = false;  // begun, and neither committed nor given up
  AttemptStamp stamp_;
};

}  // namespace casbook::log
