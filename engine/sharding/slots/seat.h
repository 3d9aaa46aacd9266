// One thread's place in one file of a group's book. Unlike a Session it never goes on to the next
// file: what it has read and what sync() has waited for are of one history.
#pragma once

#include "api/core.h"
#include "book/pay/compound_payer.h"
#include "book/pay/crossings.h"

namespace casbook::cluster {

class Seat {
 public:
  // Errors: sessions_full; format_older.
  static Result<std::unique_ptr<Seat>> open(std::shared_ptr<api::Core> core);
  ~Seat() { core_->attachment->close_session(writer_.session()); }
  Seat(const Seat&) = delete;
  Seat& operator=(const Seat&) = delete;

  const api::Core& core() const { return *core_; }
  const book::SlotTable& slots() const { return slots_; }
  log::LogWriter& writer() { return writer_; }
  lease::Leases& leases() { return leases_; }
  book::Crossings& crossings() { return crossings_; }
  book::CompoundPayer& payer() { return payer_; }

  // Waits until all that the book has now has its best level. Nothing is told to another group
  // before. Errors: those of Book::wait(); book_moved.
  Result<void> sync(std::chrono::milliseconds timeout) const;
  // Commits what `change` puts into an edit of the table of slots; it runs anew after a conflict.
  // It returns false where there is nothing to commit.
  Result<void> edit(const std::function<Result<bool>(book::SlotEdit&)>& change);

 private:
  Seat(std::shared_ptr<api::Core> core, uint32_t session);

  const std::shared_ptr<api::Core> core_;
  const book::SlotTable slots_;
  log::LogWriter writer_;
  lease::Leases leases_;
  book::Crossings crossings_;
  book::CompoundPayer payer_;
};

}  // namespace casbook::cluster
