// The short path, which nearly all payments take. It requires different accounts of one ledger and
// at most one lease. A payment with more than two postings, a reference, a user or an ID of more
// than 16 bytes gets a record with an extension, and so does any in a sharded book. One per
// session.
//
// It has an inlined copy of judge_move() (money_rules.h), and only ever reports success. If a check
// fails or is undecided, it writes nothing and leaves the payment to Payer. Refusals, their
// precedence and replays are therefore implemented once.
#pragma once

#include <span>

#include <casbook/payment.h>

#include "book/accounts/slot_check.h"
#include "book/ids/payment_ids.h"

namespace casbook::book {

// The location and expected version of a lease. The layer that knows leases fills it in.
struct Guard {
  Unit unit;
  uint32_t word;
  uint64_t word_version;
};

class CommonPayer {
 public:
  using Key = PaymentIds::Key;
  enum class Paid { yes, lost, not_common };  // lost: another commit won, and a retry may succeed

  CommonPayer(log::LogWriter& writer, const Tables& tables, PaymentIds& ids);

  // Computes the key of any payment, and prefetches the cache lines of its accounts and its ID.
  void prefetch(const Payment& payment, Key& key);
  // Makes one attempt, and fills the fresh `receipt` if that commits.
  Paid try_pay(const Payment& payment, std::span<const Guard> guards, const Key& key,
               Receipt& receipt) {
    return try_pay_(*this, payment, guards.data(), key, receipt);
  }

  // Precondition: the book is sharded.
  void take_placed();

 private:
  using TryPay = Paid (*)(CommonPayer&, const Payment&, const Guard*, const Key&, Receipt&);

  static Paid try_pay_unplaced(CommonPayer& self, const Payment& payment, const Guard* guard,
                               const Key& key, Receipt& receipt);
  Paid try_pay_pair(const Payment& payment, const Guard* guard, const Key& key,
                    const commit::PaymentExtension* user, Receipt& receipt);
  Paid try_pay_as_user(const Payment& payment, const Guard* guard, const Key& key,
                       Receipt& receipt);
  bool try_change_user(std::string_view name);
  Paid try_pay_extended(const Payment& payment, const Guard* guard, const Key& key,
                        Receipt& receipt);
  void prefetch_slow(const Payment& payment, Key& key);
  void prefetch_home(uint64_t index);
  bool is_common(const Payment& payment, const Key& key) const;
  uint64_t recount_accounts() const;
  bool plan_head(const Payment& payment, const Key& key, int64_t now_ms);
  bool plan_lease(const Payment& payment, const Guard& guard);
  struct PlannedAccount {
    commit::Cell* cell;
    uint64_t version, before, after;
  };
  bool plan_account(Side side, const Posting& posting, PlannedAccount& planned,
                    bool is_named = false);
  bool plan_slots(const Payment& payment, const Key& key);
  bool plan_one_of_two(Side side, const Posting& posting);
  bool plan_id(const Key& key, int64_t now_ms);
  Paid commit_plan(const commit::PaymentExtension* extension, bool is_pair, int64_t now_ms,
                   Receipt& receipt);
  struct AccountWords {
    uint64_t version, available, held, traits;
  };
  AccountWords read_account_slow(uint32_t account);
  bool keeps_limit(uint32_t account, ProfileWord which, int64_t after) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  PaymentIds& ids_;
  // These are copies, because the compiler reloads every pointer after an atomic access.
  std::byte *const accounts_, *const buckets_;
  mutable uint64_t account_count_ = 0;  // as last seen
  const uint64_t bucket_count_, seed_;
  TryPay try_pay_ = try_pay_unplaced;
  SlotCheck slots_;
  uint64_t last_home_ = 0;
  commit::PaymentRun run_{};  // the payment that is planned
  commit::PaymentExtension extension_{};
  // A session mostly pays for one user many times in a row, so it checks and pads the name once.
  commit::PaymentExtension user_extension_{.shape = {.postings = 2}};
  size_t user_bytes_ = 0;
};

}  // namespace casbook::book
