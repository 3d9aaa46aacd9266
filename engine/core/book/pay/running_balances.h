// Tracks the accounts of one commit, and checks their limits after each of its payments.
//
// An account is written at the version that was read. One that has changed between two attempts is
// busy: its money is added at any version, within the bounds that keep every step of the commit
// inside its limits. So payments of others do not starve a long list. The account on the balanced
// side of a payment is never busy, because the amount is right only for the version that was read.
#pragma once

#include "book/accounts/payment_record.h"
#include "book/pay/money_rules.h"
#include "log/log_writer.h"

namespace casbook::book {

struct AccountVersions {
  uint64_t version = 0;
  uint64_t traits_version = 0;
};
// Reads an account with its limits. Precondition: the table of accounts has that index.
AccountVersions read_account(log::LogWriter& writer, const Tables& tables, uint32_t account,
                             AccountState& state);

class RunningBalances {
 public:
  RunningBalances(log::LogWriter& writer, const Tables& tables)
      : writer_(writer), tables_(tables) {}

  // Forgets which accounts were busy.
  void clear() { known_ = 0; }
  // Reads the accounts, and judges the payments up to the first that is refused.
  Verdict judge(std::span<PlannedPayment> payments);
  // Returns the least number of entries that the accounts add to the commit.
  uint32_t entries() const;
  void add_changes(commit::WriteSet& set) const;
  // Adds guards that fail the commit unless the refusal is still correct at its position.
  void add_refusal(commit::WriteSet& set, Code code) const;
  // Fills in what was available after each payment, once `set` is committed.
  void fill(std::span<const PlannedPayment> payments, const commit::WriteSet& set,
            const commit::CommitResult& result, std::span<Receipt> receipts);

 private:
  struct Leg : RunningAccount, AccountVersions {
    uint32_t account = 0;
    bool is_busy = false;

    uint32_t entries() const { return 1 + (held_moved != 0) + is_closing; }
    bool may_be_added() const;
  };
  Leg& leg_of(uint32_t account);
  void add_busy(commit::WriteSet& set, const Leg& leg) const;

  log::LogWriter& writer_;
  const Tables& tables_;
  Leg legs_[kLinkedPostingsMax];
  uint32_t count_ = 0, known_ = 0;  // the legs read in this attempt, and in any attempt
  const Leg* refused_ = nullptr;
};

}  // namespace casbook::book
