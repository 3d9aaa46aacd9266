// Executes compound requests: lists, holds, captures, refunds. One commit each, with the order of
// precedence of pay.h.
//
// LINEARIZATION POINT: the claim of that commit. Crash windows: those of a payment.
#pragma once

#include "book/pay/compound.h"
#include "book/pay/holds.h"
#include "book/pay/pay.h"
#include "book/pay/running_balances.h"

namespace casbook::book {

class CompoundPayer {
 public:
  CompoundPayer(log::LogWriter& writer, const Tables& tables)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        ids_(store_, tables),
        older_(writer, tables),
        holds_(writer, tables, ids_.age()),
        balances_(writer, tables),
        slots_(store_, tables) {}

  // Precondition: check_compound(). `guards` stand for those of all payments, in order; there is a
  // receipt for each payment.
  Result<void> pay(const Compound& request, std::span<const Guard> guards,
                   std::span<Receipt> receipts);

 private:
  enum class Step { go_on, again, answered };
  // One attempt at a request.
  struct Attempt {
    const Compound& request;
    std::span<const Guard> guards;
    std::span<Receipt> receipts;
    std::span<const Payment> payments;  // as they are made: a refund has its postings
    int64_t date_ms = 0;
    HeldChange held{};
    HoldCell cell{}, home{};  // of the hold, or of the refunded sums
    Verdict verdict{};
    // The first in order of precedence that is not recorded. The answers of the ids come before it.
    std::optional<Error> refusal{};

    void refuse(Error error);
    uint8_t answer_of(size_t payment) const {
      return static_cast<uint8_t>(verdict.answer_of(payment));
    }
  };

  Result<void> pay_without_users(Compound request, std::span<const Guard> guards,
                                 std::span<Receipt> receipts);
  Result<Step> attempt(Attempt& now);
  void choose_contents(const Attempt& now);
  Result<Step> read_hold(Attempt& now);
  Result<Step> read_captured(Attempt& now);
  Result<void> read_refunded(Attempt& now);
  void judge(Attempt& now);
  Result<Step> add_ids(Attempt& now);
  Result<void> add_table(const Attempt& now);
  void add_notes(const Attempt& now);
  Result<Step> commit(const Attempt& now);
  std::optional<IdAnswer> find_answer(const Attempt& now, size_t payment) const;
  Result<Step> replay(const Attempt& now) const;
  Result<Step> replay_one(const Attempt& now, size_t payment, const IdAnswer& answer) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  PaymentIds ids_;
  OlderPayments older_;
  Holds holds_;
  RunningBalances balances_;
  SlotCheck slots_;
  uint64_t contents_[kLinkedPaymentsMax];
  uint64_t kept_contents_[kLinkedPaymentsMax];  // under the ids: the same, or placed
  // Of the refund that is planned.
  struct {
    Payment payment{PaymentId{}};
    HoldKey key;
    std::array<Amount, kPaymentPostingsMax> sums;  // with this one
    uint64_t floor_version;
  } refund_;
  commit::WriteSet set_, id_set_;
};

}  // namespace casbook::book
