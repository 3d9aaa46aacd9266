// Executing a payment: plan, judge, commit, answer. One Payer per session; allocates nothing.
//
// Order of precedence, fixed and tested: bad argument; book closed; the answer under the id, or
// payment_conflict; slot_moved, slot_moving; payment_too_old, payment_from_future; lease_missing,
// lease_superseded; account_missing, ledger_mismatch, account_closed, account_frozen;
// amount_overflow; insufficient_available, ceiling_exceeded. Then the failures:
// payment_window_full, backpressure.
//
// The payment that nearly all are has a short way, common_payment.h: whatever is not as it should
// be there comes here, and so does everything else.
//
// Fast lane: accounts are version-checked (set). All payments begin there, however wide. Slow lane,
// for a payment that lost three times: amounts are added within bounds at whatever version the
// account has, judged under the locks; a request made that way cannot starve under others.
#pragma once

#include <casbook/payment.h>

#include "book/accounts/payment_record.h"
#include "book/accounts/slot_check.h"
#include "book/ids/payment_ids.h"
#include "book/pay/common_payment.h"
#include "book/pay/holds.h"
#include "book/pay/money_rules.h"
#include "log/log_writer.h"

namespace casbook::book {

// Whether a refusal with this code is kept under the payment id.
bool is_recorded(Code code);
// Returns the refusal of an ID that has no room, and urges a spill if the book can make room.
Error window_full(log::LogWriter& writer, const Tables& tables);
Error still_crossing();
// Returns the first refusal in order of precedence, of whichever guard; Code{}: all hold.
Code check_guards(log::LogWriter& writer, std::span<const Guard> guards);
void add_guards(commit::WriteSet& set, std::span<const Guard> guards);
// Returns the first answer to a payment whose id is known, or payment_conflict.
Result<Receipt> answer_again(const commit::Store& store, const Tables& tables,
                             const SentPayment& sent, const IdAnswer& recorded);

class Payer {
 public:
  Payer(log::LogWriter& writer, const Tables& tables)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        ids_(store_, tables),
        common_(writer, tables, ids_),
        holds_(writer, tables, ids_.age()),
        slots_(store_, tables) {}

  using Key = PaymentIds::Key;

  // Brings the cells of a payment near: at once before pay(), or some payments ahead.
  void prefetch(const Payment& payment, Key& key) { common_.prefetch(payment, key); }
  // `guards` stand for payment.guards(), in order; `key` is what prefetch() gave for this payment.
  // `answer` holds a fresh Receipt, to be filled in place: a copy of it costs a tenth of a payment.
  void pay(const Payment& payment, std::span<const Guard> guards, const Key& key,
           Result<Receipt>& answer) {
    const CommonPayer::Paid paid = common_.try_pay(payment, guards, key, *answer);
    if (paid != CommonPayer::Paid::yes) [[unlikely]]
      pay_slow(payment, guards, key, paid, answer);
  }

  const PaymentIds& ids() const { return ids_; }
  Holds& holds() { return holds_; }

 private:
  // One account of the payment, its postings netted.
  // `min` and `max` are read only where they bind `delta`.
  struct Leg : AccountState {
    uint32_t account = 0, handle_ledger = 0;
    WideAmount delta = 0;  // fits into an Amount once judge() has found no overflow
    uint64_t version = 0, traits_version = 0;
    uint64_t profile_version = 0;  // where a limit stands in the profile
    bool has_profile_limit = false;

    bool has_holds() const { return held != 0; }
  };
  enum class Step { answered, again };
  // Code{}: nothing is refused. `cause`: the leg that it is refused for.
  struct Judgement {
    Code code{};
    const Leg* cause = nullptr;
  };

  void pay_slow(const Payment& payment, std::span<const Guard> guards, const Key& key,
                CommonPayer::Paid paid, Result<Receipt>& answer);
  void net(const Payment& payment);
  Step attempt(const Payment& payment, std::span<const Guard> guards, const Key& key, bool slow,
               Result<Receipt>& answer);
  Result<Receipt> replay(const Payment& payment, const Key& key, const IdAnswer& found) const;
  bool net_distinct(const Payment& payment);
  void read_legs();
  void begin_slot_check(const Payment& payment);
  Result<void> admit_in_cluster(const Payment& payment, const Key& key, IdPlan& plan);
  void read_leg(Leg& leg);
  // The first refusal in order of precedence.
  Judgement judge(const Payment& payment) const;
  void add_fast(const Leg* refused);
  void add_slow();
  void add_denial(const Judgement& judged);
  Step finish(const Payment& payment, std::span<const Guard> guards, const Judgement& judged,
              int64_t now_ms, Result<Receipt>& answer);
  void correct_slow(const commit::CommitResult& result, int64_t* after) const;
  void fill_receipt(const Payment& payment, int64_t now_ms, const commit::CommitResult& result,
                    Receipt& receipt) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  PaymentIds ids_;
  CommonPayer common_;
  Holds holds_;
  SlotCheck slots_;
  PaymentContent content_;
  uint64_t kept_content_ = 0;  // what stands under its id: the hash of content_, or placed
  commit::WriteSet set_;
  Leg legs_[kPostingsMax];
  uint32_t leg_count_ = 0;
};

}  // namespace casbook::book
