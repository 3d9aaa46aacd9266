// Executes compound requests: lists, holds and their steps, refunds, and balancing payments. Each
// is one commit, and its refusals have the precedence that pay.h describes. Most requests end on
// the short path (common_compound.h). This is the general path, which takes all others.
//
// LINEARIZATION POINT: the claim of that commit. Crash windows: those of a payment.
#pragma once

#include "book/pay/common_compound.h"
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
        holds_(writer, tables, ids_.age()),
        balances_(writer, tables),
        slots_(store_, tables),
        plan_(store_, tables, ids_, holds_),
        common_(writer, tables, ids_, plan_, set_) {}

  // Starts to load the cells of a payment, and computes the key of its ID.
  void prefetch(const Payment& payment, const PaymentTerms& terms, PaymentIds::Key& key) const;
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
    int64_t date_ms = 0;
    Verdict verdict{};
    // The unrecorded refusal with the highest precedence. A stored answer overrides it.
    std::optional<Error> refusal{};

    void refuse(Error error);
    uint8_t answer_of(size_t payment) const {
      return static_cast<uint8_t>(verdict.answer_of(payment));
    }
  };

  Result<Step> attempt(Attempt& now);
  PayerSlot slot_of(const Payment& sent) const { return slots_.find_payer_slot(sent, named_slot_); }
  void choose_contents(const Attempt& now);
  Result<bool> has_placed_hold(const Attempt& now);
  void judge(Attempt& now);
  Result<Step> add_ids(Attempt& now);
  void add_notes(const Attempt& now);
  Result<Step> commit(const Attempt& now);
  std::optional<IdAnswer> find_answer(const Attempt& now, size_t payment) const;
  Result<Step> replay(const Attempt& now) const;
  Result<Step> replay_one(const Attempt& now, size_t payment, const IdAnswer& answer) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  PaymentIds ids_;
  Holds holds_;
  RunningBalances balances_;
  SlotCheck slots_;
  uint64_t contents_[kLinkedPaymentsMax];
  uint64_t kept_contents_[kLinkedPaymentsMax];  // as stored under the IDs: see placed_content()
  PayerSlot named_slot_;                        // Compound::slot
  TablePlan plan_;
  commit::WriteSet set_, id_set_;
  CommonCompoundPayer common_;
};

}  // namespace casbook::book
