// The requests of a Client. They are plain values, which the client checks when it gets them. All
// texts must be UTF-8. `Answer` is what a request returns.
#pragma once

#include <casbook/client_answers.h>
#include <casbook/payment_request.h>

namespace casbook::client {

// A number of minor units such as 250, or a decimal text in major units such as "2.50". It is never
// rounded.
using Money = std::variant<Amount, std::string>;

// Any operation that has a payment ID, which is its idempotency key. <casbook/payment_request.h>
// describes the kinds.
//
//   Transfer::payment("order-2", "EUR").debit("alice", 250).credit("shop", "2.50")
struct Transfer {
  using Answer = Paid;
  struct Leg {
    Side side = Side::debit;
    std::string account;
    Money amount;
    std::string ledger{};  // if it differs from the transfer's
  };

  PaymentKind kind = PaymentKind::payment;
  std::string id;
  std::string ledger{};
  std::string related{};            // the hold, or the payment to refund
  std::chrono::milliseconds ttl{};  // of a hold, or of its change, where 0 keeps the expiry
  std::optional<Money> amount{};    // of a change of a hold, or of a refund without postings
  std::vector<Leg> postings{};
  std::vector<Fence> guards{};
  std::string reference{};
  uint32_t code = 0;
  std::array<uint64_t, 2> user_data{};
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;
  Position original{};  // chooses the payment to refund, if its ID was paid more than once
  // In a sharded deployment, a transfer without a debit must name the account that it debits.
  std::string payer{};
  bool is_from_file = false;  // only for `casbook apply`: see ExternalId::mark_from_file()

  static Transfer payment(std::string id, std::string ledger) {
    return {PaymentKind::payment, std::move(id), std::move(ledger)};
  }
  // Takes one debit. The TTL may be kHoldForever.
  static Transfer hold(std::string id, std::string ledger, std::chrono::milliseconds ttl) {
    return {PaymentKind::hold, std::move(id), std::move(ledger), {}, ttl};
  }
  // With only credits, the client reads the hold, and inserts the debit of its account before them.
  static Transfer capture(std::string id, std::string ledger, std::string of) {
    return {PaymentKind::capture, std::move(id), std::move(ledger), std::move(of)};
  }
  // Without an amount and postings, it refunds all that is left.
  static Transfer refund(std::string id, std::string ledger, std::string of,
                         std::optional<Money> amount = {}) {
    return {PaymentKind::refund, std::move(id), std::move(ledger), std::move(of), {},
            std::move(amount)};
  }
  static Transfer change_hold(std::string id, std::string ledger, std::string of,
                              std::optional<Money> amount, std::chrono::milliseconds ttl = {}) {
    return {PaymentKind::hold_change, std::move(id), std::move(ledger), std::move(of), ttl,
            std::move(amount)};
  }
  // Without `of`, `id` is the hold's. That form takes no guard or reference, and also succeeds if
  // the hold was voided or has expired.
  static Transfer void_hold(std::string id, std::string of = {}) {
    return {PaymentKind::hold_void, std::move(id), {}, std::move(of)};
  }

  Transfer& debit(std::string account, Money money) {
    postings.reserve(2);
    postings.emplace_back(Side::debit, std::move(account), std::move(money));
    return *this;
  }
  Transfer& credit(std::string account, Money money) {
    postings.emplace_back(Side::credit, std::move(account), std::move(money));
    return *this;
  }
  // Lets the transfer commit only while the lease has this holder's token. This replaces an earlier
  // guard by the same lease, so that a retry can guard the transfer again.
  Transfer& guard(const HeldLease& lease) {
    for (Fence& fence : lease.fences()) guard(std::move(fence));
    return *this;
  }
  Transfer& guard(Fence fence) {
    std::erase_if(guards, [&](const Fence& earlier) { return earlier.lease == fence.lease; });
    guards.push_back(std::move(fence));
    return *this;
  }
};

// Up to 32 transfers that commit together or not at all. Error::payment names a refused one.
struct Linked {
  using Answer = std::vector<Paid>;
  std::vector<Transfer> transfers;
};

// An opening also succeeds if the ledger or account exists with the same properties.
struct OpenLedger {
  using Answer = Done;
  std::string name;
  uint32_t scale = 0;
};

// Bounds of an account's available amount. By default it cannot be overdrawn.
struct Bounds {
  std::optional<Money> min = Amount{0};
  std::optional<Money> max{};
};

struct OpenAccount {
  using Answer = Done;
  std::string account;
  std::string ledger;
  Bounds bounds{};
  uint32_t code = 0;
};

// A retry of the next three never overwrites a later change. It ends with account_changed instead.
struct ChangeAccount {
  using Answer = Done;
  std::string account;
  std::optional<Bounds> bounds{};
  std::optional<uint32_t> code{};
  std::optional<Frozen> frozen{};
};

struct CloseAccount {
  using Answer = Done;
  std::string account;
};

struct ReopenAccount {
  using Answer = Done;
  std::string account;
};

struct ReadAccount {
  using Answer = AccountView;
  std::string account;
};

// In a sharded deployment, the next two need the account that was debited.
struct ReadHold {
  using Answer = HoldView;
  std::string id;
  std::string payer{};
};

// Finds a payment or a recorded refusal of any age.
struct FindPayment {
  using Answer = PaymentView;
  std::string id;
  std::string payer{};
};

// In the next three, `cursor` is `next` of the previous page, and `count` is 1 to 1,000. A page is
// longer if it would otherwise split a commit.

// Lists the open holds of an account, oldest first.
struct ListHolds {
  using Answer = HoldList;
  std::string account;
  std::string cursor{};
  uint32_t count = 100;
};

// Reads the durable payments of an account, in a period that excludes `to_ms`. 0 sets no bound.
struct ReadStatement {
  using Answer = PaymentPage;
  std::string account;
  std::string cursor{};
  uint32_t count = 100;
  int64_t from_ms = 0;
  int64_t to_ms = 0;
  bool newest_first = false;
};

// Reads the durable payments after a cursor, in the order of the log. The cursor "0" is the book's
// beginning, and "now" returns only the present cursor, at once. Any other page is empty if no
// payment arrives within `wait`.
// Errors: undone if a restore has dropped the cursor; past_missing.
struct FollowPayments {
  using Answer = PaymentPage;
  std::string cursor = "now";
  std::vector<std::string> accounts{};  // up to 256, or none for all
  std::chrono::milliseconds wait{};
  uint32_t count = 100;
};

// Waiters are served in the order of their arrival at the leader. If the request does not end as
// paid, the client releases whatever its attempts have been granted.
// Errors: lease_held if it is not free within `wait`.
struct AcquireLease {
  using Answer = HeldLease;
  std::string name;  // up to 256 bytes
  std::chrono::milliseconds ttl{5000};
  std::chrono::milliseconds wait{};
  uint32_t permits = 1;  // how many may hold it together
  // Without an owner, each request is a separate one. An owner that holds the lease through this
  // client re-enters at once, and keeps its fence, TTL and value until it has released each entry.
  // It is declined with lease_deadlock if it asks with other `permits`. Up to 256 bytes.
  std::string owner{};
  // Describes the holder in `casbook lease list`, after its host and process. Up to 64 bytes.
  std::string value{};
};

// Also succeeds if the lease was released or lost before.
struct ReleaseLease {
  using Answer = Done;
  HeldLease lease;
};

// Reads the settings of `casbook config`, except those that define users. By URL, it returns those
// that the user may read.
struct ReadSettings {
  using Answer = SettingsView;
};

// Takes up to 16 leases as one. The lock of each language sends it, and adds only who holds what.
// It takes the names in sorted order, so two such requests cannot deadlock. If it does not end as
// paid, the client releases what it has got.
//
// A full queue does not refuse it, and its wait continues while a retry can help. Its default
// timeout is 100 ms, or what `wait` lacks of a second.
// Errors: lease_held; lease_expired if it would re-enter a lease that has ended.
struct AcquireLock {
  using Answer = HeldLease;
  std::vector<std::string> names;
  std::chrono::milliseconds ttl{5000};
  std::chrono::milliseconds wait{};
  std::string value{};
  // What the caller holds from earlier such requests. It re-enters these without a commit, and each
  // stays held until all its answers are released.
  std::vector<Fence> held{};
};

using AnyRequest =
    std::variant<Transfer, Linked, OpenLedger, OpenAccount, ChangeAccount, CloseAccount,
                 ReopenAccount, ReadAccount, ReadHold, FindPayment, ListHolds, ReadStatement,
                 FollowPayments, AcquireLease, ReleaseLease, ReadSettings, AcquireLock>;

}  // namespace casbook::client
