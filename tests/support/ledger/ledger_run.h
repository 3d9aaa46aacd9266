// Sends the random workload to one book, and compares each answer with the model.
//
//  1. The book is empty at first, has no other client, and never forgets a payment ID. It has
//     room for three leases.
//  2. Time passes by base::injected_clock.virtual_ns, which is not 0.
//  3. Each call may get another Book and Session. Handles and tokens are kept across them.
//  4. Requests have the level `memory` and a timeout of 0, so they do not ask the daemon for the
//     history. The refund of a payment that has left the ring carries its original.
//
// A copy continues independently. After a violation, the model no longer follows the book.
#pragma once

#include <casbook/session.h>

#include "support/ledger/ledger_audit.h"
#include "support/ledger/ledger_workload.h"

namespace casbook::test {

class LedgerRun {
 public:
  struct Counts {
    uint64_t requests = 0;
    uint64_t commits = 0;
    uint64_t replays = 0;
    uint64_t expiries = 0;
    uint64_t old_refunds = 0;  // requests that needed a stored original
    std::map<Code, uint64_t> answers;
    std::map<PaymentKind, uint64_t> executed;
  };

  explicit LedgerRun(uint64_t seed, const LedgerOptions& options = {}) : workload_(seed, options) {}

  // The options, with the weights, may change at any time.
  LedgerOptions& options() { return workload_.options(); }
  void reseed(uint64_t seed) { workload_.random() = Random(seed); }
  const LedgerModel& model() const { return model_; }
  const Counts& counts() const { return counts_; }
  const LedgerAnswer& last_answer() const { return last_answer_; }

  // Sends one random request.
  LedgerOutcome step(const Book& book, Session& session);
  // These are the two halves of step(), for a book that was not rebuilt since the last call.
  LedgerRequestPtr draw();
  LedgerOutcome send(const Book& book, Session& session, const LedgerRequestPtr& request);

  // Drops the commits after `lsn`, which a power loss or a restore has lost. Later steps may send
  // the lost requests again. The remaining leases keep their tokens, as they do in the book.
  void rewind(uint64_t lsn);
  // Demands that no hold is overdue. Call it when the daemon's expiry has run to its end. The other
  // functions notice expired holds by themselves.
  LedgerOutcome expect_holds_expired(const Book& book);
  // Compares all ledgers, accounts, holds, leases and kept handles.
  LedgerOutcome audit(const Book& book, Session& session);

  // These two resend recorded requests and demand the first answers. They also try to refund one
  // unit more than is left of each payment. They stop at the first violation or refusal.
  LedgerOutcome retry_old(const Book& book, Session& session, uint64_t count);
  LedgerOutcome retry_all(const Book& book, Session& session);

 private:
  LedgerOutcome catch_up(const Book& book);
  LedgerOutcome notice_expiries(const Book& book);
  LedgerOutcome adopt_deadlines(const Book& book);
  LedgerOutcome compare(const Book& book, const LedgerRequestPtr& request, Position before);
  LedgerOutcome retry(const Book& book, Session& session, const ModelPayment& payment);

  LedgerWorkload workload_;
  LedgerModel model_;
  Counts counts_;
  LedgerAnswer last_answer_;
  Position seen_;  // The model has all commits up to here. It is {} after a rewind.
};

}  // namespace casbook::test
