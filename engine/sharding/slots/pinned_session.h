// A session that is pinned to one file of a group's book, for one thread. Unlike a Session it never
// follows the book to its next file, so its reads and its sync() calls concern one history.
#pragma once

#include "api/core.h"
#include "crossing/crossings.h"
#include "crossing/order_payer.h"

namespace casbook::sharding {

class PinnedSession {
 public:
  // Errors: sessions_full.
  static Result<std::unique_ptr<PinnedSession>> open(std::shared_ptr<api::Core> core);
  ~PinnedSession() { core_->attachment->close_session(writer_.session()); }
  PinnedSession(const PinnedSession&) = delete;
  PinnedSession& operator=(const PinnedSession&) = delete;

  const api::Core& core() const { return *core_; }
  std::shared_ptr<api::Core> share_core() const { return core_; }
  const book::SlotTable& slots() const { return slots_; }
  log::LogWriter& writer() { return writer_; }
  lease::Leases& leases() { return leases_; }
  Crossings& crossings() { return crossings_; }
  // As OrderPayer::pay(), with the payment's own guards.
  Result<OrderOutcome> pay(const Order& order, const AdmitCrossing& admit);

  // Waits until the end of the log has reached the best level. Call it before telling another group
  // about this book's state. Fails like Book::wait(), or with book_moved.
  Result<void> sync(std::chrono::milliseconds timeout) const;
  // Commits the edit that `change` makes to the table of slots, and reruns `change` after a
  // conflict. `change` returns false if there is nothing to commit.
  Result<void> edit(const std::function<Result<bool>(book::SlotEdit&)>& change);

 private:
  PinnedSession(std::shared_ptr<api::Core> core, uint32_t session);

  const std::shared_ptr<api::Core> core_;
  const book::SlotTable slots_;
  log::LogWriter writer_;
  lease::Leases leases_;
  Crossings crossings_;
  OrderPayer payer_;
};

}  // namespace casbook::sharding
