// The short way of the payment that nearly all are: one debit, one credit of the same amount, an id
// of up to 16 bytes, at most one lease. One per session.
//
// It has an inlined copy of judge_move() (money_rules.h), and only ever answers that the payment
// was made. Where anything says no, or is not known yet, it has written nothing, and Payer finds
// the answer: so refusals, their precedence and replays exist once.
#pragma once

#include <span>

#include <casbook/payment.h>

#include "book/ids/payment_ids.h"

namespace casbook::book {

// Where a lease lives and what it must be: composed by the layer that knows leases.
struct Guard {
  Unit unit;
  uint32_t word;
  uint64_t word_version;
};

class CommonPayer {
 public:
  using Key = PaymentIds::Key;
  enum class Paid { yes, lost, not_common };  // lost: to another commit; it may be tried again

  CommonPayer(log::LogWriter& writer, const Tables& tables, PaymentIds& ids);

  // Makes the key of any payment, and asks for the cache lines of its accounts and its id.
  void prefetch(const Payment& payment, Key& key);
  // Makes one attempt, and fills the fresh `receipt` if that commits.
  Paid try_pay(const Payment& payment, std::span<const Guard> guards, const Key& key,
               Receipt& receipt) {
    return try_pay_(*this, payment, guards.data(), key, receipt);
  }

 private:
  using TryPay = Paid (*)(CommonPayer&, const Payment&, const Guard*, const Key&, Receipt&);

  // Compiled for each shape of buckets, commit::kIdBuckets.
  template <uint32_t kShape>
  static Paid try_pay_in(CommonPayer& self, const Payment& payment, const Guard* guard,
                         const Key& key, Receipt& receipt);
  void prefetch_slow(const Payment& payment, Key& key);
  void prefetch_home(uint64_t index, uint64_t bytes);
  bool is_common(const Payment& payment, const Key& key) const;
  bool plan_head(const Payment& payment, const Key& key, int64_t now_ms);
  bool plan_lease(const Payment& payment, const Guard& guard);
  bool plan_account(Side side, const Account& account);
  bool plan_id(const commit::IdBucket& shape, const Key& key, int64_t now_ms);
  struct AccountRest {
    uint64_t held, traits;
  };
  AccountRest read_account_slow(Side side, uint32_t account);
  bool keeps_limit(uint32_t account, ProfileWord which, int64_t after) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  PaymentIds& ids_;
  // Copies: behind each atomic access the compiler follows every pointer anew.
  std::byte *const accounts_, *const buckets_;
  const uint64_t account_count_;  // 0 where the book has no payment records
  const uint64_t bucket_count_, seed_;
  const bool is_dense_;
  const TryPay try_pay_;
  uint64_t last_home_ = 0;
  commit::PaymentRun run_{};  // the payment that is planned
};

}  // namespace casbook::book
